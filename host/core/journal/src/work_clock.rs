//! [`WorkClock`]: the time for which a job has worked on its current stage.
use crate::{JournalEntry, Record};
use quorate_schedule::{Job, NodePhase, Transition};

/// The silence after which a journal is checked for a closed window.
const LONG_SILENCE_MS: u64 = 60_000;

/// Counts the time of a stage, except while the job was stopped, interrupted, paused or outside
/// its windows.
#[derive(Clone, Debug)]
pub struct WorkClock {
    /// The time of the newest record.
    counted_until: u64,
    worked_ms: u64,
    /// `worked_ms` at the last sign of work. A process that died has no record of its end.
    certain_ms: u64,
}

impl WorkClock {
    pub(crate) fn new(created_at: u64) -> Self {
        Self { counted_until: created_at, worked_ms: 0, certain_ms: 0 }
    }

    /// Counts the time up to a record. `job` is the state before that record.
    pub(crate) fn apply(&mut self, job: &Job, entry: &JournalEntry) {
        self.worked_ms = self.worked_ms(job, entry.at);
        self.counted_until = self.counted_until.max(entry.at);
        let record = &entry.record;
        if matches!(record, Record::Step(Transition::StageStarted { .. })) {
            *self = Self::new(entry.at);
        } else if matches!(record, Record::Step(Transition::RunnerStarted { same_run: false, .. }))
        {
            self.worked_ms = self.certain_ms;
        } else if shows_work(record) {
            self.certain_ms = self.worked_ms;
        }
    }

    /// Returns the milliseconds of work on the current stage, or on a job without stages.
    pub fn worked_ms(&self, job: &Job, now: u64) -> u64 {
        // Runs that take turns stay in the phase `running` while they wait.
        let can_wait = || {
            let is_active = |phase| matches!(phase, NodePhase::Running | NodePhase::Confirming);
            job.stage().is_some_and(|stage| stage.planned.claims)
                || !job.nodes().values().any(|run| is_active(run.phase))
        };
        if job.end().is_some() || job.paused().is_some() && can_wait() {
            return self.worked_ms;
        }
        let silent_at = self.counted_until.saturating_add(LONG_SILENCE_MS);
        let mut since = self.counted_until;
        if now > silent_at && can_wait() {
            let opens_at = job.policy().windows.next_open(silent_at).unwrap_or(now);
            if opens_at > silent_at {
                since = opens_at;
            }
        }
        self.worked_ms.saturating_add(now.saturating_sub(since))
    }
}

fn shows_work(record: &Record) -> bool {
    use Transition::{Confirmed, Ended, Started, TimedOut};
    matches!(
        record,
        Record::Progress { .. }
            | Record::Intended { .. }
            | Record::Finished { .. }
            | Record::Step(Started { .. } | Ended { .. } | Confirmed { .. } | TimedOut { .. })
    )
}
