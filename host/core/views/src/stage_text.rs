//! Renders a job's stages: its current position, and each stage in a plan or report.
use crate::{
    column_layout::table,
    counted,
    time_format::{date_time, duration, timestamp},
};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{ClusterChange, Impact, JobEnd, NodePhase, Policy, StagePolicy, StopCause};
use serde_json::{Value, json};

/// Describes an impact for the operator.
pub(crate) fn impact_text(impact: Impact) -> &'static str {
    match impact {
        Impact::None => "no impact",
        Impact::Load => "adds load",
        Impact::Down => "takes nodes down",
    }
}

/// Describes what a stage does to the cluster.
pub(crate) fn stage_impact_text(stage: &StagePolicy) -> &'static str {
    match () {
        () if stage.planned.cluster_change == Some(ClusterChange::Delete) => "stops the cluster",
        () if stage.stops_for_replacement() => impact_text(Impact::Down),
        () if stage.planned.change.is_some() => "changes the topology",
        () if stage.planned.claims => "one task per replica at a time",
        () => impact_text(stage.impact),
    }
}

/// Returns an impact as the JSON of a plan has it. These words are part of the JSON format.
pub(crate) fn impact_json_text(impact: Impact) -> &'static str {
    match impact {
        Impact::None => "no impact",
        Impact::Load => "load",
        Impact::Down => "takes its node down",
    }
}

/// Renders a stage of a plan: a heading and indented details. `extent` says how many nodes take
/// part.
pub fn stage_lines(policy: &Policy, index: usize, extent: &str) -> Vec<String> {
    let StagePolicy { planned, gates, .. } = &policy.stages[index];
    let name = &planned.name;
    let impact = stage_impact_text(&policy.stages[index]);
    // "No impact" reads as "safe", but in these jobs such a stage may remove data or machines.
    let changes_ring = policy.cluster_change().is_some() || policy.changes().next().is_some();
    let misleads = changes_ring && impact == impact_text(Impact::None);
    let impact = if misleads { String::new() } else { format!(", {impact}") };
    let stops = |until: &str| match policy.is_stage_approved(index) {
        true => "approved by --yes-through".to_owned(),
        false => format!("the job stops before this stage until you {until}"),
    };
    let gates: Vec<String> = gates.iter().map(ToString::to_string).collect();
    let only = |what: &str, stage: &Option<String>| {
        stage.as_ref().map(|stage| format!("only nodes that {what} in {stage}"))
    };
    let more = [
        Some(planned.summary.clone()).filter(|summary| !summary.is_empty()),
        only("were processed", &planned.select.done_of),
        only("failed", &planned.select.failed_of),
        (!gates.is_empty()).then(|| format!("health checks: {}", gates.join(", "))),
        planned
            .pause
            .as_ref()
            .map(|text| format!("pause ({}): {text}", stops("run `quorate continue`"))),
        planned.no_way_back.as_ref().map(|text| {
            format!("IRREVERSIBLE ({}): {text}", stops(&format!("pass --yes-through {name}")))
        }),
        planned.if_stopped.as_ref().map(|text| format!("if you stop here: {text}")),
        (planned.soak_ms > 0)
            .then(|| format!("soak: {} after the previous stage", duration(planned.soak_ms))),
    ];
    let more = more.into_iter().flatten().chain(exception_lines(&policy.stages[index]));
    let head = format!("{}. {name}  {extent}{impact}", index + 1);
    [head].into_iter().chain(more.map(|line| format!("     {line}"))).collect()
}

/// Describes each exception that a stage makes from the topology check.
fn exception_lines(stage: &StagePolicy) -> Vec<String> {
    let Some(change) = &stage.planned.change else { return Vec::new() };
    let list = |what: &str, names: &[String]| {
        (!names.is_empty()).then(|| format!("{what}: {}", names.join(", ")))
    };
    let lines = [
        list("accepts DATA LOSS in these keyspaces", &change.accept_loss),
        list(
            "accepts fewer nodes than replicas in these keyspaces",
            &stage.planned.accept_fewer_replicas,
        ),
        list("proceeds although these nodes are down too", &change.also_dead),
        change.allow_rack_change.then(|| "allows the number of racks to change".to_owned()),
    ];
    lines.into_iter().flatten().collect()
}

/// Describes a job's position in its stages in one line. Returns `None` for a job without stages.
pub(crate) fn position_text(view: &JobView, now: u64) -> Option<String> {
    let (job, all) = (&view.job, view.job.policy().stages.len());
    let started = job.stages().len();
    let is_between = job.stages().last().is_none_or(|run| run.ended_at.is_some());
    let Some(next) = job.next_stage().filter(|_| is_between) else {
        return Some(format!("stage {started} of {all}, {}", job.stage()?.planned.name));
    };
    let soak = job.soaks_until().filter(|until| *until > now);
    let soak = soak.map(|until| format!(", soaking until {} UTC", date_time(until)));
    Some(format!(
        "before stage {} of {all}, {}{}",
        started + 1,
        next.planned.name,
        soak.unwrap_or_default()
    ))
}

/// Describes a stage that has just started.
pub(crate) fn stage_started_text(view: &JobView, nodes: usize, now: u64) -> Option<String> {
    let (position, summary) = (position_text(view, now)?, &view.job.stage()?.planned.summary);
    Some(match nodes {
        0 => format!("{position}: no node needs this stage"),
        _ if summary.is_empty() => format!("{position}, on {}", counted(nodes, "node")),
        _ => format!("{position}, on {}: {summary}", counted(nodes, "node")),
    })
}

