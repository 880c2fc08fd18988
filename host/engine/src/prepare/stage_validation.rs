//! Validates a command's plan: its stages must be consistent, and stay within the manifest.
use crate::prepare::cluster_changes;
use quorate_contract::{AfterFailure, ChangeKind, Impact, Manifest, PlanDocument, Stage};
use quorate_ring::parse::is_unprintable;
use quorate_schedule::Strategy;

/// The maximum number of stages in a plan.
const MAX_STAGES: usize = 1_000;
/// The length limits of a stage's name, which becomes part of a file name on nodes, and of its
/// texts.
const MAX_NAME_CHARS: usize = 64;
const MAX_TEXT_BYTES: usize = 1_000;
/// The longest soak, in milliseconds: a year.
const MAX_SOAK_MS: u64 = 365 * 86_400_000;

/// Validates a plan, and returns its stages: at least one.
///
/// # Errors
/// Describes the plan's first problem for the operator.
pub(crate) fn validate_plan(manifest: &Manifest, plan: PlanDocument) -> Result<Vec<Stage>, String> {
    let stages = plan.stages;
    if stages.len() > MAX_STAGES {
        return Err(format!(
            "its plan has {} stages, and the maximum is {MAX_STAGES}",
            stages.len()
        ));
    }
    for (index, stage) in stages.iter().enumerate() {
        let usable = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        if !(1..=MAX_NAME_CHARS).contains(&stage.name.len()) || !stage.name.chars().all(usable) {
            let name: String = stage.name.chars().take(MAX_NAME_CHARS).collect();
            return Err(format!(
                "its stage name {name:?} is invalid: use letters, digits, - and _"
            ));
        }
        if let Some(problem) = stage_problem(manifest, stage, &stages[..index]) {
            return Err(format!("its stage {} {problem}", stage.name));
        }
    }
    if let Some(problem) = cluster_changes::plan_problem(manifest, &stages) {
        return Err(format!("its plan {problem}"));
    }
    Ok(if stages.is_empty() { vec![Stage::new("main", "")] } else { stages })
}

/// Returns `true` if the plan is one pass over all targets, which a job runs without stages.
pub(crate) fn is_single_pass(stages: &[Stage]) -> bool {
    let [only] = stages else { return false };
    let (impact, needs_stable_ring) = (only.impact, only.needs_stable_ring);
    *only == Stage { impact, needs_stable_ring, ..Stage::new(&only.name, "") }
}

/// Returns `true` if the manifest lists the stage as lighter, by its name or without a final `-N`.
fn is_lighter(manifest: &Manifest, name: &str) -> bool {
    let stem = name.rsplit_once('-').filter(|(_, number)| number.parse::<u32>().is_ok());
    manifest.lighter_stages.iter().any(|it| it == name || stem.is_some_and(|(stem, _)| it == stem))
}

