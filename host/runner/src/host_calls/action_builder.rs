//! Builds an action from a component's request: its id, program, variables, fence and digest.
use super::{
    action_command_line::action_program, action_digest::action_digest, node_access::NodeAccess,
    state::ActionSlot,
};
use crate::action_io::{local_command_env::NodeVariables, secret_values::SecretValues};
use quorate_contract::NodeFacts;
use quorate_ports::{
    Action, ActionId, ActionKind, ActionRequest, Cluster, Fence, JobId, NodeHost, Nonce, OnLost,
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
    /// The marker that shows other jobs that this one is working on the node.
    pub(crate) fence: Option<Fence>,
    /// The node's own variables, for every action.
    pub(crate) variables: Vec<(String, String)>,
    pub(crate) secrets: SecretValues,
    /// The facts passed to actions that run on this machine. `None`: they run on the node.
    pub(crate) local_facts: Option<NodeFacts>,
    pub(crate) cluster_name: String,
}

impl ActionBuilder {
    pub(super) fn build(
        &self,
        work: ActionRequest,
        slot: ActionSlot,
        access: &NodeAccess,
        target: &NodeHost,
    ) -> Action {
        let (mut program, private_files) =
            action_program(work.kind, &*access.cluster, &target.host);
        let mut env = work.env;
        if let Some(node_variables) = self.local_variables(access, target) {
            program = node_variables.substitute_address(program);
            // Append the node's variables last, so that they override the component's.
            env.extend(node_variables.variables);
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
            // Set when the action is sent, from the node's remaining time.
            timeout_ms: None,
            private_files,
            // A command that has touched its node continues, whatever other job is there.
            fence: self.fence.clone().map(|fence| Fence { is_first_action: is_first, ..fence }),
            // Jobs without a nonce share their directory with other jobs of the same id.
            known_actions: known.filter(|_| self.nonce.is_some()),
            has_secrets: !work.secrets.is_empty(),
        };
        action.digest = action_digest(&action, &self.variables, &work.secrets, self.mark);
        self.secrets.fill_in(&work.secrets, &mut action);
        // Put the node's own variables first, so that the command's override them.
        action.env.splice(..0, self.variables.iter().cloned());
        action
    }

    /// Returns the variables that describe the node to a local action, or `None` if actions run on
    /// the node. The node may have moved since its run started.
    fn local_variables(&self, access: &NodeAccess, target: &NodeHost) -> Option<NodeVariables> {
        let mut facts = self.local_facts.clone()?;
        facts.address.clone_from(&access.locator.facts()[access.node.index()].address);
        Some(NodeVariables::new(&facts, target, &self.cluster_name))
    }

    /// Returns why this request cannot be run as an action, if there is a reason.
    pub(super) fn refusal_reason(
        &self,
        work: &ActionRequest,
        cluster: &dyn Cluster,
    ) -> Option<&'static str> {
        let on_node = self.local_facts.is_none() || cluster.runs_locally();
        match &work.kind {
            _ if !self.secrets.has_all(&work.secrets) => {
                Some("secret-env or secret-stdin names a secret argument that was not given")
            }
            _ if work.on_lost == OnLost::Expected && self.local_facts.is_some() => Some(
                "cannot run a command that reboots: it would run on this machine, not on the \
                     node",
            ),
            ActionKind::Nodetool(_) if !on_node => {
                Some("cannot run nodetool on the node: this job runs its commands on this machine")
            }
            _ => None,
        }
    }
}
