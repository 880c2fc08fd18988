//! Pushes a component to a registry.
use crate::{
    OciDigest, OciReference, RegistryAccess, RegistryError, image_config,
    manifest::{self, IMAGE_MEDIA_TYPE, MAX_LAYER_BYTES},
    repository_client::{RegistryRequest, RepositoryClient, RepositoryScope},
};
use ureq::http::{Method, Uri};

/// Pushes a component under the tag of `to`, and returns the manifest's digest. An existing tag is
/// moved. `created` is an RFC 3339 time, and affects the digest. Blocks.
///
/// # Errors
/// The bytes are no component, `to` names a digest, or the registry is unreachable or refuses them.
pub fn push(
    component: &[u8],
    to: &OciReference,
    created: &str,
    access: &RegistryAccess,
) -> Result<OciDigest, RegistryError> {
    let (Some(tag), None) = (&to.tag, &to.digest) else {
        return Err(RegistryError::new(format!(
            "cannot push to {to}: the destination must have a tag and no digest"
        ))
        .hint(format!("use a tag, such as oci:{}/{}:1.0.0", to.host, to.repository)));
    };
    if component.len() as u64 > MAX_LAYER_BYTES {
        let max_mib = MAX_LAYER_BYTES >> 20;
        return Err(RegistryError::new(format!("the plugin is too large (limit {max_mib} MiB)")));
    }
    let config = image_config::build_config(component, created)?;
    let mut client = RepositoryClient::new(to, access, RepositoryScope::Push)?;
    for bytes in [component, &config] {
        upload(&mut client, bytes)?;
    }
    let image = manifest::render(&config, component);
    let url = client.http.url(&format!("manifests/{tag}"))?;
    let body = Some(image.as_slice());
    let response = client.send(&RegistryRequest {
        method: Method::PUT,
        url,
        media_types: IMAGE_MEDIA_TYPE,
        body,
    })?;
    if response.status() != 201 {
        Err(client.status_error(response))
    } else {
        Ok(OciDigest::from_bytes(&image))
    }
}

/// Uploads a blob, unless the registry has it.
fn upload(client: &mut RepositoryClient, bytes: &[u8]) -> Result<(), RegistryError> {
    let digest = OciDigest::from_bytes(bytes);
    let url = client.http.url(&format!("blobs/{digest}"))?;
    let known =
        client.send(&RegistryRequest { method: Method::HEAD, url, media_types: "", body: None })?;
    // A redirect points to the existing blob.
    if known.status().is_success() || known.status().is_redirection() {
        return Ok(());
    }
    let url = client.http.url("blobs/uploads/")?;
    let start_upload = RegistryRequest {
        method: Method::POST,
        url: url.clone(),
        media_types: "",
        body: Some(&[]),
    };
    let response = client.send(&start_upload)?;
    if response.status() != 202 {
        return Err(client.status_error(response));
    }
    let upload_url = client.redirect_target(&url, &response)?;
    let separator = if upload_url.query().is_some() { '&' } else { '?' };
    let url: Uri = format!("{upload_url}{separator}digest={digest}")
        .parse()
        .map_err(|_| client.http.error("the registry returned an invalid upload address"))?;
    let media_types = "application/octet-stream";
    let response = client.send(&RegistryRequest {
        method: Method::PUT,
        url,
        media_types,
        body: Some(bytes),
    })?;
    if response.status() != 201 { Err(client.status_error(response)) } else { Ok(()) }
}
