//! Reads manifests and blobs from a registry.
use crate::{
    OciDigest, OciReference, RegistryAccess, RegistryError,
    component_layer::BlobSource,
    manifest::{IMAGE_MEDIA_TYPE, INDEX_MEDIA_TYPE, MAX_MANIFEST_BYTES},
    repository_client::{RepositoryClient, RepositoryScope},
};

/// The header in which a registry states a manifest's digest.
const DIGEST_HEADER: &str = "docker-content-digest";

/// The reader of one repository.
pub(crate) struct RegistryReader<'a>(RepositoryClient<'a>);

impl<'a> RegistryReader<'a> {
    pub(crate) fn new(
        reference: &'a OciReference,
        access: &'a RegistryAccess,
    ) -> Result<Self, RegistryError> {
        RepositoryClient::new(reference, access, RepositoryScope::Pull).map(Self)
    }

    /// Returns `bytes` if their digest is the expected one.
    fn check_digest(
        &self,
        bytes: Vec<u8>,
        actual: &OciDigest,
        expected: &OciDigest,
    ) -> Result<Vec<u8>, RegistryError> {
        if actual == expected {
            return Ok(bytes);
        }
        Err(self.0.http.error(&format!(
            "the registry sent the wrong data: its digest is {actual} instead of {expected}"
        )))
    }
}

impl BlobSource for RegistryReader<'_> {
    fn root_manifest(&mut self) -> Result<(Vec<u8>, OciDigest), RegistryError> {
        if let Some(digest) = &self.0.http.reference.digest {
            return Ok((self.manifest(digest)?, digest.clone()));
        }
        let path = format!("manifests/{}", self.0.http.reference.tag_or_digest());
        let response = self.0.get(&path, &format!("{IMAGE_MEDIA_TYPE}, {INDEX_MEDIA_TYPE}"))?;
        let declared = response
            .headers()
            .get(DIGEST_HEADER)
            .and_then(|value| value.to_str().ok()?.parse().ok());
        let (bytes, actual) = self.0.http.read_body(response, MAX_MANIFEST_BYTES)?;
        let bytes = self.check_digest(bytes, &actual, declared.as_ref().unwrap_or(&actual))?;
        Ok((bytes, actual))
    }

    fn manifest(&mut self, digest: &OciDigest) -> Result<Vec<u8>, RegistryError> {
        let response = self.0.get(
            &format!("manifests/{digest}"),
            &format!("{IMAGE_MEDIA_TYPE}, {INDEX_MEDIA_TYPE}"),
        )?;
        let (bytes, actual) = self.0.http.read_body(response, MAX_MANIFEST_BYTES)?;
        self.check_digest(bytes, &actual, digest)
    }

    fn blob(&mut self, digest: &OciDigest, max_bytes: u64) -> Result<Vec<u8>, RegistryError> {
        let response = self.0.get(&format!("blobs/{digest}"), "")?;
        let (bytes, actual) = self.0.http.read_body(response, max_bytes)?;
        self.check_digest(bytes, &actual, digest)
    }
}
