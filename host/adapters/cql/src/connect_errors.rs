//! Explains why no stream to a CQL port was opened or encrypted.
use crate::error::{cql_error, sanitize};
use quorate_dial::{DialError, TlsError};
use quorate_ports::{
    CqlError,
    CqlErrorKind::{Closed, Refused, Unreachable},
};

/// Converts a dialer's error. `is_direct` is `false` for a tunnel.
pub(crate) fn dial_error(error: DialError, (name, port): (&str, u16), is_direct: bool) -> CqlError {
    let port = format!("the CQL port {name}:{port}");
    match error {
        DialError::SshLost { message, hint, .. } => cql_error(Unreachable, message, &hint),
        DialError::Prohibited => {
            let hint = match name {
                // No direct connection reaches the node's own loopback address.
                "127.0.0.1" => "set `AllowTcpForwarding local` in sshd_config",
                _ => "set `AllowTcpForwarding local` in sshd_config, or use --cql-direct",
            };
            cql_error(Refused, format!("sshd refuses a tunnel to {port}"), hint)
        }
        DialError::Failed(_) | DialError::TimedOut if is_direct => {
            let hint = "remove --cql-direct to connect through SSH";
            cql_error(Unreachable, format!("cannot reach {port}: {error}"), hint)
        }
        DialError::Refused | DialError::Failed(_) => {
            let hint = "if Cassandra uses another port, pass --cql-port";
            cql_error(Closed, format!("{port} is closed"), hint)
        }
        DialError::TimedOut => {
            let message = format!("timed out opening a tunnel to {port}");
            cql_error(Unreachable, message, "raise --cql-timeout")
        }
    }
}

pub(crate) fn tls_error(error: TlsError) -> CqlError {
    let plain = "if the node does not use client encryption, remove --cql-tls and --cql-ca, \
                 and set `ssl = false` in the cqlshrc if you use one";
    let refused = |hint| cql_error(Refused, error.to_string(), hint);
    match &error {
        TlsError::WrongName(_) => refused("use --cql-verify ca to check only who signed it"),
        TlsError::Expired => refused("renew the certificate"),
        TlsError::NotValidYet => refused("check this machine's clock"),
        TlsError::Untrusted => refused("pass the CA certificate with --cql-ca FILE"),
        TlsError::Invalid(_) => {
            let hint = "use an X.509 version 3 certificate that is not a CA certificate";
            cql_error(Refused, sanitize(&error.to_string()), hint)
        }
        TlsError::NotTls => cql_error(Refused, "the CQL port does not use TLS", plain),
        TlsError::Rejected(refusal) => cql_error(
            Refused,
            format!("the CQL port closed the TLS session: {refusal}"),
            "if the node sets require_client_auth, add --cql-cert and --cql-key with a \
             certificate that it trusts",
        ),
        TlsError::Closed => {
            cql_error(Closed, "the CQL port closed the connection during the TLS handshake", plain)
        }
    }
}