fn stage_problem(manifest: &Manifest, stage: &Stage, before: &[Stage]) -> Option<&'static str> {
    let (impact, select) = (stage.impact.unwrap_or(manifest.impact), &stage.select);
    let is_before = |name: &String| before.iter().any(|earlier| earlier.name == *name);
    let mut named = [&select.done_of, &select.failed_of, &select.rest_of].into_iter().flatten();
    let texts = [&stage.summary].into_iter().chain(&stage.pause).chain(&stage.no_way_back);
    let change = stage.change.as_ref();
    let dead = change.into_iter().flat_map(|change| change.dead.iter().chain(&change.also_dead));
    let texts = texts
        .chain(&stage.if_stopped)
        .chain(stage.notes.iter().map(|note| note.text()))
        .chain(dead.clone())
        .chain(&stage.accept_fewer_replicas)
        .chain(change.into_iter().flat_map(|change| &change.accept_loss));
    let is_unfit = |text: &String| text.len() > MAX_TEXT_BYTES || text.chars().any(is_unprintable);
    let has_impact = impact != Impact::None;
    let checks = [
        (is_before(&stage.name), "is defined twice"),
        (
            (impact < manifest.impact || stage.keeps_serving) && !is_lighter(manifest, &stage.name),
            "declares a lower impact than the manifest that was approved: list the stage in the \
             manifest's lighter-stages",
        ),
        (!named.all(is_before), "selects nodes by a stage that does not come before it"),
        (
            texts.chain(&stage.gates).chain(select.keys.iter().flatten()).any(is_unfit),
            "has text that is not a single printable line of at most 1,000 bytes",
        ),
        (
            stage
                .strategy
                .as_deref()
                .is_some_and(|name| Strategy::from_native_name(name).is_none()),
            "uses a strategy other than one, topology, quorum or all",
        ),
        ([stage.max_concurrency, select.first].contains(&Some(0)), "allows 0 nodes"),
        (
            stage.again_elsewhere && (has_impact || !stage.once),
            "sets `again-elsewhere`, which needs once and impact none",
        ),
        (stage.claims && has_impact, "sets `claims`, which needs impact none"),
        (
            stage.keeps_serving && (impact != Impact::Load || stage.risks_data),
            "sets `keeps-serving`, which needs impact load and excludes risks-data",
        ),
        (stage.read_only && !stage.keeps_serving, "sets `read-only`, which needs keeps-serving"),
        (stage.risks_data && !has_impact, "sets `risks-data`, which needs impact load or down"),
        (!stage.gates.is_empty() && !has_impact, "sets `gates`, which needs impact load or down"),
        (
            change.is_some()
                && (!has_impact
                    || stage.keeps_serving
                    || stage.after_failure == AfterFailure::GoOn),
            "sets `change`, which needs impact load or down, and excludes keeps-serving and go-on",
        ),
        (
            change.is_some_and(|it| {
                matches!(it.kind, ChangeKind::Join | ChangeKind::Leave | ChangeKind::Stop)
            }) && dead.count() > 0,
            "names dead nodes, but a join, leave or stop needs all nodes up",
        ),
        (
            stage.needs_stable_ring && (!has_impact || stage.read_only),
            "sets `needs-stable-ring`, which needs impact load or down and excludes read-only",
        ),
        (
            stage.streams.is_some() && change.is_some(),
            "sets `streams`, but the streams of a change are monitored without it",
        ),
        (
            stage.streams.as_ref().is_some_and(|streams| streams.stall_ms == Some(0)),
            "sets `stall-ms` to 0",
        ),
        (
            !stage.accept_fewer_replicas.is_empty()
                && !change.is_some_and(|it| {
                    matches!(it.kind, ChangeKind::Remove | ChangeKind::Assassinate)
                }),
            "sets `accept-fewer-replicas`, which needs the change remove or assassinate",
        ),
        (!stage.new_machines.is_empty(), "asks for new machines, but the job has its new hosts"),
        (stage.soak_ms > 0 && before.is_empty(), "has a soak, but no stage before it"),
        (stage.soak_ms > MAX_SOAK_MS, "has a soak of more than a year"),
    ];
    checks.into_iter().find(|(fails, _)| *fails).map(|(_, problem)| problem)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn rejects_inconsistent_or_overreaching_plans() {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "down", "lighter-stages": ["look", "b"]});
        let manifest = from_value(manifest).unwrap();
        let after_look = |stage| {
            let plan = json!({"stages": [{"name": "look", "impact": "none"}, stage]});
            validate_plan(&manifest, from_value(plan).unwrap())
        };
        assert!(after_look(json!({"name": "c", "select": {"done-of": "look"}})).is_ok());
        let load = json!({"name": "a", "version": "1", "summary": "s", "impact": "load"});
        let unguarded = json!({"stages": [{"name": "c", "keeps-serving": true}]});
        let refusal = validate_plan(&from_value(load).unwrap(), from_value(unguarded).unwrap());
        assert!(refusal.unwrap_err().contains("lighter-stages"));
        for (stage, expected) in [
            (json!({"name": "c", "impact": "none"}), "lighter-stages"),
            (json!({"name": "b", "keeps-serving": true}), "needs impact load"),
            (json!({"name": "b", "read-only": true}), "needs keeps-serving"),
            (json!({"name": "b", "accept-fewer-replicas": ["shop"]}), "needs the change remove"),
            (json!({"name": "c", "cluster-change": "create"}), "`cluster-change` in the manifest"),
            (json!({"name": "c", "cluster-change": "delete"}), "`cluster-change` in the manifest"),
            (json!({"name": "look"}), "is defined twice"),
            (json!({"name": "../x"}), "letters"),
            (json!({"name": "b", "select": {"rest-of": "b"}}), "does not come before"),
            (json!({"name": "b", "pause": "\u{1b}[2J"}), "printable"),
            (json!({"name": "b", "strategy": "rack"}), "a strategy other than"),
            (json!({"name": "b", "max-concurrency": 0}), "0 nodes"),
            (json!({"name": "b", "once": true, "again-elsewhere": true}), "again-elsewhere"),
            (json!({"name": "b", "claims": true}), "claims"),
            (json!({"name": "b", "streams": {"kind": "rebuild", "stall-ms": 0}}), "stall-ms"),
            (
                json!({"name": "b", "streams": {"kind": "rebuild"}, "change": {"kind": "leave"}}),
                "`streams`",
            ),
            (json!({"name": "b", "impact": "none", "risks-data": true}), "risks-data"),
            (json!({"name": "b", "impact": "none", "gates": ["new-process"]}), "gates"),
            (json!({"name": "b", "soak-ms": u64::MAX}), "a year"),
        ] {
            let message = after_look(stage).unwrap_err();
            assert!(message.contains(expected), "{message}");
        }
    }
}
