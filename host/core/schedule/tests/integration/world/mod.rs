//! A world in virtual time around one job: commands take a while, nodes go down and come back,
//! rounds show what observers would see.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub, dead_code)]

mod take_down;

use quorate_fixtures::Cluster;
use quorate_ring::{ClusterName, Liveness, Mode, NodeId, NodeStatus, RingShape, Topology};
use quorate_schedule::{
    Effect, End, Event, Gauge, Group, Instructed, Instruction, Job, LookoutRequest, Outcome,
    Patience, Phase, Policy, RingView, Round, RoundRequest, SchemaView, SelfAnswer, SelfView,
    Signs, Suspicion, Transition,
};
use std::collections::{BTreeMap, BTreeSet};

/// Racks of replicas: nodes of different racks share ranges, nodes of one rack don't.
pub fn racked(text: &str) -> Cluster {
    Cluster::new(text).vnodes(64).shop()
}

/// Every pair of a data center shares a range: one rack, three replicas.
pub fn meshed(text: &str) -> Cluster {
    let cluster = Cluster::new(text).vnodes(64);
    let centers: BTreeSet<String> =
        cluster.nodes.iter().map(|node| format!("{}=3", node.data_center)).collect();
    cluster.keyspace("shop", &centers.into_iter().collect::<Vec<_>>().join(" "))
}

/// How one node behaves.
#[derive(Clone, Debug)]
pub struct Manner {
    /// How long the command works on its node while that still serves.
    pub prepares: u64,
    /// The command's time from then on.
    pub takes: u64,
    /// How it ends.
    pub outcome: Outcome,
    /// After the command's end, when everybody sees it as `UN`, it sees everybody, and it serves.
    pub up_after: u64,
    pub sees_after: u64,
    pub serves_after: u64,
    /// Whether its process is a new one.
    pub new_process: bool,
}

impl Default for Manner {
    fn default() -> Self {
        Self {
            prepares: 0,
            takes: 1000,
            outcome: Outcome::Done("done".into()),
            up_after: 0,
            sees_after: 0,
            serves_after: 0,
            new_process: true,
        }
    }
}

/// Nodes that started at one moment.
pub struct Batch {
    pub starts: BTreeSet<NodeId>,
    /// Who was out before: because of the job, or down when the cluster was last looked at.
    pub out_before: BTreeSet<NodeId>,
    /// Who was down when the cluster was last looked at, whatever the job believes.
    pub down_before: BTreeSet<NodeId>,
    /// The cluster as it was then.
    pub seen: Cluster,
    /// For a take-down: who has gone out since it was allowed.
    pub news: BTreeSet<NodeId>,
}

