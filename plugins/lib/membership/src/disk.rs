//! Checks that the remaining nodes have room for the data of nodes that leave the ring.
use crate::{MembershipHost, gossip::GossipState, probe, text::bytes};
use quorate_lifecycle::Paths;
use quorate_sdk::{Args, Failure, Node};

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
