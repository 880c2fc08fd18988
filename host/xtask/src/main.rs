//! `cargo xtask demo`, `cargo xtask test` and `cargo xtask dist`.
//!
//! It depends on no crate, so that it is built in a second.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod checks;
mod demo;
mod dist;
mod step;
mod tally;
mod target;

use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

const HELP: &str = "\
Usage: cargo xtask VERB

  demo [ARGUMENT…]  build quorate and run `quorate demo ARGUMENT…`: a simulated cluster on this machine
  test              everything that a change has to pass: formatting, lints, all tests
  dist              build the .deb, the .rpm and the tarball into target/dist
  help              this text
";

fn main() -> ExitCode {
    let mut arguments = env::args_os().skip(1);
    let verb = arguments.next().unwrap_or_default();
    let rest: Vec<OsString> = arguments.collect();
    let result = match verb.to_str() {
        Some("demo") => demo::run(&rest),
        Some("test") if rest.is_empty() => checks::run(),
        Some("dist") if rest.is_empty() => dist::run(),
        Some(verb @ ("test" | "dist")) => Err(format!("{verb} takes no arguments\n\n{HELP}")),
        Some("help" | "-h" | "--help") => {
            print!("{HELP}");
            Ok(ExitCode::SUCCESS)
        }
        Some("") => Err(format!("which verb?\n\n{HELP}")),
        _ => Err(format!("there is no verb `{}`\n\n{HELP}", verb.display())),
    };
    result.unwrap_or_else(|message| {
        eprintln!("xtask: {}", message.trim_end());
        ExitCode::FAILURE
    })
}

/// The folder of the workspace.
fn root() -> Result<PathBuf, String> {
    // Set by `cargo run`, of which `cargo xtask` is short for.
    let own = env::var_os("CARGO_MANIFEST_DIR").ok_or("run it as `cargo xtask`")?;
    let root = PathBuf::from(own).join("../..");
    root.canonicalize().map_err(|e| format!("{}: {e}", root.display()))
}

/// Returns cargo's target directory. A relative `CARGO_TARGET_DIR` is relative to the current
/// folder, for cargo as for us.
fn target_directory(root: &Path) -> Result<PathBuf, String> {
    match env::var_os("CARGO_TARGET_DIR").filter(|folder| !folder.is_empty()) {
        Some(folder) => std::path::absolute(folder).map_err(|e| format!("current folder: {e}")),
        None => Ok(root.join("target")),
    }
}

/// Returns a command for the cargo that runs this, without the variables that describe xtask's own
/// package. Build scripts watch some of them, so a later plain `cargo` would rebuild their crates.
fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
    cargo
}
