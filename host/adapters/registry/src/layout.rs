//! A registry's contents as files: an OCI image layout directory, as `oras`, `skopeo` and others
//! make it.
use crate::{
    Digest, Error,
    blobs::{self, Blobs},
    digest::{self, Unread},
    error::short,
    manifest::{self, Entry, Manifest},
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
const MARK: &str = "oci-layout";

/// Most bytes of that file.
const LONGEST_MARK: u64 = 4096;

/// A layout directory, and what of it is meant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    directory: PathBuf,
    which: Which,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Which {
    /// The only one that is there.
    Only,
    Tag(String),
    Digest(Digest),
}

impl Layout {
    /// What `DIR`, `DIR:TAG` or `DIR@sha256:…` names, where it is a layout directory.
    pub(crate) fn named(text: &str) -> Result<Option<Self>, Error> {
        let layout = |directory: &str, which| {
            let directory = Path::new(directory);
            let is_one = directory.join(MARK).symlink_metadata().is_ok();
            is_one.then(|| Self { directory: directory.to_owned(), which })
        };
        if let Some(whole) = layout(text, Which::Only) {
            return Ok(Some(whole));
        }
        if let Some((directory, digest)) = text.rsplit_once('@')
            && let Some(found) = layout(directory, Which::Only)
        {
            return Ok(Some(Self { which: Which::Digest(digest.parse()?), ..found }));
        }
        let parts = text.rsplit_once(':');
        Ok(parts.and_then(|(directory, tag)| layout(directory, Which::Tag(tag.to_owned()))))
    }

    /// The same, and no other than the one with this digest.
    pub(crate) fn pinned(&self, manifest: &Digest) -> Self {
        Self { which: Which::Digest(manifest.clone()), ..self.clone() }
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.directory.display())?;
        match &self.which {
            Which::Only => Ok(()),
            Which::Tag(tag) => write!(f, ":{tag}"),
            Which::Digest(digest) => write!(f, "@{digest}"),
        }
    }
}

/// A layout directory that is being read. Every file is opened below the directory that was opened
/// first, and no link on the way is followed.
pub(crate) struct Opened<'a> {
    layout: &'a Layout,
    directory: OwnedFd,
}

impl<'a> Opened<'a> {
    pub(crate) fn open(layout: &'a Layout) -> Result<Self, Error> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Mark {
            image_layout_version: String,
        }

        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let directory = openat(CWD, &layout.directory, flags, Mode::empty())
            .map_err(|error| Error::new(format!("{}: {error}", layout.directory.display())))?;
        let opened = Self { layout, directory };
        let (bytes, _) = opened.file(&[], MARK, LONGEST_MARK)?;
        let mark: Mark = serde_json::from_slice(&bytes)
            .map_err(|error| opened.wrong(MARK, &format!("it can't be read: {error}")))?;
        if mark.image_layout_version != "1.0.0" {
            let version = short(&mark.image_layout_version);
            let why = format!("it is of version {version:?}, and 1.0.0 is read here");
            return Err(opened.wrong(MARK, &why));
        }
        Ok(opened)
    }

    fn wrong(&self, file: &str, why: &str) -> Error {
        Error::new(format!("{}: {why}", self.layout.directory.join(file).display()))
    }

    /// Reads a regular file that is no link, and in no directory that is one.
    fn file(&self, within: &[&str], name: &str, most: u64) -> Result<(Vec<u8>, Digest), Error> {
        let path = within.iter().chain([&name]).copied().collect::<Vec<_>>().join("/");
        let refused = |error: Errno| match error {
            Errno::LOOP | Errno::NOTDIR => {
                self.wrong(&path, "it is a link, or is behind one, and none is followed here")
            }
            Errno::NOENT => self.wrong(&path, "it isn't there: this copy isn't complete"),
            other => self.wrong(&path, &other.to_string()),
        };
        // A pipe is opened without waiting for whoever writes to it.
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let mut inner: Option<OwnedFd> = None;
        for directory in within {
            let outer = inner.as_ref().unwrap_or(&self.directory);
            let next = openat(outer, *directory, flags | OFlags::DIRECTORY, Mode::empty());
            inner = Some(next.map_err(refused)?);
        }
        let outer = inner.as_ref().unwrap_or(&self.directory);
        let file = File::from(openat(outer, name, flags, Mode::empty()).map_err(refused)?);
        let about = file.metadata().map_err(|error| self.wrong(&path, &error.to_string()))?;
        if !about.is_file() {
            return Err(self.wrong(&path, "it is no regular file"));
        }
        digest::read(file, most).map_err(|unread| match unread {
            Unread::Longer => self.wrong(&path, &format!("it is longer than {most} bytes")),
            Unread::Broken(error) => self.wrong(&path, &error.to_string()),
        })
    }

    /// Those of `index.json` that are meant.
    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let (bytes, _) = self.file(&[], "index.json", manifest::LONGEST_MANIFEST)?;
        let at = self.layout.directory.join("index.json").display().to_string();
        let Manifest::Index(mut entries) = manifest::read(&bytes, &at)? else {
            return Err(self.wrong("index.json", "it is no index"));
        };
        let tags: Vec<String> = entries.iter().filter_map(Entry::tag).map(short).collect();
        entries.retain(|entry| match &self.layout.which {
            Which::Only => true,
            Which::Tag(tag) => entry.tag() == Some(tag),
            Which::Digest(digest) => entry.descriptor.digest == *digest,
        });
        // One with several tags is there several times.
        let mut seen = BTreeSet::new();
        entries.retain(|entry| seen.insert(entry.descriptor.digest.clone()));
        if entries.is_empty() && self.layout.which != Which::Only {
            let tags = if tags.is_empty() { "none".into() } else { tags.join(", ") };
            return Err(Error::new(format!("{}: it isn't there", self.layout))
                .hint(format!("the tags in this directory: {tags}")));
        }
        Ok(entries)
    }
}

impl Blobs for Opened<'_> {
    fn first(&mut self) -> Result<(Vec<u8>, Digest), Error> {
        let layout = self.layout.to_string();
        let entries = self.entries()?;
        let entry = match <[Entry; 1]>::try_from(entries) {
            Ok([only]) => only,
            Err(entries) => {
                manifest::choose(entries, &layout, |one| self.layout.pinned(one).to_string())?
            }
        };
        let wanted = entry.descriptor;
        let bytes = blobs::sized(self.manifest(&wanted.digest)?, wanted.size, &layout)?;
        Ok((bytes, wanted.digest))
    }

    fn manifest(&mut self, digest: &Digest) -> Result<Vec<u8>, Error> {
        self.blob(digest, manifest::LONGEST_MANIFEST)
    }

    fn blob(&mut self, digest: &Digest, most: u64) -> Result<Vec<u8>, Error> {
        let (bytes, found) = self.file(&["blobs", "sha256"], digest.hex(), most)?;
        if found != *digest {
            let path = format!("blobs/sha256/{}", digest.hex());
            return Err(self.wrong(&path, &format!("its digest is {found}: it was changed")));
        }
        Ok(bytes)
    }
}
