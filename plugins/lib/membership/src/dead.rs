//! Checks that a node which gossip shows as down does not run.
use crate::{
    gossip::{self, GossipState},
    nodes, probe,
};
use quorate_sdk::{Args, Failure, Host, Node, NodeFacts, PeerScript, Script};

/// The code of a failure to find out whether Cassandra runs.
const UNCHECKED: &str = "unchecked";

/// The state of a dead node's machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Machine {
    /// SSH does not answer.
    Unreachable,
    /// SSH answers, and Cassandra does not.
    Stopped,
}

/// Checks the machine of a dead node. A node that is only cut off from its peers would come back
/// with tokens that others own by then.
///
/// # Errors
/// Code `refused`: Cassandra runs there. Code `unchecked`: the login or nodetool fails.
pub fn check_stopped<H: Host + Script + PeerScript>(
    node: &Node<H>,
    dead: &NodeFacts,
) -> Result<Machine, Failure> {
    let address = &dead.address;
    let unchecked = |why: &str| {
        let message = format!("cannot check that Cassandra is stopped on {address}: {why}");
        Err(Failure::new(UNCHECKED, message))
    };
    match probe::mode_and_process(node, dead) {
        Ok((None, false)) => Ok(Machine::Stopped),
        Ok((None, true)) => {
            unchecked("nodetool cannot connect, but a Cassandra process runs there")
        }
        Ok((Some(mode), _)) => Err(Failure::new(
            "refused",
            format!(
                "Cassandra still runs on {address} (mode {mode}), although other nodes show it as \
                 down: stop and disable its service first"
            ),
        )),
        Err(failure) if failure.code == "unreachable" => {
            node.warn(&format!("{address} counts as dead, because SSH cannot reach it: {failure}"));
            Ok(Machine::Unreachable)
        }
        Err(failure) => unchecked(&failure.message),
    }
}

/// Refuses a node that is being replaced. `state` is its entry in the gossip of `observer`.
fn check_not_replaced<H: Host + Script + PeerScript>(
    node: &Node<H>,
    observer: &NodeFacts,
    dead: &NodeFacts,
    state: &GossipState,
) -> Result<(), Failure> {
    let address = &dead.address;
    // The status stays `hibernate` after a replacement has died, so it proves nothing by itself.
    let is_running = || match probe::mode_and_process(node, dead) {
        Ok((Some(_), _)) => Ok(true),
        Ok((None, false)) => Ok(false),
        Ok((None, true)) | Err(_) => gossip::has_new_heartbeat(node, observer, address, state),
    };
    let by = match &state.replaced_by {
        Some(other) => other.as_str(),
        None if state.status == "hibernate" && is_running()? => {
            "a node at the same address (gossip status hibernate)"
        }
        None => return Ok(()),
    };
    let message = format!("{address} is being replaced by {by}: wait until that has finished");
    Err(Failure::new("refused", message))
}

/// Refuses if a node of `--also-dead` is being replaced, which `nodetool status` may not show.
///
/// # Errors
/// Code `refused`: it is. Else the gossip of a live member cannot be read.
pub fn check_also_dead<H: Host + Script + PeerScript>(
    node: &Node<H>,
    args: &Args,
    all: &[NodeFacts],
) -> Result<(), Failure> {
    let dead = nodes::resolve_all(all, "also-dead", &args.texts("also-dead")?)?;
    if dead.is_empty() {
        return Ok(());
    }
    // The run's own Cassandra may be stopped.
    let observer = nodes::observers(all, node.facts()).first().copied().unwrap_or(node.facts());
    let addresses: Vec<_> = dead.iter().map(|it| it.address.as_str()).collect();
    for (dead, state) in dead.iter().zip(gossip::states_of(node, observer, &addresses)?) {
        check_not_replaced(node, observer, dead, &state.unwrap_or_default())?;
    }
    Ok(())
}

/// Checks that a dead member neither runs nor is being replaced. `state` is its entry in the gossip
/// of the run's node. The command must have the flag `--assume-stopped`.
///
/// # Errors
/// Code `refused`: it is being replaced. Else those of [`check_stopped`].
pub fn check_removable<H: Host + Script + PeerScript>(
    node: &Node<H>,
    args: &Args,
    dead: &NodeFacts,
    state: &GossipState,
) -> Result<(), Failure> {
    check_not_replaced(node, node.facts(), dead, state)?;
    match check_stopped(node, dead) {
        Err(mut failure) if failure.code == UNCHECKED => {
            if args.flag("assume-stopped")? {
                node.warn(&failure.message);
                return Ok(());
            }
            failure.message += "; if you are sure that it is, add --assume-stopped";
            Err(failure)
        }
        machine => machine.map(drop),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ring;
    use quorate_sdk::{
        CallError,
        testing::{Reply, Scripted, args, ok, printed},
    };

    fn check(status: &str, mode: Reply, assumes: bool) -> Result<(), String> {
        let host = Scripted::new([
            ("peer-script n2 [] mode {quorate:nodetool}", mode),
            ("sleep 5000", ok()),
            ("script [] gossip 192.0.2.2 {quorate:nodetool}", printed("= 192.0.2.2 heartbeat:9")),
        ]);
        let state = GossipState { status: status.into(), ..GossipState::default() };
        let args = args([("assume-stopped", assumes.into())]);
        check_removable(&host.node("UN"), &args, &ring(&["UN", "DN"])[1], &state)
            .map_err(|failure| failure.message)
    }

    fn error(code: &str) -> Reply {
        Reply::Error(CallError::new(code, "no"))
    }

    #[test]
    fn only_stopped_or_unreachable_machine_is_dead() {
        assert_eq!(check("NORMAL", printed("= stopped"), false), Ok(()));
        assert_eq!(check("NORMAL", error("unreachable"), false), Ok(()));
        assert!(check("NORMAL", error("transport"), false).unwrap_err().ends_with("-stopped"));
        assert_eq!(check("NORMAL", error("transport"), true), Ok(()));
        assert!(check("NORMAL", printed("= NORMAL"), true).unwrap_err().contains("still runs"));
    }

    #[test]
    fn hibernation_counts_while_the_replacement_runs() {
        for mode in [printed("= JOINING"), error("unreachable"), error("transport")] {
            assert!(check("hibernate", mode, true).unwrap_err().contains("is being replaced"));
        }
    }

    #[test]
    fn process_without_jmx_is_not_dead() {
        let message = check("NORMAL", printed("= process\n= stopped"), false).unwrap_err();
        assert!(message.contains("a Cassandra process runs there"), "{message}");
    }

    #[test]
    fn also_dead_node_must_not_be_hibernating() {
        let check = |mode| {
            let gossip = printed("= 192.0.2.3 STATUS:1:hibernate,true");
            let host = Scripted::new([
                ("peer-script n2 [] gossip 192.0.2.3 {quorate:nodetool}", gossip),
                ("peer-script n3 [] mode {quorate:nodetool}", printed(mode)),
            ]);
            let args = args([("also-dead", vec!["n3"].into())]);
            check_also_dead(&host.node("UN"), &args, &ring(&["UN", "UN", "DN"]))
        };
        assert!(check("= JOINING").unwrap_err().message.starts_with("192.0.2.3 is being replaced"));
        assert_eq!(check("= stopped"), Ok(()));
    }
}
