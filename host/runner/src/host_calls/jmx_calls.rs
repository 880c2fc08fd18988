//! The calls `jmx.read` and `jmx.names`.
//!
//! Both only read, so they need no admission, and are repeated if the process dies before their
//! answer is journalled. Errors are journalled too: a run that turned to nodetool after
//! `jmx-unavailable` must do so again in a replay.
use super::{call_error, peer_calls::PeerCalls};
use quorate_contract::JMX_UNAVAILABLE;
use quorate_journal::{CallAnswer, CallRequest};
use quorate_ports::{
    AttributeResult, BeanError, CallError, ClusterErrorKind, Jmx, JmxAnswer, JmxCall, JmxError,
    JmxRequest, NodeHost,
};
use std::time::Duration;

/// The time limit of a call that sets none.
const DEFAULT_TIMEOUT_MS: u64 = 60_000;

/// Makes a call, and journals its result.
pub(super) async fn run(peers: &PeerCalls, call: JmxCall) -> Result<JmxAnswer, CallError> {
    let result = send(peers, &call).await;
    peers.journal(CallRequest::Jmx(call), CallAnswer::Jmx(result.clone())).await?;
    result
}

async fn send(peers: &PeerCalls, call: &JmxCall) -> Result<JmxAnswer, CallError> {
    let access = &peers.access;
    let jmx = access.cluster.jmx().filter(|_| !access.is_local).ok_or_else(|| {
        let why = "this job does not read nodes over JMX (see --jmx and `quorate doctor`)";
        call_error(JMX_UNAVAILABLE, why.into())
    })?;
    let own = access.locator.target(access.node).key.0;
    let (node, host) = peers.locate_member(call.options.node.as_ref().unwrap_or(&own)).await?;
    let limit_ms = call.options.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
    let limit_ms = limit_ms.min(access.remaining_ms().unwrap_or(u64::MAX));
    let answer = async {
        match &call.request {
            JmxRequest::Read(attributes) => read(jmx, &host, attributes).await,
            JmxRequest::Names { pattern, within } => {
                names(jmx, &host, pattern, within.as_deref()).await
            }
        }
    };
    let answer = tokio::time::timeout(Duration::from_millis(limit_ms), answer).await;
    peers.release_connection(node, &host);
    Ok(answer.map_err(|_| CallError::TimedOut(limit_ms))??.limited()?)
}

async fn read(
    jmx: &dyn Jmx,
    host: &NodeHost,
    attributes: &[(String, String)],
) -> Result<JmxAnswer, CallError> {
    let withheld = attributes.iter().map(|(bean, name)| AttributeResult::withheld(bean, name));
    let mut results = Vec::from_iter(withheld);
    let open = attributes.iter().zip(&results).filter(|(_, result)| result.is_none());
    let asked = Vec::from_iter(open.map(|(attribute, _)| attribute.clone()));
    let values =
        jmx.read_attributes(host, &asked).await.map_err(|error| node_error(host, error))?;
    let gaps = results.iter_mut().filter(|result| result.is_none());
    for (gap, ((bean, name), value)) in gaps.zip(asked.iter().zip(values)) {
        *gap = Some(match value {
            Ok(value) => AttributeResult::masked(name, value),
            Err(error) => AttributeResult::error(bean_code(&error), bean, name, error),
        });
    }
    let results = results.into_iter().collect::<Option<_>>().map(JmxAnswer::Values);
    results.ok_or_else(|| call_error("jmx", format!("{} left out an attribute", host.key.0)))
}

async fn names(
    jmx: &dyn Jmx,
    host: &NodeHost,
    pattern: &str,
    within: Option<&[String]>,
) -> Result<JmxAnswer, CallError> {
    match jmx.bean_names(host, pattern).await.map_err(|error| node_error(host, error))? {
        Ok(names) => Ok(JmxAnswer::granted_names(names, within)),
        Err(error) => Err(call_error(bean_code(&error), format!("cannot list {pattern}: {error}"))),
    }
}

fn bean_code(error: &BeanError) -> &'static str {
    match error {
        BeanError::MissingBean => "no-bean",
        BeanError::MissingAttribute => "no-attribute",
        BeanError::Denied(_) => "jmx-denied",
        BeanError::Failed(_) => "jmx",
    }
}

fn node_error(host: &NodeHost, error: JmxError) -> CallError {
    match error {
        JmxError::Unavailable(cause) => {
            let hint = if cause.hint.is_empty() { "" } else { &format!(" ({})", cause.hint) };
            call_error(
                JMX_UNAVAILABLE,
                format!("cannot read {} over JMX: {cause}{hint}", host.key.0),
            )
        }
        JmxError::Node(error) => {
            let is_unreachable = error.kind == ClusterErrorKind::Unreachable;
            call_error(if is_unreachable { "unreachable" } else { "jmx" }, error.with_hint_text())
        }
    }
}
