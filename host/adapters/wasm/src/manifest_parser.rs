//! Parses and validates a component's manifest.
use crate::{
    action_permissions::first_word,
    epoch_ticker::WithTicks,
    guest_error,
    guest_limits::{ExceededLimit, GuestLimits},
    manifest_help::check_help,
    manifest_roles::{check_roles, check_values},
    v0_1::type_conversion::is_variable_name,
};
use quorate_contract::{Argument, ArgumentKind, Manifest, latest::StrategyManifest, wishes};
use quorate_ports::{ComponentKind, Scopes};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// An operator cannot be expected to review more programs than this.
const MAX_PROGRAMS: usize = 50;
/// The same for each other list of a manifest.
const MAX_LIST_ENTRIES: usize = 50;

/// The size limit of a manifest. quorate reads the manifests of all installed plugins at every
/// start.
const MAX_MANIFEST_BYTES: usize = 256 << 10;
/// Arguments are compared with each other, and each is an option of the command line.
const MAX_ARGUMENTS: usize = 200;

/// The manifest of one kind of component.
pub(crate) trait ComponentManifest:
    Clone + Send + Serialize + DeserializeOwned + 'static
{
    /// The kind of component that has this manifest.
    const KIND: ComponentKind;

    /// Resolves the conflicts that are no fault of the author.
    fn normalize(&mut self) {}

    /// Validates the manifest. The error is a message for the operator.
    fn validate(&self) -> Result<(), String>;
}

/// The one field that is read first, in case the manifest is for a newer host.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct HostRequirement {
    minimum_host: String,
}

/// Awaits a guest's `describe` call and parses its manifest.
///
/// # Errors
/// A message for the operator, if the guest was ended or its manifest is invalid.
pub(crate) async fn from_describe<M: ComponentManifest>(
    describe: impl Future<Output = wasmtime::Result<String>> + Send,
    limits: &GuestLimits,
) -> Result<M, String> {
    let text = WithTicks::new(describe).await;
    let text = text.map_err(|error| guest_error::describe_failure(&error, "it", limits).1)?;
    if text.len() as u64 > limits.request_bytes {
        return Err(ExceededLimit::Request.message("it", limits));
    }
    parse(&text)
}

/// Parses and validates the result of `describe`.
///
/// # Errors
/// A message for the operator, if the manifest is invalid.
pub(crate) fn parse<M: ComponentManifest>(text: &str) -> Result<M, String> {
    if text.len() > MAX_MANIFEST_BYTES {
        let size = text.len();
        return Err(format!(
            "its manifest is too large ({size} bytes, limit {MAX_MANIFEST_BYTES})"
        ));
    }
    // Check the host version first: fields for a newer host make the rest unreadable.
    if let Ok(HostRequirement { minimum_host }) = serde_json::from_str(text) {
        check_minimum_host(Some(&minimum_host))
            .map_err(|problem| format!("invalid manifest: {problem}"))?;
    }
    let mut manifest: M = wishes::read(text).map_err(|error| {
        crate::guest_error::printable(
            &format!("`describe` did not return a valid manifest: {error}"),
            400,
        )
    })?;
    manifest.normalize();
    manifest.validate().map_err(|problem| format!("invalid manifest: {problem}"))?;
    Ok(manifest)
}

impl ComponentManifest for Manifest {
    const KIND: ComponentKind = ComponentKind::Command;

    /// A library may give its argument a new spelling that the plugin already uses as a name.
    fn normalize(&mut self) {
        let names = Vec::from_iter(self.arguments.iter().map(|argument| argument.name.clone()));
        for argument in &mut self.arguments {
            argument.shown_as.take_if(|shown| names.contains(shown));
        }
    }

