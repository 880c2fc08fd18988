//! Adds the Rust targets that a build needs.
use std::{
    io,
    path::Path,
    process::{Command, Output},
};

/// The target that components are built for.
pub(crate) const COMPONENTS: &str = "wasm32-wasip2";

/// Adds a target if it is missing.
pub(crate) fn ensure(target: &str) -> Result<(), String> {
    if is_installed(target)? {
        return Ok(());
    }
    eprintln!("xtask: adding the target {target}");
    let added = Command::new("rustup").args(["target", "add", target]).status();
    match added {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("`rustup target add {target}` failed: {status}")),
        Err(error) => Err(no_rustup(target, &error)),
    }
}

fn is_installed(target: &str) -> Result<bool, String> {
    match Command::new("rustup").args(["target", "list", "--installed"]).output() {
        Ok(output) => Ok(text(&output, "rustup target list")?.lines().any(|l| l == target)),
        // Without rustup the target can be there all the same, from a distribution's package.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let output = Command::new("rustc")
                .args(["--print", "target-libdir", "--target", target])
                .output()
                .map_err(|e| format!("rustc: {e}"))?;
            let folder = text(&output, "rustc --print target-libdir")?;
            if Path::new(folder.trim()).is_dir() {
                Ok(true)
            } else {
                Err(no_rustup(target, &error))
            }
        }
        Err(error) => Err(format!("rustup: {error}")),
    }
}

fn text(output: &Output, command: &str) -> Result<String, String> {
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(format!("`{command}` failed: {}\n{}", output.status, stderr.trim_end()))
}

fn no_rustup(target: &str, error: &io::Error) -> String {
    format!(
        "the Rust target {target} is missing, and rustup, which could add it, cannot be run \
         ({error}).\nInstall rustup (https://rustup.rs), or your distribution's \
         package of the standard library for {target}."
    )
}
