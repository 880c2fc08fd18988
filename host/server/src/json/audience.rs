//! The receivers of events.

/// Who gets an event. Each audience also gets the events of those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Audience {
    /// Webhooks: an operator may have to act.
    Webhook,
    /// The server's log.
    Log,
    /// The event stream.
    Stream,
    /// Only the audit log.
    Audit,
}
