//! A provider that runs only a trusted program, and saves the host keys of its machines.
use crate::{EngineError, session::journal_fold::run_blocking};
use quorate_catalog::{
    CatalogError,
    clusters::{ProviderFiles, check_provider_program},
};
use quorate_ports::{MachineRequest, ProvidedMachine, Provider, ProviderError, ProviderFuture};
use quorate_provider::ProgramProvider;
use quorate_spec::BUNDLED_PROVIDERS;
use quorate_store::PostgresStore;
use std::path::{Path, PathBuf};

/// Checks that quorate may run this program as a provider.
pub(crate) fn check_program(path: &Path) -> Result<(), EngineError> {
    check_provider_program(path).map_err(|CatalogError { message, at, hints }| {
        let names = BUNDLED_PROVIDERS.join(", ");
        let choices = format!("--provider takes {names} or the path of a program");
        EngineError::usage(format!("cannot use the provider {at}: {message}"))
            .hints(hints)
            .hints((!path.exists()).then_some(choices))
    })
}

pub(super) struct PinningProvider {
    pub(super) inner: ProgramProvider,
    pub(super) files: ProviderFiles,
    /// The program; `None` if it is bundled.
    pub(super) path: Option<PathBuf>,
    /// The store that passes the keys on to other servers.
    pub(super) shared: Option<PostgresStore>,
}

impl PinningProvider {
    fn trusted(&self) -> Result<&ProgramProvider, ProviderError> {
        self.path.as_deref().map_or(Ok(()), check_program).map_err(|error| ProviderError {
            code: "provider",
            message: [vec![error.message], error.hints].concat().join("; "),
        })?;
        Ok(&self.inner)
    }

    async fn change_keys(
        &self,
        change: impl FnOnce(ProviderFiles) -> Result<(), CatalogError> + Send + 'static,
    ) -> Result<(), ProviderError> {
        let files = self.files.clone();
        let change = async { run_blocking(move || change(files)).await.and_then(|it| Ok(it?)) };
        let (tag, path) = (&self.inner.tag, self.files.known_hosts());
        let changed = match &self.shared {
            Some(store) => store.change_host_keys(tag, &path, change).await,
            None => change.await,
        };
        changed.map_err(|error| ProviderError {
            code: "provider",
            message: format!(
                "cannot update the host keys in {}: {}",
                path.display(),
                error.message
            ),
        })
    }
}

impl Provider for PinningProvider {
    /// Returns only when the keys are on disk, so a journalled machine always has its keys.
    fn create<'a>(&'a self, request: &'a MachineRequest) -> ProviderFuture<'a, ProvidedMachine> {
        Box::pin(async move {
            let machine = self.trusted()?.create(request).await?;
            if let ProvidedMachine { id, address: Some(address), host_keys, .. } = machine.clone() {
                let others = Vec::from_iter(machine.other_addresses.iter().map(|other| other.0));
                self.change_keys(move |files| files.pin(&id, address.0, &others, &host_keys))
                    .await?;
            }
            Ok(machine)
        })
    }

    fn list(&self) -> ProviderFuture<'_, Vec<ProvidedMachine>> {
        Box::pin(async move { self.trusted()?.list().await })
    }

    fn stop<'a>(&'a self, machine: &'a ProvidedMachine) -> ProviderFuture<'a, ()> {
        Box::pin(async move { self.trusted()?.stop(machine).await })
    }

    fn delete<'a>(&'a self, machine: &'a ProvidedMachine) -> ProviderFuture<'a, ()> {
        Box::pin(async move {
            self.trusted()?.delete(machine).await?;
            let id = machine.id.clone();
            self.change_keys(move |files| files.unpin(&id)).await
        })
    }
}
