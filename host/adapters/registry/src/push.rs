//! Writing to a registry.
use crate::{
    Access, Digest, Error, Reference, component,
    manifest::{self, IMAGE, LONGEST_LAYER},
    wire::{Asked, Right, Wire},
};
use ureq::http::{Method, Uri};

/// Puts a component into a registry, under the tag that `to` names; a tag that is there already
/// then stands for this component. `created` is a time as RFC 3339 has it, and part of what gets a
/// digest. Blocks. Gives the manifest's digest.
///
/// # Errors
/// These bytes are no component, `to` names a digest, or the registry can't be reached or refuses
/// them.
pub fn push(
    component: &[u8],
    to: &Reference,
    created: &str,
    access: &Access,
) -> Result<Digest, Error> {
    let (Some(tag), None) = (&to.tag, &to.digest) else {
        return Err(Error::new(format!("{to}: what is new has no digest before it is there"))
            .hint(format!("name a tag, such as oci:{}/{}:1.0.0", to.host, to.repository)));
    };
    if component.len() as u64 > LONGEST_LAYER {
        let most = LONGEST_LAYER >> 20;
        return Err(Error::new(format!("the component is too large: the most is {most} MiB")));
    }
    let config = component::configuration(component, created)?;
    let mut wire = Wire::new(to, access, Right::Push)?;
    for bytes in [component, &config] {
        upload(&mut wire, bytes)?;
    }
    let image = manifest::write(&config, component);
    let url = wire.http.url(&format!("manifests/{tag}"))?;
    let body = Some(image.as_slice());
    let answer = wire.send(&Asked { method: Method::PUT, url, kinds: IMAGE, body })?;
    if answer.status() != 201 { Err(wire.refused(answer)) } else { Ok(Digest::of(&image)) }
}

/// Sends some bytes, unless the registry has them.
fn upload(wire: &mut Wire, bytes: &[u8]) -> Result<(), Error> {
    let digest = Digest::of(bytes);
    let url = wire.http.url(&format!("blobs/{digest}"))?;
    let known = wire.send(&Asked { method: Method::HEAD, url, kinds: "", body: None })?;
    // It may lead to where they are.
    if known.status().is_success() || known.status().is_redirection() {
        return Ok(());
    }
    let url = wire.http.url("blobs/uploads/")?;
    let begun = Asked { method: Method::POST, url: url.clone(), kinds: "", body: Some(&[]) };
    let answer = wire.send(&begun)?;
    if answer.status() != 202 {
        return Err(wire.refused(answer));
    }
    let place = wire.led(&url, &answer)?;
    let joint = if place.query().is_some() { '&' } else { '?' };
    let url: Uri = format!("{place}{joint}digest={digest}")
        .parse()
        .map_err(|_| wire.http.error("the registry names no place for an upload"))?;
    let kinds = "application/octet-stream";
    let answer = wire.send(&Asked { method: Method::PUT, url, kinds, body: Some(bytes) })?;
    if answer.status() != 201 { Err(wire.refused(answer)) } else { Ok(()) }
}
