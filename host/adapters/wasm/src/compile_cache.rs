//! The on-disk cache of compiled components.
//!
//! A compiled component is machine code that this process runs. It is therefore read only from a
//! directory that belongs to this user alone, and only if its checksum is the one recorded when it
//! was written. Anything else is compiled again and replaced.
use crate::{
    digest::{sha256, sha256_of_hash},
    manifest_parser::{self, ComponentManifest},
};
use cap_std::{
    ambient_authority,
    fs::{Dir, MetadataExt, OpenOptions, OpenOptionsExt},
};
use quorate_ports::ComponentKind;
use serde::{Deserialize, Serialize};
use std::{
    fs::DirBuilder,
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
    time::{Duration, SystemTime},
};
use wasmtime::{Engine, component::Component};

/// The version of the files' layout. Entries of another version are compiled again.
const FORMAT: u32 = 3;

/// Entries that were not used for this long are removed.
const MAX_UNUSED: Duration = Duration::from_secs(30 * 86_400);
/// Entries for another wasmtime or processor, which may share the directory, are removed after this
/// time. An entry's use is recorded at most once in this time.
const DAY: Duration = Duration::from_secs(86_400);

/// The role that the cache played in loading a component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheUse {
    /// The engine had loaded it before: nothing was read, compiled or linked.
    InMemory,
    /// The compiled form was there: nothing was compiled and no guest code ran.
    Hit,
    /// It was compiled and stored for the next time.
    Stored,
    /// The entry could not be trusted, for this reason. The component was compiled again and the
    /// entry replaced.
    Replaced(String),
    /// It was compiled and couldn't be stored, for this reason.
    NotStored(String),
    /// The engine has no cache.
    None,
}

/// A component from the cache, with its stored manifest.
pub(crate) struct CachedComponent<M> {
    pub(crate) component: Component,
    pub(crate) manifest: M,
}

/// A compiled component, with its manifest if the cache had it.
pub(crate) struct CompiledComponent<M> {
    pub(crate) digest: String,
    pub(crate) component: Component,
    pub(crate) manifest: Option<M>,
    /// The host memory needed for an instance of its heaviest module.
    pub(crate) instance_bytes: u64,
    pub(crate) cache: CacheUse,
}

/// The result of a cache lookup.
pub(crate) enum CacheLookup<M> {
    Hit(Box<CachedComponent<M>>),
    Miss,
    Untrusted(String),
}

/// The JSON file next to the compiled form.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EntryMetadata {
    format: u32,
    /// The kind that it was loaded as: `command` or `strategy`. The manifest is of that kind.
    kind: String,
    /// SHA-256 of the component.
    component: String,
    /// The [`checksum`] of the compiled form.
    compiled: String,
    /// The manifest's JSON.
    manifest: String,
    /// SHA-256 of the texts above.
    check: String,
}

impl EntryMetadata {
    fn new(kind: ComponentKind, component: &str, compiled: String, manifest: String) -> Self {
        let (kind, component) = (kind.to_string(), component.to_owned());
        let mut entry_metadata =
            Self { format: FORMAT, kind, component, compiled, manifest, check: String::new() };
        entry_metadata.check = entry_metadata.digest();
        entry_metadata
    }

    fn digest(&self) -> String {
        let Self { format, kind, component, compiled, manifest, check: _ } = self;
        sha256(format!("{format}\n{kind}\n{component}\n{compiled}\n{manifest}").as_bytes())
    }
}

/// An open cache directory.
pub(crate) struct ComponentCache {
    path: PathBuf,
    dir: Dir,
    /// This user.
    uid: u32,
    /// A digest of what compiled forms depend on: wasmtime's version, its settings and the
    /// processor.
    compatibility: String,
}

