//! The commands for working on quorate: `cargo xtask help` lists them.
//!
//! Every first build waits for this program, so it depends on no crate with macros.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod demo;
mod dev_build;
mod dist;
mod target;

use std::{
    env,
    ffi::{OsStr, OsString},
    fmt::Display,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

const HELP: &str = "\
Usage: cargo xtask VERB

  demo [ARGUMENT…]  build quorate and run `quorate demo ARGUMENT…`: a simulated cluster on this machine
  test              check formatting and lints, and run the Rust tests
  test FILTER…      run the host's tests whose path contains FILTER; `--test scenarios` builds only those
  check [NAME…]     run the suites or levels of tests/suites.toml that have not passed on this code;
                    without a name, all that a change has to pass
    --again         also run those that have passed
    --install       run nothing, and install the tools that they need
    --status        run nothing, and list the results; without a name, of all suites
  bench [NAME…]     run the benchmarks
  soak [NAME…]      search for faults with fuzzers and new random seeds
  dist              build the .deb, the .rpm and the tarball into target/dist
  help              this text
";

fn main() -> ExitCode {
    let mut arguments = env::args_os().skip(1);
    let verb = arguments.next().unwrap_or_default();
    let rest: Vec<OsString> = arguments.collect();
    let result = match verb.to_str() {
        Some("demo") => demo::run(&rest),
        Some("test") => check::test(&rest),
        Some("check") => check::check(&rest),
        Some(level @ ("bench" | "soak")) => check::repeat(level, &rest),
        Some("dist") if rest.is_empty() => dist::run(),
        Some("dist") => Err(format!("dist takes no arguments\n\n{HELP}")),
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

/// Returns a command for the cargo that runs this.
fn cargo() -> Command {
    program(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// Returns a command without the variables that describe xtask's own package. Build scripts watch
/// some of them, so a later plain `cargo` would rebuild their crates.
fn program(name: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(name);
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

/// Returns a function that describes a failed operation on a file.
fn cannot<E: Display>(verb: &str, path: &Path) -> impl Fn(E) -> String {
    move |error| format!("cannot {verb} {}: {error}", path.display())
}
