//! Parses the arguments of a command or strategy: texts from the spec in, JSON values out. File
//! arguments are read here, because a component cannot read local files.
use crate::{
    EngineError,
    prepare::{secret_arguments, table_arguments::go_together, upload_arguments},
    session::input_files::InputFiles,
};
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, Manifest};
use quorate_spec::{
    ArgumentValue, CommandRoles, ExecutionSite, FlagSpellings, Spec, Targets, narrows_tables,
    parse_long_duration, shell_quote,
};
use serde_json::Value;
use std::{collections::BTreeMap, fs};

/// The name that the operator types for a command that runs locally.
pub(crate) const LOCAL_COMMAND_NAME: &str = "par";

/// Returns the texts given for an argument; `None` if its default applies.
fn given_texts<'a>(spec: &'a Spec, argument: &Argument) -> Option<&'a [String]> {
    if argument.trailing {
        return (!spec.words.is_empty()).then_some(&spec.words);
    }
    match spec.arguments.get(&argument.name)? {
        ArgumentValue::Flag(_) => None,
        ArgumentValue::Texts(texts) => Some(texts),
    }
}

/// Returns `true` if the spec gives anything for `argument`.
fn is_given(spec: &Spec, argument: &Argument) -> bool {
    match spec.arguments.get(&argument.name) {
        Some(ArgumentValue::Flag(given)) => *given,
        Some(ArgumentValue::Texts(_)) => true,
        None => argument.trailing && !spec.words.is_empty(),
    }
}

/// Rejects arguments that would otherwise be ignored silently. A command line cannot express them,
/// but a JSON spec can.
fn check_against_manifest(manifest: &Manifest, spec: &Spec) -> Result<(), EngineError> {
    let command = &manifest.name;
    for (name, given) in &spec.arguments {
        let known = manifest.arguments.iter().find(|known| known.name == *name);
        let Some(argument) = known else {
            let meant = manifest.arguments.iter().find(|known| known.is_spelled(name));
            let hint = meant.map(|known| format!("the key of --{name} is {}", known.name));
            return Err(
                EngineError::usage(format!("`{command}` has no argument {name}")).hints(hint)
            );
        };
        let invalid = match given {
            _ if argument.trailing => Some("must be given after `--`"),
            ArgumentValue::Flag(_) if argument.kind != ArgumentKind::Flag => Some("needs a value"),
            ArgumentValue::Texts(_) if argument.kind == ArgumentKind::Flag => {
                Some("takes no value")
            }
            ArgumentValue::Texts(texts) if texts.len() > 1 && !argument.repeated => {
                Some("is given twice")
            }
            ArgumentValue::Flag(_) | ArgumentValue::Texts(_) => None,
        };
        if let Some(invalid) = invalid {
            let flag = argument.shown_name();
            return Err(EngineError::usage(format!("--{flag} {invalid}")).for_argument(name));
        }
        let conflicts = |other: &&Argument| {
            argument.conflicts.contains(&other.name)
                && is_given(spec, other)
                && !go_together(manifest, &spec.arguments, [name, &other.name])
        };
        if is_given(spec, argument)
            && let Some(other) = manifest.arguments.iter().find(conflicts)
        {
            return Err(EngineError::usage(format!(
                "--{} cannot be used with --{}",
                argument.shown_name(),
                other.shown_name()
            ))
            .hints(narrows_tables(manifest, argument, &other.name).then(|| {
                format!(
                    "to leave out a table, choose its whole keyspace: --{} KEYSPACE",
                    other.shown_name()
                )
            }))
            .for_argument(name));
        }
    }
    if !spec.words.is_empty() && !manifest.arguments.iter().any(|argument| argument.trailing) {
        let what = format!("`{command}` takes no arguments after `--`: {}", spec.words.join(" "));
        return Err(EngineError::usage(what));
    }
    Ok(())
}

