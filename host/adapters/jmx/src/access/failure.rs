//! Sorts the failures of JMX by what follows from them, and gives each its hint.
use crate::{options::JmxOptions, reads::beans::ReadFailure, rmi::SessionError};
use quorate_dial::{DialError, TlsError};
use quorate_ports::{ClusterError, ClusterErrorKind, JmxUnavailable};

const OTHER_PORT_HINT: &str = "name the node's JMX port with --jmx-port, or use --jmx off";
const PLAIN_PORT_HINT: &str = "use none of --jmx-ca, --jmx-cert, --jmx-key and --jmx-verify; \
                               remove a saved one with `quorate cluster set NAME --unset KEY`";
const LOGIN_HINT: &str =
    "check --jmx-username and its password, and that --jmx-port is not another JVM's port";
pub(super) const RIGHTS_HINT: &str =
    "give the JMX role the rights that nodetool needs, or use --jmx off";
pub(super) const OFF_HINT: &str = "use --jmx off to read with nodetool only";

/// The words with which Cassandra refuses every login until it has started.
const SETUP_INCOMPLETE: &str = "authentication setup is not yet completed";
/// The words with which Cassandra refuses a login because it cannot read its roles.
const ROLES_UNREADABLE: [&str; 3] =
    ["Unable to perform authentication", "Cannot achieve consistency", "Operation timed out"];

/// The reason why JMX gave no answer.
#[derive(Clone, Debug)]
pub(crate) enum Failure {
    /// nodetool would fail too, or has just failed.
    Node(ClusterError),
    /// The settings or the node's setup rule JMX out.
    Unavailable(JmxUnavailable),
    /// The session works, but not for this read.
    Unreadable(JmxUnavailable),
    /// The connection ended or could not be made, as happens while a JVM exits.
    Interrupted(JmxUnavailable),
    /// The registry's port refuses connections.
    PortClosed,
    Starting,
    TimedOut,
}

impl Failure {
    pub(super) fn from_session(error: SessionError, options: &JmxOptions) -> Self {
        let text = error.to_string();
        let unavailable = |hint: &str| Self::Unavailable(because(&text, hint));
        let is_wrong_password = is_wrong_password(&error);
        match error {
            SessionError::Registry(DialError::Refused) => Self::PortClosed,
            SessionError::Registry(cause) => {
                Self::from_dial(cause, &format!("the JMX port {}", options.port))
            }
            // The number is random on a stock node, and would make each node a reason of its own.
            SessionError::Server { cause, .. } => Self::from_dial(cause, "JMX's second port"),
            SessionError::NotReady => Self::Starting,
            SessionError::NeedsTls => unavailable("add --jmx-ca FILE"),
            SessionError::NotEncrypted => unavailable(PLAIN_PORT_HINT),
            SessionError::Tls(TlsError::WrongName(_)) => Self::Unavailable(because(
                "the JMX certificate does not have the node's name or address",
                "use --jmx-verify ca to check only who signed it",
            )),
            SessionError::Tls(_) => unavailable("check --jmx-ca, --jmx-cert and --jmx-key"),
            SessionError::LoginRefused(cause) if cause.mentions(SETUP_INCOMPLETE) => Self::Starting,
            SessionError::LoginRefused(_) if options.login.is_none() => {
                Self::Unavailable(because("JMX requires a login", "add --jmx-username NAME"))
            }
            SessionError::LoginRefused(_) if is_wrong_password => unavailable(LOGIN_HINT),
            SessionError::LoginRefused(_) | SessionError::LoginFailed(_) => {
                unavailable("see Cassandra's log for the cause")
            }
            SessionError::Expired | SessionError::Closed => {
                Self::Interrupted(because(&text, OTHER_PORT_HINT))
            }
            SessionError::TimedOut => Self::TimedOut,
            SessionError::Protocol(_) => unavailable(OTHER_PORT_HINT),
        }
    }

