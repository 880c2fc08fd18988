//! Reads a node's configuration files, and names the file in a refusal.
use quorate_confedit::{Refusal, Yaml};
use quorate_sdk::{Failure, FileFacts, Files};

pub(crate) const MAX_TEXT_BYTES: u64 = 1 << 20;

pub(crate) fn read_yaml(host: &impl Files, path: &str) -> Result<(Yaml, FileFacts), Failure> {
    let content = host.read(path, MAX_TEXT_BYTES)?;
    let text = String::from_utf8(content.bytes)
        .map_err(|_| Failure::new("refused", format!("{path} isn't UTF-8")))?;
    Ok((Yaml::parse(&text).map_err(|refusal| refused(path, &refusal))?, content.facts))
}

pub(crate) fn refused(path: &str, refusal: &Refusal) -> Failure {
    Failure::new("refused", refusal.to_string()).because(path)
}
