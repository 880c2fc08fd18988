//! The command `hello-restart`: a safe restart with one step of its own.
use quorate_sdk::*;

quorate_sdk::export_command!(manifest: manifest, run: run);

/// Describes the command. quorate adds the flag `--service`.
pub fn manifest() -> Manifest {
    Manifest {
        gates: vec!["new-process".into()],
        nodetool_commands: vec!["flush".into()],
        roles: Some(vec![]),
        ..quorate_sdk::manifest("hello-restart", "0.1.0", "Flush and restart a node", Impact::Down)
    }
}

/// Runs on one node. The bounds after `Host` are the command's permissions.
pub fn run<H>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure>
where
    H: Host + Nodetool + ServiceControl,
{
    // Your own step. An earlier attempt may have left the node stopped.
    if node.facts().is_up() {
        node.nodetool(["flush"]).check()?;
    }
    node.stop_cassandra()?;
    node.start_cassandra()?;
    node.wait(Healthy, None)?;
    Ok(Outcome::done("restarted"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted, args, exit, facts, ok};

    #[test]
    fn flushes_restarts_and_waits() {
        let host = Scripted::new([
            ("nodetool flush", ok()),
            ("service stop", ok()),
            ("service start", ok()),
            ("wait healthy", Reply::Node(facts("UN"))),
        ]);
        assert_eq!(run(&host.node("UN"), &args([])), Ok(Outcome::done("restarted")));
        host.assert_finished();
    }

    #[test]
    fn failed_step_stops_nothing() {
        let host = Scripted::new([("nodetool flush", exit(1, "Connection refused\n"))]);
        let failure = run(&host.node("UN"), &args([])).unwrap_err();
        assert_eq!(failure.message, "nodetool flush: exit status 1: Connection refused");
    }
}
