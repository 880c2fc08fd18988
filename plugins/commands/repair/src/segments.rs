//! What one node has to repair.
use crate::{options::Scope, tokens::Span};
use quorate_lifecycle::Release;
use quorate_sdk::{Failure, Keyspace, NodeFacts, Range, Replicas};
use std::{collections::BTreeSet, rc::Rc};

/// Cassandra's own keyspaces, which are too small to be worth cutting their ranges.
const SMALL: [&str; 2] = ["system_auth", "system_distributed"];

/// The tokens of a segment.
#[derive(Clone)]
pub(crate) enum Extent {
    /// A range, or a part of one.
    Subrange(Span),
    /// All primary ranges of the node, by `-pr`.
    Primary,
    /// All primary ranges of the node, each by its tokens. Before 4.0 a full repair with `-pr`
    /// marks the data as repaired; one with explicit ranges doesn't.
    Listed(Vec<Span>),
}

/// The work of one `nodetool repair`.
#[derive(Clone)]
pub(crate) struct Segment {
    pub(crate) keyspace: String,
    pub(crate) extent: Extent,
    pub(crate) replicas: Rc<[String]>,
}

impl Segment {
    /// What follows `nodetool repair`.
    pub(crate) fn words(&self, scope: &Scope, options: Vec<String>) -> Vec<String> {
        let what = match &self.extent {
            Extent::Subrange(span) => range_options(std::slice::from_ref(span)),
            Extent::Listed(spans) => range_options(spans),
            Extent::Primary if scope.incremental => vec!["-pr".into()],
            Extent::Primary => vec!["-full".into(), "-pr".into()],
        };
        [what, options, vec![self.keyspace.clone()], scope.table.clone()].concat()
    }

    /// Both halves, where the segment can be cut.
    pub(crate) fn halves(&self) -> Option<[Self; 2]> {
        let Extent::Subrange(span) = &self.extent else { return None };
        let halves: [Span; 2] = span.cut(2).try_into().ok()?;
        Some(halves.map(|half| Self { extent: Extent::Subrange(half), ..self.clone() }))
    }
}

/// nodetool sends `START:END` to the server, which reads a list `A:B,C:D`. So the value of `-et`
/// can carry further ranges.
fn range_options(spans: &[Span]) -> Vec<String> {
    let list: Vec<_> = spans.iter().map(|span| format!("{}:{}", span.start, span.end)).collect();
    let list = list.join(",");
    let (start, rest) = list.split_once(':').unwrap_or_default();
    ["-full", "-st", start, "-et", rest].map(String::from).into()
}

/// The current node's segments, keyspace by keyspace.
pub(crate) fn of_node(
    host: &impl Replicas,
    node: &NodeFacts,
    keyspaces: &[Keyspace],
    scope: &Scope,
) -> Result<Vec<Segment>, Failure> {
    let (mut all, mut count) = (Vec::new(), 0);
    let is_modern = Release::of(node).is_ok_and(|release| release.has_safe_incremental_repair());
    let lists_ranges = scope.whole && !is_modern;
    for keyspace in chosen(keyspaces, &scope.keyspace_name)? {
        let segments = of_keyspace(keyspace, &host.ranges(keyspace)?, scope, lists_ranges);
        count += segments.len();
        if count <= scope.max_segments as usize {
            all.extend(segments);
        }
    }
    if count > all.len() {
        // A good try is one action; a bad one is three, and as many lines.
        let limit = 10_000 + count * 4;
        let message = format!(
            "the node has {count} segments, and would reach the limits of a run half-way: \
             name fewer keyspaces, or add --max-segments {count} --plugin-limit actions={limit} \
             --plugin-limit log-lines={limit}"
        );
        return Err(Failure::new("refused", message));
    }
    Ok(all)
}

fn chosen<'a>(all: &'a [Keyspace], named: &'a [String]) -> Result<BTreeSet<&'a str>, Failure> {
    let replicated = all.iter().filter(|it| it.replicas > 1).map(|it| it.name.as_str());
    if named.is_empty() {
        return Ok(replicated.filter(|name| *name != "system_traces").collect());
    }
    let replicated: Vec<_> = replicated.collect();
    match named.iter().find(|name| !replicated.contains(&name.as_str())) {
        Some(name) => Err(Failure::usage(format!(
            "{name} isn't among the keyspaces that have several replicas ({})",
            replicated.join(", ")
        ))),
        None => Ok(named.iter().map(String::as_str).collect()),
    }
}

/// Ranges are never joined: Cassandra refuses a subrange that crosses a token of the ring.
fn of_keyspace(
    keyspace: &str,
    ranges: &[Range],
    scope: &Scope,
    lists_ranges: bool,
) -> Vec<Segment> {
    let ranges = ranges.iter().filter(|range| range.replicas.len() > 1);
    let segment = |extent, replicas| Segment { keyspace: keyspace.into(), extent, replicas };
    let span = |range: &Range| Span { start: range.start.clone(), end: range.end.clone() };
    if scope.whole || scope.incremental {
        let extent = match lists_ranges {
            true => Extent::Listed(ranges.clone().map(span).collect()),
            false => Extent::Primary,
        };
        let all: BTreeSet<_> = ranges.flat_map(|range| range.replicas.clone()).collect();
        return Vec::from_iter(
            (!all.is_empty()).then(|| segment(extent, all.into_iter().collect())),
        );
    }
    let total: f64 = ranges.clone().map(|range| span(range).width()).sum();
    let wanted = if SMALL.contains(&keyspace) { 1 } else { scope.segments };
    let mut segments = Vec::new();
    for range in ranges {
        let (span, replicas) = (span(range), Rc::<[String]>::from(range.replicas.as_slice()));
        let pieces = span.cut((span.width() / total * f64::from(wanted)).round() as u32);
        segments.extend(
            pieces.into_iter().map(|it| segment(Extent::Subrange(it), Rc::clone(&replicas))),
        );
    }
    segments
}
