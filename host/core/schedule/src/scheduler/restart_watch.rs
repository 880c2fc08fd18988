//! Judges the nodes that the job has restarted and confirmed, until the job ends.
use super::ending::current_end;
use crate::{HoldReason, Impact, Job, JobEnd, NodePhase, Outcome, RestartState, Round, Suspicion};
use alloc::{collections::BTreeMap, format, vec::Vec};
use quorate_ring::NodeId;

/// The pause between two reads of all generations, which are megabytes in a large ring. A node
/// takes longer than this to restart.
const READ_PAUSE_MS: u64 = 5_000;

/// The number of failed polls after which the job ends without its last one.
const MAX_FAILED_POLLS: u32 = 3;

/// The most restarted nodes to whose CQL ports a connection stays open. Gossip shows the death of
/// the others, but only after some 20 s.
const MAX_MONITORED: usize = 50;

/// The state of the watch that ends with this process.
#[derive(Clone, Debug, Default)]
pub(super) struct RestartWatch {
    /// The failures that wait for the marks, which may explain them.
    unexplained: BTreeMap<NodeId, RestartState>,
    /// The round in progress reads the generations.
    is_reading: bool,
    /// When the newest round began that has read them.
    read_at: Option<u64>,
    /// Only the last poll is left of the job.
    is_last: bool,
    failed_polls: u32,
}

/// Returns the state of a node that is about to be confirmed with this generation, if the job has
/// to watch it. A job that changes the ring has its own rules for nodes that are down.
pub(super) fn state_at_confirmation(
    job: &Job,
    node: NodeId,
    generation: Option<u64>,
) -> Option<RestartState> {
    let (policy, run) = (job.policy(), &job.nodes()[&node]);
    let has_new_process = match run.generation {
        Some(old) => generation? > old,
        // A generation is the second in which its process has started.
        None => policy.needs_generation() || generation? + 1 >= run.started_at? / 1000,
    };
    let is_changed = has_new_process && matches!(run.outcome, Some(Outcome::Done(_)));
    let may_restart = policy.impact == Impact::Down
        && !policy.leaves_down
        && policy.changes().next().is_none()
        && policy.cluster_change().is_none();
    (may_restart
        && run.phase == NodePhase::Confirming
        && (is_changed || job.state().restarted.contains_key(&node)))
    .then_some(RestartState::Up { generation })
}

/// Returns the nodes that were restarted last, for the liveness monitor.
pub(super) fn latest_restarts(job: &Job) -> impl Iterator<Item = NodeId> {
    let restarted = job.state().restarted.iter();
    let mut nodes = Vec::from_iter(restarted.map(|(node, known)| (known.up_at, *node)));
    nodes.sort_unstable();
    nodes.into_iter().rev().take(MAX_MONITORED).map(|(_, node)| node)
}

impl RestartWatch {
    /// Returns `true` if the round that begins has to read all generations.
    pub(super) fn begin_round(&mut self, job: &Job, now: u64) -> bool {
        let stage_began_at = job.stages().last().map_or(0, |stage| stage.started_at);
        let is_recent = |at: u64| at >= stage_began_at && now < at + READ_PAUSE_MS;
        self.is_reading = !job.state().restarted.is_empty()
            && (self.is_last || !self.read_at.is_some_and(is_recent));
        self.is_reading
    }

    /// Returns the new states that are no failures. A failure waits for [`Self::explain`].
    pub(super) fn judge(&mut self, job: &Job, round: &Round) -> Vec<(NodeId, RestartState)> {
        if round.views.is_empty() {
            self.note_failed_round();
            return Vec::new();
        }
        self.read_at = self.is_reading.then_some(round.started_at).or(self.read_at);
        let mut news = Vec::new();
        for (&node, known) in &job.state().restarted {
            let generation = round.peer_generations.get(&node).copied();
            let state = match known.state {
                _ if known.is_counted || is_out(job, node) => continue,
                _ if job.topology().gone.contains(&node) || job.is_dropped(node) => {
                    RestartState::Released
                }
                _ if round.is_down_for_all(node) => RestartState::WentDown,
                RestartState::Up { generation: Some(old) } if generation > Some(old) => {
                    RestartState::RestartedAgain
                }
                RestartState::Up { .. } | RestartState::Released => continue,
                RestartState::WentDown | RestartState::RestartedAgain => {
                    match round.worst_observed_status(node) {
                        None => RestartState::Up { generation },
                        Some(_) => known.state,
                    }
                }
            };
            match state.failure() {
                Some(_) => drop(self.unexplained.insert(node, state)),
                None => news.push((node, state)),
            }
        }
        news
    }

