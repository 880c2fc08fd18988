//! The stages of a job: where it stands in them, and what a plan says of each.
use crate::{
    counted,
    table::table,
    time::{date_time, duration, timestamp},
};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{Impact, Phase, Policy, StagePolicy, StopCause};
use serde_json::{Value, json};

pub(crate) fn impact_text(impact: Impact) -> &'static str {
    match impact {
        Impact::None => "no impact",
        Impact::Load => "load",
        Impact::Down => "takes its node down",
    }
}

/// A stage of a plan: its line, and indented lines with what a person should know of it. `extent`
/// says how many nodes take part.
pub fn stage_lines(policy: &Policy, place: usize, extent: &str) -> Vec<String> {
    let StagePolicy { planned, impact, gates, .. } = &policy.stages[place];
    let name = &planned.name;
    let impact = if planned.claims { "takes turns on replicas" } else { impact_text(*impact) };
    let stops = |until: &str| match policy.is_allowed(place) {
        true => "--yes-through passes this".to_owned(),
        false => format!("the job stops first, until {until}"),
    };
    let gates: Vec<String> = gates.iter().map(ToString::to_string).collect();
    let only = |what: &str, stage: &Option<String>| {
        stage.as_ref().map(|stage| format!("only nodes that {what} in {stage}"))
    };
    let more = [
        Some(planned.summary.clone()).filter(|summary| !summary.is_empty()),
        only("had something to do", &planned.select.done_of),
        only("failed", &planned.select.failed_of),
        (!gates.is_empty()).then(|| format!("gates: {}", gates.join(", "))),
        planned.pause.as_ref().map(|text| format!("pause ({}): {text}", stops("`continue`"))),
        planned.no_way_back.as_ref().map(|text| {
            format!("NO WAY BACK ({}): {text}", stops(&format!("--yes-through {name}")))
        }),
        (planned.soak_ms > 0)
            .then(|| format!("soak: {} after the stage before", duration(planned.soak_ms))),
    ];
    let head = format!("{}. {name}  {extent}, {impact}", place + 1);
    [head]
        .into_iter()
        .chain(more.into_iter().flatten().map(|line| format!("     {line}")))
        .collect()
}

/// Where a job stands in its stages, in one line; none of a job without stages.
pub(crate) fn position(view: &JobView, now: u64) -> Option<String> {
    let (job, all) = (&view.job, view.job.policy().stages.len());
    let begun = job.stages().len();
    let is_between = job.stages().last().is_none_or(|run| run.ended_at.is_some());
    let Some(next) = job.next_stage().filter(|_| is_between) else {
        return Some(format!("stage {begun} of {all}, {}", job.stage()?.planned.name));
    };
    let soak = job.soaks_until().filter(|until| *until > now);
    let soak = soak.map(|until| format!(", which begins no sooner than {} UTC", date_time(until)));
    Some(format!(
        "before stage {} of {all}, {}{}",
        begun + 1,
        next.planned.name,
        soak.unwrap_or_default()
    ))
}

/// The line of a stage that has just begun.
pub(crate) fn begun_text(view: &JobView, nodes: usize, now: u64) -> Option<String> {
    let (position, summary) = (position(view, now)?, &view.job.stage()?.planned.summary);
    Some(match nodes {
        0 => format!("{position}: no node takes part"),
        _ if summary.is_empty() => format!("{position}, on {}", counted(nodes, "node")),
        _ => format!("{position}, on {}: {summary}", counted(nodes, "node")),
    })
}

/// What to type next, where the job has stopped between two stages. `job`: as `continue` takes it.
pub(crate) fn stopped_between(view: &JobView, job: &str) -> Option<String> {
    let is_between = view.job.stages().last().is_none_or(|run| run.ended_at.is_some());
    view.job.next_stage().filter(|_| is_between)?;
    let (why, flag) = match view.job.stopping()? {
        StopCause::NoWayBack { stage, text } => {
            (format!("no way back: {text}"), format!(" --yes-through {stage}"))
        }
        StopCause::BeforeStage { text, .. } => (text.clone(), String::new()),
        other => (other.to_string(), String::new()),
    };
    let (position, why) = (position(view, view.newest_at)?, why.trim_end_matches(';'));
    Some(format!("stopped {position}: {why}; go on with `quorate continue {job}{flag}`"))
}

