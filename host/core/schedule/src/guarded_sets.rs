//! Builds the replica sets that the guard counts, from the topology and the policy's consistency
//! levels.
use crate::{Consistency, Guarantee};
use alloc::{collections::BTreeMap, string::String, vec, vec::Vec};
use core::ops::Range;
use quorate_ring::{
    DataCenter, Keyspace, KeyspaceName, NodeId, ReplicaSets, Replication, ReplicationCandidate,
    ReplicationFactor, Topology,
};

/// Keyspaces that have the same replica sets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicationGroup {
    /// The data center in which replicas are counted, or `None` for the whole cluster.
    pub data_center: Option<DataCenter>,
    /// The consistency level to keep.
    pub level: Consistency,
    /// The configured number of replicas there.
    pub factor: u32,
    /// Whether only full replicas are counted: one of them must stay, beside the quorum.
    pub full_only: bool,
    /// The real replication factor is not reported and may be greater than `factor`. A quorum then
    /// needs all replicas, and the nodes run one at a time.
    pub has_unknown_rf: bool,
    /// Users' keyspaces first, then by name. For the cluster metadata its own name.
    pub keyspaces: Vec<KeyspaceName>,
    /// Whether their outage is accepted: every one of them is named in `--accept-outage`.
    pub is_outage_accepted: bool,
}

/// All guarded replica sets. A set is identified by its index.
#[derive(Clone, Debug, Default)]
pub(crate) struct GuardedSets {
    pub(crate) groups: Vec<ReplicationGroup>,
    /// Per set.
    headers: Vec<SetHeader>,
    /// The members of each set in turn, pending ones last.
    members: Vec<NodeId>,
    /// The sets of each node in turn, ascending.
    node_sets: Vec<u32>,
    /// Per node, the offset of its sets in `node_sets`, plus one final entry.
    node_offsets: Vec<u32>,
}

/// The fixed data of one replica set.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SetHeader {
    pub(crate) group: u16,
    /// Live members that are needed.
    pub(crate) required: u16,
    pub(crate) pending: u16,
    begin: u32,
    end: u32,
    /// One of its ranges; none where placement doesn't follow the tokens.
    pub(crate) range: Option<(u32, u32)>,
}

impl SetHeader {
    pub(crate) fn member_count(&self) -> u16 {
        (self.end - self.begin) as u16
    }

    /// Returns how many members may be out at a time. A set that tolerates no outage in any order
    /// may lose one.
    pub(crate) fn max_out(&self) -> i16 {
        let count = match self.tolerates_no_outage() {
            true => 1,
            false => self.member_count().saturating_sub(self.required),
        };
        count.try_into().unwrap_or(i16::MAX)
    }

    /// Returns `true` if even one outage is too many, so that no order helps. With a pending node,
    /// waiting for it does help.
    pub(crate) fn tolerates_no_outage(&self) -> bool {
        self.pending == 0 && self.member_count() <= self.required
    }
}

/// What keyspaces must have in common to share replica sets and needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum GroupKey {
    Local(DataCenter, ReplicationFactor, Consistency, UnknownRf),
    /// With the configured number of all replicas, those of data centers without a node included.
    Cluster(Replication, u32, Consistency, UnknownRf),
    Everywhere(Option<DataCenter>, Consistency),
    Metadata(KeyspaceName),
}

/// Whether more replicas may be configured than are known.
type UnknownRf = bool;

impl GuardedSets {
    pub(crate) fn new(topology: &Topology, guarantee: &Guarantee) -> Self {
        let mut sets = Self::default();
        for (key, mut keyspaces) in group_keyspaces(topology, guarantee) {
            keyspaces.sort_by(|a, b| keyspace_sort_key(a).cmp(&keyspace_sort_key(b)));
            let accepted = keyspaces.iter().all(|name| guarantee.accepted_outages.contains(name));
            sets.add_group(topology, &key, keyspaces, accepted);
        }
        sets.build_node_index(topology.nodes.len());
        sets
    }

