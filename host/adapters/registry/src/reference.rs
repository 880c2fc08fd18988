//! The name of something in a registry: `oci:ghcr.io/org/name:1.0.0`.
use crate::{Digest, Error, error::short};
use std::{fmt, net::IpAddr, str::FromStr};

/// What stands before such names.
pub(crate) const PREFIX: &str = "oci:";

/// Where a component is in a registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// With its port, where one is named.
    pub(crate) host: String,
    /// The repository in the registry, such as `org/name`.
    pub(crate) repository: String,
    pub(crate) tag: Option<String>,
    /// Where it is there, the tag decides nothing.
    pub(crate) digest: Option<Digest>,
}

impl Reference {
    /// The same, and no other than the one with this digest, whatever becomes of its tag.
    pub fn pinned(&self, manifest: &Digest) -> Self {
        Self { digest: Some(manifest.clone()), ..self.clone() }
    }

    /// What is asked for within the repository.
    pub(crate) fn wanted(&self) -> &str {
        self.digest.as_ref().map(Digest::as_str).or(self.tag.as_deref()).unwrap_or_default()
    }

    /// Where the registry answers. That of Docker is the only one with another name.
    pub(crate) fn api_host(&self) -> &str {
        if self.host == "docker.io" { "registry-1.docker.io" } else { &self.host }
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}/{}", self.host, self.repository)?;
        if let Some(tag) = &self.tag {
            write!(f, ":{tag}")?;
        }
        self.digest.as_ref().map_or(Ok(()), |digest| write!(f, "@{digest}"))
    }
}

impl FromStr for Reference {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let wrong = |why: &str| {
            Error::new(format!("{:?}: {why}", short(text)))
                .hint("one is written oci:HOST/NAME:TAG, such as oci:ghcr.io/org/name:1.0.0")
        };
        let rest = text.strip_prefix(PREFIX).ok_or_else(|| wrong("it doesn't begin with oci:"))?;
        if rest.starts_with("//") {
            return Err(wrong("there are no slashes behind oci:"));
        }
        let (rest, digest) = match rest.split_once('@') {
            Some((rest, digest)) => (rest, Some(digest.parse()?)),
            None => (rest, None),
        };
        let (host, path) = rest.split_once('/').ok_or_else(|| wrong("it names no registry"))?;
        if !is_host(host) {
            return Err(wrong("it doesn't begin with a registry's host, such as ghcr.io"));
        }
        let (repository, tag) = match path.split_once(':') {
            Some((repository, tag)) => (repository, Some(tag)),
            None => (path, None),
        };
        if !is_repository(repository) {
            return Err(wrong(
                "its name may have a-z, 0-9, and dots, dashes, underscores and slashes between",
            ));
        }
        match tag {
            Some(tag) if !is_tag(tag) => return Err(wrong("its tag is none")),
            None if digest.is_none() => return Err(wrong("it has neither a tag nor a digest")),
            _ => {}
        }
        let (host, repository) = (host.to_lowercase(), repository.to_owned());
        Ok(Self { host, repository, tag: tag.map(str::to_owned), digest })
    }
}

/// A host that can't be mistaken for the first part of a name: it has a dot or a port, or is
/// `localhost`.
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

/// Host and port of `HOST:PORT`, `HOST` or `[ADDRESS]:PORT`.
fn split_port(text: &str) -> (&str, Option<&str>) {
    match text.rsplit_once(':') {
        Some((name, port)) if !port.contains(']') => (name, Some(port)),
        _ => (text, None),
    }
}

/// Whether this host, with or without a port, is this machine.
pub(crate) fn is_here(host: &str) -> bool {
    let name = split_port(host).0;
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

/// As the specification of distribution has it; such a name can't leave its place in an address.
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

/// As the specification of distribution has it.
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
    fn references_are_read_and_written_alike() {
        let digest = Digest::of(b"");
        for text in [
            "oci:ghcr.io/org/name:1.0.0",
            "oci:localhost/name:latest",
            "oci:[::1]:5000/a/b__c/d--e:x",
            "oci:registry:5000/name:1",
            &format!("oci:host:5000/name@{digest}"),
            &format!("oci:ghcr.io/org/name:1.0.0@{digest}"),
        ] {
            let read: Reference = text.parse().unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(read.to_string(), text);
        }
        let read: Reference = "oci:GHCR.io/org/name:V1".parse().unwrap();
        assert_eq!(read.pinned(&digest).to_string(), format!("oci:ghcr.io/org/name:V1@{digest}"));
        assert_eq!(read.pinned(&digest).wanted(), digest.as_str());
    }

    #[test]
    fn what_is_no_reference_says_what_is_wrong_with_it() {
        for (text, why) in [
            ("ghcr.io/org/name:1", "doesn't begin with oci:"),
            ("oci://ghcr.io/org/name:1", "no slashes"),
            ("oci:name:1", "names no registry"),
            ("oci:org/name:1", "registry's host"),
            ("oci:user@ghcr.io/name:1", "no digest"),
            ("oci:a.b:port/name:1", "registry's host"),
            ("oci:a.b:0/name:1", "registry's host"),
            ("oci:[x]:1/name:1", "registry's host"),
            ("oci:ghcr.io/org/name", "neither a tag nor a digest"),
            ("oci:ghcr.io/org/Name:1", "its name may have"),
            ("oci:ghcr.io/org/../name:1", "its name may have"),
            ("oci:ghcr.io/org//name:1", "its name may have"),
            ("oci:ghcr.io/org/name?x:1", "its name may have"),
            ("oci:ghcr.io/org/name:1/../../x", "its tag is none"),
            ("oci:ghcr.io/org/name:", "its tag is none"),
            ("oci:ghcr.io/org/name@sha256:12", "no digest"),
        ] {
            let error = text.parse::<Reference>().unwrap_err();
            assert!(error.what.contains(why), "{text}: {error}");
        }
    }

    #[test]
    fn this_machine_is_known_by_its_loopback_names() {
        for here in ["localhost", "localhost:5000", "127.0.0.1:1", "127.9.9.9", "[::1]:5000"] {
            assert!(is_here(here), "{here}");
        }
        for there in ["ghcr.io", "10.0.0.1:5000", "localhost.evil.com", "127.0.0.1.evil.com"] {
            assert!(!is_here(there), "{there}");
        }
    }
}
