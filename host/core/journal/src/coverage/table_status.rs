//! Compares each table's last complete repair with its `gc_grace_seconds`.
use super::{
    cluster_history::{ClusterHistory, KnownKeyspace, KnownTable},
    keyspace_repairs::TableSummary,
    repair_cycles::{DUE_PERCENT, SlowRepair},
    repair_times::Extent,
};
use std::collections::BTreeMap;

/// The keyspaces in which Cassandra logs its own work. A row that comes back does no harm there.
const LOG_KEYSPACES: [&str; 2] = ["system_distributed", "system_traces"];

/// The name that stands for all keyspaces in a setting, and for unknown tables in a status.
const ALL: &str = "*";

/// The urgency of a table's next repair, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RepairState {
    /// Its `gc_grace_seconds` have passed, so deleted rows may come back.
    Overdue,
    /// Most of its `gc_grace_seconds` have passed, its repair is too slow, or it was restored.
    Due,
    /// Its `gc_grace_seconds` could not be read.
    Unknown,
    /// It has no complete repair yet, and is not due.
    New,
    /// It has a recent complete repair.
    Ok,
    /// It is never due.
    Ignored,
}

impl RepairState {
    /// All states, worst first.
    pub const ALL: [Self; 6] =
        [Self::Overdue, Self::Due, Self::Unknown, Self::New, Self::Ok, Self::Ignored];

    /// Returns the state's name in text, JSON and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Overdue => "overdue",
            Self::Due => "due",
            Self::Unknown => "unknown",
            Self::New => "new",
            Self::Ok => "ok",
            Self::Ignored => "ignored",
        }
    }
}

/// The reason why a table is never due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IgnoreReason {
    /// There is no other replica to compare with.
    OneReplica,
    /// It is one of Cassandra's own logs.
    SystemLog,
    /// With `gc_grace_seconds = 0`, no repair can be in time.
    NoGcGrace,
    /// It has `TimeWindowCompactionStrategy`.
    TimeWindows,
    /// The cluster's setting `no-repair-alarm` names it.
    Setting,
}

/// The repair status of one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableStatus {
    /// Its keyspace.
    pub keyspace: String,
    /// Its name. If the tables are unknown, `*` stands for those that no repair named.
    pub table: String,
    /// The urgency of its next repair.
    pub state: RepairState,
    /// The reason for the state [`RepairState::Ignored`].
    pub ignored: Option<IgnoreReason>,
    /// Its `gc_grace_seconds`, if they are known.
    pub gc_grace_s: Option<u64>,
    /// The time as of which all ranges are repaired on all replicas, fully or incrementally.
    pub repaired_at: Option<u64>,
    /// The same for full repairs alone.
    pub fully_repaired_at: Option<u64>,
    /// The part of the ring that was ever repaired, rounded down. It is 0 if some of that was
    /// before the table's creation or restore.
    pub percent: u8,
    /// The time from which it is overdue; `None` if it is ignored or unknown.
    pub deadline: Option<u64>,
    /// The time of its last restore, unless it has been repaired completely since.
    pub restored_at: Option<u64>,
    /// The repair whose pace is too slow for its `gc_grace_seconds`.
    pub slow_repair: Option<SlowRepair>,
    /// The same as `repaired_at` within each data center. Empty if it is the same in all.
    pub data_centers: BTreeMap<String, Option<u64>>,
}

impl ClusterHistory {
    /// Records that tables got old data. Each is `KEYSPACE` or `KEYSPACE.TABLE`; none means all.
    pub fn add_restore(&mut self, tables: &[String], at: u64) {
        for name in tables.iter().map(String::as_str).chain(tables.is_empty().then_some(ALL)) {
            let known = self.restores.entry(name.into()).or_default();
            *known = at.max(*known);
        }
    }

    fn last_restore(&self, keyspace: &str, table: &str) -> Option<u64> {
        let prefix = format!("{keyspace}.");
        let applies = |name: &str| match name.strip_prefix(&prefix) {
            Some(restored) => restored == table || table == ALL,
            None => name == keyspace || name == ALL,
        };
        self.restores.iter().filter(|(name, _)| applies(name)).map(|(_, at)| *at).max()
    }

