//! The components that are installed: `plugins/SHA256.wasm` below the home directory, with their
//! manifests in one file beside them, and `plugins.lock`.
//!
//! `plugins.lock` says what there is. Whoever installs writes it last, so that nothing is named in
//! it that isn't there yet; whoever removes writes it first.
use crate::plugins::{
    Described, Digest, Entry, Name, PluginError, Signature,
    file_access::{HALF, read_own, read_trusted, write_whole},
    lock_file,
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
type Manifests = BTreeMap<Digest, Value>;

/// What is installed for one user.
#[derive(Clone, Debug)]
pub struct Installed {
    /// For people.
    lock_file: PathBuf,
    dir: PathBuf,
}

/// What is to be installed.
#[derive(Clone, Copy, Debug)]
pub struct New<'a> {
    /// How it is called here.
    pub name: &'a Name,
    /// What `plugins.lock` says of it.
    pub entry: &'a Entry,
    /// What it says of itself.
    pub described: &'a Described,
    /// The component.
    pub bytes: &'a [u8],
    /// The text of its signature.
    pub signature: Option<&'a str>,
}

/// An installed component, for whoever only looks.
#[derive(Clone, Debug, PartialEq)]
pub struct Listed {
    /// How it is called here.
    pub name: Name,
    /// What `plugins.lock` says of it.
    pub entry: Entry,
    /// What it says of itself, or why it can't be used.
    pub described: Result<Described, PluginError>,
}

/// An installed component, for whoever wants to use it.
#[derive(Clone, Debug)]
pub struct Found {
    /// What `plugins.lock` says of it.
    pub entry: Entry,
    /// What it says of itself.
    pub described: Described,
    /// The component: the very bytes that were installed.
    pub bytes: Vec<u8>,
    /// Its signature, which fits the bytes. Whose it is, a policy knows.
    pub signature: Option<Signature>,
}

impl Installed {
    /// Those of a home directory, which belongs to this user and which nobody else may write.
    pub fn new(home: &Path) -> Self {
        Self { lock_file: home.join("plugins.lock"), dir: home.join("plugins") }
    }

    /// What is installed, by name. Reads one small file, and no component.
    ///
    /// # Errors
    /// `plugins.lock` can't be read, or says what makes no sense.
    pub fn entries(&self) -> Result<BTreeMap<Name, Entry>, PluginError> {
        match read_trusted(&self.lock_file)? {
            Some(text) => lock_file::read(&self.lock_file, &text),
            None => Ok(BTreeMap::new()),
        }
    }

    /// What is installed, with what each says of itself, or why that isn't known: one that can't be
    /// used is in nobody else's way. Reads two small files, and no component.
    ///
    /// # Errors
    /// As [`Installed::entries`], or the file of manifests can't be read.
    pub fn list(&self) -> Result<Vec<Listed>, PluginError> {
        let (entries, manifests) = loop {
            let entries = self.entries()?;
            let manifests = self.manifests()?;
            let is_whole = entries.values().all(|entry| manifests.contains_key(&entry.sha256));
            // Something may have been removed in between.
            if is_whole || self.entries()? == entries {
                break (entries, manifests);
            }
        };
        let describe = |(name, entry): (Name, Entry)| {
            let described = self.described(&name, &entry, &manifests);
            Listed { name, entry, described }
        };
        Ok(entries.into_iter().map(describe).collect())
    }

    fn described(
        &self,
        name: &str,
        entry: &Entry,
        manifests: &Manifests,
    ) -> Result<Described, PluginError> {
        let described = match manifests.get(&entry.sha256) {
            Some(manifest) => Described::read(entry.kind, manifest)
                .map_err(|error| format!("this quorate can't read its manifest: {error}")),
            None if self.has(&entry.sha256) => Err("its manifest isn't kept any more".to_owned()),
            None => Err("its component isn't on this machine".to_owned()),
        };
        described.map_err(|what| self.unusable(name, what))
    }

    fn unusable(&self, name: &str, what: impl std::fmt::Display) -> PluginError {
        PluginError::file(&self.lock_file, format!("the plugin {name} can't be used: {what}"))
            .hint(format!("`quorate plugin update {name}` takes it from its source again"))
    }

