//! Calls the exports of components. Arguments and results are JSON text.
use super::bindings::{
    EverythingPre, exports::quorate::plugin::command_plugin, quorate::plugin::types, strategy,
    strategy::exports::quorate::plugin::strategy_plugin,
};
use crate::guest_state::GuestState;
use wasmtime::{Store, component::InstancePre};

/// The error that a component returns instead of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GuestRefusal {
    pub(crate) code: String,
    pub(crate) message: String,
    /// JSON `ErrorExtra`, or empty.
    pub(crate) extra: String,
}

impl From<types::Error> for GuestRefusal {
    fn from(error: types::Error) -> Self {
        let types::Error { code, message, extra } = error;
        Self { code, message, extra }
    }
}

/// The result of an export. The outer error is a trap.
type ExportResult = wasmtime::Result<Result<String, GuestRefusal>>;

/// The exports of one kind of component.
pub(crate) trait Exports: Sized {
    /// Fails if the component lacks an export, or has one of another type.
    fn bind(linked: InstancePre<GuestState>) -> wasmtime::Result<Self>;

    /// Returns the manifest as JSON text.
    fn describe(
        &self,
        store: &mut Store<GuestState>,
    ) -> impl Future<Output = wasmtime::Result<String>> + Send;
}

/// A component that exports a command. Every call has an instance of its own.
pub(crate) struct CommandPlugin(EverythingPre<GuestState>);

impl Exports for CommandPlugin {
    fn bind(linked: InstancePre<GuestState>) -> wasmtime::Result<Self> {
        EverythingPre::new(linked).map(Self)
    }

    async fn describe(&self, store: &mut Store<GuestState>) -> wasmtime::Result<String> {
        let guest = self.0.instantiate_async(&mut *store).await?;
        exported_command(&guest).call_describe(store).await
    }
}

impl CommandPlugin {
    pub(crate) async fn plan(&self, store: &mut Store<GuestState>, context: &str) -> ExportResult {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported_command(&guest).call_plan(store, context).await?.map_err(Into::into))
    }

    pub(crate) async fn run(
        &self,
        store: &mut Store<GuestState>,
        node: &str,
        context: &str,
    ) -> ExportResult {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported_command(&guest).call_run(store, node, context).await?.map_err(Into::into))
    }
}

fn exported_command(guest: &super::bindings::Everything) -> &command_plugin::Guest {
    guest.quorate_plugin_command_plugin()
}

/// A component that exports a strategy. Every call has an instance of its own.
pub(crate) struct StrategyPlugin(strategy::StrategyPre<GuestState>);

impl Exports for StrategyPlugin {
    fn bind(linked: InstancePre<GuestState>) -> wasmtime::Result<Self> {
        strategy::StrategyPre::new(linked).map(Self)
    }

    async fn describe(&self, store: &mut Store<GuestState>) -> wasmtime::Result<String> {
        let guest = self.0.instantiate_async(&mut *store).await?;
        exported_strategy(&guest).call_describe(store).await
    }
}

impl StrategyPlugin {
    pub(crate) async fn propose(&self, store: &mut Store<GuestState>, view: &str) -> ExportResult {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported_strategy(&guest).call_propose(store, view).await?.map_err(Into::into))
    }
}

fn exported_strategy(guest: &strategy::Strategy) -> &strategy_plugin::Guest {
    guest.quorate_plugin_strategy_plugin()
}
