//! What confirms a node: gates judged over one round.
//!
//! A new gate is a variant of [`Gate`] and its arms below: what has to be asked for it, when it
//! holds, and whose outcome waives it. Flags, manifests, journals and rounds follow from these.
use crate::{Excess, GateFailure, Gauge, Outcome, Round, SelfAnswer};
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
    /// It sees itself, and everybody whom all observers see.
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

/// What a waiting node, or an observer, is asked in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    /// The observers: how the cluster looks to them.
    Views,
    /// The node: its gossip generation.
    Info,
    /// The node: whether it serves. Whoever doesn't serve is asked for nothing else.
    Serving,
    /// The node: how the cluster looks to it.
    OwnView,
    /// An observer: which schema versions there are.
    Schema,
    /// The node: which ranges are streamed to it or from it.
    Streams,
}

/// Not the name of a gate that can be asked for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "there is no gate {name}; there are: new-process, schema-agreed, no-repair, no-streams, \
     pending-compactions<N, hints<N, latency<Nms, with N above 0"
)]
pub struct UnknownGate {
    /// What was asked for.
    pub name: String,
}

impl Gate {
    /// Those that hold for every node, in the order in which they are judged.
    pub const ALWAYS: [Self; 5] =
        [Self::Up, Self::Serving, Self::SeesOthers, Self::Schema, Self::Streams];

    /// One of each kind that a person (`--gate`) or a command asks for.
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
            Self::Below(gauge, _) => gauge.gate(),
        }
    }

    /// What has to be asked in a round to judge it, beside its gauge.
    pub fn asks(self) -> &'static [Question] {
        match self {
            Self::Up => &[Question::Views],
            Self::Serving => &[Question::Serving],
            Self::NewProcess => &[Question::Info],
            Self::SeesOthers => &[Question::Views, Question::OwnView],
            Self::Schema | Self::SchemaAgreed => &[Question::Schema],
            Self::Streams => &[Question::Streams],
            Self::Below(..) => &[],
        }
    }

    /// The gauge that the gate limits, and the limit.
    pub fn limit(self) -> Option<(Gauge, u64)> {
        if let Self::Below(gauge, limit) = self { Some((gauge, limit)) } else { None }
    }

    /// Whether a gate that held in a round is taken to hold on, while the lookout sees no sign
    /// against the node. A gauge moves without any sign.
    pub(crate) fn lasts_between_rounds(self) -> bool {
        self.limit().is_none()
    }

    /// The shortest stable time with which the gate means anything, in milliseconds. Cassandra
    /// shows the newest file of hints only once it delivers the file, and looks every 10 s for
    /// nodes that are back.
    pub fn least_stable_ms(self) -> u64 {
        if matches!(self, Self::Below(Gauge::Hints, _)) { 12_000 } else { 0 }
    }

    /// Whether the node's gossip generation must be known before its command.
    pub fn needs_generation(self) -> bool {
        self == Self::NewProcess
    }

    /// Whether a node whose command ended so is confirmed without it.
    pub fn waived_by(self, outcome: Option<&Outcome>) -> bool {
        // Nothing to do, or failed, perhaps before it stopped anything: the old process may stay.
        self == Self::NewProcess
            && matches!(outcome, Some(Outcome::Skipped(_) | Outcome::Failed { .. }))
    }

    /// Whether it holds.
    ///
    /// # Errors
    /// Why it doesn't.
    fn holds(self, judged: &Judged<'_>) -> Result<(), GateFailure> {
        let Judged { round, node, .. } = *judged;
        match self {
            Self::Up => match round.worst_shown(node) {
                Some((observer, status)) => Err(GateFailure::NotUp { observer, status }),
                None => Ok(()),
            },
            Self::Serving => match round.own(node)?.serving {
                true => Ok(()),
                false => Err(GateFailure::NotServing),
            },
            Self::SeesOthers => judged.sees_others(),
            Self::Schema => judged.schema_settled(judged.schema_before),
            Self::SchemaAgreed => judged.schema_settled(&BTreeMap::new()),
            Self::Below(gauge, limit) => {
                let value = round.measured.get(&(node, gauge)).ok_or(GateFailure::NotAsked)?;
                Excess::of(gauge, limit, value).map(GateFailure::Excess).map_or(Ok(()), Err)
            }
            Self::Streams => match round.own(node)?.streams.first() {
                Some(stream) => Err(GateFailure::Streaming(stream.clone())),
                None => Ok(()),
            },
            // After `enablegossip` nodetool tells a higher generation than CQL does, so the one
            // from before is always nodetool's.
            Self::NewProcess => match judged.generation >= Some(round.own(node)?.generation) {
                true => Err(GateFailure::SameProcess),
                false => Ok(()),
            },
        }
    }
}

