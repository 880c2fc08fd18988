//! The building blocks `service`, `settings` and `settings-change`: procedures of `plugins/lib`
//! that the host runs for a command, which then needs no shell.
//!
//! A block is journalled as the calls that it makes. A newer quorate must make the same calls to
//! replay an interrupted run; only the text of a script may change.
pub(crate) mod manifest_rules;
pub(crate) mod setting_calls;

use crate::import_capabilities::Capability;
use quorate_contract::{ArgumentRole, Manifest, NodeFacts, RunContext};
use quorate_lifecycle::Paths;
use quorate_ports::{CallError, RunInput};
use quorate_sdk::{
    Args, ArgumentValue as _, Failure, Host, Node, Nodetool, Script, ServiceCommand, ServiceStep,
    Shell,
};
use quorate_service::ServiceBlock;
use serde_json::Value;
use setting_calls::EditGrant;
use std::collections::BTreeMap;

const BLOCKS: [Capability; 3] =
    [Capability::Service, Capability::Settings, Capability::SettingsChange];

fn uses_paths(capabilities: &[Capability]) -> bool {
    capabilities.contains(&Capability::Settings)
        || capabilities.contains(&Capability::SettingsChange)
}

/// Returns `true` if a command may run any program, and not only listed ones.
fn has_full_shell(manifest: &Manifest, capabilities: &[Capability]) -> bool {
    capabilities.contains(&Capability::Script)
        || capabilities.contains(&Capability::Shell) && manifest.programs.is_empty()
}

/// The blocks of one run.
pub(crate) struct RunBlocks {
    pub(crate) facts: NodeFacts,
    pub(crate) context: RunContext,
    pub(crate) state: BlockState,
    pub(crate) edit_grant: EditGrant,
    counts_as_out: bool,
}

impl RunBlocks {
    /// Returns `None` for a command that imports no block.
    ///
    /// # Errors
    /// Those of [`BlockState::new`].
    pub(crate) fn new(
        manifest: &Manifest,
        capabilities: &[Capability],
        input: &RunInput,
    ) -> Result<Option<Box<Self>>, Failure> {
        if !BLOCKS.iter().any(|block| capabilities.contains(block)) {
            return Ok(None);
        }
        Ok(Some(Box::new(Self {
            facts: input.node.clone(),
            context: input.context.clone(),
            state: BlockState::new(manifest, capabilities, &input.context.arguments)?,
            edit_grant: EditGrant {
                keys: manifest.settings.clone(),
                has_full_shell: has_full_shell(manifest, capabilities),
            },
            counts_as_out: input.counts_as_out,
        })))
    }

    /// Returns `true` if the run has stopped Cassandra, and has not tried to start it. A command
    /// that runs programs may have done so in its own way.
    pub(crate) fn has_left_node_stopped(&self, capabilities: &[Capability]) -> bool {
        let runners = [Capability::Shell, Capability::Script];
        self.state.awaits_start && !runners.iter().any(|runner| capabilities.contains(runner))
    }

    /// Denies a stop or a start on a node that the job counts as available.
    pub(crate) fn check_step(&self, step: ServiceStep) -> Result<(), CallError> {
        if self.counts_as_out || step == ServiceStep::CheckMayStart {
            return Ok(());
        }
        Err(CallError::Denied(format!(
            "the plugin may not stop or start Cassandra in the stage {}: that needs a stage with \
             the impact `down`, whose nodes the quorum check counts as out",
            self.context.stage
        )))
    }
}

/// The values that blocks keep between the calls of a run.
#[derive(Clone)]
pub(crate) struct BlockState {
    service: ServiceBlock,
    awaits_start: bool,
    /// The arguments of [`Paths::find`].
    search: Args,
    uses_paths: bool,
    paths: Option<Paths>,
}

impl BlockState {
    /// Reads the arguments of the blocks that a command imports.
    ///
    /// # Errors
    /// Code `usage`: the service command or the directory is malformed.
    pub(crate) fn new(
        manifest: &Manifest,
        capabilities: &[Capability],
        arguments: &BTreeMap<String, Value>,
    ) -> Result<Self, Failure> {
        let given = |role, is_used: bool| {
            let argument =
                manifest.arguments.iter().find(|argument| argument.roles.contains(&role));
            let name = &argument.filter(|_| is_used)?.name;
            Some((name.clone(), arguments.get(name)?.clone()))
        };
        let service = given(ArgumentRole::Service, capabilities.contains(&Capability::Service));
        let name = service.as_ref().map(|(name, _)| name.clone()).unwrap_or_default();
        let command = ServiceCommand::read(&Args::new(service.into_iter().collect()), &name)?;
        let uses_paths = uses_paths(capabilities);
        let conf_dir = given(ArgumentRole::ConfDir, uses_paths)
            .map(|(_, value)| (Paths::argument().name, value));
        let search = Args::new(conf_dir.into_iter().collect());
        Paths::check(&search)?;
        let service = ServiceBlock::new(command.into());
        Ok(Self { service, awaits_start: false, search, uses_paths, paths: None })
    }

    pub(crate) fn control_service<H: Host + Nodetool + Script + Shell + Clone>(
        &mut self,
        node: &Node<H>,
        step: ServiceStep,
    ) -> Result<(), Failure> {
        // Only a running process shows some paths, and a failed search must not leave a node down.
        if self.uses_paths && matches!(step, ServiceStep::Stop { .. }) {
            self.paths(node)?;
        }
        self.awaits_start &= step != ServiceStep::Start;
        self.service.take(node, step)?;
        self.awaits_start |= matches!(step, ServiceStep::Stop { .. });
        Ok(())
    }

    /// Searches once in a run.
    pub(crate) fn paths<H: Host + Script>(&mut self, node: &Node<H>) -> Result<&Paths, Failure> {
        let paths = self.paths.take().map_or_else(|| Paths::find(node, &self.search), Ok)?;
        Ok(self.paths.insert(paths))
    }
}
