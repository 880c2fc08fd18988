//! A cluster's repairs and last backup, as the coverage monitor last judged them.
use quorate_fleet::{Cluster, Duty, Fleet, RepairAlarm, RepairSchedules};
use quorate_journal::coverage::ClusterHistory;
use quorate_views::RepairStatus;
use std::{collections::BTreeSet, sync::Arc};

pub(crate) struct CoverageSnapshot {
    pub(crate) history: Arc<ClusterHistory>,
    pub(crate) status: RepairStatus,
    /// The time from which the backup is overdue; `None` without a schedule for complete backups.
    pub(crate) backup_deadline: Option<u64>,
    /// The same for the restore drill. A failed drill is overdue at once.
    pub(crate) drill_deadline: Option<u64>,
}

impl CoverageSnapshot {
    pub(crate) fn new(
        fleet: &Fleet,
        cluster: &Cluster,
        history: Arc<ClusterHistory>,
        now: u64,
    ) -> Self {
        let mut status = RepairStatus::new(&history, &cluster.spec.no_repair_alarm(), now);
        let schedules = RepairSchedules::new(fleet, cluster);
        status.check_schedules(|keyspace, table| schedules.longest_gap(keyspace, table));
        let backup_deadline = fleet.backup_deadline_in(cluster, &history);
        let last_passed = history.drills.last_passed.as_ref().map(|drill| drill.began_at);
        let failed_at = status.drill_failed_at().unwrap_or(u64::MAX);
        let drill_deadline = fleet.drill_deadline(cluster, last_passed).map(|at| at.min(failed_at));
        Self { backup_deadline, drill_deadline, status, history }
    }

    pub(crate) fn is_drill_overdue(&self) -> bool {
        self.drill_deadline.is_some_and(|deadline| deadline <= self.status.at)
    }

    pub(crate) fn is_backup_overdue(&self) -> bool {
        self.backup_deadline.is_some_and(|deadline| deadline <= self.status.at)
    }

    pub(crate) fn duties_on_record(&self) -> BTreeSet<Duty> {
        let status = &self.status;
        // Without CQL, the tables are never read, and the repairs themselves name them.
        let is_known = status.tables_read_at.is_some() || !status.tables.is_empty();
        Duty::on_record(status.last_backup.is_some(), is_known.then_some(&status.tables))
    }

    /// Returns the keyspaces that need a repair; `None` if the tables were never read.
    pub(crate) fn repair_alarm(&self) -> Option<RepairAlarm> {
        self.status.tables_read_at.map(|_| RepairAlarm::for_tables(&self.status.tables))
    }
}
