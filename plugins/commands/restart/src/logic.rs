//! The steps of `restart`: close clients' connections, drain, stop, start, wait until healthy.
use quorate_sdk::{
    Args, ArgumentKind, Failure, Healthy, Host, Impact, Manifest, Node, Nodetool, Outcome,
    PlanContext, PlanDocument, Shell, argument,
};
use quorate_service::{Service, check_may_start};

/// Returns the manifest of `restart`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            Service::argument(),
            argument("no-drain", ArgumentKind::Flag, "Stop Cassandra without draining it first"),
            argument(
                "wait-timeout",
                ArgumentKind::Duration,
                "Fail if a node is not healthy this long after startup",
            ),
        ],
        gates: vec!["new-process".into()],
        programs: vec!["service".into()],
        ..quorate_sdk::manifest(
            "restart",
            env!("CARGO_PKG_VERSION"),
            "Restart Cassandra on every node",
            Impact::Down,
        )
    }
}

/// Validates the arguments and returns the default plan of one stage.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    Service::read(&Args::new(context.arguments.clone()))?;
    Ok(PlanDocument::default())
}

/// Restarts one node. A node that is down already is started: there is nothing to drain, and that
/// its service can't be stopped is only logged.
///
/// # Errors
/// The step that failed. After the drain, the message says that the node is drained, after the stop
/// that it is stopped.
pub fn run<H: Host + Nodetool + Shell>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let service = Service::read(args)?;
    check_may_start(node)?;
    service.take_down(node, !args.flag("no-drain")?)?;
    service.bring_up(node)?;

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
