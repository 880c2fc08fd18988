//! A new map of the cluster, and a new proposal of the strategy's component.
use super::{Effect, Job, Phase};
use crate::{
    Group, Guard, Proposed, Reason, RingView, Round, SchemaView, StopCause, Strategy, Transition,
};
use alloc::{
    boxed::Box,
    collections::BTreeSet,
    format,
    string::{String, ToString},
    vec::Vec,
};
use quorate_ring::{Address, Dispute, HostId, KeyspaceName, NodeId, Topology, disputes};

/// How many nodes are tried for a new map.
pub(super) const READERS: usize = 3;

impl Job {
    /// Compares what a round shows with what the map was made from.
    pub(super) fn compare(&mut self, round: &Round, now: u64) {
        // A node that waits may be fresh and know but a part of the ring. Where nobody else shows
        // it, that holds all the same, but no map is made of it.
        let is_own = |view: &RingView| round.selves.iter().any(|own| own.node == view.observer);
        let own_only = round.views.iter().all(is_own);
        let views = || round.views.iter().filter(|view| own_only || !is_own(view));
        let differs = |shape: &_| self.topology.shape.difference(shape);
        let strange = views().find_map(|view| Some((view.observer, differs(&view.shape)?)));
        let known = |version: &String| self.topology.schema_versions.contains_key(version);
        let schema = round.schema.iter().flat_map(|schema| schema.versions.keys());
        let new_version = schema.filter(|version| !known(version)).min();
        let name = |id: NodeId| self.topology.node(id).address;
        // Its nodes had several versions when it was read: which keyspaces it shows is chance.
        let before = |release: &String| self.schema_before.get(release).copied().unwrap_or(1);
        let counts = SchemaView::of(&self.topology).counts();
        let unsettled = counts.iter().any(|(release, count)| *count > before(release).max(1));
        let (why, agreed) = match (strange, new_version) {
            (Some((observer, address)), _) => {
                let shape = views().find(|view| view.observer == observer).map(|v| &v.shape);
                let agreed = views().all(|view| Some(&view.shape) == shape);
                let why = match agreed {
                    true => Reason::NewMap(format!("{address} changed its place in the ring")),
                    false => {
                        let shapes = views().map(|view| (name(view.observer), &view.shape));
                        differ(disputes(&shapes.collect::<Vec<_>>()), address)
                    }
                };
                (why, agreed && !own_only)
            }
            (None, Some(version)) => {
                (Reason::NewMap(format!("the schema changed, its version is {version}")), true)
            }
            (None, None) if unsettled => {
                (Reason::NewMap("the schema hadn't settled when it was read".into()), true)
            }
            (None, None) if round.schema.is_none() => {
                (Reason::NewMap("nobody told the schema's version".into()), false)
            }
            (None, None) => {
                if !self.reading_map {
                    self.outdated = None;
                    self.map_error = None;
                    self.leave_gone(now);
                }
                return;
            }
        };
        // What keeps the map from being read is told until it is: not that and this in turn.
        let failed = self.map_error.as_ref().filter(|_| agreed).map(|why| unread(why));
        let why = failed.unwrap_or(why);
        self.outdated = Some(why);
        if agreed && !self.reading_map {
            self.reading_map = true;
            let readers = self.fittest(&self.state.down, READERS);
            self.effects.push_back(Effect::ReadMap(readers));
        }
    }

    pub(super) fn mapped(&mut self, topology: Topology, now: u64) {
        if let Some(why) = self.foreign(&topology) {
            return self.map_failed(why);
        }
        self.reading_map = false;
        self.outdated = None;
        self.map_error = None;
        self.between.has_map = true;
        let topology = topology.renumbered(&self.topology);
        let exposed = self.exposed(&topology);
        let change = topology.since(&self.topology);
        self.step(Transition::Remapped(change.into()), now);
        self.topology = topology.into();
        self.ready = None;
        // What was seen was seen of the old ring.
        self.newest = None;
        if let Some(keyspace) = exposed {
            self.stop(StopCause::Exposed(keyspace), now);
        }
        self.propose();
    }

    pub(super) fn map_failed(&mut self, why: String) {
        self.reading_map = false;
        self.outdated = Some(unread(&why));
        self.map_error = Some(why);
    }

    /// Why this map isn't of the job's cluster, if so: another may have the addresses of its nodes
    /// by now. None of them has left their cluster because of that.
    fn foreign(&self, topology: &Topology) -> Option<String> {
        let (own, shown) = (&self.topology.cluster, &topology.cluster);
        if own != shown {
            return Some(format!("it is of the cluster {shown}, not of {own}"));
        }
        let host_ids = |topology: &Topology| -> BTreeSet<HostId> {
            topology.nodes.iter().filter_map(|node| node.host_id.clone()).collect()
        };
        let own = host_ids(&self.topology);
        let strange = !own.is_empty() && own.is_disjoint(&host_ids(topology));
        strange.then(|| "none of its nodes is one of this job's: it is another cluster's".into())
    }

