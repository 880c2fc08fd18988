//! The steps of `restart`: close clients' connections, drain, stop, start, wait until healthy.
use quorate_sdk::{
    Args, ArgumentKind, Failure, Healthy, Host, Impact, Manifest, Node, NodeFactsExt, Nodetool,
    Outcome, PlanContext, PlanDocument, Shell, argument,
};
use quorate_service::Service;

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

/// Refuses a down node in the middle of a change of the ring. The host holds one that is up.
fn check_membership(node: &Node<impl Host>) -> Result<(), Failure> {
    let facts = node.facts();
    if facts.is_up() {
        return Ok(());
    }
    // A replacement at the same address is shown as DN while it streams.
    let mode = || node.refresh().ok().and_then(|facts| facts.live?.mode);
    let why = if facts.state.0.ends_with('L') {
        "the node is down and leaving. If it is being removed, it must never start again. If it \
         died in its own decommission, start its service by hand"
    } else if facts.state.0.ends_with('J') || mode().as_deref() == Some("JOINING") {
        "the node has not finished its join, and could miss writes after a restart: continue the \
         job that adds it (see `quorate jobs`). Without such a job, finish the join by hand"
    } else if facts.host_id.is_none()
        && node.host().topology()?.nodes.iter().any(|other| other.state.0.ends_with('J'))
    {
        // `nodetool status` does not list a node that is being replaced at another address.
        "a joining node is replacing this node, which must not start again"
    } else {
        return Ok(());
    };
    Err(Failure::new("refused", why))
}

/// Restarts one node. A node that is down already is started: there is nothing to drain, and that
/// its service can't be stopped is only logged.
///
/// # Errors
/// The step that failed. After the drain, the message says that the node is drained, after the stop
/// that it is stopped.
pub fn run<H: Host + Nodetool + Shell>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let service = Service::read(args)?;
    check_membership(node)?;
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
