//! Reads an OCI image layout directory, as `oras`, `skopeo` and others write it.
use crate::{
    OciDigest, RegistryError,
    component_layer::{self, BlobSource},
    digest::{self, ReadError},
    error::sanitize,
    manifest::{self, IndexEntry, OciManifest},
};
use rustix::{
    fs::{CWD, Mode, OFlags, openat},
    io::Errno,
};
use serde::Deserialize;
use std::{
    collections::BTreeSet,
    fmt,
    fs::File,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
};

/// The file that makes a directory a layout.
const MARKER_FILE: &str = "oci-layout";

/// The size limit of that file.
const MAX_MARKER_BYTES: u64 = 4096;

/// A layout directory, and the manifest that is selected in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageLayout {
    directory: PathBuf,
    selector: ManifestSelector,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ManifestSelector {
    /// The directory's only component.
    Only,
    Tag(String),
    Digest(OciDigest),
}

impl ImageLayout {
    /// Parses `DIR`, `DIR:TAG` or `DIR@sha256:…`; `None` if `DIR` is no layout directory.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, RegistryError> {
        let layout = |directory: &str, selector| {
            let directory = Path::new(directory);
            let is_one = directory.join(MARKER_FILE).symlink_metadata().is_ok();
            is_one.then(|| Self { directory: directory.to_owned(), selector })
        };
        if let Some(whole) = layout(text, ManifestSelector::Only) {
            return Ok(Some(whole));
        }
        if let Some((directory, digest)) = text.rsplit_once('@')
            && let Some(found) = layout(directory, ManifestSelector::Only)
        {
            return Ok(Some(Self { selector: ManifestSelector::Digest(digest.parse()?), ..found }));
        }
        let parts = text.rsplit_once(':');
        Ok(parts
            .and_then(|(directory, tag)| layout(directory, ManifestSelector::Tag(tag.to_owned()))))
    }

    /// Returns the same directory, pinned to this digest.
    pub(crate) fn pinned(&self, manifest: &OciDigest) -> Self {
        Self { selector: ManifestSelector::Digest(manifest.clone()), ..self.clone() }
    }
}

impl fmt::Display for ImageLayout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.directory.display())?;
        match &self.selector {
            ManifestSelector::Only => Ok(()),
            ManifestSelector::Tag(tag) => write!(f, ":{tag}"),
            ManifestSelector::Digest(digest) => write!(f, "@{digest}"),
        }
    }
}

/// An open layout directory. Every file is opened relative to it, and no link is followed.
pub(crate) struct LayoutReader<'a> {
    layout: &'a ImageLayout,
    directory: OwnedFd,
}

