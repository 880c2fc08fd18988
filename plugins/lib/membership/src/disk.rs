//! Checks that the remaining nodes have room for the data of nodes that leave the ring.
use crate::{
    MembershipHost,
    gossip::{self, GossipState},
    nodes, probe,
    text::bytes,
};
use quorate_lifecycle::{DirectorySettings, Paths};
use quorate_sdk::{Args, Failure, Node, NodeFacts};

/// The most nodes that one run checks. Each takes three of the run's 10,000 calls.
const MAX_RECEIVERS: usize = 1000;

/// Returns the load in the gossip state of the node at `address`.
///
/// # Errors
/// Code `disk`: gossip has no load.
pub fn load_of(address: &str, state: Option<&GossipState>) -> Result<u64, Failure> {
    // After a failed replacement at the same address, the load is only what had been streamed.
    let state = state.filter(|state| state.status != "hibernate");
    state.and_then(|state| state.load_bytes).ok_or_else(|| {
        let message = format!(
            "gossip does not show the load of {address}: if it has just started, try again in a \
             minute; or check the free space yourself, and add --disk-margin 0"
        );
        Failure::new("disk", message)
    })
}

/// Checks that the run's node has room for `percent` of `load`, and describes its space. With few
/// tokens or small racks, one node may receive all data that leaves its data center.
///
/// # Errors
/// Code `disk`: it has not. Else its directories cannot be found.
pub fn check_room(
    node: &Node<impl MembershipHost>,
    args: &Args,
    load: u64,
    percent: u32,
) -> Result<String, Failure> {
    let settings = Paths::find(node, args)?.directory_settings(node)?;
    let free = probe::total_free_bytes(node, &settings.with_working_directory(node)?.data()?)?;
    compare(free, load, percent)
}

/// Checks, right before `leaver` hands over its data, that the other nodes of its data center have
/// room for `percent` of it. Earlier departures, an aborted attempt or a wait for consent may have
/// used the room that [`check_room`] has found. A node that cannot be measured causes a warning.
///
/// # Errors
/// Code `disk`: a node lacks room.
pub fn check_receivers(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
    leaver: &NodeFacts,
    percent: u32,
) -> Result<(), Failure> {
    if percent == 0 {
        return Ok(());
    }
    let unchecked = |of: &str, why: &str| {
        node.warn(&format!("cannot check the free space of {of} again: {why}"));
    };
    let is_moving = |state: &GossipState| {
        state.has_left() || ["LEAVING", "removing"].contains(&state.status.as_str())
    };
    let load = match gossip::state_of(node, node.facts(), &leaver.address) {
        // Data that has arrived would count twice, and a refusal would not end the streams.
        Ok(Some(state)) if is_moving(&state) => return Ok(()),
        state => state.and_then(|state| load_of(&leaver.address, state.as_ref())),
    };
    let Ok(load) = load.inspect_err(|failure| unchecked("the other nodes", &failure.message))
    else {
        return Ok(());
    };
    let mut receivers = nodes::observers(all, leaver);
    receivers.retain(|receiver| receiver.data_center == leaver.data_center);
    if receivers.len() > MAX_RECEIVERS {
        unchecked("all nodes", &format!("the limit is {MAX_RECEIVERS} nodes"));
    }
    for receiver in receivers.into_iter().take(MAX_RECEIVERS) {
        match free_bytes_on(node, args, receiver) {
            Ok(free) => {
                compare(free, load, percent)
                    .map_err(|failure| failure.because(&receiver.address))?;
            }
            Err(failure) => unchecked(&receiver.address, &failure.message),
        }
    }
    Ok(())
}

/// Reads cassandra.yaml with a script, because the replay of a file read fails after any edit.
fn free_bytes_on(
    node: &Node<impl MembershipHost>,
    args: &Args,
    peer: &NodeFacts,
) -> Result<u64, Failure> {
    let paths = Paths::find_on_peer(node, &peer.key, args)?;
    let lines = probe::on(node, peer, "finding the data", &["data-setting", &paths.yaml])?;
    // The script refuses a value that contains a quote.
    let items = Vec::from_iter(lines.iter().map(|line| format!("'{line}'")));
    let setting = format!("data_file_directories: [{}]", items.join(", "));
    probe::total_free_bytes_on(node, peer, &DirectorySettings::parse(&setting, &paths)?.data()?)
}

fn compare(free: u64, load: u64, percent: u32) -> Result<String, Failure> {
    let needed = load.saturating_mul(percent.into()) / 100;
    let space = format!("{} free, {} needed", bytes(free), bytes(needed));
    if free < needed {
        let message = format!(
            "not enough disk space: {space} ({percent}% of the leaving load); free some space, or \
             start a job with a lower --disk-margin"
        );
        return Err(Failure::new("disk", message));
    }
    Ok(space)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ring;
    use quorate_sdk::testing::{Reply, Scripted, args, exit, printed};

    fn check(status: &str, calls: Vec<(&'static str, Reply)>) -> Result<(), String> {
        let state = printed(&format!("= 192.0.2.1 STATUS:1:{status} LOAD:1:4096.0"));
        let gossip = ("script [] gossip 192.0.2.1 {quorate:nodetool}", state);
        let host = Scripted::new([vec![gossip], calls].concat());
        let all = ring(&["UN", "UN", "UN", "UN far", "--"]);
        let end = check_receivers(&host.node("UN"), &args([]), &all, &all[0], 100);
        host.assert_finished();
        end.map_err(|failure| failure.message)
    }

    #[test]
    fn each_local_receiver_needs_room() {
        let calls = |setting, measure, free| {
            vec![
                ("peer-script n2 [] paths", exit(1, "cannot find cassandra.yaml")),
                ("peer-script n3 [] paths", printed("conf /c\nyaml /c/y\nstorage /s\n")),
                ("peer-script n3 [] data-setting /c/y", printed(setting)),
                (measure, printed(free)),
            ]
        };
        assert_eq!(check("NORMAL", calls("", "peer-script n3 [] free /s/data", "= 4")), Ok(()));
        let full = calls("= /a", "peer-script n3 [] free /a", "= 3");
        assert!(check("NORMAL", full).unwrap_err().starts_with("192.0.2.3: not enough disk"));
    }

    #[test]
    fn running_departure_needs_no_room() {
        for status in ["LEAVING", "removing", "LEFT"] {
            assert_eq!(check(status, Vec::new()), Ok(()));
        }
    }

    #[test]
    fn load_of_failed_replacement_is_unknown() {
        let load = |status: &str| {
            let state =
                GossipState { status: status.into(), load_bytes: Some(7), ..Default::default() };
            load_of("192.0.2.2", Some(&state)).ok()
        };
        assert_eq!([load("NORMAL"), load("hibernate")], [Some(7), None]);
    }
}
