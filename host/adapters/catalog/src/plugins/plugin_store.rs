//! The store of installed plugins below the home directory: `plugins/SHA256.wasm`, one file with
//! their manifests beside them, and `plugins.lock`.
//!
//! `plugins.lock` is the authority. An installation writes it last and a removal writes it first,
//! so that it never names a missing file.
use crate::plugins::{
    ComponentDigest, LockEntry, PluginManifest, PluginName, Signature, lock_file,
};
use crate::{
    CatalogError,
    trusted_io::{TEMP_SUFFIX, read_stored, read_trusted, write_atomically},
};
use quorate_ports::ComponentKind;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, DirBuilder, File, OpenOptions},
    io,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

/// Manifests by the digests of their components.
type Manifests = BTreeMap<ComponentDigest, Value>;

/// The installed plugins of one user.
#[derive(Clone, Debug)]
pub struct PluginStore {
    /// The file that the operator may read and edit.
    lock_file: PathBuf,
    dir: PathBuf,
}

/// A plugin to be installed.
#[derive(Clone, Copy, Debug)]
pub struct NewPlugin<'a> {
    /// Its local name.
    pub name: &'a PluginName,
    /// Its entry in `plugins.lock`.
    pub entry: &'a LockEntry,
    /// Its manifest.
    pub manifest: &'a PluginManifest,
    /// The component.
    pub bytes: &'a [u8],
    /// The text of its signature.
    pub signature: Option<&'a str>,
}

/// An installed plugin in a listing, without its component.
#[derive(Clone, Debug, PartialEq)]
pub struct ListedPlugin {
    /// Its local name.
    pub name: PluginName,
    /// Its entry in `plugins.lock`.
    pub entry: LockEntry,
    /// Its manifest, or the reason why it is unusable.
    pub manifest: Result<PluginManifest, CatalogError>,
}

/// An installed plugin with its verified component.
#[derive(Clone, Debug)]
pub struct StoredPlugin {
    /// Its entry in `plugins.lock`.
    pub entry: LockEntry,
    /// Its manifest.
    pub manifest: PluginManifest,
    /// The component: the very bytes that were installed.
    pub bytes: Vec<u8>,
    /// Its signature, verified against the bytes. A policy identifies the signer.
    pub signature: Option<Signature>,
}

impl PluginStore {
    /// Opens the store of a home directory, which must belong to this user and not be writable by
    /// others.
    pub fn new(home: &Path) -> Self {
        Self { lock_file: home.join("plugins.lock"), dir: home.join("plugins") }
    }

    /// Returns the entries of `plugins.lock` by name. Reads no component.
    ///
    /// # Errors
    /// `plugins.lock` is unreadable or invalid.
    pub fn entries(&self) -> Result<BTreeMap<PluginName, LockEntry>, CatalogError> {
        match read_trusted(&self.lock_file)? {
            Some(text) => lock_file::read(&self.lock_file, &text),
            None => Ok(BTreeMap::new()),
        }
    }

    /// Lists the plugins with their manifests. An unusable plugin has an error instead, and does
    /// not affect the others. Reads two small files, and no component.
    ///
    /// # Errors
    /// As [`PluginStore::entries`], or the file of manifests cannot be read.
    pub fn list(&self) -> Result<Vec<ListedPlugin>, CatalogError> {
        let (entries, manifests) = loop {
            let entries = self.entries()?;
            let manifests = self.read_manifests()?;
            let is_complete = entries.values().all(|entry| manifests.contains_key(&entry.sha256));
            // Something may have been removed in between.
            if is_complete || self.entries()? == entries {
                break (entries, manifests);
            }
        };
        let describe = |(name, entry): (PluginName, LockEntry)| {
            let manifest = self.manifest_of(&name, &entry, &manifests);
            ListedPlugin { name, entry, manifest }
        };
        Ok(entries.into_iter().map(describe).collect())
    }

    fn manifest_of(
        &self,
        name: &str,
        entry: &LockEntry,
        manifests: &Manifests,
    ) -> Result<PluginManifest, CatalogError> {
        let described = match manifests.get(&entry.sha256) {
            Some(manifest) => PluginManifest::from_json(entry.kind, manifest).map_err(|error| {
                format!("this version of quorate cannot read its manifest: {error}")
            }),
            None if self.has_component(&entry.sha256) => {
                Err("its stored manifest is missing".to_owned())
            }
            None => Err("its .wasm file is not on this machine".to_owned()),
        };
        described.map_err(|what| self.unusable_error(name, what))
    }

    fn unusable_error(&self, name: &str, what: impl std::fmt::Display) -> CatalogError {
        CatalogError::in_file(&self.lock_file, format!("cannot use the plugin {name}: {what}"))
            .hint(format!("run `quorate plugin update {name}` to fetch it again"))
    }