    fn validate(&self) -> Result<(), String> {
        check_identity(Self::KIND, &self.name, &self.version, &self.summary)?;
        if self.programs.len() > MAX_PROGRAMS {
            return Err(format!(
                "`programs` has too many entries ({}, limit {MAX_PROGRAMS}): shorten the list, or \
                 omit it to ask for any program",
                self.programs.len()
            ));
        }
        check_scopes(&Scopes::of(self))?;
        let stages = self.lighter_stages.iter().chain(&self.dry_run_stages);
        for text in self.programs.iter().chain(&self.strategy).chain(stages) {
            check_printable(text)?;
        }
        if let Some(name) = self.variables.iter().find(|name| !is_variable_name(name)) {
            return Err(format!("'{}' is not a valid variable name", excerpt(name)));
        }
        check_minimum_host(self.minimum_host.as_deref())?;
        check_arguments(&self.arguments)?;
        check_roles(self)?;
        self.heal_through.as_deref().map_or(Ok(()), check_printable)?;
        check_help(self)?;
        self.arguments.iter().try_for_each(|argument| check_default(argument, &self.programs))
    }
}

fn check_scopes(scopes: &Scopes) -> Result<(), String> {
    for (scope, list) in scopes.lists() {
        let count = list.len();
        if count > MAX_LIST_ENTRIES {
            return Err(format!(
                "`{scope}` has too many entries ({count}, limit {MAX_LIST_ENTRIES})"
            ));
        }
        list.iter().try_for_each(|entry| check_printable(entry))?;
    }
    scopes.validate().map_err(|error| error.to_string())
}

/// Rejects a default that would add a program. A default comes from the component, not from the
/// operator.
fn check_default(argument: &Argument, programs: &[String]) -> Result<(), String> {
    let Some(default) = argument.default.as_deref().filter(|_| argument.program) else {
        return Ok(());
    };
    let program = if argument.repeated { default } else { first_word(default) };
    if program.is_empty() || programs.is_empty() || programs.iter().any(|known| known == program) {
        return Ok(());
    }
    Err(format!(
        "the default of the argument '{}' runs '{}', which must be listed in `programs`",
        argument.name,
        excerpt(program)
    ))
}

impl ComponentManifest for StrategyManifest {
    const KIND: ComponentKind = ComponentKind::Strategy;

    fn validate(&self) -> Result<(), String> {
        check_identity(Self::KIND, &self.name, &self.version, &self.summary)?;
        check_minimum_host(self.minimum_host.as_deref())?;
        check_arguments(&self.arguments)?;
        if let Some(Argument { name, .. }) = self.arguments.iter().find(|it| it.new_hosts) {
            return Err(format!("the argument '{name}' of a strategy cannot be `new-hosts`"));
        }
        if let Some(Argument { name, .. }) = self.arguments.iter().find(|it| it.secret) {
            return Err(format!("the argument '{name}' of a strategy cannot be `secret`"));
        }
        if let Some(Argument { name, .. }) =
            self.arguments.iter().find(|own| own.hidden || own.shown_as.is_some())
        {
            return Err(format!(
                "the argument '{name}' of a strategy cannot be `hidden` or have `shown-as`"
            ));
        }
        let is_of_command = |argument: &&Argument| {
            !argument.roles.is_empty() || argument.scheduled_default.is_some()
        };
        if let Some(Argument { name, .. }) = self.arguments.iter().find(is_of_command) {
            return Err(format!(
                "the argument '{name}' of a strategy cannot have `roles` or a `scheduled-default`"
            ));
        }
        match self.arguments.iter().find(|argument| argument.trailing) {
            Some(argument) => Err(format!(
                "the argument '{}' cannot be `trailing`: everything after -- belongs to the \
                 command",
                argument.name
            )),
            None => Ok(()),
        }
    }
}

fn check_identity(
    kind: ComponentKind,
    name: &str,
    version: &str,
    summary: &str,
) -> Result<(), String> {
    if !is_name(name) {
        return Err(format!(
            "'{}' is not a valid {kind} name: use letters, digits, - and _, and begin with a \
             letter or digit",
            excerpt(name)
        ));
    }
    parse_version(version)
        .ok_or_else(|| format!("the version '{}' must have the form 1.2.3", excerpt(version)))?;
    check_printable(version)?;
    check_printable(summary)
}

fn check_arguments(arguments: &[Argument]) -> Result<(), String> {
    if arguments.len() > MAX_ARGUMENTS {
        return Err(format!("too many arguments ({}, limit {MAX_ARGUMENTS})", arguments.len()));
    }
    for (index, argument) in arguments.iter().enumerate() {
        check_argument(argument, arguments)
            .map_err(|problem| format!("the argument '{}' {problem}", excerpt(&argument.name)))?;
        if arguments[..index].iter().any(|other| other.name == argument.name) {
            return Err(format!("two arguments have the name '{}'", argument.name));
        }
    }
    if arguments.iter().filter(|argument| argument.trailing).count() > 1 {
        return Err("only one argument may be `trailing` (take everything after --)".into());
    }
    if arguments.iter().filter(|argument| argument.positional).count() > 1 {
        return Err("only one argument may be `positional`".into());
    }
    Ok(())
}

