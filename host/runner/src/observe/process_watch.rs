//! Watches Cassandra's process on a node while the job waits for that node.
//!
//! The probes are queries, so they are no part of a run's history. Only a suspicious sample costs a
//! call of nodetool. `process_evidence` has the rules.
use super::{
    peer_view::observed_status,
    process_evidence::{Expectation, ProcessEvidence, Silence},
};
use crate::{
    clock_wait::{next_query_at, sleep_until_ms},
    journal_writer::RunnerJournal,
    locate::locator::NodeLocator,
    node_probes::process_sample::ProcessSample,
};
use quorate_contract::STAYS_OUT;
use quorate_journal::{LogLevel, Record};
use quorate_ports::{Cluster, ClusterErrorKind, Transport};
use quorate_ring::{Liveness, NodeId};
use std::sync::Arc;

/// The failure code for a Cassandra that has ended. Released plugins roll back after this code.
const EXIT_CODE: &str = "exit";
/// The time before the first probe, and the shortest pause between two.
const PROBE_PAUSE_MS: u64 = 10_000;
/// The time after which the operator is told that the process cannot be seen.
const UNKNOWN_WARNING_MS: u64 = 120_000;

/// A node, and the ports through which its process is probed.
pub(crate) struct ProcessProbe {
    pub(crate) node: NodeId,
    pub(crate) locator: Arc<NodeLocator>,
    pub(crate) cluster: Arc<dyn Cluster>,
    /// `None` if the job runs nothing on its nodes.
    pub(crate) transport: Option<Arc<dyn Transport>>,
    pub(crate) conf_dir: Option<String>,
    /// The stage stops the node for good, or takes it out of the ring.
    pub(crate) departs: bool,
    /// The node is healthy only if it accepts clients.
    pub(crate) needs_clients: bool,
}

impl ProcessProbe {
    async fn sample(&self, log_dir: Option<&str>) -> Option<ProcessSample> {
        let transport = self.transport.as_ref()?;
        let target = self.locator.locate(self.node).await.ok()?;
        let query = ProcessSample::query(self.conf_dir.as_deref(), log_dir);
        Some(ProcessSample::parse(&transport.query(&target, query).await.ok()?.stdout))
    }

    /// Returns the failure's message if Cassandra runs with a limit that fails its health checks.
    async fn find_start_limit(&self, sample: &ProcessSample) -> Option<String> {
        let closed_by = sample.closed_by.as_ref().filter(|_| self.needs_clients);
        let file = sample.unjoined_by.as_ref().or(closed_by)?;
        let target = self.locator.locate(self.node).await.ok()?;
        if self.cluster.own_state(&target).await.ok()?.serving {
            return None;
        }
        let address = self.locator.topology().node(self.node).address.to_string();
        let repair = format!("run `quorate repair --node {address}`");
        let mut steps = Vec::new();
        if sample.unjoined_by.is_some() {
            steps.extend(["remove the line with `until-joined`", "restart Cassandra"]);
        }
        steps.extend([
            repair.as_str(),
            "remove the lines with `until-repaired`",
            "run `nodetool enablebinary` on the node",
        ]);
        let steps = steps.iter().zip(1..).map(|(step, number)| format!("({number}) {step}"));
        Some(format!(
            "Cassandra runs, but a job has closed it to clients in {file} until it is repaired. \
             Finish that job, or: {}",
            Vec::from_iter(steps).join(", ")
        ))
    }

    /// Returns `None` if Cassandra answers, or if the fault may be on this side.
    async fn silence(&self) -> Option<Silence> {
        let own = async { self.cluster.own_state(&self.locator.locate(self.node).await?).await };
        match own.await.err()?.kind {
            ClusterErrorKind::Stopped => Some(Silence::Refused),
            ClusterErrorKind::Starting | ClusterErrorKind::Unusable => None,
            ClusterErrorKind::Unreachable
            | ClusterErrorKind::Refused
            | ClusterErrorKind::Failed => {
                let status = observed_status(&self.locator, self.node).await.ok()?;
                let is_down = status.is_none_or(|status| status.liveness == Liveness::Down);
                is_down.then_some(Silence::DownInRing)
            }
        }
    }
}

/// The watch over one node. It keeps its samples from one wait to the next.
pub(crate) struct ProcessWatch {
    probe: ProcessProbe,
    journal: RunnerJournal,
    evidence: ProcessEvidence,
    /// When the watch began, and when its next probe is due. `None` before the first wait.
    schedule: Option<(u64, u64)>,
    has_checked_unknown: bool,
}

impl ProcessWatch {
    pub(crate) fn new(
        probe: ProcessProbe,
        journal: RunnerJournal,
        expectation: Expectation,
        run_started_at: u64,
    ) -> Self {
        let evidence = ProcessEvidence::new(expectation, run_started_at);
        Self { probe, journal, evidence, schedule: None, has_checked_unknown: false }
    }

    /// Returns `true` if the node passes its health checks by being gone.
    pub(crate) fn departs(&self) -> bool {
        self.probe.departs
    }

    /// Begins afresh at the next wait.
    pub(crate) fn clear(&mut self) {
        self.evidence.clear();
        (self.schedule, self.has_checked_unknown) = (None, false);
    }

    /// Notes that an action ran after this time, in milliseconds since 1970.
    pub(crate) fn note_action_after(&mut self, at: u64) {
        self.evidence.note_action_after(at);
        if let Some((_, due_at)) = &mut self.schedule {
            *due_at = self.journal.clock.now() + PROBE_PAUSE_MS;
        }
    }

    /// Waits until Cassandra has ended or keeps restarting, or with `awaits_health` until it is
    /// found closed for a repair. Returns the failure's code and message.
    /// The caller may cancel this at any time, and call it again.
    pub(crate) async fn until_failed(&mut self, awaits_health: bool) -> (&'static str, String) {
        let clock = self.journal.clock.clone();
        loop {
            let first = (clock.now(), clock.now() + PROBE_PAUSE_MS);
            let (began_at, due_at) = *self.schedule.get_or_insert(first);
            sleep_until_ms(&*clock, due_at).await;
            let sample = self.probe.sample(self.evidence.log_dir.as_deref()).await;
            let (sample, now) = (sample.unwrap_or_default(), clock.now());
            let mut silence = None;
            if self.evidence.is_suspicious(&sample, now) {
                silence = self.probe.silence().await;
            } else if sample.pids.is_empty() && now >= began_at + UNKNOWN_WARNING_MS {
                self.warn_if_silent().await;
            }
            if let Some(message) = self.evidence.add(&sample, silence, now) {
                self.clear();
                return (EXIT_CODE, message);
            }
            if awaits_health && let Some(message) = self.probe.find_start_limit(&sample).await {
                self.clear();
                return (STAYS_OUT, message);
            }
            self.schedule = Some((began_at, next_query_at(&*clock, began_at, PROBE_PAUSE_MS)));
        }
    }

    async fn warn_if_silent(&mut self) {
        if !self.has_checked_unknown && self.probe.silence().await.is_some() {
            let (node, job) = (self.probe.node, &self.journal.job);
            let text = format!(
                "Cassandra does not answer, and quorate cannot see whether its process runs; \
                 check the node, or stop waiting with `quorate skip {job} {}`",
                self.probe.locator.target(node).key
            );
            self.journal.write_later(Record::Log { node: Some(node), level: LogLevel::Warn, text });
        }
        self.has_checked_unknown = true;
    }
}
