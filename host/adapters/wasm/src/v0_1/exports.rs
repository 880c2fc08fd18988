//! What components export, called with texts and answered in texts.
use super::bindings::{
    EverythingPre, exports::quorate::plugin::command_plugin, quorate::plugin::types, strategy,
    strategy::exports::quorate::plugin::strategy_plugin,
};
use crate::state::State;
use wasmtime::{Store, component::InstancePre};

/// A component's own word for why it gives no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) code: String,
    pub(crate) message: String,
}

impl From<types::Error> for Refused {
    fn from(error: types::Error) -> Self {
        let types::Error { code, message, extra: _ } = error;
        Self { code, message }
    }
}

/// An answer of a component's; the outer error is a trap.
type Answer = wasmtime::Result<Result<String, Refused>>;

/// The exports of one kind of component.
pub(crate) trait Exports: Sized {
    /// Fails if the component lacks an export, or has one of another type.
    fn bind(linked: InstancePre<State>) -> wasmtime::Result<Self>;

    /// Returns the manifest as JSON text.
    fn describe(
        &self,
        store: &mut Store<State>,
    ) -> impl Future<Output = wasmtime::Result<String>> + Send;
}

/// A component that exports a command. Every call has an instance of its own.
pub(crate) struct CommandPlugin(EverythingPre<State>);

impl Exports for CommandPlugin {
    fn bind(linked: InstancePre<State>) -> wasmtime::Result<Self> {
        EverythingPre::new(linked).map(Self)
    }

    async fn describe(&self, store: &mut Store<State>) -> wasmtime::Result<String> {
        let guest = self.0.instantiate_async(&mut *store).await?;
        exported(&guest).call_describe(store).await
    }
}

impl CommandPlugin {
    pub(crate) async fn plan(&self, store: &mut Store<State>, context: &str) -> Answer {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported(&guest).call_plan(store, context).await?.map_err(Into::into))
    }

    pub(crate) async fn run(&self, store: &mut Store<State>, node: &str, context: &str) -> Answer {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported(&guest).call_run(store, node, context).await?.map_err(Into::into))
    }
}

fn exported(guest: &super::bindings::Everything) -> &command_plugin::Guest {
    guest.quorate_plugin_command_plugin()
}

/// A component that exports a strategy. Every call has an instance of its own.
pub(crate) struct StrategyPlugin(strategy::StrategyPre<State>);

impl Exports for StrategyPlugin {
    fn bind(linked: InstancePre<State>) -> wasmtime::Result<Self> {
        strategy::StrategyPre::new(linked).map(Self)
    }

    async fn describe(&self, store: &mut Store<State>) -> wasmtime::Result<String> {
        let guest = self.0.instantiate_async(&mut *store).await?;
        exported_strategy(&guest).call_describe(store).await
    }
}

impl StrategyPlugin {
    pub(crate) async fn propose(&self, store: &mut Store<State>, view: &str) -> Answer {
        let guest = self.0.instantiate_async(&mut *store).await?;
        Ok(exported_strategy(&guest).call_propose(store, view).await?.map_err(Into::into))
    }
}

fn exported_strategy(guest: &strategy::Strategy) -> &strategy_plugin::Guest {
    guest.quorate_plugin_strategy_plugin()
}
