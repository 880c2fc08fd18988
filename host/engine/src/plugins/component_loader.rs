//! Loads commands and strategies by name from bundled components, plugins and scripts, and pins
//! them for jobs.
mod logged_load;
mod replace_missing;
mod script_components;

use crate::{
    EngineError,
    plugins::{
        AliasedComponent, AllowedPlugin, InstalledPlugin,
        bundled_lookup::{self, is_reserved},
        check_script_allowed,
        parse_resource_limits::parse_plugin_limits,
    },
};
use parking_lot::Mutex;
use quorate_bundle::Bundle;
use quorate_catalog::plugins::PluginStore;
use quorate_catalog::scripts::{Script, ScriptDirectories};
use quorate_journal::{GrantRecord, JobCommand, JobDefinition, StrategyComponent};
use quorate_ports::{CommandHost, ComponentKind, StoreError, StrategyHost};
use quorate_schedule::Strategy;
use quorate_store::{Home, PinnedComponents};
use quorate_wasm::{CompilerProcess, ComponentBytes, Permissions, WasmEngine, WasmEngineOptions};
use script_components::ScriptComponents;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

/// The loader of components. Each is compiled once and cached. Clones share the cache.
#[derive(Clone, Debug)]
pub struct ComponentLoader {
    /// The home directory, in which plugins are installed.
    pub(crate) home: PathBuf,
    pub(crate) bundle: &'static Bundle,
    cache: PathBuf,
    pub(crate) pinned: PinnedComponents,
    pub(crate) scripts: ScriptDirectories,
    /// The compiler for plugins, which are untrusted. With `None`, this process compiles them
    /// without limits.
    pub compiler: Option<CompilerProcess>,
    /// Called with a component's name before it is compiled.
    pub on_compile: Option<fn(&str)>,
    /// The engine of all loads, created on first use.
    engine: Arc<Mutex<Option<WasmEngine>>>,
    script_components: Arc<ScriptComponents>,
    /// Held while a component is pinned.
    pinning: Arc<Mutex<()>>,
}

impl ComponentLoader {
    /// Creates a loader with the cache and the pinned components of `home`.
    pub fn new(home: &Home, bundle: &'static Bundle) -> Self {
        let pinned = PinnedComponents::new(home);
        let scripts = ScriptDirectories::new(home.root(), std::env::home_dir().as_deref());
        let (home, cache) = (home.root().to_owned(), home.cache());
        let (engine, script_components, pinning) = Default::default();
        Self {
            home,
            bundle,
            cache,
            pinned,
            scripts,
            compiler: None,
            on_compile: None,
            engine,
            script_components,
            pinning,
        }
    }

    /// Returns the WebAssembly engine with limits given as `NAME=VALUE`. Bundled components and
    /// those built from scripts are trusted.
    fn wasm_engine(&self, given: &[String], trusted: bool) -> Result<WasmEngine, EngineError> {
        let limits = parse_plugin_limits(given)?;
        let mut shared = self.engine.lock();
        let engine = match &mut *shared {
            Some(engine) => engine,
            unset @ None => {
                let cache_dir = Some(self.cache.clone());
                let options = WasmEngineOptions { cache_dir, ..WasmEngineOptions::default() };
                unset.insert(WasmEngine::new(options).map_err(EngineError::not_started)?)
            }
        };
        let compiler = self.compiler.clone().filter(|_| !trusted);
        Ok(engine.with_limits(limits, compiler).with_compile_notice(self.on_compile))
    }

