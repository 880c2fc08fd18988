//! Renders the board: a whole job on one screen.
use crate::{
    Palette,
    board_symbols::{legend_lines, node_cell},
    cluster_warnings::is_initial_warning,
    colour::TextStyle,
    counted,
    event_lines::{self, confirmation_text},
    failure_text::failure_text,
    job_percent::job_percent,
    job_progress::{PhaseCounts, count_phases, paused_runs, time_left_ms},
    own_flags::{cause_text, reason_text},
    rolled_back_nodes::health_suffix,
    stage_text::position_text,
    time_format::duration,
};
use quorate_journal::{JobView, LogLevel};
use quorate_ring::{NodeId, parse::is_unprintable};
use quorate_schedule::{HoldReason, NodePhase, Outcome};
use std::collections::BTreeMap;

/// How long the board shows the warnings from the job's creation before it only counts them.
const INITIAL_WARNINGS_MS: u64 = 10_000;

/// The state of a running job that is not in its journal.
#[derive(Clone, Debug, Default)]
pub struct LiveStatus {
    /// The last line that each node printed.
    pub last_lines: BTreeMap<NodeId, String>,
    /// The reasons why nodes wait.
    pub holds: Vec<(NodeId, HoldReason)>,
    /// The reason why the journal cannot be written now. Nothing starts meanwhile.
    pub journal_error: Option<String>,
}

/// The size and drawing options of a board.
#[derive(Clone, Copy, Debug)]
pub struct Board {
    /// Columns.
    pub width: usize,
    /// Rows.
    pub height: usize,
    /// Colours or none.
    pub paint: Palette,
    /// The selected node, if any.
    pub selected: Option<NodeId>,
}

/// Summarises a job in one line, for display next to another job's board.
pub fn board_summary(view: &JobView) -> String {
    let created = &view.definition;
    format!(
        "{}  {}  {}",
        created.job,
        created.cluster_label(),
        counts_line(view, &count_phases(view))
    )
}

pub(crate) fn counts_line(view: &JobView, sum: &PhaseCounts) -> String {
    let listed = |counts: &[(usize, &str)]| {
        let present = counts.iter().filter(|(count, _)| *count > 0);
        present.map(|(count, word)| format!("{count} {word}")).collect::<Vec<_>>().join(", ")
    };
    let mut text = format!("{} of {} finished", sum.finished(), sum.targets);
    let not_done = listed(&[(sum.failed, "failed"), (sum.skipped, "skipped")]);
    if !not_done.is_empty() {
        text.push_str(&format!(" ({not_done})"));
    }
    let paused = paused_runs(view).len().min(sum.running);
    let open = listed(&[
        (sum.running - paused, "running"),
        (paused, "paused"),
        (sum.confirming, "verifying"),
        (sum.waiting, if view.job.end().is_some() { "not begun" } else { "waiting" }),
    ]);
    if open.is_empty() { text } else { format!("{text}; {open}") }
}

/// Says why a job is paused, stopping or stopped; `None` if it is none of these.
pub(crate) fn halt_text(view: &JobView) -> Option<String> {
    match (view.job.stopping(), view.job.paused()) {
        (Some(cause), _) if view.job.end().is_some() => {
            Some(format!("the job has stopped: {}", cause_text(&view.definition, cause)))
        }
        (Some(cause), _) => {
            Some(format!("the job is stopping: {}", cause_text(&view.definition, cause)))
        }
        (None, pause) => pause.map(|pause| format!("paused by {}", pause.by)),
    }
}

impl Board {
    /// Returns the board's lines: at most `height`, none wider than `width`. `now` is in
    /// milliseconds since 1970.
    pub fn draw(&self, view: &JobView, live: &LiveStatus, now: u64) -> Vec<String> {
        let mut lines = vec![self.header(view)];
        lines.extend(legend_lines(view).iter().map(|line| self.dimmed(line)));
        lines.push(String::new());
        let foot = self.footer(view, now);
        let detail = self.selected.map(|node| self.detail_lines(view, live, node, now));
        let detail = detail.unwrap_or_default();
        // The grid has priority, but leaves room for the counts and a few important lines.
        let reserved = lines.len() + foot.len() + detail.len() + 4;
        let room = self.height.saturating_sub(reserved).max(1);
        let mut grid = self.grid(view);
        if grid.len() > room {
            let hidden = grid.len() - room + 1;
            grid.truncate(room - 1);
            grid.push(
                self.dimmed(&format!("… {hidden} more lines; enlarge the window to see them")),
            );
        }
        lines.append(&mut grid);
        lines.push(String::new());
        lines.extend(foot);
        lines.extend(detail);
        let room = self.height.saturating_sub(lines.len());
        lines.extend(self.activity_lines(view, live, now, room));
        lines.truncate(self.height);
        lines
    }

    fn truncate(&self, text: &str) -> String {
        let clean = text.chars().map(|c| if is_unprintable(c) { ' ' } else { c });
        if text.chars().count() <= self.width {
            return clean.collect();
        }
        let truncated: String = clean.take(self.width.saturating_sub(1)).collect();
        format!("{truncated}…")
    }

