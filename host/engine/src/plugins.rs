//! What is installed for this user: looked at, installed, replaced, removed, and used.
mod actor;
mod begun_with;
mod called;
mod offer;
mod source;
mod usable;

pub use actor::Actor;
pub(crate) use begun_with::look_at_plugins;
pub(crate) use called::Called;
pub use offer::Offer;
pub use usable::Usable;
pub(crate) use usable::script_is_allowed;

use crate::{Error, bundled::is_reserved, operator, plugin_limits::plugin_limits};
use quorate_catalog::plugins::{
    Asked, Described, Entry, Installed, Listed, Name, New, PluginError, Policies, Signature,
    Version,
};
use quorate_catalog::scripts::Scripts;
use quorate_ports::{Clock, ComponentKind};
use quorate_registry::{Access, Reference, push};
use quorate_store::Home;
use quorate_views::timestamp;
use quorate_wasm::{Compiler, Engine, EngineOptions, Limits};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};
use usable::refused;

/// The plugins of a home directory.
#[derive(Clone)]
pub struct Plugins {
    home: PathBuf,
    cache: PathBuf,
    installed: Installed,
    clock: Arc<dyn Clock>,
    /// Nobody trusts a component before it is installed.
    compiler: Compiler,
    limits: Limits,
}

/// An installed plugin.
#[derive(Clone, Debug)]
pub struct Plugin {
    /// How it is called here.
    pub name: Name,
    /// What `plugins.lock` says of it.
    pub entry: Entry,
    /// What it says of itself; else why it can't be used.
    pub described: Result<Described, Error>,
}

impl Plugin {
    /// Those of a home directory, by name.
    pub(crate) fn list(home: &Path) -> Result<Vec<Self>, Error> {
        let listed = Installed::new(home).list()?.into_iter();
        let plugin = |Listed { name, entry, described }| {
            let described = described.map_err(Error::from);
            Self { name, entry, described }
        };
        Ok(listed.map(plugin).collect())
    }
}

impl Plugins {
    /// Those of this home directory.
    pub fn new(home: &Home, clock: Arc<dyn Clock>, compiler: Compiler) -> Self {
        let (root, cache, limits) = (home.root().to_owned(), home.cache(), Limits::default());
        Self { installed: Installed::new(&root), home: root, cache, clock, compiler, limits }
    }

    /// The same with limits for the components that are looked at, as `NAME=VALUE`.
    ///
    /// # Errors
    /// One of them is none.
    pub fn within(&self, limits: &[String]) -> Result<Self, Error> {
        Ok(Self { limits: plugin_limits(limits)?, ..self.clone() })
    }

    /// What is installed, by name. Runs no component, and reads none.
    ///
    /// # Errors
    /// What is kept of plugins can't be read.
    pub fn list(&self) -> Result<Vec<Plugin>, Error> {
        Plugin::list(&self.home)
    }

    /// The plugin of this name.
    ///
    /// # Errors
    /// There is none, or what is kept of plugins can't be read.
    pub fn get(&self, name: &str) -> Result<Plugin, Error> {
        let plugin = self.list()?.into_iter().find(|plugin| *plugin.name == *name);
        plugin.ok_or_else(|| Installed::missing(name).into())
    }

    /// A plugin for use; none where nothing of this name and kind is installed.
    ///
    /// # Errors
    /// It was changed, wasn't granted what it wants, or a policy doesn't allow it.
    pub fn usable(&self, name: &str, kind: ComponentKind) -> Result<Option<Usable>, Error> {
        Usable::find(&self.home, name, kind)
    }

    /// Takes a component from a file, a directory that holds one, a registry (`oci:REFERENCE`) or
    /// an image layout directory, and looks at it. None of its code is compiled or run. `signature`
    /// is a file; without it `FILE.sig` counts, where that is there.
    ///
    /// # Errors
    /// It can't be read, is no component, wants what this host doesn't offer, or doesn't fit its
    /// signature.
    pub fn look(&self, source: &str, signature: Option<&Path>) -> Result<Offer, Error> {
        Offer::read(&Policies::read(&self.home)?, source, signature, None, self.clock.now())
    }

    /// Takes an installed component from its source again, or another in its place.
    ///
    /// # Errors
    /// As [`Plugins::look`].
    pub fn look_again(
        &self,
        installed: &Entry,
        source: &str,
        signature: Option<&Path>,
    ) -> Result<Offer, Error> {
        let (policies, now) = (Policies::read(&self.home)?, self.clock.now());
        Offer::read(&policies, source, signature, Some(installed), now)
    }

    /// Has a component say what it is, in a sandbox that gives it nothing: the first of its code
    /// that runs.
    ///
    /// # Errors
    /// A policy doesn't allow what it wants, it can't be compiled, or says what makes no sense.
    pub async fn describe(&self, offer: &Offer) -> Result<Described, Error> {
        Ok(match self.actor(offer).await? {
            Actor::Command(command) => Described::Command(command.manifest().clone()),
            Actor::Strategy(strategy) => Described::Strategy(strategy.manifest().clone()),
        })
    }

    /// What compiles a component that isn't installed, where a policy lets any of its code run.
    fn engine(&self, offer: &Offer) -> Result<Engine, Error> {
        let capabilities = offer.capabilities();
        let asked = Asked {
            name: &offer.source,
            own_name: &offer.source,
            capabilities: &capabilities,
            programs: &BTreeSet::new(),
            variables: &BTreeSet::new(),
            program_arguments: &BTreeSet::new(),
            signature: offer.signature.as_ref(),
            at: offer.at,
        };
        let policies = Policies::read(&self.home)?;
        policies.decide_outside(&asked).map_err(|denied| refused(&denied))?;
        let options = EngineOptions {
            cache_dir: Some(self.cache.clone()),
            limits: self.limits,
            compiler: Some(self.compiler.clone()),
        };
        Engine::new(options).map_err(Error::not_started)
    }

