//! [`WasmEngine`]: compiles, caches and loads components.
use crate::{
    action_permissions::Permissions,
    command_host::WasmCommand,
    compile_cache::{self, CacheLookup, CacheUse, CompiledComponent, ComponentCache},
    compiler_process::{CompilerProcess, compile_in_process},
    digest::sha256,
    epoch_ticker, guest_error,
    guest_limits::GuestLimits,
    instance_memory::instance_bytes,
    manifest_parser::ComponentManifest,
    strategy_host::WasmStrategy,
    wasmtime_config::config,
};
use quorate_ports::CommandError;
use std::{path::PathBuf, sync::Arc};
use wasmtime::component::Component;

/// The options of a [`WasmEngine`].
#[derive(Clone, Debug, Default)]
pub struct WasmEngineOptions {
    /// The directory for compiled components. It must belong to this user and have mode 0700, and
    /// is created if missing. With `None`, components are compiled at every start.
    pub cache_dir: Option<PathBuf>,
    /// The limits of every guest.
    pub limits: GuestLimits,
    /// The process that compiles untrusted components. With `None`, this process compiles them
    /// without limits.
    pub compiler: Option<CompilerProcess>,
}

/// A failure to create an engine or to clean its cache.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WasmEngineError {
    /// The directory of compiled components can't be used.
    #[error("cannot use the cache of compiled plugins: {0}")]
    Cache(String),
    /// The machine lacks what WebAssembly needs.
    #[error("cannot run WebAssembly on this machine: {0}")]
    Machine(String),
}

/// Compiles and loads components. One for a process; clones are the same engine.
#[derive(Clone)]
pub struct WasmEngine {
    inner: Arc<EngineInner>,
}

struct EngineInner {
    engine: wasmtime::Engine,
    cache: Option<ComponentCache>,
    limits: GuestLimits,
    compiler: Option<CompilerProcess>,
}

impl WasmEngine {
    /// Makes an engine.
    ///
    /// # Errors
    /// The cache's directory isn't this user's alone, or the machine can't run WebAssembly.
    pub fn new(options: WasmEngineOptions) -> Result<Self, WasmEngineError> {
        let machine = |error: &dyn std::fmt::Display| WasmEngineError::Machine(error.to_string());
        let engine = wasmtime::Engine::new(&config()).map_err(|error| machine(&error))?;
        epoch_ticker::register(&engine).map_err(|error| machine(&error))?;
        let cache =
            options.cache_dir.as_ref().map(|path| ComponentCache::open(path, &engine)).transpose();
        let cache = cache.map_err(WasmEngineError::Cache)?;
        let WasmEngineOptions { limits, compiler, .. } = options;
        Ok(Self { inner: Arc::new(EngineInner { engine, cache, limits, compiler }) })
    }

    /// Loads a command's component. Errors call it `name`, such as a file name, until its manifest
    /// is known.
    ///
    /// Must be called within a tokio runtime. Compiles on a blocking thread.
    ///
    /// # Errors
    /// The bytes are not a command component, import something that this host does not offer, or
    /// have an invalid manifest.
    pub async fn load(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
    ) -> Result<Arc<WasmCommand>, CommandError> {
        self.load_with_permissions(name, bytes, Permissions::default()).await
    }

    /// Loads a command that may do more than its manifest says.
    ///
    /// # Errors
    /// As [`WasmEngine::load`].
    pub async fn load_with_permissions(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
        permissions: Permissions,
    ) -> Result<Arc<WasmCommand>, CommandError> {
        let compiled = self.load_or_compile(name, bytes.into()).await?;
        let (engine, limits) = (&self.inner.engine, self.inner.limits);
        let mut command = WasmCommand::new(engine, &compiled, limits, permissions, name).await?;
        command.cache_use = self.store_in_cache(compiled, &command.manifest).await;
        Ok(Arc::new(command))
    }

