//! `completions`: generates a shell completion script that covers all available commands.
use crate::args::{CompletionsArgs, ShellName};
use clap::{Arg, Command, Id, builder::Resettable};
use clap_complete::Shell;
use quorate_engine::EngineError;
use std::io::{self, Write};

/// Prints the completion script for a shell. Returns the exit code.
pub(crate) fn completions(args: CompletionsArgs, cli: Command) -> Result<u8, EngineError> {
    let shell = match args.shell {
        ShellName::Bash => Shell::Bash,
        ShellName::Zsh => Shell::Zsh,
        ShellName::Fish => Shell::Fish,
    };
    let name = cli.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut visible_part(&cli), name, &mut script);
    print_bytes(&script)
}

/// Copies a command without its hidden flags and subcommands, which the generators would offer.
fn visible_part(command: &Command) -> Command {
    let none = || Resettable::<Id>::Reset;
    let without_rules = |arg: &Arg| {
        arg.clone()
            .conflicts_with(none())
            .overrides_with(none())
            .requires(none())
            .required_unless_present(none())
    };
    let flags = command.get_arguments().filter(|arg| arg.is_positional() || !arg.is_hide_set());
    let copy = Command::new(command.get_name().to_owned())
        .about(command.get_about().cloned().unwrap_or_default())
        .disable_version_flag(command.is_disable_version_flag_set())
        .args(flags.map(without_rules))
        .subcommands(
            command.get_subcommands().filter(|verb| !verb.is_hide_set()).map(visible_part),
        );
    match command.get_version() {
        Some(version) => copy.version(version.to_owned()),
        None => copy,
    }
}

/// Writes generated text to standard output. Returns the exit code.
pub(crate) fn print_bytes(bytes: &[u8]) -> Result<u8, EngineError> {
    match io::stdout().write_all(bytes) {
        // The reader closed the pipe, which is not an error.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(0),
        Err(error) => Err(EngineError::lost(error)),
        Ok(()) => Ok(0),
    }
}
