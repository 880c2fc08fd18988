//! [`WasmEngine`]: compiles, caches and loads components.
use crate::{
    action_permissions::Permissions,
    command_host::WasmCommand,
    compile_cache::{self, CacheLookup, CacheUse, CompiledComponent, ComponentCache},
    compiler_process::{CompilerProcess, compile_in_process},
    component_bytes::ComponentBytes,
    epoch_ticker, guest_error,
    guest_limits::GuestLimits,
    instance_memory::instance_bytes,
    linked_component::{LinkedComponent, LoadedComponent},
    manifest_parser::ComponentManifest,
    memory_cache::MemoryCache,
    strategy_host::WasmStrategy,
    v0_1::{CommandPlugin, Exports, StrategyPlugin},
    wasmtime_config::config,
};
use quorate_contract::{Manifest, latest::StrategyManifest};
use quorate_ports::CommandError;
use std::{fmt, path::PathBuf, sync::Arc};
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
    limits: GuestLimits,
    compiler: Option<CompilerProcess>,
    on_compile: Option<fn(&str)>,
}

struct EngineInner {
    engine: wasmtime::Engine,
    cache: Option<ComponentCache>,
    commands: MemoryCache<LoadedComponent<CommandPlugin, Manifest>>,
    strategies: MemoryCache<LoadedComponent<StrategyPlugin, StrategyManifest>>,
}

impl fmt::Debug for WasmEngine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WasmEngine").field("limits", &self.limits).finish_non_exhaustive()
    }
}

impl WasmEngine {
    /// Makes an engine.
    ///
    /// # Errors
    /// The cache's directory isn't this user's alone, or the machine can't run WebAssembly.
    pub fn new(options: WasmEngineOptions) -> Result<Self, WasmEngineError> {
        let machine = |error: &dyn fmt::Display| WasmEngineError::Machine(error.to_string());
        let engine = wasmtime::Engine::new(&config()).map_err(|error| machine(&error))?;
        epoch_ticker::register(&engine).map_err(|error| machine(&error))?;
        let cache =
            options.cache_dir.as_ref().map(|path| ComponentCache::open(path, &engine)).transpose();
        let cache = cache.map_err(WasmEngineError::Cache)?;
        let WasmEngineOptions { limits, compiler, .. } = options;
        let (commands, strategies) = (MemoryCache::default(), MemoryCache::default());
        let inner = Arc::new(EngineInner { engine, cache, commands, strategies });
        Ok(Self { inner, limits, compiler, on_compile: None })
    }

    /// Returns the same engine, with the same caches, for loads with other limits and another
    /// compiler. See [`WasmEngineOptions`] for both.
    pub fn with_limits(&self, limits: GuestLimits, compiler: Option<CompilerProcess>) -> Self {
        Self { inner: Arc::clone(&self.inner), limits, compiler, on_compile: self.on_compile }
    }

    /// Sets the function that gets a component's name before it is compiled, which takes seconds.
    pub fn with_compile_notice(self, on_compile: Option<fn(&str)>) -> Self {
        Self { on_compile, ..self }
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
        bytes: impl Into<ComponentBytes>,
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
        bytes: impl Into<ComponentBytes>,
        permissions: Permissions,
    ) -> Result<Arc<WasmCommand>, CommandError> {
        let (loaded, cache_use) = self.load_once(&self.inner.commands, name, bytes.into()).await?;
        WasmCommand::new(&loaded, self.limits, permissions, cache_use).map(Arc::new)
    }

    /// Loads a strategy's component, as [`WasmEngine::load`] does a command's.
    ///
    /// # Errors
    /// It is no component, no strategy, imports anything but `log` (the error names it), or
    /// describes itself wrongly.
    pub async fn load_strategy(
        &self,
        name: &str,
        bytes: impl Into<ComponentBytes>,
    ) -> Result<Arc<WasmStrategy>, CommandError> {
        let (loaded, cache_use) =
            self.load_once(&self.inner.strategies, name, bytes.into()).await?;
        Ok(Arc::new(WasmStrategy::new(&loaded, self.limits, cache_use)))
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

    /// Takes a component from memory, else from the disk cache, else compiles it.
    async fn load_once<E: Exports, M: ComponentManifest>(
        &self,
        memory: &MemoryCache<LoadedComponent<E, M>>,
        name: &str,
        bytes: ComponentBytes,
    ) -> Result<(Arc<LoadedComponent<E, M>>, CacheUse), CommandError> {
        let fail = |message| CommandError {
            kind: M::KIND,
            command: name.to_owned(),
            message,
            argument: None,
        };
        let interrupted = |error| fail(format!("compiling it was interrupted: {error}"));
        if !bytes.is_hashed() {
            let bytes = bytes.clone();
            let hashed = tokio::task::spawn_blocking(move || {
                bytes.digest();
            });
            hashed.await.map_err(interrupted)?;
        }
        let mut cache_use = CacheUse::InMemory;
        let load = async {
            let (this, source, label) = (self.clone(), bytes.clone(), name.to_owned());
            let compiled = tokio::task::spawn_blocking(move || this.compile::<M>(&label, &source));
            let compiled = compiled.await.map_err(interrupted)?.map_err(fail)?;
            let (linked, manifest) =
                LinkedComponent::link(&self.inner.engine, &compiled, self.limits, name).await?;
            let (digest, size) = (compiled.digest.clone(), compiled_size(&compiled.component));
            cache_use = self.store_in_cache(compiled, &manifest).await;
            Ok::<_, CommandError>((LoadedComponent { linked, manifest, digest }, size))
        };
        let loaded = memory.get_or_load(bytes.digest(), Box::pin(load)).await?;
        Ok((loaded, cache_use))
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

    /// Takes a component from the disk cache, or compiles it. Blocks.
    fn compile<M: ComponentManifest>(
        &self,
        name: &str,
        bytes: &ComponentBytes,
    ) -> Result<CompiledComponent<M>, String> {
        let EngineInner { engine, cache, .. } = &*self.inner;
        let (digest, instance_bytes) = (bytes.digest().to_owned(), instance_bytes(bytes));
        let cache = match cache.as_ref().map(|cache| cache.find(engine, &digest)) {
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
        if let Some(on_compile) = self.on_compile {
            on_compile(name);
        }
        let component = match &self.compiler {
            None => compile_in_process(engine, bytes)?,
            Some(compiler) => {
                compile_cache::deserialize_component(engine, &compiler.run(bytes, &self.limits)?)?
            }
        };
        Ok(CompiledComponent { digest, component, manifest: None, instance_bytes, cache })
    }
}

impl EngineInner {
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

/// Returns the bytes of memory that a component's machine code and data take.
fn compiled_size(component: &Component) -> usize {
    let image = component.image_range();
    image.end.addr() - image.start.addr()
}
