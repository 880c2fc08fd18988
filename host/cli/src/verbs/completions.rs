//! `completions`: generates a shell completion script that covers all available commands.
use crate::args::{CompletionsArgs, ShellName};
use clap::Command;
use clap_complete::Shell;
use quorate_engine::EngineError;
use std::io::{self, Write};

/// Prints the completion script for a shell. Returns the exit code.
pub(crate) fn completions(args: CompletionsArgs, mut cli: Command) -> Result<u8, EngineError> {
    let shell = match args.shell {
        ShellName::Bash => Shell::Bash,
        ShellName::Zsh => Shell::Zsh,
        ShellName::Fish => Shell::Fish,
    };
    let name = cli.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut cli, name, &mut script);
    print_bytes(&script)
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
