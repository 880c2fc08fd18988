//! The calls of `jmx`, `jmx-change` and `jmx-write`.
//!
//! A read needs no admission, and is repeated if the process dies before its answer is journalled.
//! Errors are journalled too: a run that turned to nodetool after `jmx-unavailable` must do so
//! again in a replay.
//!
//! A change is admitted like an action, and its intent is on disk before it is sent. The node keeps
//! no result, so an operation's intent without an answer is lost. The intent of a write has the
//! attribute's old value, so a read can show that the write has arrived.
use super::{
    action_admission::AdmissionControl,
    call_error,
    jmx_errors::{bean_code, lost, node_error},
    jmx_write::WriteAttempt,
    peer_calls::PeerCalls,
};
use quorate_contract::JMX_UNAVAILABLE;
use quorate_journal::{CallAnswer, CallRequest};
use quorate_ports::{
    AttributeResult, BeanError, CallError, Invoked, Jmx, JmxAnswer, JmxCall, JmxOperation,
    JmxRequest, NodeHost,
};
use serde_json::Value;
use std::time::Duration;

/// The time limit of a read that sets none.
const DEFAULT_TIMEOUT_MS: u64 = 60_000;
/// After this time, a read no longer shows whose repairs would be ended.
const MAX_READ_AGE_MS: u64 = 60_000;
const INTERRUPTED: &str = "quorate was interrupted";

/// Makes a call, and journals its result.
pub(super) async fn run(
    peers: &PeerCalls,
    admission: &AdmissionControl,
    call: JmxCall,
) -> Result<JmxAnswer, CallError> {
    if call.request.is_change() {
        // An error says that the job has ended, which is no answer to journal.
        admission.ensure_admitted(None).await?;
    }
    let result = send(peers, &call, None).await;
    journal(peers, call, result).await
}

/// Answers a change that an earlier process may have sent.
pub(super) async fn close_interrupted(
    peers: &PeerCalls,
    call: JmxCall,
    intent: &CallAnswer,
) -> Result<JmxAnswer, CallError> {
    let mut result = Err(lost(&call, INTERRUPTED));
    if let CallAnswer::WriteIntent(before) = intent
        && let Ok(before) = serde_json::from_str(before)
    {
        result = send(peers, &call, Some(before)).await.or(result);
    }
    journal(peers, call, result).await
}

async fn journal(
    peers: &PeerCalls,
    call: JmxCall,
    result: Result<JmxAnswer, CallError>,
) -> Result<JmxAnswer, CallError> {
    peers.journal(CallRequest::Jmx(call), CallAnswer::Jmx(result.clone())).await?;
    result
}

/// With the old value of an `interrupted` write, it only reads the attribute back.
async fn send(
    peers: &PeerCalls,
    call: &JmxCall,
    interrupted: Option<Value>,
) -> Result<JmxAnswer, CallError> {
    let access = &peers.access;
    let jmx = access.cluster.jmx().filter(|_| !access.is_local).ok_or_else(|| {
        let why = "this job does not read nodes over JMX (see --jmx and `quorate doctor`)";
        call_error(JMX_UNAVAILABLE, why.into())
    })?;
    let own = access.locator.target(access.node).key.0;
    let (node, host) = peers.locate_member(call.options.node.as_ref().unwrap_or(&own)).await?;
    if call.request == JmxRequest::Invoke(JmxOperation::TerminateRepairs)
        && access.state.has_jmx_answer_before(access.clock.now().saturating_sub(MAX_READ_AGE_MS))
    {
        let why = "the last read over JMX is too old, so another repair may have begun";
        return Err(call_error("refused", why.into()));
    }
    let is_change = call.request.is_change();
    if is_change && call.request.write().is_none() {
        peers.journal(CallRequest::JmxIntent(call.clone()), CallAnswer::JmxIntent).await?;
        access.state.note_change();
    }
    let default_ms = if is_change { JmxCall::MAX_CHANGE_MS } else { DEFAULT_TIMEOUT_MS };
    let limit_ms = call.options.timeout_ms.unwrap_or(default_ms);
    let limit_ms = limit_ms.min(access.remaining_ms().unwrap_or(u64::MAX));
    let answer = async {
        match &call.request {
            JmxRequest::Read(attributes) => read(jmx, &host, attributes).await,
            JmxRequest::Invoke(operation) => invoke(jmx, &host, operation, call).await,
            JmxRequest::Set(write) => {
                let attempt = WriteAttempt { jmx, host: &host, write, call };
                match interrupted {
                    Some(before) => attempt.read_back(before, Some(INTERRUPTED)).await,
                    None => attempt.run(peers).await,
                }
            }
            JmxRequest::Names { pattern, within } => {
                names(jmx, &host, pattern, within.as_deref()).await
            }
        }
    };
    let answer = tokio::time::timeout(Duration::from_millis(limit_ms), answer).await;
    peers.release_connection(node, &host);
    let timed_out = |_| match is_change {
        true => lost(call, "the time limit passed"),
        false => CallError::TimedOut(limit_ms),
    };
    let answer = answer.map_err(timed_out)??.limited()?;
    access.state.note_jmx_answer(access.clock.now());
    Ok(answer)
}

async fn invoke(
    jmx: &dyn Jmx,
    host: &NodeHost,
    operation: &JmxOperation,
    call: &JmxCall,
) -> Result<JmxAnswer, CallError> {
    let (code, why) =
        match jmx.invoke(host, operation).await.map_err(|error| node_error(host, error))? {
            Invoked::Returned(value) => return Ok(JmxAnswer::Returned(value.to_string())),
            Invoked::Lost(why) if operation.is_change() => return Err(lost(call, &why)),
            Invoked::Lost(why) => ("jmx", why),
            Invoked::Failed(BeanError::MissingAttribute) => {
                ("no-operation", "this release of Cassandra does not have it".into())
            }
            Invoked::Failed(error) => (bean_code(&error), error.to_string()),
        };
    Err(call_error(code, format!("the JMX operation {} failed: {why}", operation.name())))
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
