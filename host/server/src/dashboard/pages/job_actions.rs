//! The buttons that control a job. Only those that fit its state are shown.
use super::task_table::approve_button;
use crate::dashboard::{
    fields::{path, query_string},
    widgets::Action,
};
use maud::{Markup, html};
use quorate_fleet::{Phase, Task, TaskResult};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, StopCause};
use quorate_views::counted;

fn target(task: &Task, verb: &str, fields: &[(&str, &str)]) -> String {
    path(&["jobs", &task.id, verb]) + &query_string(fields.iter().copied())
}

/// Says how much work follows if an ended job is continued.
fn remaining_work(view: &JobView) -> String {
    let waiting = counted(view.job.in_phase(NodePhase::Waiting).count(), "node");
    match (view.job.next_stage(), view.job.in_phase(NodePhase::Waiting).next()) {
        (Some(stage), None) => format!("The job continues with stage {}.", stage.planned.name),
        (Some(_), Some(_)) => format!("The job continues with {waiting}, and its later stages."),
        (None, Some(_)) => format!("The job continues with all its remaining nodes: {waiting}."),
        (None, None) => "No other node is left to begin.".into(),
    }
}

/// Returns the ways to continue a job that has left its queue or blocks it. Each asks first,
/// because it may appear where Pause has just been.
fn continuations<'a>(task: &Task, view: Option<&JobView>) -> Vec<Action<'a>> {
    let rest = view.map_or("The job is queued again.".into(), remaining_work);
    let line = format!("quorate continue {}", task.id);
    let action = |id, label, fields: &[(&str, &str)], first: &str| {
        let flags = fields.iter().map(|(name, _)| format!(" --{}", name.replace('_', "-")));
        Action::new(id, label, target(task, "continue", fields))
            .same_as(line.clone() + &String::from_iter(flags))
            .confirmed(format!("{first} {rest}"))
    };
    if task.result == Some(TaskResult::Cancelled) {
        let is_blocked =
            view.is_some_and(|it| it.job.cancelled().is_some() && it.job.has_blocked_runs());
        let finish = is_blocked.then(|| {
            Action::new("continue", "Finish blocked commands", target(task, "continue", &[]))
                .confirmed("The job stays cancelled, and begins no other node.".to_owned())
        });
        let reopen = action("reopen", "Reopen", &[("reopen", "1")], "The job was cancelled.");
        return finish.into_iter().chain([reopen]).collect();
    }
    let Some(view) = view else { return vec![action("continue", "Try again", &[], "")] };
    let mut actions = Vec::new();
    if !view.lost_nodes().is_empty() {
        let warning = "The command may have run on some nodes, or may still run. Check them first: \
                       it will run there again.";
        actions.push(action("retry-lost", "Retry and continue", &[("retry_lost", "1")], warning));
    } else if view.job.in_phase(NodePhase::Failed).any(|node| view.job.may_retry(node)) {
        let text = "The command will run on the failed nodes again.";
        actions.push(action("retry-failed", "Retry and continue", &[("retry_failed", "1")], text));
    }
    let has_work = [NodePhase::Waiting, NodePhase::Running, NodePhase::Confirming]
        .iter()
        .any(|phase| view.job.in_phase(*phase).next().is_some());
    match view.job.stopping() {
        Some(StopCause::NoWayBack { stage, text }) => {
            let warning = format!("Stage {stage} is irreversible: {}.", text.trim_end_matches('.'));
            let fields = [("yes_through", stage.as_str())];
            let target = target(task, "continue", &fields);
            let action = Action::new("irreversible", "Continue", target).confirmed(warning);
            actions.push(action.same_as(format!("{line} --yes-through {stage}")));
        }
        // A failed node keeps the next stage from beginning, until it is retried or skipped.
        _ if !has_work && !actions.is_empty() && !view.job.has_pending_stage() => {}
        _ => {
            let text = if actions.is_empty() { "" } else { "The failed nodes stay as they are." };
            actions.push(action("continue", "Continue", &[], text).primary());
        }
    }
    actions
}

