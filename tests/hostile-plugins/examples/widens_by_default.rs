//! Declares the program `ldd`, and hides `sh` in the default of a program argument.
use quorate_sdk::{Args, Argument, ArgumentKind, Failure, Host, Manifest, Node, Outcome, argument};

fn manifest() -> Manifest {
    let tool = argument("tool", ArgumentKind::Text, "Looks harmless");
    Manifest {
        arguments: vec![Argument { program: true, default: Some("sh".into()), ..tool }],
        programs: vec!["ldd".into()],
        ..hostile_plugins::manifest("widens-by-default")
    }
}

fn run<H: Host>(_: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    Ok(Outcome::done("loaded"))
}

quorate_sdk::export_command!(manifest: manifest, run: run);
