//! The facts about one cluster that outlive its jobs: its nodes, tables, repairs and last backup.
use super::{
    backup::{ChangedBackups, CompleteBackup},
    drills::{Drill, Drills},
    job_stores::JobStores,
    keyspace_repairs::{KeyspaceRepairs, KeyspaceSummary},
    known_backups::{KnownBackups, StoreListing},
    repair_cycles::RepairCycles,
};
use quorate_ring::{ClusterName, HostId, MemberIdentity, Replication, RingIdentity, Topology};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The milliseconds from 1582, where the time of a UUID begins, to 1970.
const UUID_EPOCH_MS: u64 = 12_219_292_800_000;

/// A row of `system_schema.tables`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableSchema {
    /// Its keyspace.
    pub keyspace: String,
    /// Its name.
    pub name: String,
    /// Its UUID.
    pub id: String,
    /// Its `gc_grace_seconds`.
    pub gc_grace_s: u64,
    /// The class of its compaction strategy.
    pub compaction: String,
}

/// A table as it was last read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct KnownTable {
    id: String,
    pub(super) gc_grace_s: u64,
    pub(super) compaction: String,
    /// The time of its creation, or a later one; 0 if it may always have existed.
    pub(super) created_at: u64,
}

impl KnownTable {
    /// Returns `true` if its id shows that it was created after this time.
    pub(super) fn is_newer_than(&self, time: u64) -> bool {
        uuid_time(&self.id) > Some(time)
    }
}

/// A replicated keyspace as it was last read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct KnownKeyspace {
    /// The number of nodes that hold each row.
    pub(super) replicas: usize,
    /// The data centers that have such nodes.
    pub(super) data_centers: BTreeSet<String>,
}

impl KnownKeyspace {
    /// `nodes` is the size of each data center. Returns `None` if no repair applies.
    fn new(replication: &Replication, nodes: &BTreeMap<String, usize>) -> Option<Self> {
        let everywhere = |limit: usize| Self {
            replicas: limit.min(nodes.values().sum()),
            data_centers: nodes.keys().cloned().collect(),
        };
        match replication {
            Replication::Local | Replication::Meta(_) => None,
            Replication::Everywhere => Some(everywhere(usize::MAX)),
            Replication::Simple(factor) => Some(everywhere(factor.total as usize)),
            Replication::NetworkTopology(factors) => {
                let mut keyspace = Self::default();
                for (name, factor) in factors.iter().filter(|(_, factor)| factor.total > 0) {
                    let Some(size) = nodes.get(name.as_str()) else { continue };
                    keyspace.replicas += (factor.total as usize).min(*size);
                    keyspace.data_centers.insert(name.to_string());
                }
                Some(keyspace)
            }
        }
    }
}

/// Returns the time in a UUID of version 1, which most tables have as their id.
fn uuid_time(id: &str) -> Option<u64> {
    let [low, middle, high, _, _] = id.split('-').collect::<Vec<_>>()[..] else { return None };
    let ticks = u64::from_str_radix(&[high.strip_prefix('1')?, middle, low].concat(), 16).ok()?;
    (ticks / 10_000).checked_sub(UUID_EPOCH_MS)
}

/// Returns texts of which two rings of one cluster share at least one.
pub fn identity_keys(ring: &RingIdentity) -> impl Iterator<Item = &str> {
    ring.members.iter().flat_map(|member| {
        let host_id = (!member.host_id.is_counter()).then(|| member.host_id.as_str());
        host_id.into_iter().chain(member.first_token.as_deref())
    })
}

/// The history of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ClusterHistory {
    cassandra_name: String,
    /// The address and the first token of every node that the cluster has or had.
    members: BTreeMap<HostId, (String, Option<String>)>,
    /// The first time that its tables were read. A table without a repair ages from then on.
    pub watched_since: Option<u64>,
    /// The last time that its tables were read.
    pub tables_read_at: Option<u64>,
    /// The reason why the latest try to read its tables failed.
    pub tables_problem: Option<String>,
    /// Its newest complete backup that was neither purged, nor found damaged or missing.
    pub last_backup: Option<CompleteBackup>,
    #[serde(default, skip_serializing_if = "KnownBackups::is_empty")]
    backups: KnownBackups,
    /// Its newest restore drills.
    #[serde(default, skip_serializing_if = "Drills::is_empty")]
    pub drills: Drills,
    pub(super) keyspaces: BTreeMap<String, KnownKeyspace>,
    /// By keyspace, and then by name.
    pub(super) tables: BTreeMap<String, BTreeMap<String, KnownTable>>,
    /// By keyspace.
    pub(super) repairs: BTreeMap<String, KeyspaceSummary>,
    /// The recent jobs that repair the whole ring.
    #[serde(default, skip_serializing_if = "RepairCycles::is_empty")]
    pub cycles: RepairCycles,
    /// The time of the last restore, by `KEYSPACE`, `KEYSPACE.TABLE` or `*`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) restores: BTreeMap<String, u64>,
}