    /// The component of this name and kind, for use: its bytes are those that were installed. None
    /// where there is none of that name and kind.
    ///
    /// # Errors
    /// It isn't on this machine, was changed, or doesn't fit its signature.
    pub fn find(&self, name: &str, kind: ComponentKind) -> Result<Option<Found>, PluginError> {
        let Some(entry) = self.entry(name, kind)? else { return Ok(None) };
        let path = self.component(&entry.sha256);
        let bytes = match read_own(&path)? {
            None => {
                return match self.entry(name, kind)? {
                    // It was replaced or removed in between.
                    now if now.as_ref() != Some(&entry) => self.find(name, kind),
                    _ => Err(self.unusable(name, "its component isn't on this machine")),
                };
            }
            Some(bytes) => bytes,
        };
        let is = Digest::of(&bytes);
        if is != entry.sha256 {
            let what =
                format!("its component was changed after it was installed (SHA-256 is {is})");
            return Err(PluginError {
                at: path.display().to_string(),
                ..self.unusable(name, what)
            });
        }
        let path = self.signature(&entry.sha256);
        let signature = read_own(&path)?.map(|text| match str::from_utf8(&text) {
            Ok(text) => Signature::read(text, &bytes),
            Err(error) => Err(error.to_string()),
        });
        let signature = signature.transpose();
        let signature = signature.map_err(|what| PluginError::file(&path, what))?;
        let described = self.described(name, &entry, &self.manifests()?)?;
        Ok(Some(Found { entry, described, bytes, signature }))
    }

    fn entry(&self, name: &str, kind: ComponentKind) -> Result<Option<Entry>, PluginError> {
        let is_it = |(known, entry): &(Name, Entry)| **known == *name && entry.kind == kind;
        Ok(self.entries()?.into_iter().find(is_it).map(|(_, entry)| entry))
    }

    /// Whether a component is on this machine. It may have been changed.
    pub fn has(&self, digest: &Digest) -> bool {
        self.component(digest).exists()
    }

    /// The signature that is kept of a component, where both are on this machine and fit.
    pub fn signature_of(&self, digest: &Digest) -> Option<Signature> {
        let text = fs::read_to_string(self.signature(digest)).ok()?;
        Signature::read(&text, &fs::read(self.component(digest)).ok()?).ok()
    }

    /// Installs a component under a name that nothing has.
    ///
    /// # Errors
    /// The name is taken, or something can't be written.
    pub fn add(&self, new: New<'_>) -> Result<(), PluginError> {
        self.change(|installed| match installed.contains_key(new.name) {
            true => Err(PluginError::new(format!("{} is installed already", new.name))
                .hint(format!("quorate plugin update {0}; quorate plugin remove {0}", new.name))),
            false => self.put(installed, new),
        })
    }

    /// Puts a component in the place of another, which is the one that somebody looked at before
    /// they decided on it: with what it was granted then.
    ///
    /// # Errors
    /// `plugins.lock` says something else by now, or something can't be written.
    pub fn replace(&self, old: &Entry, new: New<'_>) -> Result<(), PluginError> {
        self.change(|installed| match installed.get(new.name) {
            Some(entry) if entry == old => self.put(installed, new),
            _ => Err(PluginError::new(format!("{} was changed or removed meanwhile", new.name))
                .hint("`quorate plugin list` shows what there is")),
        })
    }

    /// Removes what is installed under a name, and says what it was. Jobs keep components of their
    /// own.
    ///
    /// # Errors
    /// Nothing has this name, or something can't be written.
    pub fn remove(&self, name: &str) -> Result<Entry, PluginError> {
        self.change(|installed| {
            let known = installed.keys().find(|known| ***known == *name).cloned();
            known.and_then(|name| installed.remove(&name)).ok_or_else(|| Self::missing(name))
        })
    }

    /// The error where nothing is installed under a name.
    pub fn missing(name: &str) -> PluginError {
        PluginError::new(format!("no plugin {name} is installed"))
            .hint("`quorate plugin list` shows what there is")
    }

