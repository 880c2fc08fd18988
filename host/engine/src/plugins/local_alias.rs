//! Presents a plugin under its local name, which may differ from the name in its manifest.
use quorate_contract::{
    Manifest, PlanContext, PlanDocument,
    latest::{StrategyManifest, StrategyView},
};
use quorate_ports::{
    BoxFuture, CommandError, CommandHost, HostCalls, Outcome, RunInput, StrategyHost,
    StrategyResponse,
};
use std::sync::Arc;

/// A loaded component, and its manifest with the local name.
pub(crate) struct AliasedComponent<H: ?Sized, M> {
    host: Arc<H>,
    manifest: M,
}

impl AliasedComponent<dyn CommandHost, Manifest> {
    /// Presents a script of the commands directories, which has no grants.
    pub(crate) fn script(host: Arc<dyn CommandHost>) -> Arc<dyn CommandHost> {
        let mut manifest = host.manifest().clone();
        quorate_spec::remove_ungranted_roles(&mut manifest);
        Arc::new(Self { host, manifest })
    }

    pub(crate) fn command(name: &str, host: Arc<dyn CommandHost>) -> Arc<dyn CommandHost> {
        let manifest = Manifest { name: name.to_owned(), ..host.manifest().clone() };
        Arc::new(Self { host, manifest })
    }
}

impl AliasedComponent<dyn StrategyHost, StrategyManifest> {
    pub(crate) fn strategy(name: &str, host: Arc<dyn StrategyHost>) -> Arc<dyn StrategyHost> {
        let manifest = StrategyManifest { name: name.to_owned(), ..host.manifest().clone() };
        Arc::new(Self { host, manifest })
    }
}

impl CommandHost for AliasedComponent<dyn CommandHost, Manifest> {
    fn uses_cql(&self) -> bool {
        self.host.uses_cql()
    }

    fn uses_nodetool(&self) -> bool {
        self.host.uses_nodetool()
    }

    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        self.host.digest()
    }

    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        self.host.plan(context)
    }

    fn run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        self.host.run(input, calls)
    }
}

impl StrategyHost for AliasedComponent<dyn StrategyHost, StrategyManifest> {
    fn manifest(&self) -> &StrategyManifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        self.host.digest()
    }

    fn propose(&self, view: StrategyView) -> BoxFuture<'_, StrategyResponse> {
        self.host.propose(view)
    }
}
