//! Gates: the conditions that confirm a node, checked against one round.
//!
//! To add a gate, add a variant of [`Gate`] and its match arms below: which queries it needs, when
//! it holds, and which outcomes waive it. Flags, manifests, journals and rounds follow from these.
use crate::{GateFailure, Gauge, GaugeExcess, Outcome, Round, SubjectState, parse_duration_units};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
};
use core::{fmt, str::FromStr};
use quorate_ring::{NodeId, NodeStatus};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A condition that a node has to fulfil before it is confirmed. It is parsed (`--gate`), declared
/// by commands and journalled as its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gate {
    /// Every observer shows it as `UN`.
    Up,
    /// It accepts CQL clients.
    Serving,
    /// It shows as `UN` itself and every node that all observers show as `UN`.
    SeesOthers,
    /// The schema has settled.
    Schema,
    /// No range is streamed to it or from it.
    Streams,
    /// The Cassandra process is another one than before the command.
    NewProcess,
    /// Each release has one schema version, however many there were before the job.
    SchemaAgreed,
    /// A gauge of the node is below this limit.
    Below(Gauge, u64),
}

/// A query that a round sends to a waiting node or to an observer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RoundQuery {
    /// To the observers: their views of the ring.
    Views,
    /// To the node: its gossip generation.
    Info,
    /// To the node: whether it serves clients. A node that does not gets no further queries.
    Serving,
    /// To the node: its view of the ring.
    OwnView,
    /// To one observer: the schema versions.
    Schema,
    /// To the node: the ranges streamed to or from it.
    Streams,
}

/// The error for an unknown gate name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "unknown health check {name}; use new-process, schema-agreed, no-repair, no-streams, \
     pending-compactions<N, hints<N or latency<Nms, with N above 0, or the name of your own"
)]
pub struct UnknownGate {
    /// The requested name.
    pub name: String,
}

impl Gate {
    /// The gates that apply to every node, in the order in which they are checked.
    pub const ALWAYS: [Self; 5] =
        [Self::Up, Self::Serving, Self::SeesOthers, Self::Schema, Self::Streams];

    /// One gate of each kind that the operator (`--gate`) or a command can add.
    pub const OPTIONAL: [Self; 7] = [
        Self::NewProcess,
        Self::SchemaAgreed,
        Self::Below(Gauge::Repairs, 1),
        Self::Below(Gauge::Streams, 1),
        Self::Below(Gauge::Compactions, 1),
        Self::Below(Gauge::Hints, 1),
        Self::Below(Gauge::Latency, 1),
    ];