    /// Returns one line, or two if the text is too long and has a second half, which says who is
    /// out.
    fn split_if_long(&self, text: &str) -> Vec<String> {
        match text.rsplit_once("; ").filter(|_| text.chars().count() > self.width) {
            Some((first, second)) => {
                vec![self.truncate(first), self.truncate(&format!("    {second}"))]
            }
            None => vec![self.truncate(text)],
        }
    }

    fn dimmed(&self, text: &str) -> String {
        self.paint.apply(TextStyle::Dim, &self.truncate(text))
    }

    fn header(&self, view: &JobView) -> String {
        let created = &view.definition;
        let text =
            format!("{}  {}  {}", created.job, created.cluster_label(), created.command.summary);
        self.paint.apply(TextStyle::Bold, &self.truncate(&text))
    }

    /// Renders the racks of each data center, one character per node, wrapped under the data
    /// center's name.
    fn grid(&self, view: &JobView) -> Vec<String> {
        let topology = view.job.topology();
        let names = topology.data_centers().iter().map(|dc| dc.as_str().chars().count()).max();
        let indent = names.unwrap_or(0).min(20) + 2;
        let mut lines = Vec::new();
        let mut current: Option<(&str, &str)> = None;
        let (mut line, mut used) = (String::new(), 0);
        for id in view.job.sorted_nodes() {
            let node = topology.node(id);
            let place = (node.data_center.as_str(), node.rack.as_str());
            if current.map(|(dc, _)| dc) != Some(place.0) {
                if current.is_some() {
                    lines.push(std::mem::take(&mut line));
                }
                let name: String = place.0.chars().take(indent - 2).collect();
                line = format!("{name:<indent$}");
                used = indent;
            }
            let width = place.1.chars().count().min(20) + 3;
            let new_rack = current != Some(place);
            if used + if new_rack { width } else { 1 } > self.width {
                lines.push(std::mem::replace(&mut line, " ".repeat(indent)));
                used = indent;
            }
            if new_rack {
                let rack: String = place.1.chars().take(20).collect();
                let gap = if used > indent { "  " } else { "" };
                line.push_str(gap);
                line.push_str(&self.paint.apply(TextStyle::Dim, &rack));
                line.push(' ');
                used += gap.len() + rack.chars().count() + 1;
                current = Some(place);
            }
            let cell = node_cell(view, id);
            let hue = if self.selected == Some(id) { TextStyle::Selected } else { cell.hue };
            line.push_str(&self.paint.apply(hue, &cell.character.to_string()));
            used += 1;
        }
        lines.push(line);
        lines
    }

    fn footer(&self, view: &JobView, now: u64) -> Vec<String> {
        let sum = count_phases(view);
        let finished = sum.finished();
        let elapsed = now.saturating_sub(view.created_at);
        let stage = position_text(view, now)
            .map(|it| self.paint.apply(TextStyle::Bold, &self.truncate(&it)));
        let mut time = format!("{} elapsed, {} % done", duration(elapsed), job_percent(view));
        if let Some(left) = time_left_ms(view, now) {
            let of = if stage.is_some() { " of this stage" } else { "" };
            time.push_str(&format!(", about {} left{of}", duration(left)));
            if finished > 0 {
                let worked_ms = view.work_clock.worked_ms(&view.job, now);
                let rate = finished as f64 * 60_000.0 / worked_ms.max(1) as f64;
                time.push_str(&format!(", {rate:.1} nodes per minute"));
            }
        }
        let lines = [counts_line(view, &sum), time].into_iter().chain(halt_text(view));
        stage.into_iter().chain(lines.map(|line| self.truncate(&line))).collect()
    }

    /// Renders running, unconfirmed and failed nodes, what blocks the next start, and the latest
    /// messages. If room is short, running nodes are cut first.
    fn activity_lines(
        &self,
        view: &JobView,
        live: &LiveStatus,
        now: u64,
        room: usize,
    ) -> Vec<String> {
        let mut important: Vec<String> = Vec::new();
        let journal = live.journal_error.as_deref();
        important.extend(
            journal
                .map(|why| self.truncate(&format!("! {}", event_lines::journal_error_text(why)))),
        );
        important.extend(self.failure_lines(view));
        if view.job.end().is_none() {
            important.extend(self.hold_lines(view, live));
        }
        important.extend(self.message_lines(view, now));
        let mut lines = self.active_lines(view, live, now);
        let room = room.saturating_sub(important.len() + 1).max(2);
        if lines.len() > room {
            let hidden = lines.len() - room + 1;
            lines.truncate(room - 1);
            lines.push(self.dimmed(&format!("  … {hidden} more running or verifying")));
        }
        lines.insert(0, String::new());
        lines.append(&mut important);
        lines
    }

