//! A simulated world in virtual time around one job. Commands take time, nodes go down and come
//! back, and rounds show what observers would see.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub, dead_code)]

mod take_down;

use quorate_fixtures::ClusterFixture;
use quorate_ring::{ClusterName, Liveness, NodeId, NodeMode, NodeStatus, RingShape, Topology};
use quorate_schedule::{
    Effect, Gauge, Instruction, IssuedInstruction, Job, JobEnd, JobEvent, LivenessState,
    MonitorRequest, NodeGroup, NodePhase, Outcome, Policy, RingView, Round, RoundCost,
    RoundRequest, RoundWait, Scheduler, SchemaView, SubjectReport, SubjectState, Suspicion,
    Transition,
};
use std::collections::{BTreeMap, BTreeSet};

/// Racks of replicas: nodes of different racks share ranges, nodes of one rack don't.
pub fn racked_cluster(text: &str) -> ClusterFixture {
    ClusterFixture::new(text).vnodes(64).shop_keyspace()
}

/// Every pair of a data center shares a range: one rack, three replicas.
pub fn meshed_cluster(text: &str) -> ClusterFixture {
    let cluster = ClusterFixture::new(text).vnodes(64);
    let centers: BTreeSet<String> =
        cluster.nodes.iter().map(|node| format!("{}=3", node.data_center)).collect();
    cluster.keyspace("shop", &centers.into_iter().collect::<Vec<_>>().join(" "))
}

/// How one node behaves.
#[derive(Clone, Debug)]
pub struct NodeBehaviour {
    /// How long the command works on its node while that still serves.
    pub prepare_ms: u64,
    /// The command's time from then on.
    pub duration_ms: u64,
    /// How it ends.
    pub outcome: Outcome,
    /// After the command's end, when everybody sees it as `UN`, it sees everybody, and it serves.
    pub up_after_ms: u64,
    pub sees_after_ms: u64,
    pub serves_after_ms: u64,
    /// Whether its process is a new one.
    pub new_process: bool,
}

impl Default for NodeBehaviour {
    fn default() -> Self {
        Self {
            prepare_ms: 0,
            duration_ms: 1000,
            outcome: Outcome::Done("done".into()),
            up_after_ms: 0,
            sees_after_ms: 0,
            serves_after_ms: 0,
            new_process: true,
        }
    }
}

/// Nodes that started, or were readmitted, at one moment.
pub struct StartBatch {
    pub starts: BTreeSet<NodeId>,
    /// The nodes that were out before: because of the job, or down in the last round.
    pub out_before: BTreeSet<NodeId>,
    /// The nodes that were down in the last round, whatever the job believes.
    pub down_before: BTreeSet<NodeId>,
    /// The cluster as it was then.
    pub observed_cluster: ClusterFixture,
    /// For a take-down: the nodes that have gone out since it was allowed.
    pub new_outages: BTreeSet<NodeId>,
}