impl ComponentCache {
    /// Opens the directory, and creates it if it does not exist.
    ///
    /// # Errors
    /// A message for the operator, if the directory cannot be created or written, or if others have
    /// access to it.
    pub(crate) fn open(path: &Path, engine: &Engine) -> Result<Self, String> {
        let describe = |error: io::Error| format!("{}: {error}", path.display());
        let mut builder = DirBuilder::new();
        builder.recursive(true).mode(0o700).create(path).map_err(describe)?;
        let dir = Dir::open_ambient_dir(path, ambient_authority()).map_err(describe)?;
        // A file that this process makes belongs to the user that it runs as.
        let probe = temporary_name("probe");
        let uid = create_private_file(&dir, &probe).and_then(|file| Ok(file.metadata()?.uid()));
        let removed = dir.remove_file(&probe);
        let uid = uid.map_err(describe)?;
        removed.map_err(describe)?;
        let metadata = dir.dir_metadata().map_err(describe)?;
        if metadata.uid() != uid {
            return Err(format!(
                "{} belongs to another user (uid {}), but quorate runs compiled plugins from it: \
                 remove it, or set QUORATE_HOME to a directory that you own",
                path.display(),
                metadata.uid()
            ));
        }
        if metadata.mode() & 0o077 != 0 {
            return Err(format!(
                "other users can access {0} (mode {1:03o}), but quorate runs compiled plugins \
                 from it: run `chmod 700 {0}`",
                path.display(),
                metadata.mode() & 0o777
            ));
        }
        let compatibility = sha256_of_hash(engine.precompile_compatibility_hash());
        Ok(Self { path: path.to_owned(), dir, uid, compatibility })
    }

    /// Looks up a component by its digest and kind.
    pub(crate) fn find<M: ComponentManifest>(
        &self,
        engine: &Engine,
        component: &str,
    ) -> CacheLookup<M> {
        let key = self.key(M::KIND, component);
        let entry_metadata = match self.read(&format!("{key}.json")) {
            Ok(entry_metadata) => entry_metadata,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return CacheLookup::Miss,
            Err(error) => return CacheLookup::Untrusted(self.file_error(&key, "json", error)),
        };
        let entry = self.read_verified(&key, component, &entry_metadata).and_then(
            |(compiled, manifest)| Ok((deserialize_component(engine, &compiled)?, manifest)),
        );
        match entry {
            Ok((component, manifest)) => {
                self.record_use(&key);
                CacheLookup::Hit(Box::new(CachedComponent { component, manifest }))
            }
            Err(reason) => CacheLookup::Untrusted(reason),
        }
    }

    /// Stores a compiled component.
    ///
    /// # Errors
    /// A message for the operator that names the file that could not be written.
    pub(crate) fn store<M: ComponentManifest>(
        &self,
        component: &str,
        compiled: &[u8],
        manifest: &M,
    ) -> Result<(), String> {
        let key = self.key(M::KIND, component);
        let entry_metadata = serde_json::to_string(manifest)
            .map(|manifest| EntryMetadata::new(M::KIND, component, checksum(compiled), manifest))
            .and_then(|entry_metadata| serde_json::to_vec(&entry_metadata))
            .map_err(|error| self.file_error(&key, "json", error))?;
        // Write the metadata last: without it there is no entry.
        for (suffix, bytes) in [("cwasm", compiled), ("json", &entry_metadata)] {
            self.write(&format!("{key}.{suffix}"), bytes)
                .map_err(|error| self.file_error(&key, suffix, error))?;
        }
        Ok(())
    }

