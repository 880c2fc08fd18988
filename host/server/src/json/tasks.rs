//! A task as JSON, with the reason why it waits.
use crate::state::State;
use quorate_fleet::{Phase, StepWait, Task, TaskError, TaskResult, Verdict, WaitReason};
use quorate_rest as rest;
use quorate_views::{Timestamp, date_time};
use serde_json::json;

fn error_json(TaskError { text, at, hints, argument, exit_code }: &TaskError) -> rest::TaskError {
    let at = (!at.is_empty()).then_some(at);
    rest::TaskError {
        text: text.clone(),
        at: at.cloned(),
        hints: hints.clone(),
        argument: argument.clone(),
        exit_code: *exit_code,
    }
}

fn reason_json(task: &Task, reason: &WaitReason<'_>, now: u64) -> rest::Reason {
    let (mut other, mut until) = (None, None);
    let text = match reason {
        WaitReason::Approval(approval) => format!(
            "{} weakens a safety check; somebody other than {} must run `{}`",
            task.flag_list(&approval.flags),
            approval.requested_by,
            task.approve_command()
        ),
        WaitReason::Canary(id) => {
            format!("waiting until task {} is done on the first cluster", other.insert(id))
        }
        WaitReason::Runbook(wait) => {
            if let StepWait::EarlierStep(id) | StepWait::Held(id) = wait {
                other = Some(id);
            }
            wait.text()
        }
        WaitReason::Suspended(it) => {
            let end = date_time(*until.insert(it.until));
            format!("{} suspended the cluster until {end} UTC: {}", it.by, it.reason)
        }
        WaitReason::Window(windows) => {
            until = windows.next_open(now);
            match until.and_then(|at| windows.zoned_time(at)) {
                Some(time) => format!("the window is closed until {}", time.text),
                None => format!("no window opens any more: {windows}"),
            }
        }
        WaitReason::Deferred(it) => {
            let next = quorate_views::clock_time(*until.insert(it.until));
            let at =
                if it.error.at.is_empty() { String::new() } else { format!("{}: ", it.error.at) };
            format!("next try at {next}: {at}{}", it.error.text.replace("\n  ", "; "))
        }
        WaitReason::Behind(id) => format!("waiting for task {}", other.insert(id)),
        WaitReason::BlockedBy(id) => format!(
            "task {0} is half done; continue or cancel it, or run `quorate queue front {1}`",
            other.insert(id),
            task.id
        ),
        WaitReason::ClusterBusy => "four other tasks are running on this cluster".into(),
        WaitReason::NoLeader(pool) => format!("no server leads pool {pool}"),
        WaitReason::ServerBusy => format!(
            "the server is running its maximum number of tasks of this kind; if this one is \
             urgent, run `quorate queue front {}`",
            task.id
        ),
    };
    rest::Reason {
        kind: reason.kind().into(),
        text,
        task: other.map(ToString::to_string),
        until: until.map(Timestamp::new),
    }
}