    /// Changes what is installed, one process after the other.
    fn change<T>(
        &self,
        change: impl FnOnce(&mut BTreeMap<Name, Entry>) -> Result<T, PluginError>,
    ) -> Result<T, PluginError> {
        let fault = |error| PluginError::file(&self.dir, error);
        DirBuilder::new().recursive(true).mode(0o700).create(&self.dir).map_err(fault)?;
        let path = self.dir.join("lock");
        let mut options = OpenOptions::new();
        let turn = options.write(true).create(true).truncate(false).mode(0o600).open(&path);
        let turn = Turn(turn.map_err(fault)?);
        turn.0.lock().map_err(fault)?;
        let mut installed = self.entries()?;
        let changed = change(&mut installed)?;
        let named: BTreeSet<Digest> =
            installed.values().map(|entry| entry.sha256.clone()).collect();
        let text = lock_file::text(installed)
            .map_err(|error| PluginError::file(&self.lock_file, error))?;
        write_whole(&self.lock_file, text.as_bytes(), 0o644)?;
        self.keep_only(&named)?;
        Ok(changed)
    }

    fn put(&self, installed: &mut BTreeMap<Name, Entry>, new: New<'_>) -> Result<(), PluginError> {
        let digest = &new.entry.sha256;
        write_whole(&self.component(digest), new.bytes, 0o600)?;
        // One that is there belongs to the same bytes, and fits them.
        if let Some(text) = new.signature {
            write_whole(&self.signature(digest), text.as_bytes(), 0o600)?;
        }
        let mut manifests = self.manifests()?;
        let manifest = new.described.json();
        let manifest =
            manifest.map_err(|error| PluginError::new(format!("its manifest: {error}")))?;
        manifests.insert(digest.clone(), manifest);
        self.write_manifests(&manifests)?;
        installed.insert(new.name.clone(), new.entry.clone());
        Ok(())
    }

    /// Removes what `plugins.lock` doesn't name any more.
    fn keep_only(&self, named: &BTreeSet<Digest>) -> Result<(), PluginError> {
        let mut manifests = self.manifests()?;
        let before = manifests.len();
        manifests.retain(|digest, _| named.contains(digest));
        if manifests.len() != before {
            self.write_manifests(&manifests)?;
        }
        let fault = |error| PluginError::file(&self.dir, error);
        for entry in fs::read_dir(&self.dir).map_err(fault)? {
            let path = entry.map_err(fault)?.path();
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            // Of one that was being written nothing is left but what a crash left.
            let (name, is_half) =
                name.strip_suffix(HALF).map_or((name, false), |name| (name, true));
            let digest = name.strip_suffix(".wasm").or(name.strip_suffix(".sig"));
            // What else is there isn't ours.
            let digest = digest.and_then(|digest| Digest::try_from(digest.to_owned()).ok());
            if digest.is_some_and(|digest| is_half || !named.contains(&digest)) {
                remove_file(&path)?;
            }
        }
        Ok(())
    }

    fn manifests(&self) -> Result<Manifests, PluginError> {
        let path = self.manifests_file();
        let Some(text) = read_trusted(&path)? else { return Ok(Manifests::new()) };
        serde_json::from_str(&text).map_err(|error| {
            PluginError::file(&path, error)
                .hint("remove it, and `quorate plugin update` makes it anew")
        })
    }

    fn write_manifests(&self, manifests: &Manifests) -> Result<(), PluginError> {
        let path = self.manifests_file();
        let text =
            serde_json::to_vec(manifests).map_err(|error| PluginError::file(&path, error))?;
        write_whole(&path, &text, 0o600)
    }

    fn manifests_file(&self) -> PathBuf {
        self.dir.join("manifests.json")
    }

    fn component(&self, digest: &Digest) -> PathBuf {
        self.dir.join(format!("{digest}.wasm"))
    }

    fn signature(&self, digest: &Digest) -> PathBuf {
        self.dir.join(format!("{digest}.sig"))
    }
}

/// The turn of one process to change what is installed.
struct Turn(File);

impl Drop for Turn {
    fn drop(&mut self) {
        // A program that is about to start may have the descriptor as well. The file's end gives
        // the lock back where this doesn't.
        let _ = self.0.unlock();
    }
}

fn remove_file(path: &Path) -> Result<(), PluginError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(PluginError::file(path, error))
        }
        _ => Ok(()),
    }
}
