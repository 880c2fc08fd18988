//! Tries a node's real nodetool. Polls over JMX do not show a broken one, but changes need it.
use quorate_ports::{
    Cluster, ClusterError, ClusterErrorKind, Jmx, JmxError, JmxUnavailable, NodeHost, NodetoolCheck,
};
use quorate_schedule::{ReadPath, VersionFailure};

/// Checks that a job can run nodetool on a node. One that is stopped, starting or frozen passes,
/// because the job's polls deal with it. The result is then `false`, since nothing was proved.
///
/// # Errors
/// nodetool fails on a node that answers, or reaches another Cassandra.
pub async fn try_nodetool(
    cluster: &dyn Cluster,
    target: &NodeHost,
) -> Result<bool, VersionFailure> {
    // Without JMX, every poll runs nodetool.
    let Some(jmx) = cluster.jmx() else { return Ok(true) };
    match jmx.check(target).await {
        Ok(()) => check_beside_jmx(jmx, target).await.map(|()| true),
        // This read runs nodetool, or fails with `--jmx require`.
        Err(JmxError::Unavailable(_)) => match cluster.version(target).await {
            Err(error) if !error.is_transient() => Err(to_failure(error, target)),
            answer => Ok(answer.is_ok()),
        },
        Err(JmxError::Node(_)) => Ok(false),
    }
}

/// Runs nodetool on a node, and returns its version and the way in which it is read. That is `None`
/// if JMX is off, or the node cannot be read.
pub(super) async fn examine(
    cluster: &dyn Cluster,
    target: &NodeHost,
) -> (Result<String, VersionFailure>, Option<ReadPath>) {
    let version = async || cluster.version(target).await.map_err(|error| to_failure(error, target));
    let Some(jmx) = cluster.jmx() else { return (version().await, None) };
    match jmx.check(target).await {
        Ok(()) => (check_beside_jmx(jmx, target).await.and(version().await), Some(ReadPath::Jmx)),
        Err(JmxError::Unavailable(JmxUnavailable { reason, hint })) => {
            let version = version().await;
            let path = version.is_ok().then_some(ReadPath::Nodetool { reason, hint });
            (version, path)
        }
        Err(JmxError::Node(error)) => (Err(to_failure(error, target)), None),
    }
}

/// Runs nodetool on a node that has just answered over JMX. If the node still answers, even a
/// refused connection is nodetool's own fault.
async fn check_beside_jmx(jmx: &dyn Jmx, target: &NodeHost) -> Result<(), VersionFailure> {
    let Err(error) = jmx.check_nodetool(target, NodetoolCheck::Works).await else { return Ok(()) };
    match error.kind != ClusterErrorKind::Starting && jmx.check(target).await.is_ok() {
        true => Err(to_failure(error, target)),
        false => Ok(()),
    }
}

fn to_failure(error: ClusterError, target: &NodeHost) -> VersionFailure {
    let prefix = format!("{}: ", target.host);
    let message = error.message.strip_prefix(&prefix).unwrap_or(&error.message).to_owned();
    // Expected of a node that is down: it is not reached, or its error is transient.
    let not_reached =
        matches!(error.kind, ClusterErrorKind::Unreachable | ClusterErrorKind::Refused);
    let expected_if_down = not_reached || error.is_transient();
    VersionFailure { message, hint: error.hint, expected_if_down }
}