    fn from_dial(cause: DialError, port: &str) -> Self {
        match cause {
            DialError::SshLost { message, hint, is_refused } => {
                let kind = if is_refused {
                    ClusterErrorKind::Refused
                } else {
                    ClusterErrorKind::Unreachable
                };
                Self::Node(ClusterError { kind, message, hint })
            }
            DialError::Prohibited => Self::Unavailable(because(
                &format!("sshd refuses the tunnel to {port}"),
                "allow it with AllowTcpForwarding and PermitOpen, or use --jmx off; JMX needs only \
                 one port if com.sun.management.jmxremote.rmi.port is set to the JMX port",
            )),
            DialError::Refused | DialError::Failed(_) => Self::Interrupted(because(
                &format!("cannot connect to {port}: {cause}"),
                OTHER_PORT_HINT,
            )),
            DialError::TimedOut => Self::TimedOut,
        }
    }

    pub(super) fn from_read(failure: ReadFailure, options: &JmxOptions) -> Self {
        let hint = match failure {
            ReadFailure::Session(error) => return Self::from_session(error, options),
            ReadFailure::Starting => return Self::Starting,
            ReadFailure::SlowTokenMap => "raise --nodetool-timeout, or use --jmx off",
            ReadFailure::Member { ref cause, .. } if cause.is_denied() => RIGHTS_HINT,
            ReadFailure::Member { .. } | ReadFailure::Unexpected(_) => OFF_HINT,
        };
        Self::Unreadable(because(&failure.to_string(), hint))
    }

    /// Returns `true` if reads that waited for this attempt need not make their own. A stop counts
    /// only if it was seen after the read began.
    pub(super) fn is_shared(&self) -> bool {
        match self {
            Self::Node(error) => error.kind != ClusterErrorKind::Stopped,
            Self::TimedOut | Self::Unavailable(_) => true,
            Self::Unreadable(_) | Self::Interrupted(_) | Self::PortClosed | Self::Starting => false,
        }
    }

    /// Returns the reason to show if nodetool works on the node.
    pub(super) fn into_reason(self, port: u16) -> JmxUnavailable {
        let at_port = |what| because(&format!("{what} on the JMX port {port}"), OTHER_PORT_HINT);
        match self {
            Self::Unavailable(reason) | Self::Unreadable(reason) | Self::Interrupted(reason) => {
                reason
            }
            Self::Node(error) => because(&error.message, &error.hint),
            Self::PortClosed => at_port("nothing listens"),
            Self::Starting => at_port("no Cassandra is ready"),
            Self::TimedOut => at_port("nothing answers in time"),
        }
    }

    /// Returns `true` if this says more about the node than the failure at an earlier address.
    pub(super) fn outranks(&self, earlier: &Self) -> bool {
        matches!(
            (self, earlier),
            (Self::Starting, _)
                | (_, Self::PortClosed)
                | (Self::Unavailable(_), Self::Interrupted(_))
        )
    }

    /// Builds the failure for a password that is held back. If nodetool's port is unknown, nodetool
    /// may be broken or not yet installed, so its own error comes first.
    pub(super) fn password_withheld(nodetool_port: Option<u16>) -> Self {
        match nodetool_port {
            Some(port) => Self::Unavailable(because(
                &format!("nodetool uses the JMX port {port}"),
                &format!("add --jmx-port {port} if all nodes use it, or use --jmx off"),
            )),
            None => Self::Interrupted(because(
                "quorate cannot find the port to which nodetool sends the JMX password",
                OTHER_PORT_HINT,
            )),
        }
    }

    pub(super) fn other_cassandra(port: u16) -> Self {
        let reason =
            format!("the JMX port {port} belongs to another Cassandra than nodetool reaches");
        Self::Unavailable(because(&reason, OTHER_PORT_HINT))
    }
}

/// Returns `true` if the node has looked at the credentials and refused them.
pub(super) fn is_wrong_password(error: &SessionError) -> bool {
    let SessionError::LoginRefused(cause) = error else { return false };
    !cause.mentions(SETUP_INCOMPLETE) && !ROLES_UNREADABLE.iter().any(|text| cause.mentions(text))
}

pub(super) fn because(reason: &str, hint: &str) -> JmxUnavailable {
    JmxUnavailable { reason: reason.into(), hint: hint.into() }
}

pub(super) fn node_error(
    kind: ClusterErrorKind,
    host: &str,
    what: &str,
    hint: &str,
) -> ClusterError {
    ClusterError { kind, message: format!("{host}: {what}"), hint: hint.into() }
}
