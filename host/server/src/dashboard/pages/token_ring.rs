//! Draws a data center's token ring. The inner circle has the primary owners of the ranges, and the
//! outer one marks the ranges of unavailable nodes.
use crate::dashboard::cluster_status::ClusterStatus;
use maud::{Markup, html};
use quorate_ring::{NodeId, Topology};
use quorate_views::{RING_STEPS, RingDataCenter, RingNode, counted};
use std::collections::{BTreeMap, BTreeSet};

/// The number of colours that `nodes.css` has.
const COLOURS: usize = 8;

/// The number of arcs up to which a gap separates them.
const MAX_SEPARATED_ARCS: usize = 100;

/// Returns the `stroke-dasharray` that draws the arcs of some nodes.
fn dashes(arcs: &[(NodeId, u16)], nodes: &BTreeSet<NodeId>) -> String {
    // Lengths of dashes and gaps in turn.
    let mut lengths = vec![0, 0];
    for (owner, length) in arcs {
        let gap = if arcs.len() <= MAX_SEPARATED_ARCS && *length > 4 { 2 } else { 0 };
        let last = lengths.len() - 1;
        match nodes.contains(owner) {
            true if lengths[last] == 0 => {
                (lengths[last - 1], lengths[last]) = (lengths[last - 1] + length - gap, gap);
            }
            true => lengths.extend([length - gap, gap]),
            false => lengths[last] += length,
        }
    }
    Vec::from_iter(lengths.iter().map(u16::to_string)).join(" ")
}

/// Groups the nodes by rack, or each by itself if they share one rack and are few.
fn groups<'a>(topology: &'a Topology, dc: &'a RingDataCenter) -> Vec<(&'a str, Vec<&'a RingNode>)> {
    let mut racks: BTreeMap<&str, Vec<&RingNode>> = BTreeMap::new();
    for node in &dc.nodes {
        racks.entry(topology.node(node.id).rack.as_str()).or_default().push(node);
    }
    match racks.len() == 1 && dc.nodes.len() <= COLOURS {
        true => dc.nodes.iter().map(|node| (node.address.as_str(), vec![node])).collect(),
        false => racks.into_iter().collect(),
    }
}

fn share_text(nodes: &[&RingNode]) -> String {
    format!("{:.1} %", 100.0 * nodes.iter().filter_map(|node| node.share).sum::<f64>().abs())
}

pub(super) fn render(
    status: &ClusterStatus<'_>,
    topology: &Topology,
    dc: &RingDataCenter,
) -> Markup {
    if dc.arcs.is_empty() {
        return html! { p.muted { "This ring cannot be drawn: it has no tokens with distances." } };
    }
    let is_unavailable = |node: &&RingNode| {
        status.nodes.get(&*node.address).is_some_and(|it| it.is_available() == Some(false))
    };
    let (groups, unavailable) =
        (groups(topology, dc), Vec::from_iter(dc.nodes.iter().filter(is_unavailable)));
    let circle = |class: &str, radius: u8, nodes: &[&RingNode]| {
        let dashes = dashes(&dc.arcs, &nodes.iter().map(|node| node.id).collect());
        html! { circle.(class) r=(radius) pathLength=(RING_STEPS) stroke-dasharray=(dashes) {} }
    };
    let colour = |index: usize| format!("c{}", index % COLOURS);
    let tokens: usize = dc.nodes.iter().map(|node| node.tokens).sum();
    html! {
        figure.ring {
            svg viewBox="-100 -100 200 200" role="img"
                aria-label={ "The token ring of " (dc.name) } {
                g transform="rotate(-90)" {
                    @for (index, (_, nodes)) in groups.iter().enumerate() {
                        (circle(&colour(index), 72, nodes))
                    }
                    @if !unavailable.is_empty() { (circle("missing", 94, &unavailable)) }
                }
                text.count y="2" { (tokens) }
                text y="22" { "tokens" }
            }
            figcaption {
                ul {
                    @for (index, (name, nodes)) in groups.iter().enumerate() {
                        li.(colour(index)) { span { (name) } (share_text(nodes)) }
                    }
                    @if !unavailable.is_empty() {
                        li.missing {
                            span { (counted(unavailable.len(), "node")) " unavailable" }
                            (share_text(&unavailable))
                        }
                    }
                }
            }
        }
    }
}
