//! Errors of a whole reply, and of one value in it.
use super::exception::JavaException;

/// The reason why a reply cannot be parsed. Its channel is unusable afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ProtocolError {
    #[error("the port does not speak Java RMI")]
    NotRmi,
    #[error("invalid JMX reply: {0}")]
    Malformed(&'static str),
    /// A limit and its unit.
    #[error("the JMX reply has more than {0} {1}")]
    OverLimit(usize, &'static str),
}

/// The reason why one attribute or operation has no value. The session stays usable.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("{0}")]
    Thrown(JavaException),
    #[error("quorate cannot read values of the Java class {0}")]
    UnknownClass(String),
    #[error("{0}")]
    Unreadable(&'static str),
}

impl ReadError {
    /// Returns `true` if the bean is not registered, or not yet.
    pub(crate) fn is_missing_bean(&self) -> bool {
        self.has_class("javax.management.InstanceNotFoundException")
    }

    /// Returns `true` if the bean has no such attribute or operation.
    pub(crate) fn is_missing_member(&self) -> bool {
        self.has_class("javax.management.AttributeNotFoundException")
            || self.has_class("java.lang.NoSuchMethodException")
    }

    /// Returns `true` if the login lacks a permission.
    pub(crate) fn is_denied(&self) -> bool {
        matches!(self, Self::Thrown(exception) if exception.is_denial())
    }

    fn has_class(&self, class: &str) -> bool {
        matches!(self, Self::Thrown(exception) if exception.has_class(class))
    }
}
