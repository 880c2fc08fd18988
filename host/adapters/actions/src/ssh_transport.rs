//! Implements the ports `Transport`, `LoginTransport` and `Preflight` for nodes that are reached
//! over SSH.
use crate::{
    delivery, node_cleanup, node_probe,
    options::ActionOptions,
    read_only_query,
    script_site::{RemoteNodes, ScriptSite},
};
use quorate_ports::{
    ActionEnd, ActionId, ActionListener, BoxFuture, JobId, LoginTransport, NodeHost, Nonce,
    PastAction, Preflight, Probe, ProbeRequest, Query, QueryOutput, ReadyNode, Transport,
    TransportError,
};
use quorate_ssh::{SshConnection, SshConnectionPool, SshOptions, TransportFault};
use std::sync::Arc;

/// The transport to nodes over SSH. Dropping it closes its connections; actions on nodes keep
/// running.
pub struct SshTransport {
    pub(crate) nodes: RemoteNodes,
}

impl SshTransport {
    /// Reads the configuration file. Connections are made on demand, on the caller's runtime.
    ///
    /// # Errors
    /// The configuration file, or one that it includes, cannot be read or parsed; or the sudo
    /// options are invalid.
    pub fn new(options: SshOptions, actions: ActionOptions) -> Result<Self, TransportError> {
        let nodes = RemoteNodes::new(SshConnectionPool::new(options)?, actions);
        Ok(Self { nodes: nodes.map_err(|fault| fault.at_host("ssh"))? })
    }

    /// Returns the connection that actions on `host` use, connecting if needed.
    ///
    /// # Errors
    /// The host is unreachable, fails verification, or refuses the login.
    pub async fn connection(&self, host: &str) -> Result<Arc<SshConnection>, TransportFault> {
        self.nodes.connections.get(host).await
    }

    fn site<'a>(&'a self, target: &'a NodeHost) -> ScriptSite<'a> {
        ScriptSite::Remote { nodes: &self.nodes, host: &target.host }
    }
}

impl LoginTransport for SshTransport {
    fn host_name(&self, host: &str) -> Result<String, TransportError> {
        self.nodes.connections.host_name(host).map_err(|fault| fault.at_host(host))
    }

    fn unlock_keys<'a>(&'a self, hosts: &'a [String]) -> BoxFuture<'a, ()> {
        Box::pin(self.nodes.connections.unlock(hosts))
    }
}

impl std::fmt::Debug for SshTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ssh").field("connections", &self.nodes.connections).finish_non_exhaustive()
    }
}

impl Transport for SshTransport {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<QueryOutput, TransportError>> {
        Box::pin(async move {
            read_only_query::query(self.site(target), &query).await.map_err(at_host(target))
        })
    }

    fn prepare_action<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(delivery::ready_node(self.site(target), &target.host))
    }

    fn reattach<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            delivery::reattach(self.site(target), past, watch).await.map_err(at_host(target))
        })
    }

    fn kill_action<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            node_cleanup::end(self.site(target), past).await.map_err(at_host(target))
        })
    }

    fn remove_action<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            node_cleanup::forget(self.site(target), id).await.map_err(at_host(target))
        })
    }

    fn remove_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            node_cleanup::forget_job(self.site(target), job, nonce).await.map_err(at_host(target))
        })
    }

    fn release_connection(&self, target: &NodeHost) {
        self.nodes.connections.release(&target.host);
    }

    fn max_concurrent_logins(&self) -> Option<usize> {
        Some(self.nodes.connections.max_handshakes())
    }
}

impl Preflight for SshTransport {
    fn probe<'a>(
        &'a self,
        target: &'a NodeHost,
        request: &'a ProbeRequest,
    ) -> BoxFuture<'a, Result<Probe, TransportError>> {
        Box::pin(async move {
            node_probe::probe(&self.nodes, target, request).await.map_err(at_host(target))
        })
    }
}

fn at_host(target: &NodeHost) -> impl FnOnce(TransportFault) -> TransportError + '_ {
    |fault| fault.at_host(&target.host)
}
