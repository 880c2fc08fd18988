//! Checks what a component says of itself.
use crate::{
    ended,
    limits::{Breach, Limits},
    permissions::first_word,
    ticker::Ticking,
    v0_1::convert::is_variable_name,
};
use quorate_contract::{Argument, ArgumentKind, Manifest, StrategyManifest, wishes};
use quorate_ports::ComponentKind;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// More programs than these can't be agreed to one by one.
const MOST_PROGRAMS: usize = 50;

/// Bytes of a manifest. Those of all that is installed are read whenever quorate starts.
const MOST_BYTES: usize = 256 << 10;
/// Arguments are compared with each other, and each is an option of the command line.
const MOST_ARGUMENTS: usize = 200;

/// What a component of some kind says of itself.
pub(crate) trait Described: Clone + Send + Serialize + DeserializeOwned + 'static {
    /// The kind that says this.
    const KIND: ComponentKind;

    /// What is wrong with it, for people.
    fn check(&self) -> Result<(), String>;
}

/// What is read of a manifest that may be of a later day.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Newer {
    minimum_host: String,
}

/// What a guest answers that is asked to describe itself.
///
/// # Errors
/// It was ended, or what is wrong with its answer; for people.
pub(crate) async fn told<M: Described>(
    describe: impl Future<Output = wasmtime::Result<String>> + Send,
    limits: &Limits,
) -> Result<M, String> {
    let text = Ticking::new(describe).await;
    let text = text.map_err(|error| ended::describe(&error, "it", limits).1)?;
    if text.len() as u64 > limits.request_bytes {
        return Err(Breach::Request.message("it", limits));
    }
    read(&text)
}

/// Reads and checks the answer of `describe`.
///
/// # Errors
/// What is wrong with it, for people.
pub(crate) fn read<M: Described>(text: &str) -> Result<M, String> {
    if text.len() > MOST_BYTES {
        let size = text.len();
        return Err(format!("its manifest has {size} bytes, and {MOST_BYTES} are the most"));
    }
    // First, since what a newer host knows besides makes the rest unreadable here.
    if let Ok(Newer { minimum_host }) = serde_json::from_str(text) {
        check_host(Some(&minimum_host)).map_err(|what| format!("its manifest is wrong: {what}"))?;
    }
    let manifest: M = wishes::read(text).map_err(|error| {
        crate::ended::printable(&format!("its describe answers no manifest: {error}"), 400)
    })?;
    manifest.check().map_err(|what| format!("its manifest is wrong: {what}"))?;
    Ok(manifest)
}

impl Described for Manifest {
    const KIND: ComponentKind = ComponentKind::Command;

    fn check(&self) -> Result<(), String> {
        check_who(Self::KIND, &self.name, &self.version, &self.summary)?;
        if self.programs.len() > MOST_PROGRAMS {
            return Err(format!(
                "it names {} programs, more than anybody reads: leave them out, which means any",
                self.programs.len()
            ));
        }
        for text in self.programs.iter().chain(&self.strategy).chain(&self.lighter_stages) {
            printable(text)?;
        }
        if let Some(name) = self.variables.iter().find(|name| !is_variable_name(name)) {
            return Err(format!("'{}' can't be the name of a variable", shown(name)));
        }
        check_host(self.minimum_host.as_deref())?;
        check_arguments(&self.arguments)?;
        self.arguments.iter().try_for_each(|argument| check_default(argument, &self.programs))
    }
}

/// Refuses a default that would add a program: a default is the component's word, not the
/// operator's.
fn check_default(argument: &Argument, programs: &[String]) -> Result<(), String> {
    let Some(default) = argument.default.as_deref().filter(|_| argument.program) else {
        return Ok(());
    };
    let program = if argument.repeated { default } else { first_word(default) };
    if program.is_empty() || programs.is_empty() || programs.iter().any(|known| known == program) {
        return Ok(());
    }
    Err(format!(
        "the default of the argument '{}' runs '{}', which `programs` has to name",
        argument.name,
        shown(program)
    ))
}

impl Described for StrategyManifest {
    const KIND: ComponentKind = ComponentKind::Strategy;

    fn check(&self) -> Result<(), String> {
        check_who(Self::KIND, &self.name, &self.version, &self.summary)?;
        check_host(self.minimum_host.as_deref())?;
        check_arguments(&self.arguments)?;
        match self.arguments.iter().find(|argument| argument.trailing) {
            Some(argument) => Err(format!(
                "the argument '{}' takes what follows --, which belongs to the command",
                argument.name
            )),
            None => Ok(()),
        }
    }
}

fn check_who(kind: ComponentKind, name: &str, version: &str, summary: &str) -> Result<(), String> {
    if !is_name(name) {
        return Err(format!(
            "'{}' can't be the name of a {kind}: letters, digits, - and _ can, a letter first",
            shown(name)
        ));
    }
    numbers(version).ok_or_else(|| format!("its version '{}' isn't like 1.2.3", shown(version)))?;
    printable(version)?;
    printable(summary)
}