/// Where the nodes of the stage at this place are.
fn phases(view: &JobView, place: usize) -> Vec<(NodeId, Phase)> {
    let Some(run) = view.job.stages().get(place) else { return Vec::new() };
    let present = |node: &NodeId| view.job.nodes().get(node).filter(|_| run.ended_at.is_none());
    run.nodes.iter().map(|(id, phase)| (*id, present(id).map_or(*phase, |it| it.phase))).collect()
}

fn state(view: &JobView, place: usize) -> &'static str {
    match view.job.stages().get(place).map(|run| run.ended_at) {
        None => "waiting",
        Some(None) => "begun",
        Some(Some(_)) => "ended",
    }
}

/// The targets that later stages leave out.
pub(crate) fn dropped(view: &JobView) -> Vec<&str> {
    let dropped = view.created.targets.iter().filter(|node| view.job.is_dropped(**node));
    dropped.map(|node| view.key(*node).0.as_str()).collect()
}

/// Says which stage a count of nodes is of; empty in a job without stages.
pub(crate) fn counted_in(view: &JobView) -> String {
    let stages = &view.job.policy().stages;
    let place = view.job.stages().iter().rposition(|run| !run.nodes.is_empty());
    let told = |place: usize| {
        format!(
            " (nodes of stage {} of {}, {})",
            place + 1,
            stages.len(),
            stages[place].planned.name
        )
    };
    place.map(told).unwrap_or_default()
}

/// A line for each stage of a job.
pub(crate) fn stages_table(view: &JobView) -> String {
    let line = |(place, stage): (usize, &StagePolicy)| {
        let phases = phases(view, place);
        let all = [
            Phase::Done,
            Phase::Skipped,
            Phase::Failed,
            Phase::Running,
            Phase::Confirming,
            Phase::Waiting,
        ];
        let count = |phase: Phase| {
            let count = phases.iter().filter(|(_, is)| *is == phase).count();
            (count > 0).then(|| format!("{count} {}", phase.word()))
        };
        let run = view.job.stages().get(place);
        let took = run.and_then(|run| Some(duration(run.ended_at?.saturating_sub(run.began_at))));
        let more = match (run, &stage.planned.no_way_back, &stage.planned.pause) {
            (None, Some(text), _) => format!("no way back: {text}"),
            (None, None, Some(text)) => format!("pause: {text}"),
            _ => all.into_iter().filter_map(count).collect::<Vec<_>>().join(", "),
        };
        let number = format!("stage {}", place + 1);
        [
            number,
            stage.planned.name.clone(),
            state(view, place).into(),
            took.unwrap_or_default(),
            more,
        ]
    };
    table(&view.job.policy().stages.iter().enumerate().map(line).collect::<Vec<_>>())
}

/// What is told of a stage wherever it is told as JSON.
pub(crate) fn planned_json(stage: &StagePolicy) -> Value {
    let planned = &stage.planned;
    json!({
        "name": planned.name,
        "summary": planned.summary,
        "impact": stage.impact,
        "pause": planned.pause,
        "no_way_back": planned.no_way_back,
        "soak_ms": planned.soak_ms,
    })
}

/// Each stage of a job, with what became of it.
pub(crate) fn stages_json(view: &JobView) -> Value {
    let told = |(place, stage): (usize, &StagePolicy)| {
        let (mut value, run) = (planned_json(stage), view.job.stages().get(place));
        let node =
            |(id, phase): (NodeId, Phase)| json!({ "node": view.key(id).0, "state": phase.word() });
        value["state"] = json!(state(view, place));
        value["began"] = json!(run.map(|run| timestamp(run.began_at)));
        value["ended"] = json!(run.and_then(|run| run.ended_at).map(timestamp));
        value["nodes"] = phases(view, place).into_iter().map(node).collect();
        value
    };
    view.job.policy().stages.iter().enumerate().map(told).collect()
}
