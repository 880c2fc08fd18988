//! `man`: generates manual pages that cover all available commands.
use crate::{args::ManArgs, help, verbs::completions::print_bytes};
use clap::Command;
use clap_mangen::Man;
use quorate_contract::Manifest;
use quorate_engine::EngineError;
use std::{fs, io, path::Path};

/// Prints the first page, or writes all pages into a directory. Returns the exit code.
pub(crate) fn man(
    args: &ManArgs,
    mut cli: Command,
    manifests: &[Manifest],
) -> Result<u8, EngineError> {
    // Subcommands learn their full names, and which flags they share.
    cli.build();
    let Some(dir) = &args.dir else {
        return print_bytes(&render_page(&cli, manifests, "")?);
    };
    match fs::create_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        made => made.map_err(|error| {
            let missing = error.kind() == io::ErrorKind::NotFound;
            let hint = if missing { "create its parent directory first: mkdir -p" } else { "" };
            path_error(dir, &error).hint(hint)
        })?,
    }
    write_pages(&cli, manifests, cli.get_name(), "", dir)?;
    Ok(0)
}

/// Writes the page of a command and those of its subcommands, such as `quorate-plan-restart.1`.
fn write_pages(
    command: &Command,
    manifests: &[Manifest],
    name: &str,
    verb: &str,
    dir: &Path,
) -> Result<(), EngineError> {
    let path = dir.join(format!("{name}.1"));
    // A page's own name has no spaces; its synopsis does.
    let named = command.clone().name(name.to_owned());
    fs::write(&path, render_page(&named, manifests, verb)?)
        .map_err(|error| path_error(&path, &error))?;
    for subcommand in command.get_subcommands().filter(|c| !c.is_hide_set()) {
        if subcommand.get_name() != "help" {
            let word = subcommand.get_name();
            write_pages(
                subcommand,
                manifests,
                &format!("{name}-{word}"),
                format!("{verb} {word}").trim(),
                dir,
            )?;
        }
    }
    Ok(())
}

/// Renders the page of `command`, which is typed as `verb`.
fn render_page(
    command: &Command,
    manifests: &[Manifest],
    verb: &str,
) -> Result<Vec<u8>, EngineError> {
    let mut text = Vec::new();
    let written = Man::new(command.clone()).render(&mut text);
    written.map_err(EngineError::lost)?;
    // A choice between many flags is longer than a line: lines may break within it, and stay
    // ragged.
    let mut text = String::from_utf8_lossy(&text).replace(r"\fR|\f", r"\fR|\:\f");
    let examples = help::examples(verb, command, manifests);
    if !examples.is_empty() {
        let escaped = examples.join("\n").replace('\\', r"\e").replace('-', r"\-");
        text.push_str(&format!(".SH EXAMPLES\n.nf\n{}\n.fi\n", escaped.replace('\'', r"\(aq")));
    }
    Ok(text.replacen(".SH NAME", ".ad l\n.SH NAME", 1).into_bytes())
}

fn path_error(path: &Path, error: &io::Error) -> EngineError {
    EngineError::unreadable(error).at(path.display())
}