    /// The gate's name without a limit, as `--no-gate` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Serving => "serving",
            Self::SeesOthers => "sees-others",
            Self::Schema => "schema",
            Self::Streams => "streams",
            Self::NewProcess => "new-process",
            Self::SchemaAgreed => "schema-agreed",
            Self::Below(gauge, _) => gauge.gate_name(),
        }
    }

    /// Returns the queries that a round needs for this gate, apart from its gauge.
    pub fn queries(self) -> &'static [RoundQuery] {
        match self {
            Self::Up => &[RoundQuery::Views],
            Self::Serving => &[RoundQuery::Serving],
            Self::NewProcess => &[RoundQuery::Info],
            Self::SeesOthers => &[RoundQuery::Views, RoundQuery::OwnView],
            Self::Schema | Self::SchemaAgreed => &[RoundQuery::Schema],
            Self::Streams => &[RoundQuery::Streams],
            Self::Below(..) => &[],
        }
    }

    /// The gauge that the gate limits, and the limit.
    pub fn limit(self) -> Option<(Gauge, u64)> {
        if let Self::Below(gauge, limit) = self { Some((gauge, limit)) } else { None }
    }

    /// Returns `true` if the gate is assumed to keep holding after a round while the liveness
    /// monitor does not suspect the node. A gauge can change without any liveness signal.
    pub(crate) fn lasts_between_rounds(self) -> bool {
        self.limit().is_none()
    }

    /// Returns the shortest stable time for which the gate is meaningful. Cassandra shows the
    /// newest hints file only once it delivers that file, and checks every 10 s for nodes that are
    /// back.
    pub fn min_stable_ms(self) -> u64 {
        if matches!(self, Self::Below(Gauge::Hints, _)) { 12_000 } else { 0 }
    }

    /// Whether the node's gossip generation must be known before its command.
    pub fn needs_generation(self) -> bool {
        self == Self::NewProcess
    }

    /// Returns `true` if a node whose command had this outcome is confirmed without the gate.
    pub fn is_waived_by(self, outcome: Option<&Outcome>) -> bool {
        // Nothing to do, or failed, perhaps before it stopped anything: the old process may stay.
        self == Self::NewProcess
            && matches!(outcome, Some(Outcome::Skipped(_) | Outcome::Failed { .. }))
    }

    /// Checks the gate.
    ///
    /// # Errors
    /// The reason why it does not hold.
    fn check(self, context: &GateContext<'_>) -> Result<(), GateFailure> {
        let GateContext { round, node, .. } = *context;
        match self {
            Self::Up => match round.worst_observed_status(node) {
                Some((observer, status)) => Err(GateFailure::NotUp { observer, status }),
                None => Ok(()),
            },
            Self::Serving => match round.subject_state(node)?.serving {
                true => Ok(()),
                false => Err(GateFailure::NotServing),
            },
            Self::SeesOthers => context.check_sees_others(),
            Self::Schema => context.check_schema_settled(context.schema_before),
            Self::SchemaAgreed => context.check_schema_settled(&BTreeMap::new()),
            Self::Below(gauge, limit) => {
                let value = round.measured.get(&(node, gauge)).ok_or(GateFailure::NotQueried)?;
                GaugeExcess::check(gauge, limit, value)
                    .map(GateFailure::GaugeExceeded)
                    .map_or(Ok(()), Err)
            }
            Self::Streams => match round.subject_state(node)?.streams.first() {
                Some(stream) => Err(GateFailure::Streaming(stream.clone())),
                None => Ok(()),
            },
            // After `enablegossip`, nodetool reports a higher generation than CQL does, so the
            // baseline never comes from CQL. JMX reports the same as nodetool.
            Self::NewProcess => {
                match context.generation >= Some(round.subject_state(node)?.generation) {
                    true => Err(GateFailure::SameProcess),
                    false => Ok(()),
                }
            }
        }
    }
}

/// The name used by `--gate`, manifests and journals.
impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.limit() {
            Some((gauge, limit)) => f.write_str(&gauge.gate_text(limit)),
            None => f.write_str(self.name()),
        }
    }
}

impl FromStr for Gate {
    type Err = UnknownGate;

    fn from_str(text: &str) -> Result<Self, UnknownGate> {
        parse(text).ok_or_else(|| UnknownGate { name: text.into() })
    }
}

fn parse(text: &str) -> Option<Gate> {
    let (name, limit) = text.split_once('<').map_or((text, None), |(a, b)| (a, Some(b)));
    let gate = Gate::ALWAYS.into_iter().chain(Gate::OPTIONAL).find(|gate| gate.name() == name)?;
    let number = |digits: &str| digits.parse::<u32>().ok().filter(|n| *n > 0).map(u64::from);
    let Some((gauge, _)) = gate.limit() else { return limit.is_none().then_some(gate) };
    let limit = match gauge {
        Gauge::Repairs | Gauge::Streams => limit.is_none().then_some(1)?,
        Gauge::Compactions | Gauge::Hints => number(limit?)?,
        Gauge::Latency => parse_duration_units(limit?).filter(|ms| *ms > 0)?,
    };
    Some(Gate::Below(gauge, limit))
}

impl Serialize for Gate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Gate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