pub struct World {
    pub batches: Vec<Batch>,
    /// As the newest successful round found it: the cluster, and who wasn't up.
    pub seen: (Cluster, BTreeSet<NodeId>),
    out_before: BTreeSet<NodeId>,
    pub job: Job,
    /// The cluster's name, as whoever answers has it.
    pub name: ClusterName,
    /// The cluster as it is; the job has a map of it.
    pub cluster: Cluster,
    /// When a new map is read, where one is.
    pub map_read: Option<u64>,
    pub maps: usize,
    /// What the strategy's component answers.
    pub groups: Result<Vec<Group>, String>,
    pub proposals: usize,
    /// Commands that were cut off or claimed replicas, and when each was let go on.
    pub gone_on: Vec<(u64, NodeId)>,
    /// More schema versions, and who has them.
    pub schemas: BTreeMap<String, BTreeSet<NodeId>>,
    /// Nobody tells the schema's version.
    pub no_schema: bool,
    /// How often a node's process ended by itself, and another one began.
    pub relapses: BTreeMap<NodeId, u64>,
    /// Another ring, which one observer shows.
    pub other_ring: Option<Cluster>,
    /// What a node streams.
    pub streams: BTreeMap<NodeId, String>,
    pub now: u64,
    pub manners: BTreeMap<NodeId, Manner>,
    /// Down for everyone, whatever the job does.
    pub down: BTreeSet<NodeId>,
    /// Shown so by everyone, whatever the job does.
    pub shown: BTreeMap<NodeId, NodeStatus>,
    /// Whose gossip generation can't be read.
    pub unreadable: BTreeSet<NodeId>,
    /// Whom a node itself shows as down, whatever everyone else shows.
    pub blind: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// Whose own answers come too late wherever a round is in a hurry or brief, or another node may
    /// gain by its end.
    pub slow: BTreeSet<NodeId>,
    /// Shown as down by one observer only.
    pub dissent: BTreeSet<NodeId>,
    /// Nodes that were down when they were started.
    pub rescued: BTreeSet<NodeId>,
    pub running: BTreeMap<NodeId, u64>,
    pub ended: BTreeMap<NodeId, u64>,
    pub record: Vec<(u64, Transition)>,
    pub starts: Vec<(u64, NodeId)>,
    pub most: usize,
    pub end: Option<End>,
    pub round: Option<(u64, RoundRequest)>,
    pub rounds_fail: bool,
    pub round_takes: u64,
    /// When half of the views are given; with the end where absent.
    pub seen_after: Option<u64>,
    /// Views are those of the moment when they were asked for: the network holds them up.
    pub held_up: bool,
    asked: BTreeMap<NodeId, NodeStatus>,
    pub rounds: usize,
    /// What gauges show, where that isn't 0.
    pub gauges: BTreeMap<(NodeId, Gauge), Result<u64, String>>,
    /// Where the lookout looks; absent: there is no CQL.
    pub lookout: Option<LookoutRequest>,
    pub signs: Signs,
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
    pub take_downs: Vec<Batch>,
    /// Per preparing command: who was out when it was last allowed.
    allowed_beside: BTreeMap<NodeId, BTreeSet<NodeId>>,
}

fn called_down(round: &Round, node: NodeId) -> bool {
    let mut others = round.views.iter().filter(|view| view.observer != node).peekable();
    others.peek().is_some()
        && others.all(|view| {
            view.statuses.get(&node).is_some_and(|status| status.liveness == Liveness::Down)
        })
}

impl World {
    pub fn new(cluster: Cluster, policy: Policy) -> Self {
        let targets = cluster.topology().ids().collect();
        Self::with_targets(cluster, targets, policy)
    }

    pub fn with_targets(cluster: Cluster, targets: BTreeSet<NodeId>, policy: Policy) -> Self {
        Self {
            job: Job::new(cluster.topology(), &targets, policy).unwrap(),
            batches: Vec::new(),
            seen: (cluster.clone(), BTreeSet::new()),
            out_before: BTreeSet::new(),
            name: ClusterName::new("test"),
            cluster,
            map_read: None,
            maps: 0,
            groups: Ok(Vec::new()),
            proposals: 0,
            gone_on: Vec::new(),
            schemas: BTreeMap::new(),
            no_schema: false,
            relapses: BTreeMap::new(),
            other_ring: None,
            streams: BTreeMap::new(),
            now: 1_000_000,
            manners: BTreeMap::new(),
            down: BTreeSet::new(),
            shown: BTreeMap::new(),
            unreadable: BTreeSet::new(),
            blind: BTreeMap::new(),
            slow: BTreeSet::new(),
            dissent: BTreeSet::new(),
            rescued: BTreeSet::new(),
            running: BTreeMap::new(),
            ended: BTreeMap::new(),
            record: Vec::new(),
            starts: Vec::new(),
            most: 0,
            end: None,
            round: None,
            rounds_fail: false,
            round_takes: 200,
            seen_after: None,
            held_up: false,
            asked: BTreeMap::new(),
            rounds: 0,
            gauges: BTreeMap::new(),
            lookout: None,
            signs: Signs::default(),
            closed: BTreeSet::new(),
            frozen: BTreeSet::new(),
            preparing: BTreeMap::new(),
            held: BTreeSet::new(),
            occupied: BTreeSet::new(),
            take_downs: Vec::new(),
            allowed_beside: BTreeMap::new(),
        }
    }

    pub fn manner(&mut self, node: u32, manner: Manner) {
        self.manners.insert(NodeId(node), manner);
    }

    pub fn of(&self, node: NodeId) -> Manner {
        self.manners.get(&node).cloned().unwrap_or_default()
    }

