//! The steps of `restart`: close clients' connections, drain, stop, start, wait until healthy.
use crate::pending;
use quorate_lifecycle::Paths;
use quorate_sdk::{
    Args, ArgumentKind, CommandHelp, Cql, Failure, Healthy, HelpGroup, Host, Impact, Manifest,
    Node, Outcome, PeerFiles, PeerScript, PlanContext, PlanDocument, Purpose, ServiceCommand,
    ServiceControl, ServiceStep, Stage, argument,
};

/// Returns the manifest of `restart`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            ServiceCommand::argument(),
            argument("no-drain", ArgumentKind::Flag, "Stop Cassandra without draining it first"),
            argument(
                "wait-timeout",
                ArgumentKind::Duration,
                "Fail if a node is not healthy this long after startup",
            ),
            Paths::argument(),
        ],
        dry_run_stages: vec![pending::STAGE.into()],
        optional_cql: true,
        gates: vec!["new-process".into()],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest(
            "restart",
            env!("CARGO_PKG_VERSION"),
            "Restart Cassandra on every node",
            Impact::Down,
        )
    }
}

fn help() -> CommandHelp {
    let labels = [("no-drain", "Skip the drain"), ("wait-timeout", "Time limit for the startup")];
    let examples = [
        "-c prod --dry-run",
        "-c prod --rack rack1 --canary",
        "-c prod --service 'systemctl {verb} cassandra'",
    ];
    CommandHelp::new(HelpGroup::Nodes, 10, &examples)
        .with_labels(&labels)
        .with_offer(Purpose::RestartNode, &[])
}

/// Validates the arguments and returns the default plan of one stage. A dry run gets its check.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    ServiceCommand::from_args(&args)?;
    Paths::check(&args)?;
    if !context.dry_run {
        return Ok(PlanDocument::default());
    }
    let check = Stage::at_once(pending::STAGE, "Compare the files with the running settings");
    Ok(PlanDocument { stages: vec![Stage { impact: Some(Impact::None), ..check }] })
}

/// Restarts one node, or checks it in a dry run.
///
/// # Errors
/// The step that failed. After the drain, the message says that the node is drained, after the stop
/// that it is stopped.
pub fn run<H: Host + ServiceControl + PeerScript + PeerFiles + Cql>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        pending::STAGE => Ok(pending::check(node, args)),
        _ => restart(node, args),
    }
}

/// Restarts one node. A node that is down already is started: there is nothing to drain, and that
/// its service can't be stopped is only logged.
fn restart<H: Host + ServiceControl>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    node.host().control_service(ServiceStep::Stop { drain: !args.flag("no-drain")? })?;
    node.start_cassandra()?;

    node.progress("waiting until healthy");
    let healthy = node.wait(Healthy, args.duration_ms("wait-timeout")?)?;
    let version = healthy.node.version.map(|version| format!(", {version}")).unwrap_or_default();
    Ok(Outcome::done(format!(
        "restarted, healthy after {} s{version}",
        healthy.waited_ms.div_ceil(1000)
    )))
}

#[cfg(test)]
#[path = "logic_tests.rs"]
mod tests;