    /// Loads a strategy's component, as [`WasmEngine::load`] does a command's.
    ///
    /// # Errors
    /// It is no component, no strategy, imports anything but `log` (the error names it), or
    /// describes itself wrongly.
    pub async fn load_strategy(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
    ) -> Result<Arc<WasmStrategy>, CommandError> {
        let compiled = self.load_or_compile(name, bytes.into()).await?;
        let (engine, limits) = (&self.inner.engine, self.inner.limits);
        let mut strategy = WasmStrategy::new(engine, &compiled, limits, name).await?;
        strategy.cache_use = self.store_in_cache(compiled, &strategy.manifest).await;
        Ok(Arc::new(strategy))
    }

    /// Removes compiled components that were not used for 30 days, and those left by another
    /// version of wasmtime. A removed one is compiled again when needed.
    ///
    /// # Errors
    /// A file could not be removed.
    pub fn clean_cache(&self) -> Result<(), WasmEngineError> {
        let cache = self.inner.cache.as_ref();
        cache.map_or(Ok(()), ComponentCache::clean).map_err(WasmEngineError::Cache)
    }

    /// Takes a component from the cache, or compiles it.
    async fn load_or_compile<M: ComponentManifest>(
        &self,
        name: &str,
        bytes: Vec<u8>,
    ) -> Result<CompiledComponent<M>, CommandError> {
        let command_error =
            |message: String| CommandError { kind: M::KIND, command: name.to_owned(), message };
        let inner = Arc::clone(&self.inner);
        tokio::task::spawn_blocking(move || inner.compile(&bytes))
            .await
            .map_err(|error| command_error(format!("compiling it was interrupted: {error}")))?
            .map_err(command_error)
    }

    /// Stores a newly compiled component in the cache. Returns the role that the cache played.
    async fn store_in_cache<M: ComponentManifest>(
        &self,
        compiled: CompiledComponent<M>,
        manifest: &M,
    ) -> CacheUse {
        let CompiledComponent { digest, component, manifest: known, cache, instance_bytes: _ } =
            compiled;
        if known.is_some() {
            return cache;
        }
        let (inner, manifest) = (Arc::clone(&self.inner), manifest.clone());
        let stored =
            tokio::task::spawn_blocking(move || inner.store(&digest, &component, &manifest));
        match stored.await.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(()) => cache,
            Err(reason) => CacheUse::NotStored(reason),
        }
    }
}

impl EngineInner {
    fn compile<M: ComponentManifest>(&self, bytes: &[u8]) -> Result<CompiledComponent<M>, String> {
        let (digest, instance_bytes) = (sha256(bytes), instance_bytes(bytes));
        let cache = match self.cache.as_ref().map(|cache| cache.find(&self.engine, &digest)) {
            Some(CacheLookup::Hit(cached)) => {
                return Ok(CompiledComponent {
                    digest,
                    component: cached.component,
                    manifest: Some(cached.manifest),
                    instance_bytes,
                    cache: CacheUse::Hit,
                });
            }
            Some(CacheLookup::Miss) => CacheUse::Stored,
            Some(CacheLookup::Untrusted(reason)) => CacheUse::Replaced(reason),
            None => CacheUse::None,
        };
        let component = match &self.compiler {
            None => compile_in_process(&self.engine, bytes)?,
            Some(compiler) => compile_cache::deserialize_component(
                &self.engine,
                &compiler.run(bytes, &self.limits)?,
            )?,
        };
        Ok(CompiledComponent { digest, component, manifest: None, instance_bytes, cache })
    }

    fn store<M: ComponentManifest>(
        &self,
        digest: &str,
        component: &Component,
        manifest: &M,
    ) -> Result<(), String> {
        let Some(cache) = &self.cache else { return Ok(()) };
        let compiled = component.serialize().map_err(|error| guest_error::first_line(&error))?;
        cache.store(digest, &compiled, manifest)
    }
}