    /// Loads a command, with limits for its component. A user's plugin or script comes before a
    /// bundled command, unless the name is reserved.
    ///
    /// # Errors
    /// There is no such command, or it can't be used.
    pub async fn load_command(
        &self,
        name: &str,
        limits: &[String],
    ) -> Result<Arc<dyn CommandHost>, EngineError> {
        let is_reserved = is_reserved(self.bundle, name, ComponentKind::Command);
        let plugin = match is_reserved {
            true => None,
            false => AllowedPlugin::find(&self.home, name, ComponentKind::Command)?,
        };
        let engine = self.wasm_engine(limits, plugin.is_none())?;
        let script = self.scripts.find(name);
        let is_taken = is_reserved || plugin.is_some();
        // A script that cannot run, which anybody may have put there, does not hide these commands.
        if let Some(script) = script.as_ref().filter(|s| is_taken && s.manifest.is_ok()) {
            return Err(script_name_conflict(script));
        }
        match (plugin, script.filter(|_| !is_reserved)) {
            (Some(plugin), _) => {
                let permissions = plugin.permissions();
                Ok(AliasedComponent::command(
                    name,
                    logged_load::command(&engine, name, plugin.bytes, permissions).await?,
                ))
            }
            (None, Some(script)) => {
                let bytes = ComponentBytes::from(script.component(self.bundle)?);
                check_script_allowed(&self.home, self.bundle, name, None)?;
                let command =
                    logged_load::command(&engine, name, bytes.clone(), Permissions::default())
                        .await?;
                self.script_components.keep(&command, bytes);
                Ok(AliasedComponent::script(command))
            }
            (None, None) => {
                let bytes = bundled_lookup::component(self.bundle, name, ComponentKind::Command)?
                    .ok_or_else(|| {
                    EngineError::not_started(format!("unknown command {name}"))
                        .hint("run `quorate --help` to list the commands")
                })?;
                Ok(logged_load::command(&engine, name, bytes, Permissions::Bundled).await?)
            }
        }
    }

    /// Returns the digests of the installed plugins and scripts that a spec uses, by name. Bundled
    /// ones are left out, and so is the runner of a script: an update of quorate changes those.
    ///
    /// # Errors
    /// One of them cannot be loaded.
    pub async fn installed_digests(
        &self,
        spec: &quorate_spec::Spec,
    ) -> Result<BTreeMap<String, String>, EngineError> {
        let (name, mut digests) = (&spec.command, BTreeMap::new());
        let command = self.load_command(name, &spec.limits.plugin).await?;
        let is_installed = |name: &str, kind| {
            Ok::<_, EngineError>(
                !is_reserved(self.bundle, name, kind)
                    && AllowedPlugin::find(&self.home, name, kind)?.is_some(),
            )
        };
        if is_installed(name, ComponentKind::Command)? {
            digests.insert(format!("plugin {name}"), command.digest().to_owned());
        } else if let Some(script) = self.scripts.find(name) {
            digests.insert(format!("script {name}"), quorate_store::sha256_hex(script.text()));
        }
        if let Some(name) = spec.order.strategy.as_ref().or(command.manifest().strategy.as_ref())
            && is_installed(name, ComponentKind::Strategy)?
        {
            let strategy = self.load_strategy(name, &spec.limits.plugin).await?;
            digests.insert(format!("strategy {name}"), strategy.digest().to_owned());
        }
        Ok(digests)
    }

    /// Returns `true` if a bundled command, a script or a plugin has this name, usable or not.
    pub(crate) fn has_command(&self, name: &str) -> bool {
        !matches!(bundled_lookup::component(self.bundle, name, ComponentKind::Command), Ok(None))
            || self.scripts.find(name).is_some()
            || !matches!(AllowedPlugin::find(&self.home, name, ComponentKind::Command), Ok(None))
    }

    /// Lists the installed plugins by name. Neither reads nor runs a component.
    ///
    /// # Errors
    /// The plugin store cannot be read.
    pub fn installed(&self) -> Result<Vec<InstalledPlugin>, EngineError> {
        InstalledPlugin::list(&self.home)
    }

