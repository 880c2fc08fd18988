//! Parses references to components in registries: `oci:ghcr.io/org/name:1.0.0`.
use crate::{OciDigest, RegistryError, error::sanitize};
use std::{fmt, net::IpAddr, str::FromStr};

/// The prefix of a reference.
pub(crate) const PREFIX: &str = "oci:";

/// The location of a component in a registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OciReference {
    /// The registry's host, with its port if one is named.
    pub(crate) host: String,
    /// The repository in the registry, such as `org/name`.
    pub(crate) repository: String,
    pub(crate) tag: Option<String>,
    /// If set, the tag is ignored.
    pub(crate) digest: Option<OciDigest>,
}

impl OciReference {
    /// Returns the same reference, pinned to this digest, whatever happens to its tag.
    pub fn pinned(&self, manifest: &OciDigest) -> Self {
        Self { digest: Some(manifest.clone()), ..self.clone() }
    }

    /// Returns the digest if there is one, and otherwise the tag.
    pub(crate) fn tag_or_digest(&self) -> &str {
        self.digest.as_ref().map(OciDigest::as_str).or(self.tag.as_deref()).unwrap_or_default()
    }

    /// Returns the host of the registry's API. Only Docker Hub's differs from its name.
    pub(crate) fn api_host(&self) -> &str {
        if self.host == "docker.io" { "registry-1.docker.io" } else { &self.host }
    }
}

impl fmt::Display for OciReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}/{}", self.host, self.repository)?;
        if let Some(tag) = &self.tag {
            write!(f, ":{tag}")?;
        }
        self.digest.as_ref().map_or(Ok(()), |digest| write!(f, "@{digest}"))
    }
}

impl FromStr for OciReference {
    type Err = RegistryError;

    fn from_str(text: &str) -> Result<Self, RegistryError> {
        let wrong = |why: &str| {
            RegistryError::new(format!("invalid registry reference {:?}: {why}", sanitize(text)))
                .hint("write it as oci:HOST/NAME:TAG, such as oci:ghcr.io/org/name:1.0.0")
        };
        let rest = text.strip_prefix(PREFIX).ok_or_else(|| wrong("it must begin with oci:"))?;
        if rest.starts_with("//") {
            return Err(wrong("remove the slashes after oci:"));
        }
        let (rest, digest) = match rest.split_once('@') {
            Some((rest, digest)) => (rest, Some(digest.parse()?)),
            None => (rest, None),
        };
        let (host, path) =
            rest.split_once('/').ok_or_else(|| wrong("the registry host is missing"))?;
        if !is_host(host) {
            return Err(wrong("it must begin with a registry host, such as ghcr.io"));
        }
        let (repository, tag) = match path.split_once(':') {
            Some((repository, tag)) => (repository, Some(tag)),
            None => (path, None),
        };
        if !is_repository(repository) {
            return Err(wrong(
                "the name may contain only a-z and 0-9, separated by dots, dashes, underscores or \
                 slashes",
            ));
        }
        match tag {
            Some(tag) if !is_tag(tag) => return Err(wrong("the tag is invalid")),
            None if digest.is_none() => return Err(wrong("it has neither a tag nor a digest")),
            _ => {}
        }
        let (host, repository) = (host.to_lowercase(), repository.to_owned());
        Ok(Self { host, repository, tag: tag.map(str::to_owned), digest })
    }
}

/// Returns `true` for a host that cannot be mistaken for the first part of a repository: it has a
/// dot or a port, or is `localhost`.
fn is_host(text: &str) -> bool {
    let (name, port) = split_port(text);
    let is_name = match name.strip_prefix('[') {
        Some(address) => address.strip_suffix(']').is_some_and(|ip| ip.parse::<IpAddr>().is_ok()),
        None => {
            let is_label = |label: &str| {
                !label.is_empty()
                    && !label.starts_with('-')
                    && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            };
            name.split('.').all(is_label)
        }
    };
    let is_port = port.is_none_or(|port| port.parse::<u16>().is_ok_and(|port| port > 0));
    is_name && is_port && (port.is_some() || name.contains(['.', '[']) || name == "localhost")
}

