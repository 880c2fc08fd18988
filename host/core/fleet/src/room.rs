//! Shares `--max-running` between repairs, backups and other tasks.
//!
//! Repairs leave a quarter of it free. Backups always get a quarter, and at least one place, even
//! above the limit: any other work may last days too, and nobody can tell that in advance.
use crate::task::{Task, WorkKind};

/// Returns `true` for a step such as `wait`. It may last days, and costs next to nothing, so such
/// steps have a limit of their own.
fn only_reads_as_step(task: &Task) -> bool {
    task.step.is_some() && task.needs.only_reads
}

/// The running tasks of a server, counted against its limit.
pub(crate) struct Room {
    limit: usize,
    all: usize,
    repairs: usize,
    waits: usize,
    backups: usize,
}

impl Room {
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, all: 0, repairs: 0, waits: 0, backups: 0 }
    }

    pub(crate) fn add(&mut self, task: &Task) {
        if only_reads_as_step(task) {
            self.waits += 1;
            return;
        }
        self.all += 1;
        self.repairs += usize::from(task.needs.kind == WorkKind::Repair);
        self.backups += usize::from(task.needs.kind == WorkKind::Backup);
    }

    /// Returns `true` if the task may begin.
    pub(crate) fn admits(&self, task: &Task) -> bool {
        let (has_place, quarter) = (self.all < self.limit, self.limit / 4);
        match task.needs.kind {
            _ if only_reads_as_step(task) => self.waits < self.limit,
            WorkKind::Repair => has_place && self.repairs < self.limit - quarter,
            WorkKind::Backup => has_place || self.backups < quarter.max(1),
            WorkKind::Other => has_place,
        }
    }
}