/// Returns the position, the reason and what to type next if the job has stopped between two
/// stages. `job` is the argument for `continue`.
pub(crate) fn stopped_between_stages_parts(view: &JobView, job: &str) -> Option<Vec<String>> {
    let is_between = view.job.stages().last().is_none_or(|run| run.ended_at.is_some());
    view.job.next_stage().filter(|_| is_between)?;
    let (why, flag) = match view.job.stopping()? {
        StopCause::NoWayBack { stage, text } => {
            (format!("irreversible: {text}"), format!(" --yes-through {stage}"))
        }
        StopCause::BeforeStage { text, .. } => (text.clone(), String::new()),
        other => (other.to_string(), String::new()),
    };
    // A plan is made before its job has an id, so it names commands as in `quorate logs JOB`.
    let why = why.trim_end_matches(';').replace(" JOB`", &format!(" {}`", view.definition.job));
    Some(vec![
        format!("stopped {}", position_text(view, view.last_record_at)?),
        why,
        format!("continue with `quorate continue {job}{flag}`"),
    ])
}

/// Returns the phase of each node in the stage at this index.
pub(crate) fn phases(view: &JobView, index: usize) -> Vec<(NodeId, NodePhase)> {
    let Some(run) = view.job.stages().get(index) else { return Vec::new() };
    let present = |node: &NodeId| view.job.nodes().get(node).filter(|_| run.ended_at.is_none());
    run.nodes.iter().map(|(id, phase)| (*id, present(id).map_or(*phase, |it| it.phase))).collect()
}

/// Returns the name of the first stage that a node has failed in, unless that is the current one.
pub(crate) fn earlier_failed_stage(view: &JobView, node: NodeId) -> Option<&str> {
    let (_, earlier) = view.job.stages().split_last()?;
    let index = earlier.iter().position(|run| run.nodes.get(&node) == Some(&NodePhase::Failed))?;
    Some(&view.job.policy().stages.get(index)?.planned.name)
}

fn stage_state_word(view: &JobView, index: usize) -> &'static str {
    match view.job.stages().get(index).map(|run| run.ended_at) {
        None => "waiting",
        Some(None) => "begun",
        Some(Some(_)) => "ended",
    }
}

/// Returns the targets that later stages leave out.
pub(crate) fn dropped_targets(view: &JobView) -> Vec<&str> {
    let dropped = view.definition.targets.iter().filter(|node| view.job.is_dropped(**node));
    dropped.map(|node| view.key(*node).0.as_str()).collect()
}

/// Says in brackets which stage a job has reached; empty if it has no stages or is complete.
pub(crate) fn position_suffix(view: &JobView) -> String {
    let is_complete = view.job.end() == Some(&JobEnd::Completed);
    let position = position_text(view, view.last_record_at).filter(|_| !is_complete);
    position.map(|position| format!(" ({position})")).unwrap_or_default()
}

/// Renders one line for each stage of a job.
pub(crate) fn stages_table(view: &JobView) -> String {
    let line = |(index, stage): (usize, &StagePolicy)| {
        let phases = phases(view, index);
        let all = [
            NodePhase::Done,
            NodePhase::Skipped,
            NodePhase::Failed,
            NodePhase::Running,
            NodePhase::Confirming,
            NodePhase::Waiting,
        ];
        let count = |phase: NodePhase| {
            let count = phases.iter().filter(|(_, is)| *is == phase).count();
            (count > 0).then(|| format!("{count} {}", phase.word()))
        };
        let run = view.job.stages().get(index);
        let took = run.and_then(|run| Some(duration(run.ended_at?.saturating_sub(run.started_at))));
        let more = match (run, &stage.planned.no_way_back, &stage.planned.pause) {
            (None, Some(text), _) => format!("irreversible: {text}"),
            (None, None, Some(text)) => format!("pause: {text}"),
            _ => all.into_iter().filter_map(count).collect::<Vec<_>>().join(", "),
        };
        let number = format!("stage {}", index + 1);
        [
            number,
            stage.planned.name.clone(),
            stage_state_word(view, index).into(),
            took.unwrap_or_default(),
            more,
        ]
    };
    table(&view.job.policy().stages.iter().enumerate().map(line).collect::<Vec<_>>())
}

/// Returns the members that every JSON form of a stage has.
pub(crate) fn planned_json(stage: &StagePolicy) -> Value {
    let planned = &stage.planned;
    json!({
        "name": planned.name,
        "summary": planned.summary,
        "impact": stage.impact,
        "pause": planned.pause,
        "no_way_back": planned.no_way_back,
        "soak_ms": planned.soak_ms,
        "change": planned.change.as_ref().map(|change| change.kind),
        "exceptions": planned.change.as_ref().map(|change| json!({
            "accept_loss": change.accept_loss,
            "accept_fewer_replicas": planned.accept_fewer_replicas,
            "also_dead": change.also_dead,
            "allow_rack_change": change.allow_rack_change,
            "text": exception_lines(stage),
        })),
        "if_stopped": planned.if_stopped,
    })
}

/// Renders each stage of a job as JSON, with its state.
pub(crate) fn stages_json(view: &JobView) -> Value {
    let render = |(index, stage): (usize, &StagePolicy)| {
        let (mut value, run) = (planned_json(stage), view.job.stages().get(index));
        let node = |(id, phase): (NodeId, NodePhase)| json!({ "node": view.key(id).0, "state": phase.as_str() });
        value["state"] = json!(stage_state_word(view, index));
        value["began"] = json!(run.map(|run| timestamp(run.started_at)));
        value["ended"] = json!(run.and_then(|run| run.ended_at).map(timestamp));
        value["nodes"] = phases(view, index).into_iter().map(node).collect();
        value
    };
    view.job.policy().stages.iter().enumerate().map(render).collect()
}
