//! The state of a simulated ring at one moment, and how nodetool and the oracle see it.
use super::plans::oracle_state;
use quorate_fixtures::{ClusterFixture, TestRng, replication};
use quorate_oracle::{Change, Exceptions, Member, Objection};
use quorate_ring::{
    Liveness, NodeMode, NodeReplacement, NodeStatus, RingMember, RingShape, TokenRing, Topology,
};
use std::collections::BTreeSet;

pub const FACTOR: usize = 3;
const SPARES: u64 = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Outside,
    /// The node has begun to join, and `status` does not list it yet.
    Announced,
    Joining,
    /// The node replaces itself, and is shown as `DN`.
    Hibernating,
    Normal,
    /// The node is decommissioned or, if it is dead, removed.
    Leaving,
    Left,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Grow,
    Shrink,
    Replace,
    ReplaceInPlace,
    Rebuild,
    Remove,
    Assassinate,
}

/// The changes that an operator asks for.
#[derive(Clone, Debug)]
pub struct Request {
    pub kind: Kind,
    /// The nodes that join or leave, in order.
    pub subjects: Vec<usize>,
    pub dead: Option<usize>,
    pub also_dead: BTreeSet<usize>,
}

impl Request {
    pub fn new(kind: Kind, subjects: Vec<usize>) -> Self {
        Self { kind, subjects, dead: None, also_dead: BTreeSet::new() }
    }

    pub fn is_named_dead(&self, node: usize) -> bool {
        self.dead == Some(node) || self.also_dead.contains(&node)
    }
}

#[derive(Clone)]
pub struct Ring {
    /// Addresses, places, tokens and keyspaces. [`Ring::shown`] adds the statuses.
    pub fixture: ClusterFixture,
    pub states: Vec<State>,
    /// The nodes on which Cassandra runs.
    pub running: BTreeSet<usize>,
}

impl Ring {
    pub fn random(rng: &mut TestRng) -> Self {
        let (centers, racks) = (1 + u64::from(rng.one_in(4)), 1 + rng.below(3));
        let members = centers * 3 + rng.below(4);
        let place = |n: u64| format!("dc{} r{} 1", n % centers, n / centers % racks);
        let places = Vec::from_iter((0..members + SPARES).map(place)).join(",");
        let mut fixture = ClusterFixture::new(&places).keyspace("shop", "local");
        fixture.assign_random_tokens(1 + rng.below(3) as usize, rng);
        let state = |n| if n < members { State::Normal } else { State::Outside };
        let states = (0..members + SPARES).map(state).collect();
        let mut ring = Self { fixture, states, running: (0..members as usize).collect() };
        ring.set_factor(FACTOR);
        ring
    }

    pub fn set_factor(&mut self, factor: usize) {
        let factors =
            self.fixture.nodes[..2].iter().map(|it| format!("{}={factor} ", it.data_center));
        self.fixture.keyspaces[0].replication = replication(&String::from_iter(factors));
        self.fixture.schema_version = format!("factor-{factor}");
    }

    pub fn in_state(&self, states: &[State]) -> Vec<usize> {
        (0..self.states.len()).filter(|node| states.contains(&self.states[*node])).collect()
    }

    /// Returns the nodes whose change has begun and not ended, visible or not.
    pub fn changing(&self) -> Vec<usize> {
        self.in_state(&[State::Announced, State::Joining, State::Hibernating, State::Leaving])
    }

    pub fn is_live(&self, node: usize) -> bool {
        self.running.contains(&node) && self.states[node] != State::Hibernating
    }

    /// Returns the dead node whose tokens a joining node takes, and that node.
    pub fn replacement(&self) -> Option<(usize, usize)> {
        let (new, tokens) = (self.in_state(&[State::Joining]).pop()?, &self.fixture.tokens);
        let mut members = self.in_state(&[State::Normal]).into_iter();
        Some((members.find(|node| tokens[*node] == tokens[new])?, new))
    }

    pub fn shown(&self) -> ClusterFixture {
        let mut cluster = self.fixture.clone();
        cluster.left.extend(self.in_state(&[State::Outside, State::Announced, State::Left]));
        for (n, node) in cluster.nodes.iter_mut().enumerate() {
            let mode = match self.states[n] {
                State::Joining => NodeMode::Joining,
                State::Leaving => NodeMode::Leaving,
                _ => NodeMode::Normal,
            };
            let liveness = if self.is_live(n) { Liveness::Up } else { Liveness::Down };
            node.status = NodeStatus { liveness, mode };
        }
        cluster
    }

    /// Returns the rows of `status`, which omit a node that is being replaced.
    pub fn status_rows(&self) -> Vec<RingMember> {
        let mut cluster = self.shown();
        cluster.left.extend(self.replacement().map(|(dead, _)| dead));
        cluster.members(|node| cluster.nodes[node].status)
    }

    pub fn topology(&self) -> Topology {
        let mut cluster = self.shown();
        let Some((dead, new)) = self.replacement() else { return cluster.topology() };
        cluster.tokens[dead].clear();
        (cluster.nodes[dead].host_id, cluster.nodes[dead].version) = (None, None);
        let topology = cluster.topology();
        let [dead, by] =
            [dead, new].map(|n| topology.by_address(cluster.nodes[n].address).unwrap());
        let ring = TokenRing::new(topology.ring.owned().into(), vec![NodeReplacement { dead, by }]);
        let shape = RingShape::from_members(&self.status_rows());
        Topology { ring: ring.unwrap(), shape, ..topology }
    }

    /// Returns the oracle's objections to the change of one subject.
    pub fn objections(&self, request: &Request, node: usize) -> BTreeSet<Objection> {
        let mut state = oracle_state(&self.shown());
        let host =
            Member { tokens: self.fixture.tokens[node].clone(), ..state.members[node].clone() };
        if self.states[node] == State::Joining {
            state.members[node].tokens.clear();
        }
        let change = match request.kind {
            Kind::Grow => Change::Join(host),
            Kind::Shrink => Change::Leave(node),
            Kind::Replace | Kind::ReplaceInPlace => Change::Replace(request.dead.unwrap(), host),
            Kind::Rebuild => Change::Rebuild(node),
            Kind::Remove => Change::Remove(node),
            Kind::Assassinate => Change::Assassinate(Some(node)),
        };
        let also_dead = request.also_dead.clone();
        state.objections(&change, &Exceptions { also_dead, ..Exceptions::default() })
    }
}
