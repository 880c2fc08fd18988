//! Makes an action of a component's request: its id, program, variables, fence and digest.
use super::{access::NodeAccess, digest::digest, program::program, state::ActionSlot};
use crate::node_variables::NodeVariables;
use quorate_contract::NodeFacts;
use quorate_ports::{
    Action, ActionId, Cluster, Fence, JobId, NodeHost, Nonce, OnLost, Work, WorkKind,
};

/// The inputs that all actions of a run have in common.
pub(crate) struct ActionBuilder {
    pub(crate) job: JobId,
    pub(crate) stage: String,
    pub(crate) attempt: u32,
    /// The job's nonce. Part of every action id.
    pub(crate) nonce: Option<Nonce>,
    /// Identifies this copy of the job. Part of every action digest.
    pub(crate) mark: Option<Nonce>,
    /// Tells other jobs that this one is at work on the node.
    pub(crate) fence: Option<Fence>,
    /// The node's own variables, for every action.
    pub(crate) variables: Vec<(String, String)>,
    /// The facts passed to actions that run on this machine. `None`: they run on the node.
    pub(crate) tells: Option<NodeFacts>,
    pub(crate) cluster_name: String,
}

impl ActionBuilder {
    pub(super) fn build(
        &self,
        work: Work,
        slot: ActionSlot,
        access: &NodeAccess,
        target: &NodeHost,
    ) -> Action {
        let (mut program, private) = program(work.kind, &*access.cluster, &target.host);
        let mut env = work.env;
        if let Some(told) = self.variables_at(access, target) {
            program = told.address_in(program);
            // The last of a name counts: what it is told of the node is true.
            env.extend(told.variables);
        }
        let ActionSlot { seq, is_first, known } = slot;
        let mut action = Action {
            id: ActionId {
                job: self.job.clone(),
                node: target.key.clone(),
                stage: self.stage.clone(),
                attempt: self.attempt,
                seq,
                nonce: self.nonce,
            },
            digest: String::new(),
            program,
            stdin: work.stdin,
            env,
            // What is left of the node's time is known when it is sent.
            timeout_ms: None,
            private,
            // What was begun goes on, whoever else is there.
            fence: self.fence.clone().map(|fence| Fence { first: is_first, ..fence }),
            // Jobs without a nonce share their directory with other jobs of the same id.
            known: known.filter(|_| self.nonce.is_some()),
        };
        action.digest = digest(&action, &self.variables, self.mark);
        // The command's own variables win.
        action.env.splice(..0, self.variables.iter().cloned());
        action
    }

    /// What an action here is told of the node, which may have moved since its run began.
    fn variables_at(&self, access: &NodeAccess, target: &NodeHost) -> Option<NodeVariables> {
        let mut facts = self.tells.clone()?;
        facts.address.clone_from(&access.whereabouts.facts()[access.node.index()].address);
        Some(NodeVariables::of(&facts, target, &self.cluster_name))
    }

    /// Why this can't be an action.
    pub(super) fn refused(&self, work: &Work, cluster: &dyn Cluster) -> Option<&'static str> {
        let on_node = self.tells.is_none() || cluster.asks_from_here();
        match &work.kind {
            _ if work.on_lost == OnLost::Expected && self.tells.is_some() => {
                Some("where actions run here, it would take down this machine and not the node")
            }
            WorkKind::Nodetool(_) if !on_node => {
                Some("where actions run here, nodetool on the node is no action")
            }
            _ => None,
        }
    }
}