fn check_arguments(arguments: &[Argument]) -> Result<(), String> {
    if arguments.len() > MOST_ARGUMENTS {
        return Err(format!(
            "it has {} arguments, and {MOST_ARGUMENTS} are the most",
            arguments.len()
        ));
    }
    for (place, argument) in arguments.iter().enumerate() {
        check_argument(argument, arguments)
            .map_err(|what| format!("the argument '{}' {what}", shown(&argument.name)))?;
        if arguments[..place].iter().any(|other| other.name == argument.name) {
            return Err(format!("there are two arguments '{}'", argument.name));
        }
    }
    if arguments.iter().filter(|argument| argument.trailing).count() > 1 {
        return Err("two arguments take what follows --".into());
    }
    Ok(())
}

fn check_host(minimum: Option<&str>) -> Result<(), String> {
    let Some(minimum) = minimum else { return Ok(()) };
    let host = env!("CARGO_PKG_VERSION");
    match (numbers(minimum), numbers(host)) {
        (None, _) => Err(format!("minimum-host '{}' isn't like 1.2.3", shown(minimum))),
        (Some(needed), Some(own)) if needed > own => {
            Err(format!("it needs quorate {minimum}, and this is {host}"))
        }
        _ => Ok(()),
    }
}

fn check_argument(argument: &Argument, all: &[Argument]) -> Result<(), String> {
    if !is_name(&argument.name) {
        return Err("has a name that can't be typed as an option".into());
    }
    printable(&argument.help)?;
    let default = argument.default.as_deref().unwrap_or_default();
    if default.split('\n').any(|line| crate::ended::printable(line, usize::MAX) != line) {
        return Err("has a default that can't be printed".into());
    }
    let given_without_name = argument.trailing && !argument.repeated;
    let flag = argument.kind == ArgumentKind::Flag;
    if given_without_name {
        return Err("is trailing, and with that has to be repeated".into());
    }
    if flag && (argument.required || argument.default.is_some() || argument.repeated) {
        return Err("is a flag, which is given or not and nothing else".into());
    }
    if argument.required && argument.default.is_some() {
        return Err("is required and has a default".into());
    }
    let is_plain = matches!(
        argument.kind,
        ArgumentKind::Text | ArgumentKind::Integer | ArgumentKind::Duration
    );
    if argument.tunable && (!is_plain || argument.repeated || argument.trailing) {
        return Err("is tunable, which only a single text, number or duration can be".into());
    }
    // Policies see a job's programs before it runs, and `quorate set` would change them later.
    if argument.program && (argument.kind != ArgumentKind::Text || argument.tunable) {
        return Err("is a program, which only a text that isn't tunable can be".into());
    }
    if argument.secret {
        // A job's journal holds what it was given.
        return Err("is secret, and this version can't keep a secret".into());
    }
    if matches!(argument.kind, ArgumentKind::File | ArgumentKind::Upload)
        && argument.default.is_some()
    {
        return Err("is a file and has a default; only the operator names files".into());
    }
    for other in &argument.conflicts {
        let known = all.iter().any(|argument| argument.name == *other);
        if !known || *other == argument.name {
            return Err(format!("conflicts with '{}', which is no other argument", shown(other)));
        }
    }
    Ok(())
}

/// Letters, digits, dashes and underscores, beginning with a letter or digit and not ending with a
/// dash.
fn is_name(name: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    name.len() <= 64
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && !name.ends_with('-')
        && name.chars().all(allowed)
}

/// `1.2.3` as numbers; what follows a `-` or `+` doesn't count.
fn numbers(version: &str) -> Option<[u64; 3]> {
    let core = version.split(['-', '+']).next()?;
    let mut parts = core.split('.').map(|part| part.parse().ok());
    let all = [parts.next()??, parts.next()??, parts.next()??];
    parts.next().is_none().then_some(all)
}

fn printable(text: &str) -> Result<(), String> {
    // Nor marks that reverse the order of text: this is read by who grants something.
    if text.contains('\t') || crate::ended::printable(text, 1_000) != text {
        return Err(format!("a text isn't one printable line: '{}'", shown(text)));
    }
    Ok(())
}

