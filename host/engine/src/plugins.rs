//! Commands and strategies: plugins, scripts and bundled components. This file installs, updates
//! and removes a user's plugins; `component_loader` loads all kinds for jobs.
pub(crate) mod backup_reports;
pub(crate) mod bundled_lookup;
pub(crate) mod component_loader;
pub(crate) mod dry_run;
mod fetch_source;
mod install_candidate;
mod job_action_permissions;
mod load_authorization;
mod load_for_inspection;
mod local_alias;
pub(crate) mod parse_resource_limits;
pub(crate) mod plan_permissions;
pub(crate) mod script_commands;
pub(crate) mod service_argument;

pub use install_candidate::PluginCandidate;
pub(crate) use job_action_permissions::check_job_plugins;
pub use load_authorization::AllowedPlugin;
pub(crate) use load_authorization::check_script_allowed;
pub use load_for_inspection::SandboxedComponent;
pub(crate) use local_alias::AliasedComponent;

use crate::{
    EngineError,
    plugins::{bundled_lookup::is_reserved, parse_resource_limits::parse_plugin_limits},
    session::operator::current_operator,
};
use load_authorization::denied_error;
use quorate_bundle::Bundle;
use quorate_catalog::CatalogError;
use quorate_catalog::plugins::{
    ListedPlugin, LockEntry, NewPlugin, PermissionRequest, PluginManifest, PluginName,
    PluginPolicies, PluginStore, Signature, StoredPlugin, Version,
};
use quorate_catalog::scripts::ScriptDirectories;
use quorate_contract::Permission;
use quorate_ports::{Clock, ComponentKind, Scopes};
use quorate_registry::{OciReference, RegistryAccess, push};
use quorate_store::Home;
use quorate_views::{PluginSummary, timestamp};
use quorate_wasm::{CompilerProcess, GuestLimits, WasmEngine, WasmEngineOptions};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The manager of the plugins in one home directory.
#[derive(Clone)]
pub struct PluginManager {
    home: PathBuf,
    bundle: &'static Bundle,
    cache: PathBuf,
    store: PluginStore,
    clock: Arc<dyn Clock>,
    /// A component is untrusted before it is installed, so a separate process compiles it.
    compiler: CompilerProcess,
    limits: GuestLimits,
}

/// An installed plugin.
#[derive(Clone, Debug)]
pub struct InstalledPlugin {
    /// Its local name.
    pub name: PluginName,
    /// Its entry in `plugins.lock`.
    pub entry: LockEntry,
    /// Its manifest, or the reason why it is unusable.
    pub manifest: Result<PluginManifest, EngineError>,
}

impl InstalledPlugin {
    /// Returns its entry in the document of `plugin list`.
    pub fn summary(&self) -> PluginSummary {
        let (entry, manifest) = (&self.entry, self.manifest.as_ref());
        let implied = entry.implied_permissions(&self.name);
        let scopes = entry.scopes.lists().map(|(scope, list)| (scope.to_string(), list.clone()));
        PluginSummary {
            name: self.name.to_string(),
            own_name: manifest.ok().map(|manifest| manifest.name().into()),
            kind: entry.kind.to_string(),
            version: entry.version.to_string(),
            summary: manifest.ok().map(|manifest| manifest.summary().into()),
            source: entry.source.clone(),
            sha256: entry.sha256.to_string(),
            capabilities: entry.capabilities.clone(),
            implied_permissions: implied.iter().map(ToString::to_string).collect(),
            programs: entry.programs.clone(),
            variables: entry.variables.clone(),
            program_arguments: entry.program_arguments.clone(),
            scopes: scopes.collect(),
            signer: entry.signer.clone(),
            by: entry.by.clone(),
            at: timestamp(entry.at),
            unusable: manifest.err().map(|error| error.message.clone()),
        }
    }

    /// Lists the plugins of a home directory, by name.
    pub(crate) fn list(home: &Path) -> Result<Vec<Self>, EngineError> {
        let listed = PluginStore::new(home).list()?.into_iter();
        let plugin = |ListedPlugin { name, entry, manifest }| {
            let manifest = manifest.map_err(EngineError::from);
            Self { name, entry, manifest }
        };
        Ok(listed.map(plugin).collect())
    }
}

