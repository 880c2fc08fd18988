//! `cargo xtask test`.
use crate::{step::Step, tally::Counter};
use std::{process::ExitCode, time::Instant};

/// The environment in which cargo lints our crates while it compiles them. `cargo clippy` would
/// check every dependency in a pass of its own. `.ci/run` sets the same variables.
const WITH_CLIPPY: &[(&str, &str)] =
    &[("RUSTC_WORKSPACE_WRAPPER", "clippy-driver"), ("CLIPPY_ARGS", "-Dwarnings")];

/// In the order in which they run: what fails fastest comes first.
const STEPS: [Step; 8] = [
    step("formatting of the workspace", "", &["fmt", "--all"], &["--check"]),
    // With the SDK, which is a member of that workspace.
    step("formatting of the plugins and the SDK", "plugins", &["fmt", "--all"], &["--check"]),
    // Without `--all`, which would check their path dependencies again.
    step("formatting of the hostile plugins", "tests/hostile-plugins", &["fmt"], &["--check"]),
    step("formatting of the fuzz targets", "tests/fuzz", &["fmt"], &["--check"]),
    linted(
        "lints of the plugins and the SDK",
        "plugins",
        &["build", "--workspace", "--all-targets"],
    ),
    linted(
        "tests of the plugins and the SDK",
        "plugins",
        &["test", "--workspace", "--no-fail-fast"],
    ),
    linted("lints of the workspace", "", &["build", "--workspace", "--all-targets"]),
    linted("tests of the workspace", "", &["test", "--workspace", "--no-fail-fast"]),
];

const fn linted(
    name: &'static str,
    workspace: &'static str,
    arguments: &'static [&'static str],
) -> Step {
    Step { env: WITH_CLIPPY, ..step(name, workspace, arguments, &[]) }
}

const fn step(
    name: &'static str,
    workspace: &'static str,
    arguments: &'static [&'static str],
    passed_on: &'static [&'static str],
) -> Step {
    Step { name, workspace, arguments, passed_on, env: &[] }
}

/// Runs every step, up to the first that fails.
pub(crate) fn run() -> Result<ExitCode, String> {
    crate::target::ensure(crate::target::COMPONENTS)?;
    let root = crate::root()?;
    let mut counter = Counter::default();
    let mut failed = None;
    let mut took = Vec::new();
    println!("{} steps; the first run also builds what they need:", STEPS.len());
    STEPS.iter().for_each(|step| println!("  {}", step.name));
    let started = Instant::now();
    for (i, step) in STEPS.iter().enumerate() {
        println!("\n==> {}/{}: {}", i + 1, STEPS.len(), step.name);
        let check_start = Instant::now();
        let result = step.run(&root, &mut counter);
        let seconds = check_start.elapsed().as_secs_f32();
        took.push((step.name, seconds));
        match result {
            Ok(()) => println!("<== {}: {seconds:.1} s", step.name),
            Err(end) => {
                failed = Some(format!("{} failed after {seconds:.1} s: {end}", step.name));
                break;
            }
        }
    }
    println!();
    took.iter().for_each(|(name, seconds)| println!("{seconds:>6.0} s  {name}"));
    println!("{:>6.0} s  in all", started.elapsed().as_secs_f32());
    println!("{} passed, {} failed", counter.tally.passed, counter.tally.failed);
    match failed {
        None => Ok(ExitCode::SUCCESS),
        Some(message) => Err(message),
    }
}
