//! Checks that nodetool reaches the Cassandra that is meant. Reads go over JMX and changes through
//! nodetool, so a job could otherwise watch one Cassandra and change another.
use super::{
    failure::{Failure, node_error},
    identity::is_same_process,
    router::Router,
};
use quorate_ports::{ClusterError, ClusterErrorKind, NodeHost, NodetoolCheck, OwnState};
use quorate_ring::NodeMatch;
use std::time::Duration;

/// Implements [`quorate_ports::Jmx::check_nodetool`].
pub(crate) async fn run(
    router: &Router,
    node: &NodeHost,
    check: NodetoolCheck<'_>,
) -> Result<(), ClusterError> {
    let (must_work, expected) = match check {
        NodetoolCheck::Works => (true, None),
        NodetoolCheck::Target(expected) => (false, expected),
    };
    let is_expected = |own: &OwnState| {
        expected.is_none_or(|expected| !matches!(own.compare_with(expected), NodeMatch::Other(_)))
    };
    let (connector, read) = (&router.connector, |beans| router.own_state(beans));
    let host = connector.host(&node.host);
    let has_passed = || match must_work {
        true => host.record().identity.has_report(),
        false => host.record().identity.nodetool_node().is_some_and(is_expected),
    };
    let _turn = host.checking.lock().await;
    if has_passed() {
        return Ok(());
    }
    let mut shown = match connector.run(node, &read, None).await {
        Err(Failure::Node(error)) if must_work => return Err(as_failure(error)),
        answer => answer.ok(),
    };
    // The session may have needed nodetool to identify the node.
    if has_passed() {
        return Ok(());
    }
    if !must_work {
        if shown.as_ref().is_some_and(is_expected) && shares_endpoint(router, node).await {
            host.record().identity.shares_endpoint = true;
            return Ok(());
        }
        // There is nothing to compare with: nodetool itself says which node this is.
        if expected.is_none() && !host.record().identity.has_session() {
            return Ok(());
        }
    }
    let pending = host.record().identity.pending_report.take();
    let answer = match (pending, &shown) {
        (Some(reported), Some(shown)) if is_same_process(&reported, shown) => Ok(reported),
        _ => connector.nodetool.own_state(node).await,
    };
    let reported = match answer {
        Ok(reported) => reported,
        Err(error) => {
            let is_fault = must_work
                || shown.is_some_and(|own| own.serving)
                    && connector.run(node, &read, None).await.is_ok_and(|own| own.serving);
            return if is_fault { Err(as_failure(error)) } else { Ok(()) };
        }
    };
    connector.logins.note_nodetool_login(&node.host);
    let differs = |shown: &OwnState| !is_same_process(&reported, shown);
    if shown.as_ref().is_some_and(differs) {
        // The node may have been drained or restarted meanwhile.
        shown = connector.run(node, &read, Some(Duration::ZERO)).await.ok();
    }
    // A session that has just ended may have supplied the ring.
    let was_other = host.record().identity.contradicts(&reported);
    let is_other = shown.as_ref().map_or(was_other, differs);
    if is_other || !is_expected(shown.as_ref().unwrap_or(&reported)) {
        let what = format!("nodetool reaches another Cassandra, with host id {}", reported.host_id);
        let hint = "select the node's Cassandra with --jmx-port or --nodetool";
        return Err(node_error(ClusterErrorKind::Unusable, &node.host, &what, hint));
    }
    let identity = &mut host.record().identity;
    identity.report(reported);
    if let Some(shown) = shown {
        identity.accept(shown);
    }
    Ok(())
}

/// Returns `true` if nodetool connects to the address and port at which JMX identified the node.
async fn shares_endpoint(router: &Router, node: &NodeHost) -> bool {
    let connector = &router.connector;
    // Another program may enter a network namespace, where the same address is another server.
    if !matches!(connector.nodetool.program().rsplit('/').next(), Some("nodetool" | "env")) {
        return false;
    }
    let address = connector.host(&node.host).record().address.clone();
    let Some(address) = address else { return false };
    let endpoint = Some((address, connector.options.port));
    connector.nodetool_target(node, true).await.is_ok_and(|target| target == endpoint)
}

/// Keeps `Unusable` for a nodetool that reaches another Cassandra.
fn as_failure(error: ClusterError) -> ClusterError {
    match error.kind {
        ClusterErrorKind::Unusable => ClusterError { kind: ClusterErrorKind::Failed, ..error },
        _ => error,
    }
}