    fn active_lines(&self, view: &JobView, live: &LiveStatus, now: u64) -> Vec<String> {
        let mut lines = Vec::new();
        for (node, run) in view.job.nodes() {
            let since = |at: Option<u64>| duration(now.saturating_sub(at.unwrap_or(now)));
            let (mark, text) = match run.phase {
                // A node serves no clients while it streams, so its health says nothing yet.
                NodePhase::Running
                    if view.job.policy().change.is_some()
                        && view.progress_counts.get(node).is_some_and(|it| it.percent() < 100) =>
                {
                    let doing = view.progress.get(node).map_or("streaming", String::as_str);
                    ('*', format!("{doing}, running for {}", since(run.started_at)))
                }
                NodePhase::Running => {
                    let doing = view.progress.get(node).map_or("running", String::as_str);
                    let action = view.actions.get(node).filter(|a| a.close.is_none());
                    let waits =
                        action.is_none() && (run.gate.is_some() || run.healthy_at.is_some());
                    let more = match live.last_lines.get(node) {
                        _ if waits => format!(": {}", confirmation_text(view, run, now)),
                        Some(last) => format!("  {last}"),
                        None => String::new(),
                    };
                    ('*', format!("{doing} {}{more}", since(run.started_at)))
                }
                NodePhase::Confirming => {
                    let time = since(run.ended_at);
                    ('~', format!("verifying {time}: {}", confirmation_text(view, run, now)))
                }
                _ => continue,
            };
            lines.push(self.truncate(&format!("{mark} {}  {text}", view.key(*node))));
        }
        lines
    }

    fn failure_lines(&self, view: &JobView) -> Vec<String> {
        let line =
            |node: NodeId| format!("! {}  {}", view.key(node), node_failure_text(view, node));
        view.job.in_phase(NodePhase::Failed).map(|node| self.truncate(&line(node))).collect()
    }

    /// Renders the first waiting node of each data center, with its reason.
    fn hold_lines(&self, view: &JobView, live: &LiveStatus) -> Vec<String> {
        let topology = view.job.topology();
        let (mut lines, mut centers) = (Vec::new(), Vec::new());
        for (node, reason) in &live.holds {
            let dc = &topology.node(*node).data_center;
            if !centers.contains(&dc) {
                centers.push(dc);
                let text = format!(
                    ". {}  waiting: {}",
                    view.key(*node),
                    reason_text(&view.definition, topology, reason)
                );
                lines.extend(self.split_if_long(&text));
            }
        }
        lines
    }

    fn message_lines(&self, view: &JobView, now: u64) -> Vec<String> {
        let is_past = view.job.end().is_some() || now >= view.created_at + INITIAL_WARNINGS_MS;
        let messages = view.messages.iter().rev().filter(|m| m.level > LogLevel::Debug);
        let (counted_only, shown): (Vec<_>, Vec<_>) =
            messages.partition(|message| is_past && is_initial_warning(view, message));
        let mut lines = Vec::new();
        for message in shown.into_iter().take(3) {
            let node = message.node.map(|n| format!("{}  ", view.key(n))).unwrap_or_default();
            lines.push(self.dimmed(&format!("  {node}{}", message.text)));
        }
        if !counted_only.is_empty() {
            let (warnings, job) = (counted(counted_only.len(), "warning"), &view.definition.job);
            lines.push(self.dimmed(&format!("  {warnings}: see `quorate show {job}`")));
        }
        lines
    }

    /// Renders the details of the selected node.
    fn detail_lines(
        &self,
        view: &JobView,
        live: &LiveStatus,
        node: NodeId,
        now: u64,
    ) -> Vec<String> {
        let place = view.job.topology().node(node);
        let mut text = format!("> {}  {} {}", view.key(node), place.data_center, place.rack);
        if let Some(run) = view.job.nodes().get(&node) {
            text.push_str(&format!("  {}", run.phase.word()));
            if let Some(start) = run.started_at {
                let end = run.confirmed_at.or(run.ended_at).unwrap_or(now);
                text.push_str(&format!(" {}", duration(end.saturating_sub(start))));
            }
        }
        let hold = live.holds.iter().find(|(id, _)| *id == node);
        let last = match hold {
            Some((_, reason)) => {
                format!("  waiting: {}", reason_text(&view.definition, view.job.topology(), reason))
            }
            None => live.last_lines.get(&node).map(|l| format!("  {l}")).unwrap_or_default(),
        };
        let ended = view.job.nodes().get(&node).and_then(|run| run.outcome.as_ref());
        let last = match ended {
            Some(Outcome::Done(text) | Outcome::Skipped(text)) => format!("  {text}"),
            Some(Outcome::Failed { .. }) => format!("  {}", node_failure_text(view, node)),
            None => last,
        };
        vec![self.truncate(&text), self.truncate(&last)]
    }
}

pub(crate) fn node_failure_text(view: &JobView, node: NodeId) -> String {
    let run = &view.job.nodes()[&node];
    let out = health_suffix(view, run);
    match &run.outcome {
        Some(Outcome::Failed { code, message, .. }) => {
            format!("{}{out}", failure_text(code, message))
        }
        _ => format!("{}{out}", event_lines::timeout_text(view, node, run)),
    }
}