    /// Notes nodes that are down although there is no round. Returns `true` if the marks have to be
    /// read for that.
    pub(super) fn note_down(&mut self, job: &Job, nodes: &[NodeId]) -> bool {
        let is_reading_marks = self.awaits_marks();
        let is_news = |node: &&NodeId| {
            let known = job.state().restarted.get(node).filter(|_| !is_out(job, **node));
            known.is_some_and(|known| !known.is_counted)
        };
        let failures = nodes.iter().filter(is_news).map(|node| (*node, RestartState::WentDown));
        self.unexplained.extend(failures);
        self.awaits_marks() && !is_reading_marks
    }

    /// Returns `true` while failures wait for the marks.
    pub(super) fn awaits_marks(&self) -> bool {
        !self.unexplained.is_empty()
    }

    /// Returns the states that the marks decide. `marked_until` has the end of each node's newest
    /// maintenance.
    pub(super) fn explain(
        &mut self,
        job: &Job,
        marked_until: &BTreeMap<NodeId, u64>,
    ) -> Vec<(NodeId, RestartState)> {
        let decide = |(node, failure)| {
            let known = job.state().restarted.get(&node).filter(|_| !is_out(job, node))?;
            let is_planned = marked_until.get(&node).is_some_and(|end| *end >= known.up_at);
            Some((node, if is_planned { RestartState::Released } else { failure }))
        };
        core::mem::take(&mut self.unexplained).into_iter().filter_map(decide).collect()
    }

    /// Holds every start while a restarted node may have failed.
    pub(super) fn hold(&self, job: &Job) -> Option<HoldReason> {
        let is_doubtful = |(node, suspicion): &(&NodeId, &Suspicion)| {
            !matches!(suspicion, Suspicion::OtherJob | Suspicion::Maintenance)
                && job.state().restarted.get(node).is_some_and(|known| !known.is_counted)
        };
        // Without rounds, nothing ends a suspicion.
        let suspect = job.state().suspects.iter().find(is_doubtful);
        let suspect = suspect.filter(|_| job.policy().observes());
        let (node, sign) = (self.unexplained.keys().next().map(|node| (node, "has failed")))
            .or(suspect.map(|(node, suspicion)| (node, suspicion.text())))?;
        let address = job.topology().node(*node).address;
        Some(HoldReason::Alarm(format!("{address}, which this job has restarted, {sign}")))
    }

    /// Notes whether the job has no other work. Returns `true` if it must not end yet.
    pub(super) fn holds_end(&mut self, job: &Job) -> bool {
        let restarted = &job.state().restarted;
        let matters = current_end(job) == JobEnd::Completed && !restarted.is_empty()
            || restarted.values().any(|known| known.awaits_verdict());
        self.is_last = matters
            && job.cancelled().is_none()
            && self.failed_polls < MAX_FAILED_POLLS
            && (!self.has_polled(job) || self.hold(job).is_some());
        self.is_last || self.awaits_marks()
    }

    /// Notes that the job may have other work than its last poll.
    pub(super) fn withdraw_last_poll(&mut self) {
        self.is_last = false;
    }

    /// Returns `true` while the job waits only for the verdict on its restarted nodes.
    pub(super) fn is_last(&self) -> bool {
        self.is_last
    }

    /// Returns `true` if the last poll is due.
    pub(super) fn needs_last_poll(&self, job: &Job) -> bool {
        self.is_last && !self.has_polled(job)
    }

    pub(super) fn note_failed_round(&mut self) {
        self.failed_polls += u32::from(self.is_last);
    }

    /// Returns the number of tries of the last poll that have failed.
    pub(super) fn failed_polls(&self) -> u32 {
        self.failed_polls
    }

    /// Returns `true` if the job has given up its last poll.
    pub(super) fn has_given_up(&self) -> bool {
        self.failed_polls >= MAX_FAILED_POLLS
    }

    fn has_polled(&self, job: &Job) -> bool {
        let stage_ended_at = job.stages().last().and_then(|stage| stage.ended_at);
        self.read_at >= stage_ended_at.max(Some(job.state().released_at))
    }
}

/// A node that is out has its own health checks.
fn is_out(job: &Job, node: NodeId) -> bool {
    job.nodes().get(&node).is_some_and(|run| run.out)
}
