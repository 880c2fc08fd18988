//! The errors that a component gets for its calls over JMX.
use super::call_error;
use quorate_contract::JMX_UNAVAILABLE;
use quorate_ports::{BeanError, CallError, ClusterErrorKind, JmxCall, JmxError, NodeHost};

pub(super) fn lost(call: &JmxCall, why: &str) -> CallError {
    CallError::Lost(format!("{why} during `{call}`, which Cassandra may still be running"))
}

pub(super) fn bean_code(error: &BeanError) -> &'static str {
    match error {
        BeanError::MissingBean => "no-bean",
        BeanError::MissingAttribute => "no-attribute",
        BeanError::Denied(_) => "jmx-denied",
        BeanError::Failed(_) => "jmx",
    }
}

pub(super) fn node_error(host: &NodeHost, error: JmxError) -> CallError {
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