    fn add_group(
        &mut self,
        topology: &Topology,
        key: &GroupKey,
        keyspaces: Vec<KeyspaceName>,
        is_outage_accepted: bool,
    ) {
        let (found, data_center, level, factor) = match key {
            GroupKey::Local(center, factor, level, _) => {
                (topology.local_sets(center, *factor), Some(center.clone()), *level, *factor)
            }
            GroupKey::Cluster(replication, total, level, _) => {
                let transient = total_factor(replication).transient;
                let factor = ReplicationFactor { total: *total, transient };
                (topology.cluster_sets(replication), None, *level, factor)
            }
            GroupKey::Everywhere(center, level) => {
                let found = topology.everywhere_sets(center.as_ref());
                let total = found.iter().map(|set| set.full.len()).sum::<usize>() as u32;
                (found, center.clone(), *level, ReplicationFactor { total, transient: 0 })
            }
            GroupKey::Metadata(_) => {
                let members = &topology.metadata_service;
                let mut found = ReplicaSets::default();
                found.push(members, &[], &[], (0, 0));
                let total = members.len() as u32;
                (found, None, Consistency::Quorum, ReplicationFactor { total, transient: 0 })
            }
        };
        if found.is_empty() {
            return;
        }
        let has_ranges = matches!(key, GroupKey::Local(..) | GroupKey::Cluster(..));
        let group = ReplicationGroup {
            data_center,
            level,
            factor: factor.total,
            full_only: false,
            has_unknown_rf: matches!(
                key,
                GroupKey::Local(_, _, _, true) | GroupKey::Cluster(_, _, _, true)
            ),
            keyspaces,
            is_outage_accepted,
        };
        let number = self.groups.len() as u16;
        self.groups.push(group.clone());
        for set in found.iter() {
            let natural = set.full.len() + set.transient.len();
            let required = group.required_replicas(natural) + set.pending.len() as u32;
            self.push(
                number,
                required,
                set.natural(),
                set.pending,
                has_ranges.then_some(set.range),
            );
        }
        if factor.transient > 0 {
            self.groups.push(ReplicationGroup { full_only: true, ..group.clone() });
            for set in found.iter() {
                self.push(number + 1, 1, set.full.iter().copied(), &[], Some(set.range));
            }
        }
        self.add_doubtful(topology, key, number, &group);
    }

    /// Adds the sets that `describering` shows where it disagrees with the tokens.
    fn add_doubtful(
        &mut self,
        topology: &Topology,
        key: &GroupKey,
        number: u16,
        group: &ReplicationGroup,
    ) {
        for doubt in &topology.mismatches {
            for doubtful in &doubt.ranges {
                let here = |id: &NodeId| match key {
                    GroupKey::Local(center, ..) => topology.node(*id).data_center == *center,
                    _ => true,
                };
                let concerned = match (key, &doubt.replication) {
                    (GroupKey::Local(dc, factor, ..), Replication::NetworkTopology(factors)) => {
                        factors.get(dc) == Some(factor)
                    }
                    (GroupKey::Cluster(replication, ..), other) => {
                        *replication == without_empty_data_centers(topology, other)
                    }
                    _ => false,
                };
                let members: Vec<NodeId> =
                    doubtful.described.iter().copied().filter(here).collect();
                if concerned && !members.is_empty() {
                    let required = group.required_replicas(members.len());
                    self.push(number, required, members, &[], Some(doubtful.range));
                }
            }
        }
    }

    fn push(
        &mut self,
        group: u16,
        required: u32,
        natural: impl IntoIterator<Item = NodeId>,
        pending: &[NodeId],
        range: Option<(u32, u32)>,
    ) {
        let begin = self.members.len() as u32;
        natural.into_iter().chain(pending.iter().copied()).for_each(|id| self.members.push(id));
        let end = self.members.len() as u32;
        let (required, pending) = (required as u16, pending.len() as u16);
        self.headers.push(SetHeader { group, required, pending, begin, end, range });
    }