    /// A keyspace that bears no node out in any order and did before this map, if there is one and
    /// nobody has accepted it: whoever was told of the others hasn't been told of it.
    fn exposed(&self, topology: &Topology) -> Option<String> {
        // Also a stage that is still to come needs the person's word.
        let mut policy = self.policy.clone();
        for place in self.state.stages.len()..policy.stages.len() {
            if !policy.guards() {
                policy.enter(place);
            }
        }
        if !policy.guards() {
            return None;
        }
        let of = |topology: &Topology| -> BTreeSet<(String, String)> {
            let guard = Guard::new(topology, &policy);
            let costly = guard.bears_none().into_iter().filter(|(family, _)| !family.accepted);
            costly
                .flat_map(|(family, _)| {
                    let place = family.data_center.as_ref().map(ToString::to_string);
                    let place = place.unwrap_or_default();
                    let pair = move |name: &KeyspaceName| (name.to_string(), place.clone());
                    family.keyspaces.iter().map(pair).collect::<Vec<_>>()
                })
                .collect()
        };
        let (before, now) = (of(&self.topology), of(topology));
        now.difference(&before).next().map(|(keyspace, _)| keyspace.clone())
    }

    /// Nodes that the map hasn't any more, once a round agrees with it: they aren't waited for. But
    /// one that this job took down, and whose Cassandra began as another node, hasn't left.
    fn leave_gone(&mut self, now: u64) {
        let left: Vec<NodeId> = self
            .topology
            .gone
            .iter()
            .copied()
            .filter(|id| {
                let run = self.state.nodes.get(id);
                run.is_some_and(|run| match run.out {
                    true => run.phase != Phase::Running && self.topology.in_place_of(*id).is_none(),
                    false => run.phase == Phase::Waiting,
                })
            })
            .collect();
        for node in left {
            self.watched.remove(&node);
            self.step(Transition::LeftCluster { node }, now);
        }
    }

    /// Asks the strategy's component, if there is one; once at a time.
    pub(super) fn propose(&mut self) {
        let is_between = self.state.has_stages && !self.state.has_open_nodes();
        if self.policy.strategy != Strategy::Component || is_between {
            return;
        }
        self.propose_again = self.proposing;
        if !self.proposing {
            self.proposing = true;
            self.effects.push_back(Effect::Propose);
        }
    }

    /// Asks again after a node has ended or is back, where the component wants that.
    pub(super) fn propose_if_dynamic(&mut self) {
        if self.policy.strategy_is_dynamic {
            self.propose();
        }
    }

    pub(super) fn proposal(&mut self, answer: Result<Vec<Group>, String>, now: u64) {
        self.proposing = false;
        match answer {
            Ok(groups) => {
                let phase = |id: NodeId| self.state.nodes.get(&id).map(|run| run.phase);
                let proposed = Proposed::checked(groups, &self.topology, phase);
                self.step(Transition::Proposed(proposed), now);
                if self.propose_again {
                    self.propose();
                }
            }
            Err(why) => self.stop(StopCause::Strategy(why.to_string()), now),
        }
    }

    /// Stops where the strategy's component asks for a pause after a group that has ended.
    pub(super) fn pause_between_groups(&mut self, now: u64) {
        let Some(proposed) = &self.state.proposed else { return };
        let open = |id: &NodeId| {
            let phase = self.state.nodes.get(id).map(|run| run.phase);
            matches!(phase, Some(Phase::Waiting | Phase::Running | Phase::Confirming))
        };
        let left = self.state.nodes.values().any(|run| run.phase == Phase::Waiting);
        if self.state.pauses_first && left && self.active().next().is_none() {
            self.stop(StopCause::GroupDone(1), now);
            return;
        }
        let ended = |group: &Group| !group.nodes.iter().any(open);
        let before = proposed.groups.iter().take_while(|group| ended(group)).count();
        let pause = proposed.groups[..before].iter().rposition(|group| group.pause_after);
        if let Some(place) = pause.filter(|place| left && *place + 1 == before) {
            self.stop(StopCause::GroupDone(place as u32 + 1), now);
        }
    }
}

/// Observers that show different rings: who says what of the first member in question.
fn differ(found: Vec<Dispute>, address: Address) -> Reason {
    let more = found.len().saturating_sub(1) as u32;
    match found.into_iter().next() {
        Some(dispute) => Reason::ViewsDiffer { dispute: Box::new(dispute), more },
        None => Reason::NewMap(format!("observers show {address} differently")),
    }
}

fn unread(why: &str) -> Reason {
    Reason::NewMap(format!("it can't be read: {why}"))
}
