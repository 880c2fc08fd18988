//! `par`: runs a command on this machine once for each node, as cstarpar does. It uses the
//! component of `run`; the job decides where the actions run.
use crate::{flags_to_spec, invoked_name::ProgramName, manifest_flags};
use clap::{Arg, ArgAction, ArgMatches, Command};
use quorate_contract::Manifest;
use quorate_engine::EngineError;
use quorate_spec::Spec;
use std::ffi::OsString;

/// The name that is typed.
pub(crate) const NAME: &str = "par";
/// The command whose component `par` uses.
pub(crate) const COMPONENT: &str = "run";

/// The id of cstarpar's single positional argument: a whole command line.
const LINE_ARG: &str = "line";
const LOCAL_NODETOOL: &str = "local-nodetool";

/// Builds the subcommand from the manifest of `run`. The command follows the flags, so each host
/// flag takes one word.
pub(crate) fn subcommand(run: &Manifest) -> Command {
    let one = |arg: Arg| arg.num_args(1);
    cstarpar_command(run).mut_arg("seed_host", one).mut_arg("host", one)
}

/// Builds the subcommand as cstarpar has it: the command comes first, and one flag may take several
/// hosts.
pub(crate) fn cstarpar_command(run: &Manifest) -> Command {
    let line = Arg::new(LINE_ARG)
        .index(1)
        .value_name("COMMAND")
        .conflicts_with_all(["command", "script", "argv"].map(manifest_flags::arg_id))
        .help_heading("Command")
        .help("Command in quotes; {} is the node's address");
    let nodetool = Arg::new(LOCAL_NODETOOL)
        .long(LOCAL_NODETOOL)
        .action(ArgAction::SetTrue)
        .help_heading("Command")
        .help("Run nodetool on this machine (-h NODE), without SSH");
    manifest_flags::subcommand(&par_manifest(run))
        .arg(line)
        .mut_arg(manifest_flags::arg_id("argv"), |arg| arg.index(2))
        .arg(nodetool)
}

/// Returns the manifest of `run` with the name and help texts of `par`.
fn par_manifest(run: &Manifest) -> Manifest {
    let mut manifest = run.clone();
    manifest.name = NAME.into();
    manifest.summary = "Run a local command once for each node".into();
    for argument in &mut manifest.arguments {
        let help = match argument.name.as_str() {
            "command" => "Shell command; it can use $NODE_ADDRESS, $NODE_DC, …",
            "script" => "Local script; its arguments follow --",
            "argv" => "Program and arguments; {} is the node's address",
            _ => continue,
        };
        argument.help = help.into();
    }
    manifest
}

/// Turns a spec that was read as for `run` into one whose actions run locally.
///
/// # Errors
/// The current directory is unknown or not UTF-8.
pub(crate) fn apply_par_args(spec: &mut Spec, matches: &ArgMatches) -> Result<(), EngineError> {
    spec.local_command_line = matches.get_one::<String>(LINE_ARG).cloned();
    flags_to_spec::run_locally(spec, matches.get_flag(LOCAL_NODETOOL))
}

/// Moves the command line argument to the front. cstarpar allows it after two dashes, or after the
/// hosts, where `--seed-host A B 'COMMAND LINE'` would take it for a host. No host name contains a
/// blank.
pub(crate) fn move_line_first(program: ProgramName, mut words: Vec<OsString>) -> Vec<OsString> {
    let is = |at: usize, word: &str| words.get(at).is_some_and(|given| given == word);
    let verb = match (is(1, NAME), is(1, "plan") && is(2, NAME)) {
        (true, _) => 1,
        (_, true) => 2,
        _ => return words,
    };
    let end = words.iter().position(|word| word == "--");
    if let Some(end) = end.filter(|end| program == ProgramName::Cstarpar && end + 2 == words.len())
    {
        // First, so that no option takes it.
        let line = words.remove(end + 1);
        words.truncate(end);
        words.insert(verb + 1, line);
        return words;
    }
    let mut hosts = false;
    for at in verb + 1..end.unwrap_or(words.len()) {
        let word = words[at].to_string_lossy();
        if word.starts_with('-') {
            hosts = ["--seed-host", "--node", "--host"].contains(&&*word);
        } else if hosts && word.contains(char::is_whitespace) {
            let line = words.remove(at);
            words.insert(verb + 1, line);
            break;
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_after_hosts_is_not_a_host() {
        let of = |program, text: &[&str]| {
            let given = text.iter().map(OsString::from).collect();
            let made: Vec<_> = move_line_first(program, program.normalize_args(given))
                .iter()
                .map(|w| w.to_str().unwrap().to_owned())
                .collect();
            made.join("|")
        };
        let ours = |text: &[&str]| of(ProgramName::Quorate, text);
        assert_eq!(
            ours(&["q", "par", "--seed-host", "a", "b", "x {}", "-v"]),
            "q|par|x {}|--seed-host|a|b|-v"
        );
        assert_eq!(ours(&["q", "plan", "par", "--host", "a", "x {}"]), "q|plan|par|x {}|--host|a");
        for kept in [
            &["q", "par", "x {}", "--seed-host", "a"][..],
            &["q", "par", "--seed-host", "a", "--command", "x {}"],
            &["q", "par", "--seed-host", "a", "--", "x y"],
            &["q", "run", "--seed-host", "a", "x y"],
            &["q"],
        ] {
            assert_eq!(ours(kept), kept.join("|"));
        }
        let cstarpar = |text: &[&str]| of(ProgramName::Cstarpar, text);
        assert_eq!(cstarpar(&["c", "--seed-host", "a", "b", "--", "x"]), "c|par|x|--seed-host|a|b");
        assert_eq!(cstarpar(&["c", "--help"]), "c|par|--help");
        assert_eq!(cstarpar(&["c"]), "c|par");
    }
}