    /// Returns the status of all replicated tables at `now`, worst first. `no_alarm` has the values
    /// of the setting `no-repair-alarm`: `KEYSPACE`, `KEYSPACE.TABLE` or `*`.
    pub fn table_statuses(&self, no_alarm: &[String], now: u64) -> Vec<TableStatus> {
        let mut statuses = Vec::new();
        for (name, keyspace) in &self.keyspaces {
            let judge = |table, known| self.judge((name, keyspace), (table, known), no_alarm, now);
            if self.tables_read_at.is_some() {
                let tables = self.tables.get(name).into_iter().flatten();
                statuses.extend(tables.map(|(table, known)| judge(table, Some(known))));
            } else {
                let named = self.repairs.get(name).into_iter().flat_map(|it| it.named.keys());
                statuses.extend(named.map(String::as_str).chain([ALL]).map(|it| judge(it, None)));
            }
        }
        statuses.sort_by_key(|status| (status.state, status.keyspace.starts_with("system_")));
        statuses
    }

    fn judge(
        &self,
        (keyspace_name, keyspace): (&str, &KnownKeyspace),
        (table_name, table): (&str, Option<&KnownTable>),
        no_alarm: &[String],
        now: u64,
    ) -> TableStatus {
        let (unrepaired, repairs) = (TableSummary::default(), self.repairs.get(keyspace_name));
        let summary =
            repairs.map_or(&unrepaired, |it| it.named.get(table_name).unwrap_or(&it.others));
        let extents = match keyspace.data_centers.first() {
            Some(only) if keyspace.data_centers.len() == 1 => summary.within(only),
            _ => summary.everywhere,
        };
        let created_at = table.map_or(0, |table| table.created_at);
        let restored_at = self.last_restore(keyspace_name, table_name);
        let counts_from = created_at.max(restored_at.unwrap_or(0));
        let as_of = |extent: Extent| extent.complete_as_of().filter(|time| *time >= counts_from);
        let repaired_at = as_of(extents.any);
        let is_newer = |at: &u64| table.is_some_and(|table| table.is_newer_than(*at));
        let restored_at = restored_at.filter(|at| repaired_at.is_none() && !is_newer(at));
        let within = |name: &String| (name.clone(), as_of(summary.within(name).any));
        let mut data_centers = BTreeMap::from_iter(keyspace.data_centers.iter().map(within));
        if data_centers.values().all(|time| *time == repaired_at) {
            data_centers.clear();
        }
        let is_named = |pattern: &String| match pattern.split_once('.') {
            Some(both) => both == (keyspace_name, table_name),
            None => pattern == keyspace_name || pattern == ALL,
        };
        let ignored = ignore_reason((keyspace_name, keyspace), table)
            .or_else(|| no_alarm.iter().any(is_named).then_some(IgnoreReason::Setting));
        // A restore makes the table due at once, and must not postpone its deadline.
        let any_repair = extents.any.complete_as_of().filter(|time| *time >= created_at);
        // Another tool may have repaired the table until quorate first saw it.
        let since = any_repair.unwrap_or(created_at.max(self.watched_since.unwrap_or(now)));
        let grace_ms = table.filter(|_| ignored.is_none()).map(|table| table.gc_grace_s * 1000);
        let slow_repair = grace_ms.and_then(|grace| {
            let name = (keyspace_name, table_name);
            self.cycles.too_slow(name, repaired_at, (grace, since + grace), now)
        });
        let state = match grace_ms {
            None if ignored.is_some() => RepairState::Ignored,
            None => RepairState::Unknown,
            Some(grace) if now >= since + grace => RepairState::Overdue,
            Some(grace) if now >= since + grace * DUE_PERCENT / 100 => RepairState::Due,
            Some(_) if restored_at.is_some() || slow_repair.is_some() => RepairState::Due,
            Some(_) if repaired_at.is_none() => RepairState::New,
            Some(_) => RepairState::Ok,
        };
        TableStatus {
            keyspace: keyspace_name.into(),
            table: table_name.into(),
            state,
            ignored,
            gc_grace_s: table.map(|table| table.gc_grace_s),
            repaired_at,
            fully_repaired_at: as_of(extents.full),
            percent: if extents.any.oldest >= counts_from { extents.any.percent } else { 0 },
            deadline: grace_ms.map(|grace| since + grace),
            restored_at,
            slow_repair,
            data_centers,
        }
    }
}

fn ignore_reason(
    (name, keyspace): (&str, &KnownKeyspace),
    table: Option<&KnownTable>,
) -> Option<IgnoreReason> {
    let has_time_windows =
        |it: &KnownTable| it.compaction.ends_with("TimeWindowCompactionStrategy");
    let reasons = [
        (LOG_KEYSPACES.contains(&name), IgnoreReason::SystemLog),
        (keyspace.replicas < 2, IgnoreReason::OneReplica),
        (table.is_some_and(|table| table.gc_grace_s == 0), IgnoreReason::NoGcGrace),
        (table.is_some_and(has_time_windows), IgnoreReason::TimeWindows),
    ];
    reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
}
