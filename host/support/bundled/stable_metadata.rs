//! Makes the components independent of the path of the checkout.
//!
//! Cargo derives `-C metadata`, and with it every symbol name, from a package's path. That path is
//! absolute for packages outside the workspace's root: here the SDK and the contract. The build
//! script therefore also runs as the inner cargo's `RUSTC_WRAPPER`, and replaces the value with the
//! package's name and version.
use std::{
    env,
    ffi::OsString,
    process::{Command, ExitCode},
};

/// The variable that tells the build script that it runs as the wrapper.
const WRAPPER_VARIABLE: &str = "QUORATE_RUSTC_WRAPPER";

/// Makes this program the rustc wrapper of a cargo command.
pub(crate) fn wrap(cargo: &mut Command) -> Result<(), String> {
    let own =
        env::current_exe().map_err(|error| format!("cannot find the build script: {error}"))?;
    cargo.env("RUSTC_WRAPPER", own).env(WRAPPER_VARIABLE, "1");
    Ok(())
}

/// Returns whether this process was started as the wrapper.
pub(crate) fn is_wrapper() -> bool {
    env::var_os(WRAPPER_VARIABLE).is_some()
}

/// Runs the rustc command line that this process was given, with stable metadata.
pub(crate) fn run_rustc() -> ExitCode {
    let mut arguments = env::args_os().skip(1);
    let mut rustc = Command::new(arguments.next().unwrap_or_default());
    match rustc.args(arguments.map(stable_argument)).status() {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("cannot run {}: {error}", rustc.get_program().display());
            ExitCode::FAILURE
        }
    }
}

fn stable_argument(argument: OsString) -> OsString {
    let is_metadata = argument.as_encoded_bytes().starts_with(b"metadata=");
    match (env::var("CARGO_PKG_NAME"), env::var("CARGO_PKG_VERSION")) {
        (Ok(name), Ok(version)) if is_metadata => format!("metadata={name}-{version}").into(),
        _ => argument,
    }
}
