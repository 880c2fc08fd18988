//! A cluster whose ring changes, with its faults and a second operator. It outlives every process.
use super::{
    ring::{FACTOR, Kind, Request, Ring, State},
    rows::Rows,
};
use quorate_fixtures::TestRng;
use quorate_oracle::Objection;
use quorate_ring::HostId;
use std::collections::{BTreeMap, BTreeSet};

/// The longest time until an observer shows a new state.
pub const GOSSIP_MS: u64 = 3_000;
/// The time for which a join is invisible, and after which gossip forgets a dead joining node.
pub const RING_DELAY_MS: u64 = 20_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// `status` begins to list a joining node.
    Appears(usize),
    StreamsEnd(usize),
    Evicted(usize),
    Returns(usize),
    SomeNodeDies,
    StreamsFail,
    DeadNodeReturns,
    FactorRaised,
    OtherOperator,
}

pub struct World {
    pub now: u64,
    pub rng: TestRng,
    pub ring: Ring,
    pub rows: Rows,
    /// The states of the ring, each with the time at which it began.
    history: Vec<(u64, Ring)>,
    gossip_delays: Vec<u64>,
    events: Vec<(u64, Event)>,
    /// The present job's request.
    pub request: Request,
    /// The subjects whose change the job has begun.
    pub begun: BTreeSet<usize>,
    /// The nodes that the second operator has added or removed during the job.
    pub foreign: BTreeSet<usize>,
    /// The exit status of each action that the job has run.
    pub exits: BTreeMap<String, i32>,
    pub process_started_at: u64,
    pub violations: Vec<String>,
    /// Everything that has happened: the time, a name for the coverage check, and a node.
    pub log: Vec<(u64, String, Option<usize>)>,
}

impl World {
    pub fn new(seed: u64) -> Self {
        let mut rng = TestRng(seed);
        let (ring, mut rows) = (Ring::random(&mut rng), Rows::default());
        rows.place(&ring);
        ring.fixture.tokens.iter().flatten().for_each(|token| rows.write(*token));
        Self {
            now: 1_000_000,
            gossip_delays: ring.states.iter().map(|_| rng.below(GOSSIP_MS)).collect(),
            history: vec![(0, ring.clone())],
            rng,
            ring,
            rows,
            events: Vec::new(),
            request: Request::new(Kind::Grow, Vec::new()),
            begun: BTreeSet::new(),
            foreign: BTreeSet::new(),
            exits: BTreeMap::new(),
            process_started_at: 0,
            violations: Vec::new(),
            log: Vec::new(),
        }
    }

    pub fn note(&mut self, what: &str, node: Option<usize>) {
        self.log.push((self.now, what.into(), node));
    }

    /// Removes a random node from the list, and returns it.
    pub fn pick(&mut self, nodes: &mut Vec<usize>) -> Option<usize> {
        (!nodes.is_empty()).then(|| nodes.remove(self.rng.below(nodes.len() as u64) as usize))
    }

    /// Returns the states of the ring from this time until now.
    pub fn rings_since(&self, at: u64) -> impl Iterator<Item = &Ring> {
        let first = self.history.partition_point(|(began, _)| *began <= at) - 1;
        self.history[first..].iter().map(|(_, ring)| ring)
    }

    pub fn seen_by(&self, observer: usize) -> &Ring {
        self.rings_since(self.now - self.gossip_delays[observer]).next().unwrap()
    }

    /// Schedules an event after a random delay in this range of milliseconds.
    pub fn schedule(&mut self, delay: std::ops::RangeInclusive<u64>, event: Event) {
        let at = self.now + delay.start() + self.rng.below(delay.end() - delay.start() + 1);
        self.events.insert(self.events.partition_point(|(other, _)| *other <= at), (at, event));
    }

    pub fn advance(&mut self, to: u64) {
        while self.events.first().is_some_and(|(at, _)| *at <= to) {
            let (at, event) = self.events.remove(0);
            self.now = at;
            self.apply(event);
            self.publish();
        }
        self.now = self.now.max(to);
    }

    pub fn wait(&mut self, ms: u64) {
        self.advance(self.now + ms);
    }

    /// Hands the present state to gossip, lets a client write, and checks the rows.
    pub fn publish(&mut self) {
        self.history.push((self.now, self.ring.clone()));
        self.rows.place(&self.ring);
        self.rows.write(self.rng.next_number().cast_signed());
        if let Some(token) = self.rows.find_missing() {
            self.violations.push(format!("{}: row {token} is missing", self.now));
        }
    }

    pub fn is_under_way(&self, node: usize) -> bool {
        let steps = [Event::Appears(node), Event::StreamsEnd(node)];
        self.events.iter().any(|(_, event)| steps.contains(event))
    }

