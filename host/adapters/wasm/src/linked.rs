//! Linking a compiled component and reading its manifest: the part of loading that commands and
//! strategies share.
use crate::{
    cache::Compiled,
    capability::Imports,
    ended,
    limits::Limits,
    manifest::{self, Described},
    state::{self, Purpose, State},
    v0_1::{self, Exports},
};
use quorate_ports::CommandError;
use wasmtime::{Engine, Store};

/// A component that is ready to be instantiated.
pub(crate) struct LinkedComponent<E> {
    pub(crate) exports: E,
    pub(crate) imports: Imports,
    pub(crate) limits: Limits,
    engine: Engine,
    instance_bytes: u64,
}

impl<E: Exports> LinkedComponent<E> {
    /// Checks and links a component. Calls it for its manifest unless that is cached.
    pub(crate) async fn link<M: Described + Clone>(
        engine: &Engine,
        compiled: &Compiled<M>,
        limits: Limits,
        name: &str,
    ) -> Result<(Self, M), CommandError> {
        let fail = |message| CommandError { kind: M::KIND, command: name.to_owned(), message };
        let imports = Imports::read(M::KIND, engine, &compiled.component).map_err(fail)?;
        let exports = v0_1::linker(engine, &imports)
            .and_then(|linker| linker.instantiate_pre(&compiled.component))
            .and_then(E::bind)
            .map_err(|error| fail(ended::misfit(&error)))?;
        let (engine, instance_bytes) = (engine.clone(), compiled.instance_bytes);
        let linked = Self { exports, imports, limits, engine, instance_bytes };
        let manifest = match &compiled.manifest {
            Some(manifest) => manifest.clone(),
            None => {
                let mut store = linked.store(Purpose::Sandbox("describe"));
                let read = manifest::told(linked.exports.describe(&mut store), &limits).await;
                read.map_err(|cause| fail(store.data().log.with_last_words(cause)))?
            }
        };
        Ok((linked, manifest))
    }

    /// Makes the store for one instance.
    pub(crate) fn store(&self, purpose: Purpose) -> Store<State> {
        state::store(&self.engine, purpose, self.limits, self.instance_bytes)
    }
}