    fn build_node_index(&mut self, nodes: usize) {
        let mut begins = vec![0_u32; nodes + 1];
        for id in &self.members {
            begins[id.index() + 1] += 1;
        }
        for node in 0..nodes {
            begins[node + 1] += begins[node];
        }
        let mut next = begins.clone();
        self.node_sets.resize(self.members.len(), 0);
        for (number, header) in (0..).zip(&self.headers) {
            for id in &self.members[header.begin as usize..header.end as usize] {
                let index = &mut next[id.index()];
                self.node_sets[*index as usize] = number;
                *index += 1;
            }
        }
        self.node_offsets = begins;
    }

    pub(crate) fn len(&self) -> usize {
        self.headers.len()
    }

    pub(crate) fn ids(&self) -> Range<u32> {
        0..self.headers.len() as u32
    }

    pub(crate) fn header(&self, set: u32) -> &SetHeader {
        &self.headers[set as usize]
    }

    pub(crate) fn group(&self, set: u32) -> &ReplicationGroup {
        &self.groups[self.header(set).group as usize]
    }

    /// Returns the set's members, natural replicas before pending ones.
    pub(crate) fn members(&self, set: u32) -> &[NodeId] {
        let header = self.header(set);
        &self.members[header.begin as usize..header.end as usize]
    }

    /// Returns the sets that contain `node`, ascending.
    pub(crate) fn containing(&self, node: NodeId) -> &[u32] {
        let index = node.index();
        &self.node_sets[self.node_offsets[index] as usize..self.node_offsets[index + 1] as usize]
    }
}

/// Groups the guarded keyspaces by their common replica sets.
fn group_keyspaces(
    topology: &Topology,
    guarantee: &Guarantee,
) -> Vec<(GroupKey, Vec<KeyspaceName>)> {
    let mut keys: BTreeMap<GroupKey, Vec<KeyspaceName>> = BTreeMap::new();
    for (name, reading) in topology.replication_candidates() {
        if let Replication::Meta(_) = reading.replication
            && !topology.metadata_service.is_empty()
        {
            keys.entry(GroupKey::Metadata(name.clone())).or_default().push(name.clone());
            continue;
        }
        let Some(level) = guarantee.level_of_reading(name, &reading) else { continue };
        let inferred = topology.inferred.iter().any(|known| known.keyspace == *name);
        for key in group_keys(topology, &reading, inferred, level) {
            keys.entry(key).or_default().push(name.clone());
        }
    }
    // User keyspaces come first, in explanations too.
    let mut keys: Vec<_> = keys.into_iter().collect();
    let first = |names: &[KeyspaceName]| {
        names.iter().map(keyspace_sort_key).min().map(|p| (p.0, p.1.clone()))
    };
    keys.sort_by_cached_key(|(_, names)| first(names));
    keys
}

fn group_keys(
    topology: &Topology,
    reading: &ReplicationCandidate,
    inferred: bool,
    level: Consistency,
) -> Vec<GroupKey> {
    let local = matches!(level, Consistency::LocalOne | Consistency::LocalQuorum);
    let ReplicationCandidate { replication, unknown_rf_dcs } = reading;
    match replication {
        Replication::NetworkTopology(_) => {
            match without_empty_data_centers(topology, replication) {
                Replication::NetworkTopology(factors) if local => {
                    let key = |(dc, factor)| {
                        let unknown_rf_dcs = unknown_rf_dcs.contains(&dc);
                        GroupKey::Local(dc, factor, level, unknown_rf_dcs)
                    };
                    factors.into_iter().map(key).collect()
                }
                // QUORUM also counts the replicas of data centers without nodes, which ranges do
                // not show.
                living => {
                    [GroupKey::Cluster(living, total_factor(replication).total, level, inferred)]
                        .into()
                }
            }
        }
        Replication::Simple(_) => {
            let all = total_factor(replication).total;
            let unknown_rf_dcs = !unknown_rf_dcs.is_empty();
            [GroupKey::Cluster(replication.clone(), all, level.cluster_wide(), unknown_rf_dcs)]
                .into()
        }
        Replication::Everywhere if local => {
            let centers = topology.data_centers().into_iter();
            centers.map(|dc| GroupKey::Everywhere(Some(dc.clone()), level)).collect()
        }
        Replication::Everywhere => [GroupKey::Everywhere(None, level)].into(),
        Replication::Local | Replication::Meta(_) => Vec::new(),
    }
}

