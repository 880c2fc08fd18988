//! Lets a command's positional argument also be written as a hidden flag.
//!
//! A request stores its arguments by name, and an older job or a server's request is printed
//! without its command's manifest: as `--action list`. Such a line must run when it is copied.
use clap::{ArgMatches, Command};

/// Returns the id of the flag for the positional argument with this id.
fn flag_id(id: &str) -> String {
    format!("{id} as flag")
}

/// Adds the flag `--NAME` if the argument with this id is positional, and the name is free.
pub(crate) fn with_flag_for(command: Command, id: &str, name: &str) -> Command {
    let is_taken = name == "help"
        || command.get_arguments().any(|arg| {
            arg.get_long() == Some(name)
                || arg.get_all_aliases().unwrap_or_default().contains(&name)
        });
    let found = command.get_positionals().find(|arg| arg.get_id() == id && !arg.is_last_set());
    let Some(positional) = found.filter(|_| !is_taken).cloned() else { return command };
    let flag = positional.id(flag_id(id)).long(name.to_owned()).conflicts_with(id.to_owned());
    command.arg(flag.required(false).default_value(None).hide(true))
}

/// Returns the id under which `matches` has the value of the argument with this id.
pub(crate) fn given_id(matches: &ArgMatches, id: String) -> String {
    let flag = flag_id(&id);
    if matches.ids().any(|given| given.as_str() == flag) { flag } else { id }
}
