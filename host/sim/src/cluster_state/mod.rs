//! State machine of all nodes over simulated time. It takes commands and the time, and records
//! events. It does no I/O and reads no clock.
mod node_state;
mod stop_judge;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use quorate_oracle::HeldRange;

use crate::background_work::BackgroundWork;
use crate::exposures::Exposures;
use crate::heartbeat::HeartbeatCounter;
use crate::node_events::SimEvent;
use crate::node_properties::SimMember;
use crate::quorum_judge::QuorumJudge;
use crate::repair_history::RepairRecord;
use crate::ring::node_membership::{ChangeStep, NodeMembership, RingState};
use crate::ring::row_ledger::RowLedger;
use crate::ring::start_config::DiskWrite;
use crate::roles::Roles;
use crate::sim_spec::{FreshView, KeyspaceSpec, SimSpec, Timings};
pub(crate) use node_state::NodeState;
pub use stop_judge::NOTICE_TIME;
use stop_judge::StopJudge;

/// The phase of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessPhase {
    /// It doesn't run.
    Down,
    /// Launched, not yet up.
    Starting,
    /// Up in its own view.
    Up,
    /// Being drained.
    Draining,
    /// Drained; the process runs and serves nobody.
    Drained,
    /// Told to stop.
    Stopping,
}

/// One entry of the history: time since the start of the simulation, node, and event.
pub type HistoryEntry = (Duration, usize, SimEvent);

/// One node as another sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PeerView {
    pub(crate) node: usize,
    pub(crate) up: bool,
}

/// A change that happens to a node at a set time. A node has at most one of each kind.
pub(crate) enum Deadline {
    PhaseEnd,
    SeenUp,
    SeenDown,
    Serving,
    RoleSetup,
    ViewComplete,
    RingStep(ChangeStep),
}

/// All nodes.
#[derive(Debug)]
pub(crate) struct ClusterState {
    pub(crate) name: String,
    /// The current identity of every machine, spares included.
    pub(crate) members: Vec<SimMember>,
    pub(crate) keyspaces: Vec<KeyspaceSpec>,
    pub(crate) timings: Timings,
    fresh_view: FreshView,
    /// Unix time at the start of the simulation.
    pub(crate) epoch_s: u64,
    pub(crate) nodes: Vec<NodeState>,
    /// The time and node of each deadline. A cancelled one stays until its time.
    scheduled: BTreeSet<(Duration, usize)>,
    pub(crate) judge: QuorumJudge,
    pub(crate) stops: StopJudge,
    /// The node and the name of each call that has changed a node.
    pub(crate) steps: Vec<(usize, String)>,
    /// The replica that misses all writes.
    pub(crate) drops_writes: Option<usize>,
    pub(crate) exposures: Exposures,
    pub(crate) roles: Roles,
    /// The number of changes of ring state or replication so far.
    pub(crate) ring_version: u64,
    /// The nodes whose streams have ended, until their stored rows are delivered.
    pub(crate) finished_streams: Vec<usize>,
    /// `None` while every row is still on exactly its replicas.
    pub(crate) rows: Option<RowLedger>,
    pub(crate) overlapping_changes: Vec<String>,
    /// Changes of files that the caller has yet to apply, by node.
    pub(crate) disk_writes: Vec<(usize, DiskWrite)>,
    history: Vec<HistoryEntry>,
    pub(crate) repairs: Vec<RepairRecord>,
    /// The members of the metadata service, on 6.0.
    pub(crate) metadata_members: Vec<usize>,
}