pub struct World {
    pub batches: Vec<StartBatch>,
    /// The cluster and its unavailable nodes, as of the newest successful round.
    pub last_observed: (ClusterFixture, BTreeSet<NodeId>),
    out_before: BTreeSet<NodeId>,
    pub scheduler: Scheduler,
    /// The cluster name that the nodes report.
    pub name: ClusterName,
    /// The real cluster. The job has its own topology of it.
    pub cluster: ClusterFixture,
    /// When the topology read in progress completes.
    pub topology_read_at: Option<u64>,
    pub topology_reads: usize,
    /// What the strategy's component answers.
    pub groups: Result<Vec<NodeGroup>, String>,
    pub proposals: usize,
    /// When each interrupted command was readmitted, or each claim granted.
    pub continued: Vec<(u64, NodeId)>,
    /// More schema versions, and who has them.
    pub schemas: BTreeMap<String, BTreeSet<NodeId>>,
    /// No node reports the schema version.
    pub no_schema: bool,
    /// How often a node's process ended by itself, and another one began.
    pub restarts: BTreeMap<NodeId, u64>,
    /// The end of each node's newest maintenance.
    pub marked_until: BTreeMap<NodeId, u64>,
    /// Another ring, which one observer shows.
    pub other_ring: Option<ClusterFixture>,
    /// What a node streams.
    pub streams: BTreeMap<NodeId, String>,
    pub now: u64,
    pub behaviours: BTreeMap<NodeId, NodeBehaviour>,
    /// Down for everyone, whatever the job does.
    pub down: BTreeSet<NodeId>,
    /// Statuses that all observers show, whatever the job does.
    pub forced_statuses: BTreeMap<NodeId, NodeStatus>,
    /// Whose gossip generation can't be read.
    pub unreadable: BTreeSet<NodeId>,
    /// Per node, the peers that only it shows as down.
    pub blind: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// Nodes whose own answers are too late for a minimal or brief round, or for a round from whose
    /// end another node may gain.
    pub slow: BTreeSet<NodeId>,
    /// Shown as down by one observer only.
    pub down_for_one_observer: BTreeSet<NodeId>,
    /// Nodes that were down when they were started.
    pub rescued: BTreeSet<NodeId>,
    /// Commands that the guard has readmitted since they began to prepare.
    readmitted: BTreeSet<NodeId>,
    pub running: BTreeMap<NodeId, u64>,
    pub ended: BTreeMap<NodeId, u64>,
    pub record: Vec<(u64, Transition)>,
    pub starts: Vec<(u64, NodeId)>,
    pub max_out_seen: usize,
    pub end: Option<JobEnd>,
    pub round: Option<(u64, RoundRequest)>,
    pub rounds_fail: bool,
    pub round_duration_ms: u64,
    pub round_cost: RoundCost,
    /// When half of the views arrive. `None` means at the round's end.
    pub majority_after_ms: Option<u64>,
    /// The network delays views, so they show the moment of the query.
    pub views_are_delayed: bool,
    statuses_at_query: BTreeMap<NodeId, NodeStatus>,
    pub rounds: usize,
    /// What gauges show, where that isn't 0.
    pub gauges: BTreeMap<(NodeId, Gauge), Result<u64, String>>,
    /// What the liveness monitor watches. `None` if there is no CQL.
    pub monitor: Option<MonitorRequest>,
    pub liveness: LivenessState,
    /// Whose CQL port is closed, whatever gossip shows.
    pub closed: BTreeSet<NodeId>,
    /// Whose CQL connection stays open, and answers no more.
    pub frozen: BTreeSet<NodeId>,
    /// Commands that have not taken their nodes down yet, and when they will.
    pub preparing: BTreeMap<NodeId, u64>,
    /// Those of them that wait for the guard.
    pub held: BTreeSet<NodeId>,
    /// The nodes on which an action of another job runs, as the job was told.
    pub occupied: BTreeSet<NodeId>,
    /// The moments at which commands took their nodes down after preparing.
    pub take_downs: Vec<StartBatch>,
    /// Per preparing command, the nodes that were out when it was last allowed.
    out_when_allowed: BTreeMap<NodeId, BTreeSet<NodeId>>,
}

fn is_down_for_others(round: &Round, node: NodeId) -> bool {
    let mut others = round.views.iter().filter(|view| view.observer != node).peekable();
    others.peek().is_some()
        && others.all(|view| {
            view.statuses.get(&node).is_some_and(|status| status.liveness == Liveness::Down)
        })
}

impl World {
    pub fn job(&self) -> &Job {
        self.scheduler.job()
    }

    pub fn new(cluster: ClusterFixture, policy: Policy) -> Self {
        let targets = cluster.topology().ids().collect();
        Self::with_targets(cluster, targets, policy)
    }

    pub fn with_targets(
        cluster: ClusterFixture,
        targets: BTreeSet<NodeId>,
        policy: Policy,
    ) -> Self {
        Self {
            scheduler: Scheduler::new(Job::new(cluster.topology(), &targets, policy).unwrap()),
            batches: Vec::new(),
            last_observed: (cluster.clone(), BTreeSet::new()),
            out_before: BTreeSet::new(),
            name: ClusterName::new("test"),
            cluster,
            topology_read_at: None,
            topology_reads: 0,
            groups: Ok(Vec::new()),
            proposals: 0,
            continued: Vec::new(),
            schemas: BTreeMap::new(),
            no_schema: false,
            restarts: BTreeMap::new(),
            marked_until: BTreeMap::new(),
            other_ring: None,
            streams: BTreeMap::new(),
            now: 1_000_000,
            behaviours: BTreeMap::new(),
            down: BTreeSet::new(),
            forced_statuses: BTreeMap::new(),
            unreadable: BTreeSet::new(),
            blind: BTreeMap::new(),
            slow: BTreeSet::new(),
            down_for_one_observer: BTreeSet::new(),
            rescued: BTreeSet::new(),
            readmitted: BTreeSet::new(),
            running: BTreeMap::new(),
            ended: BTreeMap::new(),
            record: Vec::new(),
            starts: Vec::new(),
            max_out_seen: 0,
            end: None,
            round: None,
            rounds_fail: false,
            round_duration_ms: 200,
            majority_after_ms: None,
            views_are_delayed: false,
            statuses_at_query: BTreeMap::new(),
            rounds: 0,
            gauges: BTreeMap::new(),
            monitor: None,
            liveness: LivenessState::default(),
            closed: BTreeSet::new(),
            frozen: BTreeSet::new(),
            preparing: BTreeMap::new(),
            held: BTreeSet::new(),
            occupied: BTreeSet::new(),
            take_downs: Vec::new(),
            round_cost: RoundCost::Full,
            out_when_allowed: BTreeMap::new(),
        }
    }

