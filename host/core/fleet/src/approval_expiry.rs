//! Withdraws an approval that was not used, because the approver saw the cluster as it was then.
//!
//! The time counts from the task's turn: after its canary cluster or the earlier steps of its
//! runbook, and when its window opens. An approval to continue a job never expires, since that job
//! may have left the cluster half changed.
use crate::{
    fleet::Fleet,
    queue::windows_of,
    record::Record,
    runbook_order::RunbookOrders,
    task::{Task, TaskChange},
};
use std::cell::LazyCell;

/// The time for which an unused approval lasts.
const APPROVAL_LIFETIME_MS: u64 = 24 * 3_600_000;

impl Fleet {
    /// Returns the records that give unused approvals their end, and that withdraw them after it.
    pub(crate) fn approval_records(&self, now: u64) -> Vec<Record> {
        let orders = LazyCell::new(|| RunbookOrders::new(self.tasks.values()));
        let has_turn = |task: &Task| task.canary.is_none() && orders.wait_of(task).is_none();
        let change = |task: &Task| match task.approvals.lasts_until() {
            Some(until) if now < until => None,
            Some(_) if has_turn(task) => Some(TaskChange::ApprovalExpired),
            // Another cluster of its runbook has taken the turn. Recording that at once would give
            // all waiting clusters two records whenever one begins.
            Some(_) => Some(TaskChange::ApprovalLasts(None)),
            None if has_turn(task) => {
                let opens = windows_of(self.clusters.get(&task.cluster)?, task).next_open(now);
                let until = opens.unwrap_or(now).max(now) + APPROVAL_LIFETIME_MS;
                Some(TaskChange::ApprovalLasts(Some(until)))
            }
            None => None,
        };
        let approved = self.tasks.values().filter(|task| task.has_unused_approval());
        approved.filter_map(|task| Some(Record::task(task, change(task)?))).collect()
    }
}
