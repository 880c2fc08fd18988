//! The rules about one node's settings and JVM options.
use crate::{
    rule::Rule,
    verdicts::{NODES, Verdicts, shell_word},
};
use quorate_drift::{Configuration, Part, Value};
use quorate_lifecycle::{
    Release,
    settings::{Support, advice, support},
    start_obstacles::{ConfigFile, NodeIdentity, ObstacleKind, StartFacts},
};
use quorate_sdk::NodeFacts;

/// The settings that the rules need.
pub(crate) const NAMES: [&str; 7] = [
    "authenticator",
    "auto_snapshot",
    "commit_failure_policy",
    "disk_failure_policy",
    "hinted_handoff_enabled",
    "max_hint_window",
    "max_hint_window_in_ms",
];

/// A value of a setting that breaks a rule.
struct HarmfulValue {
    rule: Rule,
    key: &'static str,
    values: &'static [&'static str],
    consequence: &'static str,
    better: &'static str,
}

const NO_HINTS: &str = "a replica that is down for a moment misses writes until the next repair";
const HARMFUL_VALUES: [HarmfulValue; 6] = [
    HarmfulValue {
        rule: Rule::AutoSnapshot,
        key: "auto_snapshot",
        values: &["false"],
        consequence: "a TRUNCATE or DROP cannot be undone",
        better: "true",
    },
    HarmfulValue {
        rule: Rule::HintsOff,
        key: "hinted_handoff_enabled",
        values: &["false"],
        consequence: NO_HINTS,
        better: "true",
    },
    HarmfulValue {
        rule: Rule::HintsOff,
        key: "max_hint_window",
        values: &["0"],
        consequence: NO_HINTS,
        better: "3h",
    },
    HarmfulValue {
        rule: Rule::HintsOff,
        key: "max_hint_window_in_ms",
        values: &["0"],
        consequence: NO_HINTS,
        better: "10800000",
    },
    HarmfulValue {
        rule: Rule::DiskFailurePolicy,
        key: "disk_failure_policy",
        values: &["ignore", "best_effort"],
        consequence: "a node with a broken disk keeps serving, with errors or old data",
        better: "stop",
    },
    HarmfulValue {
        rule: Rule::DiskFailurePolicy,
        key: "commit_failure_policy",
        values: &["ignore"],
        consequence: "a node keeps taking writes although its commit log fails",
        better: "stop",
    },
];

pub(crate) fn check(found: &Configuration, facts: &NodeFacts, verdicts: &mut Verdicts) {
    check_values(found, verdicts);
    check_keys(found, facts, verdicts);
    check_replace_address(found, facts, verdicts);
}

/// A value is a fault in the process, and also in the file, which the next start reads.
fn check_values(found: &Configuration, verdicts: &mut Verdicts) {
    for HarmfulValue { rule, key, values, consequence, better } in HARMFUL_VALUES {
        let Some(setting) = found.settings.get(key) else { continue };
        let harmful = |side: &Value| {
            values.iter().find(|value| side.text().is_some_and(|it| it.eq_ignore_ascii_case(value)))
        };
        let (value, fix) = match (harmful(&setting.file), harmful(&setting.running)) {
            (Some(value), _) => (value, format!("quorate configure --set {key}={better}")),
            (None, Some(value)) if key == "hinted_handoff_enabled" => {
                (value, "quorate run --command 'nodetool enablehandoff'".into())
            }
            (None, Some(value)) => (value, "quorate restart".into()),
            (None, None) => continue,
        };
        let evidence = format!("file: {}, running: {}", setting.file, setting.running);
        let problem = format!("{key} is {value}, so {consequence}");
        verdicts.fault(rule, key, problem, evidence, format!("`{fix} {NODES}`"));
    }
    if let Some(gap) = found.gaps.iter().find(|gap| gap.part == Part::RunningSettings) {
        let rules = [Rule::AutoSnapshot, Rule::HintsOff, Rule::DiskFailurePolicy];
        let why = format!("only the file was read: {}", gap.why);
        match gap.is_permanent {
            true => verdicts.skip_always(&rules, &why),
            false => verdicts.skip(&rules, why),
        }
    }
}

fn check_keys(found: &Configuration, facts: &NodeFacts, verdicts: &mut Verdicts) {
    let release = match Release::of(facts) {
        Ok(release) => release,
        Err(failure) => return verdicts.skip(&[Rule::UnknownSetting], failure.message),
    };
    let start = StartFacts {
        identity: NodeIdentity::from_facts(facts),
        yaml: Some(ConfigFile::changed("cassandra.yaml", found.yaml.text())),
        ..StartFacts::default()
    };
    let mut has_doubt = support("cluster_name", &release) == Support::NoTable;
    for obstacle in start.obstacles() {
        let ObstacleKind::UnknownKey(key) = &obstacle.kind else { continue };
        if !obstacle.is_certain {
            has_doubt = true;
            continue;
        }
        verdicts.fault(
            Rule::UnknownSetting,
            key,
            format!("Cassandra will not start again, because it does not know {key}"),
            format!("line {}{}", found.yaml.line(key).unwrap_or(0), advice(key, release.line())),
            format!("`quorate configure --unset {} {NODES}`", shell_word(key)),
        );
    }
    if has_doubt {
        let why = format!("quorate does not know all settings of {release}");
        verdicts.skip_always(&[Rule::UnknownSetting], &why);
    }
}

fn check_replace_address(found: &Configuration, facts: &NodeFacts, verdicts: &mut Verdicts) {
    if let Some(gap) = found.gaps.iter().find(|gap| gap.part == Part::JvmFiles) {
        verdicts.skip(&[Rule::ReplaceAddress], &gap.why);
    }
    // A node that is still joining needs the option.
    if facts.state.0.ends_with('J') {
        return;
    }
    let names = ["-Dcassandra.replace_address", "-Dcassandra.replace_address_first_boot"];
    let left_over = Vec::from_iter(names.into_iter().filter_map(|name| {
        let setting = found.settings.get(name)?;
        // If no file shows it for certain, the process has it from a variable.
        Some(match (&setting.file, &setting.running) {
            (Value::Unset, _) | (Value::Unknown, Value::Unset | Value::Unknown) => return None,
            (Value::Unknown, running) => {
                (name, running, "cassandra-env.sh or the service's variables")
            }
            (file, _) => (name, file, setting.source.as_str()),
        })
    }));
    let options = Vec::from_iter(left_over.iter().map(|(name, ..)| *name)).join("\n");
    let main_options = Some(ConfigFile::changed("", &options));
    let consequence = match (StartFacts { main_options, ..StartFacts::default() }).obstacles()[..] {
        [] => "a start with an empty disk replaces a node",
        _ => "Cassandra will not start again",
    };
    for (name, value, source) in left_over {
        let fix = match source.ends_with(".options") {
            true => format!("`quorate configure --unset={name} {NODES}`"),
            false => format!("delete the option from {source}"),
        };
        let problem = format!("{name} is left over, so {consequence}");
        let evidence = format!("{value} in {source}");
        verdicts.fault(Rule::ReplaceAddress, "", problem, evidence, fix);
    }
}
