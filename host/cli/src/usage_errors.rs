//! Words clap's usage errors for operators, and adds hints for common mistakes.
use clap::{
    Command,
    error::{ContextKind, ContextValue, ErrorKind},
};
use std::{borrow::Cow, ffi::OsString};

/// Flags that operators know from other tools, each with the flags that they may mean here. The
/// first that the command has is suggested.
const USUAL_FLAGS: [(&[&str], &[&str]); 10] = [
    (&["--dc", "--datacenter", "--data-center"], &["in-dc", "dc-filter"]),
    (&["--user", "--username", "-u", "-l"], &["ssh-username"]),
    (&["--key", "--identity-file", "-i"], &["ssh-identity-file"]),
    (&["--password", "-p"], &["ssh-password-from"]),
    (&["--seed", "--seeds"], &["seed-host"]),
    (&["--node", "--nodes", "--hosts", "-H"], &["new-host", "host", "seed-host"]),
    (&["--jump", "--bastion"], &["ssh-jump"]),
    (&["--parallel", "--concurrency"], &["max-concurrency"]),
    (&["--become"], &["sudo"]),
    (&["--check", "-n"], &["dry-run"]),
];

/// Other names of the topology changes, each with the command that makes it.
const USUAL_COMMANDS: [(&[&str], &str); 3] = [
    (&["add-node", "add-nodes", "bootstrap", "join"], "grow"),
    (&["decommission"], "shrink"),
    (&["replace-node"], "replace"),
];

/// Joins `--jvm -Xmx8G` into one word, which clap would otherwise read as two flags. Other values
/// that begin with a dash stay apart: in `--jvm --dry-run`, the value was forgotten.
pub(crate) fn join_jvm_options(words: Vec<OsString>) -> Vec<OsString> {
    let mut joined: Vec<OsString> = Vec::new();
    for word in words {
        let is_option =
            ["-X", "-D", "-javaagent"].iter().any(|it| word.to_string_lossy().starts_with(it));
        let is_ours = !joined.iter().any(|earlier| earlier == "--");
        match joined.last_mut().filter(|last| **last == "--jvm" && is_option && is_ours) {
            Some(flag) => flag.extend([OsString::from("="), word]),
            None => joined.push(word),
        }
    }
    joined
}

/// Returns the text of a usage error of `command`.
pub(crate) fn render(error: &clap::Error, command: &Command, words: &[OsString]) -> String {
    let text = error.render().to_string();
    let hint = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(flag)) if error.kind() == ErrorKind::UnknownArgument => {
            unknown_flag_hint(flag, command, words)
        }
        _ => unknown_command_hint(error, command),
    };
    match hint {
        Some(hint) => format!("{}\n hint: {hint}\n", text.lines().next().unwrap_or_default()),
        None if error.kind() == ErrorKind::ValueValidation => plain_number_error(&text),
        None => text,
    }
}

fn unknown_command_hint(error: &clap::Error, parent: &Command) -> Option<String> {
    let typed = error.get(ContextKind::InvalidSubcommand)?.to_string();
    let (_, meant) = USUAL_COMMANDS.iter().find(|(names, _)| names.contains(&typed.as_str()))?;
    parent.find_subcommand(meant).map(|_| format!("did you mean `{meant}`?"))
}

fn unknown_flag_hint(flag: &str, command: &Command, words: &[OsString]) -> Option<String> {
    let find = |long: &str| command.get_arguments().find(|arg| arg.get_long() == Some(long));
    let words: Vec<_> = words.iter().map(|word| word.to_string_lossy()).collect();
    if !flag.starts_with('-') {
        return stray_word_hint(flag, command, &words);
    }
    let at = words.iter().position(|word| word.starts_with(flag))?;
    let before = words[..at].last().and_then(|word| find(word.strip_prefix("--")?));
    if let Some(arg) = before.filter(|arg| arg.get_num_args().is_some_and(|n| n.min_values() > 0)) {
        let long = arg.get_long()?;
        return Some(format!("if the value of --{long} begins with a dash, write --{long}=VALUE"));
    }
    let takes_job = command.get_positionals().any(|arg| arg.get_id() == "job");
    if takes_job && ["-c", "--cluster", "--seed-host"].contains(&flag) {
        return Some(format!("a job remembers its cluster; remove {flag} and its value"));
    }
    if command.get_positionals().any(|arg| arg.get_id() == "tunables") {
        let name = flag.trim_start_matches('-');
        return Some(format!(
            "to change an argument of the job's command: quorate set JOB {name}=VALUE\n       \
             `quorate set --help` lists the flags"
        ));
    }
    let (_, meant) = USUAL_FLAGS.iter().find(|(typed, _)| typed.contains(&flag))?;
    let meant = match (command.get_name(), *meant) {
        ("remove-dc" | "move-dc", [.., "dc-filter"]) => &["from"][..],
        (_, meant) => meant,
    };
    meant.iter().find(|long| find(long).is_some()).map(|long| format!("did you mean --{long}?"))
}

/// Returns a hint for a word that belongs to no flag.
fn stray_word_hint(word: &str, command: &Command, words: &[Cow<'_, str>]) -> Option<String> {
    let at = words.iter().rposition(|typed| typed == word)?;
    let before = |distance: usize| Some(&*words[at.checked_sub(distance)?]);
    let has = |id: &str| command.get_arguments().any(|arg| arg.get_id() == id);
    let hint = match (before(2), before(1)?) {
        (_, "--sudo") => "write the user with an equals sign: --sudo=USER",
        (Some("--set"), _) => "write the value with an equals sign: --set KEY=VALUE",
        (Some("--new-machines"), _) => "put the value in quotes: --new-machines '3 zones=a,b,c'",
        (_, "create") if command.get_arguments().any(|arg| arg.get_long() == Some("name")) => {
            return Some(format!("to name the new cluster, write --name {word}"));
        }
        (_, "backup") if ["list", "show", "verify", "purge"].contains(&word) => {
            return Some(format!("did you mean `quorate backups {word}`?"));
        }
        (_, "repair") if word == "status" => "did you mean `quorate repairs status`?",
        (_, verb) if verb == command.get_name() && has("cluster") && !has("command argv") => {
            "to select a saved cluster, write -c NAME"
        }
        _ if has("command argv") => "write -- before the program to run, and -c before a cluster",
        _ => return None,
    };
    Some(hint.into())
}

/// Replaces Rust's descriptions of invalid numbers.
fn plain_number_error(text: &str) -> String {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let Some((start, why)) = first.rsplit_once("': ") else { return text.to_owned() };
    let range = why.split_once(" is not in ").and_then(|(_, range)| range.split_once(".."));
    let why = match range.map(|(min, max)| (min, max.trim_start_matches('='))) {
        Some((min, "" | "4294967295")) => format!("expected {min} or more"),
        Some((min, max)) => format!("expected a number from {min} to {max}"),
        None => match why {
            "invalid digit found in string" | "cannot parse integer from empty string" => {
                "expected a whole number".into()
            }
            "number too large to fit in target type" => "the number is too large".into(),
            other => other.into(),
        },
    };
    format!("{start}': {why}\n{rest}")
}
