//! Errors of a whole session or batch.
use crate::serial::{JavaException, ProtocolError};
use quorate_dial::{DialError, TlsError};

/// The reason why a login or a batch of calls failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SessionError {
    #[error("cannot connect to the JMX port: {0}")]
    Registry(DialError),
    /// No stream was opened to the port that the registry named.
    #[error("cannot connect to JMX's RMI port {port}: {cause}")]
    Server { port: u16, cause: DialError },
    #[error("the JMX server has not started yet")]
    NotReady,
    #[error("the JMX server requires TLS")]
    NeedsTls,
    /// TLS was asked for. No password has been sent.
    #[error("the JMX server does not use TLS")]
    NotEncrypted,
    #[error("cannot use TLS for JMX: {0}")]
    Tls(TlsError),
    #[error("the JMX login was refused: {0}")]
    LoginRefused(JavaException),
    /// The server gave no verdict on the credentials.
    #[error("the JMX login failed: {0}")]
    LoginFailed(JavaException),
    /// The session was idle for about two minutes, or another JVM now has the port.
    #[error("the JMX session has expired")]
    Expired,
    #[error("the JMX connection ended")]
    Closed,
    #[error("JMX did not answer in time")]
    TimedOut,
    #[error(transparent)]
    Protocol(#[from] ProtocolError),
}

impl From<TlsError> for SessionError {
    fn from(error: TlsError) -> Self {
        match error {
            // A JVM that exits does this too, so it says nothing about the settings.
            TlsError::Closed => Self::Closed,
            TlsError::NotTls => Self::NotEncrypted,
            other => Self::Tls(other),
        }
    }
}
