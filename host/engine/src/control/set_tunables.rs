//! Changes to a command's tunable arguments while its job exists.
use crate::{
    EngineError, Session,
    prepare::{
        check_policy::plan_context_of, command_arguments, stage_validation::validate_plan,
        table_arguments::go_together,
    },
};
use quorate_contract::{Argument, ArgumentKind, Manifest, PlanContext, Stage};
use quorate_ports::JobId;
use quorate_schedule::JobSetting;
use quorate_spec::{ArgumentValue, CommandRoles, Consequence};
use serde_json::Value;
use std::collections::BTreeMap;

impl Session {
    /// Parses `NAME=VALUE` texts into settings for a job. The job's own component validates all
    /// values together. `check` sees each argument and its text before a file is read.
    ///
    /// # Errors
    /// An argument is not tunable or conflicts with another, the command rejects a value, or the
    /// values would make a stage more dangerous.
    pub async fn parse_tunables(
        &self,
        job: &JobId,
        texts: &[String],
        check: impl Fn(&CommandRoles, &Argument, &str) -> Result<(), EngineError>,
    ) -> Result<Vec<JobSetting>, EngineError> {
        if texts.is_empty() {
            return Ok(Vec::new());
        }
        let view = self.view(job).await?;
        let command = self.components.load_job_command(&view.definition).await?;
        let manifest = command.manifest();
        let tunable = || manifest.arguments.iter().filter(|argument| argument.tunable);
        let mut all = view.definition.command.arguments.clone();
        all.extend(view.job.tunables().clone());
        let mut settings = Vec::new();
        for text in texts {
            let (name, given) = text.split_once('=').ok_or_else(|| {
                EngineError::usage(format!("expected NAME=VALUE, found {text:?}"))
            })?;
            let Some(argument) = tunable().find(|argument| argument.name == name) else {
                let names: Vec<&str> = tunable().map(|argument| argument.name.as_str()).collect();
                let names = if names.is_empty() { "none".into() } else { names.join(", ") };
                let command = &view.definition.command.name;
                return Err(EngineError::usage(format!(
                    "cannot set {name} in a `{command}` job; arguments that can be set: {names}"
                )));
            };
            check(&view.definition.command.roles(), argument, given)?;
            let value = new_value(argument, given, all.get(name))?;
            all.insert(name.into(), value.clone());
            // The job takes the settings one by one, so no state in between may have a conflict.
            check_conflicts(manifest, argument, &all)?;
            settings.push(JobSetting::Tunable { name: name.into(), value });
        }
        let refused = |refusal| EngineError::plan_refused(manifest, refusal);
        let without_ring = PlanContext { arguments: all.clone(), ..PlanContext::default() };
        command.plan(without_ring).await.map_err(refused)?;
        let context = plan_context_of(&view.definition);
        let old = command.plan(context.clone()).await.map_err(refused)?;
        let new = command.plan(PlanContext { arguments: all, ..context }).await.map_err(refused)?;
        if new != old {
            let stages = |plan| validate_plan(manifest, plan).map_err(EngineError::usage);
            check_no_new_danger(manifest, &stages(old)?, &stages(new)?)?;
        }
        Ok(settings)
    }
}

/// Refuses a plan with a danger that the job's plan lacks. Consent, approval and the quorum check
/// rest on the stages with which the job was created.
fn check_no_new_danger(
    manifest: &Manifest,
    old: &[Stage],
    new: &[Stage],
) -> Result<(), EngineError> {
    for stage in new {
        let (name, class) = (&stage.name, Consequence::of_stage(manifest, stage));
        let covers =
            |own: &Stage| own.name == *name && Consequence::of_stage(manifest, own) >= class;
        if class.needs_consent() && !old.iter().any(covers) {
            let danger = class.text();
            let what = format!("cannot change this job: with these values, stage {name} {danger}");
            return Err(EngineError::usage(what).hint("start a new job with these values"));
        }
    }
    Ok(())
}