    pub fn begin(&mut self, stop_after: Option<u32>) {
        self.take_up(stop_after, false);
    }

    /// Takes the job up again, with those that failed.
    pub fn retry(&mut self, limit: u64) -> Option<End> {
        self.begin_again();
        self.go_on(limit)
    }

    /// The same, without letting time pass.
    pub fn begin_again(&mut self) {
        self.take_up(None, true);
    }

    fn take_up(&mut self, stop_after: Option<u32>, retry_failed: bool) {
        self.end = None;
        let failed = self.job.nodes().iter().filter(|(_, run)| run.phase == Phase::Failed);
        let again = failed.map(|(id, _)| *id).filter(|_| retry_failed).collect();
        self.job.handle(Event::TakeUp { stop_after, same_run: false, again }, self.now);
        self.effects();
    }

    /// Runs until the job is over, or this much time has passed.
    pub fn run(&mut self, limit: u64) -> Option<End> {
        self.begin(None);
        self.go_on(limit)
    }

    /// Runs until the first node has started; what its command does then, the test plays.
    pub fn play_the_first_command(&mut self) {
        self.begin(None);
        while self.starts.is_empty() {
            self.go_on(100);
        }
        self.running.clear();
    }

    pub fn go_on(&mut self, limit: u64) -> Option<End> {
        let until = self.now + limit;
        while self.end.is_none() && self.now < until {
            self.step(until);
        }
        self.end.clone()
    }

    fn step(&mut self, until: u64) {
        if self.round.is_none() && self.job.next_round(self.now).is_some_and(|at| at <= self.now) {
            self.round = Some((self.now, self.job.round(self.now)));
            self.asked = self.statuses();
        }
        let ends = self.running.values().chain(self.preparing.values()).copied().min();
        let round = self.round.as_ref().map(|(began, _)| began + self.round_takes);
        let due = match self.round {
            Some(_) => None,
            None => self.job.next_round(self.now),
        };
        let pings = self.lookout.iter().flat_map(|request| request.due.values().copied());
        let ping = pings.filter(|at| *at > self.now).min();
        let times = [ping, ends, round, due, self.map_read, self.job.next_deadline()];
        self.now = times.into_iter().flatten().min().unwrap_or(until).max(self.now).min(until);
        if self.map_read.is_some_and(|at| at <= self.now) {
            self.map_read = None;
            self.maps += 1;
            self.tell(Event::Mapped(self.topology().into()));
        }
        self.take_down_prepared();
        let over: Vec<_> =
            self.running.iter().filter(|(_, at)| **at <= self.now).map(|(id, _)| *id).collect();
        for node in over {
            self.running.remove(&node);
            self.ended.insert(node, self.now);
            self.tell(Event::Ended(node, self.of(node).outcome));
        }
        if let Some((began, request)) = self.round.take() {
            if began + self.round_takes <= self.now {
                self.rounds += 1;
                // Who is down gives no view.
                let silent = request.observers.iter().all(|id| self.down.contains(id));
                let event = match self.rounds_fail || silent && !request.observers.is_empty() {
                    true => Event::RoundFailed("nobody answers".into()),
                    false => {
                        let round = self.observe(began, &request);
                        let mut out = self.not_answering();
                        // Where everybody else calls a node down, it is down for all that can be
                        // known.
                        out.extend(self.dissent.iter().filter(|id| called_down(&round, **id)));
                        self.seen = (self.cluster.clone(), out);
                        Event::Observed(round)
                    }
                };
                self.tell(event);
            } else {
                self.round = Some((began, request));
            }
        }
        self.tell(Event::Tick);
    }

    /// A person asks something of the job.
    pub fn instruct(&mut self, what: Instruction) {
        let (id, at) = (self.job.answered() + 1, self.now);
        self.tell(Event::Instructed(Instructed { id, at, by: "anna@bastion".into(), what }));
    }

    pub fn tell(&mut self, event: Event) {
        self.look_out();
        self.job.handle(event, self.now);
        self.effects();
    }

