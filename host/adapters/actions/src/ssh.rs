//! The port `Transport` for nodes that are reached over SSH.
use crate::{
    act,
    options::ActionOptions,
    place::{Nodes, Place},
    probe, query, removal,
};
use quorate_ports::{
    ActionEnd, ActionId, ActionWatch, Answer, BoxFuture, JobId, Logins, NodeHost, Nonce,
    PastAction, Preflight, Probe, ProbeRequest, Query, ReadyNode, Transport, TransportError,
};
use quorate_ssh::{Connection, Connections, Fault, SshOptions};
use std::sync::Arc;

/// Nodes over SSH. Its connections end when it is dropped; actions that run on nodes don't.
pub struct Ssh {
    pub(crate) nodes: Nodes,
}

impl Ssh {
    /// Reads the configuration file. Connections are made when they are needed, on the runtime of
    /// whoever needs them.
    ///
    /// # Errors
    /// The configuration file, or one that it includes, can't be read or parsed; or sudo can't be
    /// used as it was asked for.
    pub fn new(options: SshOptions, actions: ActionOptions) -> Result<Self, TransportError> {
        let nodes = Nodes::new(Connections::new(options)?, actions);
        Ok(Self { nodes: nodes.map_err(|fault| fault.at("ssh"))? })
    }

    /// The connection that actions on a host use, made where there is none.
    ///
    /// # Errors
    /// The host can't be reached, isn't who it should be, or lets nobody in.
    pub async fn connection(&self, host: &str) -> Result<Arc<Connection>, Fault> {
        self.nodes.connections.to(host).await
    }

    fn place<'a>(&'a self, target: &'a NodeHost) -> Place<'a> {
        Place::Node { nodes: &self.nodes, host: &target.host }
    }
}

impl Logins for Ssh {
    fn host_name(&self, host: &str) -> Result<String, TransportError> {
        self.nodes.connections.host_name(host).map_err(|fault| fault.at(host))
    }

    fn unlock<'a>(&'a self, hosts: &'a [String]) -> BoxFuture<'a, ()> {
        Box::pin(self.nodes.connections.unlock(hosts))
    }
}

impl std::fmt::Debug for Ssh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ssh").field("connections", &self.nodes.connections).finish_non_exhaustive()
    }
}

impl Transport for Ssh {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>> {
        Box::pin(async move { query::query(self.place(target), &query).await.map_err(at(target)) })
    }

    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(act::node(self.place(target), &target.host))
    }

    fn take_up<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(
            async move { act::take_up(self.place(target), past, watch).await.map_err(at(target)) },
        )
    }

    fn end<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move { removal::end(self.place(target), past).await.map_err(at(target)) })
    }

    fn forget<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move { removal::forget(self.place(target), id).await.map_err(at(target)) })
    }

    fn forget_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            removal::forget_job(self.place(target), job, nonce).await.map_err(at(target))
        })
    }
}

impl Preflight for Ssh {
    fn probe<'a>(
        &'a self,
        target: &'a NodeHost,
        request: &'a ProbeRequest,
    ) -> BoxFuture<'a, Result<Probe, TransportError>> {
        Box::pin(
            async move { probe::probe(&self.nodes, target, request).await.map_err(at(target)) },
        )
    }
}

fn at(target: &NodeHost) -> impl FnOnce(Fault) -> TransportError + '_ {
    |fault| fault.at(&target.host)
}
