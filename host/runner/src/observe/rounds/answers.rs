//! The answers of the nodes during one round, as they arrive.
use super::member_matching::NodesByAddress;
use quorate_ports::{ClusterError, OwnState, SchemaReport};
use quorate_ring::Address;
use quorate_ring::{Liveness, NodeId};
use quorate_schedule::{Gauge, Measurements, RingView, SubjectReport, SubjectState};
use std::{collections::BTreeMap, sync::Arc};

pub(super) type OwnStateResult = Result<OwnState, ClusterError>;

/// The error for a node that a round did not wait for.
pub(super) const LATE_MESSAGE: &str = "no answer in time (limit: 10 s after the other nodes, or 3 \
    s if the job is waiting to begin work on a node); check why its nodetool is slow";

pub(super) enum RoundAnswer {
    View(Result<(RingView, Arc<NodesByAddress>), ClusterError>),
    Schema(Result<Option<(NodeId, SchemaReport)>, ClusterError>),
    OwnState(NodeId, OwnStateResult),
    OwnView(NodeId, Result<RingView, ClusterError>),
    Streams(NodeId, Result<Vec<String>, ClusterError>),
    Generation(NodeId, Result<Option<u64>, ClusterError>),
    Gossip(Result<Vec<(Address, u64)>, ClusterError>),
    Measured(NodeId, Gauge, Result<u64, ClusterError>),
}

/// The answers that a round has received.
#[derive(Default)]
pub(super) struct RoundAnswers {
    pub(super) views: Vec<RingView>,
    /// The addresses at which each observer shows the nodes.
    pub(super) addresses: BTreeMap<NodeId, Arc<NodesByAddress>>,
    pub(super) schema: Option<(NodeId, SchemaReport)>,
    pub(super) schema_error: Option<String>,
    /// The query for the schema versions has succeeded or failed.
    pub(super) schema_answered: bool,
    /// The subjects' own states.
    pub(super) own: BTreeMap<NodeId, Result<OwnState, String>>,
    /// The subjects' views of the ring.
    pub(super) own_views: BTreeMap<NodeId, Result<RingView, String>>,
    pub(super) streams: BTreeMap<NodeId, Result<Vec<String>, String>>,
    pub(super) generations: BTreeMap<NodeId, Result<Option<u64>, String>>,
    /// The generations in one observer's gossip.
    pub(super) gossip: Vec<(Address, u64)>,
    pub(super) measured: Measurements,
    pub(super) failures: Vec<String>,
    /// A node's query failed, and not because its Cassandra is starting.
    pub(super) has_lasting_failure: bool,
    /// When each view came.
    pub(super) view_times: Vec<u64>,
}

impl RoundAnswers {
    pub(super) fn add(&mut self, answer: RoundAnswer, now: u64) {
        let describe = |error: ClusterError| error.waiting_text();
        self.schema_answered |= matches!(answer, RoundAnswer::Schema(_));
        match answer {
            RoundAnswer::View(Ok((view, places))) => {
                self.addresses.insert(view.observer, places);
                self.views.push(view);
                self.view_times.push(now);
            }
            RoundAnswer::Schema(Ok(schema)) => self.schema = schema,
            RoundAnswer::Schema(Err(error)) => self.schema_error = Some(describe(error)),
            RoundAnswer::View(Err(error)) => self.failures.push(describe(error)),
            RoundAnswer::OwnState(node, answer) => {
                self.has_lasting_failure |=
                    answer.as_ref().is_err_and(|error| !error.is_transient());
                self.own.insert(node, answer.map_err(describe));
            }
            RoundAnswer::OwnView(node, answer) => {
                self.own_views.insert(node, answer.map_err(describe));
            }
            RoundAnswer::Streams(node, answer) => {
                self.streams.insert(node, answer.map_err(describe));
            }
            RoundAnswer::Measured(node, gauge, answer) => {
                self.measured.insert((node, gauge), answer.map_err(describe));
            }
            RoundAnswer::Gossip(Ok(generations)) => self.gossip = generations,
            // Another observer is asked next time, and the views still show a node that is down.
            RoundAnswer::Gossip(Err(_)) => tracing::warn!("cannot read the nodes' generations"),
            RoundAnswer::Generation(node, answer) => {
                self.generations.insert(node, answer.map_err(describe));
            }
        }
    }

    /// Returns `true` if a subject reports that it serves clients.
    pub(super) fn serves(&self, node: NodeId) -> bool {
        matches!(self.own.get(&node), Some(Ok(own)) if own.serving)
    }

    /// Returns `true` if the node sent no view, and all views show it as down. That may be the view
    /// of a minority, so it explains a failed round and must permit nothing.
    pub(super) fn is_down(&self, node: NodeId) -> bool {
        let shows_down = |view: &RingView| {
            view.observer != node
                && view.statuses.get(&node).is_some_and(|status| status.liveness == Liveness::Down)
        };
        self.all_views().next().is_some() && self.all_views().all(shows_down)
    }

    /// Returns `true` if no view lists the node. That takes two views, because a node that has just
    /// started knows only a part of the ring.
    pub(super) fn has_left(&self, node: NodeId) -> bool {
        let omits = |view: &RingView| view.observer != node && view.statuses.get(&node).is_none();
        self.all_views().count() >= 2 && self.all_views().all(omits)
    }

    fn all_views(&self) -> impl Iterator<Item = &RingView> {
        self.views.iter().chain(self.own_views.values().flatten())
    }

    /// Returns `true` if some of a subject's own answers are missing.
    pub(super) fn is_incomplete(&self, node: NodeId) -> bool {
        let rest = self.own_views.contains_key(&node) && self.streams.contains_key(&node);
        !self.own.contains_key(&node) || self.serves(node) && !rest
    }

    /// Removes a subject's answers and combines them. `lost` is the error of a failed search for
    /// the node.
    pub(super) fn own(&mut self, node: NodeId, lost: Option<String>) -> SubjectReport {
        let (late, serves) = (self.is_incomplete(node), self.serves(node));
        let (own, view, streams) =
            (self.own.remove(&node), self.own_views.remove(&node), self.streams.remove(&node));
        let own = own.or_else(|| lost.map(Err));
        let state = or_late(own).and_then(|own| {
            // A node that does not serve yet was not asked for more, or its other answers are void.
            let ((statuses, shape), streams) = match serves {
                true => (or_late(view).map(|view| (view.statuses, view.shape))?, or_late(streams)?),
                false => Default::default(),
            };
            Ok(SubjectState {
                statuses,
                serving: serves,
                generation: own.generation,
                shape,
                streams,
            })
        });
        SubjectReport { node, state, late }
    }
}

pub(super) fn or_late<T>(answer: Option<Result<T, String>>) -> Result<T, String> {
    answer.unwrap_or_else(|| Err(LATE_MESSAGE.into()))
}