    pub fn set_behaviour(&mut self, node: u32, behaviour: NodeBehaviour) {
        self.behaviours.insert(NodeId(node), behaviour);
    }

    pub fn behaviour_of(&self, node: NodeId) -> NodeBehaviour {
        self.behaviours.get(&node).cloned().unwrap_or_default()
    }

    pub fn begin(&mut self, stop_after: Option<u32>) {
        self.start_runner(stop_after, false);
    }

    /// Continues the job and retries the failed nodes.
    pub fn retry(&mut self, limit: u64) -> Option<JobEnd> {
        self.begin_retry();
        self.advance(limit)
    }

    /// The same, without letting time pass.
    pub fn begin_retry(&mut self) {
        self.start_runner(None, true);
    }

    fn start_runner(&mut self, stop_after: Option<u32>, retry_failed: bool) {
        self.end = None;
        let failed = self.job().nodes().iter().filter(|(_, run)| run.phase == NodePhase::Failed);
        let retry = failed.map(|(id, _)| *id).filter(|_| retry_failed).collect();
        self.scheduler
            .handle(JobEvent::RunnerStarted { stop_after, same_run: false, retry }, self.now);
        self.apply_effects();
    }

    /// Runs until the job is over, or this much time has passed.
    pub fn run(&mut self, limit: u64) -> Option<JobEnd> {
        self.begin(None);
        self.advance(limit)
    }

    /// Runs until the first node has started. The test then plays that node's command.
    pub fn run_until_first_start(&mut self) {
        self.begin(None);
        while self.starts.is_empty() {
            self.advance(100);
        }
        self.running.clear();
    }

    pub fn advance(&mut self, limit: u64) -> Option<JobEnd> {
        let until = self.now + limit;
        let mut steps_at_once = 0;
        while self.end.is_none() && self.now < until {
            let before = self.now;
            self.step(until);
            steps_at_once = if self.now == before { steps_at_once + 1 } else { 0 };
            assert!(steps_at_once < 10_000, "time stands still at {before}");
        }
        self.end.clone()
    }

    fn step(&mut self, until: u64) {
        if self.round.is_none()
            && self.scheduler.next_round_at(self.now).is_some_and(|at| at <= self.now)
        {
            self.round = Some((self.now, self.scheduler.begin_round(self.now)));
            self.statuses_at_query = self.statuses();
        }
        let ends = self.running.values().chain(self.preparing.values()).copied().min();
        let round = self.round.as_ref().map(|(began, _)| began + self.round_duration_ms);
        let due = match self.round {
            Some(_) => None,
            None => self.scheduler.next_round_at(self.now),
        };
        let pings = self.monitor.iter().flat_map(|request| request.ping_at.values().copied());
        let ping = pings.filter(|at| *at > self.now).min();
        let times = [ping, ends, round, due, self.topology_read_at, self.scheduler.next_deadline()];
        self.now = times.into_iter().flatten().min().unwrap_or(until).max(self.now).min(until);
        if self.topology_read_at.is_some_and(|at| at <= self.now) {
            self.topology_read_at = None;
            self.topology_reads += 1;
            self.handle(JobEvent::TopologyRead(self.topology().into()));
        }
        self.take_down_prepared();
        let finished: Vec<_> =
            self.running.iter().filter(|(_, at)| **at <= self.now).map(|(id, _)| *id).collect();
        for node in finished {
            self.running.remove(&node);
            self.ended.insert(node, self.now);
            self.handle(JobEvent::Ended(node, self.behaviour_of(node).outcome));
        }
        if let Some((began, request)) = self.round.take() {
            if began + self.round_duration_ms <= self.now {
                self.rounds += 1;
                // Who is down gives no view.
                let silent = request.observers.iter().all(|id| self.down.contains(id));
                let event = match self.rounds_fail || silent && !request.observers.is_empty() {
                    true => JobEvent::RoundFailed("nobody answers".into()),
                    false => {
                        let round = self.observe(began, &request);
                        let mut out = self.not_answering();
                        // Where everybody else calls a node down, it is down for all that can be
                        // known.
                        out.extend(
                            self.down_for_one_observer
                                .iter()
                                .filter(|id| is_down_for_others(&round, **id)),
                        );
                        self.last_observed = (self.cluster.clone(), out);
                        JobEvent::RoundObserved(round)
                    }
                };
                self.handle(event);
            } else {
                self.round = Some((began, request));
            }
        }
        self.handle(JobEvent::Tick);
    }