/// Splits `HOST:PORT`, `HOST` or `[ADDRESS]:PORT`.
fn split_port(text: &str) -> (&str, Option<&str>) {
    match text.rsplit_once(':') {
        Some((name, port)) if !port.contains(']') => (name, Some(port)),
        _ => (text, None),
    }
}

/// Returns `true` if `host`, with or without a port, is this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    let name = split_port(host).0;
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

/// Validates a repository name by the OCI distribution specification. A valid name cannot escape
/// its part of a URL.
fn is_repository(text: &str) -> bool {
    let is_part = |part: &str| {
        let is_edge = |byte: Option<&u8>| byte.is_some_and(|b| b.is_ascii_alphanumeric());
        let bytes = part.as_bytes();
        is_edge(bytes.first())
            && is_edge(bytes.last())
            && bytes.iter().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-'))
            && !["..", "___", "._", "_.", ".-", "-.", "_-", "-_"].iter().any(|no| part.contains(no))
    };
    text.len() <= 255 && text.split('/').all(is_part)
}

/// Validates a tag by the OCI distribution specification.
pub(crate) fn is_tag(text: &str) -> bool {
    let is_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    text.len() <= 128
        && text.bytes().next().is_some_and(is_word)
        && text.bytes().all(|byte| is_word(byte) || matches!(byte, b'.' | b'-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_survives_round_trip() {
        let digest = OciDigest::from_bytes(b"");
        for text in [
            "oci:ghcr.io/org/name:1.0.0",
            "oci:localhost/name:latest",
            "oci:[::1]:5000/a/b__c/d--e:x",
            "oci:registry:5000/name:1",
            &format!("oci:host:5000/name@{digest}"),
            &format!("oci:ghcr.io/org/name:1.0.0@{digest}"),
        ] {
            let read: OciReference = text.parse().unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(read.to_string(), text);
        }
        let read: OciReference = "oci:GHCR.io/org/name:V1".parse().unwrap();
        assert_eq!(read.pinned(&digest).to_string(), format!("oci:ghcr.io/org/name:V1@{digest}"));
        assert_eq!(read.pinned(&digest).tag_or_digest(), digest.as_str());
    }

    #[test]
    fn invalid_reference_names_its_problem() {
        for (text, why) in [
            ("ghcr.io/org/name:1", "must begin with oci:"),
            ("oci://ghcr.io/org/name:1", "remove the slashes"),
            ("oci:name:1", "host is missing"),
            ("oci:org/name:1", "a registry host"),
            ("oci:user@ghcr.io/name:1", "invalid digest"),
            ("oci:a.b:port/name:1", "a registry host"),
            ("oci:a.b:0/name:1", "a registry host"),
            ("oci:[x]:1/name:1", "a registry host"),
            ("oci:ghcr.io/org/name", "neither a tag nor a digest"),
            ("oci:ghcr.io/org/Name:1", "the name may contain"),
            ("oci:ghcr.io/org/../name:1", "the name may contain"),
            ("oci:ghcr.io/org//name:1", "the name may contain"),
            ("oci:ghcr.io/org/name?x:1", "the name may contain"),
            ("oci:ghcr.io/org/name:1/../../x", "the tag is invalid"),
            ("oci:ghcr.io/org/name:", "the tag is invalid"),
            ("oci:ghcr.io/org/name@sha256:12", "invalid digest"),
        ] {
            let error = text.parse::<OciReference>().unwrap_err();
            assert!(error.message.contains(why), "{text}: {error}");
        }
    }

    #[test]
    fn recognizes_loopback_hosts() {
        for local in ["localhost", "localhost:5000", "127.0.0.1:1", "127.9.9.9", "[::1]:5000"] {
            assert!(is_loopback(local), "{local}");
        }
        for remote in ["ghcr.io", "10.0.0.1:5000", "localhost.evil.com", "127.0.0.1.evil.com"] {
            assert!(!is_loopback(remote), "{remote}");
        }
    }
}