/// Refuses a conflict that either argument declares. A default conflicts with nothing.
fn check_conflicts(
    manifest: &Manifest,
    changed: &Argument,
    values: &BTreeMap<String, Value>,
) -> Result<(), EngineError> {
    let is_given = |argument: &Argument| {
        let given = values.get(&argument.name).map(items_of).unwrap_or_default();
        let is_default = |text: &str| {
            command_arguments::parse_value(argument, text).is_ok_and(|value| given == [value])
        };
        !matches!(given, [] | [Value::Bool(false)])
            && !argument.default.as_deref().is_some_and(is_default)
    };
    let texts = BTreeMap::from_iter(values.iter().map(|(name, value)| {
        let texts = items_of(value).iter().filter_map(Value::as_str).map(str::to_owned);
        (name.clone(), ArgumentValue::Texts(texts.collect()))
    }));
    let conflicts = |other: &&Argument| {
        (changed.conflicts.contains(&other.name) || other.conflicts.contains(&changed.name))
            && is_given(changed)
            && is_given(other)
            && !go_together(manifest, &texts, [changed.name.as_str(), other.name.as_str()])
    };
    let Some(other) = manifest.arguments.iter().find(conflicts) else { return Ok(()) };
    let (name, flag) = (&changed.name, other.shown_name());
    let has_default = other.kind == ArgumentKind::Flag || other.repeated || other.default.is_some();
    let hint = match other.tunable && has_default {
        true => format!("first set {flag} back to its default"),
        false => format!("start a new job without --{flag}"),
    };
    Err(EngineError::usage(format!("cannot set {name} in a job with --{flag}")).hint(hint))
}

fn items_of(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Returns an argument's value after `NAME=TEXT`. A repeated argument gains an item, and an empty
/// text clears it.
fn new_value(argument: &Argument, text: &str, old: Option<&Value>) -> Result<Value, EngineError> {
    if argument.kind == ArgumentKind::Flag {
        let invalid = |_| EngineError::usage(format!("{} takes true or false", argument.name));
        return text.parse().map(Value::Bool).map_err(invalid);
    }
    if !argument.repeated {
        return command_arguments::parse_value(argument, text);
    }
    if text.is_empty() {
        return Ok(Value::Array(Vec::new()));
    }
    let mut items = old.and_then(Value::as_array).cloned().unwrap_or_default();
    let item = command_arguments::parse_value(argument, text)?;
    if !items.contains(&item) {
        items.push(item);
    }
    Ok(Value::Array(items))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn manifest() -> Manifest {
        let arguments = json!([
            {"name": "list", "help": "", "kind": "flag", "conflicts": ["wipe", "pace", "tags"]},
            {"name": "wipe", "help": "", "kind": "flag"},
            {"name": "pace", "help": "", "kind": "integer", "default": "1"},
            {"name": "tags", "help": "", "kind": "text", "repeated": true},
        ]);
        let manifest = json!({
            "name": "own", "version": "1.0.0", "summary": "", "impact": "none",
            "arguments": arguments,
        });
        serde_json::from_value(manifest).unwrap()
    }

    #[test]
    fn conflicts_count_both_ways_but_not_for_defaults() {
        let manifest = manifest();
        for (changed, values, is_allowed) in [
            (0, json!({"list": true, "wipe": true}), false),
            (1, json!({"list": true, "wipe": true}), false),
            (2, json!({"list": true, "pace": 2}), false),
            (3, json!({"list": true, "tags": ["a"]}), false),
            (0, json!({"list": true, "wipe": false, "pace": 1, "tags": []}), true),
            (0, json!({"list": false, "wipe": true}), true),
        ] {
            let values: BTreeMap<String, Value> = serde_json::from_value(values).unwrap();
            let result = check_conflicts(&manifest, &manifest.arguments[changed], &values);
            assert_eq!(result.is_ok(), is_allowed, "{changed}: {values:?}");
        }
    }

    #[test]
    fn no_stage_may_become_more_dangerous() {
        let old = [Stage::new("a", ""), Stage { risks_data: true, ..Stage::new("b", "") }];
        for (stage, is_allowed) in [
            (json!({"name": "a", "no-way-back": "the files are gone"}), false),
            (json!({"name": "a", "impact": "down"}), false),
            (json!({"name": "c", "risks-data": true}), false),
            (json!({"name": "b", "risks-data": true, "summary": "faster"}), true),
            (json!({"name": "b"}), true),
        ] {
            let new: [Stage; 1] = [serde_json::from_value(stage).unwrap()];
            assert_eq!(check_no_new_danger(&manifest(), &old, &new).is_ok(), is_allowed, "{new:?}");
        }
    }

    #[test]
    fn flags_are_switched_and_lists_grow() {
        let set = |kind: &str, text: &str| {
            let argument =
                json!({"name": "a", "help": "", "kind": kind, "repeated": kind == "text"});
            new_value(&serde_json::from_value(argument).unwrap(), text, Some(&json!(["x"]))).ok()
        };
        assert_eq!([set("flag", "true"), set("flag", "yes")], [Some(json!(true)), None]);
        let lists = [json!(["x", "y"]), json!(["x"]), json!([])];
        assert_eq!(["y", "x", ""].map(|text| set("text", text)), lists.map(Some));
    }
}
