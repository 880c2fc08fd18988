//! When a stage ends, and when the next one begins.
use super::{Effect, Job, Phase, map::READERS};
use crate::{IllegalTransition, Impact, StagePolicy, StageRun, StopCause, Transition};
use alloc::{collections::BTreeSet, string::String};
use quorate_contract::{AfterFailure, Stage};
use quorate_ring::NodeId;

/// On so many nodes a stage is tried that may run again elsewhere.
const PLACES: usize = 3;

/// How often the map is read for a stage until the job stops, and the pause in between.
const READINGS: u32 = 3;
const READING_PAUSE_MS: u64 = 5_000;

/// What this process has done towards the next stage.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Between {
    /// How often the map was asked for.
    readings: u32,
    /// When it was asked for last.
    read_at: u64,
    /// The map has come since.
    pub(super) has_map: bool,
    /// When time alone changes something.
    pub(super) wakes_at: Option<u64>,
}

impl Job {
    /// The stages that have begun; none in a job without stages.
    pub fn stages(&self) -> &[StageRun] {
        &self.state.stages
    }

    /// The newest stage that has begun.
    pub fn stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len().checked_sub(1)?)
    }

    /// The first stage that hasn't begun.
    pub fn next_stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len())
    }

    /// Whether the node is one of the present stage, and not merely left over from an earlier one.
    pub fn takes_part(&self, node: NodeId) -> bool {
        let selected = self.state.stages.last().is_none_or(|run| run.nodes.contains_key(&node));
        selected && self.state.nodes.contains_key(&node)
    }

    /// How many targets take no part in the present stage. To skip one of its nodes doesn't change
    /// the number, so a run that is repeated is told the same.
    pub fn left_out_of_stage(&self) -> u32 {
        let Some(run) = self.state.stages.last() else { return 0 };
        self.targets.len().saturating_sub(run.nodes.len()) as u32
    }

    /// Whether no later stage selects the node, since it was skipped by a person or for being down.
    pub fn is_dropped(&self, node: NodeId) -> bool {
        self.state.dropped.contains(&node)
    }

    /// Whether `--retry-failed` means the node, should it have failed.
    pub fn may_retry(&self, node: NodeId) -> bool {
        self.takes_part(node) && !self.is_dropped(node)
    }

    /// The targets that later stages may select.
    pub fn still_to_come(&self) -> BTreeSet<NodeId> {
        match self.next_stage() {
            Some(_) => &(&self.targets - &self.state.dropped) - &self.topology.gone,
            None => BTreeSet::new(),
        }
    }

    /// Whether a stage is left, and no failure keeps it from beginning.
    pub fn has_stage_to_come(&self) -> bool {
        self.next_stage().is_some() && !self.is_held_by_failure()
    }

    /// When the soak before the next stage is over, once the stage before it has ended.
    pub fn soaks_until(&self) -> Option<u64> {
        let soak = Some(self.next_stage()?.planned.soak_ms).filter(|ms| *ms > 0)?;
        Some(self.state.stages.last()?.ended_at?.saturating_add(soak))
    }

    pub(super) fn goes_on_after_failure(&self) -> bool {
        self.stage().is_some_and(|stage| stage.planned.after_failure == AfterFailure::GoOn)
    }

    fn is_held_by_failure(&self) -> bool {
        let holds = |node: NodeId| self.may_retry(node) && !self.topology.gone.contains(&node);
        !self.goes_on_after_failure() && self.in_phase(Phase::Failed).any(holds)
    }

    /// Ends the stage where nothing of it is left, and begins the next one where nothing holds
    /// that. Whether there may be new nodes to start.
    pub(super) fn change_stage(&mut self, now: u64) -> bool {
        self.between.wakes_at = None;
        if self.policy.stages.is_empty() || self.state.has_open_nodes() || self.is_held_by_failure()
        {
            return false;
        }
        if self.state.stages.last().is_some_and(|run| run.ended_at.is_none()) {
            if self.left_out_canary().is_some_and(|node| self.hand_over(node, now)) {
                return true;
            }
            self.step(Transition::StageEnded, now);
            self.between = Between::default();
        }
        let Some(stage) = self.next_stage().cloned() else { return false };
        let nodes = self.policy.selected(&self.state.stages, &self.topology, &self.still_to_come());
        let select = &stage.planned.select;
        let goes_by_map = select.state.is_some() || select.version.is_some();
        let may_run = goes_by_map || !nodes.is_empty();
        if let Some(cause) = self.stops_before(&stage, may_run) {
            self.stop(cause, now);
        }
        if self.state.paused.is_some() {
            // A map from before a pause may be days old after it.
            self.between = Between::default();
        }
        // An answer that is under way would be taken for one about the next stage.
        let is_asking = self.proposing || self.reading_map;
        if self.state.stopping.is_some() || self.state.paused.is_some() || is_asking {
            return false;
        }
        if let Some(until) = self.soaks_until().filter(|until| may_run && now < *until) {
            self.between.wakes_at = Some(until);
            return false;
        }
        // Without rounds the map alone says who is down.
        let may_be_wrong = self.policy.impact == Impact::Down || self.policy.ignore_down_nodes;
        let is_blind =
            stage.impact == Impact::None && may_be_wrong && !self.state.stages.is_empty();
        let Stage { refresh, pause, no_way_back, soak_ms, .. } = &stage.planned;
        let may_be_days_later = pause.is_some() || no_way_back.is_some() || *soak_ms > 0;
        if may_run
            && (*refresh || goes_by_map || is_blind || may_be_days_later)
            && !self.has_new_map(now)
        {
            return false;
        }
        self.step(Transition::StageBegun { nodes }, now);
        self.watch_those_out(now);
        self.generations.clear();
        self.newest = None;
        self.propose();
        true
    }

    fn stops_before(&self, stage: &StagePolicy, may_run: bool) -> Option<StopCause> {
        let (place, name) = (self.state.stages.len(), stage.planned.name.clone());
        let limit = self.state.stop_after.filter(|most| may_run && self.state.started >= *most);
        // Whoever continues a job that has stopped here has read the text.
        let pauses = may_run && !self.state.stopped_before_stage;
        match (stage.planned.no_way_back.clone(), stage.planned.pause.clone()) {
            _ if self.policy.is_allowed(place) => limit.map(StopCause::StopAfter),
            (Some(text), _) => Some(StopCause::NoWayBack { stage: name, text }),
            (None, Some(text)) if pauses => Some(StopCause::BeforeStage { stage: name, text }),
            (None, _) => limit.map(StopCause::StopAfter),
        }
    }

    /// Whether the map was read for the next stage; else asks for that.
    fn has_new_map(&mut self, now: u64) -> bool {
        let Between { readings, read_at, has_map, .. } = self.between;
        if readings > 0 && has_map {
            return true;
        }
        if readings == READINGS {
            self.stop(StopCause::NoMap(self.map_error.clone().unwrap_or_default()), now);
        } else if readings > 0 && now < read_at + READING_PAUSE_MS {
            self.between.wakes_at = Some(read_at + READING_PAUSE_MS);
        } else {
            self.between = Between { readings: readings + 1, read_at: now, ..Between::default() };
            self.reading_map = true;
            self.effects.push_back(Effect::ReadMap(self.fittest(&self.state.down, READERS)));
        }
        false
    }

    /// A journal may come from elsewhere: a stage runs on targets alone, and is one of the plan.
    pub(super) fn check_stage(&self, transition: &Transition) -> Result<(), IllegalTransition> {
        let stranger = if let Transition::StageBegun { nodes } = transition {
            nodes.iter().find(|id| !self.targets.contains(id) || self.next_stage().is_none())
        } else if let Transition::Elsewhere { other, .. } = transition {
            Some(other).filter(|id| !self.targets.contains(id))
        } else {
            None
        };
        let illegal = |node: &NodeId| IllegalTransition {
            transition: "stage-begun",
            node: *node,
            phase: None,
        };
        stranger.map(illegal).map_or(Ok(()), Err)
    }

    /// What follows from a stage's beginning, also for those who only read the journal. A stage
    /// without nodes changes nothing.
    pub(super) fn enter_stage(&mut self) {
        let Some(stage) = self.stage().filter(|_| self.state.has_open_nodes()) else { return };
        let is_free = !stage.is_felt() && self.policy.stages.iter().any(StagePolicy::is_felt);
        (self.state.starts_are_free, self.state.risks_data) = (is_free, stage.planned.risks_data);
        self.policy.enter(self.state.stages.len() - 1);
        self.ready = None;
    }

    /// Hands a stage that runs once to another node, where it has failed and is known to be over.
    pub(super) fn try_elsewhere(&mut self, node: NodeId, now: u64) {
        let run = &self.state.nodes[&node];
        let is_wanted = self.stage().is_some_and(|stage| stage.planned.again_elsewhere);
        let is_over = run.phase == Phase::Failed && !run.out && !run.stays_out;
        if is_wanted
            && is_over
            && self.state.stages.last().is_some_and(|it| it.nodes.len() < PLACES)
        {
            self.hand_over(node, now);
        }
    }

    /// One node of a stage for a few nodes, where all of them were left out: the stage has shown
    /// nothing then. What is to run once isn't begun a second time, unless the plan allows that.
    fn left_out_canary(&self) -> Option<NodeId> {
        let (planned, present) = (&self.stage()?.planned, self.state.stages.last()?);
        let may_repeat = !planned.once || planned.again_elsewhere;
        let is_left_out = |id: &NodeId| {
            let run = &self.state.nodes[id];
            let is_gone = self.is_dropped(*id) || self.topology.gone.contains(id);
            is_gone && run.phase != Phase::Done && (may_repeat || run.started_at.is_none())
        };
        let is_for_few = planned.once || planned.select.first.is_some();
        present
            .nodes
            .keys()
            .next_back()
            .copied()
            .filter(|_| is_for_few && present.nodes.keys().all(is_left_out))
    }

    /// Has the next node that the stage's selector gives run in this one's place, if there is one.
    fn hand_over(&mut self, node: NodeId, now: u64) -> bool {
        let Some((present, before)) = self.state.stages.split_last() else { return false };
        let mut others = &self.targets - &self.state.dropped;
        others.retain(|id| !present.nodes.contains_key(id));
        let other = self.policy.selected(before, &self.topology, &others).pop_first();
        let is_made =
            other.is_some_and(|other| self.step(Transition::Elsewhere { node, other }, now));
        self.propose();
        is_made
    }

    /// The place of the next stage that has a soak.
    pub(super) fn next_soak(&self) -> Result<usize, String> {
        let soaks = |place: &usize| self.policy.stages[*place].planned.soak_ms > 0;
        let place = (self.state.stages.len()..self.policy.stages.len()).find(soaks);
        place.ok_or_else(|| "no stage that is still to come has a soak".into())
    }
}
