//! The command `set-reads`, which `own_plugins.py` builds in a new project.
use quorate_sdk::{
    Arguments, Failure, Host, Impact, Manifest, Node, Outcome, ServiceControl, SettingsChange,
};

quorate_sdk::export_command!(manifest: manifest, run: run);

#[derive(Arguments)]
struct Flags {
    /// The new value.
    reads: String,
}

fn manifest() -> Manifest {
    Manifest {
        arguments: Flags::describe(),
        settings: vec!["concurrent_reads".into()],
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("set-reads", "0.1.0", "Set concurrent_reads", Impact::Down)
    }
}

fn run<H: Host + ServiceControl + SettingsChange>(
    node: &Node<H>,
    flags: &Flags,
) -> Result<Outcome, Failure> {
    if !node.host().edit_settings(&[("concurrent_reads", Some(flags.reads.as_str()))])? {
        return Ok(Outcome::skipped("already set"));
    }
    node.stop_cassandra()?;
    node.start_cassandra()?;
    Ok(Outcome::done("set"))
}
