//! Polls the streams of a run, and journals their progress and their stalls. Only notices follow
//! from that, so a node that does not answer is asked again.
mod peers;
mod survey;
#[cfg(test)]
mod tests;

use crate::{
    action_io::output_storage::RunOutputs,
    clock_wait::{next_query_at, sleep_until_ms},
    journal_writer::RunnerJournal,
    locate::locator::NodeLocator,
};
use peers::{MAX_POLLED_PEERS, PeerRotation, neighbours, receivers};
use quorate_contract::{ChangeKind, StreamKind};
use quorate_ports::Cluster;
use quorate_ring::NodeId;
use quorate_schedule::Job;
use std::sync::Arc;
use survey::{Answer, Flow, StreamSurvey};
use tokio::{task::JoinSet, time::Instant};

const DEFAULT_STALL_MS: u64 = 1_800_000;
/// The shortest pause between two polls, as a multiple of the pause between two rounds.
const MIN_PAUSE_ROUNDS: u64 = 3;
/// The shortest pause as a multiple of the time that the node's answer took. That has a line for
/// each streamed file, and grows to megabytes.
const MIN_PAUSE_ANSWERS: u64 = 4;

/// The monitor of one run.
pub(crate) struct StreamMonitor {
    survey: StreamSurvey,
    min_pause_ms: u64,
    cluster: Arc<dyn Cluster>,
    locator: Arc<NodeLocator>,
    journal: RunnerJournal,
    outputs: Arc<RunOutputs>,
}

/// Plans the survey of the run on `node`. Returns `None` if the stage streams nothing.
fn plan_survey(job: &Job, node: NodeId, now: u64) -> Option<StreamSurvey> {
    let (stage, topology) = (&job.stage()?.planned, job.topology());
    let (flow, peers, runs, stall_ms) = if let Some(change) = &job.policy().change {
        let (flow, peers) = match change.kind {
            ChangeKind::Join | ChangeKind::Replace => (Flow::Bootstrap, neighbours(topology, node)),
            ChangeKind::Leave => (Flow::Decommission, neighbours(topology, node)),
            ChangeKind::Remove => (Flow::Removal, receivers(topology, change.dead?)),
            ChangeKind::Assassinate | ChangeKind::Stop => return None,
        };
        (flow, peers, 1, stage.change.as_ref()?.stall_ms)
    } else {
        let streams = stage.streams.as_ref()?;
        let (flow, peers) = match streams.kind {
            StreamKind::Rebuild => (Flow::Rebuild, Vec::new()),
            StreamKind::BulkLoad => (Flow::ExternalLoad, neighbours(topology, node)),
        };
        let runs = stage.max_concurrency.map_or(job.nodes().len(), |limit| limit as usize);
        (flow, peers, runs, streams.stall_ms)
    };
    let peers = PeerRotation::new(peers, MAX_POLLED_PEERS / runs.max(1));
    let stall_ms = stall_ms.unwrap_or(DEFAULT_STALL_MS);
    Some(StreamSurvey::new(topology.clone(), node, flow, peers, now, stall_ms))
}

impl StreamMonitor {
    /// Creates the monitor of the run on `node`. Returns `None` if the stage streams nothing.
    pub(crate) fn for_run(
        job: &Job,
        node: NodeId,
        cluster: &Arc<dyn Cluster>,
        locator: &Arc<NodeLocator>,
        journal: &RunnerJournal,
        outputs: &Arc<RunOutputs>,
    ) -> Option<Box<Self>> {
        Some(Box::new(Self {
            survey: plan_survey(job, node, journal.clock.now())?,
            min_pause_ms: job.policy().round_pause_ms.max(1).saturating_mul(MIN_PAUSE_ROUNDS),
            cluster: cluster.clone(),
            locator: locator.clone(),
            journal: journal.clone(),
            outputs: outputs.clone(),
        }))
    }

    /// Polls until the future is dropped.
    pub(crate) async fn run(mut self) -> ! {
        let clock = &*self.journal.clock;
        let (started_at, mut pause_ms) = (clock.now(), self.min_pause_ms);
        loop {
            sleep_until_ms(clock, next_query_at(clock, started_at, pause_ms)).await;
            if let Some(node) = self.survey.own_node() {
                let asked_at = Instant::now();
                let answer = self.ask(node).await.1;
                let took_ms =
                    if answer.is_ok() { asked_at.elapsed().as_millis() as u64 } else { 0 };
                pause_ms = self.min_pause_ms.max(took_ms * MIN_PAUSE_ANSWERS);
                self.survey.add_own_answer(&answer);
            }
            let peers = self.survey.next_peers(clock.now());
            let queries = JoinSet::from_iter(peers.into_iter().map(|peer| self.ask(peer)));
            for (peer, answer) in queries.join_all().await {
                self.survey.add_peer_answer(peer, &answer);
            }
            self.survey.add_output_bytes(self.outputs.total_bytes());
            for record in self.survey.finish_poll(clock.now()) {
                self.journal.write_later(record);
            }
        }
    }

    fn ask(&self, node: NodeId) -> impl Future<Output = (NodeId, Answer)> + use<> {
        let (cluster, host) = (self.cluster.clone(), self.locator.target(node));
        async move { (node, cluster.net_stats(&host).await.map_err(|error| error.kind)) }
    }
}
