//! The limits of a job with a command's own `--dry-run`, which replaces quorate's.
//!
//! The command decides what it skips. The host denies the calls that it knows to stop or start
//! Cassandra, or to change a node or a machine. It cannot see what a program or a script does.
use quorate_contract::{Argument, Manifest, OnLost};
use quorate_ports::{ActionKind, ActionRequest, CallError, FileOperation};
use serde_json::Value;
use std::collections::BTreeMap;

/// The nodetool commands that take a node out of service.
pub const STOPPING_COMMANDS: [&str; 5] =
    ["decommission", "disablebinary", "disablegossip", "drain", "stopdaemon"];

/// The values that turn a switch off. Scripts have only texts.
const OFF: [&str; 8] = ["", "0", "[]", "false", "no", "none", "null", "off"];

/// Returns `true` if these arguments turn on a `--dry-run` that the command has taken over.
pub fn is_own_dry_run(manifest: &Manifest, arguments: &BTreeMap<String, Value>) -> bool {
    let is_on = |own: &Argument| {
        let Some(value) = arguments.get(&own.name) else { return false };
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_lowercase);
        let is_default = own.default.as_ref().is_some_and(|usual| usual.to_lowercase() == text);
        matches!(&*text, "true" | "yes") || !is_default && !OFF.contains(&&*text)
    };
    manifest.arguments.iter().any(|own| own.is_spelled("dry-run") && is_on(own))
}

/// Denies an action that takes the node out of service, or that announces a reboot.
pub(crate) fn check_action(work: &ActionRequest) -> Result<(), CallError> {
    if let ActionKind::Nodetool(args) = &work.kind
        && let Some(command) =
            args.first().filter(|word| STOPPING_COMMANDS.contains(&word.as_str()))
    {
        return Err(denial(&format!("run nodetool {command}")));
    }
    if work.on_lost == OnLost::Expected { Err(denial("reboot a machine")) } else { Ok(()) }
}

/// Denies a call that changes a file. A script may hand over a long answer in a temporary file, so
/// a run that has run one may remove files, as the script itself could.
pub(crate) fn check_file(operation: &FileOperation, has_run_script: bool) -> Result<(), CallError> {
    let is_allowed = match operation {
        FileOperation::Stat | FileOperation::Read(_) => true,
        FileOperation::Write(_, options)
        | FileOperation::Put(_, options)
        | FileOperation::Copy(_, options) => options.dry_run,
        FileOperation::Remove(_) => has_run_script,
    };
    if is_allowed { Ok(()) } else { Err(denial("change a file")) }
}

pub(crate) fn denial(what: &str) -> CallError {
    CallError::Denied(format!(
        "quorate does not {what} in a job with --dry-run; to see the plan and run its checks, use \
         --quorate-dry-run"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn either_spelling_counts_unless_it_is_off() {
        for (name, shown, default, value, expected) in [
            ("dry-run", None, None, json!(true), true),
            ("dry-run", None, None, json!(false), false),
            ("dry-run", Some("rehearse"), None, json!(true), true),
            ("rehearse", Some("dry-run"), None, json!(true), true),
            ("rehearse", None, None, json!(true), false),
            ("dry-run", None, Some("yes"), json!("yes"), true),
            ("dry-run", None, Some("yes"), json!("no"), false),
            ("dry-run", None, Some("never"), json!("never"), false),
            ("dry-run", None, Some("never"), json!("server"), true),
        ] {
            let manifest = json!({
                "name": "a", "version": "1", "summary": "s", "impact": "down", "arguments": [
                    {"name": name, "shown-as": shown, "default": default, "kind": "text", "help": ""},
                ],
            });
            let (manifest, arguments) =
                (from_value(manifest).unwrap(), [(name.into(), value)].into());
            assert_eq!(is_own_dry_run(&manifest, &arguments), expected, "{arguments:?}");
        }
    }
}
