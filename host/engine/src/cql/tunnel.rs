//! CQL through a channel of the node's own SSH connection, so that no CQL port needs opening.
use quorate_actions::Ssh;
use quorate_cql::{Dial, Stream};
use quorate_ports::{CqlAnswer, CqlError, CqlFault, Logins};
use quorate_ssh::{Fault, NotForwarded};
use std::{sync::Arc, time::Duration};

pub(super) struct Tunnel(pub(super) Arc<Ssh>);

impl Dial for Tunnel {
    fn open<'a>(
        &'a self,
        host: &'a str,
        (name, port): (&'a str, u16),
        within: Duration,
    ) -> CqlAnswer<'a, Box<dyn Stream>> {
        Box::pin(async move {
            let connection = self.0.connection(host).await.map_err(unreached)?;
            let (fault, message, hint) = match connection.tunnel(name, port, within).await {
                Ok(stream) => return Ok(Box::new(stream) as Box<dyn Stream>),
                Err(NotForwarded::Broken(fault)) => return Err(unreached(fault)),
                Err(NotForwarded::Prohibited(_)) => (
                    CqlFault::Refused,
                    format!("its sshd refuses a tunnel to the CQL port {name}:{port}"),
                    "sshd needs AllowTcpForwarding local; or use --cql-direct",
                ),
                Err(NotForwarded::Failed(_)) => (
                    CqlFault::Closed,
                    format!("the CQL port {name}:{port} is closed"),
                    "--cql-port names another port",
                ),
                Err(NotForwarded::TimedOut) => (
                    CqlFault::Unreached,
                    format!("no tunnel to the CQL port {name}:{port} opens in time"),
                    "--cql-timeout gives it longer",
                ),
            };
            Err(CqlError { fault, message, hint: hint.into() })
        })
    }

    fn places(&self, host: &str, mut told: Vec<String>, may_guess: bool) -> Vec<String> {
        told.extend(self.0.host_name(host));
        // Cassandra's stock `rpc_address`.
        told.extend(may_guess.then(|| "127.0.0.1".into()));
        told
    }
}

fn unreached(fault: Fault) -> CqlError {
    CqlError { fault: CqlFault::Unreached, message: fault.message, hint: fault.hint }
}
