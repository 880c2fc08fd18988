//! Linking a compiled component and reading its manifest: the part of loading that commands and
//! strategies share.
use crate::{
    compile_cache::CompiledComponent,
    guest_error,
    guest_limits::GuestLimits,
    guest_state::{self, GuestPurpose, GuestState},
    import_capabilities::CheckedImports,
    manifest_parser::{self, ComponentManifest},
    v0_1::{self, Exports},
};
use quorate_ports::CommandError;
use std::sync::Arc;
use wasmtime::{Engine, Store};

/// A component that is ready to be instantiated.
pub(crate) struct LinkedComponent<E> {
    pub(crate) exports: Arc<E>,
    pub(crate) imports: Arc<CheckedImports>,
    pub(crate) limits: GuestLimits,
    engine: Engine,
    instance_bytes: u64,
}

/// The result of loading a component, which later loads of the same bytes share.
pub(crate) struct LoadedComponent<E, M> {
    pub(crate) linked: LinkedComponent<E>,
    pub(crate) manifest: M,
    pub(crate) digest: String,
}

impl<E: Exports> LinkedComponent<E> {
    /// Checks and links a component. Calls it for its manifest unless that is cached.
    pub(crate) async fn link<M: ComponentManifest + Clone>(
        engine: &Engine,
        compiled: &CompiledComponent<M>,
        limits: GuestLimits,
        name: &str,
    ) -> Result<(Self, M), CommandError> {
        let fail = |message| CommandError {
            kind: M::KIND,
            command: name.to_owned(),
            message,
            argument: None,
        };
        let imports =
            CheckedImports::from_component(M::KIND, engine, &compiled.component).map_err(fail)?;
        let exports = v0_1::linker(engine, &imports)
            .and_then(|linker| linker.instantiate_pre(&compiled.component))
            .and_then(E::bind)
            .map_err(|error| fail(guest_error::describe_link_error(&error)))?;
        let (engine, instance_bytes) = (engine.clone(), compiled.instance_bytes);
        let (exports, imports) = (Arc::new(exports), Arc::new(imports));
        let linked = Self { exports, imports, limits, engine, instance_bytes };
        let manifest = match &compiled.manifest {
            Some(manifest) => manifest.clone(),
            None => {
                let mut store = linked.store(GuestPurpose::Sandbox("describe"));
                let read =
                    manifest_parser::from_describe(linked.exports.describe(&mut store), &limits)
                        .await;
                read.map_err(|cause| fail(store.data().log.with_last_warning(cause)))?
            }
        };
        Ok((linked, manifest))
    }

    /// Returns the same component with other limits.
    pub(crate) fn with_limits(&self, limits: GuestLimits) -> Self {
        Self {
            exports: Arc::clone(&self.exports),
            imports: Arc::clone(&self.imports),
            limits,
            engine: self.engine.clone(),
            instance_bytes: self.instance_bytes,
        }
    }

    /// Makes the store for one instance.
    pub(crate) fn store(&self, purpose: GuestPurpose) -> Store<GuestState> {
        self.store_with_limits(purpose, self.limits)
    }

    pub(crate) fn store_with_limits(
        &self,
        purpose: GuestPurpose,
        limits: GuestLimits,
    ) -> Store<GuestState> {
        guest_state::new_store(&self.engine, purpose, limits, self.instance_bytes)
    }
}