fn check_minimum_host(minimum: Option<&str>) -> Result<(), String> {
    let Some(minimum) = minimum else { return Ok(()) };
    let host = env!("CARGO_PKG_VERSION");
    match (parse_version(minimum), parse_version(host)) {
        (None, _) => Err(format!("minimum-host '{}' must have the form 1.2.3", excerpt(minimum))),
        (Some(needed), Some(own)) if needed > own => {
            Err(format!("the plugin needs quorate {minimum} or newer, but this is {host}"))
        }
        _ => Ok(()),
    }
}

fn check_spelling(argument: &Argument, all: &[Argument]) -> Result<(), String> {
    if argument.hidden && argument.required {
        return Err("cannot both be required and be `hidden`".into());
    }
    let Some(shown) = argument.shown_as.as_deref() else { return Ok(()) };
    let is_taken = all.iter().filter(|other| other.is_spelled(shown)).count() > 1;
    if !is_name(shown) || shown == argument.name || is_taken {
        return Err("needs a `shown-as` that is a valid option name, and is not in use".into());
    }
    // `quorate set` and the filters for secrets know an argument only by its name.
    match argument.tunable || argument.secret || argument.positional || argument.trailing {
        true => Err("cannot have `shown-as`: it is tunable, secret, or has no flag".into()),
        false => Ok(()),
    }
}