    /// Whether a new plugin may be called so.
    ///
    /// # Errors
    /// What has that name.
    pub fn is_free(&self, name: &Name, kind: ComponentKind) -> Result<(), Error> {
        let taken = |by: &str| Err(Error::usage(format!("{name} is the name of {by}")));
        if is_reserved(name, kind) {
            return taken(&format!("a {kind} that comes with quorate"));
        }
        if kind == ComponentKind::Command {
            let scripts = Scripts::new(&self.home, std::env::home_dir().as_deref());
            if let Some(script) = scripts.find(name) {
                return taken(&format!("the script {}", script.path.display()));
            }
        }
        match self.list()?.iter().any(|plugin| plugin.name == *name) {
            true => taken("a plugin that is installed"),
            false => Ok(()),
        }
    }

    /// What `plugins.lock` would say of a component that is granted all that it wants. `called` is
    /// its name here, where that isn't its own.
    ///
    /// # Errors
    /// Its name or version can't be used, or a policy doesn't allow it on any cluster.
    pub fn entry(
        &self,
        offer: &Offer,
        described: &Described,
        called: Option<&str>,
    ) -> Result<(Name, Entry), Error> {
        let version = Version::parse(described.version()).map_err(|error| {
            let what = format!("its version {} can't be used: {error}", described.version());
            Error::unreadable(what).at(&offer.source)
        })?;
        let own_name = Name::try_from(described.name().to_owned()).map_err(Error::unreadable)?;
        let name = match called {
            Some(called) => Name::try_from(called.to_owned()).map_err(Error::usage)?,
            None => own_name.clone(),
        };
        let entry = Entry {
            kind: offer.kind,
            version,
            own_name: Some(own_name).filter(|own| *own != name),
            source: offer.source.clone(),
            sha256: offer.sha256.clone(),
            capabilities: offer.capabilities(),
            programs: described.programs().iter().cloned().collect(),
            variables: described.variables(),
            program_arguments: described.program_arguments(),
            signer: offer.signer.as_ref().ok().cloned(),
            by: operator(),
            at: offer.at,
        };
        let asked = Asked {
            name: &name,
            own_name: described.name(),
            capabilities: &entry.capabilities,
            programs: &entry.programs,
            variables: &entry.variables,
            program_arguments: &entry.program_arguments,
            signature: offer.signature.as_ref(),
            at: entry.at,
        };
        Policies::read(&self.home)?.decide(&asked, None).map_err(|denied| refused(&denied))?;
        Ok((name, entry))
    }

    /// Installs a component that somebody agreed to.
    ///
    /// # Errors
    /// Its name is taken by another plugin, or it can't be written.
    pub fn add(
        &self,
        (name, entry): (&Name, &Entry),
        offer: &Offer,
        described: &Described,
    ) -> Result<(), Error> {
        Ok(self.installed.add(self.new_one((name, entry), offer, described))?)
    }

    /// Puts a component that somebody agreed to in the place of the old one.
    ///
    /// # Errors
    /// `plugins.lock` says something else of that one by now, or something can't be written.
    pub fn replace(
        &self,
        old: &Entry,
        (name, entry): (&Name, &Entry),
        offer: &Offer,
        described: &Described,
    ) -> Result<(), Error> {
        Ok(self.installed.replace(old, self.new_one((name, entry), offer, described))?)
    }

    /// Puts a component into a registry, and says where it can be had: with its digest, so that it
    /// stays the same.
    ///
    /// # Errors
    /// It is no component, `to` names no place for one, or the registry refuses it.
    pub fn push(&self, file: &str, to: &str) -> Result<String, Error> {
        let offer = self.look(file, None)?;
        let place: Reference = to.parse()?;
        let created = timestamp(self.clock.now());
        let digest = push(&offer.bytes, &place, &created, &Access::default())?;
        Ok(place.pinned(&digest).to_string())
    }

    /// Removes a plugin, and says what it was. Its jobs go on with components of their own.
    ///
    /// # Errors
    /// There is none of this name, or something can't be written.
    pub fn remove(&self, name: &str) -> Result<Entry, Error> {
        Ok(self.installed.remove(name)?)
    }

    /// Whether the component of an entry is on this machine.
    pub fn is_here(&self, entry: &Entry) -> bool {
        self.installed.has(&entry.sha256)
    }

    /// The signature of an installed component, whoever made it.
    pub fn signature_of(&self, entry: &Entry) -> Option<Signature> {
        self.installed.signature_of(&entry.sha256)
    }

    fn new_one<'a>(
        &self,
        (name, entry): (&'a Name, &'a Entry),
        offer: &'a Offer,
        described: &'a Described,
    ) -> New<'a> {
        // That of nobody who is known takes no other's place.
        let is_kept = offer.signer.is_err() && self.installed.signature_of(&offer.sha256).is_some();
        let signature = offer.signature_text.as_deref().filter(|_| !is_kept);
        New { name, entry, described, bytes: &offer.bytes, signature }
    }
}

/// What is kept of plugins, or decides on them, can't be used.
impl From<PluginError> for Error {
    fn from(error: PluginError) -> Self {
        Self::not_started(&error.what).at(&error.at).hints(&error.hints).because(error)
    }
}
