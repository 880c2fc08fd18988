//! The building blocks `service`, `settings`, `settings-change` and `settings-save`: procedures of
//! `plugins/lib` that the host runs for a command, which then needs no shell.
//!
//! A block is journalled as the calls that it makes. A newer quorate must make the same calls to
//! replay an interrupted run; only the text of a script may change.
pub(crate) mod manifest_rules;
pub(crate) mod setting_calls;
mod yaml_draft;

use crate::import_capabilities::Capability;
use quorate_contract::{ArgumentRole, Manifest, NodeFacts, RunContext};
use quorate_drift::RunningSettings;
use quorate_lifecycle::{Paths, setting_edits::SettingEdit};
use quorate_ports::{CallError, RunInput};
use quorate_sdk::{
    Args, ArgumentValue as _, Cql, Failure, Files, Host, Jmx, Node, Nodetool, Script,
    ServiceCommand, ServiceStep, SettingValue, Shell,
};
use quorate_service::ServiceBlock;
use serde_json::Value;
use setting_calls::{EditGrant, KeyList};
use std::collections::BTreeMap;
use yaml_draft::YamlDraft;

fn uses_paths(capabilities: &[Capability]) -> bool {
    let blocks = [Capability::Settings, Capability::SettingsChange, Capability::SettingsSave];
    blocks.iter().any(|block| capabilities.contains(block))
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
    edit_grant: EditGrant,
    save_grant: EditGrant,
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
        if !capabilities.contains(&Capability::Service) && !uses_paths(capabilities) {
            return Ok(None);
        }
        Ok(Some(Box::new(Self {
            facts: input.node.clone(),
            context: input.context.clone(),
            state: BlockState::new(manifest, capabilities, &input.context.arguments)?,
            edit_grant: EditGrant {
                list: KeyList::Settings,
                keys: manifest.settings.clone(),
                has_full_shell: has_full_shell(manifest, capabilities),
            },
            save_grant: EditGrant {
                list: KeyList::SavedSettings,
                keys: manifest.saved_settings.clone(),
                has_full_shell: false,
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

    /// Returns `true` if the run has edits that no start has written.
    pub(crate) fn has_unwritten_edits(&self) -> bool {
        self.state.draft.is_some()
    }

    /// Denies a stop or a start on a node that the job counts as available.
    pub(crate) fn check_step(&self, step: ServiceStep) -> Result<(), CallError> {
        if step == ServiceStep::CheckMayStart {
            return Ok(());
        }
        if step == ServiceStep::Start && self.has_unwritten_edits() && !self.state.awaits_start {
            let why = "the plugin must stop Cassandra before it starts it with changed settings";
            return Err(CallError::Invalid(why.into()));
        }
        self.require_out("stop or start Cassandra")
    }

    /// Denies an edit that is not granted, or that no restart can follow.
    pub(crate) fn check_edit(&self, edits: &[SettingEdit]) -> Result<(), CallError> {
        self.require_out("change settings")?;
        self.edit_grant.check(edits)
    }

    /// Denies a save that is not granted, or that the run's own edits would overwrite.
    pub(crate) fn check_save(&self, edits: &[SettingEdit]) -> Result<(), CallError> {
        if self.has_unwritten_edits() {
            let why = "the plugin must restart Cassandra for its edits before it saves settings";
            return Err(CallError::Invalid(why.into()));
        }
        self.save_grant.check(edits)
    }

    fn require_out(&self, what: &str) -> Result<(), CallError> {
        if self.counts_as_out {
            return Ok(());
        }
        Err(CallError::Denied(format!(
            "the plugin may not {what} in the stage {}: that needs a stage with the impact `down`, \
             whose nodes the quorum check counts as out",
            self.context.stage
        )))
    }
}

/// The values that blocks keep between the calls of a run.
#[derive(Clone)]
pub(crate) struct BlockState {
    pub(crate) service: ServiceBlock,
    awaits_start: bool,
    conf_dir: Option<String>,
    uses_paths: bool,
    paths: Option<Paths>,
    /// The edits that the next start writes.
    draft: Option<YamlDraft>,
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
        let args = Args::new(arguments.clone());
        let name_of = |role, is_used: bool| {
            let argument =
                manifest.arguments.iter().find(|argument| argument.roles.contains(&role));
            argument.filter(|_| is_used).map_or("", |argument| argument.name.as_str())
        };
        let service = name_of(ArgumentRole::Service, capabilities.contains(&Capability::Service));
        let service = ServiceBlock::new(ServiceCommand::read(&args, service)?.into());
        let uses_paths = uses_paths(capabilities);
        let conf_dir = args.text(name_of(ArgumentRole::ConfDir, uses_paths))?.map(str::to_owned);
        Paths::check_dir(conf_dir.as_deref())?;
        Ok(Self { service, awaits_start: false, conf_dir, uses_paths, paths: None, draft: None })
    }

    pub(crate) fn control_service<H: Host + Files + Nodetool + Script + Shell + Clone>(
        &mut self,
        node: &Node<H>,
        step: ServiceStep,
    ) -> Result<(), Failure> {
        // Only a running process shows some paths, and a failed search must not leave a node down.
        if self.uses_paths && matches!(step, ServiceStep::Stop { .. }) {
            self.paths(node)?;
        }
        self.awaits_start &= step != ServiceStep::Start;
        if let Some(draft) = self.draft.take_if(|_| step == ServiceStep::Start) {
            let paths = self.paths(node)?.clone();
            return draft.start(node, self.service.begin_own_start(), &paths);
        }
        self.service.take(node, step)?;
        self.awaits_start |= matches!(step, ServiceStep::Stop { .. });
        Ok(())
    }

    pub(crate) fn read_settings<H: Host + Files + Script>(
        &mut self,
        node: &Node<H>,
        keys: &[String],
    ) -> Result<Vec<SettingValue>, Failure> {
        self.current_draft(node)?.values(node, keys)
    }

    /// Keeps the edits for the next start. Returns `true` if the node needs that restart.
    pub(crate) fn edit_settings<H: Host + Files + Nodetool + Script + Shell>(
        &mut self,
        node: &Node<H>,
        edits: &[SettingEdit],
    ) -> Result<bool, Failure> {
        let draft = self.current_draft(node)?;
        self.draft = draft.clone().edited(node, edits)?;
        Ok(self.draft.is_some() || draft.is_newer_than_process(node)?)
    }

    /// Writes running values to the file at once. Returns `true` if the file has changed.
    pub(crate) fn save_settings<H: Host + Cql + Files + Jmx + Script>(
        &mut self,
        node: &Node<H>,
        settings: &[(String, String)],
        is_mock_node: bool,
    ) -> Result<bool, Failure> {
        let draft = self.current_draft(node)?;
        let running = match is_mock_node {
            true => RunningSettings::assume(node, settings)?,
            false => RunningSettings::read(node, settings)?,
        };
        draft.save(node, settings, &running)
    }

    fn current_draft<H: Host + Files + Script>(
        &mut self,
        node: &Node<H>,
    ) -> Result<YamlDraft, Failure> {
        self.draft.clone().map_or_else(|| YamlDraft::read(node, self.paths(node)?), Ok)
    }

    /// Searches once in a run.
    pub(crate) fn paths<H: Host + Script>(&mut self, node: &Node<H>) -> Result<&Paths, Failure> {
        let paths =
            self.paths.take().map_or_else(|| Paths::find_in(node, self.conf_dir.as_deref()), Ok)?;
        Ok(self.paths.insert(paths))
    }
}
