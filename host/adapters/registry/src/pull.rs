//! Reading from a registry.
use crate::{
    Access, Digest, Error, Reference,
    blobs::Blobs,
    manifest::{IMAGE, INDEX, LONGEST_MANIFEST},
    wire::{Right, Wire},
};

/// The header in which a registry says a manifest's digest.
const SAID: &str = "docker-content-digest";

/// A repository that is read from.
pub(crate) struct Pull<'a>(Wire<'a>);

impl<'a> Pull<'a> {
    pub(crate) fn new(reference: &'a Reference, access: &'a Access) -> Result<Self, Error> {
        Wire::new(reference, access, Right::Pull).map(Self)
    }

    /// Has bytes be what they were asked for as.
    fn verified(&self, bytes: Vec<u8>, found: &Digest, wanted: &Digest) -> Result<Vec<u8>, Error> {
        if found == wanted {
            return Ok(bytes);
        }
        Err(self.0.http.error(&format!(
            "what came isn't what was asked for: its digest is {found} instead of {wanted}"
        )))
    }
}

impl Blobs for Pull<'_> {
    fn first(&mut self) -> Result<(Vec<u8>, Digest), Error> {
        if let Some(digest) = &self.0.http.reference.digest {
            return Ok((self.manifest(digest)?, digest.clone()));
        }
        let path = format!("manifests/{}", self.0.http.reference.wanted());
        let answer = self.0.get(&path, &format!("{IMAGE}, {INDEX}"))?;
        let said = answer.headers().get(SAID).and_then(|value| value.to_str().ok()?.parse().ok());
        let (bytes, found) = self.0.http.body(answer, LONGEST_MANIFEST)?;
        let bytes = self.verified(bytes, &found, said.as_ref().unwrap_or(&found))?;
        Ok((bytes, found))
    }

    fn manifest(&mut self, digest: &Digest) -> Result<Vec<u8>, Error> {
        let answer = self.0.get(&format!("manifests/{digest}"), &format!("{IMAGE}, {INDEX}"))?;
        let (bytes, found) = self.0.http.body(answer, LONGEST_MANIFEST)?;
        self.verified(bytes, &found, digest)
    }

    fn blob(&mut self, digest: &Digest, most: u64) -> Result<Vec<u8>, Error> {
        let answer = self.0.get(&format!("blobs/{digest}"), "")?;
        let (bytes, found) = self.0.http.body(answer, most)?;
        self.verified(bytes, &found, digest)
    }
}
