//! Offers the commands that begin and end a node's maintenance as subcommands of the verb `node`.
//! `node-WORD --node NODE` becomes `node WORD NODE`; the first spelling stays, but is hidden.
use clap::{Arg, ArgAction, Command};
use quorate_contract::{CommandRole, Manifest};
use quorate_spec::CommandRoles;

/// The verb.
pub(crate) const NODE_VERB: &str = "node";

/// Returns the word after the verb that calls this command. `None` means that it has none, or that
/// a user's command among `all` hides the verb.
pub(crate) fn word_of<'a>(manifest: &'a Manifest, all: &[Manifest]) -> Option<&'a str> {
    let word = manifest.name.strip_prefix(NODE_VERB)?.strip_prefix('-')?;
    let roles = CommandRoles::of(manifest);
    let has_role =
        roles.has(CommandRole::BeginsMaintenance) || roles.has(CommandRole::EndsMaintenance);
    let is_free = !["", "show", "log", "logs", "help"].contains(&word)
        && all.iter().all(|other| other.name != NODE_VERB);
    (has_role && is_free).then_some(word)
}

/// Returns the command that these words call: its name, or the verb and its word.
pub(crate) fn command_at<'a>(path: &[&str], all: &'a [Manifest]) -> Option<&'a Manifest> {
    all.iter().find(|manifest| match path {
        [NODE_VERB, word] => word_of(manifest, all) == Some(*word),
        [name] => manifest.name == *name,
        _ => false,
    })
}

/// Adds a command below the verb of `tree`, with the node as its positional argument.
pub(crate) fn mount(mut tree: Command, word: &str, command: Command) -> Command {
    let adapt = |arg: Arg| match arg.get_long() {
        Some(NODE_VERB) => {
            let positional = arg.long(None).alias(None).value_name("NODE").num_args(1);
            let positional = positional.action(ArgAction::Set).required(true);
            positional.help("The node").long_help(None).help_heading(None)
        }
        // With several values, it would take the node for a seed.
        Some("seed-host") => arg.num_args(1),
        Some("dc" | "rack" | "except" | "canary" | "max-concurrency") => arg.hide(true),
        _ => arg,
    };
    if tree.find_subcommand(NODE_VERB).is_none() {
        let verb = Command::new(NODE_VERB).about("Stop or start one node");
        tree = tree.subcommand(verb.subcommand_required(true));
    }
    let command = command.name(word.to_owned()).mut_args(adapt);
    tree.mut_subcommand(NODE_VERB, |verb| verb.subcommand(command))
}