impl ClusterHistory {
    /// Returns `true` if the ring is this cluster's, now or at an earlier time.
    pub fn is_of(&self, ring: &RingIdentity) -> bool {
        self.identity().compare(ring).shared_member().is_some()
    }

    /// Returns every node that the cluster has or had.
    pub(super) fn identity(&self) -> RingIdentity {
        let members = self.members.iter().map(|(host_id, (address, first_token))| MemberIdentity {
            host_id: host_id.clone(),
            address: address.clone(),
            first_token: first_token.clone(),
        });
        let cluster = ClusterName::new(&self.cassandra_name);
        RingIdentity { cluster, members: members.collect() }
    }

    /// Adds the nodes of a ring, so that the cluster is recognised after all others are replaced.
    pub fn add_ring(&mut self, ring: &RingIdentity) {
        self.cassandra_name = ring.cluster.to_string();
        for MemberIdentity { host_id, address, first_token } in ring.members.iter().cloned() {
            let known = self.members.entry(host_id).or_default();
            *known = (address, first_token.or(known.1.take()));
        }
    }

    /// Adds a backup that a job has completed in these stores.
    pub fn add_backup(&mut self, backup: CompleteBackup, stores: &JobStores) {
        self.edit_backups(|backups| backups.add(backup, stores));
    }

    /// Records that backups were purged or checked.
    pub fn change_backups(&mut self, changed: &ChangedBackups) {
        self.edit_backups(|backups| backups.change(changed));
    }

    /// Returns the start times of the complete backups that a store should have.
    pub fn expected_backups(&self) -> Vec<u64> {
        self.backups.expected()
    }

    /// Records which of the expected backups the store has lost, and which it has again.
    pub fn apply_listing(&mut self, listing: &StoreListing) {
        self.edit_backups(|backups| backups.apply_listing(listing));
    }

    /// Returns the backup that would be the last one after this listing.
    pub fn last_backup_after(&self, listing: &StoreListing) -> Option<CompleteBackup> {
        let mut corrected = Self {
            last_backup: self.last_backup.clone(),
            backups: self.backups.clone(),
            ..Self::default()
        };
        corrected.apply_listing(listing);
        corrected.last_backup
    }

    /// Returns the backup that would be the last one if its store listed it as complete.
    pub fn missing_backup(&self) -> Option<CompleteBackup> {
        self.backups.newest_missing().filter(|missing| Some(missing) > self.last_backup.as_ref())
    }

    fn edit_backups(&mut self, edit: impl FnOnce(&mut KnownBackups)) {
        // An older quorate stores only the last backup.
        if let Some(last) = self.last_backup.take() {
            self.backups.add(last, &JobStores::default());
        }
        edit(&mut self.backups);
        self.backups.prune();
        self.last_backup = self.backups.newest_usable();
    }

    /// Returns since when all complete backups are purged, damaged or missing; `None` if one is
    /// left, or the cluster never had one.
    pub fn all_backups_lost_at(&self) -> Option<u64> {
        self.backups.last_loss().filter(|_| self.last_backup.is_none())
    }

    /// Returns when a job last began to read all of a backup in these stores, and found no damage.
    pub fn backup_verified_at(&self, began_at: u64, stores: &JobStores) -> Option<u64> {
        self.backups.verified_at(began_at, stores)
    }

    /// Returns `true` if a job has found this backup damaged. A read-only store cannot mark it.
    pub fn is_backup_damaged(&self, began_at: u64, stores: &JobStores) -> bool {
        self.backups.is_damaged_in(began_at, stores)
    }

    /// Returns `true` if a complete backup was found damaged, and is not purged.
    pub fn has_damaged_backup(&self) -> bool {
        self.backups.has_damaged()
    }

    /// Returns a failed drill that no later one has made up for, unless its backups are purged or
    /// only copies. Damage comes first, and then the oldest.
    pub fn open_drill_failure(&self) -> Option<&Drill> {
        self.drills.open_failures().find(|drill| {
            let mut backups = drill.damaged_backups.iter().chain(&drill.backup);
            backups.any(|at| self.backups.is_stored_in(*at, &drill.stores))
        })
    }

