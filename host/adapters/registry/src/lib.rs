//! Fetches components from OCI registries and image layout directories, and pushes them to
//! registries.
//!
//! Everything fetched is verified against its digest, whatever a server sends. Every function
//! blocks.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod auth_challenge;
mod bearer_token;
mod component_layer;
mod digest;
mod docker_credentials;
mod error;
mod http;
mod image_config;
mod image_layout_dir;
mod manifest;
mod pull;
mod push;
mod redirect_location;
mod reference;
mod repository_client;

pub use digest::OciDigest;
pub use error::RegistryError;
pub use image_layout_dir::ImageLayout;
pub use push::push;
pub use reference::OciReference;

use manifest::Descriptor;
use std::{fmt, path::PathBuf, time::Duration};

/// A registry or a layout directory, and the component in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ComponentSource {
    /// `oci:HOST/NAME:TAG`, `oci:HOST/NAME@sha256:…`, or both.
    Registry(OciReference),
    /// `DIR`, `DIR:TAG` or `DIR@sha256:…`, where DIR is an image layout directory.
    Layout(ImageLayout),
}

impl ComponentSource {
    /// Parses a source. Returns `None` for anything else, such as a file or another directory.
    ///
    /// # Errors
    /// The text starts with `oci:` and is no valid reference, or names a layout directory with an
    /// invalid digest.
    pub fn parse(text: &str) -> Result<Option<Self>, RegistryError> {
        if text.starts_with(reference::PREFIX) {
            return text.parse().map(|reference| Some(Self::Registry(reference)));
        }
        Ok(ImageLayout::parse(text)?.map(Self::Layout))
    }

    /// Returns the same source, pinned to this digest.
    pub fn pinned(&self, manifest: &OciDigest) -> Self {
        match self {
            Self::Registry(reference) => Self::Registry(reference.pinned(manifest)),
            Self::Layout(layout) => Self::Layout(layout.pinned(manifest)),
        }
    }
}

impl fmt::Display for ComponentSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Registry(reference) => reference.fmt(f),
            Self::Layout(layout) => layout.fmt(f),
        }
    }
}

/// The options for reaching registries.
#[derive(Clone, Debug)]
pub struct RegistryAccess {
    /// Use plain http for registries on other machines too. Those on this machine always use it.
    pub plain_http: bool,
    /// The directory of Docker's `config.json`, which holds logins.
    pub docker_config_dir: PathBuf,
    /// The maximum time without progress.
    pub timeout: Duration,
}

impl Default for RegistryAccess {
    /// Over https, with the logins in `$DOCKER_CONFIG` or `~/.docker`.
    fn default() -> Self {
        let docker_config_dir = docker_credentials::default_directory();
        Self { plain_http: false, docker_config_dir, timeout: Duration::from_secs(30) }
    }
}

/// The digests and the size that a source currently resolves to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedComponent {
    /// The digest of the manifest or index that the source names. A change means that its tag was
    /// moved.
    pub manifest: OciDigest,
    /// The digest of the component's bytes.
    pub layer: OciDigest,
    /// The component's size in bytes.
    pub size: u64,
}

/// A fetched component and its digests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PulledComponent {
    /// The component, not yet inspected.
    pub bytes: Vec<u8>,
    /// The digests by which it can be fetched again.
    pub resolved: ResolvedComponent,
}

/// Resolves a source without fetching the component.
///
/// # Errors
/// The source is unreachable or missing, or is no component.
pub fn resolve(
    source: &ComponentSource,
    access: &RegistryAccess,
) -> Result<ResolvedComponent, RegistryError> {
    resolved(source, access, |_, _| Ok(())).map(|(found, ())| found)
}

/// Fetches a component. A tag is resolved once; everything else is requested by digest.
///
/// # Errors
/// As [`resolve`], or the received bytes do not match the manifest.
pub fn fetch(
    source: &ComponentSource,
    access: &RegistryAccess,
) -> Result<PulledComponent, RegistryError> {
    let at = source.to_string();
    resolved(source, access, |blobs, layer| component_layer::read_layer(blobs, &at, layer))
        .map(|(found, bytes)| PulledComponent { bytes, resolved: found })
}

/// Finds a component's layer, and calls `then` with it.
fn resolved<T>(
    source: &ComponentSource,
    access: &RegistryAccess,
    then: impl FnOnce(&mut dyn component_layer::BlobSource, &Descriptor) -> Result<T, RegistryError>,
) -> Result<(ResolvedComponent, T), RegistryError> {
    let mut blob_source: Box<dyn component_layer::BlobSource + '_> = match source {
        ComponentSource::Registry(reference) => {
            Box::new(pull::RegistryReader::new(reference, access)?)
        }
        ComponentSource::Layout(layout) => Box::new(image_layout_dir::LayoutReader::open(layout)?),
    };
    let pinned_reference = |digest: &OciDigest| source.pinned(digest).to_string();
    let (manifest, layer) =
        component_layer::find_layer(blob_source.as_mut(), &source.to_string(), pinned_reference)?;
    let rest = then(blob_source.as_mut(), &layer)?;
    Ok((ResolvedComponent { manifest, layer: layer.digest, size: layer.size }, rest))
}