impl PluginManager {
    /// Creates the manager for `home`.
    pub fn new(
        home: &Home,
        bundle: &'static Bundle,
        clock: Arc<dyn Clock>,
        compiler: CompilerProcess,
    ) -> Self {
        let (root, cache, limits) = (home.root().to_owned(), home.cache(), GuestLimits::default());
        Self { store: PluginStore::new(&root), home: root, bundle, cache, clock, compiler, limits }
    }

    /// Returns a manager that runs components with these limits, given as `NAME=VALUE`.
    ///
    /// # Errors
    /// An assignment is not a valid limit.
    pub fn with_limits(&self, limits: &[String]) -> Result<Self, EngineError> {
        Ok(Self { limits: parse_plugin_limits(limits)?, ..self.clone() })
    }

    /// Lists the installed plugins by name. Neither reads nor runs a component.
    ///
    /// # Errors
    /// The plugin store cannot be read.
    pub fn list(&self) -> Result<Vec<InstalledPlugin>, EngineError> {
        InstalledPlugin::list(&self.home)
    }

    /// Returns the plugin with this name.
    ///
    /// # Errors
    /// There is none, or the plugin store cannot be read.
    pub fn get(&self, name: &str) -> Result<InstalledPlugin, EngineError> {
        let plugin = self.list()?.into_iter().find(|plugin| *plugin.name == *name);
        plugin.ok_or_else(|| PluginStore::not_installed_error(name).into())
    }

    /// Reads a plugin for use; `None` if none of this name and kind is installed.
    ///
    /// # Errors
    /// The plugin was modified or lacks a grant, or a policy forbids it.
    pub fn load_allowed(
        &self,
        name: &str,
        kind: ComponentKind,
    ) -> Result<Option<AllowedPlugin>, EngineError> {
        AllowedPlugin::find(&self.home, name, kind)
    }

    /// Fetches and inspects a component from a file, a directory that holds one, a registry
    /// (`oci:REFERENCE`) or an image layout directory. Neither compiles nor runs it. `signature` is
    /// a file; the default is `FILE.sig`, if it exists.
    ///
    /// # Errors
    /// The source is unreadable or no component, imports something that this host lacks, or does
    /// not match its signature.
    pub fn fetch(
        &self,
        source: &str,
        signature: Option<&Path>,
    ) -> Result<PluginCandidate, EngineError> {
        PluginCandidate::fetch(
            &PluginPolicies::read(&self.home)?,
            source,
            signature,
            None,
            self.clock.now(),
        )
    }

    /// Fetches an installed component again, or another one to replace it.
    ///
    /// # Errors
    /// As [`PluginManager::fetch`].
    pub fn fetch_update(
        &self,
        installed: &LockEntry,
        source: &str,
        signature: Option<&Path>,
    ) -> Result<PluginCandidate, EngineError> {
        let (policies, now) = (PluginPolicies::read(&self.home)?, self.clock.now());
        PluginCandidate::fetch(&policies, source, signature, Some(installed), now)
    }

    /// Asks a component for its manifest, in a sandbox without capabilities. This is the first of
    /// its code that runs.
    ///
    /// # Errors
    /// A policy forbids its capabilities, it does not compile, or its manifest is invalid.
    pub async fn read_manifest(
        &self,
        candidate: &PluginCandidate,
    ) -> Result<PluginManifest, EngineError> {
        Ok(match self.load_sandboxed(candidate, &[]).await? {
            SandboxedComponent::Command(command) => {
                PluginManifest::Command(command.manifest().clone())
            }
            SandboxedComponent::Strategy(strategy) => {
                PluginManifest::Strategy(strategy.manifest().clone())
            }
        })
    }

