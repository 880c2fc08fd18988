//! The nodes of a job: all of them by rack, those in progress, and one with its output.
use super::{
    cluster_nodes::{MAX_TILES, node_link, rack_grid},
    job_actions,
    job_timeline::period_style,
};
use crate::{
    dashboard::{
        fields::{path, query_string},
        page::PageContext,
        widgets::{Badge, Tone, card, clock, legend, notice, sentence, whole_seconds},
    },
    files::output_files::read_piece,
};
use maud::{Markup, html};
use quorate_fleet::{Phase, Task};
use quorate_journal::JobView;
use quorate_ports::OutputStream;
use quorate_ring::NodeId;
use quorate_schedule::{HoldReason, NodePhase};
use quorate_views::{NodePeriods, explain, node_activity};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The number of entries in a list of nodes or reasons.
const MAX_LISTED: usize = 8;

/// The size of the end of each stream that the page shows.
const OUTPUT_BYTES: u64 = 16 << 10;

/// A job at the moment of its rendering.
pub(super) struct JobNodes<'a> {
    pub(super) context: &'a PageContext,
    pub(super) task: &'a Task,
    pub(super) view: &'a JobView,
    pub(super) periods: &'a NodePeriods,
    pub(super) holds: &'a BTreeMap<NodeId, HoldReason>,
    pub(super) overall_phases: &'a BTreeMap<NodeId, NodePhase>,
    pub(super) now: u64,
}

