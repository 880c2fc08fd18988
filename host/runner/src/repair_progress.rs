//! Keeps what the runs of a job have repaired, and computes what each of them has left.
//!
//! A node's work is its primary ranges at the start of the stage. If it no longer holds a piece of
//! them, the first unfinished replica takes that piece over. Without one, the piece is stranded,
//! and is reported so that a run can fail. In a stage with `all_ranges`, a node's work is simply
//! all that it holds now.
mod ledger;
mod range_owners;
#[cfg(test)]
mod tests;

use ledger::{RepairLedger, parse_spans};
use quorate_contract::{Range, RemainingRanges, RepairQuery, RepairedRanges, RingState};
use quorate_ports::{CallError, NodeHost};
use quorate_ring::{NodeId, Replication, Topology};
use range_owners::{Piece, RangeOwners, StageRings};
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

/// The nodes of the present stage. `true` marks one that is running or waiting to run.
pub type StageNodes = BTreeMap<NodeId, bool>;

/// The repairs of one job, and the rings that they refer to.
pub struct RepairProgress {
    ledger: RepairLedger,
    /// The topology at the start of the present stage.
    first: Arc<Topology>,
    current: Arc<Topology>,
    /// The present stage's `all_ranges`.
    all_ranges: bool,
    /// The number of nodes at the job's creation.
    founders: usize,
    ring_id: Option<String>,
    owners: BTreeMap<(Replication, Option<String>), RangeOwners>,
    /// Per keyspace, the nodes whose last answer had no work. They may not ask again.
    idle: BTreeMap<String, BTreeSet<NodeId>>,
}