    /// Issues an operator's instruction.
    pub fn instruct(&mut self, instruction: Instruction) {
        let (id, at) = (self.job().last_instruction_id() + 1, self.now);
        self.handle(JobEvent::Instructed(IssuedInstruction {
            id,
            at,
            by: "anna@bastion".into(),
            instruction,
        }));
    }

    pub fn handle(&mut self, event: JobEvent) {
        self.update_monitor();
        self.scheduler.handle(event, self.now);
        self.apply_effects();
    }

    fn update_monitor(&mut self) {
        let Some(before) = self.monitor.take() else { return };
        let request = self.scheduler.monitor_request().unwrap_or_else(|| before.clone());
        before
            .connections
            .difference(&request.connections)
            .for_each(|id| self.liveness.record_disconnect(*id));
        for id in before.reporters.symmetric_difference(&request.reporters) {
            self.liveness
                .record_subscription(*id, request.reporters.contains(id).then_some(self.now));
        }
        for id in &request.connections - &self.frozen {
            let starts = self
                .since_end(id)
                .is_some_and(|since| since < self.behaviour_of(id).serves_after_ms);
            match self.closed.contains(&id) || starts || !self.status(id).is_up_normal() {
                true => self.liveness.record_silence(id, Suspicion::Closed, self.now),
                false => self.liveness.record_answer(id, self.now),
            };
        }
        self.scheduler.update_liveness(&self.liveness);
        self.monitor = Some(request);
    }

    /// None: the gauge is too slow for the round.
    fn gauge(&self, gauge: &(NodeId, Gauge), wait: RoundWait) -> Option<Result<u64, String>> {
        let is_late = wait != RoundWait::Long
            && self.slow.contains(&gauge.0)
            && self.scheduler.watched().all(|id| id != gauge.0);
        (!is_late).then(|| self.gauges.get(gauge).cloned().unwrap_or(Ok(0)))
    }

    fn generation(&self, node: &NodeId) -> Result<Option<u64>, String> {
        match self.unreadable.contains(node) {
            true => Err("no answer".into()),
            false => Ok(Some(self.process_generation(node))),
        }
    }

    /// The generation of a node's process, as long as the job doesn't start another one.
    fn process_generation(&self, node: &NodeId) -> u64 {
        1 + 10 * self.restarts.get(node).copied().unwrap_or(0)
    }

    fn since_end(&self, node: NodeId) -> Option<u64> {
        self.ended.get(&node).map(|at| self.now - at)
    }

    /// What everyone shows of a node.
    pub fn status(&self, node: NodeId) -> NodeStatus {
        if let Some(shown) = self.forced_statuses.get(&node) {
            return *shown;
        }
        let late =
            self.since_end(node).is_some_and(|since| since < self.behaviour_of(node).up_after_ms);
        let up = self.cluster.nodes[node.index()].status;
        if self.down.contains(&node) || self.running.contains_key(&node) || late {
            NodeStatus { liveness: NodeStatus::DOWN_NORMAL.liveness, ..up }
        } else {
            up
        }
    }

    /// A map of the cluster as it is, and as everyone shows it.
    pub fn topology(&self) -> Topology {
        let mut cluster = self.cluster.clone();
        for (number, node) in (0..).map(NodeId).zip(&mut cluster.nodes) {
            node.status = self.status(number);
        }
        Topology { cluster: self.name.clone(), ..cluster.topology() }
    }

    fn shape(&self) -> RingShape {
        RingShape::from_members(&self.cluster.members(|number| self.status(NodeId(number as u32))))
    }