impl JobNodes<'_> {
    fn is_running(&self) -> bool {
        self.task.phase == Phase::Running
    }

    fn name(&self, node: NodeId) -> &str {
        &self.view.key(node).0
    }

    fn link(&self, node: NodeId) -> Markup {
        html! { a.mono href=(query_string([("node", self.name(node))])) { (self.name(node)) } }
    }

    fn badge(&self, node: NodeId) -> Badge {
        let (run, overall) = (self.view.job.nodes().get(&node), self.overall_phases.get(&node));
        if overall == Some(&NodePhase::Failed) && run.map(|run| &run.phase) != overall {
            return Badge(Tone::Bad, "failed earlier");
        }
        let Some(run) = run else {
            return match overall {
                Some(NodePhase::Done) => Badge(Tone::Ok, "done earlier"),
                Some(NodePhase::Waiting) => Badge(Tone::Idle, "for a later stage"),
                _ => Badge(Tone::Skip, "skipped"),
            };
        };
        let is_down = !run.out && self.view.job.not_up().contains_key(&node);
        match run.phase {
            NodePhase::Waiting if is_down => Badge(Tone::Warn, "waiting, down"),
            NodePhase::Waiting if self.is_running() => Badge(Tone::Idle, "waiting"),
            NodePhase::Waiting => Badge(Tone::Idle, "not begun"),
            NodePhase::Running | NodePhase::Confirming if !self.is_running() => {
                Badge(Tone::Warn, "interrupted")
            }
            NodePhase::Running => Badge(Tone::Busy, "running"),
            NodePhase::Confirming => Badge(Tone::Verify, "verifying"),
            NodePhase::Done if is_down => Badge(Tone::Warn, "done, down"),
            NodePhase::Done => Badge(Tone::Ok, "done"),
            NodePhase::Skipped => Badge(Tone::Skip, "skipped"),
            NodePhase::Failed => Badge(Tone::Bad, "failed"),
        }
    }

    /// Returns how long the node's newest attempt has taken; empty if it has none.
    fn time_spent(&self, node: NodeId) -> String {
        let spent = self.view.job.nodes().get(&node).and_then(|run| {
            let is_active = matches!(run.phase, NodePhase::Running | NodePhase::Confirming);
            let end = if is_active && self.is_running() {
                Some(self.now)
            } else {
                run.confirmed_at.or(run.ended_at)
            };
            Some(end?.saturating_sub(run.started_at?))
        });
        spent.map(whole_seconds).unwrap_or_default()
    }

    /// Returns the node that the user has chosen, or else the one that matters most.
    pub(super) fn selected(&self) -> Option<NodeId> {
        let (wanted, runs) = (self.context.query.text("node"), self.view.job.nodes());
        let chosen = self.view.job.topology().ids().find(|node| self.name(*node) == wanted);
        let rank = |node: &&NodeId| match runs[*node].phase {
            NodePhase::Failed => (0, Reverse(None)),
            NodePhase::Running => (1, Reverse(None)),
            _ => (2, Reverse(runs[*node].started_at)),
        };
        chosen.or_else(|| runs.keys().min_by_key(rank).copied())
    }

    pub(super) fn grid(&self) -> Markup {
        let (topology, targets) = (self.view.job.topology(), &self.view.definition.targets);
        let is_target = BTreeSet::from_iter(targets);
        let nodes = Vec::from_iter(
            self.view.job.sorted_nodes().into_iter().filter(|it| is_target.contains(it)),
        );
        let (has_tiles, place) = (nodes.len() <= MAX_TILES, |node: &NodeId| topology.node(*node));
        let selected = self.selected().map_or("", |node| self.name(node));
        let rack = |nodes: &[NodeId]| {
            let links = html! {
                @for node in nodes {
                    @let time = has_tiles.then(|| self.time_spent(*node));
                    (node_link(self.name(*node), self.badge(*node), time.as_deref(), selected))
                }
            };
            (place(&nodes[0]).rack.as_str(), links)
        };
        let body = html! {
            .body {
                @for dc in nodes.chunk_by(|a, b| place(a).data_center == place(b).data_center) {
                    @let racks = dc.chunk_by(|a, b| place(a).rack == place(b).rack).map(rack);
                    h3.dc { (place(&dc[0]).data_center.as_str()) }
                    (rack_grid(&Vec::from_iter(racks), has_tiles))
                }
            }
        };
        card("nodes", "Nodes", legend(nodes.iter().map(|node| self.badge(*node))), body)
    }

    /// Lists the failed nodes, those in progress, and the reasons why the others wait.
    pub(super) fn activity(&self, waits: &[(String, Vec<NodeId>)]) -> Markup {
        let phases = [NodePhase::Failed, NodePhase::Running, NodePhase::Confirming];
        let active = Vec::from_iter(phases.iter().flat_map(|it| self.view.job.in_phase(*it)));
        if active.is_empty() && waits.is_empty() {
            return html! {};
        }
        let more = |count: usize, what: &str| {
            html! {
                @if count > MAX_LISTED { li.muted { "and " (count - MAX_LISTED) " more " (what) } }
            }
        };
        let body = html! {
            ul.rows {
                @for node in active.iter().copied().take(MAX_LISTED) {
                    li {
                        (self.badge(node))
                        div {
                            (self.link(node)) " "
                            (sentence(&node_activity(self.view, node, self.now)))
                        }
                        span.muted { (self.time_spent(node)) }
                    }
                }
                (more(active.len(), "nodes"))
                @for (reason, nodes) in waits.iter().take(MAX_LISTED) {
                    li {
                        (Badge(Tone::Idle, "waiting"))
                        div {
                            (self.link(nodes[0]))
                            @if nodes.len() > 1 { " and " (nodes.len() - 1) " more" }
                            ": " (sentence(reason))
                        }
                    }
                }
                (more(waits.len(), "reasons; select a node to see its own"))
            }
        };
        card("activity", "Now", "", body)
    }

    /// Renders one node with its periods and the end of its output. Blocks.
    pub(super) fn details(&self, node: NodeId) -> Markup {
        let (view, now) = (self.view, self.now);
        let streams = [
            (OutputStream::Stdout, "Output", "out"),
            (OutputStream::Stderr, "Error output", "err"),
        ];
        let outputs = streams.map(|stream| self.output(node, stream));
        let header = html! {
            .summary {
                (self.badge(node))
                @if self.context.may_run(&self.task.request.command) {
                    (job_actions::for_node(self.task, view, node))
                }
            }
        };
        let body = html! {
            .body {
                p {
                    (sentence(&explain(view, node, self.holds.get(&node), now, self.is_running())))
                }
                ul.periods {
                    @for period in self.periods.of(node).iter().rev().take(MAX_LISTED).rev() {
                        li {
                            (clock(period.from)) " " (period_style(period.kind).1)
                            @if let Some(end) = period.until {
                                " (" (whole_seconds(end - period.from)) ")"
                            }
                        }
                    }
                }
                @for output in &outputs { (output) }
                @if outputs.iter().all(|output| output.0.is_empty()) {
                    p.output.silent { "This node has printed nothing." }
                }
            }
        };
        card("node", self.name(node), header, body)
    }

    fn output(&self, node: NodeId, (stream, title, key): (OutputStream, &str, &str)) -> Markup {
        let output = (&self.view.definition.job, self.view.key(node), stream);
        let read = read_piece(&self.context.state, output, None, OUTPUT_BYTES);
        let (offset, _, bytes) = match tokio::runtime::Handle::current().block_on(read) {
            Ok((_, 0, _)) => return html! {},
            Ok(piece) => piece,
            Err(it) => {
                return notice(Tone::Bad, format!("Cannot read the output: {}", it.error.text));
            }
        };
        let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
        // The piece may begin in the middle of a line.
        let whole = text.split_once('\n').filter(|it| offset > 0 && !it.1.is_empty());
        let query = query_string([("node", self.name(node)), ("stream", key)]);
        html! {
            .output-title {
                h3 { (title) @if offset > 0 { ", the last " (OUTPUT_BYTES >> 10) " KiB" } }
                a href={ (path(&["jobs", &self.task.id, "output"])) (query) } {
                    "Last 1 MiB as text"
                }
            }
            pre.output id={ "output-" (key) } tabindex="0" {
                "\n" (whole.map_or(&*text, |it| it.1))
            }
        }
    }
}
