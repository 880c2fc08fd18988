//! Supplies the content of files as the standard input of actions. The content is never journalled.
use data_encoding::HEXLOWER;
use quorate_ports::{CallError, Secret, UploadFile};
use sha2::{Digest, Sha256};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::{Semaphore, SemaphorePermit};

/// The bytes of an upload that one action carries, in whole MiB. An interrupted run can be replayed
/// only with the same value.
pub(crate) const CHUNK_BYTES: u64 = 4 << 20;

/// The most bytes of uploads in flight at a time, to all nodes together.
const MAX_IN_FLIGHT_BYTES: usize = 128 << 20;

/// The size of the largest template. Each node's run holds its own rendered text.
const MAX_TEMPLATE_BYTES: u64 = 1 << 20;

/// The files that the operator named: `put` sends no others.
#[derive(Clone)]
pub struct Uploads {
    files: BTreeMap<String, Arc<dyn UploadFile>>,
    budget: Arc<Semaphore>,
}

impl Default for Uploads {
    fn default() -> Self {
        Self { files: BTreeMap::new(), budget: Arc::new(Semaphore::new(MAX_IN_FLIGHT_BYTES)) }
    }
}

/// Standard input of an action that is not journalled.
pub(crate) enum Payload {
    /// Bytes that the run holds anyway.
    Bytes(Secret),
    /// The chunk of an upload that starts at this offset. It is read when it is sent.
    Chunk(Arc<dyn UploadFile>, u64),
}

impl Uploads {
    /// Adds a file that has this SHA-256.
    pub fn add(&mut self, sha256: String, file: Arc<dyn UploadFile>) {
        self.files.insert(sha256, file);
    }

    /// Returns the file with this SHA-256.
    ///
    /// # Errors
    /// [`CallError::Denied`]: the operator named no such file.
    pub fn by_digest(&self, sha256: &str) -> Result<Arc<dyn UploadFile>, CallError> {
        let denied = || {
            CallError::Denied(format!(
                "no file with SHA-256 {sha256} was given on the command line"
            ))
        };
        self.files.get(sha256).cloned().ok_or_else(denied)
    }

    /// Loads a payload into `input`, once the budget has room for it. The caller must keep the
    /// permit for as long as the input.
    pub(crate) async fn load(
        &self,
        payload: Option<&Payload>,
        input: &mut Vec<u8>,
    ) -> Result<Option<SemaphorePermit<'_>>, String> {
        let mut permit = None;
        match payload {
            None => {}
            Some(Payload::Bytes(bytes)) => *input = bytes.expose().to_vec(),
            Some(Payload::Chunk(file, offset)) => {
                let length = CHUNK_BYTES.min(file.size() - offset);
                permit = self.budget.acquire_many(length as u32).await.ok();
                *input = read(file.clone(), *offset, length).await?;
            }
        }
        Ok(permit)
    }

    /// Returns the file with this digest, with a node's value in place of each `{{NAME}}`.
    pub(crate) async fn render_template(
        &self,
        digest: &str,
        variables: &[(String, String)],
    ) -> Result<Secret, CallError> {
        let error = |code: &str, message| CallError::Other { code: code.into(), message };
        let file = self.by_digest(digest)?;
        let size = file.size();
        if size > MAX_TEMPLATE_BYTES {
            let why = format!("the template has {size} bytes, more than {MAX_TEMPLATE_BYTES}");
            return Err(error("too-large", why));
        }
        let bytes = read(file, 0, size).await.map_err(|why| error("file", why))?;
        if sha256(&bytes) != digest {
            return Err(error("file", "the template has changed since the job was created".into()));
        }
        render(&bytes, variables).map(Secret::new).map_err(CallError::Invalid)
    }
}

async fn read(file: Arc<dyn UploadFile>, offset: u64, length: u64) -> Result<Vec<u8>, String> {
    let read = tokio::task::spawn_blocking(move || file.read(offset, length as usize));
    read.await.map_err(|error| error.to_string())?
}

/// Returns the SHA-256 in lower-case hexadecimal.
pub(crate) fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

/// Replaces each `{{NAME}}`. Braces around anything else stay, and so do braces within a value.
fn render(template: &[u8], variables: &[(String, String)]) -> Result<String, String> {
    let mut rest = std::str::from_utf8(template).map_err(|_| "the template isn't UTF-8")?;
    let mut text = String::with_capacity(rest.len());
    while let Some(at) = rest.find("{{") {
        let Some((name, after)) = placeholder(&rest[at + 2..]) else {
            text.push_str(&rest[..=at]);
            rest = &rest[at + 1..];
            continue;
        };
        let (_, value) = variables.iter().rfind(|(known, _)| known == name).ok_or_else(|| {
            format!("the template uses {name}, which --hosts-variables does not set for this node")
        })?;
        text.extend([&rest[..at], value]);
        rest = after;
    }
    Ok(text + rest)
}

/// Splits a text that starts with `NAME}}` into the name and the text after the braces.
fn placeholder(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start_matches(' ');
    let (name, rest) = text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?);
    let after = rest.trim_start_matches(' ').strip_prefix("}}")?;
    name.starts_with(|c: char| !c.is_ascii_digit()).then_some((name, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn render_replaces_names_once_and_keeps_other_braces() {
        let variables = [("A".to_owned(), "{{B}}".to_owned()), ("b_1".into(), "é".into())];
        let text = render(b"{{A}} {{{ b_1 }}} {{}} {{1}} {{a: b}} {{A", &variables);
        assert_eq!(text.unwrap(), "{{B}} {é} {{}} {{1}} {{a: b}} {{A");
        assert!(render(b"{{B}}", &variables).unwrap_err().contains("uses B,"));
    }

    struct Zeros;

    impl UploadFile for Zeros {
        fn size(&self) -> u64 {
            100 << 20
        }

        fn read(&self, _: u64, length: usize) -> Result<Vec<u8>, String> {
            Ok(vec![0; length])
        }
    }

    #[tokio::test(start_paused = true)]
    async fn chunk_is_read_only_when_budget_allows() {
        let (uploads, part) = (Uploads::default(), Payload::Chunk(Arc::new(Zeros), 0));
        let (mut input, mut held) = (Vec::new(), Vec::new());
        for _ in 0..MAX_IN_FLIGHT_BYTES / CHUNK_BYTES as usize {
            held.push(uploads.load(Some(&part), &mut Vec::new()).await.unwrap());
        }
        let hour = std::time::Duration::from_secs(3600);
        assert!(tokio::time::timeout(hour, uploads.load(Some(&part), &mut input)).await.is_err());
        assert!(input.is_empty());
        held.pop();
        held.push(uploads.load(Some(&part), &mut input).await.unwrap());
        assert_eq!(input.len() as u64, CHUNK_BYTES);
    }
}
