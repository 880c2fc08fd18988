//! `plugin new`: creates a plugin project from a template.
use crate::{args::NewArgs, command_catalog::verb_names, ui::stdout_stderr::print_line};
use quorate_engine::{EngineError, PluginName, is_reserved};
use quorate_ports::ComponentKind;
use quorate_templates::{ProjectFile, project_files};
use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
};

/// The template of a script for a commands directory.
const SCRIPT: &str = include_str!("new.sh");

/// Creates a project. Returns the exit code.
pub(crate) fn new(args: &NewArgs) -> Result<u8, EngineError> {
    let target = Path::new(&args.directory);
    let name = target.file_name().map(|name| name.to_string_lossy().into_owned());
    let name = PluginName::try_from(name.unwrap_or_default()).map_err(|what| {
        EngineError::usage(what).hint("the directory's name is that of the plugin")
    })?;
    if target.exists() {
        return Err(EngineError::usage("it is there already").at(target.display()));
    }
    let at = |error| EngineError::not_started(error).at(target.display());
    if args.lang == "script" {
        if args.kind != "command" {
            return Err(EngineError::usage(
                "a script is a command; a strategy needs another language",
            ));
        }
        if verb_names().contains(&*name) || is_reserved(&name, ComponentKind::Command) {
            let what = format!("{name} is the name of a command that comes with quorate");
            return Err(EngineError::usage(what).hint("the file's name is that of the command"));
        }
        write(target, SCRIPT.replace("NAME", &name).as_bytes(), true).map_err(at)?;
        print_line(&format!(
            "{} is a command once it lies in ~/.quorate/commands",
            target.display()
        ));
        print_line(&format!("  try it:  quorate plugin test {}", target.display()));
        return Ok(0);
    }
    for ProjectFile { path, bytes, is_executable } in project_files(&args.lang, &args.kind, &name) {
        write(&target.join(path), &bytes, is_executable).map_err(at)?;
    }
    print_line(&format!("{} is a {} in {}. There:", target.display(), args.kind, args.lang));
    print_line("  quorate plugin build               makes plugin.wasm");
    print_line("  quorate plugin test plugin.wasm    shows what it would do, and does nothing");
    print_line("  quorate plugin add plugin.wasm     installs it");
    Ok(0)
}

fn write(path: &Path, bytes: &[u8], is_program: bool) -> std::io::Result<()> {
    if let Some(parent) = path.parent() {
        fs::create_dir_all(parent)?;
    }
    fs::write(path, bytes)?;
    match is_program {
        true => fs::set_permissions(path, Permissions::from_mode(0o755)),
        false => Ok(()),
    }
}
