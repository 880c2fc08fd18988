//! A model of a schedule whose slots are evenly spaced.
use crate::queue_model::{ModelTask, QueueModel};
use quorate_fleet::{Overlap, Phase, SlotOutcome};

/// A schedule. Times and periods are milliseconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct ModelSchedule {
    /// The task that each slot makes.
    pub(crate) task: ModelTask,
    pub(crate) period: u64,
    /// It has a cron line, so its slots are multiples of the period.
    pub(crate) is_aligned: bool,
    pub(crate) jitter: u64,
    pub(crate) grace: u64,
    pub(crate) deadline: Option<u64>,
    pub(crate) overlap: Overlap,
    pub(crate) is_paused: bool,
    pub(crate) is_forced: bool,
    pub(crate) created_at: u64,
    /// The latest slot that has a record, or the time from which slots count.
    pub(crate) counted_until: u64,
}

impl ModelSchedule {
    fn next_slot(&self) -> u64 {
        let next = self.counted_until + self.period;
        if self.is_aligned { next - next % self.period } else { next }
    }

    /// Returns the schedule's tasks that are in the queue.
    pub(crate) fn tasks<'a>(
        &self,
        queues: &'a QueueModel,
    ) -> impl Iterator<Item = (&'a String, &'a ModelTask)> {
        let is_own = |it: &ModelTask| it.schedule == self.task.schedule;
        queues.tasks.iter().filter(move |(_, it)| is_own(it) && it.phase() != Phase::Ended)
    }

    /// Checks that a record covers exactly the next slots, and that they are due.
    pub(crate) fn count(&mut self, (first, last, count): (u64, u64, u32), now: u64) {
        assert_eq!(first, self.next_slot(), "a slot is lost or repeated: {self:?}");
        assert_eq!(last, first + u64::from(count - 1) * self.period);
        assert!(last <= now, "a slot fires early");
        self.counted_until = last;
    }

    /// Checks the outcome of the newest due slot. Its jitter is known only as a range.
    pub(crate) fn check_outcome(&self, slot: u64, outcome: &SlotOutcome, queues: &QueueModel) {
        let (now, latest) = (queues.now, queues.now.min(slot + self.jitter));
        let suspension = queues.clusters[self.task.cluster].suspension_for(self.task.needs);
        let is_suspended = suspension.is_some_and(|it| it.since <= slot && latest < it.until);
        let is_in_time = !is_suspended && now - latest <= self.grace;
        let in_the_way = self.tasks(queues).filter(|(_, it)| {
            let has_begun = it.job.is_some() || it.result.is_some();
            it.unapproved_by.is_none() && (self.overlap == Overlap::Skip || !has_begun)
        });
        let in_the_way: Vec<&String> = in_the_way.map(|(id, _)| id).collect();
        let is_behind = |id, overlap| self.overlap == overlap && in_the_way.contains(&id);
        assert_eq!(*outcome == SlotOutcome::Paused, self.is_paused);
        let is_right = match outcome {
            SlotOutcome::Paused => true,
            SlotOutcome::Held => false,
            SlotOutcome::Suspended => {
                suspension.is_some_and(|it| it.since <= latest && slot < it.until)
            }
            SlotOutcome::Missed => !is_suspended && now - slot > self.grace,
            SlotOutcome::Queued(_) => is_in_time && in_the_way.is_empty(),
            SlotOutcome::Coalesced(id) => is_in_time && is_behind(id, Overlap::Queue),
            SlotOutcome::Overlapped(id) => is_in_time && is_behind(id, Overlap::Skip),
        };
        assert!(is_right, "slot {slot} is {outcome:?} at {now}: {self:?}");
    }

    pub(crate) fn check_nothing_is_due(&self, now: u64) {
        assert!(now < self.next_slot() + self.jitter, "a due slot has no record: {self:?}");
    }

    pub(crate) fn is_overdue(&self, last_success: Option<u64>, now: u64) -> bool {
        self.deadline.is_some_and(|it| now >= last_success.unwrap_or(self.created_at) + it)
    }
}
