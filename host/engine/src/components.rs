//! The commands and strategies that there are: components, by name.
mod load;
mod replace;

use crate::{
    Error,
    bundled::{self, is_reserved},
    plugin_limits::plugin_limits,
    plugins::{Called, Plugin, Usable, script_is_allowed},
};
use quorate_bundled::strategies;
use quorate_catalog::plugins::Installed;
use quorate_catalog::scripts::{Script, Scripts};
use quorate_journal::{Command, Component, Created, Granted};
use quorate_ports::{CommandHost, ComponentKind, StoreError, StrategyHost};
use quorate_schedule::Strategy;
use quorate_store::{Home, PinnedComponents};
use quorate_wasm::{Compiler, Engine, EngineOptions, Permissions};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
};

/// Loads components, which are compiled once and kept in a cache.
#[derive(Clone, Debug)]
pub struct Components {
    /// Where plugins are installed.
    pub(crate) home: PathBuf,
    cache: PathBuf,
    pub(crate) pinned: PinnedComponents,
    pub(crate) scripts: Scripts,
    /// Compiles plugins, which aren't trusted; none: this process does it, and nothing bounds it.
    pub compiler: Option<Compiler>,
    /// The components that were made of scripts, by digest: jobs keep the one that was looked at,
    /// whatever becomes of the script.
    made: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
}

impl Components {
    /// With a cache in this home directory, and what its jobs began with.
    pub fn new(home: &Home) -> Self {
        let pinned = PinnedComponents::new(home);
        let scripts = Scripts::new(home.root(), std::env::home_dir().as_deref());
        let (home, cache) = (home.root().to_owned(), home.cache());
        Self { home, cache, pinned, scripts, compiler: None, made: Arc::default() }
    }

    /// What runs components, with limits as `NAME=VALUE`. Those that come with quorate are trusted,
    /// and so is what is made of a script.
    fn engine(&self, given: &[String], trusted: bool) -> Result<Engine, Error> {
        let (limits, cache_dir) = (plugin_limits(given)?, Some(self.cache.clone()));
        let compiler = self.compiler.clone().filter(|_| !trusted);
        Engine::new(EngineOptions { cache_dir, limits, compiler }).map_err(Error::not_started)
    }

    /// Loads a command, with limits for its component. A user's plugin or script comes before a
    /// bundled command, unless the name is reserved.
    ///
    /// # Errors
    /// There is no such command, or it can't be used.
    pub async fn load(&self, name: &str, limits: &[String]) -> Result<Arc<dyn CommandHost>, Error> {
        let is_reserved = is_reserved(name, ComponentKind::Command);
        let plugin = match is_reserved {
            true => None,
            false => Usable::find(&self.home, name, ComponentKind::Command)?,
        };
        let engine = self.engine(limits, plugin.is_none())?;
        let script = self.scripts.find(name);
        let is_taken = is_reserved || plugin.is_some();
        // One that can't be run, which anybody may have put there, doesn't hide these.
        if let Some(script) = script.as_ref().filter(|s| is_taken && s.manifest.is_ok()) {
            return Err(name_is_taken(script));
        }
        match (plugin, script.filter(|_| !is_reserved)) {
            (Some(plugin), _) => {
                let permissions = plugin.permissions();
                Ok(Called::command(
                    name,
                    load::command(&engine, name, plugin.bytes, permissions).await?,
                ))
            }
            (None, Some(script)) => {
                let bytes = script.component()?;
                script_is_allowed(&self.home, name, None)?;
                let command =
                    load::command(&engine, name, bytes.clone(), Permissions::default()).await?;
                let mut made = self.made.lock().unwrap_or_else(PoisonError::into_inner);
                made.insert(command.digest().to_owned(), bytes);
                Ok(command)
            }
            (None, None) => {
                let bytes = bundled::component(name, ComponentKind::Command)?.ok_or_else(|| {
                    Error::not_started(format!("there is no command {name}"))
                        .hint("`quorate --help` lists the commands")
                })?;
                Ok(load::command(&engine, name, bytes, Permissions::Bundled).await?)
            }
        }
    }