/// Reads the optional gates of a policy: their names, or, in older journals,
/// `{"new-process": true}`.
pub(crate) fn deserialize_gates<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<BTreeSet<Gate>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum StoredGates {
        Names(BTreeSet<Gate>),
        Switches(BTreeMap<String, bool>),
    }
    match StoredGates::deserialize(from)? {
        StoredGates::Names(gates) => Ok(gates),
        StoredGates::Switches(switches) => {
            let on = switches.iter().filter(|(_, on)| **on).map(|(name, _)| name.parse());
            on.collect::<Result<_, _>>().map_err(serde::de::Error::custom)
        }
    }
}

/// Checks that `node` shows as `UN` every peer that all observers show as `UN`, except those in
/// `out`.
///
/// # Errors
/// The first peer that it does not show as `UN`.
pub(crate) fn check_sees_peers(
    round: &Round,
    node: NodeId,
    own: &SubjectState,
    out: &BTreeSet<NodeId>,
) -> Result<(), GateFailure> {
    let sees = |other: NodeId| own.statuses.get(&other).copied();
    let others = round.views.first().into_iter().flat_map(|view| view.statuses.iter());
    let unseen = others.filter(|(other, _)| !sees(*other).is_some_and(NodeStatus::is_up_normal));
    for (other, _) in unseen.filter(|(other, _)| *other != node && !out.contains(other)) {
        let shown = round.views.iter().all(|view| {
            view.observer == other
                || view.statuses.get(&other).copied().is_some_and(NodeStatus::is_up_normal)
        });
        if shown {
            return Err(GateFailure::PeerNotSeen { other, status: sees(other) });
        }
    }
    Ok(())
}

/// The data against which a node's gates are checked.
struct GateContext<'a> {
    round: &'a Round,
    node: NodeId,
    ring_size: usize,
    out: &'a BTreeSet<NodeId>,
    generation: Option<u64>,
    schema_before: &'a BTreeMap<String, usize>,
}

impl GateContext<'_> {
    fn check_sees_others(&self) -> Result<(), GateFailure> {
        let (round, node, own) = (self.round, self.node, self.round.subject_state(self.node)?);
        // A node that has just started may list only itself, so its own view cannot count peers.
        if self.ring_size > 1 && round.views.iter().all(|view| view.observer == node) {
            return Err(GateFailure::NoRound("no other node could be polled".into()));
        }
        let itself = own.statuses.get(&node).copied();
        if !itself.is_some_and(NodeStatus::is_up_normal) {
            return Err(GateFailure::NotUp { observer: node, status: itself });
        }
        check_sees_peers(round, node, own, self.out)
    }

    fn check_schema_settled(&self, before: &BTreeMap<String, usize>) -> Result<(), GateFailure> {
        let missing =
            || self.round.schema_error.clone().map_or(GateFailure::NoSchema, GateFailure::NoRound);
        let reported = self.round.schema.as_ref().filter(|schema| !schema.versions.is_empty());
        let schema = reported.ok_or_else(missing)?;
        if schema.versions.len() <= 1 {
            return Ok(());
        }
        let before = |release: &str| before.get(release).copied().unwrap_or(0).max(1);
        let mut counts = schema.versions_per_release().into_iter();
        match counts.find(|(release, count)| *count > before(release)) {
            Some((release, versions)) => {
                Err(GateFailure::SchemaVersions { release, versions: versions as u32 })
            }
            None => Ok(()),
        }
    }
}

/// Checks `gates` in order.
///
/// `ring_size` is the number of nodes in the job's topology. `out` holds the nodes that the job
/// itself has out; the node need not see those. `generation` is the node's gossip generation before
/// the command, if it was up. `schema_before` holds the number of schema versions per release
/// before the job.
///
/// # Errors
/// The first gate that does not hold.
pub fn check_gates(
    round: &Round,
    node: NodeId,
    ring_size: usize,
    out: &BTreeSet<NodeId>,
    gates: impl IntoIterator<Item = Gate>,
    generation: Option<u64>,
    schema_before: &BTreeMap<String, usize>,
) -> Result<(), GateFailure> {
    let context = GateContext { round, node, ring_size, out, generation, schema_before };
    gates.into_iter().try_for_each(|gate| gate.check(&context))
}
