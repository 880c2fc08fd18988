//! Reads a command's failure: its message, its remedy and the argument at fault.
use crate::guest_error::printable;
use quorate_contract::{Manifest, Remedy};
use quorate_ports::{ActionKind, ArgumentFault};
use quorate_spec::{CommandRoles, rename_flags};
use serde::Deserialize;
use serde_json::Value;

/// The maximum length of a guest's final message. The rest is dropped.
pub(crate) const MAX_MESSAGE_CHARS: usize = 4_000;

/// Leaves room for the output of an action, which a command may pass on.
const MAX_EXTRA_BYTES: usize = 1 << 20;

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
    /// such argument, they mean the one with that role. `action_flags` are those of a program on
    /// the node, and stay.
    pub(crate) fn parse(
        message: &str,
        extra: &str,
        manifest: &Manifest,
        action_flags: &[String],
    ) -> Self {
        let roles = CommandRoles::of(manifest);
        let own_name = |name: &str| {
            let mut declared = manifest.arguments.iter().map(|argument| argument.name.as_str());
            declared.find(|own| *own == name).or_else(|| roles.own_name(name))
        };
        let message = rename_flags(&printable(message, MAX_MESSAGE_CHARS), |name| {
            own_name(name).filter(|_| action_flags.iter().all(|flag| flag != name))
        });
        let extra = if extra.len() > MAX_EXTRA_BYTES { "" } else { extra };
        let extra: Value = serde_json::from_str(extra).unwrap_or_default();
        let argument = extra["argument"].as_str().and_then(own_name).map(|name| ArgumentFault {
            name: name.into(),
            value: extra["value"].as_str().map(str::to_owned),
        });
        Self { message, remedy: Remedy::deserialize(&extra["remedy"]).ok(), argument }
    }
}

/// Returns the names of an action's first long flags. A message has no room for more.
pub(crate) fn flag_names(kind: &ActionKind) -> Vec<String> {
    const MAX_FLAGS: usize = MAX_MESSAGE_CHARS / "--a ".len();
    let (ActionKind::Shell(args)
    | ActionKind::Nodetool(args)
    | ActionKind::Files(args)
    | ActionKind::Script { args, .. }) = kind;
    let words = args.iter().flat_map(|argument| argument.split([' ', '=']));
    words.filter_map(|word| word.strip_prefix("--")).take(MAX_FLAGS).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{ArgumentKind, ArgumentRole, Impact, argument, testing::args};

    fn parse(message: &str, extra: &str) -> CommandFailure {
        CommandFailure::parse(message, extra, &manifest(), &[])
    }

    fn manifest() -> Manifest {
        let text = |name| argument(name, ArgumentKind::Text, "h");
        let arguments = vec![
            text("set"),
            text("yaml").with_role(ArgumentRole::Settings),
            text("etc").with_role(ArgumentRole::ConfDir),
        ];
        let plain = quorate_sdk::manifest("a", "1.0.0", "s", Impact::None);
        Manifest { arguments, roles: Some(Vec::new()), ..plain }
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
        for message in
            ["--set needs --conf-dirs and --store", "run `quorate cluster set NAME --conf-dir DIR`"]
        {
            assert_eq!(parse(message, "").message, message);
        }
        let flags = flag_names(&ActionKind::Shell(vec!["tool".into(), "--conf-dir=/a".into()]));
        let message = "the tool does not know --conf-dir";
        assert_eq!(CommandFailure::parse(message, "", &manifest(), &flags).message, message);
    }
}
