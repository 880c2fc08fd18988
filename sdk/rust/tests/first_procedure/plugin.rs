//! The command `patch`: every node downloads a package before the first node goes down for it.
use quorate_sdk::{
    Arguments, Failure, Healthy, Host, Impact, Manifest, Node, OnLost, Outcome, PlanContext,
    PlanDocument, ServiceControl, Shell, Stage,
};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);

/// The command's flags.
#[derive(Arguments)]
pub struct Flags {
    /// The package to install.
    pub package: String,
}

/// The impact is that of the heaviest stage, and lighter stages are named.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: Flags::describe(),
        lighter_stages: vec!["fetch".into()],
        gates: vec!["new-process".into()],
        programs: vec!["apt-get".into()],
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("patch", "0.1.0", "Install a package, node by node", Impact::Down)
    }
}

/// The second stage begins when the first has ended on all nodes.
pub fn plan(_: &PlanContext) -> Result<PlanDocument, Failure> {
    let fetch = Stage::at_once("fetch", "download the package");
    let install = Stage {
        pause: Some("every node has the package; the restarts come next".into()),
        ..Stage::new("install", "drain, stop, install, start")
    };
    Ok(PlanDocument { stages: vec![fetch, install] })
}

/// Called once for each node in each stage.
pub fn run<H: Host + ServiceControl + Shell>(
    node: &Node<H>,
    flags: &Flags,
) -> Result<Outcome, Failure> {
    let apt = |how| node.shell(["apt-get", "install", "-y", how, "--", &flags.package]);
    if node.context().stage == "fetch" {
        apt("--download-only").on_lost(OnLost::Again).check()?;
        return Ok(Outcome::done("downloaded"));
    }
    node.stop_cassandra()?;
    apt("--no-download").env("DEBIAN_FRONTEND", "noninteractive").check()?;
    node.start_cassandra()?;
    node.wait(Healthy, None)?;
    Ok(Outcome::done("installed"))
}