fn check_argument(argument: &Argument, all: &[Argument]) -> Result<(), String> {
    if !is_name(&argument.name) {
        return Err("has a name that is not a valid option name".into());
    }
    check_spelling(argument, all)?;
    check_printable(&argument.help)?;
    argument.scheduled_default.as_deref().map_or(Ok(()), check_printable)?;
    check_values(argument)?;
    let default = argument.default.as_deref().unwrap_or_default();
    if default.split('\n').any(|line| crate::guest_error::printable(line, usize::MAX) != line) {
        return Err("has a default with unprintable characters".into());
    }
    let given_without_name = argument.trailing && !argument.repeated;
    let flag = argument.kind == ArgumentKind::Flag;
    if given_without_name {
        return Err("is `trailing`, so it must also be `repeated`".into());
    }
    if argument.positional && (argument.kind != ArgumentKind::Text || argument.repeated) {
        return Err("is `positional`, so it must be a single text".into());
    }
    if flag && (argument.required || argument.default.is_some() || argument.repeated) {
        return Err("is a flag, so it cannot be required, be repeated or have a default".into());
    }
    if argument.required && argument.default.is_some() {
        return Err("cannot both be required and have a default".into());
    }
    let is_plain = matches!(
        argument.kind,
        ArgumentKind::Text | ArgumentKind::Integer | ArgumentKind::Duration | ArgumentKind::Flag
    );
    if argument.tunable && (!is_plain || argument.trailing) {
        return Err("cannot be `tunable`: it is a file, an upload or `trailing`".into());
    }
    // Policies see a job's programs before it runs, and `quorate set` would change them later.
    if argument.program && (argument.kind != ArgumentKind::Text || argument.tunable) {
        return Err("cannot be a `program`: only a text that is not tunable can".into());
    }
    let is_text = matches!(argument.kind, ArgumentKind::Text | ArgumentKind::File);
    if argument.new_hosts && (!is_text || argument.tunable) {
        return Err("cannot be `new-hosts`: only a file, or a text that is not tunable, can".into());
    }
    // A default would let the component choose machines that quorate logs in to.
    if argument.new_hosts && argument.default.is_some() {
        return Err("is `new-hosts`, so it cannot have a default".into());
    }
    let has_other_role = argument.tunable || argument.program || argument.new_hosts;
    if argument.secret
        && (argument.kind != ArgumentKind::Text || argument.repeated || has_other_role)
    {
        return Err("is `secret`, so it must be a single text, and not `tunable`, a `program` or \
                    `new-hosts`"
            .into());
    }
    // A default would let the component choose a file to read, or a command to run, here.
    if argument.secret && argument.default.is_some() {
        return Err("is `secret`, so it cannot have a default".into());
    }
    if matches!(argument.kind, ArgumentKind::File | ArgumentKind::Upload)
        && argument.default.is_some()
    {
        return Err(
            "is a file, so it cannot have a default: only the user may choose a file".into()
        );
    }
    for other in &argument.conflicts {
        let known = all.iter().any(|argument| argument.name == *other);
        if !known || *other == argument.name {
            return Err(format!(
                "lists '{}' in `conflicts`, but no other argument has that name",
                excerpt(other)
            ));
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
fn parse_version(version: &str) -> Option<[u64; 3]> {
    let core = version.split(['-', '+']).next()?;
    let mut parts = core.split('.').map(|part| part.parse().ok());
    let all = [parts.next()??, parts.next()??, parts.next()??];
    parts.next().is_none().then_some(all)
}

fn check_printable(text: &str) -> Result<(), String> {
    // Also reject marks that reverse the text's direction: the operator reads this before granting
    // anything.
    if text.contains('\t') || crate::guest_error::printable(text, 1_000) != text {
        return Err(format!("the text '{}' must be one printable line", excerpt(text)));
    }
    Ok(())
}

fn excerpt(text: &str) -> String {
    crate::guest_error::printable(text, 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn manifest_with(changes: Value) -> Result<Manifest, String> {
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
        parse(&manifest.to_string())
    }

    #[test]
    fn only_the_operator_can_name_new_hosts() {
        for (members, is_valid) in [
            (r#""kind": "file""#, true),
            (r#""kind": "text", "repeated": true"#, true),
            (r#""kind": "text", "default": "192.0.2.9""#, false),
            (r#""kind": "text", "tunable": true"#, false),
            (r#""kind": "integer""#, false),
        ] {
            let text = format!(r#"{{"name": "a", "help": "", "new-hosts": true, {members}}}"#);
            let argument = serde_json::from_str(&text).unwrap();
            assert_eq!(check_argument(&argument, &[]).is_ok(), is_valid, "{members}");
        }
    }

    #[test]
    fn valid_manifest_is_parsed() {
        assert_eq!(manifest_with(json!({})).unwrap().arguments.len(), 2);
        assert!(
            manifest_with(json!({"programs": ["ls"], "a.program": true, "a.default": "ls -l"}))
                .is_ok()
        );
        assert!(manifest_with(json!({"minimum-host": env!("CARGO_PKG_VERSION")})).is_ok());
        assert!(
            manifest_with(json!({"a.trailing": true, "a.repeated": true, "a.conflicts": ["b"]}))
                .is_ok()
        );
    }

    #[test]
    fn name_wins_over_shown_spelling() {
        let text = r#"{"name": "a", "version": "1.0.0", "summary": "s", "impact": "none",
            "arguments": [{"name": "in-dc", "kind": "text", "help": "h", "shown-as": "dc"},
                {"name": "dc", "kind": "text", "help": "h"}]}"#;
        assert_eq!(super::parse::<Manifest>(text).unwrap().arguments[0].shown_name(), "in-dc");
    }

    #[test]
    fn invalid_manifest_is_rejected_with_reason() {
        for (changes, problem) in [
            (json!({"name": "Re start"}), "not a valid command name"),
            (json!({"name": "-x"}), "not a valid command name"),
            (
                json!({"arguments": [
                    {"name": "a", "kind": "text", "help": "h", "shown-as": "c"},
                    {"name": "b", "kind": "text", "help": "h", "shown-as": "c"},
                ]}),
                "is not in use",
            ),
            (
                json!({"arguments": [
                    {"name": "a", "kind": "text", "help": "h", "shown-as": "b", "secret": true},
                ]}),
                "cannot have `shown-as`",
            ),
            (json!({"version": "1"}), "must have the form 1.2.3"),
            (json!({"summary": "a\u{1b}[2J"}), "printable line"),
            (json!({"summary": "a\u{202e}b"}), "printable line"),
            (json!({"programs": vec!["x"; 51]}), "too many entries (51, limit 50)"),
            (
                json!({"arguments": vec![json!({"name": "a", "kind": "text", "help": "h"}); 201]}),
                "too many arguments (201, limit 200)",
            ),
            (json!({"\u{1b}[2J": 1}), "unknown field `\u{fffd}[2J`"),
            (json!({"minimum-host": "999.0.0", "new-key": 1}), "needs quorate 999.0.0"),
            (json!({"minimum-host": "999.0.0"}), "needs quorate 999.0.0"),
            (json!({"new-key": 1}), "new-key"),
            (json!({"impact": "huge"}), "huge"),
            (json!({"help": {"group": "mine"}}), "mine"),
            (json!({"help": {"examples": vec!["-c a"; 4]}}), "too many entries (limit 3)"),
            (json!({"help": {"examples": ["-c a\nrm b"]}}), "`examples` must be one printable"),
            (json!({"help": {"hints": [{"words": ["a"], "text": "\u{1b}"}]}}), "`hints` must"),
            (json!({"no-canary": "a".repeat(301)}), "1 to 300 characters"),
            (json!({"a.value-name": ""}), "`value-name` must"),
            (json!({"a.heading": "Rare", "a.positional": true}), "cannot have a heading"),
            (json!({"a.name": "b"}), "two arguments have the name 'b'"),
            (json!({"a.name": "--b"}), "not a valid option name"),
            (json!({"a.trailing": true}), "must also be `repeated`"),
            (json!({"a.positional": true, "a.repeated": true}), "must be a single text"),
            (json!({"a.kind": "flag", "a.required": true}), "is a flag"),
            (json!({"a.required": true, "a.default": "x"}), "be required and have a default"),
            (json!({"a.default": "\u{1b}[2J"}), "unprintable characters"),
            (json!({"a.secret": true, "a.repeated": true}), "is `secret`, so it must be"),
            (
                json!({"a.secret": true, "a.kind": "text", "a.default": "exec:id"}),
                "is `secret`, so it cannot have a default",
            ),
            (json!({"variables": ["A, B"]}), "not a valid variable name"),
            (json!({"a.program": true, "a.tunable": true}), "cannot be a `program`"),
            (json!({"a.program": true, "a.kind": "file"}), "cannot be a `program`"),
            (json!({"writable-directories": ["/a/.."]}), "in `writable-directories`"),
            (json!({"programs": ["ls"], "a.program": true, "a.default": "sh -c"}), "runs 'sh'"),
            (
                json!({"programs": ["ls"], "a.program": true, "a.default": "ls x/sh",
                    "a.repeated": true}),
                "runs 'ls x/sh'",
            ),
            (json!({"a.kind": "file", "a.default": "/etc/passwd"}), "is a file"),
            (json!({"a.conflicts": ["c"]}), "no other argument"),
        ] {
            let error = manifest_with(changes.clone()).unwrap_err();
            assert!(error.contains(problem), "{changes}: {error}");
        }
        assert!(parse::<Manifest>("hello").unwrap_err().contains("not return a valid manifest"));
    }

    #[test]
    fn strategy_manifest_is_validated() {
        let with = |key: &str, value: Value| {
            let mut manifest = json!({
                "name": "rack", "version": "0.1.0", "summary": "s", "dynamic": true,
                "arguments": [{"name": "first", "kind": "text", "help": "h"}],
            });
            manifest[key] = value;
            parse::<StrategyManifest>(&manifest.to_string())
        };
        assert!(with("summary", json!("One rack at a time")).unwrap().dynamic);
        let argument = |changes: Value| {
            let mut argument = json!({"name": "first", "kind": "text", "help": "h"});
            argument.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
            json!([argument])
        };
        for (key, value, problem) in [
            ("name", json!("rack 1"), "not a valid strategy name"),
            ("version", json!("1"), "must have the form 1.2.3"),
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
            let error = with(key, value).unwrap_err();
            assert!(error.contains(problem), "{key}: {error}");
        }
    }

    #[test]
    fn versions_compare_by_number() {
        assert!(parse_version("0.10.0") > parse_version("0.9.9"));
        assert_eq!(parse_version("1.2.3-rc1"), Some([1, 2, 3]));
        assert_eq!(parse_version("1.2"), None);
        assert_eq!(parse_version("1.2.3.4"), None);
    }
}