    fn look_out(&mut self) {
        let Some(before) = self.lookout.take() else { return };
        let request = self.job.lookout().unwrap_or_else(|| before.clone());
        before.held.difference(&request.held).for_each(|id| self.signs.let_go(*id));
        for id in before.reporters.symmetric_difference(&request.reporters) {
            self.signs.subscribed(*id, request.reporters.contains(id).then_some(self.now));
        }
        for id in &request.held - &self.frozen {
            let starts = self.since_end(id).is_some_and(|since| since < self.of(id).serves_after);
            match self.closed.contains(&id) || starts || !self.status(id).is_up_normal() {
                true => self.signs.silent(id, Suspicion::Closed, self.now),
                false => self.signs.answered(id, self.now),
            };
        }
        self.job.hear(&self.signs);
        self.lookout = Some(request);
    }

    /// None: the gauge is too slow for the round.
    fn gauge(&self, gauge: &(NodeId, Gauge), patience: Patience) -> Option<Result<u64, String>> {
        let is_late = patience != Patience::Long
            && self.slow.contains(&gauge.0)
            && self.job.watched().all(|id| id != gauge.0);
        (!is_late).then(|| self.gauges.get(gauge).cloned().unwrap_or(Ok(0)))
    }

    fn generation(&self, node: &NodeId) -> Result<Option<u64>, String> {
        match self.unreadable.contains(node) {
            true => Err("no answer".into()),
            false => Ok(Some(self.process(node))),
        }
    }

    /// The generation of a node's process, as long as the job doesn't start another one.
    fn process(&self, node: &NodeId) -> u64 {
        1 + 10 * self.relapses.get(node).copied().unwrap_or(0)
    }

    fn since_end(&self, node: NodeId) -> Option<u64> {
        self.ended.get(&node).map(|at| self.now - at)
    }

    /// What everyone shows of a node.
    pub fn status(&self, node: NodeId) -> NodeStatus {
        if let Some(shown) = self.shown.get(&node) {
            return *shown;
        }
        let late = self.since_end(node).is_some_and(|since| since < self.of(node).up_after);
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
        RingShape::of(&self.cluster.members(|number| self.status(NodeId(number as u32))))
    }

    fn statuses(&self) -> BTreeMap<NodeId, NodeStatus> {
        self.job.topology().ids().map(|id| (id, self.status(id))).collect()
    }