/// Returns the replication without data centers that have no nodes, and without factors of 0. Such
/// phantoms are reported as a finding and hold no node.
fn without_empty_data_centers(topology: &Topology, replication: &Replication) -> Replication {
    let Replication::NetworkTopology(factors) = replication else { return replication.clone() };
    let centers = topology.data_centers();
    let lives =
        |(dc, factor): &(&DataCenter, &ReplicationFactor)| factor.total > 0 && centers.contains(dc);
    let factors = factors.iter().filter(lives).map(|(dc, factor)| (dc.clone(), *factor));
    Replication::NetworkTopology(factors.collect())
}

fn total_factor(replication: &Replication) -> ReplicationFactor {
    match replication {
        Replication::NetworkTopology(factors) => {
            factors.values().fold(ReplicationFactor::default(), |sum, factor| ReplicationFactor {
                total: sum.total + factor.total,
                transient: sum.transient + factor.transient,
            })
        }
        Replication::Simple(factor) => *factor,
        Replication::Everywhere | Replication::Local | Replication::Meta(_) => {
            ReplicationFactor::default()
        }
    }
}

/// Sorts user keyspaces before system keyspaces.
fn keyspace_sort_key(name: &KeyspaceName) -> (bool, &KeyspaceName) {
    (name.as_str().starts_with("system_"), name)
}

impl ReplicationGroup {
    /// Returns how many live replicas a set with this many members needs.
    fn required_replicas(&self, members: usize) -> u32 {
        match self.level {
            Consistency::LocalQuorum | Consistency::Quorum if self.has_unknown_rf => members as u32,
            level => level.required_replicas(self.factor),
        }
    }
}

impl Guarantee {
    /// Returns the level to keep for one reading of a keyspace. A factor that may be greater than
    /// it seems is assumed to be great enough to be guarded.
    fn level_of_reading(
        &self,
        name: &KeyspaceName,
        reading: &ReplicationCandidate,
    ) -> Option<Consistency> {
        let mut replication = reading.replication.clone();
        if let Replication::NetworkTopology(factors) = &mut replication {
            for factor in factors.iter_mut().filter(|(dc, _)| reading.unknown_rf_dcs.contains(*dc))
            {
                factor.1.total = factor.1.total.max(3);
            }
        }
        self.level_of(&Keyspace { name: name.clone(), replication })
    }

    /// The level that is kept for a keyspace, if it is guarded at all.
    pub fn level_of(&self, keyspace: &Keyspace) -> Option<Consistency> {
        if let Some(level) = self.keyspaces.get(&keyspace.name) {
            return Some(*level);
        }
        let named = self.only_keyspaces.contains(&keyspace.name);
        if !named && (!self.only_keyspaces.is_empty() || !keyspace.is_guarded()) {
            return None;
        }
        // From 4.1 on, a node reads at this level to log a client in, whatever the operator's own
        // data needs.
        Some(if keyspace.name.as_str() == "system_auth" {
            Consistency::LocalQuorum
        } else {
            self.level
        })
    }

    /// Describes the guarantee for a plan's heading.
    pub fn text(&self) -> String {
        let own: Vec<String> =
            self.keyspaces.iter().map(|(name, level)| alloc::format!("{name}={level}")).collect();
        match own.is_empty() {
            true => alloc::format!("{}", self.level),
            false => alloc::format!("{}, {}", self.level, own.join(", ")),
        }
    }
}