fn shown(text: &str) -> String {
    crate::ended::printable(text, 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn with(changes: Value) -> Result<Manifest, String> {
        let mut manifest = json!({
            "name": "restart", "version": "0.1.0", "summary": "s", "impact": "down",
            "arguments": [
                {"name": "a", "kind": "text", "help": "h"},
                {"name": "b", "kind": "text", "help": "h"},
            ],
        });
        for (key, value) in changes.as_object().unwrap() {
            match key.strip_prefix("a.") {
                Some(key) => manifest["arguments"][0][key] = value.clone(),
                None => manifest[key] = value.clone(),
            }
        }
        read(&manifest.to_string())
    }

    #[test]
    fn a_manifest_is_read() {
        assert_eq!(with(json!({})).unwrap().arguments.len(), 2);
        assert!(with(json!({"programs": ["ls"], "a.program": true, "a.default": "ls -l"})).is_ok());
        assert!(with(json!({"minimum-host": env!("CARGO_PKG_VERSION")})).is_ok());
        assert!(
            with(json!({"a.trailing": true, "a.repeated": true, "a.conflicts": ["b"]})).is_ok()
        );
    }

    #[test]
    fn a_wrong_manifest_is_refused_with_what_is_wrong() {
        for (changes, what) in [
            (json!({"name": "Re start"}), "name of a command"),
            (json!({"name": "-x"}), "name of a command"),
            (json!({"version": "1"}), "isn't like 1.2.3"),
            (json!({"summary": "a\u{1b}[2J"}), "printable line"),
            (json!({"summary": "a\u{202e}b"}), "printable line"),
            (json!({"programs": vec!["x"; 51]}), "more than anybody reads"),
            (
                json!({"arguments": vec![json!({"name": "a", "kind": "text", "help": "h"}); 201]}),
                "201 arguments, and 200",
            ),
            (json!({"\u{1b}[2J": 1}), "unknown field `\u{fffd}[2J`"),
            (json!({"minimum-host": "999.0.0", "new-key": 1}), "needs quorate 999.0.0"),
            (json!({"minimum-host": "999.0.0"}), "needs quorate 999.0.0"),
            (json!({"new-key": 1}), "new-key"),
            (json!({"impact": "huge"}), "huge"),
            (json!({"a.name": "b"}), "two arguments 'b'"),
            (json!({"a.name": "--b"}), "typed as an option"),
            (json!({"a.trailing": true}), "has to be repeated"),
            (json!({"a.kind": "flag", "a.required": true}), "is a flag"),
            (json!({"a.required": true, "a.default": "x"}), "required and has a default"),
            (json!({"a.default": "\u{1b}[2J"}), "can't be printed"),
            (json!({"a.secret": true}), "is secret"),
            (json!({"variables": ["A, B"]}), "name of a variable"),
            (json!({"a.program": true, "a.tunable": true}), "is a program"),
            (json!({"a.program": true, "a.kind": "file"}), "is a program"),
            (json!({"programs": ["ls"], "a.program": true, "a.default": "sh -c"}), "runs 'sh'"),
            (
                json!({"programs": ["ls"], "a.program": true, "a.default": "ls x/sh",
                    "a.repeated": true}),
                "runs 'ls x/sh'",
            ),
            (json!({"a.kind": "file", "a.default": "/etc/passwd"}), "is a file"),
            (json!({"a.conflicts": ["c"]}), "no other argument"),
        ] {
            let why = with(changes.clone()).unwrap_err();
            assert!(why.contains(what), "{changes}: {why}");
        }
        assert!(read::<Manifest>("hello").unwrap_err().contains("no manifest"));
    }

    #[test]
    fn a_manifest_of_a_strategy_is_checked_alike() {
        let with = |key: &str, value: Value| {
            let mut manifest = json!({
                "name": "rack", "version": "0.1.0", "summary": "s", "dynamic": true,
                "arguments": [{"name": "first", "kind": "text", "help": "h"}],
            });
            manifest[key] = value;
            read::<StrategyManifest>(&manifest.to_string())
        };
        assert!(with("summary", json!("One rack at a time")).unwrap().dynamic);
        let argument = |changes: Value| {
            let mut argument = json!({"name": "first", "kind": "text", "help": "h"});
            argument.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
            json!([argument])
        };
        for (key, value, what) in [
            ("name", json!("rack 1"), "name of a strategy"),
            ("version", json!("1"), "isn't like 1.2.3"),
            ("summary", json!("a\nb"), "printable line"),
            ("minimum-host", json!("999.0.0"), "needs quorate 999.0.0"),
            ("impact", json!("down"), "impact"),
            ("arguments", argument(json!({"kind": "flag", "required": true})), "is a flag"),
            (
                "arguments",
                argument(json!({"trailing": true, "repeated": true})),
                "belongs to the command",
            ),
        ] {
            let why = with(key, value).unwrap_err();
            assert!(why.contains(what), "{key}: {why}");
        }
    }

    #[test]
    fn versions_compare_by_number() {
        assert!(numbers("0.10.0") > numbers("0.9.9"));
        assert_eq!(numbers("1.2.3-rc1"), Some([1, 2, 3]));
        assert_eq!(numbers("1.2"), None);
        assert_eq!(numbers("1.2.3.4"), None);
    }
}
