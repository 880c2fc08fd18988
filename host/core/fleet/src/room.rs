//! Shares `--max-running` between repairs, backups and other tasks.
//!
//! Repairs leave a quarter of it free, and so do the steps of runbooks, which may only wait.
//! Backups always get a quarter, and at least one place, even above the limit: any other work may
//! last days too, and nobody can tell that in advance.
use crate::task::{Task, WorkKind};

/// The running tasks of a server, counted against its limit.
pub(crate) struct Room {
    limit: usize,
    all: usize,
    repairs: usize,
    steps: usize,
    backups: usize,
}

impl Room {
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, all: 0, repairs: 0, steps: 0, backups: 0 }
    }

    pub(crate) fn add(&mut self, task: &Task) {
        self.all += 1;
        self.repairs += usize::from(task.needs.kind == WorkKind::Repair);
        self.steps += usize::from(task.step.is_some());
        self.backups += usize::from(task.needs.kind == WorkKind::Backup);
    }

    /// Returns `true` if the task may begin.
    pub(crate) fn admits(&self, task: &Task) -> bool {
        let (has_place, quarter) = (self.all < self.limit, self.limit / 4);
        match task.needs.kind {
            _ if task.step.is_some() && self.steps >= self.limit - quarter => false,
            WorkKind::Repair => has_place && self.repairs < self.limit - quarter,
            WorkKind::Backup => has_place || self.backups < quarter.max(1),
            WorkKind::Other => has_place,
        }
    }
}