/// Parses the values of a command's arguments.
///
/// # Errors
/// An argument is unknown or missing, or its text is not a value of its kind.
pub(crate) fn parse_command_arguments(
    manifest: &Manifest,
    spec: &Spec,
) -> Result<BTreeMap<String, Value>, EngineError> {
    check_against_manifest(manifest, spec)?;
    let mut values = BTreeMap::new();
    for argument in &manifest.arguments {
        if argument.kind == ArgumentKind::Flag {
            let given = spec.arguments.get(&argument.name) == Some(&ArgumentValue::Flag(true));
            values.insert(argument.name.clone(), Value::Bool(given));
            continue;
        }
        let default: Vec<String> = argument.default.iter().cloned().collect();
        let given = given_texts(spec, argument).unwrap_or(&default);
        if given.is_empty() && !argument.required {
            continue;
        }
        let mut read = given.iter().map(|text| {
            if !(argument.new_hosts && argument.kind == ArgumentKind::File) {
                return parse_value(argument, text);
            }
            let list =
                InputFiles::default().read(&format!("--{}", argument.name), text.as_ref(), || None);
            match list.map_err(|error| error.for_argument(&argument.name)) {
                Ok(list) => Ok(Value::String(list.to_string())),
                Err(error) if text.parse::<std::net::IpAddr>().is_ok() => {
                    let flag = CommandRoles::of(manifest).flag(ArgumentRole::NewHost);
                    Err(error.hint(format!("for one address, use {flag}")))
                }
                Err(error) => Err(error),
            }
        });
        let value = if argument.repeated || argument.trailing {
            Value::Array(read.collect::<Result<_, _>>()?)
        } else {
            match read.next() {
                Some(value) => value?,
                None => {
                    let wanted = match argument.choices.join(", ") {
                        choices if argument.positional && !choices.is_empty() => {
                            format!("one of {choices}")
                        }
                        _ => format!("--{}", argument.shown_name()),
                    };
                    return Err(EngineError::usage(format!("`{}` needs {wanted}", manifest.name)));
                }
            }
        };
        values.insert(argument.name.clone(), value);
    }
    if let Some(line) = &spec.local_command_line
        && let Some(words) = manifest.arguments.iter().find(|argument| argument.trailing)
    {
        values.insert(words.name.clone(), split_command_line(line)?);
    }
    Ok(values)
}

/// The largest whole number that every language reads exactly from JSON: 2^53 - 1.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

pub(crate) fn parse_value(argument: &Argument, text: &str) -> Result<Value, EngineError> {
    let invalid = |why: String| {
        EngineError::usage(format!("--{}: {why}", argument.shown_name()))
            .for_argument(&argument.name)
    };
    if !argument.choices.is_empty() && !argument.choices.iter().any(|choice| choice == text) {
        return Err(invalid(format!("{text:?} is not one of {}", argument.choices.join(", "))));
    }
    Ok(match argument.kind {
        ArgumentKind::Text if argument.secret => {
            secret_arguments::parse_reference(argument, text)?;
            Value::String(secret_arguments::handle(argument))
        }
        ArgumentKind::Text | ArgumentKind::Flag => Value::String(text.to_owned()),
        ArgumentKind::Integer => {
            let number = text
                .parse::<i64>()
                .map_err(|_| invalid(format!("{text:?} is not a whole number")))?;
            if number.unsigned_abs() > MAX_SAFE_INTEGER {
                return Err(invalid(format!("the maximum is {MAX_SAFE_INTEGER}")));
            }
            Value::from(number)
        }
        ArgumentKind::Duration => Value::from(parse_long_duration(text).map_err(invalid)?),
        ArgumentKind::Upload => upload_arguments::argument_value(text).map_err(invalid)?,
        ArgumentKind::File => {
            let bytes = fs::read(text).map_err(|e| invalid(format!("cannot read {text}: {e}")))?;
            Value::String(decode(bytes).map_err(|why| invalid(format!("{text} {why}")))?)
        }
    })
}