    /// Checks that policy files allow a command and a strategy on this cluster. Policies apply to
    /// plugins and scripts, not to bundled components.
    ///
    /// # Errors
    /// Names the cause and the policy file.
    pub(crate) fn check_policies(
        &self,
        command: &dyn CommandHost,
        strategy: Option<&StrategyComponent>,
        cluster: &str,
    ) -> Result<(), EngineError> {
        let command = (&command.manifest().name, command.digest(), ComponentKind::Command);
        let strategy = strategy.map(|s| (&s.name, s.digest.as_str(), ComponentKind::Strategy));
        for (name, digest, kind) in [command].into_iter().chain(strategy) {
            if bundled_lookup::by_digest(self.bundle, name, kind, digest).is_some() {
                continue;
            }
            match (AllowedPlugin::find(&self.home, name, kind)?, kind) {
                (Some(plugin), _) => plugin.check_allowed(Some(cluster))?,
                // A loaded command that is not installed is a script, even if its file is gone now.
                (None, ComponentKind::Command) => {
                    check_script_allowed(&self.home, self.bundle, name, Some(cluster))?;
                }
                // Removed since it was loaded: `pin` will refuse the job.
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
    ) -> Result<Arc<dyn StrategyHost>, EngineError> {
        if let Some(bytes) = bundled_lookup::component(self.bundle, name, ComponentKind::Strategy)?
        {
            let engine = self.wasm_engine(limits, true)?;
            return Ok(logged_load::strategy(&engine, name, bytes).await?);
        }
        if let Some(plugin) = AllowedPlugin::find(&self.home, name, ComponentKind::Strategy)? {
            let engine = self.wasm_engine(limits, false)?;
            return Ok(AliasedComponent::strategy(
                name,
                logged_load::strategy(&engine, name, plugin.bytes).await?,
            ));
        }
        let mut names: Vec<String> =
            Strategy::NATIVE.iter().map(|strategy| strategy.name().to_owned()).collect();
        names.extend(self.bundle.strategies.iter().map(|strategy| strategy.name.to_owned()));
        let installed = PluginStore::new(&self.home).entries()?.into_iter();
        let strategies = installed.filter(|(_, entry)| entry.kind == ComponentKind::Strategy);
        names.extend(strategies.map(|(name, _)| name.to_string()));
        Err(EngineError::usage(format!("unknown strategy {name}"))
            .hint(format!("use one of: {}", names.join(", "))))
    }

    /// Stores the components of a job that is about to start. Returns the grants of those that are
    /// plugins. The caller must still hold the loaded command.
    ///
    /// # Errors
    /// The components cannot be written.
    pub(crate) fn pin(&self, created: &JobDefinition) -> Result<Vec<GrantRecord>, EngineError> {
        let command = &created.command;
        let command = self.pin_one(&command.name, ComponentKind::Command, &command.digest)?;
        let strategy = match &created.strategy {
            Some(StrategyComponent { name, digest, .. }) => {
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
    ) -> Result<Option<GrantRecord>, EngineError> {
        let made = self.script_components.find(digest);
        if let Some(bytes) =
            made.or_else(|| bundled_lookup::by_digest(self.bundle, name, kind, digest))
        {
            self.store_pinned(digest, &bytes)?;
            return Ok(None);
        }
        match AllowedPlugin::find(&self.home, name, kind)? {
            Some(plugin) if plugin.entry.sha256.to_string() == *digest => {
                self.store_pinned(digest, &plugin.bytes)?;
                Ok(Some(plugin.grant_record()))
            }
            _ => Err(EngineError::not_started(format!(
                "the plugin {name} was changed or removed while the job was being prepared"
            ))
            .hint("run the command again")),
        }
    }

    /// Stores a pinned component. Jobs of one process take turns, because they would write the same
    /// temporary file.
    fn store_pinned(&self, digest: &str, bytes: &[u8]) -> Result<(), StoreError> {
        let _turn = self.pinning.lock();
        self.pinned.store(digest, bytes)
    }

    /// Removes compiled components that are no longer used.
    ///
    /// # Errors
    /// They cannot be removed.
    pub(crate) fn clean_cache(&self) -> Result<(), EngineError> {
        self.wasm_engine(&[], true)?.clean_cache().map_err(EngineError::unreadable)
    }

    /// Removes the pinned components whose digests are not in `digests`.
    ///
    /// # Errors
    /// They cannot be removed.
    pub(crate) fn retain_pinned(&self, digests: &BTreeSet<String>) -> Result<(), EngineError> {
        Ok(self.pinned.remove_unused(digests)?)
    }

    /// Loads the command that a job started with.
    ///
    /// # Errors
    /// The component is gone or unusable.
    pub(crate) async fn load_job_command(
        &self,
        created: &JobDefinition,
    ) -> Result<Arc<dyn CommandHost>, EngineError> {
        self.load_job_command_with(created, Permissions::default()).await
    }

    /// Loads the command that a job started with, to run it with these permissions.
    ///
    /// # Errors
    /// As [`ComponentLoader::load_job_command`].
    pub(crate) async fn load_job_command_with(
        &self,
        created: &JobDefinition,
        permissions: Permissions,
    ) -> Result<Arc<dyn CommandHost>, EngineError> {
        let JobCommand { name, version, digest, limits, .. } = &created.command;
        // This release may bundle the same component, whatever the name means now.
        if let Some(bytes) =
            bundled_lookup::by_digest(self.bundle, name, ComponentKind::Command, digest)
        {
            return Ok(logged_load::command(
                &self.wasm_engine(limits, true)?,
                name,
                bytes,
                permissions,
            )
            .await?);
        }
        let stored = self.pinned.read(digest);
        if let Ok(Some(bytes)) = stored {
            let loaded =
                logged_load::command(&self.wasm_engine(limits, false)?, name, bytes, permissions)
                    .await;
            // A component from before the contract was frozen no longer loads.
            return loaded.map(|command| command as Arc<dyn CommandHost>).map_err(|error| {
                EngineError::from(error)
                    .hint("run `quorate continue` with the version of quorate that created the job")
            });
        }
        match self.load_command(name, limits).await {
            Ok(command) if command.digest() == digest => Ok(command),
            _ => Err(missing_component_error(
                created,
                &format!("version {version} of `{name}`"),
                stored.err(),
            )),
        }
    }

    /// Loads the strategy that a job started with; `None` if the strategy is not a component.
    ///
    /// # Errors
    /// The component is gone or unusable.
    pub(crate) async fn load_job_strategy(
        &self,
        created: &JobDefinition,
    ) -> Result<Option<Arc<dyn StrategyHost>>, EngineError> {
        let Some(StrategyComponent { name, version, digest, .. }) = &created.strategy else {
            return Ok(None);
        };
        let limits = &created.command.limits;
        if let Some(bytes) =
            bundled_lookup::by_digest(self.bundle, name, ComponentKind::Strategy, digest)
        {
            let engine = self.wasm_engine(limits, true)?;
            return Ok(Some(logged_load::strategy(&engine, name, bytes).await?));
        }
        let stored = self.pinned.read(digest);
        if let Ok(Some(bytes)) = stored {
            return Ok(Some(
                logged_load::strategy(&self.wasm_engine(limits, false)?, name, bytes).await?,
            ));
        }
        match self.load_strategy(name, limits).await {
            Ok(strategy) if strategy.digest() == digest => Ok(Some(strategy)),
            _ => {
                let what = format!("version {version} of the strategy `{name}`");
                Err(missing_component_error(created, &what, stored.err()))
            }
        }
    }
}

/// Builds the error for a script that has the name of another command.
pub fn script_name_conflict(script: &Script) -> EngineError {
    let what = format!("the script {} has the same name as another command", script.name);
    EngineError::not_started(what).at(script.path.display()).hint("rename the script")
}

/// Builds the error for a component that is gone. `why` is set if the pinned copy is unusable.
fn missing_component_error(
    created: &JobDefinition,
    what: &str,
    why: Option<StoreError>,
) -> EngineError {
    let gone = why.map_or("which is no longer on this machine".to_owned(), |why| {
        format!("and its stored copy cannot be used: {why}")
    });
    EngineError::not_started(format!("job {} was created with {what}, {gone}", created.job)).hint(
        "run `quorate continue` with the version of quorate that created the job, or create a \
             new job for the remaining nodes",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_wasm::CacheUse;

    #[tokio::test]
    async fn clones_share_components_and_forget_unused_scripts() {
        let directory = tempfile::tempdir().unwrap();
        let loader = ComponentLoader::new(
            &Home::open(&directory.path().join("home")).unwrap(),
            quorate_fixtures::bundle(),
        );
        let clone = loader.clone();
        let bundled = || {
            bundled_lookup::component(loader.bundle, "flush", ComponentKind::Command)
                .unwrap()
                .unwrap()
        };
        assert_eq!(bundled().as_ptr(), bundled().as_ptr(), "it is built once");
        let first = loader.wasm_engine(&[], true).unwrap().load("flush", bundled()).await.unwrap();
        let engine = clone.wasm_engine(&["actions=1".into()], false).unwrap();
        let second = engine.load("flush", bundled()).await.unwrap();
        assert_eq!(
            (first.cache_use(), second.cache_use()),
            (&CacheUse::Stored, &CacheUse::InMemory)
        );

        let (old, new) = (ComponentBytes::from("old"), ComponentBytes::from("new"));
        loader.script_components.keep(&first, old.clone());
        loader.script_components.keep(&second, new.clone());
        assert!(clone.script_components.find(old.digest()).is_some());
        drop(first);
        loader.script_components.keep(&second, new.clone());
        assert!(clone.script_components.find(old.digest()).is_none());
        assert!(clone.script_components.find(new.digest()).is_some());
    }
}
