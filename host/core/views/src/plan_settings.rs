//! The lines of a plan's header that list a new cluster's arguments, and the job's provider.
use quorate_journal::{ArgumentRole, JobDefinition, StoredSpec};
use quorate_schedule::ClusterChange;
use serde_json::Value;

pub(crate) fn settings_text(created: &JobDefinition) -> String {
    let Some(StoredSpec::Known(spec)) = &created.spec else { return String::new() };
    let mut text = String::new();
    if created.policy.cluster_change() == Some(ClusterChange::Create) {
        // There may be thousands of hosts, and the header counts them.
        let roles = created.command.roles();
        let arguments = created.command.arguments.iter();
        let arguments =
            arguments.filter(|(name, _)| !roles.argument_has(name, ArgumentRole::NewHost));
        let lines = arguments.flat_map(|(name, it)| flag_lines(name, &spec.quoted_texts(name), it));
        text += &labelled("flags", lines);
    }
    if created.policy.stages.iter().any(|it| it.planned.needs_provider) {
        let settings = spec.provider.merged_settings();
        let settings = settings.iter().map(|(key, value)| format!("{key}={value}"));
        text += &labelled("provider", spec.provider.program.iter().cloned().chain(settings));
    }
    text
}

/// Prefers the typed text, because the value of a file argument is the file's content.
fn flag_lines(name: &str, typed: &[String], value: &Value) -> Vec<String> {
    match (typed, value) {
        (_, Value::Bool(is_set)) => Vec::from_iter(is_set.then(|| format!("--{name}"))),
        ([], default) => vec![format!("--{name} {default} (default)")],
        _ => typed.iter().map(|text| format!("--{name} {text}")).collect(),
    }
}

fn labelled(mut label: &str, lines: impl Iterator<Item = String>) -> String {
    lines.map(|line| format!("{:8} {line}\n", std::mem::take(&mut label))).collect()
}