impl ClusterState {
    /// Creates a cluster that has been up for about a day. Machines without tokens are stopped
    /// spares. `held` has the ranges of the spec's keyspaces.
    pub(crate) fn new(
        spec: &SimSpec,
        members: Vec<SimMember>,
        held: &[Vec<HeldRange>],
        epoch_s: u64,
    ) -> Self {
        let nodes = (0..members.len() as u64)
            .map(|number| {
                let uptime_s = 86_400 - number * 37 % 3600;
                let generation = epoch_s.saturating_sub(uptime_s);
                let is_member = !members[number as usize].tokens.is_empty();
                let mut heartbeat =
                    HeartbeatCounter::new(generation, Duration::from_secs(uptime_s));
                let mut ring = NodeMembership::default();
                if is_member {
                    ring.state = RingState::Normal;
                    ring.seeds.push(members[0].address.to_string());
                } else {
                    heartbeat.stop(Duration::ZERO);
                }
                NodeState {
                    phase: if is_member { ProcessPhase::Up } else { ProcessPhase::Down },
                    ring,
                    service_enabled: is_member,
                    since: Duration::ZERO,
                    until: None,
                    generation,
                    launched: Duration::ZERO,
                    uptime_before: Duration::from_secs(uptime_s),
                    live: is_member,
                    seen_up: is_member,
                    seen_up_at: None,
                    seen_down_at: None,
                    announced: false,
                    serving: is_member,
                    serving_at: None,
                    role_setup_at: None,
                    applications: 0,
                    fresh_until: None,
                    never_comes_back: false,
                    launch_fails: false,
                    start_duration: None,
                    native_off: false,
                    binary_disabled: false,
                    handoff: None,
                    rpc_ready: is_member,
                    awaits_join: false,
                    schema_disagrees: false,
                    data_is_missing: false,
                    service_has_exited: false,
                    started_empty: false,
                    pending_compactions: 0,
                    compaction_throughput: None,
                    compaction_options: BTreeMap::new(),
                    background: BackgroundWork::default(),
                    heartbeat,
                    misreported: BTreeMap::new(),
                }
            })
            .collect();
        Self {
            judge: QuorumJudge::new(&members, &spec.keyspaces, held),
            members,
            name: spec.cluster_name.clone(),
            stops: StopJudge::default(),
            steps: Vec::new(),
            drops_writes: None,
            exposures: Exposures::default(),
            roles: Roles::new(spec),
            keyspaces: spec.keyspaces.clone(),
            timings: spec.timings,
            fresh_view: spec.fresh_view,
            epoch_s,
            nodes,
            scheduled: BTreeSet::new(),
            ring_version: 0,
            finished_streams: Vec::new(),
            rows: None,
            overlapping_changes: Vec::new(),
            disk_writes: Vec::new(),
            history: Vec::new(),
            repairs: Vec::new(),
            metadata_members: vec![0],
        }
    }

    pub(crate) fn node(&self, node: usize) -> &NodeState {
        &self.nodes[node]
    }

    pub(crate) fn node_mut(&mut self, node: usize) -> &mut NodeState {
        &mut self.nodes[node]
    }

    pub(crate) fn history(&self) -> &[HistoryEntry] {
        &self.history
    }

    pub(crate) fn record_event(&mut self, at: Duration, node: usize, event: SimEvent) {
        self.history.push((at, node, event));
        if event == SimEvent::StreamsStarted {
            self.steps.push((node, "streams".into()));
        }
    }

    /// Sets or replaces a deadline. Other code may only clear one.
    pub(crate) fn set_deadline(&mut self, at: Duration, node: usize, deadline: Deadline) {
        let state = &mut self.nodes[node];
        match deadline {
            Deadline::PhaseEnd => state.until = Some(at),
            Deadline::SeenUp => state.seen_up_at = Some(at),
            Deadline::SeenDown => state.seen_down_at = Some(at),
            Deadline::Serving => state.serving_at = Some(at),
            Deadline::RoleSetup => state.role_setup_at = Some(at),
            Deadline::ViewComplete => state.fresh_until = Some(at),
            Deadline::RingStep(step) => state.ring.step = Some((at, step)),
        }
        self.scheduled.insert((at, node));
    }