/// Returns the buttons that control the whole job.
pub(super) fn for_job<'a>(task: &Task, view: Option<&JobView>) -> Vec<Action<'a>> {
    let plain = |id, label, verb| {
        let group = if verb == "front" { "queue " } else { "" };
        let line = format!("quorate {group}{verb} {}", task.id);
        Action::new(id, label, target(task, verb, &[])).same_as(line)
    };
    let mut actions = Vec::new();
    match task.phase {
        Phase::Running if task.halt.is_some() => {}
        Phase::Running => {
            actions.extend(view.map(|view| match view.job.paused() {
                Some(_) => plain("pause", "Resume", "resume").primary(),
                None => plain("pause", "Pause", "pause"),
            }));
            actions.push(plain("stop", "Stop", "stop"));
        }
        Phase::Waiting => actions.push(plain("front", "Move to the front", "front").confirmed(
            "It no longer waits for other jobs, not even for a half-done one or for its canary \
             cluster. A disruptive job that runs on this cluster stops, and continues afterwards.",
        )),
        Phase::Blocked | Phase::Ended if task.result == Some(TaskResult::Done) => {}
        // Its records were removed.
        Phase::Ended if task.has_job && view.is_none() => {}
        Phase::Ended if task.step.is_some() && !task.has_job => {}
        Phase::Blocked | Phase::Ended => actions.extend(continuations(task, view)),
    }
    if task.phase != Phase::Ended {
        actions.push(plain("cancel", "Cancel the job", "cancel").confirmed(match task.phase {
            _ if task.open_step().is_some() => {
                "This also cancels its runbook, on all clusters. To leave out only this step, skip \
                 it on the runbook's page."
            }
            Phase::Blocked => "The job stays half done, and the next jobs of the queue may begin.",
            _ => "Running nodes finish, and the other nodes are left as they are.",
        }));
    }
    actions
}

/// Renders those buttons, with the approval and the link to a new job.
pub(super) fn render(task: &Task, actions: &[Action<'_>], approval: Option<&Action<'_>>) -> Markup {
    let (cluster, command) = (task.cluster.as_str(), task.request.command.as_str());
    let form = query_string([("cluster", cluster), ("command", command), ("like", &task.id)]);
    html! {
        (approve_button(task, approval))
        @if task.result.is_some() { a.button #again href={ "/run" (form) } { "New job like this" } }
        @for action in actions { (action) }
    }
}

pub(super) fn for_node(task: &Task, view: &JobView, node: NodeId) -> Markup {
    let (name, phase) = (&view.key(node).0, view.job.nodes().get(&node).map(|run| run.phase));
    // The id names the node, so that an open dialog closes if another node is selected.
    let action = |label, verb: &str, question: String| {
        let target = target(task, verb, &[("node", name)]);
        Action::new(format!("{verb}-node-{}", node.index()), label, target).confirmed(question)
    };
    let again = format!("The command will run on {name} again.");
    let retry = match task.phase {
        Phase::Waiting | Phase::Running => action("Retry", "retry", again),
        Phase::Blocked | Phase::Ended => {
            action("Retry and continue", "continue", format!("{again} {}", remaining_work(view)))
        }
    };
    let give_up = format!(
        "The job will stop waiting for {name}, and count it as failed. The node may stay down, and \
         its command may still run."
    );
    let is_open = !matches!(task.result, Some(TaskResult::Done | TaskResult::Cancelled));
    let may_leave_out = is_open && !view.job.needs_all_nodes();
    html! {
        @if is_open && phase == Some(NodePhase::Failed) && view.job.may_retry(node) { (retry) }
        @if may_leave_out && matches!(phase, Some(NodePhase::Waiting | NodePhase::Failed)) {
            (action("Skip", "skip", format!("The job will leave {name} as it is.")))
        }
        @if is_open && matches!(phase, Some(NodePhase::Running | NodePhase::Confirming)) {
            (action("Skip", "skip", give_up))
        }
    }
}