    /// What is installed, by name. Runs and reads no component.
    ///
    /// # Errors
    /// What is kept of plugins can't be read.
    pub fn installed(&self) -> Result<Vec<Plugin>, Error> {
        Plugin::list(&self.home)
    }

    /// Whether policies let a command and a strategy be used on this cluster. They aren't asked of
    /// what comes with quorate, and hold for scripts as for plugins.
    ///
    /// # Errors
    /// Why not, and which file says so.
    pub(crate) fn are_allowed(
        &self,
        command: &dyn CommandHost,
        strategy: Option<&Component>,
        cluster: &str,
    ) -> Result<(), Error> {
        let command = (&command.manifest().name, command.digest(), ComponentKind::Command);
        let strategy = strategy.map(|s| (&s.name, s.digest.as_str(), ComponentKind::Strategy));
        for (name, digest, kind) in [command].into_iter().chain(strategy) {
            if bundled::by_digest(name, kind, digest).is_some() {
                continue;
            }
            match (Usable::find(&self.home, name, kind)?, kind) {
                (Some(plugin), _) => plugin.is_allowed(Some(cluster))?,
                // Loaded and not installed, it is a script, also where its file is gone by now.
                (None, ComponentKind::Command) => {
                    script_is_allowed(&self.home, name, Some(cluster))?;
                }
                // Removed since it was loaded: the job isn't begun.
                (None, ComponentKind::Strategy) => {}
            }
        }
        Ok(())
    }

    /// Loads a strategy's component, with limits for it.
    ///
    /// # Errors
    /// There is no such strategy, or it can't be used.
    pub async fn load_strategy(
        &self,
        name: &str,
        limits: &[String],
    ) -> Result<Arc<dyn StrategyHost>, Error> {
        if let Some(bytes) = bundled::component(name, ComponentKind::Strategy)? {
            let engine = self.engine(limits, true)?;
            return Ok(load::strategy(&engine, name, bytes).await?);
        }
        if let Some(plugin) = Usable::find(&self.home, name, ComponentKind::Strategy)? {
            let engine = self.engine(limits, false)?;
            return Ok(Called::strategy(name, load::strategy(&engine, name, plugin.bytes).await?));
        }
        let mut names: Vec<String> =
            Strategy::NATIVE.iter().map(|strategy| strategy.name().to_owned()).collect();
        names.extend(strategies().iter().map(|strategy| strategy.name.to_owned()));
        let installed = Installed::new(&self.home).entries()?.into_iter();
        let strategies = installed.filter(|(_, entry)| entry.kind == ComponentKind::Strategy);
        names.extend(strategies.map(|(name, _)| name.to_string()));
        Err(Error::usage(format!("there is no strategy {name}"))
            .hint(format!("there are: {}", names.join(", "))))
    }

    /// Keeps the components of a job that is about to begin, and says what those that are installed
    /// were granted.
    ///
    /// # Errors
    /// They can't be written.
    pub(crate) fn pin(&self, created: &Created) -> Result<Vec<Granted>, Error> {
        let command = &created.command;
        let command = self.pin_one(&command.name, ComponentKind::Command, &command.digest)?;
        let strategy = match &created.strategy {
            Some(Component { name, digest, .. }) => {
                self.pin_one(name, ComponentKind::Strategy, digest)?
            }
            None => None,
        };
        Ok(command.into_iter().chain(strategy).collect())
    }

    fn pin_one(
        &self,
        name: &str,
        kind: ComponentKind,
        digest: &str,
    ) -> Result<Option<Granted>, Error> {
        let made = self.made.lock().unwrap_or_else(PoisonError::into_inner).get(digest).cloned();
        if let Some(bytes) = made.or_else(|| bundled::by_digest(name, kind, digest)) {
            self.pinned.keep(digest, &bytes)?;
            return Ok(None);
        }
        match Usable::find(&self.home, name, kind)? {
            Some(plugin) if plugin.entry.sha256.to_string() == *digest => {
                self.pinned.keep(digest, &plugin.bytes)?;
                Ok(Some(plugin.granted()))
            }
            _ => Err(Error::not_started(format!(
                "the plugin {name} was changed or removed meanwhile"
            ))
            .hint("start the job again")),
        }
    }