pub(super) fn verdict_json(task: &Task, verdict: &Verdict<'_>, now: u64) -> Option<rest::Reason> {
    let own = |kind: &str, text: &str| {
        Some(rest::Reason { kind: kind.into(), text: text.into(), task: None, until: None })
    };
    if let Some(reason) = task.held.as_ref().filter(|_| task.phase == Phase::Running) {
        // Clients tell by the kind that a task is about to stop.
        let kind = match (task.halt, task.parking.reason()) {
            (Some(_), _) => "stopping",
            (None, Some(_)) => "parking",
            (None, None) => "held",
        };
        return own(kind, reason);
    }
    match verdict {
        Verdict::Wait(reason) => Some(reason_json(task, reason, now)),
        Verdict::Start => own("starting", "about to begin"),
        Verdict::Run | Verdict::Park(_) if task.halt.is_some() => {
            own("stopping", "stopping after the running nodes finish")
        }
        Verdict::Run | Verdict::Park(_) if task.parking.reason().is_some() => {
            own("parking", "parking after the running nodes finish")
        }
        Verdict::Park(reason @ (WaitReason::Suspended(_) | WaitReason::Window(_)))
            if !task.parking.is_possible() =>
        {
            let wait = reason_json(task, reason, now);
            let exception = "only a stopped node that waits for its replacement is finished";
            let text = format!("it begins no further node: {}; {exception}", wait.text);
            Some(rest::Reason { kind: "not-parked".into(), text, ..wait })
        }
        Verdict::Park(_) if !task.parking.is_possible() => own(
            "not-parked",
            "not parked, because a node has failed or waits for its replacement, or the strategy \
             plans a pause",
        ),
        Verdict::Run | Verdict::Park(_) => None,
        Verdict::Blocked if let Some(step) = task.open_step() => {
            let also = if task.holds_queue { " and its cluster's queue" } else { "" };
            let text = format!(
                "it has not passed, and holds its runbook{also}; see `quorate runbook show {}`",
                step.runbook
            );
            own("decision", &text)
        }
        Verdict::Blocked => {
            let flag = if task.result == Some(TaskResult::Cancelled) { " --reopen" } else { "" };
            let cause = if task.result == Some(TaskResult::Failed) {
                "it has failed, so a node may be unhealthy or a change unfinished"
            } else {
                "it is half done or left a node unavailable"
            };
            let text = format!(
                "{cause}; run `quorate continue {0}{flag}` or `quorate cancel {0}`. `quorate show \
                 {0}` says whether it needs more flags",
                task.id
            );
            own("decision", &text)
        }
    }
}

pub(super) fn approval_json(task: &Task) -> Option<rest::Approval> {
    task.pending_approval().map(|approval| rest::Approval {
        revision: task.approvals.revision(),
        requested_by: approval.requested_by.clone(),
        flags: approval.flags.clone(),
    })
}

/// Returns a task without its job. `verdict` is `None` for one that has ended.
pub(crate) fn task_json(task: &Task, verdict: Option<&Verdict<'_>>, now: u64) -> rest::Task {
    let error = task.error.as_ref().or(task.deferral.as_ref().map(|it| &it.error));
    let approved_until = task.approvals.lasts_until().filter(|_| task.has_unused_approval());
    rest::Task {
        id: task.id.clone(),
        cluster: task.cluster.clone(),
        command: task.request.command.clone(),
        line: task.command_line(),
        deletes_cluster: task.deletes_cluster,
        request: json!(task.request),
        state: rest::ReportedState::Known(task.state()),
        result: task.result.map(rest::word),
        reason: verdict.and_then(|verdict| verdict_json(task, verdict, now)),
        error: error.map(error_json),
        approval: approval_json(task),
        approved_until: approved_until.map(Timestamp::new),
        request_reason: task.reason.clone(),
        step: task.step.as_ref().map(|step| rest::TaskStep {
            runbook: step.runbook.clone(),
            name: step.name.clone(),
            index: step.index,
            count: step.count,
            is_open: step.end.is_none(),
        }),
        disruptive: task.needs.is_disruptive,
        front: task.is_front(),
        by: task.by.clone(),
        schedule: task.schedule.clone(),
        created: Timestamp::new(task.created_at),
        started: task.started_at.map(Timestamp::new),
        ended: task.ended_at.map(Timestamp::new),
        job: None,
    }
}

/// Returns a task as the fleet has it now, with its reason. One that has ended has none.
pub(crate) fn task_with_reason(state: &State, task: &Task) -> rest::Task {
    let (fleet, now) = (state.fleet(), state.now());
    let queue = match task.phase {
        Phase::Ended => Vec::new(),
        Phase::Waiting | Phase::Running | Phase::Blocked => {
            fleet.queue(&task.cluster, now, &state.limits)
        }
    };
    match queue.iter().find(|(it, _)| it.id == task.id) {
        Some((task, verdict)) => task_json(task, Some(verdict), now),
        None => task_json(task, None, now),
    }
}
