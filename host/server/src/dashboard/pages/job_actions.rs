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

fn target(task: &Task, verb: &str, fields: &[(&str, &str)]) -> String {
    path(&["jobs", &task.id, verb]) + &query_string(fields.iter().copied())
}

/// Returns the ways to continue a job that has left its queue or blocks it.
fn continuations<'a>(task: &Task, view: Option<&JobView>) -> Vec<Action<'a>> {
    let next = |id, label, fields: &[_]| Action::new(id, label, target(task, "continue", fields));
    if task.result == Some(TaskResult::Cancelled) {
        let reopen = next("reopen", "Reopen", &[("reopen", "1")]);
        return vec![reopen.confirmed("The job was cancelled. It will continue where it ended.")];
    }
    let Some(view) = view else { return vec![next("next", "Try again", &[]).primary()] };
    let mut actions = Vec::new();
    if !view.lost_nodes().is_empty() {
        actions
            .push(next("retry-lost", "Retry unknown results", &[("retry_lost", "1")]).confirmed(
            "The command may have run on these nodes, or may still run. Check them first: it will \
             run there again.",
        ));
    } else if view.job.in_phase(NodePhase::Failed).any(|node| view.job.may_retry(node)) {
        actions.push(next("retry-failed", "Retry failed nodes", &[("retry_failed", "1")]));
    }
    let has_work = [NodePhase::Waiting, NodePhase::Running, NodePhase::Confirming]
        .iter()
        .any(|phase| view.job.in_phase(*phase).next().is_some());
    match view.job.stopping() {
        Some(StopCause::NoWayBack { stage, text }) => actions.push(
            next("irreversible", "Continue", &[("yes_through", stage.as_str())])
                .confirmed(format!("Stage {stage} is irreversible: {text}")),
        ),
        _ if has_work || view.job.next_stage().is_some() || actions.is_empty() => {
            actions.push(next("next", "Continue", &[]).primary());
        }
        _ => {}
    }
    actions
}

pub(super) fn for_job(task: &Task, view: Option<&JobView>) -> Markup {
    let plain = |id, label, verb| Action::new(id, label, target(task, verb, &[]));
    let mut actions = Vec::new();
    match task.phase {
        Phase::Running if task.halt.is_some() => {}
        Phase::Running => {
            actions.extend(view.map(|view| match view.job.paused() {
                Some(_) => plain("next", "Resume", "resume").primary(),
                None => plain("next", "Pause", "pause"),
            }));
            actions.push(plain("stop", "Stop", "stop"));
        }
        Phase::Waiting => actions.push(plain("front", "Move to the front", "front").confirmed(
            "A running disruptive job of this cluster is parked, and a blocked one is passed.",
        )),
        Phase::Blocked | Phase::Ended if task.result == Some(TaskResult::Done) => {}
        // Its records were removed.
        Phase::Ended if task.has_job && view.is_none() => {}
        Phase::Blocked | Phase::Ended => actions.extend(continuations(task, view)),
    }
    if task.phase != Phase::Ended {
        actions.push(plain("cancel", "Cancel the job", "cancel").confirmed(match task.phase {
            Phase::Blocked => "The job stays half done, and the next jobs of the queue may begin.",
            _ => "Running nodes finish, and the other nodes are left as they are.",
        }));
    }
    html! { (approve_button(task)) @for action in actions { (action) } }
}

pub(super) fn for_node(task: &Task, view: &JobView, node: NodeId) -> Markup {
    let (name, phase) = (&view.key(node).0, view.job.nodes().get(&node).map(|run| run.phase));
    let action = |label, verb| {
        Action::new(format!("{verb}-node"), label, target(task, verb, &[("node", name)]))
    };
    let is_open = !matches!(task.result, Some(TaskResult::Done | TaskResult::Cancelled));
    html! {
        @if is_open && phase == Some(NodePhase::Failed) && view.job.may_retry(node) {
            (action("Retry", "retry").confirmed(format!("The command will run on {name} again.")))
        }
        @if is_open && matches!(phase, Some(NodePhase::Waiting | NodePhase::Failed)) {
            (action("Skip", "skip").confirmed(format!("The job will leave {name} as it is.")))
        }
    }
}
