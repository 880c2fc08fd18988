//! The transport of commands that run here: once for each node, on the operator's own machine.
use crate::{
    act,
    linger::Lingering,
    place::{Machine, Place},
    query, removal,
};
use quorate_ports::{
    ActionEnd, ActionId, ActionWatch, Answer, BoxFuture, JobId, NodeHost, Nonce, PastAction, Query,
    ReadyNode, Transport, TransportError,
};
use quorate_ssh::Fault;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// Between SIGTERM and SIGKILL, as on nodes.
const KILL_GRACE: Duration = Duration::from_secs(10);

/// Actions run on this machine, by the same scripts and with the same promise as on a node: at most
/// once, going on when quorate ends, attached to again by whoever asks for the same action. Queries
/// go to the nodes, unless they are to run here as well.
pub struct Here {
    machine: Machine,
    ssh: Option<Arc<dyn Transport>>,
}

impl Here {
    /// Programs start in `directory`; the state of actions is kept in `root`, below `actions`.
    /// Without `ssh` queries run here too, and no node is logged in to.
    ///
    /// # Errors
    /// A path that isn't text.
    pub fn new(
        root: PathBuf,
        directory: PathBuf,
        ssh: Option<Arc<dyn Transport>>,
    ) -> Result<Self, TransportError> {
        let root = root.into_os_string().into_string().map_err(|path| {
            let message = format!("{} can't keep the state of actions", path.display());
            Fault::new(quorate_ports::FaultKind::Local, message)
                .hint("QUORATE_HOME names a directory whose name is UTF-8")
                .at("this machine")
        })?;
        Ok(Self {
            machine: Machine {
                root,
                directory,
                environment: Vec::new(),
                kill_grace: KILL_GRACE,
                lingering: Lingering::default(),
            },
            ssh,
        })
    }

    fn place(&self) -> Place<'_> {
        Place::Here(&self.machine)
    }
}

impl Transport for Here {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>> {
        match &self.ssh {
            Some(ssh) => ssh.query(target, query),
            None => {
                Box::pin(
                    async move { query::query(self.place(), &query).await.map_err(at(target)) },
                )
            }
        }
    }

    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(act::node(self.place(), &target.host))
    }

    fn take_up<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move { act::take_up(self.place(), past, watch).await.map_err(at(target)) })
    }

    fn end<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move { removal::end(self.place(), past).await.map_err(at(target)) })
    }

    fn forget<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move { removal::forget(self.place(), id).await.map_err(at(target)) })
    }

    fn forget_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(
            async move { removal::forget_job(self.place(), job, nonce).await.map_err(at(target)) },
        )
    }
}

fn at(target: &NodeHost) -> impl FnOnce(Fault) -> TransportError + '_ {
    |fault| fault.at(&target.host)
}

#[cfg(test)]
#[path = "here_tests.rs"]
mod tests;
