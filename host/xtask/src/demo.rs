//! `cargo xtask demo`.
use crate::dev_build::{self, BINARY, WITH_CLIPPY};
use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

/// Builds quorate and becomes `quorate demo`.
pub(crate) fn run(arguments: &[OsString]) -> Result<ExitCode, String> {
    crate::target::ensure(crate::target::COMPONENTS)?;
    let root = crate::root()?;
    // Only the tests need clippy.
    let has_clippy = dev_build::succeeds(Command::new(WITH_CLIPPY.1).arg("--version"));
    let built = crate::cargo()
        .args(BINARY)
        .arg("--manifest-path")
        .arg(root.join("Cargo.toml"))
        .envs(has_clippy.then_some(WITH_CLIPPY))
        .status()
        .map_err(|e| format!("cargo: {e}"))?;
    if !built.success() {
        return Err(format!("quorate can't be built: {built}"));
    }
    let mut demo = Command::new(binary(&root)?);
    demo.arg("demo").args(arguments);
    become_it(demo)
}

/// Returns the path of the binary that cargo has built.
fn binary(root: &Path) -> Result<PathBuf, String> {
    let target = crate::target_directory(root)?;
    let binary = target.join("debug").join(format!("quorate{}", env::consts::EXE_SUFFIX));
    if binary.is_file() {
        return Ok(binary);
    }
    Err(format!(
        "cargo has built quorate, but not as {}: is a target folder set in a configuration of cargo's? \
         Set CARGO_TARGET_DIR to it",
        binary.display()
    ))
}

/// Replaces this process, so that Ctrl-C and the terminal are the demo's alone.
#[cfg(unix)]
fn become_it(mut command: Command) -> Result<ExitCode, String> {
    use std::os::unix::process::CommandExt as _;
    let error = command.exec();
    Err(format!("{}: {error}", command.get_program().display()))
}

#[cfg(not(unix))]
fn become_it(mut command: Command) -> Result<ExitCode, String> {
    let status =
        command.status().map_err(|e| format!("{}: {e}", command.get_program().display()))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
