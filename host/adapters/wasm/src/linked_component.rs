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
use wasmtime::{Engine, Store};

/// A component that is ready to be instantiated.
pub(crate) struct LinkedComponent<E> {
    pub(crate) exports: E,
    pub(crate) imports: CheckedImports,
    pub(crate) limits: GuestLimits,
    engine: Engine,
    instance_bytes: u64,
}

impl<E: Exports> LinkedComponent<E> {
    /// Checks and links a component. Calls it for its manifest unless that is cached.
    pub(crate) async fn link<M: ComponentManifest + Clone>(
        engine: &Engine,
        compiled: &CompiledComponent<M>,
        limits: GuestLimits,
        name: &str,
    ) -> Result<(Self, M), CommandError> {
        let fail = |message| CommandError { kind: M::KIND, command: name.to_owned(), message };
        let imports =
            CheckedImports::from_component(M::KIND, engine, &compiled.component).map_err(fail)?;
        let exports = v0_1::linker(engine, &imports)
            .and_then(|linker| linker.instantiate_pre(&compiled.component))
            .and_then(E::bind)
            .map_err(|error| fail(guest_error::describe_link_error(&error)))?;
        let (engine, instance_bytes) = (engine.clone(), compiled.instance_bytes);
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

    /// Makes the store for one instance.
    pub(crate) fn store(&self, purpose: GuestPurpose) -> Store<GuestState> {
        guest_state::new_store(&self.engine, purpose, self.limits, self.instance_bytes)
    }
}