/// Returns the text of a file unchanged, since a command may copy it to the nodes.
fn decode(bytes: Vec<u8>) -> Result<String, String> {
    String::from_utf8(bytes).map_err(|error| {
        let (bytes, valid) = (error.as_bytes(), error.utf8_error().valid_up_to());
        let line = bytes[..valid].split(|byte| *byte == b'\n').count();
        match bytes {
            [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => "is UTF-16; save it as UTF-8".into(),
            _ if bytes.contains(&0) => "is a binary file, but must be text".into(),
            _ => format!("has another encoding in line {line}; save it as UTF-8"),
        }
    })
}

/// Checks that each default is a valid value of its argument.
///
/// # Errors
/// Names the invalid default and the cause.
pub(crate) fn check_defaults(arguments: &[Argument]) -> Result<(), EngineError> {
    for argument in arguments {
        for default in argument.default.iter().chain(&argument.scheduled_default) {
            parse_value(argument, default).map_err(|error| {
                let what = error.message;
                EngineError::unreadable(format!(
                    "the plugin's manifest has an invalid default: {what}"
                ))
            })?;
        }
    }
    Ok(())
}

/// Wraps an argument's first value in a list if the argument may be repeated.
fn first_value(argument: &Argument, value: Value) -> Value {
    if argument.repeated { Value::Array(vec![value]) } else { value }
}

/// Parses a strategy's arguments, each given as `NAME=VALUE`, or as `NAME` for a flag.
pub(crate) fn parse_strategy_arguments(
    arguments: &[Argument],
    texts: &[String],
) -> Result<BTreeMap<String, Value>, EngineError> {
    let mut values = BTreeMap::new();
    for text in texts {
        let (name, given) =
            text.split_once('=').map_or((text.as_str(), None), |(n, v)| (n, Some(v)));
        let argument =
            arguments.iter().find(|argument| argument.name == name).ok_or_else(|| {
                let names: Vec<&str> = arguments.iter().map(|a| a.name.as_str()).collect();
                let hint = match names.is_empty() {
                    true => "it takes no arguments".to_owned(),
                    false => {
                        format!("use NAME=VALUE, where NAME is one of {}", names.join(", "))
                    }
                };
                EngineError::usage(format!("--strategy-arg: the strategy has no argument {name}"))
                    .hint(hint)
            })?;
        let read = match (argument.kind, given) {
            (ArgumentKind::Flag, None) => Value::Bool(true),
            (ArgumentKind::Flag, Some(_)) => {
                return Err(EngineError::usage(format!("--strategy-arg {name} takes no value")));
            }
            (_, None) => {
                return Err(EngineError::usage(format!(
                    "--strategy-arg {name} needs a value: use {name}=VALUE"
                )));
            }
            (_, Some(given)) => parse_value(argument, given)?,
        };
        match values.get_mut(name) {
            Some(Value::Array(several)) if argument.repeated => several.push(read),
            _ => drop(values.insert(name.to_owned(), first_value(argument, read))),
        }
    }
    for argument in arguments {
        if let Some(default) = &argument.default
            && !values.contains_key(&argument.name)
        {
            values.insert(
                argument.name.clone(),
                first_value(argument, parse_value(argument, default)?),
            );
        }
    }
    match arguments
        .iter()
        .find(|argument| argument.required && !values.contains_key(&argument.name))
    {
        None => Ok(values),
        Some(missing) => Err(EngineError::usage(format!(
            "the strategy needs --strategy-arg {}=VALUE: {}",
            missing.name, missing.help
        ))),
    }
}

/// Returns the command as one shortened line for lists and headers: its name, the chosen nodes and
/// the given arguments, without the contents of files.
pub(crate) fn command_summary(manifest: &Manifest, spec: &Spec) -> String {
    let name = match &spec.site {
        ExecutionSite::Node => manifest.name.clone(),
        ExecutionSite::Local { .. } => LOCAL_COMMAND_NAME.into(),
    };
    let mut words = vec![name];
    words.extend(spec.local_command_line.iter().map(|line| shell_quote(line)));
    words.extend(node_flags(manifest, &spec.targets));
    for argument in manifest.arguments.iter().filter(|argument| is_given(spec, argument)) {
        if !argument.positional {
            words.push(format!("--{}", if argument.trailing { "" } else { argument.shown_name() }));
        }
        for text in given_texts(spec, argument).unwrap_or_default() {
            words.push(shortened_value(argument, text));
        }
    }
    shortened_line(&words)
}

/// Returns the flags that choose nodes. Long lists are cut, to leave room for the arguments.
fn node_flags(manifest: &Manifest, targets: &Targets) -> Vec<String> {
    let spellings = FlagSpellings::of(manifest);
    let Targets { hosts, data_centers, racks, except, .. } = targets;
    let flag = |(name, values): (&str, &Vec<String>)| {
        let first = shell_quote(values.first()?);
        let more = if values.len() > 1 { ",…" } else { "" };
        Some(format!("{} {first}{more}", spellings.shared_flag(name)))
    };
    let lists =
        [("--node", hosts), ("--dc", data_centers), ("--rack", racks), ("--except", except)];
    lists.into_iter().filter_map(flag).collect()
}

/// Quotes a value. A file keeps only its name if the path would take up half of the summary, as
/// that of a file on a server does.
fn shortened_value(argument: &Argument, text: &str) -> String {
    match text.rsplit_once('/') {
        Some((directory, name)) if argument.kind == ArgumentKind::File && directory.len() > 60 => {
            format!("…/{}", shell_quote(name))
        }
        _ => shell_quote(text),
    }
}

/// Joins words into one line, cut after 120 characters.
fn shortened_line(words: &[String]) -> String {
    let line: String =
        words.join(" ").chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    match line.char_indices().nth(120) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Splits a command line that was given as a single word.
fn split_command_line(line: &str) -> Result<Value, EngineError> {
    let words = shlex::split(line)
        .ok_or_else(|| EngineError::usage(format!("unclosed quote in {}", shell_quote(line))))?;
    match words.is_empty() {
        true => Err(EngineError::usage("the command line is empty")),
        false => Ok(Value::Array(words.into_iter().map(Value::String).collect())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn summary_names_the_chosen_nodes() {
        let manifest = json!({"name": "own", "version": "1", "summary": "s", "impact": "none"});
        let targets = json!({"seeds": ["s"], "hosts": ["a", "b"], "data-centers": ["dc1"]});
        let spec = Spec::new("own", serde_json::from_value(targets).unwrap());
        let summary = command_summary(&serde_json::from_value(manifest).unwrap(), &spec);
        assert_eq!(summary, "own --node a,… --dc dc1");
    }

    #[test]
    fn value_must_be_one_of_the_choices() {
        let mode = r#"{"name": "mode", "kind": "text", "help": "", "choices": ["a", "b"]}"#;
        let mode = serde_json::from_str(mode).unwrap();
        assert_eq!(parse_value(&mode, "b").unwrap(), "b");
        assert_eq!(
            parse_value(&mode, "c").unwrap_err().message,
            "--mode: \"c\" is not one of a, b"
        );
    }

    #[test]
    fn missing_first_word_is_named_by_its_choices() {
        let action = json!({"name": "action", "kind": "text", "help": "", "choices": ["a", "b"],
            "positional": true, "required": true});
        let manifest = json!({"name": "own", "version": "1", "summary": "s", "impact": "none",
            "arguments": [action]});
        let spec = Spec::new("own", quorate_spec::Targets::default());
        let error = parse_command_arguments(&serde_json::from_value(manifest).unwrap(), &spec);
        assert_eq!(error.unwrap_err().message, "`own` needs one of a, b");
    }

    #[test]
    fn file_that_is_not_utf8_is_refused_with_the_cause() {
        for (bytes, why) in
            [(&b"\xff\xfea\0"[..], "UTF-16"), (b"0\x82\0", "binary"), (b"a\nK\xf6ln", "line 2")]
        {
            assert!(decode(bytes.to_vec()).unwrap_err().contains(why), "{why}");
        }
    }

    #[test]
    fn strategy_argument_may_be_repeated() {
        let rack = json!({"name": "rack", "kind": "text", "help": "h", "repeated": true,
            "default": "r1"});
        let arguments: Vec<Argument> = serde_json::from_value(json!([rack])).unwrap();
        let given = |texts: &[&str]| {
            let texts: Vec<String> = texts.iter().map(|&text| text.to_owned()).collect();
            serde_json::to_value(parse_strategy_arguments(&arguments, &texts).unwrap()).unwrap()
        };
        assert_eq!(given(&["rack=a", "rack=b"]), json!({"rack": ["a", "b"]}));
        assert_eq!(given(&[]), json!({"rack": ["r1"]}));
    }

    #[test]
    fn integers_are_limited_to_json_safe_range() {
        let argument = json!({"name": "n", "kind": "integer", "help": "h"});
        let argument: Argument = serde_json::from_value(argument).unwrap();
        let most = "9007199254740991";
        assert_eq!(parse_value(&argument, most).unwrap(), json!(9_007_199_254_740_991_i64));
        for invalid in ["9007199254740992", "-9007199254740992", "1.5"] {
            assert!(parse_value(&argument, invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn line_is_split_like_cstarpar() {
        let of = |line: &str| split_command_line(line).unwrap();
        let expected = serde_json::json!(["ssh", "{}", "echo a  b", "$HOME", "it's", ""]);
        assert_eq!(of("ssh {}  'echo a  b' $HOME \"it's\" ''"), expected);
        assert!(
            split_command_line("ssh {} 'oops").unwrap_err().to_string().contains("unclosed quote")
        );
        assert!(split_command_line("  ").unwrap_err().to_string().contains("empty"));
    }
}