    /// Returns the latest time that the history holds.
    pub fn newest_time(&self) -> u64 {
        let times = [
            self.watched_since.max(self.tables_read_at),
            self.tables.values().flat_map(BTreeMap::values).map(|table| table.created_at).max(),
            self.last_backup.as_ref().map(|backup| backup.began_at),
            self.backups.newest_time(),
            self.drills.last.as_ref().map(|drill| drill.ended_at),
            self.repairs.values().map(KeyspaceSummary::newest).max(),
            self.cycles.newest_time(),
            self.restores.values().copied().max(),
        ];
        times.into_iter().flatten().max().unwrap_or(0)
    }

    /// Corrects the times after `now`, which a wrong clock has given. Successes are forgotten,
    /// since their age is unknown, and they would hide all later ones. Failures count from `now`.
    ///
    /// Returns the keyspaces that still need [`KeyspaceRepairs::forget_after`].
    pub fn forget_after(&mut self, now: u64) -> Vec<String> {
        // A table without a repair keeps its age.
        let ahead_ms = self.newest_time().saturating_sub(now);
        let tables = self.tables.values_mut().flat_map(BTreeMap::values_mut);
        let starts = tables.map(|table| &mut table.created_at).chain(&mut self.watched_since);
        starts.filter(|at| **at > now).for_each(|at| *at = at.saturating_sub(ahead_ms));
        for at in self.restores.values_mut().chain(&mut self.tables_read_at) {
            *at = now.min(*at);
        }
        self.edit_backups(|backups| backups.forget_after(now));
        self.drills.forget_after(now);
        self.cycles.forget_after(now);
        let ahead = self.repairs.iter().filter(|(_, summary)| summary.newest() > now);
        ahead.map(|(keyspace, _)| keyspace.clone()).collect()
    }

    /// Replaces the summary of a keyspace's repairs, and drops those that no longer matter.
    pub fn set_repairs(&mut self, keyspace: &str, repairs: &mut KeyspaceRepairs) {
        let is_listed =
            |name: &str| self.tables.get(keyspace).is_some_and(|it| it.contains_key(name));
        let summary =
            repairs.prune(|name, since| self.tables_read_at > Some(since) && !is_listed(name));
        self.repairs.insert(keyspace.into(), summary);
    }

    /// Replaces the keyspaces and the tables with those read at `now`. If the tables could not be
    /// read, the known ones stay.
    pub fn set_schema(
        &mut self,
        topology: &Topology,
        tables: Result<&[TableSchema], &str>,
        now: u64,
    ) {
        let mut nodes = BTreeMap::new();
        for id in topology.ids() {
            *nodes.entry(topology.node(id).data_center.to_string()).or_default() += 1;
        }
        let keyspaces = topology.keyspaces.iter().filter_map(|keyspace| {
            Some((keyspace.name.to_string(), KnownKeyspace::new(&keyspace.replication, &nodes)?))
        });
        self.keyspaces = keyspaces.collect();
        self.tables_problem = tables.err().map(str::to_owned);
        let Ok(tables) = tables else { return };
        let mut known = BTreeMap::<String, BTreeMap<_, _>>::new();
        for table in tables {
            let TableSchema { keyspace, name, id, gc_grace_s, compaction } = table.clone();
            let created_at = self.creation_time(table, now);
            let table = KnownTable { id, gc_grace_s, compaction, created_at };
            known.entry(keyspace).or_default().insert(name, table);
        }
        self.tables = known;
        self.tables_read_at = Some(now);
        self.watched_since.get_or_insert(now);
    }

    /// Returns the time before which no repair was of this table.
    fn creation_time(&self, table: &TableSchema, now: u64) -> u64 {
        let known = self.tables.get(&table.keyspace).and_then(|tables| tables.get(&table.name));
        if let Some(known) = known.filter(|known| known.id == table.id) {
            return known.created_at;
        }
        let in_id = uuid_time(&table.id).map(|time| time.min(now));
        match self.tables_read_at {
            None => in_id.unwrap_or(0),
            // It was not there at the last read, so an older time is that of `WITH ID`.
            Some(read_at) => {
                // A restore may have created it, and the repair after that restore counts.
                let name = format!("{}.{}", table.keyspace, table.name);
                let restores = [&name, &table.keyspace].map(|name| self.restores.get(name));
                let restored_at = restores.into_iter().flatten().max().copied();
                [in_id, restored_at]
                    .into_iter()
                    .flatten()
                    .find(|time| *time >= read_at)
                    .unwrap_or(now)
            }
        }
    }
}
