//! A command's plan, checked: nothing in it goes beyond the manifest, and all of it makes sense.
use quorate_contract::{Impact, Manifest, PlanDocument, Stage};
use quorate_ring::parse::is_unprintable;
use quorate_schedule::Strategy;

/// Most stages of a plan.
const MOST_STAGES: usize = 100;
/// Most characters of a stage's name, which is a part of a file's name on nodes; and of its texts.
const NAME_CHARS: usize = 64;
const TEXT_CHARS: usize = 1_000;
/// The longest soak, in milliseconds: a year.
const LONGEST_SOAK_MS: u64 = 365 * 86_400_000;

/// The stages of a plan; at least one.
///
/// # Errors
/// What is wrong with the plan, for people.
pub(crate) fn checked(manifest: &Manifest, plan: PlanDocument) -> Result<Vec<Stage>, String> {
    let stages = plan.stages;
    if stages.len() > MOST_STAGES {
        return Err(format!("its plan has {} stages, {MOST_STAGES} are the most", stages.len()));
    }
    for (place, stage) in stages.iter().enumerate() {
        let usable = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        if !(1..=NAME_CHARS).contains(&stage.name.len()) || !stage.name.chars().all(usable) {
            let name: String = stage.name.chars().take(NAME_CHARS).collect();
            return Err(format!("its stage is called {name:?}: letters, digits, - and _"));
        }
        if let Some(wrong) = wrong(manifest, stage, &stages[..place]) {
            return Err(format!("its stage {} {wrong}", stage.name));
        }
    }
    Ok(if stages.is_empty() { vec![Stage::new("main", "")] } else { stages })
}

/// Whether the plan is one pass over all targets, which a job runs without knowing of stages.
pub(crate) fn is_plain(stages: &[Stage]) -> bool {
    matches!(stages, [only] if *only == Stage { impact: only.impact, ..Stage::new(&only.name, "") })
}

fn wrong(manifest: &Manifest, stage: &Stage, before: &[Stage]) -> Option<&'static str> {
    let (impact, select) = (stage.impact.unwrap_or(manifest.impact), &stage.select);
    let is_before = |name: &String| before.iter().any(|earlier| earlier.name == *name);
    let mut named = [&select.done_of, &select.failed_of, &select.rest_of].into_iter().flatten();
    let texts = [&stage.summary].into_iter().chain(&stage.pause).chain(&stage.no_way_back);
    let is_unfit = |text: &String| text.len() > TEXT_CHARS || text.chars().any(is_unprintable);
    let has_impact = impact != Impact::None;
    let checks = [
        (is_before(&stage.name), "comes twice"),
        (
            (impact < manifest.impact || stage.keeps_serving)
                && !manifest.lighter_stages.contains(&stage.name),
            "makes less of what it does to nodes than its manifest, which is what was agreed to: \
             the manifest's lighter-stages have to name it",
        ),
        (!named.all(is_before), "selects by a stage that doesn't come before it"),
        (
            texts.chain(&stage.gates).chain(select.keys.iter().flatten()).any(is_unfit),
            "has a text that isn't one printable line of at most 1,000 bytes",
        ),
        (
            stage.strategy.as_deref().is_some_and(|name| Strategy::native(name).is_none()),
            "names another strategy than one, topology, quorum and all",
        ),
        ([stage.max_concurrency, select.first].contains(&Some(0)), "allows 0 nodes"),
        (
            stage.again_elsewhere && (has_impact || !stage.once),
            "has again-elsewhere, which needs once and the impact none",
        ),
        (stage.claims && has_impact, "has claims, which need the impact none"),
        (
            stage.keeps_serving && (impact != Impact::Load || stage.risks_data),
            "has keeps-serving, which needs the impact load and excludes risks-data",
        ),
        (stage.read_only && !stage.keeps_serving, "has read-only, which needs keeps-serving"),
        (stage.risks_data && !has_impact, "has risks-data, and no impact: no node would stay out"),
        (
            !stage.gates.is_empty() && !has_impact,
            "has gates, and no impact: nobody would look at them",
        ),
        (stage.soak_ms > 0 && before.is_empty(), "has a soak, and no stage before it"),
        (stage.soak_ms > LONGEST_SOAK_MS, "has a soak of more than a year"),
    ];
    checks.into_iter().find(|(fails, _)| *fails).map(|(_, wrong)| wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn a_plan_that_goes_beyond_its_manifest_or_makes_no_sense_is_refused() {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "down", "lighter-stages": ["look", "b"]});
        let manifest = from_value(manifest).unwrap();
        let after_look = |stage| {
            let plan = json!({"stages": [{"name": "look", "impact": "none"}, stage]});
            checked(&manifest, from_value(plan).unwrap())
        };
        assert!(after_look(json!({"name": "c", "select": {"done-of": "look"}})).is_ok());
        let load = json!({"name": "a", "version": "1", "summary": "s", "impact": "load"});
        let unguarded = json!({"stages": [{"name": "c", "keeps-serving": true}]});
        let refusal = checked(&from_value(load).unwrap(), from_value(unguarded).unwrap());
        assert!(refusal.unwrap_err().contains("lighter-stages"));
        for (stage, wanted) in [
            (json!({"name": "c", "impact": "none"}), "lighter-stages"),
            (json!({"name": "b", "keeps-serving": true}), "needs the impact load"),
            (json!({"name": "b", "read-only": true}), "needs keeps-serving"),
            (json!({"name": "look"}), "comes twice"),
            (json!({"name": "../x"}), "letters"),
            (json!({"name": "b", "select": {"rest-of": "b"}}), "doesn't come before"),
            (json!({"name": "b", "pause": "\u{1b}[2J"}), "printable"),
            (json!({"name": "b", "strategy": "rack"}), "another strategy"),
            (json!({"name": "b", "max-concurrency": 0}), "0 nodes"),
            (json!({"name": "b", "once": true, "again-elsewhere": true}), "again-elsewhere"),
            (json!({"name": "b", "claims": true}), "claims"),
            (json!({"name": "b", "impact": "none", "risks-data": true}), "risks-data"),
            (json!({"name": "b", "impact": "none", "gates": ["new-process"]}), "gates"),
            (json!({"name": "b", "soak-ms": u64::MAX}), "a year"),
        ] {
            let told = after_look(stage).unwrap_err();
            assert!(told.contains(wanted), "{told}");
        }
    }
}
