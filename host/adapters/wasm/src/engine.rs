//! Loads components.
use crate::{
    cache::{self, Cache, CacheUse, Compiled, Found},
    command::Command,
    compile::{Compiler, from_binary},
    digest::sha256,
    ended,
    instance_size::instance_bytes,
    limits::Limits,
    manifest::Described,
    permissions::Permissions,
    settings::config,
    strategy::Strategy,
    ticker,
};
use quorate_ports::CommandError;
use std::{path::PathBuf, sync::Arc};
use wasmtime::component::Component;

/// What an engine is made from.
#[derive(Clone, Debug, Default)]
pub struct EngineOptions {
    /// Where compiled components are kept: a directory of this user with mode 0700, made where it
    /// doesn't exist. None: they are compiled at every start.
    pub cache_dir: Option<PathBuf>,
    /// The limits of every guest.
    pub limits: Limits,
    /// Compiles what isn't trusted; none: this process does it, and nothing bounds it.
    pub compiler: Option<Compiler>,
}

/// An engine can't be made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EngineError {
    /// The directory of compiled components can't be used.
    #[error("compiled components can't be kept: {0}")]
    Cache(String),
    /// The machine lacks what WebAssembly needs.
    #[error("WebAssembly can't be run on this machine: {0}")]
    Machine(String),
}

/// Compiles and loads components. One for a process; clones are the same engine.
#[derive(Clone)]
pub struct Engine {
    shared: Arc<Shared>,
}

struct Shared {
    engine: wasmtime::Engine,
    cache: Option<Cache>,
    limits: Limits,
    compiler: Option<Compiler>,
}

impl Engine {
    /// Makes an engine.
    ///
    /// # Errors
    /// The cache's directory isn't this user's alone, or the machine can't run WebAssembly.
    pub fn new(options: EngineOptions) -> Result<Self, EngineError> {
        let machine = |error: &dyn std::fmt::Display| EngineError::Machine(error.to_string());
        let engine = wasmtime::Engine::new(&config()).map_err(|error| machine(&error))?;
        ticker::register(&engine).map_err(|error| machine(&error))?;
        let cache = options.cache_dir.as_ref().map(|path| Cache::open(path, &engine)).transpose();
        let cache = cache.map_err(EngineError::Cache)?;
        let EngineOptions { limits, compiler, .. } = options;
        Ok(Self { shared: Arc::new(Shared { engine, cache, limits, compiler }) })
    }

    /// Loads a command's component. `name` is what errors call it until its manifest is known: a
    /// file's name, say.
    ///
    /// Has to be called within a tokio runtime; compiling takes place on a thread for blocking
    /// work.
    ///
    /// # Errors
    /// It is no component, no command, wants what this host doesn't offer, or describes itself
    /// wrongly.
    pub async fn load(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
    ) -> Result<Arc<Command>, CommandError> {
        self.load_with(name, bytes, Permissions::default()).await
    }

    /// Loads a command that may do more than its manifest says.
    ///
    /// # Errors
    /// As [`Engine::load`].
    pub async fn load_with(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
        permissions: Permissions,
    ) -> Result<Arc<Command>, CommandError> {
        let compiled = self.open(name, bytes.into()).await?;
        let (engine, limits) = (&self.shared.engine, self.shared.limits);
        let mut command = Command::new(engine, &compiled, limits, permissions, name).await?;
        command.cache = self.keep(compiled, &command.manifest).await;
        Ok(Arc::new(command))
    }

    /// Loads a strategy's component, as [`Engine::load`] does a command's.
    ///
    /// # Errors
    /// It is no component, no strategy, imports anything but `log` (the error names it), or
    /// describes itself wrongly.
    pub async fn load_strategy(
        &self,
        name: &str,
        bytes: impl Into<Vec<u8>>,
    ) -> Result<Arc<Strategy>, CommandError> {
        let compiled = self.open(name, bytes.into()).await?;
        let (engine, limits) = (&self.shared.engine, self.shared.limits);
        let mut strategy = Strategy::new(engine, &compiled, limits, name).await?;
        strategy.cache = self.keep(compiled, &strategy.manifest).await;
        Ok(Arc::new(strategy))
    }

    /// Removes compiled components that weren't used for 30 days, and those that another version of
    /// wasmtime left. Whoever needs one again waits until it is compiled.
    ///
    /// # Errors
    /// What couldn't be removed.
    pub fn clean_cache(&self) -> Result<(), EngineError> {
        let cache = self.shared.cache.as_ref();
        cache.map_or(Ok(()), Cache::clean).map_err(EngineError::Cache)
    }

    /// Takes a component from the cache, or compiles it.
    async fn open<M: Described>(
        &self,
        name: &str,
        bytes: Vec<u8>,
    ) -> Result<Compiled<M>, CommandError> {
        let say =
            |message: String| CommandError { kind: M::KIND, command: name.to_owned(), message };
        let shared = Arc::clone(&self.shared);
        tokio::task::spawn_blocking(move || shared.compile(&bytes))
            .await
            .map_err(|error| say(format!("compiling it ended early: {error}")))?
            .map_err(say)
    }

    /// Keeps a component that was compiled now for the next time; how the cache served.
    async fn keep<M: Described>(&self, compiled: Compiled<M>, manifest: &M) -> CacheUse {
        let Compiled { digest, component, manifest: known, cache, instance_bytes: _ } = compiled;
        if known.is_some() {
            return cache;
        }
        let (shared, manifest) = (Arc::clone(&self.shared), manifest.clone());
        let stored =
            tokio::task::spawn_blocking(move || shared.store(&digest, &component, &manifest));
        match stored.await.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(()) => cache,
            Err(why) => CacheUse::NotStored(why),
        }
    }
}

impl Shared {
    fn compile<M: Described>(&self, bytes: &[u8]) -> Result<Compiled<M>, String> {
        let (digest, instance_bytes) = (sha256(bytes), instance_bytes(bytes));
        let cache = match self.cache.as_ref().map(|cache| cache.find(&self.engine, &digest)) {
            Some(Found::Entry(cached)) => {
                return Ok(Compiled {
                    digest,
                    component: cached.component,
                    manifest: Some(cached.manifest),
                    instance_bytes,
                    cache: CacheUse::Hit,
                });
            }
            Some(Found::Nothing) => CacheUse::Stored,
            Some(Found::Untrusted(why)) => CacheUse::Replaced(why),
            None => CacheUse::None,
        };
        let component = match &self.compiler {
            None => from_binary(&self.engine, bytes)?,
            Some(compiler) => cache::load(&self.engine, &compiler.run(bytes, &self.limits)?)?,
        };
        Ok(Compiled { digest, component, manifest: None, instance_bytes, cache })
    }

    fn store<M: Described>(
        &self,
        digest: &str,
        component: &Component,
        manifest: &M,
    ) -> Result<(), String> {
        let Some(cache) = &self.cache else { return Ok(()) };
        let compiled = component.serialize().map_err(|error| ended::first_line(&error))?;
        cache.store(digest, &compiled, manifest)
    }
}
