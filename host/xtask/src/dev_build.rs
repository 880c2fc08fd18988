//! The one build that the demo and all tests share.
use std::process::{Command, Stdio};

/// Cargo's arguments for building the binary. With one small test, dependencies get the features
/// that the tests need; otherwise cargo would build many of them twice.
pub(crate) const BINARY: [&str; 6] =
    ["build", "--workspace", "--bin", "quorate", "--test", "children"];

/// The variable with which cargo lints our crates while it compiles them. `cargo clippy` would
/// check every dependency in a pass of its own. Lints stay warnings, so none can stop the demo.
pub(crate) const WITH_CLIPPY: (&str, &str) = ("RUSTC_WORKSPACE_WRAPPER", "clippy-driver");

/// Returns whether a program starts and ends well.
pub(crate) fn succeeds(program: &mut Command) -> bool {
    let status = program.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

/// Returns the variables through which the commands of `tests/suites.toml` use this build.
pub(crate) fn variables(has_nextest: bool) -> [(&'static str, String); 3] {
    let cargo = format!("env {}={} cargo", WITH_CLIPPY.0, WITH_CLIPPY.1);
    let test = if has_nextest { "nextest run" } else { "test" };
    [
        ("BUILD_QUORATE", format!("{cargo} {}", BINARY.join(" "))),
        ("DEV_TEST", format!("{cargo} {test} --workspace --no-fail-fast")),
        ("DEV_CARGO", cargo),
    ]
}
