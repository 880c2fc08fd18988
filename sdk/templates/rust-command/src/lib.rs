//! The command `hello-restart`.
use quorate_sdk::{
    Args, ArgumentKind, Failure, Healthy, Host, Impact, Manifest, Node, NodeFactsExt, Nodetool,
    Outcome, ServiceCommand, Shell, argument,
};

quorate_sdk::export_command!(manifest: manifest, run: run);

/// Describes the command and its arguments.
pub fn manifest() -> Manifest {
    let service = ServiceCommand::argument();
    let help = "Fail if the node is not healthy after this time";
    let mut timeout = argument("wait-timeout", ArgumentKind::Duration, help);
    timeout.default = Some("10m".into());
    let help = "Skip nodes that run this Cassandra version";
    let summary = "Drain a node, restart Cassandra on it, wait until the node is healthy";
    Manifest {
        gates: vec!["new-process".into()],
        programs: vec!["service".into()],
        arguments: vec![argument("unless-version", ArgumentKind::Text, help), service, timeout],
        ..quorate_sdk::manifest("hello-restart", "0.1.0", summary, Impact::Down)
    }
}

/// Runs on one node. The bounds on `H` are the command's permissions.
pub fn run<H: Host + Nodetool + Shell>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let version = node.facts().version.as_deref();
    if let Some(version) = version
        && args.text("unless-version")? == Some(version)
    {
        return Ok(Outcome::skipped(format!("it runs {version} already")));
    }
    let service = ServiceCommand::from_args(args)?;
    service.check(node)?;
    // An earlier attempt may have left the node stopped.
    if node.facts().is_up() {
        node.progress("draining");
        node.nodetool(["drain"]).check()?;
    }

    node.progress("restarting");
    service.stop(node)?;
    service.start(node)?;

    node.progress("waiting until healthy");
    let now = node.wait(Healthy, args.duration_ms("wait-timeout")?)?.node.version;
    let now = now.as_deref().unwrap_or("an unknown version");
    Ok(Outcome::done(format!("restarted, it runs {now} now")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted, args, exit, facts, ok};

    #[test]
    fn a_node_is_drained_restarted_and_waited_for() {
        let host = Scripted::new([
            ("wait service-controllable", Reply::Node(facts("UN"))),
            ("nodetool drain", ok()),
            ("shell systemctl stop cassandra", ok()),
            ("wait stopped", Reply::Node(facts("DN"))),
            ("shell systemctl start cassandra", ok()),
            ("wait healthy", Reply::Node(facts("UN"))),
        ]);
        let service = ("service", "systemctl {verb} cassandra".into());
        let end = run(&host.node("UN"), &args([("unless-version", "5.0.3".into()), service]));
        assert_eq!(end, Ok(Outcome::done("restarted, it runs 5.0.4 now")));
        host.assert_finished();
    }

    #[test]
    fn a_node_of_that_version_is_left_alone() {
        let end = run(&Scripted::new([]).node("UN"), &args([("unless-version", "5.0.4".into())]));
        assert_eq!(end, Ok(Outcome::skipped("it runs 5.0.4 already")));
    }

    #[test]
    fn a_node_that_does_not_drain_is_not_restarted() {
        let host = Scripted::new([
            ("wait service-controllable", Reply::Node(facts("UN"))),
            ("nodetool drain", exit(1, "Connection refused\n")),
        ]);
        let failure = run(&host.node("UN"), &args([])).unwrap_err();
        assert_eq!(failure.message, "nodetool drain: exit status 1: Connection refused");
    }
}
