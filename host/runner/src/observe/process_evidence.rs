//! Decides from a series of samples whether a node's Cassandra has ended or keeps restarting.
//!
//! Time alone proves nothing: a commit log replay can take hours. Nor does a process that cannot be
//! seen. Cassandra opens JMX before that replay, so a node that answers nodetool has not ended.
use crate::node_probes::process_sample::ProcessSample;
use std::collections::BTreeSet;

/// How long a fatal error must stay the end of the log.
const FATAL_GRACE_MS: u64 = 10_000;
/// How long a service may take from its start command to its JVM.
const LAUNCH_GRACE_MS: u64 = 60_000;
/// How long Cassandra may be missing if something else may be about to start it.
const LONG_GRACE_MS: u64 = 300_000;
/// The number of ended processes that make a restart loop.
const MAX_ENDS: usize = 3;

/// The job's reason to expect a running Cassandra.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expectation {
    /// The command waits for it, and so has started it.
    Started,
    /// The command has ended, and may have left the start to a reboot or a supervisor.
    StartsLater,
    /// The job has not stopped it, or is cancelled. It is enough that the node stays down.
    Running,
}

/// The way in which a node fails to answer nodetool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Silence {
    /// Nothing listens on the JMX port.
    Refused,
    /// nodetool or the login fails, and another node does not show the node as up.
    DownInRing,
}

/// The conclusions from the samples so far. Times are milliseconds since 1970.
pub(super) struct ProcessEvidence {
    expectation: Expectation,
    /// The start of the node's run. An older log says nothing about it.
    run_started_at: u64,
    /// A time before the run's newest actions. An older error may belong to an earlier start.
    acted_after: u64,
    /// The processes of the last sample that had any.
    pids: BTreeSet<u32>,
    replaced_processes: usize,
    start_lines: BTreeSet<String>,
    fatal_errors: BTreeSet<String>,
    /// The newest error that the log had during the run. A restart does not clear it.
    error: Option<String>,
    pub(super) log_dir: Option<String>,
    gone_since: Option<u64>,
}

impl ProcessEvidence {
    pub(super) fn new(expectation: Expectation, run_started_at: u64) -> Self {
        Self {
            expectation,
            run_started_at,
            acted_after: run_started_at,
            pids: BTreeSet::new(),
            replaced_processes: 0,
            start_lines: BTreeSet::new(),
            fatal_errors: BTreeSet::new(),
            error: None,
            log_dir: None,
            gone_since: None,
        }
    }

    /// Forgets all samples.
    pub(super) fn clear(&mut self) {
        let log_dir = self.log_dir.take();
        *self = Self { log_dir, ..Self::new(self.expectation, self.run_started_at) };
    }

    /// Notes that an action ran after this time. It may have started Cassandra again.
    pub(super) fn note_action_after(&mut self, at: u64) {
        (self.acted_after, self.gone_since) = (at, None);
    }

    fn is_of_run(&self, sample: &ProcessSample, now: u64) -> bool {
        sample.has_logged_within(now.saturating_sub(self.run_started_at))
    }

    fn shows_end(&self, sample: &ProcessSample, now: u64) -> bool {
        let has_vanished = sample.is_complete && !self.pids.is_empty();
        sample.is_absent || has_vanished || sample.is_fatal && self.is_of_run(sample, now)
    }

    /// Returns `true` if the sample counts against the node, should it not answer nodetool either.
    pub(super) fn is_suspicious(&self, sample: &ProcessSample, now: u64) -> bool {
        sample.pids.is_empty()
            && (self.expectation == Expectation::Running || self.shows_end(sample, now))
    }

    /// Adds a sample, and returns the message of the node's failure once it is certain. `silence`
    /// is `None` if the sample is not suspicious, or the node may be alive.
    pub(super) fn add(
        &mut self,
        sample: &ProcessSample,
        silence: Option<Silence>,
        now: u64,
    ) -> Option<String> {
        self.log_dir = sample.log_dir.clone().or(self.log_dir.take());
        if self.is_of_run(sample, now) {
            self.error = sample.error.clone().or(self.error.take());
            self.start_lines.extend(sample.start_line.clone());
            let has_exited = sample.is_fatal && silence.is_some();
            self.fatal_errors.extend(sample.error.clone().filter(|_| has_exited));
        }
        if !sample.pids.is_empty() {
            let is_replaced = !self.pids.is_empty() && self.pids.is_disjoint(&sample.pids);
            self.replaced_processes += usize::from(is_replaced);
            self.pids.clone_from(&sample.pids);
        }
        // The first start may be that of the process which the job stopped. The last may still run.
        let ended_starts = self.start_lines.len().saturating_sub(2);
        if self.replaced_processes.max(self.fatal_errors.len()).max(ended_starts) >= MAX_ENDS {
            return Some(self.with_cause("Cassandra keeps restarting"));
        }
        self.gone_since = silence.map(|_| self.gone_since.unwrap_or(now));
        if now.saturating_sub(self.gone_since?) < self.grace_ms(sample, silence?, now) {
            return None;
        }
        Some(self.with_cause(match self.shows_end(sample, now) {
            true => "Cassandra has exited",
            false => "the node is down, and shows no sign of starting",
        }))
    }

    fn grace_ms(&self, sample: &ProcessSample, silence: Silence, now: u64) -> u64 {
        let is_new = sample.has_logged_within(now.saturating_sub(self.acted_after));
        match (self.expectation, silence) {
            _ if sample.is_pending => LONG_GRACE_MS,
            (_, Silence::Refused) if sample.is_fatal && is_new => FATAL_GRACE_MS,
            (Expectation::Running, _) | (Expectation::Started, Silence::Refused) => LAUNCH_GRACE_MS,
            (Expectation::Started | Expectation::StartsLater, _) => LONG_GRACE_MS,
        }
    }

    fn with_cause(&self, what: &str) -> String {
        let elsewhere = "see the output of its service, and the kernel's log";
        match (&self.log_dir, &self.error) {
            (Some(dir), Some(error)) => {
                format!("{what}: the last error in {dir}/system.log is \"{error}\"")
            }
            (Some(dir), None) => format!("{what}; {dir}/system.log has no new error: {elsewhere}"),
            (None, _) => format!("{what}; quorate cannot read its system.log: {elsewhere}"),
        }
    }
}
