//! Components from registries: by the protocol that they share with container images (OCI), or from
//! a directory that such images are kept in.
//!
//! What is fetched is what its digests say, whatever a server sends. Every function blocks.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod blobs;
mod challenge;
mod component;
mod credentials;
mod digest;
mod error;
mod http;
mod layout;
mod location;
mod manifest;
mod pull;
mod push;
mod reference;
mod token;
mod wire;

pub use digest::Digest;
pub use error::Error;
pub use layout::Layout;
pub use push::push;
pub use reference::Reference;

use manifest::Descriptor;
use std::{fmt, path::PathBuf, time::Duration};

/// Where a component can be had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// `oci:HOST/NAME:TAG`, `oci:HOST/NAME@sha256:…`, or both.
    Registry(Reference),
    /// `DIR`, `DIR:TAG` or `DIR@sha256:…`, where DIR is an image layout directory.
    Layout(Layout),
}

impl Source {
    /// What a person named. None where it is neither: a file, or another directory.
    ///
    /// # Errors
    /// It begins with `oci:` and is no reference, or a layout directory and no digest.
    pub fn named(text: &str) -> Result<Option<Self>, Error> {
        if text.starts_with(reference::PREFIX) {
            return text.parse().map(|reference| Some(Self::Registry(reference)));
        }
        Ok(Layout::named(text)?.map(Self::Layout))
    }

    /// The same, and no other than what has this digest now.
    pub fn pinned(&self, manifest: &Digest) -> Self {
        match self {
            Self::Registry(reference) => Self::Registry(reference.pinned(manifest)),
            Self::Layout(layout) => Self::Layout(layout.pinned(manifest)),
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Registry(reference) => reference.fmt(f),
            Self::Layout(layout) => layout.fmt(f),
        }
    }
}

/// How registries are reached.
#[derive(Clone, Debug)]
pub struct Access {
    /// Plain http, also to registries on other machines. Those on this one always have it.
    pub plain_http: bool,
    /// The directory of Docker's `config.json`, which holds logins.
    pub docker: PathBuf,
    /// How long nothing may come before it is given up.
    pub patience: Duration,
}

impl Default for Access {
    /// Over https, with the logins in `$DOCKER_CONFIG` or `~/.docker`.
    fn default() -> Self {
        let docker = credentials::usual_directory();
        Self { plain_http: false, docker, patience: Duration::from_secs(30) }
    }
}

/// What a source names at the moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The digest of the manifest, or of the index, that the source names. Another one than before
    /// means that its tag was moved.
    pub manifest: Digest,
    /// The digest of the component's bytes.
    pub layer: Digest,
    /// Their number.
    pub size: u64,
}

/// A component, and what it was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    /// The component, which nobody has looked into yet.
    pub bytes: Vec<u8>,
    /// By which it can be fetched again.
    pub found: Found,
}

/// Looks what a source names, without fetching the component.
///
/// # Errors
/// It can't be reached, isn't there, or is no component.
pub fn find(source: &Source, access: &Access) -> Result<Found, Error> {
    found(source, access, |_, _| Ok(())).map(|(found, ())| found)
}

/// Fetches a component. A tag is asked for once, and everything else by its digest.
///
/// # Errors
/// As of [`find`]; or what came isn't what its manifest says.
pub fn fetch(source: &Source, access: &Access) -> Result<Fetched, Error> {
    let at = source.to_string();
    found(source, access, |blobs, layer| blobs::layer(blobs, &at, layer))
        .map(|(found, bytes)| Fetched { bytes, found })
}

/// Finds a component's layer, and does something with it.
fn found<T>(
    source: &Source,
    access: &Access,
    then: impl FnOnce(&mut dyn blobs::Blobs, &Descriptor) -> Result<T, Error>,
) -> Result<(Found, T), Error> {
    let mut place: Box<dyn blobs::Blobs + '_> = match source {
        Source::Registry(reference) => Box::new(pull::Pull::new(reference, access)?),
        Source::Layout(layout) => Box::new(layout::Opened::open(layout)?),
    };
    let again = |digest: &Digest| source.pinned(digest).to_string();
    let (manifest, layer) = blobs::find(place.as_mut(), &source.to_string(), again)?;
    let rest = then(place.as_mut(), &layer)?;
    Ok((Found { manifest, layer: layer.digest, size: layer.size }, rest))
}