    /// Checks that the policies let any code of a component run that is not installed.
    ///
    /// # Errors
    /// A policy forbids it, or cannot be read.
    pub fn check_may_load(&self, candidate: &PluginCandidate) -> Result<(), EngineError> {
        let capabilities = candidate.capabilities();
        let request = PermissionRequest {
            name: &candidate.source,
            own_name: &candidate.source,
            capabilities: &capabilities,
            programs: &BTreeSet::new(),
            variables: &BTreeSet::new(),
            program_arguments: &BTreeSet::new(),
            scopes: Scopes::EMPTY,
            signature: candidate.signature.as_ref(),
            installed_at: candidate.installed_at,
        };
        let policies = PluginPolicies::read(&self.home)?;
        policies.authorize_before_running(&request).map_err(|denied| denied_error(&denied))
    }

    fn wasm_engine_for(&self, candidate: &PluginCandidate) -> Result<WasmEngine, EngineError> {
        self.check_may_load(candidate)?;
        let options = WasmEngineOptions {
            cache_dir: Some(self.cache.clone()),
            limits: self.limits,
            compiler: Some(self.compiler.clone()),
        };
        WasmEngine::new(options).map_err(EngineError::not_started)
    }

    /// Checks that a new plugin may have this name.
    ///
    /// # Errors
    /// Says what already has the name.
    pub fn check_name_is_free(
        &self,
        name: &PluginName,
        kind: ComponentKind,
    ) -> Result<(), EngineError> {
        let taken =
            |by: &str| Err(EngineError::usage(format!("the name {name} is already used by {by}")));
        if is_reserved(self.bundle, name, kind) {
            return taken(&format!("a built-in {kind}"));
        }
        if kind == ComponentKind::Command {
            let scripts = ScriptDirectories::new(&self.home, std::env::home_dir().as_deref());
            if let Some(script) = scripts.find(name) {
                return taken(&format!("the script {}", script.path.display()));
            }
        }
        match self.list()?.iter().any(|plugin| plugin.name == *name) {
            true => taken("an installed plugin"),
            false => Ok(()),
        }
    }

    /// Builds the `plugins.lock` entry that grants a component all that it requests. `alias` is its
    /// local name, if that differs from its own.
    ///
    /// # Errors
    /// Its name or version is invalid, or a policy forbids it on every cluster.
    pub fn build_lock_entry(
        &self,
        candidate: &PluginCandidate,
        manifest: &PluginManifest,
        alias: Option<&str>,
    ) -> Result<(PluginName, LockEntry), EngineError> {
        let version = Version::parse(manifest.version()).map_err(|error| {
            let what = format!("invalid plugin version {}: {error}", manifest.version());
            EngineError::unreadable(what).at(&candidate.source)
        })?;
        let own_name =
            PluginName::try_from(manifest.name().to_owned()).map_err(EngineError::unreadable)?;
        let name = match alias {
            Some(alias) => PluginName::try_from(alias.to_owned()).map_err(EngineError::usage)?,
            None => own_name.clone(),
        };
        let entry = LockEntry {
            kind: candidate.kind,
            version,
            own_name: Some(own_name).filter(|own| *own != name),
            source: candidate.source.clone(),
            sha256: candidate.sha256.clone(),
            capabilities: &candidate.capabilities() | &manifest.permission_names(),
            explicit_grants: candidate.kind == ComponentKind::Command,
            programs: manifest.programs().iter().cloned().collect(),
            variables: manifest.variables(),
            program_arguments: manifest.program_arguments(),
            scopes: manifest.scopes().with_defaults(&candidate.capabilities()),
            signer: candidate.signer.as_ref().ok().cloned(),
            by: current_operator(),
            at: candidate.installed_at,
        };
        self.check_policies((&name, &entry), manifest, candidate.signature.as_ref())?;
        Ok((name, entry))
    }

    /// Checks that the policies allow an entry's grant on some cluster.
    ///
    /// # Errors
    /// Names the cause and the file that forbids it.
    pub fn check_policies(
        &self,
        (name, entry): (&PluginName, &LockEntry),
        manifest: &PluginManifest,
        signature: Option<&Signature>,
    ) -> Result<(), EngineError> {
        let request = PermissionRequest {
            name,
            own_name: manifest.name(),
            capabilities: &entry.capabilities,
            programs: &entry.programs,
            variables: &entry.variables,
            program_arguments: &entry.program_arguments,
            scopes: &entry.scopes,
            signature,
            installed_at: entry.at,
        };
        PluginPolicies::read(&self.home)?
            .authorize(&request, None)
            .map_err(|denied| denied_error(&denied))
    }