    /// Starts an empty node, which gets a new host id.
    pub fn start_join(&mut self, node: usize) {
        self.rows.wipe(node);
        self.ring.fixture.nodes[node].host_id = Some(HostId::new(format!("host-{}", self.now)));
        self.ring.states[node] = State::Announced;
        self.ring.running.insert(node);
        self.schedule(RING_DELAY_MS..=RING_DELAY_MS, Event::Appears(node));
    }

    pub fn start_streams(&mut self, node: usize, state: State) {
        self.ring.states[node] = state;
        self.rows.place(&self.ring);
        self.rows.stream();
        let max_ms = if self.foreign.contains(&node) { 120_000 } else { 30_000 };
        self.schedule(1_000..=max_ms, Event::StreamsEnd(node));
    }

    /// Stops the node's Cassandra, which does not come back by itself.
    pub fn stop(&mut self, node: usize) {
        let ended = [Event::Appears(node), Event::StreamsEnd(node), Event::Returns(node)];
        self.events.retain(|(_, event)| !ended.contains(event));
        let joins = matches!(self.ring.states[node], State::Announced | State::Joining);
        if self.ring.running.remove(&node) && joins {
            self.schedule(RING_DELAY_MS..=RING_DELAY_MS, Event::Evicted(node));
        }
    }

    /// Alters the keyspace and repairs it.
    pub fn set_factor(&mut self, factor: usize) {
        self.ring.set_factor(factor);
        self.rows.place(&self.ring);
        self.rows.repair();
        self.rows.stream();
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Appears(node) => self.start_streams(node, State::Joining),
            Event::StreamsEnd(node) => {
                if let Some((dead, _)) = self.ring.replacement() {
                    self.ring.states[dead] = State::Left;
                }
                let leaves = self.ring.states[node] == State::Leaving;
                self.ring.states[node] = if leaves { State::Left } else { State::Normal };
                self.note("streams end", Some(node));
            }
            Event::Evicted(node) => self.ring.states[node] = State::Outside,
            Event::Returns(node) => {
                // A restart ends a decommission.
                self.ring.states[node] = State::Normal;
                self.ring.running.insert(node);
                self.note("node returns", Some(node));
            }
            Event::SomeNodeDies => self.kill_some_node(),
            Event::StreamsFail => self.fail_streams(),
            Event::DeadNodeReturns => {
                let can_return = self.begun.is_empty() && self.rows.unrepaired.is_empty();
                if let Some(dead) = self.request.dead.filter(|_| can_return) {
                    self.ring.running.insert(dead);
                    self.note("dead node returns", Some(dead));
                }
            }
            Event::FactorRaised => {
                self.set_factor(FACTOR + 1);
                self.note("factor raised", None);
            }
            Event::OtherOperator => self.start_foreign_change(),
        }
    }

    fn fail_streams(&mut self) {
        let is_own = |(_, event): &(u64, Event)| match event {
            Event::StreamsEnd(node) => !self.foreign.contains(node),
            _ => false,
        };
        if let Some(index) = self.events.iter().position(is_own) {
            self.events.remove(index);
            self.note("streams fail", None);
        }
    }

    fn kill_some_node(&mut self) {
        let mut nodes = Vec::from_iter(&self.ring.running - &self.foreign);
        nodes.retain(|node| self.request.dead != Some(*node));
        let Some(node) = self.pick(&mut nodes) else { return };
        self.stop(node);
        self.fail_streams();
        self.note("node dies", Some(node));
        if matches!(self.ring.states[node], State::Normal | State::Leaving) {
            self.schedule(10_000..=120_000, Event::Returns(node));
        }
    }

    /// The second operator never starts beside another change, but ignores nodes that are down.
    fn start_foreign_change(&mut self) {
        let joins = self.rng.one_in(2);
        let mut nodes = self.ring.in_state(&[if joins { State::Outside } else { State::Normal }]);
        nodes.retain(|node| {
            let is_taken =
                self.request.subjects.contains(node) && self.request.kind != Kind::Shrink;
            !is_taken && !self.request.is_named_dead(*node) && joins != self.ring.is_live(*node)
        });
        let Some(node) = self.pick(&mut nodes) else { return };
        let request = Request::new(if joins { Kind::Grow } else { Kind::Shrink }, vec![node]);
        let objections = self.ring.objections(&request, node);
        if self.ring.changing().is_empty()
            && objections.iter().all(|it| matches!(it, Objection::NodeDown(_)))
        {
            self.foreign.insert(node);
            self.note(if joins { "foreign join" } else { "foreign leave" }, Some(node));
            match joins {
                true => self.start_join(node),
                false => self.start_streams(node, State::Leaving),
            }
        }
    }
}