/// Returns a value that changes with everything that places replicas.
pub(crate) fn ring_id(topology: &Topology) -> String {
    let mut hasher = DefaultHasher::new();
    topology.ring.owned().hash(&mut hasher);
    let members = topology.ids().map(|id| (id, topology.node(id)));
    let members: Vec<_> =
        members.map(|(id, it)| (id, &it.data_center, &it.rack, it.status.mode)).collect();
    let keyspaces: BTreeMap<_, _> =
        topology.keyspaces.iter().map(|it| (&it.name, &it.replication)).collect();
    format!("{members:?}{keyspaces:?}").hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

impl RepairProgress {
    /// Creates the state of a job without repairs. It was created with the first `founders` nodes.
    pub fn new(topology: Arc<Topology>, founders: usize) -> Self {
        Self {
            ledger: RepairLedger::default(),
            founders,
            first: topology.clone(),
            current: topology,
            all_ranges: false,
            ring_id: None,
            owners: BTreeMap::new(),
            idle: BTreeMap::new(),
        }
    }

    /// Sets the topology from which the nodes of a new stage get their work.
    pub(crate) fn begin_stage(&mut self, first: Arc<Topology>) {
        self.first = first;
        self.owners.clear();
        self.idle.clear();
    }

    /// Sets whether a node's work is all ranges that it holds, or only its primary ranges.
    pub fn set_all_ranges(&mut self, all_ranges: bool) {
        self.all_ranges = all_ranges;
    }

    pub(crate) fn set_topology(&mut self, current: Arc<Topology>) {
        (self.current, self.ring_id) = (current, None);
        self.owners.clear();
    }

    /// Returns the state of the ring for this node.
    pub fn ring(&mut self, node: NodeId) -> RingState {
        let id = self.ring_id.get_or_insert_with(|| ring_id(&self.current)).clone();
        RingState { id, has_left: self.current.gone.contains(&node) }
    }

    /// Checks a record before it is journalled.
    ///
    /// # Errors
    /// It names an unknown keyspace or data center, has no valid ranges, or begins after `now_ms`.
    pub fn check(&self, repaired: &RepairedRanges, now_ms: u64) -> Result<(), CallError> {
        /// Allows for a clock that was set back during the repair.
        const SLACK_MS: u64 = 3_600_000;
        self.replication(&repaired.keyspace, repaired.data_center.as_deref())?;
        let why = match parse_spans(self.current.partitioner, repaired) {
            Err(why) => why,
            Ok(spans) if spans.is_empty() => "it has no ranges".into(),
            Ok(_) if repaired.began_ms > now_ms + SLACK_MS => "it begins in the future".into(),
            Ok(_) => return Ok(()),
        };
        Err(CallError::Invalid(format!("cannot add the repair: {why}")))
    }

    /// Adds a journalled record. One with invalid ranges covers nothing.
    pub fn add(&mut self, repaired: RepairedRanges) {
        let spans = parse_spans(self.current.partitioner, &repaired).unwrap_or_default();
        self.ledger.add(repaired, &spans);
    }

    fn replication(&self, keyspace: &str, center: Option<&str>) -> Result<Replication, CallError> {
        let centers = self.current.data_centers();
        if let Some(name) = center.filter(|name| centers.iter().all(|it| it.as_str() != *name)) {
            return Err(CallError::Invalid(format!("the ring has no data center {name:?}")));
        }
        let known = self.current.keyspaces.iter().find(|it| it.name.as_str() == keyspace);
        let follows_ring = |it: &&Replication| {
            matches!(it, Replication::Simple(_) | Replication::NetworkTopology(_))
        };
        known.map(|it| &it.replication).filter(follows_ring).cloned().ok_or_else(|| {
            CallError::Invalid(format!("no token ranges are known for keyspace {keyspace:?}"))
        })
    }

    /// Returns what `node` has left. `hosts` supplies the names of the nodes.
    ///
    /// # Errors
    /// The keyspace or data center is unknown, or one of the node's ranges is moving.
    pub fn remaining(
        &mut self,
        node: NodeId,
        query: &RepairQuery,
        stage: &StageNodes,
        hosts: &[NodeHost],
    ) -> Result<RemainingRanges, CallError> {
        let replication = self.replication(&query.keyspace, query.data_center.as_deref())?;
        let rings =
            StageRings { first: &self.first, current: &self.current, founders: self.founders };
        let owners = (self.owners.entry((replication, query.data_center.clone())))
            .or_insert_with_key(|(placed, center)| {
                RangeOwners::new(&rings, placed, center.as_deref())
            });
        let idle = self.idle.entry(query.keyspace.clone()).or_default();
        let will_ask =
            |id: NodeId| id == node || stage.get(&id) == Some(&true) && !idle.contains(&id);
        let (subtract, key) =
            (self.ledger.subtraction(query), |id: &NodeId| &hosts[id.index()].key.0);
        let left = |piece: &Piece| -> Vec<Range> {
            let range = |(start, end): (_, _)| Range {
                start: format!("{start}"),
                end: format!("{end}"),
                replicas: piece.replicas.iter().map(key).cloned().collect(),
            };
            subtract(&piece.start, &piece.end).into_iter().map(range).collect()
        };
        let (mut answer, mut retry) = (RemainingRanges::default(), BTreeSet::new());
        let mut own: Vec<&Piece> = match self.all_ranges {
            true => owners.held_by(node).collect(),
            false => owners.kept_by(node).collect(),
        };
        for piece in
            owners.moved().filter(|piece| !self.all_ranges && stage.contains_key(&piece.owner))
        {
            match piece.replicas.iter().find(|id| will_ask(**id)) {
                Some(heir) => own.extend((*heir == node).then_some(piece)),
                // The owner reports its own pieces if it can.
                None if piece.owner != node && will_ask(piece.owner) => {}
                None => {
                    let ranges = left(piece);
                    let finished = piece.replicas.iter().find(|id| stage.contains_key(id));
                    retry.extend(finished.filter(|_| !ranges.is_empty()));
                    answer.stranded.extend(ranges);
                }
            }
        }
        let replica_set = |piece: &Piece| BTreeSet::from_iter(piece.replicas.iter().copied());
        let mut sets = BTreeSet::new();
        for piece in own {
            let ranges = left(piece);
            if let Some(coming) = piece.pending.filter(|_| !ranges.is_empty()) {
                let message =
                    format!("ranges of {} are moving to {}", query.keyspace, key(&coming));
                return Err(CallError::Other { code: "pending".into(), message });
            }
            let shares = query.shared && !self.all_ranges;
            sets.extend((shares && !ranges.is_empty()).then(|| replica_set(piece)));
            answer.ranges.extend(ranges);
        }
        let neighbours: BTreeSet<NodeId> = sets.iter().flatten().copied().collect();
        let others = neighbours.into_iter().filter(|id| *id != node && will_ask(*id));
        let shared = others.flat_map(|id| owners.kept_by(id));
        let shared = shared.filter(|it| it.pending.is_none() && sets.contains(&replica_set(it)));
        answer.shared = shared.flat_map(left).collect();
        answer.retry = retry.into_iter().map(key).cloned().collect();
        match answer.ranges.is_empty() {
            true => idle.insert(node),
            false => idle.remove(&node),
        };
        Ok(answer)
    }
}