    /// Adds permissions to the grant of an installed command.
    ///
    /// # Errors
    /// There is no such command, a policy forbids a permission, or a file cannot be written.
    pub fn grant(&self, name: &str, permissions: &[Permission]) -> Result<(), EngineError> {
        let name = &self.get(name)?.name;
        let Some(StoredPlugin { entry: old, manifest, bytes, signature }) =
            self.store.find(name, ComponentKind::Command)?
        else {
            return Err(EngineError::usage(format!(
                "{name} is a strategy, and has no permissions"
            )));
        };
        let mut entry = old.clone();
        entry.grant(permissions.iter().copied());
        self.check_policies((name, &entry), &manifest, signature.as_ref())?;
        let signature = signature.as_ref().map(Signature::text);
        let new = NewPlugin { name, entry: &entry, manifest: &manifest, bytes: &bytes, signature };
        Ok(self.store.replace(&old, new)?)
    }

    /// Installs a component that the operator approved.
    ///
    /// # Errors
    /// Another plugin has its name, or it cannot be written.
    pub fn add(
        &self,
        (name, entry): (&PluginName, &LockEntry),
        candidate: &PluginCandidate,
        manifest: &PluginManifest,
    ) -> Result<(), EngineError> {
        Ok(self.store.add(self.new_plugin((name, entry), candidate, manifest))?)
    }

    /// Replaces an installed component by one that the operator approved.
    ///
    /// # Errors
    /// The old entry in `plugins.lock` has changed meanwhile, or a file cannot be written.
    pub fn replace(
        &self,
        old: &LockEntry,
        (name, entry): (&PluginName, &LockEntry),
        candidate: &PluginCandidate,
        manifest: &PluginManifest,
    ) -> Result<(), EngineError> {
        Ok(self.store.replace(old, self.new_plugin((name, entry), candidate, manifest))?)
    }

    /// Pushes a component to a registry. Returns its reference, pinned to the digest.
    ///
    /// # Errors
    /// The file is no component, `to` is no valid reference, or the registry refuses it.
    pub fn push(&self, file: &str, to: &str) -> Result<String, EngineError> {
        let candidate = self.fetch(file, None)?;
        let reference: OciReference = to.parse()?;
        let created = timestamp(self.clock.now());
        let digest = push(&candidate.bytes, &reference, &created, &RegistryAccess::default())?;
        Ok(reference.pinned(&digest).to_string())
    }

    /// Removes a plugin and returns its entry. Existing jobs continue with their pinned copies.
    ///
    /// # Errors
    /// No plugin has this name, or a file cannot be written.
    pub fn remove(&self, name: &str) -> Result<LockEntry, EngineError> {
        Ok(self.store.remove(name)?)
    }

    /// Returns `true` if the entry's component is on this machine.
    pub fn has_component(&self, entry: &LockEntry) -> bool {
        self.store.has_component(&entry.sha256)
    }

    /// Returns the signature of an installed component, whoever made it.
    pub fn signature_of(&self, entry: &LockEntry) -> Option<Signature> {
        self.store.signature_of(&entry.sha256)
    }

    fn new_plugin<'a>(
        &self,
        (name, entry): (&'a PluginName, &'a LockEntry),
        candidate: &'a PluginCandidate,
        manifest: &'a PluginManifest,
    ) -> NewPlugin<'a> {
        // An unknown signer's signature does not replace a stored one.
        let keeps_stored_signature =
            candidate.signer.is_err() && self.store.signature_of(&candidate.sha256).is_some();
        let signature = candidate.signature_text.as_deref().filter(|_| !keeps_stored_signature);
        NewPlugin { name, entry, manifest, bytes: &candidate.bytes, signature }
    }
}

/// A failure of the plugin store or of a policy file.
impl From<CatalogError> for EngineError {
    fn from(error: CatalogError) -> Self {
        Self::not_started(&error.message).at(&error.at).hints(&error.hints).with_source(error)
    }
}
