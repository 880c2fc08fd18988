//! Draws when each node of a job was unavailable.
use super::cluster_nodes::MAX_TILES;
use crate::dashboard::{
    fields::query_string,
    widgets::{Tone, card, clock, empty},
};
use maud::{Markup, html};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_views::{NodePeriods, PeriodKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

/// The unit of the horizontal axis. With a fixed unit, past periods stay the same text as the job
/// grows, and need not be sent again.
const UNIT_MS: u64 = 100;

/// The number of parts into which labels divide the axis.
const AXIS_PARTS: u64 = 4;

pub(super) fn period_style(kind: PeriodKind) -> (Tone, &'static str) {
    match kind {
        PeriodKind::Serving => (Tone::Info, "running"),
        PeriodKind::Unavailable => (Tone::Busy, "unavailable, running"),
        PeriodKind::Verifying => (Tone::Verify, "unavailable, verifying"),
        PeriodKind::Down => (Tone::Bad, "down or not verified"),
    }
}

/// Draws one line for each of these nodes, with a path for each kind of period.
fn lanes(periods: &NodePeriods, nodes: &[NodeId], (start, end): (u64, u64)) -> Markup {
    let (mut paths, x) = (BTreeMap::new(), |at: u64| at.saturating_sub(start) / UNIT_MS);
    for (lane, node) in nodes.iter().enumerate() {
        for period in periods.of(*node) {
            let path: &mut String = paths.entry((period.kind, period.until.is_none())).or_default();
            let width = x(period.until.unwrap_or(end)).saturating_sub(x(period.from)).max(1);
            // Writing to a string cannot fail.
            let _ = write!(path, "M{} {lane}h{width}", x(period.from));
        }
    }
    html! {
        svg viewBox={ "0 -.5 " (x(end).max(1)) " " (nodes.len()) } preserveAspectRatio="none"
            aria-hidden="true" {
            @for ((kind, _), path) in paths { path.(period_style(kind).0) d=(path) {} }
        }
    }
}

/// Renders the timeline up to `end`. A large job has a row for each rack instead of each node.
pub(super) fn render(view: &JobView, periods: &NodePeriods, end: u64) -> Markup {
    let topology = view.job.topology();
    let mut nodes = Vec::from_iter(
        view.job.sorted_nodes().into_iter().filter(|node| !periods.of(*node).is_empty()),
    );
    let first = |node: &NodeId| periods.of(*node)[0].from;
    // Nodes that began in the same second stay in the order of their racks.
    nodes.sort_by_key(|node| first(node) / 1000);
    let Some(start) = nodes.iter().map(first).min() else {
        return card("timeline", "Timeline", "", empty("No node has begun", ""));
    };
    let (span, has_rack_rows) =
        ((start, end.max(start)), view.definition.targets.len() > MAX_TILES);
    let mut racks: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
    for node in nodes.iter().filter(|_| has_rack_rows) {
        let place = topology.node(*node);
        racks.entry(format!("{} {}", place.data_center, place.rack)).or_default().push(*node);
    }
    let kinds = nodes.iter().flat_map(|node| periods.of(*node)).map(|period| period.kind);
    let kinds = BTreeSet::from_iter(kinds);
    let key = html! {
        ul.legend.swatches {
            @for (tone, text) in kinds.into_iter().map(period_style) { li.(tone) { (text) } }
        }
    };
    let body = html! {
        .timeline.body.by-rack[has_rack_rows] {
            @for (name, nodes) in &racks { span { (name) } (lanes(periods, nodes, span)) }
            @for node in nodes.iter().filter(|_| !has_rack_rows) {
                @let name = &view.key(*node).0;
                a.mono href=(query_string([("node", name.as_str())])) tabindex="-1" { (name) }
                (lanes(periods, &[*node], span))
            }
            .axis {
                @let parts = if span.1 - start < 1000 * AXIS_PARTS { 1 } else { AXIS_PARTS };
                @for part in 0..=parts { (clock(start + (span.1 - start) * part / parts)) }
            }
        }
    };
    card("timeline", "Timeline", key, body)
}
