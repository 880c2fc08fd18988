//! The `Transport` for commands that run on the operator's machine, once for each node.
use crate::{
    delivery,
    idle_shells::IdleShells,
    node_cleanup, read_only_query,
    script_site::{LocalMachine, ScriptSite},
};
use quorate_ports::{
    ActionEnd, ActionId, ActionListener, BoxFuture, JobId, NodeHost, Nonce, PastAction, Query,
    QueryOutput, ReadyNode, Transport, TransportError,
};
use quorate_ssh::TransportFault;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// Between SIGTERM and SIGKILL, as on nodes.
const KILL_GRACE: Duration = Duration::from_secs(10);

/// Runs actions on this machine, with the same scripts and guarantees as on a node: an action runs
/// at most once, survives the end of quorate, and is reattached when it is requested again. Queries
/// go to the nodes unless they too are to run locally.
pub struct LocalTransport {
    machine: LocalMachine,
    ssh: Option<Arc<dyn Transport>>,
}

impl LocalTransport {
    /// Creates a transport whose programs start in `directory`. The state of actions is stored in
    /// `root`, below `actions`. Without `ssh`, queries run locally too and no node is logged in to.
    ///
    /// # Errors
    /// `root` is not UTF-8.
    pub fn new(
        state_dir: PathBuf,
        directory: PathBuf,
        ssh: Option<Arc<dyn Transport>>,
    ) -> Result<Self, TransportError> {
        let state_dir = state_dir.into_os_string().into_string().map_err(|path| {
            let message = format!("cannot keep the state of commands in {}", path.display());
            TransportFault::new(quorate_ports::TransportErrorKind::Local, message)
                .hint("set QUORATE_HOME to a directory whose path is valid UTF-8")
                .at_host("this machine")
        })?;
        Ok(Self {
            machine: LocalMachine {
                state_dir,
                directory,
                environment: Vec::new(),
                kill_grace: KILL_GRACE,
                idle_shells: IdleShells::default(),
            },
            ssh,
        })
    }

    fn site(&self) -> ScriptSite<'_> {
        ScriptSite::Local(&self.machine)
    }
}

impl Transport for LocalTransport {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<QueryOutput, TransportError>> {
        match &self.ssh {
            Some(ssh) => ssh.query(target, query),
            None => Box::pin(async move {
                read_only_query::query(self.site(), &query).await.map_err(at_host(target))
            }),
        }
    }

    fn prepare_action<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(delivery::ready_node(self.site(), &target.host))
    }

    fn reattach<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            delivery::reattach(self.site(), past, watch).await.map_err(at_host(target))
        })
    }

    fn kill_action<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move { node_cleanup::end(self.site(), past).await.map_err(at_host(target)) })
    }

    fn remove_action<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(
            async move { node_cleanup::forget(self.site(), id).await.map_err(at_host(target)) },
        )
    }

    fn remove_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            node_cleanup::forget_job(self.site(), job, nonce).await.map_err(at_host(target))
        })
    }
}

fn at_host(target: &NodeHost) -> impl FnOnce(TransportFault) -> TransportError + '_ {
    |fault| fault.at_host(&target.host)
}

#[cfg(test)]
#[path = "local_transport_tests.rs"]
mod tests;
