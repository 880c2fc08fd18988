//! The rules between two stages: when the next one may begin, and on which nodes.
use crate::{Impact, Job, NodePhase, StagePolicy, StopCause};
use quorate_contract::Stage;
use quorate_ring::NodeId;

/// The maximum number of nodes tried for a stage that may be retried on another node.
const MAX_NODES_TRIED: usize = 3;

/// How often the topology read for a stage is tried before the job stops, and the pause between
/// tries.
const MAX_TOPOLOGY_READS: u32 = 3;
const TOPOLOGY_READ_PAUSE_MS: u64 = 5_000;

/// The next step towards a stage that nothing else holds.
#[derive(Clone, Copy, Debug)]
pub(super) enum StageStep {
    Begin,
    /// Wait for the end of a soak, or of the pause between two topology reads.
    Wait,
    ReadTopology,
    /// Stop the job, because the topology cannot be read.
    GiveUp,
}

/// This process's progress towards the next stage.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StageGap {
    /// How often the topology was requested.
    topology_reads: u32,
    /// When it was last requested.
    read_at: u64,
    /// The topology has arrived since.
    has_topology: bool,
    /// When to check again without an event.
    wakes_at: Option<u64>,
}

impl StageGap {
    pub(super) fn has_topology(&self) -> bool {
        self.has_topology
    }

    pub(super) fn wakes_at(&self) -> Option<u64> {
        self.wakes_at
    }

    pub(super) fn note_topology(&mut self) {
        self.has_topology = true;
    }

    pub(super) fn cancel_wakeup(&mut self) {
        self.wakes_at = None;
    }

    /// Returns the next step towards `stage`. `may_run` is `false` if it is known to have no nodes.
    pub(super) fn next_step(
        &mut self,
        job: &Job,
        stage: &StagePolicy,
        may_run: bool,
        now: u64,
    ) -> StageStep {
        if let Some(until) = job.soaks_until().filter(|until| may_run && now < *until) {
            self.wakes_at = Some(until);
            return StageStep::Wait;
        }
        // Without rounds, only the topology shows which nodes are down.
        let took_down = job.policy().impact == Impact::Down && job.departure().is_none();
        let may_be_wrong = took_down || job.policy().ignore_down_nodes;
        let is_blind = stage.impact == Impact::None && may_be_wrong && !job.stages().is_empty();
        let Stage { refresh, pause, no_way_back, soak_ms, .. } = &stage.planned;
        // Rounds do not show a change of release.
        let checks_releases = stage.change.is_some();
        let may_be_days_later = pause.is_some() || no_way_back.is_some() || *soak_ms > 0;
        let wants_topology = *refresh
            || depends_on_topology(stage)
            || is_blind
            || may_be_days_later
            || checks_releases;
        if may_run && wants_topology && job.has_ring() || job.unread_first_node().is_some() {
            return self.ensure_fresh_topology(now);
        }
        StageStep::Begin
    }

    fn ensure_fresh_topology(&mut self, now: u64) -> StageStep {
        let Self { topology_reads, read_at, has_topology, .. } = *self;
        if topology_reads > 0 && has_topology {
            StageStep::Begin
        } else if topology_reads == MAX_TOPOLOGY_READS {
            StageStep::GiveUp
        } else if topology_reads > 0 && now < read_at + TOPOLOGY_READ_PAUSE_MS {
            self.wakes_at = Some(read_at + TOPOLOGY_READ_PAUSE_MS);
            StageStep::Wait
        } else {
            *self = Self { topology_reads: topology_reads + 1, read_at: now, ..Self::default() };
            StageStep::ReadTopology
        }
    }
}

/// Returns `true` if a new topology may change the stage's nodes.
pub(super) fn depends_on_topology(stage: &StagePolicy) -> bool {
    let select = &stage.planned.select;
    select.state.is_some() || select.version.is_some() || stage.planned.receivers_only
}

pub(super) fn stop_cause_before(
    job: &Job,
    stage: &StagePolicy,
    may_run: bool,
) -> Option<StopCause> {
    let (index, name) = (job.stages().len(), stage.planned.name.clone());
    let limit = job.state().stop_after.filter(|max| may_run && job.state().started >= *max);
    // An operator who continues a job that stopped here has read the text.
    let pauses = may_run && !job.state().stopped_before_stage;
    match (stage.planned.no_way_back.clone(), stage.planned.pause.clone()) {
        _ if job.policy().is_stage_approved(index) => limit.map(StopCause::StopAfter),
        (Some(text), _) => Some(StopCause::NoWayBack { stage: name, text }),
        (None, Some(text)) if pauses => Some(StopCause::BeforeStage { stage: name, text }),
        (None, _) => limit.map(StopCause::StopAfter),
    }
}

/// Returns one node of a stage for a few nodes, if all of them were left out, so that the stage
/// proved nothing. A run-once stage is not started twice unless the plan allows that.
pub(super) fn left_out_canary(job: &Job) -> Option<NodeId> {
    let (planned, present) = (&job.stage()?.planned, job.stages().last()?);
    let may_repeat = !planned.once || planned.again_elsewhere;
    let is_left_out = |id: &NodeId| {
        let run = &job.nodes()[id];
        let is_gone = job.is_dropped(*id) || job.has_left_unplanned(*id);
        is_gone && run.phase != NodePhase::Done && (may_repeat || run.started_at.is_none())
    };
    let is_for_few = planned.once || planned.select.first.is_some();
    present
        .nodes
        .keys()
        .next_back()
        .copied()
        .filter(|_| is_for_few && present.nodes.keys().all(is_left_out))
}

/// Returns `true` if a run-once stage goes to another node, because it failed on `node` and is
/// known to have ended there.
pub(super) fn retries_on_other_node(job: &Job, node: NodeId) -> bool {
    let run = &job.nodes()[&node];
    let is_wanted = job.stage().is_some_and(|stage| stage.planned.again_elsewhere);
    let is_over = run.phase == NodePhase::Failed && !run.out && !run.stays_out;
    is_wanted
        && is_over
        && job.stages().last().is_some_and(|stage| stage.nodes.len() < MAX_NODES_TRIED)
}
