//! One argument of a script: `# C* argument: {"option": …}`.
use crate::Problem;
use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use quorate_contract::{Argument, ArgumentKind};
use serde_json::{Map, Value};

const MEMBERS: [&str; 11] = [
    "option",
    "name",
    "description",
    "required",
    "default",
    "roles",
    "choices",
    "shown-as",
    "repeated",
    "value-name",
    "hidden",
];

/// Bytes of a text for `--help`.
const MAX_LINE: usize = 900;

/// The options that a command of cstar has besides its own. A script can't have them there either.
const TAKEN: [&str; 40] = [
    "all",
    "cluster-parallel",
    "cluster-serial",
    "dc-filter",
    "dc-parallel",
    "dc-serial",
    "enforced-job-id",
    "h",
    "help",
    "host",
    "host-file",
    "hosts-variables",
    "ignore-down-nodes",
    "j",
    "jmx-passwordfile",
    "jmx-username",
    "key-space",
    "keyspace",
    "max-concurrency",
    "node-done-pause-time",
    "one",
    "one-per-dc",
    "output-directory",
    "r",
    "resolve-hostnames",
    "seed-host",
    "ssh-identity-file",
    "ssh-lib",
    "ssh-password",
    "ssh-pause-time",
    "ssh-username",
    "stop-after",
    "strategy",
    "sudo-args",
    "timeout",
    "topology",
    "topology-per-dc",
    "use-sudo",
    "v",
    "verbose",
];

/// An argument as the head has it.
pub(crate) struct Given {
    pub(crate) line: usize,
    /// The variable that it sets.
    pub(crate) variable: String,
    /// What the command line takes.
    pub(crate) shown: Argument,
}

/// Reads one.
pub(crate) fn parse(line: usize, value: &str) -> Result<Given, Problem> {
    let wrong = |what: String| Problem::at(line, what);
    let members: Map<String, Value> = serde_json::from_str(value).map_err(|error| {
        wrong(match error.is_eof() {
            true => "the argument is incomplete: write it on one line".to_string(),
            false => format!("the argument is not a JSON object: {error}"),
        })
    })?;
    if let Some(other) = members.keys().find(|member| !MEMBERS.contains(&member.as_str())) {
        let known = MEMBERS.join(", ");
        return Err(wrong(format!("unknown key `{other}` in the argument; expected {known}")));
    }
    let text = |member: &str| match members.get(member) {
        Some(Value::String(text)) => Ok(text.as_str()),
        Some(_) => Err(wrong(format!("the argument's `{member}` is not a string"))),
        None => Err(wrong(format!("the argument is missing `{member}`"))),
    };
    let option = text("option")?;
    let name = option_name(option).map_err(wrong)?;
    let variable = text("name")?;
    if !is_variable(variable) {
        let what = "is not a valid variable name: use letters, digits and underscores, and do not \
                    start with a digit";
        return Err(wrong(format!("{option}: `{variable}` {what}")));
    }
    let default = default(members.get("default"))
        .map_err(|what| wrong(format!("{option}: its default {what}")))?;
    let required = members.get("required").is_some_and(is_true);
    let help = match members.get("description") {
        Some(Value::Null) => "",
        _ => text("description")?,
    };
    let list = |member: &str| members.get(member).cloned().unwrap_or(Value::Array(Vec::new()));
    let invalid = |member, error| wrong(format!("{option}: invalid {member}: {error}"));
    let shown = Argument {
        name: name.into(),
        kind: ArgumentKind::Text,
        required,
        help: help_line(help, default.as_deref()),
        // cstar wants what is required, whatever its default.
        default: default.filter(|_| !required),
        repeated: members.get("repeated").is_some_and(is_true),
        trailing: false,
        secret: false,
        positional: false,
        tunable: false,
        program: false,
        new_hosts: false,
        needs_approval: false,
        heading: None,
        value_name: members
            .get("value-name")
            .map(|_| text("value-name"))
            .transpose()?
            .map(Into::into),
        roles: serde_json::from_value(list("roles")).map_err(|error| invalid("roles", error))?,
        choices: serde_json::from_value(list("choices"))
            .map_err(|error| invalid("choices", error))?,
        scheduled_default: None,
        reading_values: Vec::new(),
        irreversible_values: Vec::new(),
        drill_values: Vec::new(),
        shown_as: match members.contains_key("shown-as") {
            true => Some(option_name(text("shown-as")?).map_err(wrong)?.into()),
            false => None,
        },
        hidden: members.get("hidden").is_some_and(is_true),
        conflicts: Vec::new(),
    };
    Ok(Given { line, variable: variable.into(), shown })
}

/// The name of an option as a command line shows it: `--days`; cstar takes `-days` as well.
fn option_name(option: &str) -> Result<&str, String> {
    let name = option.strip_prefix("--").or_else(|| option.strip_prefix('-'));
    let name = name.ok_or_else(|| format!("the option `{option}` doesn't begin with --"))?;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let is_name = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(is_allowed)
        && !name.ends_with('-')
        && name.len() <= 64;
    if !is_name {
        return Err(format!("`{option}` is not a valid option name: use letters, digits, - and _"));
    }
    if TAKEN.contains(&name) {
        return Err(format!("{option} is an option of every command: choose another name"));
    }
    Ok(name)
}

/// What Python takes for true: cstar asks for a value also where `required` is `"false"`.
fn is_true(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(truth) => *truth,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(values) => !values.is_empty(),
        Value::Object(members) => !members.is_empty(),
    }
}

fn is_variable(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
    !name.is_empty()
        && name.chars().all(is_allowed)
        && !name.starts_with(|c: char| c.is_ascii_digit())
}

/// The text of a default. One that is no text breaks cstar off, where it is used.
fn default(value: Option<&Value>) -> Result<Option<String>, &'static str> {
    match value {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) if text.contains('\0') => Err("contains a NUL character"),
        Some(Value::String(text)) => Ok(Some(text.clone())),
        Some(Value::Bool(truth)) => Ok(Some(truth.to_string())),
        // The text of 3.10 would be 3.1.
        Some(Value::Number(number)) if number.is_f64() => Err("is a decimal number: quote it"),
        Some(Value::Number(number)) => Ok(Some(number.to_string())),
        Some(Value::Array(_) | Value::Object(_)) => Err("is not a string"),
    }
}

/// A help text with what Python puts into it.
fn help_line(text: &str, default: Option<&str>) -> String {
    let text = text.replace("%(default)s", default.unwrap_or("none")).replace("%%", "%");
    one_line(&text)
}

/// A text on one line that isn't endless, as a manifest wants it.
pub(crate) fn one_line(text: &str) -> String {
    let words: Vec<&str> = text.split(|c: char| c.is_whitespace() || c.is_control()).collect();
    let mut line = String::new();
    for word in words.into_iter().filter(|word| !word.is_empty()) {
        if line.len() + word.len() >= MAX_LINE {
            line.push_str(" …");
            break;
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    line
}