    pub fn observe(&self, began: u64, request: &RoundRequest) -> Round {
        let brief = request.patience.is_short();
        let shape = self.shape();
        let seen = if self.held_up { self.asked.clone() } else { self.statuses() };
        let view = |id: &NodeId| {
            let mut statuses = self.seen_by(*id, &seen);
            for node in &self.dissent {
                if request.observers.iter().find(|observer| *observer != node) == Some(id) {
                    statuses.insert(*node, NodeStatus::DOWN_NORMAL);
                }
            }
            let other = self.other_ring.as_ref().filter(|_| request.observers.last() == Some(id));
            let other = other.map(|ring| RingShape::of(&ring.members(|n| ring.nodes[n].status)));
            RingView { observer: *id, statuses, shape: other.unwrap_or_else(|| shape.clone()) }
        };
        let own = |id: &NodeId| {
            let others = request.subjects.iter().any(|other| !self.slow.contains(other));
            if self.slow.contains(id) && (brief || others && request.patience != Patience::Long) {
                return SelfView { node: *id, answer: Err("no answer in time".into()), late: true };
            }
            let (manner, since) = (self.of(*id), self.since_end(*id).unwrap_or(0));
            let mut statuses = self.seen_by(*id, &seen);
            statuses.insert(*id, NodeStatus::UP_NORMAL);
            if since < manner.sees_after {
                statuses.retain(|other, _| other == id);
            }
            let generation = self.process(id) + u64::from(manner.new_process);
            let serving = since >= manner.serves_after;
            if !serving {
                // Nobody asks it.
                statuses.clear();
            }
            let streams = self.streams.get(id).cloned().into_iter().collect();
            let shape = shape.clone();
            let answer = Ok(SelfAnswer { statuses, serving, generation, shape, streams });
            SelfView { node: *id, answer, late: false }
        };
        Round {
            began,
            asked: began,
            ended: self.now,
            seen: began + self.seen_after.unwrap_or(self.round_takes),
            schema: (!self.no_schema).then(|| self.schema()),
            views: request
                .observers
                .iter()
                .filter(|id| !self.down.contains(id))
                .map(view)
                .collect(),
            measured: request
                .gauges
                .iter()
                .filter_map(|it| Some((*it, self.gauge(it, request.patience)?)))
                .collect(),
            selves: request.subjects.iter().map(own).collect(),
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
        let up = self.job.topology().ids().filter(|id| self.status(*id).is_up_normal());
        let others: BTreeSet<NodeId> = self.schemas.values().flatten().copied().collect();
        let rest = up.clone().filter(|id| !others.contains(id)).collect();
        let mut versions = self.schemas.clone();
        versions.insert(self.cluster.schema_version.clone(), rest);
        SchemaView { versions, releases: up.map(|id| (id, "5.0.4".to_owned())).collect() }
    }

    /// Nodes that don't answer as a node of the ring should.
    fn not_answering(&self) -> BTreeSet<NodeId> {
        let known = self.job.topology().nodes.len() as u32;
        let out = |id: &NodeId| {
            let status = self.status(*id);
            let joins = status.mode == Mode::Joining && status.liveness == Liveness::Up;
            !status.is_up_normal() && !joins
        };
        (0..known.min(self.cluster.nodes.len() as u32)).map(NodeId).filter(out).collect()
    }

    fn effects(&mut self) {
        let begun = self.starts.len();
        while let Some(effect) = self.job.poll() {
            match effect {
                Effect::Record(transition) => {
                    if let Transition::Confirmed { node } = &transition {
                        // Whoever starts with the same round starts after this release.
                        self.out_before.remove(node);
                    }
                    self.record.push((self.now, transition));
                }
                Effect::Start { node, .. } => {
                    let prepares = self.of(node).prepares > 0 && self.status(node).is_up_normal();
                    if self.down.remove(&node) {
                        self.rescued.insert(node);
                    }
                    assert_ne!(self.cluster.nodes[node.index()].status.mode, Mode::Joining);
                    self.ended.remove(&node);
                    self.starts.push((self.now, node));
                    match prepares {
                        true => self.prepare(node, self.now + self.of(node).prepares),
                        false => drop(self.running.insert(node, self.now + self.of(node).takes)),
                    }
                }
                Effect::Cancel(node) | Effect::GiveUp(node) => self.end_command(node),
                Effect::Kill(node) => {
                    self.end_command(node);
                    let (code, message) = ("killed".into(), "killed".into());
                    self.job
                        .handle(Event::Ended(node, Outcome::Failed { code, message }), self.now);
                }
                Effect::Healthy(_) => {}
                Effect::GoOn(node) | Effect::Granted(node) => {
                    self.gone_on.push((self.now, node));
                    if self.held.remove(&node) {
                        self.prepare(node, self.now);
                    }
                }
                Effect::ReadMap(nodes) if nodes.is_empty() => {
                    self.job.handle(Event::MapFailed("nobody is asked".into()), self.now);
                }
                Effect::ReadMap(_) => self.map_read = Some(self.now + 500),
                Effect::Propose => {
                    self.proposals += 1;
                    let answer = self.groups.clone();
                    self.job.handle(Event::Proposed(answer), self.now);
                }
                Effect::Over(end) => self.end = Some(end),
            }
        }
        if self.starts.len() > begun {
            let starts: BTreeSet<NodeId> = self.starts[begun..].iter().map(|(_, id)| *id).collect();
            let (seen, down_before) = self.seen.clone();
            let out_before = &(&self.out_before | &down_before) | &self.occupied;
            self.batches.push(Batch {
                starts,
                out_before,
                down_before,
                seen,
                news: BTreeSet::new(),
            });
        }
        let by_job = self.job.nodes().iter().filter(|(_, run)| run.out).map(|(id, _)| *id);
        self.out_before = by_job.collect();
        let out = self.job.nodes().values().filter(|run| run.out).count();
        self.most = self.most.max(out.max(self.running.len()));
    }

    /// The numbers of the nodes in the order of their starts.
    pub fn order(&self) -> Vec<u32> {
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