    /// Removes long-unused entries, entries of other wasmtime versions, and unfinished temporary
    /// files. A removed entry is compiled again when needed.
    ///
    /// # Errors
    /// A message for the operator, if the directory cannot be read or a file cannot be removed.
    pub(crate) fn clean(&self) -> Result<(), String> {
        let describe = |error: io::Error| format!("{}: {error}", self.path.display());
        let own = format!("-{}", &self.compatibility[..16]);
        for entry in self.dir.entries().map_err(describe)? {
            let entry = entry.map_err(describe)?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let key = name.strip_suffix(".json").or(name.strip_suffix(".cwasm"));
            let max_unused = match key {
                Some(key) if key.ends_with(&own) => MAX_UNUSED,
                Some(_) => DAY,
                None if name.starts_with('.') => DAY,
                // Other files are not ours.
                None => continue,
            };
            // Another process may remove the same.
            if self.unused_for(&name).is_some_and(|unused| unused > max_unused) {
                match self.dir.remove_file(&name) {
                    Err(error) if error.kind() != io::ErrorKind::NotFound => {
                        return Err(describe(error));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn record_use(&self, key: &str) {
        for name in ["json", "cwasm"].map(|suffix| format!("{key}.{suffix}")) {
            if self.unused_for(&name).is_some_and(|unused| unused > DAY) {
                let file = self.dir.open(&name).map(cap_std::fs::File::into_std);
                // If this fails, the entry is only compiled again some day.
                let _ = file.and_then(|file| file.set_modified(SystemTime::now()));
            }
        }
    }

    /// Returns how long a file has been unused. Returns `None` if it does not exist, or its time is
    /// in the future.
    fn unused_for(&self, name: &str) -> Option<Duration> {
        let used = self.dir.symlink_metadata(name).and_then(|metadata| metadata.modified()).ok()?;
        used.into_std().elapsed().ok()
    }

    fn read_verified<M: ComponentManifest>(
        &self,
        key: &str,
        component: &str,
        entry_metadata: &[u8],
    ) -> Result<(Vec<u8>, M), String> {
        let entry_metadata: EntryMetadata = serde_json::from_slice(entry_metadata)
            .map_err(|error| self.file_error(key, "json", error))?;
        let is_expected = entry_metadata.format == FORMAT
            && entry_metadata.kind == M::KIND.to_string()
            && entry_metadata.component == component;
        if !is_expected || entry_metadata.check != entry_metadata.digest() {
            return Err(self.file_error(
                key,
                "json",
                "the cache entry was modified or is outdated",
            ));
        }
        let manifest = manifest_parser::parse(&entry_metadata.manifest)
            .map_err(|error| self.file_error(key, "json", error))?;
        let compiled = self
            .read(&format!("{key}.cwasm"))
            .map_err(|error| self.file_error(key, "cwasm", error))?;
        if checksum(&compiled) != entry_metadata.compiled {
            return Err(self.file_error(key, "cwasm", "its checksum does not match"));
        }
        Ok((compiled, manifest))
    }

    /// Returns an entry's key. It includes the kind, so that a command's entry is never read for a
    /// strategy.
    fn key(&self, kind: ComponentKind, component: &str) -> String {
        format!("{component}-{kind}-{}", &self.compatibility[..16])
    }

    fn file_error(&self, key: &str, suffix: &str, error: impl std::fmt::Display) -> String {
        format!("{}: {error}", self.path.join(format!("{key}.{suffix}")).display())
    }

    /// Reads a file of this user that nobody else may write.
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        // Links aren't followed: what is checked is what is read.
        if !self.dir.symlink_metadata(name)?.is_file() {
            return Err(io::Error::other("not a regular file"));
        }
        let mut file = self.dir.open(name)?;
        let metadata = file.metadata()?;
        if metadata.uid() != self.uid || metadata.mode() & 0o077 != 0 {
            return Err(io::Error::other("other users own it or can access it"));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Writes a file atomically.
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let temporary = temporary_name(name);
        let written = create_private_file(&self.dir, &temporary)
            .and_then(|mut file| file.write_all(bytes))
            .and_then(|()| self.dir.rename(&temporary, &self.dir, name));
        if written.is_err() {
            // Report the first error, not this one.
            let _ = self.dir.remove_file(&temporary);
        }
        written
    }
}

/// Returns the length and CRC-32 of a compiled form. They only have to reveal damage: whoever can
/// write the form can also write its checksum.
fn checksum(compiled: &[u8]) -> String {
    format!("{}-{:08x}", compiled.len(), crc32fast::hash(compiled))
}

fn create_private_file(dir: &Dir, name: &str) -> io::Result<cap_std::fs::File> {
    dir.open_with(name, OpenOptions::new().write(true).create_new(true).mode(0o600))
}

fn temporary_name(name: &str) -> String {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    format!(".{name}.{}.{count}", std::process::id())
}

/// Loads a compiled form. It must come from [`ComponentCache::read_verified`], or from this program
/// in another process.
#[allow(unsafe_code)]
pub(crate) fn deserialize_component(engine: &Engine, compiled: &[u8]) -> Result<Component, String> {
    // SAFETY: `deserialize` trusts its input to come from wasmtime unchanged. These bytes are now
    // in memory, where nobody else can change them. They have the checksum that this program
    // recorded when it compiled them, in files of this user in a directory that only this user may
    // enter. Whoever could change them could change this program as well. wasmtime itself checks
    // version, settings and processor.
    unsafe { Component::deserialize(engine, compiled) }
        .map_err(|error| format!("cannot load the compiled plugin: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::{Manifest, latest::StrategyManifest};

    #[test]
    fn clean_removes_unused_entries() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("cache");
        let engine = Engine::default();
        let cache = ComponentCache::open(&path, &engine).unwrap();
        let empty = Component::from_binary(&engine, b"\0asm\x0d\0\x01\0").unwrap();
        let compiled = empty.serialize().unwrap();
        let manifest: StrategyManifest =
            manifest_parser::parse(r#"{"name": "rack", "version": "0.1.0", "summary": "s"}"#)
                .unwrap();
        for digest in ["used", "unused"] {
            cache.store(digest, &compiled, &manifest).unwrap();
        }
        let of = |digest| cache.key(ComponentKind::Strategy, digest);
        let other = "other-strategy-0123456789abcdef";
        for name in [&format!("{other}.json"), ".left.1.1", "notes.txt"] {
            std::fs::write(path.join(name), "").unwrap();
        }
        let is_there = |key: &str| path.join(format!("{key}.json")).exists();
        cache.clean().unwrap();
        assert!(is_there(&of("used")) && is_there(&of("unused")) && is_there(other));
        for entry in std::fs::read_dir(&path).unwrap() {
            let file = std::fs::File::open(entry.unwrap().path()).unwrap();
            file.set_modified(SystemTime::now() - 2 * MAX_UNUSED).unwrap();
        }
        assert!(matches!(cache.find::<StrategyManifest>(&engine, "used"), CacheLookup::Hit(_)));
        cache.clean().unwrap();
        assert!(matches!(cache.find::<StrategyManifest>(&engine, "used"), CacheLookup::Hit(_)));
        let mut left: Vec<_> = std::fs::read_dir(&path).unwrap().collect();
        left.retain(|entry| {
            !entry.as_ref().unwrap().file_name().to_string_lossy().contains("used-")
        });
        assert_eq!(left.len(), 1, "{left:?}");
        assert!(!is_there(&of("unused")));
    }

    #[test]
    fn entries_are_separate_per_kind() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("cache");
        let engine = Engine::default();
        let cache = ComponentCache::open(&path, &engine).unwrap();
        let empty = Component::from_binary(&engine, b"\0asm\x0d\0\x01\0").unwrap();
        let manifest: StrategyManifest =
            manifest_parser::parse(r#"{"name": "rack", "version": "0.1.0", "summary": "s"}"#)
                .unwrap();
        cache.store("digest", &empty.serialize().unwrap(), &manifest).unwrap();
        let CacheLookup::Hit(entry) = cache.find::<StrategyManifest>(&engine, "digest") else {
            panic!("it isn't found");
        };
        assert_eq!(entry.manifest, manifest);
        assert!(matches!(cache.find::<Manifest>(&engine, "digest"), CacheLookup::Miss));

        // Move the strategy's entry to the command's key.
        for suffix in ["json", "cwasm"] {
            let place = |kind| path.join(format!("{}.{suffix}", cache.key(kind, "digest")));
            let (from, to) = (place(ComponentKind::Strategy), place(ComponentKind::Command));
            std::fs::rename(from, to).unwrap();
        }
        let CacheLookup::Untrusted(reason) = cache.find::<Manifest>(&engine, "digest") else {
            panic!("it is taken for a command");
        };
        assert!(reason.contains("was modified or is outdated"), "{reason}");
    }
}
