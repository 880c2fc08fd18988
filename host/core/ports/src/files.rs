//! Files on a node, as a component asks for them, and the operator's files that may be put there.
use crate::{CallError, OnLost, Secret, Work, WorkKind};
use quorate_contract::{FileFacts, WriteOptions};

/// A call of the interface `files`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileCall {
    /// The file on the node, from the root.
    pub path: String,
    /// What is done with the file.
    pub operation: FileOperation,
}

/// What is done with a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileOperation {
    /// Tells the file's facts.
    Stat,
    /// Reads a file of at most so many bytes.
    Read(u64),
    /// Replaces the file with these bytes.
    Write(Secret, WriteOptions),
    /// Replaces the file with the operator's file that has this digest.
    Put(String, WriteOptions),
    /// Replaces the file with the node's file that has this path.
    Copy(String, WriteOptions),
    /// Removes the file, which must have this digest.
    Remove(String),
}

/// What a [`FileCall`] gives.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileAnswer {
    /// What lies at the path after the call, if anything does.
    pub facts: Option<FileFacts>,
    /// The bytes of a file that was read.
    pub content: Option<Secret>,
}

/// A file that the operator named in an argument of the kind `upload`.
pub trait UploadFile: Send + Sync {
    /// Bytes when the job was made.
    fn size(&self) -> u64;
    /// So many bytes from an offset on. The call may block.
    ///
    /// # Errors
    /// In words, with the file's name: the file can't be read, or has become shorter.
    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, String>;
}

impl FileCall {
    /// The action that stands for this call in a journal: a verb, the path, and words `NAME=VALUE`.
    /// `content` is the digest and the size of what a write or a put sends.
    pub fn work(&self, content: Option<(&str, u64)>) -> Work {
        let (verb, own, options) = match &self.operation {
            FileOperation::Stat => ("stat", None, None),
            FileOperation::Read(most) => ("read", Some(format!("most={most}")), None),
            FileOperation::Write(_, options) => ("write", None, Some(options)),
            FileOperation::Put(_, options) => ("put", None, Some(options)),
            FileOperation::Copy(from, options) => {
                ("copy", Some(format!("source={from}")), Some(options))
            }
            FileOperation::Remove(sha256) => ("remove", Some(format!("replaces={sha256}")), None),
        };
        let mut words = vec![verb.to_owned(), self.path.clone()];
        words.extend(own);
        if let Some((sha256, size)) = content {
            words.extend([format!("sha256={sha256}"), format!("size={size}")]);
        }
        if let Some(WriteOptions { replaces, mode, backup, dry_run, render: _ }) = options {
            for (name, value) in [("replaces", replaces), ("mode", mode), ("backup", backup)] {
                words.extend(value.iter().map(|value| format!("{name}={value}")));
            }
            words.extend(dry_run.then(|| "dry-run".to_owned()));
        }
        Work {
            kind: WorkKind::Files(words),
            stdin: Vec::new(),
            env: Vec::new(),
            timeout_ms: None,
            on_lost: OnLost::Again,
            internal: true,
        }
    }

    /// Looks at the call's paths, digests and options.
    ///
    /// # Errors
    /// [`CallError::Invalid`], with the first of them that makes no sense.
    pub fn check(&self) -> Result<(), CallError> {
        path(&self.path)?;
        let options = match &self.operation {
            FileOperation::Stat | FileOperation::Read(_) => return Ok(()),
            FileOperation::Remove(sha256) => return digest(sha256),
            FileOperation::Write(_, options) => options,
            FileOperation::Put(sha256, options) => digest(sha256).map(|()| options)?,
            FileOperation::Copy(source, options) => path(source).map(|()| options)?,
        };
        if options.render && !matches!(self.operation, FileOperation::Put(..)) {
            return Err(CallError::Invalid("only put can render a file".into()));
        }
        options.replaces.as_deref().map_or(Ok(()), digest)?;
        options.backup.as_deref().map_or(Ok(()), path)?;
        options.mode.as_deref().map_or(Ok(()), mode)
    }
}

fn path(text: &str) -> Result<(), CallError> {
    let fits = text.starts_with('/') && !text.contains(char::is_control);
    require(fits, text, "path from the root without control characters")
}

fn digest(text: &str) -> Result<(), CallError> {
    let fits = text.len() == 64 && text.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'));
    require(fits, text, "SHA-256 in lower-case hexadecimal")
}

fn mode(text: &str) -> Result<(), CallError> {
    let fits = matches!(text.len(), 3 | 4) && text.bytes().all(|c| matches!(c, b'0'..=b'7'));
    require(fits, text, "mode in octal, such as 644")
}

fn require(fits: bool, text: &str, what: &str) -> Result<(), CallError> {
    if fits { Ok(()) } else { Err(CallError::Invalid(format!("{text:?} is no {what}"))) }
}