impl<'a> LayoutReader<'a> {
    pub(crate) fn open(layout: &'a ImageLayout) -> Result<Self, RegistryError> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct LayoutMarker {
            image_layout_version: String,
        }

        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let directory = openat(CWD, &layout.directory, flags, Mode::empty()).map_err(|error| {
            RegistryError::new(format!("{}: {error}", layout.directory.display()))
        })?;
        let reader = Self { layout, directory };
        let (bytes, _) = reader.read_file(&[], MARKER_FILE, MAX_MARKER_BYTES)?;
        let marker: LayoutMarker = serde_json::from_slice(&bytes).map_err(|error| {
            reader.file_error(MARKER_FILE, &format!("invalid content: {error}"))
        })?;
        if marker.image_layout_version != "1.0.0" {
            let version = sanitize(&marker.image_layout_version);
            let why = format!("unsupported layout version {version:?}: only 1.0.0 is supported");
            return Err(reader.file_error(MARKER_FILE, &why));
        }
        Ok(reader)
    }

    fn file_error(&self, file: &str, why: &str) -> RegistryError {
        RegistryError::new(format!("{}: {why}", self.layout.directory.join(file).display()))
    }

    /// Reads a regular file, without following a link in any part of its path.
    fn read_file(
        &self,
        within: &[&str],
        name: &str,
        max_bytes: u64,
    ) -> Result<(Vec<u8>, OciDigest), RegistryError> {
        let path = within.iter().chain([&name]).copied().collect::<Vec<_>>().join("/");
        let refused = |error: Errno| match error {
            Errno::LOOP | Errno::NOTDIR => self.file_error(
                &path,
                "the path contains a symbolic link, which is not allowed in an OCI layout",
            ),
            Errno::NOENT => self.file_error(&path, "file not found: the OCI layout is incomplete"),
            other => self.file_error(&path, &other.to_string()),
        };
        // `NONBLOCK`: do not wait for the writer of a pipe.
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let mut inner: Option<OwnedFd> = None;
        for directory in within {
            let outer = inner.as_ref().unwrap_or(&self.directory);
            let next = openat(outer, *directory, flags | OFlags::DIRECTORY, Mode::empty());
            inner = Some(next.map_err(refused)?);
        }
        let outer = inner.as_ref().unwrap_or(&self.directory);
        let file = File::from(openat(outer, name, flags, Mode::empty()).map_err(refused)?);
        let metadata =
            file.metadata().map_err(|error| self.file_error(&path, &error.to_string()))?;
        if !metadata.is_file() {
            return Err(self.file_error(&path, "not a regular file"));
        }
        digest::read_and_hash(file, max_bytes).map_err(|unread| match unread {
            ReadError::TooLong => {
                self.file_error(&path, &format!("the file is larger than {max_bytes} bytes"))
            }
            ReadError::Io(error) => self.file_error(&path, &error.to_string()),
        })
    }

    /// Returns the entries of `index.json` that the selector matches.
    fn selected_entries(&self) -> Result<Vec<IndexEntry>, RegistryError> {
        let (bytes, _) = self.read_file(&[], "index.json", manifest::MAX_MANIFEST_BYTES)?;
        let at = self.layout.directory.join("index.json").display().to_string();
        let OciManifest::Index(mut entries) = manifest::parse(&bytes, &at)? else {
            return Err(self.file_error("index.json", "not an OCI index"));
        };
        let tags: Vec<String> = entries.iter().filter_map(IndexEntry::tag).map(sanitize).collect();
        entries.retain(|entry| match &self.layout.selector {
            ManifestSelector::Only => true,
            ManifestSelector::Tag(tag) => entry.tag() == Some(tag),
            ManifestSelector::Digest(digest) => entry.descriptor.digest == *digest,
        });
        // A manifest with several tags has several entries.
        let mut seen = BTreeSet::new();
        entries.retain(|entry| seen.insert(entry.descriptor.digest.clone()));
        if entries.is_empty() && self.layout.selector != ManifestSelector::Only {
            let tags = if tags.is_empty() { "none".into() } else { tags.join(", ") };
            return Err(RegistryError::new(format!("{}: tag or digest not found", self.layout))
                .hint(format!("use one of the tags in this directory: {tags}")));
        }
        Ok(entries)
    }
}

impl BlobSource for LayoutReader<'_> {
    fn root_manifest(&mut self) -> Result<(Vec<u8>, OciDigest), RegistryError> {
        let layout = self.layout.to_string();
        let entries = self.selected_entries()?;
        let entry = match <[IndexEntry; 1]>::try_from(entries) {
            Ok([only]) => only,
            Err(entries) => manifest::choose_component(entries, &layout, |one| {
                self.layout.pinned(one).to_string()
            })?,
        };
        let wanted = entry.descriptor;
        let bytes =
            component_layer::check_size(self.manifest(&wanted.digest)?, wanted.size, &layout)?;
        Ok((bytes, wanted.digest))
    }

    fn manifest(&mut self, digest: &OciDigest) -> Result<Vec<u8>, RegistryError> {
        self.blob(digest, manifest::MAX_MANIFEST_BYTES)
    }

    fn blob(&mut self, digest: &OciDigest, max_bytes: u64) -> Result<Vec<u8>, RegistryError> {
        let (bytes, found) = self.read_file(&["blobs", "sha256"], digest.hex(), max_bytes)?;
        if found != *digest {
            let path = format!("blobs/sha256/{}", digest.hex());
            return Err(
                self.file_error(&path, &format!("the file was changed: its digest is now {found}"))
            );
        }
        Ok(bytes)
    }
}