    fn statuses(&self) -> BTreeMap<NodeId, NodeStatus> {
        self.job().topology().ids().map(|id| (id, self.status(id))).collect()
    }

    pub fn observe(&self, started_at: u64, request: &RoundRequest) -> Round {
        let brief = request.wait.is_short();
        let shape = self.shape();
        let seen =
            if self.views_are_delayed { self.statuses_at_query.clone() } else { self.statuses() };
        let view = |id: &NodeId| {
            let mut statuses = self.seen_by(*id, &seen);
            for node in &self.down_for_one_observer {
                if request.observers.iter().find(|observer| *observer != node) == Some(id) {
                    statuses.insert(*node, NodeStatus::DOWN_NORMAL);
                }
            }
            let other = self.other_ring.as_ref().filter(|_| request.observers.last() == Some(id));
            let other =
                other.map(|ring| RingShape::from_members(&ring.members(|n| ring.nodes[n].status)));
            let statuses = statuses.into_iter().collect();
            RingView { observer: *id, statuses, shape: other.unwrap_or_else(|| shape.clone()) }
        };
        let own = |id: &NodeId| {
            let others = request.subjects.iter().any(|other| !self.slow.contains(other));
            if self.slow.contains(id) && (brief || others && request.wait != RoundWait::Long) {
                return SubjectReport {
                    node: *id,
                    state: Err("no answer in time".into()),
                    late: true,
                };
            }
            let (behaviour, since) = (self.behaviour_of(*id), self.since_end(*id).unwrap_or(0));
            let mut statuses = self.seen_by(*id, &seen);
            statuses.insert(*id, NodeStatus::UP_NORMAL);
            if since < behaviour.sees_after_ms {
                statuses.retain(|other, _| other == id);
            }
            let generation = self.process_generation(id) + u64::from(behaviour.new_process);
            let serving = since >= behaviour.serves_after_ms;
            if !serving {
                // Nobody asks it.
                statuses.clear();
            }
            let streams = self.streams.get(id).cloned().into_iter().collect();
            let (statuses, shape) = (statuses.into_iter().collect(), shape.clone());
            let state = Ok(SubjectState { statuses, serving, generation, shape, streams });
            SubjectReport { node: *id, state, late: false }
        };
        Round {
            cost: self.round_cost,
            peer_generations: (self.ended.keys().filter(|_| request.reads_gossip))
                .map(|id| {
                    let is_new = self.behaviour_of(*id).new_process;
                    (*id, self.process_generation(id) + u64::from(is_new))
                })
                .collect(),
            started_at,
            queried_at: started_at,
            ended_at: self.now,
            majority_answered_at: started_at
                + self.majority_after_ms.unwrap_or(self.round_duration_ms),
            schema: (!self.no_schema).then(|| self.schema()),
            schema_error: None,
            views: request
                .observers
                .iter()
                .filter(|id| !self.down.contains(id))
                .map(view)
                .collect(),
            measured: request
                .gauges
                .iter()
                .filter_map(|it| Some((*it, self.gauge(it, request.wait)?)))
                .collect(),
            subjects: request.subjects.iter().map(own).collect(),
            generations: request
                .starters
                .iter()
                .map(|id| match brief && self.slow.contains(id) {
                    true => (*id, Err("no answer in time".into())),
                    false => (*id, self.generation(id)),
                })
                .collect(),
        }
    }

    /// What everyone shows, but for those to whom this node is blind.
    fn seen_by(
        &self,
        node: NodeId,
        seen: &BTreeMap<NodeId, NodeStatus>,
    ) -> BTreeMap<NodeId, NodeStatus> {
        let mut statuses = seen.clone();
        let blind = self.blind.get(&node).into_iter().flatten();
        statuses.extend(blind.map(|other| (*other, NodeStatus::DOWN_NORMAL)));
        statuses
    }

    fn schema(&self) -> SchemaView {
        let up = self.job().topology().ids().filter(|id| self.status(*id).is_up_normal());
        let others: BTreeSet<NodeId> = self.schemas.values().flatten().copied().collect();
        let rest = up.clone().filter(|id| !others.contains(id)).collect();
        let mut versions = self.schemas.clone();
        versions.insert(self.cluster.schema_version.clone(), rest);
        let releases = up.map(|id| (id, "5.0.4".to_owned())).collect();
        SchemaView { versions, releases, metadata_members: None }
    }