    /// Reads the plugin of this name and kind, and verifies that its bytes are those that were
    /// installed. Returns `None` if there is no such plugin.
    ///
    /// # Errors
    /// Its component is missing or modified, or does not match its signature.
    pub fn find(
        &self,
        name: &str,
        kind: ComponentKind,
    ) -> Result<Option<StoredPlugin>, CatalogError> {
        let Some(entry) = self.entry(name, kind)? else { return Ok(None) };
        let path = self.component_path(&entry.sha256);
        let bytes = match read_stored(&path)? {
            None => {
                return match self.entry(name, kind)? {
                    // It was replaced or removed in between.
                    now if now.as_ref() != Some(&entry) => self.find(name, kind),
                    _ => Err(self.unusable_error(name, "its .wasm file is not on this machine")),
                };
            }
            Some(bytes) => bytes,
        };
        let actual = ComponentDigest::from_bytes(&bytes);
        if actual != entry.sha256 {
            let what = format!(
                "its .wasm file was changed after it was installed (SHA-256 is now {actual})"
            );
            return Err(CatalogError {
                at: path.display().to_string(),
                ..self.unusable_error(name, what)
            });
        }
        let path = self.signature_path(&entry.sha256);
        let signature = read_stored(&path)?.map(|text| match str::from_utf8(&text) {
            Ok(text) => Signature::verify(text, &bytes),
            Err(error) => Err(error.to_string()),
        });
        let signature = signature.transpose();
        let signature = signature.map_err(|what| CatalogError::in_file(&path, what))?;
        let manifest = self.manifest_of(name, &entry, &self.read_manifests()?)?;
        Ok(Some(StoredPlugin { entry, manifest, bytes, signature }))
    }

    fn entry(&self, name: &str, kind: ComponentKind) -> Result<Option<LockEntry>, CatalogError> {
        let is_it =
            |(known, entry): &(PluginName, LockEntry)| **known == *name && entry.kind == kind;
        Ok(self.entries()?.into_iter().find(is_it).map(|(_, entry)| entry))
    }

    /// Returns `true` if a component's file exists. Does not verify it.
    pub fn has_component(&self, digest: &ComponentDigest) -> bool {
        self.component_path(digest).exists()
    }

    /// Returns the stored signature of a component, if both files exist and match.
    pub fn signature_of(&self, digest: &ComponentDigest) -> Option<Signature> {
        let text = fs::read_to_string(self.signature_path(digest)).ok()?;
        Signature::verify(&text, &fs::read(self.component_path(digest)).ok()?).ok()
    }

    /// Installs a component under an unused name.
    ///
    /// # Errors
    /// The name is taken, or a file cannot be written.
    pub fn add(&self, new: NewPlugin<'_>) -> Result<(), CatalogError> {
        self.modify_locked(|installed| match installed.contains_key(new.name) {
            true => {
                Err(CatalogError::new(format!("{} is already installed", new.name)).hint(format!(
                    "run `quorate plugin update {0}` to update it, or `quorate plugin remove {0}` \
                     to remove it",
                    new.name
                )))
            }
            false => self.put(installed, new),
        })
    }

    /// Replaces an installed component. `old` is the entry, with its grant, on which the operator
    /// based the approval.
    ///
    /// # Errors
    /// The entry has changed since, or a file cannot be written.
    pub fn replace(&self, old: &LockEntry, new: NewPlugin<'_>) -> Result<(), CatalogError> {
        self.modify_locked(|installed| match installed.get(new.name) {
            Some(entry) if entry == old => self.put(installed, new),
            _ => Err(CatalogError::new(format!(
                "the plugin {} was changed or removed while this command was running",
                new.name
            ))
            .hint("run `quorate plugin list` to see the installed plugins")),
        })
    }

    /// Removes a plugin and returns its entry. Jobs have their own pinned copies.
    ///
    /// # Errors
    /// No plugin has this name, or a file cannot be written.
    pub fn remove(&self, name: &str) -> Result<LockEntry, CatalogError> {
        self.modify_locked(|installed| {
            let known = installed.keys().find(|known| ***known == *name).cloned();
            known
                .and_then(|name| installed.remove(&name))
                .ok_or_else(|| Self::not_installed_error(name))
        })
    }

    /// Builds the error for a name that is not installed.
    pub fn not_installed_error(name: &str) -> CatalogError {
        CatalogError::new(format!("the plugin {name} is not installed"))
            .hint("run `quorate plugin list` to see the installed plugins")
    }

