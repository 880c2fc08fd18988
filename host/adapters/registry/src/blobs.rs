//! From what a reference names to a component's bytes, the same way in a registry and in a layout
//! directory.
use crate::{
    Digest, Error,
    manifest::{self, Descriptor, Manifest},
};

/// Where manifests and layers are. What it gives has the digest that was asked for.
pub(crate) trait Blobs {
    /// The manifest that the reference names, and its digest.
    fn first(&mut self) -> Result<(Vec<u8>, Digest), Error>;

    /// Another manifest.
    fn manifest(&mut self, digest: &Digest) -> Result<Vec<u8>, Error>;

    /// Bytes that a manifest names; more than `most` are an error.
    fn blob(&mut self, digest: &Digest, most: u64) -> Result<Vec<u8>, Error>;
}

/// The digest of what a reference names, and the layer that it leads to. `again` makes of a digest
/// what a person would type.
pub(crate) fn find(
    blobs: &mut dyn Blobs,
    at: &str,
    again: impl Fn(&Digest) -> String,
) -> Result<(Digest, Descriptor), Error> {
    let (bytes, digest) = blobs.first()?;
    let entries = match manifest::read(&bytes, at)? {
        Manifest::Component(layer) => return Ok((digest, layer)),
        Manifest::Index(entries) => entries,
    };
    let entry = manifest::choose(entries, at, again)?.descriptor;
    let bytes = sized(blobs.manifest(&entry.digest)?, entry.size, at)?;
    match manifest::read(&bytes, at)? {
        Manifest::Component(layer) => Ok((digest, layer)),
        Manifest::Index(_) => {
            Err(Error::new(format!("{at}: it is an index of indexes, and only one is read")))
        }
    }
}

/// The bytes of a layer.
pub(crate) fn layer(blobs: &mut dyn Blobs, at: &str, layer: &Descriptor) -> Result<Vec<u8>, Error> {
    sized(blobs.blob(&layer.digest, layer.size)?, layer.size, at)
}

/// Bytes that have to be as many as a manifest says.
pub(crate) fn sized(bytes: Vec<u8>, size: u64, at: &str) -> Result<Vec<u8>, Error> {
    if bytes.len() as u64 == size {
        return Ok(bytes);
    }
    let came = bytes.len();
    Err(Error::new(format!("{at}: {came} bytes came where its manifest says {size}")))
}