    /// Nodes that don't answer as a node of the ring should.
    fn not_answering(&self) -> BTreeSet<NodeId> {
        let known = self.job().topology().nodes.len() as u32;
        let out = |id: &NodeId| {
            let status = self.status(*id);
            let joins = status.mode == NodeMode::Joining && status.liveness == Liveness::Up;
            !status.is_up_normal() && !joins
        };
        (0..known.min(self.cluster.nodes.len() as u32)).map(NodeId).filter(out).collect()
    }

    fn apply_effects(&mut self) {
        let begun = self.starts.len();
        let mut readmitted = BTreeSet::new();
        while let Some(effect) = self.scheduler.poll() {
            match effect {
                Effect::Record(transition) => {
                    if let Transition::Confirmed { node } = &transition {
                        // Whoever starts with the same round starts after this release.
                        self.out_before.remove(node);
                    }
                    self.record.push((self.now, transition));
                }
                Effect::Start { node, .. } => {
                    let prepares =
                        self.behaviour_of(node).prepare_ms > 0 && self.status(node).is_up_normal();
                    if self.down.remove(&node) {
                        self.rescued.insert(node);
                    }
                    assert_ne!(self.cluster.nodes[node.index()].status.mode, NodeMode::Joining);
                    self.ended.remove(&node);
                    self.starts.push((self.now, node));
                    match prepares {
                        true => self.prepare(node, self.now + self.behaviour_of(node).prepare_ms),
                        false => drop(
                            self.running
                                .insert(node, self.now + self.behaviour_of(node).duration_ms),
                        ),
                    }
                }
                Effect::Cancel(node) | Effect::GiveUp(node) => self.end_command(node),
                Effect::Kill(node) => {
                    self.end_command(node);
                    let (code, message) = ("killed", "killed");
                    self.scheduler
                        .handle(JobEvent::Ended(node, Outcome::failed(code, message)), self.now);
                }
                Effect::Healthy(_) => {}
                Effect::Readmit(node) | Effect::GrantClaim(node) => {
                    self.continued.push((self.now, node));
                    if self.held.remove(&node) {
                        readmitted.insert(node);
                        self.prepare(node, self.now);
                        self.readmitted.insert(node);
                    }
                }
                Effect::ReadTopology(nodes) if nodes.is_empty() => {
                    self.scheduler
                        .handle(JobEvent::TopologyReadFailed("nobody is asked".into()), self.now);
                }
                Effect::ReadTopology(_) => self.topology_read_at = Some(self.now + 500),
                Effect::ReadMarks => {
                    self.scheduler.handle(JobEvent::MarksRead(self.marked_until.clone()), self.now);
                }
                Effect::Propose => {
                    self.proposals += 1;
                    let answer = self.groups.clone();
                    self.scheduler.handle(JobEvent::Proposed(answer), self.now);
                }
                Effect::Finished(end) => self.end = Some(end),
            }
        }
        if self.starts.len() > begun || !readmitted.is_empty() {
            let started = self.starts[begun..].iter().map(|(_, id)| *id);
            let starts: BTreeSet<NodeId> = started.chain(readmitted).collect();
            let (observed_cluster, down_before) = self.last_observed.clone();
            // The node of a held run serves until the run is readmitted.
            let by_job = &self.out_before - &self.held;
            let out_before = &(&by_job | &down_before) | &self.occupied;
            self.batches.push(StartBatch {
                starts,
                out_before,
                down_before,
                observed_cluster,
                new_outages: BTreeSet::new(),
            });
        }
        let by_job = self.job().nodes().iter().filter(|(_, run)| run.out).map(|(id, _)| *id);
        self.out_before = by_job.collect();
        let out = self.job().nodes().values().filter(|run| run.out).count();
        self.max_out_seen = self.max_out_seen.max(out.max(self.running.len()));
    }

    /// The numbers of the nodes in the order of their starts.
    pub fn start_order(&self) -> Vec<u32> {
        self.starts.iter().map(|(_, id)| id.0).collect()
    }

    pub fn confirmed_at(&self, node: u32) -> Option<u64> {
        let wanted = Transition::Confirmed { node: NodeId(node) };
        self.record.iter().find(|(_, t)| *t == wanted).map(|(at, _)| *at)
    }

    pub fn started_at(&self, node: u32) -> Option<u64> {
        self.starts.iter().find(|(_, id)| id.0 == node).map(|(at, _)| *at)
    }
}
