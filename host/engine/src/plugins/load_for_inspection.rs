//! Loads a component, installed or not, for inspection and dry runs. It gets no access to nodes.
use super::{PluginCandidate, PluginManager};
use crate::{EngineError, prepare::command_arguments::check_defaults};
use quorate_contract::Permission;
use quorate_ports::{CommandHost, ComponentKind, StrategyHost};
use quorate_wasm::Permissions;
use std::sync::Arc;

/// A loaded component that can report its manifest and do a dry run.
pub enum SandboxedComponent {
    /// A command.
    Command(Arc<dyn CommandHost>),
    /// A strategy.
    Strategy(Arc<dyn StrategyHost>),
}

impl PluginManager {
    /// Compiles and loads a candidate. A command gets `granted` besides its manifest's permissions.
    ///
    /// # Errors
    /// As [`PluginManager::read_manifest`].
    pub async fn load_sandboxed(
        &self,
        candidate: &PluginCandidate,
        granted: &[Permission],
    ) -> Result<SandboxedComponent, EngineError> {
        let engine = self.wasm_engine_for(candidate)?;
        let (source, bytes) = (candidate.source.as_str(), candidate.bytes.clone());
        let component = match candidate.kind {
            ComponentKind::Command => {
                let permissions = Permissions::with_grants(granted);
                let command = engine.load_with_permissions(source, bytes, permissions).await?;
                SandboxedComponent::Command(command)
            }
            ComponentKind::Strategy => {
                SandboxedComponent::Strategy(engine.load_strategy(source, bytes).await?)
            }
        };
        let arguments = match &component {
            SandboxedComponent::Command(command) => &command.manifest().arguments,
            SandboxedComponent::Strategy(strategy) => &strategy.manifest().arguments,
        };
        // Otherwise a later user would get an error about a value that they did not type.
        check_defaults(arguments).map_err(|error| error.at(source))?;
        Ok(component)
    }
}