/// The name that `--gate`, manifests and journals have.
impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.limit() {
            Some((gauge, limit)) => f.write_str(&gauge.below(limit)),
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
        Gauge::Latency => match limit?.strip_suffix("ms") {
            Some(ms) => number(ms)?,
            None => number(limit?.strip_suffix('s')?)? * 1000,
        },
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
pub(crate) fn read<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeSet<Gate>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Written {
        Names(BTreeSet<Gate>),
        Switches(BTreeMap<String, bool>),
    }
    match Written::deserialize(from)? {
        Written::Names(gates) => Ok(gates),
        Written::Switches(switches) => {
            let on = switches.iter().filter(|(_, on)| **on).map(|(name, _)| name.parse());
            on.collect::<Result<_, _>>().map_err(serde::de::Error::custom)
        }
    }
}

/// Whether a node sees everybody whom all observers see, but for those that are `out`.
///
/// # Errors
/// The first that it doesn't see.
pub(crate) fn sees_the_others(
    round: &Round,
    node: NodeId,
    own: &SelfAnswer,
    out: &BTreeSet<NodeId>,
) -> Result<(), GateFailure> {
    let sees = |other: NodeId| own.statuses.get(&other).copied();
    let others = round.views.first().into_iter().flat_map(|view| view.statuses.keys());
    for other in others.filter(|other| **other != node && !out.contains(other)) {
        let shown = round.views.iter().all(|view| {
            view.observer == *other
                || view.statuses.get(other).copied().is_some_and(NodeStatus::is_up_normal)
        });
        if shown && !sees(*other).is_some_and(NodeStatus::is_up_normal) {
            return Err(GateFailure::Blind { other: *other, status: sees(*other) });
        }
    }
    Ok(())
}

/// What a node's gates are judged over.
struct Judged<'a> {
    round: &'a Round,
    node: NodeId,
    out: &'a BTreeSet<NodeId>,
    generation: Option<u64>,
    schema_before: &'a BTreeMap<String, usize>,
}

impl Judged<'_> {
    fn sees_others(&self) -> Result<(), GateFailure> {
        let (round, node, own) = (self.round, self.node, self.round.own(self.node)?);
        if own.statuses.len() > 1 && round.views.iter().all(|view| view.observer == node) {
            return Err(GateFailure::NoRound("no other node could be asked".into()));
        }
        let itself = own.statuses.get(&node).copied();
        if !itself.is_some_and(NodeStatus::is_up_normal) {
            return Err(GateFailure::NotUp { observer: node, status: itself });
        }
        sees_the_others(round, node, own, self.out)
    }

    fn schema_settled(&self, before: &BTreeMap<String, usize>) -> Result<(), GateFailure> {
        let schema = self.round.schema.as_ref().ok_or(GateFailure::NoSchema)?;
        let before = |release: &str| before.get(release).copied().unwrap_or(0).max(1);
        let mut counts = schema.counts().into_iter();
        match counts.find(|(release, count)| *count > before(release)) {
            Some((release, versions)) => {
                Err(GateFailure::SchemaVersions { release, versions: versions as u32 })
            }
            None => Ok(()),
        }
    }
}

/// Judges `gates` in their order. `out` holds the nodes that
/// the job itself has out: a node needn't see those. `generation` is the node's gossip generation
/// before the command, where it was up. `schema_before` says per release how many schema versions
/// there were before the job.
///
/// # Errors
/// The first gate that doesn't hold.
pub fn judge(
    round: &Round,
    node: NodeId,
    out: &BTreeSet<NodeId>,
    gates: impl IntoIterator<Item = Gate>,
    generation: Option<u64>,
    schema_before: &BTreeMap<String, usize>,
) -> Result<(), GateFailure> {
    let judged = Judged { round, node, out, generation, schema_before };
    gates.into_iter().try_for_each(|gate| gate.holds(&judged))
}
