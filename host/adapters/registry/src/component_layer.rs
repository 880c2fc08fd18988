//! Resolves a reference to a component's bytes, in the same way for a registry and a layout
//! directory.
use crate::{
    OciDigest, RegistryError,
    manifest::{self, Descriptor, OciManifest},
};

/// A source of manifests and layers. Everything that it returns has the requested digest.
pub(crate) trait BlobSource {
    /// Returns the manifest that the reference names, and its digest.
    fn root_manifest(&mut self) -> Result<(Vec<u8>, OciDigest), RegistryError>;

    /// Returns a manifest by its digest.
    fn manifest(&mut self, digest: &OciDigest) -> Result<Vec<u8>, RegistryError>;

    /// Returns a blob by its digest; more than `max_bytes` is an error.
    fn blob(&mut self, digest: &OciDigest, max_bytes: u64) -> Result<Vec<u8>, RegistryError>;
}

/// Returns the digest of the root manifest, and the descriptor of the component's layer.
/// `pinned_reference` formats a digest as the operator would type it.
pub(crate) fn find_layer(
    blobs: &mut dyn BlobSource,
    at: &str,
    pinned_reference: impl Fn(&OciDigest) -> String,
) -> Result<(OciDigest, Descriptor), RegistryError> {
    let (bytes, digest) = blobs.root_manifest()?;
    let entries = match manifest::parse(&bytes, at)? {
        OciManifest::Component(layer) => return Ok((digest, layer)),
        OciManifest::Index(entries) => entries,
    };
    let entry = manifest::choose_component(entries, at, pinned_reference)?.descriptor;
    let bytes = check_size(blobs.manifest(&entry.digest)?, entry.size, at)?;
    match manifest::parse(&bytes, at)? {
        OciManifest::Component(layer) => Ok((digest, layer)),
        OciManifest::Index(_) => {
            Err(RegistryError::new(format!("{at}: nested indexes are not supported")))
        }
    }
}

/// Reads the bytes of a layer.
pub(crate) fn read_layer(
    blobs: &mut dyn BlobSource,
    at: &str,
    layer: &Descriptor,
) -> Result<Vec<u8>, RegistryError> {
    check_size(blobs.blob(&layer.digest, layer.size)?, layer.size, at)
}

/// Checks that `bytes` has the size that a manifest states.
pub(crate) fn check_size(bytes: Vec<u8>, size: u64, at: &str) -> Result<Vec<u8>, RegistryError> {
    if bytes.len() as u64 == size {
        return Ok(bytes);
    }
    let received = bytes.len();
    Err(RegistryError::new(format!(
        "{at}: received {received} bytes, but the manifest says {size}"
    )))
}
