//! Reads a command's failure: its message, its remedy and the argument at fault.
use crate::guest_error::printable;
use quorate_contract::{Manifest, Remedy};
use quorate_ports::ArgumentFault;
use quorate_spec::{CommandRoles, rename_flags};
use serde::Deserialize;
use serde_json::Value;

/// The maximum length of a guest's final message. The rest is dropped.
pub(crate) const MAX_MESSAGE_CHARS: usize = 4_000;

/// Leaves room for the output of an action, which a command may pass on.
const MAX_EXTRA_BYTES: usize = 1 << 20;

/// The words that the SDKs put after the command line of a failed action.
const ACTION_ENDS: [&str; 4] = [": exit status ", ": signal ", ": timed out ", ": lost, "];

/// A command's failure, as the operator sees it.
pub(crate) struct CommandFailure {
    pub(crate) message: String,
    pub(crate) remedy: Option<Remedy>,
    pub(crate) argument: Option<ArgumentFault>,
}

impl CommandFailure {
    /// Parses a failure. An invalid part of `extra` is left out, because the operator needs the
    /// failure itself more than an error about its advice.
    ///
    /// Building blocks and libraries call an argument by its usual name. If the command has no
    /// such argument, they mean the one with that role.
    pub(crate) fn parse(message: &str, extra: &str, manifest: &Manifest) -> Self {
        let roles = CommandRoles::of(manifest);
        let own_name = |name: &str| {
            let mut declared = manifest.arguments.iter().map(|argument| argument.name.as_str());
            declared.find(|own| *own == name).or_else(|| roles.own_name(name))
        };
        let mut message = printable(message, MAX_MESSAGE_CHARS);
        if !quotes_flags_of_action(&message) {
            message = rename_flags(&message, own_name);
        }
        let extra = if extra.len() > MAX_EXTRA_BYTES { "" } else { extra };
        let extra: Value = serde_json::from_str(extra).unwrap_or_default();
        let argument = extra["argument"].as_str().and_then(own_name).map(|name| ArgumentFault {
            name: name.into(),
            value: extra["value"].as_str().map(str::to_owned),
        });
        Self { message, remedy: Remedy::deserialize(&extra["remedy"]).ok(), argument }
    }
}

/// Returns `true` if the flags in a message are those of a program on the node.
fn quotes_flags_of_action(message: &str) -> bool {
    let mut parts = ACTION_ENDS.iter().filter_map(|end| message.split_once(end));
    parts.any(|(command_line, _)| command_line.contains(" --"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{ArgumentKind, ArgumentRole, Impact, argument, testing::args};

    fn parse(message: &str, extra: &str) -> CommandFailure {
        let text = |name| argument(name, ArgumentKind::Text, "h");
        let arguments = vec![
            text("set"),
            text("yaml").with_role(ArgumentRole::Settings),
            text("etc").with_role(ArgumentRole::ConfDir),
        ];
        let plain = quorate_sdk::manifest("a", "1.0.0", "s", Impact::None);
        CommandFailure::parse(
            message,
            extra,
            &Manifest { arguments, roles: Some(Vec::new()), ..plain },
        )
    }

    #[test]
    fn keeps_only_known_remedies_and_declared_arguments() {
        let advice = |extra| {
            let failure = parse("", extra);
            (failure.remedy, failure.argument)
        };
        let fault = Some(ArgumentFault { name: "set".into(), value: Some("a".into()) });
        assert_eq!(advice(r#"{"remedy": "wait", "argument": "set", "value": "a"}"#), (None, fault));
        let other = advice(r#"{"remedy": "new-job", "argument": "sudo"}"#);
        assert_eq!(other, (Some(Remedy::NewJob), None));
        for extra in ["", "[]", "{"] {
            assert_eq!(advice(extra), (None, None));
        }
    }

    #[test]
    fn failure_of_a_library_names_the_renamed_flag() {
        let refusal =
            quorate_lifecycle::Paths::check(&args([("conf-dir", "a".into())])).unwrap_err();
        let failure = parse(&refusal.message, &serde_json::json!(refusal.extra).to_string());
        assert!(failure.message.starts_with("--etc \"a\" "), "{}", failure.message);
        assert_eq!(failure.argument.unwrap().name, "etc");
        let search = parse("`search`: exit status 1: check --conf-dir, or use --sudo", "");
        assert_eq!(search.message, "`search`: exit status 1: check --etc, or use --sudo");
    }

    #[test]
    fn declared_and_foreign_flags_stay() {
        for message in [
            "--set needs --conf-dirs and --store",
            "run `quorate cluster set NAME --conf-dir DIR`",
            "tool --conf-dir /a: exit status 2: unknown option --conf-dir",
        ] {
            assert_eq!(parse(message, "").message, message);
        }
    }
}
