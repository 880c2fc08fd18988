//! The nodes of a cluster: by data center and rack, and one of them in detail.
use super::{cluster_parts::node_path, token_ring};
use crate::dashboard::{
    cluster_status::{ClusterStatus, NodeStatus, latency_text},
    fields::query_string,
    widgets::{Badge, Tone, card, legend, notice, relative, sentence},
};
use maud::{Markup, html};
use quorate_ring::Topology;
use quorate_views::{RingDataCenter, RingNode, counted, maintenance_line};

/// The number of nodes up to which each has a tile with text. Beyond it, each is a small cell.
pub(super) const MAX_TILES: usize = 60;

/// Renders a node as a link that selects it.
pub(super) fn node_link(name: &str, badge: Badge, detail: Option<&str>, selected: &str) -> Markup {
    let (Badge(tone, word), link) = (badge, query_string([("node", name)]));
    let current = (name == selected).then_some("true");
    html! {
        @match detail {
            None => a.(tone) href=(link) title={ (name) ": " (word) } aria-current=[current] {},
            Some(detail) => a.(tone) href=(link) aria-current=[current] {
                b { (name) } small { (word) @if !detail.is_empty() { " · " (detail) } }
            },
        }
    }
}

/// Renders racks side by side, each with the links of its nodes.
pub(super) fn rack_grid(racks: &[(&str, Markup)], has_tiles: bool) -> Markup {
    html! {
        .racks data-grid {
            @for (name, nodes) in racks {
                .rack { h3 { (name) } .(if has_tiles { "nodes" } else { "cells" }) { (nodes) } }
            }
        }
    }
}

fn node(
    status: &ClusterStatus<'_>,
    address: &str,
    version: Option<&str>,
    selected: &str,
) -> Markup {
    let known = status.nodes.get(address);
    let badge = known.map_or(Badge(Tone::Idle, "joining"), NodeStatus::badge);
    let detail = (status.nodes.len() <= MAX_TILES).then(|| {
        let latency = known.and_then(NodeStatus::latency).map(latency_text);
        Vec::from_iter(latency.as_deref().into_iter().chain(version)).join(" · ")
    });
    node_link(address, badge, detail.as_deref(), selected)
}

fn data_center(
    status: &ClusterStatus<'_>,
    topology: &Topology,
    (index, dc): (usize, &RingDataCenter),
    selected: &str,
) -> Markup {
    let rack_of = |node: &RingNode| topology.node(node.id).rack.as_str();
    let rack = |nodes: &[RingNode]| {
        let version = |node: &RingNode| topology.node(node.id).version.as_deref();
        let links =
            html! { @for it in nodes { (node(status, &it.address, version(it), selected)) } };
        (rack_of(&nodes[0]), links)
    };
    let racks = Vec::from_iter(dc.nodes.chunk_by(|a, b| rack_of(a) == rack_of(b)).map(rack));
    let tolerance = status.tolerance.as_ref();
    let tolerated = dc.nodes.iter().filter_map(|node| tolerance?.by_node.get(&node.id)).min();
    let states = dc.nodes.iter().filter_map(|node| status.nodes.get(&*node.address));
    let summary = html! {
        .summary {
            (legend(states.map(NodeStatus::badge)))
            @match tolerated {
                Some(0) => span.badge.warn { "tolerates no further failure" },
                Some(count) => span.muted {
                    "tolerates " (counted(*count as usize, "more failure"))
                },
                None => {},
            }
        }
    };
    let body = html! {
        .data-center.body {
            (rack_grid(&racks, status.nodes.len() <= MAX_TILES))
            (token_ring::render(status, topology, dc))
        }
    };
    card(&format!("dc-{index}"), &dc.name, summary, body)
}

/// Renders a card for each data center, or one for all nodes while the ring is unknown.
pub(super) fn render(status: &ClusterStatus<'_>, selected: &str) -> Markup {
    if let Some(ring) = status.ring.as_ref().map(|ring| &ring.overview) {
        let all = ring.data_centers.iter().enumerate();
        return html! { @for dc in all { (data_center(status, &ring.topology, dc, selected)) } };
    }
    let links =
        html! { @for address in status.nodes.keys() { (node(status, address, None, selected)) } };
    let title = if status.ring_error.is_some() { "As last seen" } else { "Reading the ring…" };
    let body = html! { .body { (rack_grid(&[(title, links)], status.nodes.len() <= MAX_TILES)) } };
    card("nodes", "Nodes", legend(status.nodes.values().map(NodeStatus::badge)), body)
}

/// Renders the selected node; nothing if the cluster has no such node.
pub(super) fn details(status: &ClusterStatus<'_>, address: &str, now: u64) -> Markup {
    let Some(node) = status.nodes.get(address) else { return html! {} };
    let page = node_path(status.cluster, address);
    let links = html! {
        .summary {
            (node.badge())
            a.button href=(page) { "Load, disks and actions" }
            a href="?" { "Close" }
        }
    };
    card("node", address, links, facts(status, address, node, now))
}

/// Renders what the probes and the ring say about a node.
pub(super) fn facts(
    status: &ClusterStatus<'_>,
    address: &str,
    node: &NodeStatus<'_>,
    now: u64,
) -> Markup {
    let ring = status.ring.as_ref().map(|ring| &ring.overview);
    let mut members = ring.iter().flat_map(|ring| &ring.data_centers).flat_map(|dc| &dc.nodes);
    let member = ring.zip(members.find(|member| member.address == address));
    html! {
        .body {
            @if let Some(problem) = node.health.and_then(|health| health.problem.as_ref()) {
                (notice(node.badge().0, sentence(problem)))
            } @else if let Some(mark) = node.health.and_then(|health| health.maintenance.as_ref()) {
                (notice(node.badge().0, sentence(&maintenance_line(address, mark, now))))
            }
            dl.facts {
                @if let Some(health) = node.health {
                    div { dt { "Last change" } dd { (relative(health.since, now)) } }
                }
                @if let Some(latency) = node.latency() {
                    div { dt { "Latency" } dd { (latency_text(latency)) } }
                }
                @if let Some((ring, member)) = member {
                    @let place = ring.topology.node(member.id);
                    div {
                        dt { "Place" }
                        dd { (place.data_center.as_str()) ", " (place.rack.as_str()) }
                    }
                    div { dt { "Version" } dd { (place.version.as_deref().unwrap_or("unknown")) } }
                    div { dt { "Tokens" } dd { (member.tokens) } }
                    @if let Some(share) = member.share {
                        div {
                            dt { "Share of the ring" } dd { (format!("{:.1} %", share * 100.0)) }
                        }
                    }
                    @let tolerance = status.tolerance.as_ref();
                    @if let Some(count) = tolerance.and_then(|it| it.by_node.get(&member.id)) {
                        div { dt { "More of its replicas may fail" } dd { (count) } }
                    }
                    @if let Some(id) = &place.host_id {
                        div.long { dt { "Host id" } dd.mono { (id.to_string()) } }
                    }
                }
            }
        }
    }
}
