//! Enables the service of a node that has joined. Before its join, a boot must not start it.
use crate::scripts::BootstrapHost;
use quorate_sdk::{Failure, Node, NodeFacts, ResultNote};
use quorate_service::Service;

/// Enables a disabled service, unless that of `model` is disabled too: some operators want to look
/// at a node before it returns. A new cluster has no model. The node serves either way, so a
/// failure only becomes a next step.
pub(crate) fn enable_like(
    node: &Node<impl BootstrapHost>,
    service: &Service,
    model: Option<&NodeFacts>,
) {
    let is_disabled =
        |on: &NodeFacts| service.is_enabled_on(node, &on.key).map(|state| state == Some(false));
    let enable = || -> Result<(), Failure> {
        if is_disabled(node.facts())? && !model.map_or(Ok(false), is_disabled)? {
            service.enable(node)?;
            node.info("enabled the service, so that Cassandra starts at boot");
        }
        Ok(())
    };
    if let Err(failure) = enable() {
        node.warn(&format!("cannot enable the service: {failure}"));
        node.note(ResultNote::next_step(format!(
            "enable the service on {}, if Cassandra should start at boot",
            node.facts().address
        )));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::testing::{Scripted, args, exit, ok, printed};

    #[test]
    fn service_is_enabled_like_the_models() {
        let own = |state| ("peer-script n1 [] systemctl is-enabled c", printed(state));
        let other = |state| ("peer-script n2 [] systemctl is-enabled c", printed(state));
        let enable = |reply| ("shell sudo -n systemctl enable c", reply);
        let service =
            Service::read(&args([("service", "sudo -n service c {verb}".into())])).unwrap();
        let nodes = ring(&["UN", "UN"]);
        for (model, calls, notes) in [
            (nodes.last(), vec![own("enabled")], 0),
            (nodes.last(), vec![own("")], 0),
            (nodes.last(), vec![own("disabled"), other("disabled")], 0),
            (nodes.last(), vec![own("disabled"), other("enabled"), enable(ok())], 0),
            (None, vec![own("disabled"), enable(exit(1, "a password is required"))], 1),
        ] {
            let host = Scripted::new(calls);
            let node = host.node("UN");
            enable_like(&node, &service, model);
            host.assert_finished();
            assert_eq!(node.notes().len(), notes);
        }
    }
}
