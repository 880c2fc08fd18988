//! Keeps a service's command line from a plugin or script that expects a service's name.
use crate::EngineError;
use quorate_contract::{ArgumentRole, Manifest};
use quorate_spec::CommandRoles;
use serde_json::Value;
use std::collections::BTreeMap;

/// Refuses a command line as `--service` if the argument's default is a plain name, as in projects
/// from earlier templates. Such a command would drain its node, and then fail to restart it.
pub(crate) fn check_service_form(
    manifest: &Manifest,
    arguments: &BTreeMap<String, Value>,
) -> Result<(), EngineError> {
    let roles = CommandRoles::of(manifest);
    let Some(flag) = roles.argument(ArgumentRole::Service) else { return Ok(()) };
    let argument = manifest.arguments.iter().find(|argument| argument.name == flag);
    let default = argument.filter(|argument| !argument.program).and_then(|it| it.default.as_ref());
    let name = default.filter(|name| !name.is_empty() && !name.contains([' ', '{']));
    let line = arguments.get(flag).and_then(Value::as_str);
    let Some((name, line)) = name.zip(line.filter(|line| line.contains("{verb}"))) else {
        return Ok(());
    };
    let command = &manifest.name;
    Err(EngineError::not_started(format!(
        "--{flag} of {command} takes the name of a service, but got the command line '{line}'"
    ))
    .hint(format!(
        "if your login may control the service in the way that {command} does, add --{flag} \
         {name}; that replaces the cluster's saved service"
    ))
    .hint("or change the plugin to take a command line, as a project of `quorate plugin new` does"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn command_line_is_refused_as_a_name() {
        for (default, given, is_accepted) in [
            ("cassandra", "systemctl {verb} cassandra", false),
            ("cassandra", "service cassandra {verb}", false),
            ("cassandra", "dse", true),
            ("service cassandra {verb}", "systemctl {verb} cassandra", true),
        ] {
            let manifest = json!({
                "name": "a", "version": "1", "summary": "s", "impact": "down",
                "arguments": [{"name": "service", "kind": "text", "help": "h", "default": default}],
            });
            let arguments = from_value(json!({"service": given})).unwrap();
            let checked = check_service_form(&from_value(manifest).unwrap(), &arguments);
            assert_eq!(checked.is_ok(), is_accepted, "{default}: {given}");
        }
    }
}