    /// Changes the entries while it holds the store's lock, and writes `plugins.lock`.
    fn modify_locked<T>(
        &self,
        change: impl FnOnce(&mut BTreeMap<PluginName, LockEntry>) -> Result<T, CatalogError>,
    ) -> Result<T, CatalogError> {
        let fault = |error| CatalogError::in_file(&self.dir, error);
        DirBuilder::new().recursive(true).mode(0o700).create(&self.dir).map_err(fault)?;
        let path = self.dir.join("lock");
        let mut options = OpenOptions::new();
        let lock = options.write(true).create(true).truncate(false).mode(0o600).open(&path);
        let lock = StoreLock(lock.map_err(fault)?);
        lock.0.lock().map_err(fault)?;
        let mut installed = self.entries()?;
        let changed = change(&mut installed)?;
        let referenced: BTreeSet<ComponentDigest> =
            installed.values().map(|entry| entry.sha256.clone()).collect();
        let text = lock_file::render(installed)
            .map_err(|error| CatalogError::in_file(&self.lock_file, error))?;
        write_atomically(&self.lock_file, text.as_bytes(), 0o644)?;
        self.remove_unreferenced(&referenced)?;
        Ok(changed)
    }

    fn put(
        &self,
        installed: &mut BTreeMap<PluginName, LockEntry>,
        new: NewPlugin<'_>,
    ) -> Result<(), CatalogError> {
        let digest = &new.entry.sha256;
        write_atomically(&self.component_path(digest), new.bytes, 0o600)?;
        // An existing signature belongs to the same bytes, so it stays valid.
        if let Some(text) = new.signature {
            write_atomically(&self.signature_path(digest), text.as_bytes(), 0o600)?;
        }
        let mut manifests = self.read_manifests()?;
        let manifest = new.manifest.to_json();
        let manifest = manifest.map_err(|error| {
            CatalogError::new(format!("cannot store the plugin's manifest: {error}"))
        })?;
        manifests.insert(digest.clone(), manifest);
        self.write_manifests(&manifests)?;
        installed.insert(new.name.clone(), new.entry.clone());
        Ok(())
    }

    /// Removes the files and manifests that `plugins.lock` no longer names.
    fn remove_unreferenced(
        &self,
        referenced: &BTreeSet<ComponentDigest>,
    ) -> Result<(), CatalogError> {
        let mut manifests = self.read_manifests()?;
        let before = manifests.len();
        manifests.retain(|digest, _| referenced.contains(digest));
        if manifests.len() != before {
            self.write_manifests(&manifests)?;
        }
        let fault = |error| CatalogError::in_file(&self.dir, error);
        for entry in fs::read_dir(&self.dir).map_err(fault)? {
            let path = entry.map_err(fault)?.path();
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            // Under the lock, a temporary file can only be left from a crash.
            let (name, is_temporary) =
                name.strip_suffix(TEMP_SUFFIX).map_or((name, false), |name| (name, true));
            let digest = name.strip_suffix(".wasm").or(name.strip_suffix(".sig"));
            // Other files are not ours.
            let digest =
                digest.and_then(|digest| ComponentDigest::try_from(digest.to_owned()).ok());
            if digest.is_some_and(|digest| is_temporary || !referenced.contains(&digest)) {
                remove_file(&path)?;
            }
        }
        Ok(())
    }

    fn read_manifests(&self) -> Result<Manifests, CatalogError> {
        let path = self.manifests_path();
        let Some(text) = read_trusted(&path)? else { return Ok(Manifests::new()) };
        serde_json::from_str(&text).map_err(|error| {
            CatalogError::in_file(&path, error)
                .hint("remove this file, then run `quorate plugin update` to create it again")
        })
    }

    fn write_manifests(&self, manifests: &Manifests) -> Result<(), CatalogError> {
        let path = self.manifests_path();
        let text =
            serde_json::to_vec(manifests).map_err(|error| CatalogError::in_file(&path, error))?;
        write_atomically(&path, &text, 0o600)
    }

    fn manifests_path(&self) -> PathBuf {
        self.dir.join("manifests.json")
    }

    fn component_path(&self, digest: &ComponentDigest) -> PathBuf {
        self.dir.join(format!("{digest}.wasm"))
    }

    fn signature_path(&self, digest: &ComponentDigest) -> PathBuf {
        self.dir.join(format!("{digest}.sig"))
    }
}

/// The lock that a process holds while it changes the store.
struct StoreLock(File);

impl Drop for StoreLock {
    fn drop(&mut self) {
        // Unlock explicitly: a child that is about to start may share the descriptor. If this
        // fails, closing the file releases the lock.
        let _ = self.0.unlock();
    }
}

fn remove_file(path: &Path) -> Result<(), CatalogError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(CatalogError::in_file(path, error))
        }
        _ => Ok(()),
    }
}
