//! Checks that a node which gossip shows as down does not run.
use crate::{
    gossip::{self, GossipState},
    probe,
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
    match probe::mode(node, dead) {
        Ok(None) => Ok(Machine::Stopped),
        Ok(Some(mode)) => Err(Failure::new(
            "refused",
            format!(
                "Cassandra still runs on {address} (mode {mode}), although other nodes show it as \
                 down: stop and disable its service first"
            ),
        )),
        Err(failure) if failure.code == "unreachable" => Ok(Machine::Unreachable),
        Err(failure) => Err(Failure::new(
            UNCHECKED,
            format!("cannot check that Cassandra is stopped on {address}: {failure}"),
        )),
    }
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
    let address = &dead.address;
    let replaced = |by: &str| {
        let message = format!("{address} is being replaced by {by}: wait until that has finished");
        Err(Failure::new("refused", message))
    };
    if let Some(by) = &state.replaced_by {
        return replaced(by);
    }
    let machine = check_stopped(node, dead);
    // The status stays `hibernate` after a replacement has died, so it proves nothing by itself.
    if state.status == "hibernate" {
        let is_running = match &machine {
            Ok(Machine::Stopped) => false,
            Err(failure) if failure.code != UNCHECKED => true,
            Ok(Machine::Unreachable) | Err(_) => gossip::has_new_heartbeat(node, address, state)?,
        };
        if is_running {
            return replaced("a node at the same address (gossip status hibernate)");
        }
    }
    match machine {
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
        assert_eq!(check("hibernate", printed("= stopped"), false), Ok(()));
    }
}
