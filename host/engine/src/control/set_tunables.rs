//! Changes to a command's tunable arguments while its job exists.
use crate::{EngineError, Session, prepare::command_arguments};
use quorate_contract::{Argument, ArgumentKind, PlanContext};
use quorate_ports::JobId;
use quorate_schedule::JobSetting;
use quorate_spec::CommandRoles;
use serde_json::Value;

impl Session {
    /// Parses `NAME=VALUE` texts into settings for a job. The job's own component validates all
    /// values together. `check` sees each argument and its text before a file is read.
    ///
    /// # Errors
    /// An argument is not tunable, or the command rejects a value.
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
        let tunable = || command.manifest().arguments.iter().filter(|argument| argument.tunable);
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
            settings.push(JobSetting::Tunable { name: name.into(), value });
        }
        let context = PlanContext { arguments: all, ..PlanContext::default() };
        command
            .plan(context)
            .await
            .map_err(|refusal| EngineError::plan_refused(command.manifest(), refusal))?;
        Ok(settings)
    }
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
