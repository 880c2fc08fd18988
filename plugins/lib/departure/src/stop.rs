//! The stage `stop`: keeps a node that has left from starting again.
use crate::{leave::DECOMMISSIONED, wipe::Wipe};
use quorate_membership::{MembershipHost, probe, start_block};
use quorate_sdk::{Args, Failure, Node, Outcome, Shell};
use quorate_service::Service;

/// Stops and disables the service, and then applies the wipe.
pub(crate) fn run<H: MembershipHost + Shell>(
    node: &Node<H>,
    args: &Args,
    wipe: Option<Wipe>,
) -> Result<Outcome, Failure> {
    // The job may be continued much later, when the machine has become a node again.
    let mode = probe::mode(node, node.facts())?;
    if let Some(mode) = mode.as_ref().filter(|mode| *mode != DECOMMISSIONED) {
        let message =
            format!("Cassandra was not stopped, because its mode is {mode}, not {DECOMMISSIONED}");
        return Err(Failure::new("refused", message));
    }
    let service = Service::read(args)?;
    service.halt(node)?;
    let mut summary = String::from("stopped and disabled");
    if let Err(failure) = service.disable(node) {
        let risk = if wipe.is_some() { "join the cluster again" } else { "try to start" };
        node.warn(&format!(
            "cannot disable the service ({failure}): disable it yourself, or Cassandra will {risk} \
             at the next boot"
        ));
        summary = "stopped, but the service is not disabled".into();
    }
    // Cassandra records its decommission a ring delay after it has left. If it ended before that,
    // its next start takes the old tokens again, with outdated data.
    if mode.is_none() && wipe.is_none() {
        match start_block::block_dead(node, args)? {
            Outcome::Done(_) => summary += "; Cassandra cannot start",
            _ => summary += "; it must never start with its old data",
        }
    }
    if let Some(wipe) = wipe {
        summary += &match wipe.apply(node)?.as_slice() {
            [] => "; no data was left to move".into(),
            places => format!("; the data is now in {}", places.join(", ")),
        };
    }
    Ok(Outcome::done(summary))
}