    /// Returns the time of the next scheduled change.
    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        let mut entries = self.scheduled.iter();
        entries.find_map(|(at, node)| self.nodes[*node].next_deadline().filter(|next| next == at))
    }

    /// Applies all changes that are due at `now`, each at its own time.
    pub(crate) fn advance(&mut self, now: Duration) {
        while let Some((at, node)) = self.scheduled.first().copied().filter(|(at, _)| *at <= now) {
            if self.nodes[node].next_deadline() == Some(at) {
                self.fire_deadline(at, node);
            } else {
                self.scheduled.pop_first();
            }
        }
    }

    fn fire_deadline(&mut self, at: Duration, node: usize) {
        let state = &mut self.nodes[node];
        let due = |deadline: &mut Option<Duration>| {
            deadline.take_if(|deadline| *deadline <= at).is_some()
        };
        if due(&mut state.until) {
            self.finish_phase(at, node);
        } else if due(&mut state.seen_down_at) {
            state.seen_up = false;
            if !state.announced {
                self.log_crash(node);
            }
            self.record_event(at, node, SimEvent::SeenDown);
        } else if due(&mut state.seen_up_at) {
            state.seen_up = true;
            state.live = true;
            self.judge.set_live(at, node, true);
            self.record_event(at, node, SimEvent::SeenUp);
        } else if due(&mut state.serving_at) {
            state.serving = true;
            state.rpc_ready = !state.binary_disabled;
            self.log_startup_complete(node);
            self.record_event(at, node, SimEvent::Serving);
            self.judge_served_rows(at, node);
        } else if due(&mut state.role_setup_at) {
            self.set_up_default_role(node);
            self.record_event(at, node, SimEvent::RolesChecked);
        } else if due(&mut state.fresh_until) {
            self.record_event(at, node, SimEvent::ViewComplete);
        } else if let Some((_, step)) = state.ring.step.take() {
            self.run_step(at, node, step);
        }
        self.judge_default_login(at);
    }

    fn finish_phase(&mut self, at: Duration, node: usize) {
        let state = &self.nodes[node];
        let comes_up = state.phase == ProcessPhase::Starting
            && !state.never_comes_back
            && !state.launch_fails
            && self.admit(at, node);
        let state = &mut self.nodes[node];
        let (phase, event) = match state.phase {
            ProcessPhase::Draining => (ProcessPhase::Drained, SimEvent::Drained),
            ProcessPhase::Stopping => (ProcessPhase::Down, SimEvent::Stopped),
            ProcessPhase::Starting if !comes_up => (ProcessPhase::Down, SimEvent::StartFailed),
            ProcessPhase::Starting => {
                state.seen_down_at = None;
                state.announced = false;
                state.heartbeat.restart(at, state.generation);
                (ProcessPhase::Up, SimEvent::Up)
            }
            steady @ (ProcessPhase::Down | ProcessPhase::Up | ProcessPhase::Drained) => {
                (steady, SimEvent::Up)
            }
        };
        state.phase = phase;
        state.since = at;
        self.record_event(at, node, event);
        if comes_up {
            self.set_deadline(at + self.timings.fresh_view, node, Deadline::ViewComplete);
            self.enter_service(at, node);
        }
    }

    /// Lets peers see the node as up and lets it serve clients, as far as its ring state allows.
    pub(crate) fn enter_service(&mut self, at: Duration, node: usize) {
        if self.nodes[node].awaits_join {
            self.log_startup_complete(node);
            return self.mark_down(at, node);
        }
        let (ring, seen) = (self.ring_state(node), at + self.timings.gossip_up);
        if ring.can_be_up() && !self.is_live(node) {
            self.set_deadline(seen, node, Deadline::SeenUp);
        }
        if !ring.is_bootstrapping() {
            let serves = seen + self.timings.native_after_up;
            self.set_deadline(serves, node, Deadline::Serving);
            let config = self.nodes[node].ring.config.as_ref();
            if config.is_some_and(|config| config.requires_login) && ring.owns_tokens() {
                self.set_deadline(serves + self.timings.ring_delay, node, Deadline::RoleSetup);
            }
        }
    }

    /// Makes all peers treat the node as down at once, whether or not its process runs.
    pub(crate) fn mark_down(&mut self, at: Duration, node: usize) {
        let state = &mut self.nodes[node];
        (state.live, state.seen_up_at, state.seen_down_at) = (false, None, None);
        if std::mem::take(&mut state.seen_up) {
            self.record_event(at, node, SimEvent::SeenDown);
        }
        self.judge.set_live(at, node, false);
    }

    /// Ends a process that gossips already, but cannot bootstrap.
    pub(crate) fn exit_during_start(&mut self, at: Duration, node: usize) {
        self.leave_service(at, node, self.timings.gossip_down);
        self.enter_phase(at, node, ProcessPhase::Down, None, SimEvent::StartFailed);
    }

    fn enter_phase(
        &mut self,
        at: Duration,
        node: usize,
        phase: ProcessPhase,
        duration: Option<Duration>,
        event: SimEvent,
    ) {
        let state = &mut self.nodes[node];
        state.phase = phase;
        state.since = at;
        state.until = None;
        if let Some(duration) = duration {
            self.set_deadline(at + duration, node, Deadline::PhaseEnd);
        }
        if phase == ProcessPhase::Down {
            self.end_repairs(at, node);
        }
        self.record_event(at, node, event);
    }

    /// Ends the repairs that a node coordinates. They live in its process.
    pub(crate) fn end_repairs(&mut self, at: Duration, node: usize) {
        for repair in self.repairs.iter_mut().filter(|repair| repair.coordinator == node) {
            repair.ended.get_or_insert(at);
        }
    }

    /// Takes the node out of service. Its peers notice after `lag`, or earlier if they were about
    /// to.
    pub(crate) fn leave_service(&mut self, at: Duration, node: usize, lag: Duration) {
        let state = &mut self.nodes[node];
        state.live = false;
        state.heartbeat.stop(at);
        state.serving = false;
        state.rpc_ready = false;
        state.serving_at = None;
        state.role_setup_at = None;
        state.seen_up_at = None;
        state.fresh_until = None;
        if state.seen_up && state.seen_down_at.is_none_or(|noticed| at + lag < noticed) {
            self.set_deadline(at + lag, node, Deadline::SeenDown);
        }
        self.judge.set_live(at, node, false);
        self.interrupt_changes(at, node);
    }

    /// Begins a drain; `false` where nothing runs that could be drained.
    pub(crate) fn drain(&mut self, at: Duration, node: usize) -> bool {
        match self.nodes[node].phase {
            ProcessPhase::Up => {
                self.log(node, "INFO", "Announcing shutdown");
                self.nodes[node].announced = true;
                self.leave_service(at, node, self.timings.announced_down);
                self.enter_phase(
                    at,
                    node,
                    ProcessPhase::Draining,
                    Some(self.timings.drain),
                    SimEvent::DrainStarted,
                );
                true
            }
            ProcessPhase::Draining | ProcessPhase::Drained => true,
            ProcessPhase::Down | ProcessPhase::Starting | ProcessPhase::Stopping => false,
        }
    }

    /// Begins a stop; nothing to do where the process doesn't run.
    pub(crate) fn stop(&mut self, at: Duration, node: usize) {
        if self.nodes[node].phase == ProcessPhase::Up {
            self.log(node, "INFO", "Announcing shutdown");
        }
        match self.nodes[node].phase {
            ProcessPhase::Up
            | ProcessPhase::Draining
            | ProcessPhase::Drained
            | ProcessPhase::Starting => {
                self.nodes[node].announced = true;
                self.leave_service(at, node, self.timings.announced_down);
                self.enter_phase(
                    at,
                    node,
                    ProcessPhase::Stopping,
                    Some(self.timings.stop),
                    SimEvent::StopStarted,
                );
            }
            ProcessPhase::Down | ProcessPhase::Stopping => {}
        }
    }

    /// Launches the process where none runs.
    pub(crate) fn start(&mut self, at: Duration, node: usize) {
        if self.nodes[node].phase != ProcessPhase::Down {
            return;
        }
        let state = &mut self.nodes[node];
        state.generation = (self.epoch_s + at.as_secs()).max(state.generation + 1);
        state.launched = at;
        (state.binary_disabled, state.handoff, state.compaction_throughput) = (false, None, None);
        state.compaction_options.clear();
        (state.ring.failed, state.ring.has_empty_plan) = (false, false);
        state.ring.has_ever_failed = false;
        state.started_empty = state.data_is_missing;
        state.uptime_before = Duration::ZERO;
        let duration = state.start_duration.unwrap_or(self.timings.start);
        self.enter_phase(at, node, ProcessPhase::Starting, Some(duration), SimEvent::Launched);
    }

    /// The process dies at once, and nobody is told.
    pub(crate) fn kill(&mut self, at: Duration, node: usize) {
        if self.nodes[node].phase == ProcessPhase::Down {
            return;
        }
        if self.is_live(node) {
            self.stops.deaths.insert(node, at);
        }
        self.leave_service(at, node, self.timings.gossip_down);
        self.enter_phase(at, node, ProcessPhase::Down, None, SimEvent::Killed);
    }

    /// Returns the nodes in the gossip of `observer`, in order. It always has itself.
    pub(crate) fn view(&self, observer: usize) -> Vec<PeerView> {
        if self.ring_state(observer) == RingState::Outside {
            return vec![PeerView { node: observer, up: true }];
        }
        let fresh = self.nodes[observer].fresh_until.is_some();
        let own_dc = &self.members[observer].dc;
        let seen = |(node, state): (usize, &NodeState)| {
            if state.ring.state == RingState::Outside {
                return None;
            }
            let up = node == observer || state.seen_up;
            if fresh && self.members[node].dc != *own_dc {
                return (self.fresh_view == FreshView::Down)
                    .then_some(PeerView { node, up: false });
            }
            Some(PeerView { node, up })
        };
        self.nodes.iter().enumerate().filter_map(seen).collect()
    }

    /// Whether `observer` has heard of `node`: a fresh observer knows only its own data center.
    pub(crate) fn knows_node(&self, observer: usize, node: usize) -> bool {
        self.nodes[observer].fresh_until.is_none()
            || self.members[node].dc == self.members[observer].dc
    }

    /// Whether `node` is up in the view of `observer`.
    pub(crate) fn sees_up(&self, observer: usize, node: usize) -> bool {
        node == observer || (self.nodes[node].seen_up && self.knows_node(observer, node))
    }

    /// Whether a message from another node would be answered now.
    pub(crate) fn is_live(&self, node: usize) -> bool {
        self.nodes[node].live
    }
}
