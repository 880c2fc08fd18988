//! Finds and runs the programs that build the packages.
use std::{
    env,
    path::PathBuf,
    process::{Command, Stdio},
};

/// Each program, with the Debian package that has it.
const PROGRAMS: [(&str, &str); 8] = [
    ("dpkg-deb", "dpkg"),
    ("git", "git"),
    ("gzip", "gzip"),
    ("md5sum", "coreutils"),
    ("sha256sum", "coreutils"),
    ("musl-gcc", "musl-tools"),
    ("rpmbuild", "rpm"),
    ("tar", "tar"),
];

/// Fails with the packages to install if a program is not on `PATH`.
pub(super) fn check_installed() -> Result<(), String> {
    if env::consts::OS != "linux" {
        return Err("the packages can only be built on Linux".into());
    }
    let path = env::var_os("PATH").unwrap_or_default();
    check_with(|program| env::split_paths(&path).any(|folder| folder.join(program).is_file()))
}

fn check_with(is_installed: impl Fn(&str) -> bool) -> Result<(), String> {
    let (programs, mut packages): (Vec<_>, Vec<_>) =
        PROGRAMS.into_iter().filter(|(program, _)| !is_installed(program)).unzip();
    if programs.is_empty() {
        return Ok(());
    }
    packages.dedup();
    Err(format!(
        "cannot build the packages without {}\nOn Debian or Ubuntu, run: sudo apt-get install {}",
        programs.join(", "),
        packages.join(" ")
    ))
}

/// Runs a command, and returns its standard output. Its errors go to the terminal.
pub(super) fn output(command: &mut Command) -> Result<String, String> {
    let program = command.get_program().display().to_string();
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|e| format!("cannot run {program}: {e}"))?;
    if !output.status.success() {
        return Err(format!("{program} failed: {}", output.status));
    }
    String::from_utf8(output.stdout)
        .map_err(|e| format!("cannot read the output of {program}: {e}"))
}

/// Returns a command that inherits only `PATH`, since variables such as `TAR_OPTIONS` would change
/// its output.
pub(super) fn isolated(program: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", env::var_os("PATH").unwrap_or_default()).env("TZ", "UTC");
    command
}

/// Returns the directory in which cargo keeps downloaded crates.
pub(super) fn cargo_home() -> Result<PathBuf, String> {
    let named = env::var_os("CARGO_HOME").filter(|home| !home.is_empty()).map(PathBuf::from);
    let default = || env::home_dir().map(|home| home.join(".cargo"));
    named.or_else(default).ok_or("cannot find cargo's home directory; set CARGO_HOME".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_programs_name_their_packages() {
        let error = check_with(|program| !["musl-gcc", "rpmbuild"].contains(&program)).unwrap_err();
        assert!(error.contains("without musl-gcc, rpmbuild\n"), "{error}");
        assert!(error.ends_with("apt-get install musl-tools rpm"), "{error}");
        assert_eq!(check_with(|_| true), Ok(()));
    }
}