    /// Removes compiled forms of components that nobody uses any more.
    ///
    /// # Errors
    /// They can't be removed.
    pub(crate) fn clean_cache(&self) -> Result<(), Error> {
        self.engine(&[], true)?.clean_cache().map_err(Error::unreadable)
    }

    /// Removes components that no job names any more.
    ///
    /// # Errors
    /// They can't be removed.
    pub(crate) fn keep_only(&self, digests: &BTreeSet<String>) -> Result<(), Error> {
        Ok(self.pinned.keep_only(digests)?)
    }

    /// The command that a job began with.
    ///
    /// # Errors
    /// It isn't there any more, or can't be used.
    pub(crate) async fn command_of(
        &self,
        created: &Created,
    ) -> Result<Arc<dyn CommandHost>, Error> {
        self.command_with(created, Permissions::default()).await
    }

    /// Loads the command that a job began with, to run it with these permissions.
    ///
    /// # Errors
    /// As [`Components::command_of`].
    pub(crate) async fn command_with(
        &self,
        created: &Created,
        permissions: Permissions,
    ) -> Result<Arc<dyn CommandHost>, Error> {
        let Command { name, version, digest, limits, .. } = &created.command;
        let kept = self.pinned.read(digest);
        if let Ok(Some(bytes)) = kept {
            let loaded =
                load::command(&self.engine(limits, false)?, name, bytes, permissions).await;
            // One of before the contract was frozen fits no longer.
            return loaded.map(|command| command as Arc<dyn CommandHost>).map_err(|error| {
                Error::from(error).hint("continue the job with the quorate that began it")
            });
        }
        // This quorate may have the same one, whatever the name means by now.
        if let Some(bytes) = bundled::by_digest(name, ComponentKind::Command, digest) {
            return Ok(load::command(&self.engine(limits, true)?, name, bytes, permissions).await?);
        }
        match self.load(name, limits).await {
            Ok(command) if command.digest() == digest => Ok(command),
            _ => Err(missing(created, &format!("version {version} of `{name}`"), kept.err())),
        }
    }

    /// The strategy that a job began with, where it is a component.
    ///
    /// # Errors
    /// It isn't there any more, or can't be used.
    pub(crate) async fn strategy_of(
        &self,
        created: &Created,
    ) -> Result<Option<Arc<dyn StrategyHost>>, Error> {
        let Some(Component { name, version, digest, .. }) = &created.strategy else {
            return Ok(None);
        };
        let limits = &created.command.limits;
        let kept = self.pinned.read(digest);
        if let Ok(Some(bytes)) = kept {
            return Ok(Some(load::strategy(&self.engine(limits, false)?, name, bytes).await?));
        }
        match self.load_strategy(name, limits).await {
            Ok(strategy) if strategy.digest() == digest => Ok(Some(strategy)),
            _ => {
                let what = format!("version {version} of the strategy `{name}`");
                Err(missing(created, &what, kept.err()))
            }
        }
    }
}

/// The refusal of a name that a script shares with another command.
pub fn name_is_taken(script: &Script) -> Error {
    let what = format!("{} is the name of a script and of another command", script.name);
    Error::not_started(what).at(script.path.display()).hint("rename the script")
}

/// The refusal where a component isn't here any more; `why` where what was kept can't be used.
fn missing(created: &Created, what: &str, why: Option<StoreError>) -> Error {
    let gone = why.map_or("which isn't here any more".to_owned(), |why| format!("and {why}"));
    Error::not_started(format!("job {} began with {what}, {gone}", created.job))
        .hint("continue it with the quorate that began it, or start a new job for what is left")
}
