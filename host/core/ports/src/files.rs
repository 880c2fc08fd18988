//! File operations that a component requests on a node, and the operator's files for upload.
use crate::{ActionKind, ActionRequest, ActionSecrets, CallError, DirectoryLimits, OnLost, Secret};
use quorate_contract::{FileFacts, WriteOptions};

/// A call of the interface `files`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileCall {
    /// The absolute path of the file on the node.
    pub path: String,
    /// The operation on the file.
    pub operation: FileOperation,
    /// The directories in which all paths of the call must be.
    pub limits: DirectoryLimits,
    /// See [`ActionRequest::block`].
    pub block: Option<String>,
}

/// An operation on a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileOperation {
    /// Returns the file's facts.
    Stat,
    /// Reads a file of at most this many bytes.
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

/// The result of a [`FileCall`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileResponse {
    /// The file's facts after the call. `None` if nothing exists at the path.
    pub facts: Option<FileFacts>,
    /// The bytes of a file that was read.
    pub content: Option<Secret>,
}

/// A file that the operator named in an argument of the kind `upload`.
pub trait UploadFile: Send + Sync {
    /// Returns the size in bytes at the time the job was created.
    fn size(&self) -> u64;
    /// Reads `length` bytes from `offset`. May block.
    ///
    /// # Errors
    /// A message with the file's name, if the file cannot be read or has become shorter.
    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, String>;
}

impl FileCall {
    /// Creates a call that may reach any directory.
    pub fn new(path: String, operation: FileOperation) -> Self {
        Self { path, operation, limits: DirectoryLimits::default(), block: None }
    }

    /// Returns the action that represents this call in the journal: a verb, the path, and
    /// `NAME=VALUE` words. `content` is the digest and size of the data that a write or a put
    /// sends.
    pub fn to_work(&self, content: Option<(&str, u64)>) -> ActionRequest {
        let (verb, own, options) = match &self.operation {
            FileOperation::Stat => ("stat", None, None),
            FileOperation::Read(max_bytes) => ("read", Some(format!("most={max_bytes}")), None),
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
        words.extend(self.limits.words());
        ActionRequest {
            kind: ActionKind::Files(words),
            stdin: Vec::new(),
            env: Vec::new(),
            secrets: ActionSecrets::default(),
            timeout_ms: None,
            on_lost: OnLost::Again,
            internal: true,
            block: self.block.clone(),
        }
    }

    /// Validates the call's paths, digests and options.
    ///
    /// # Errors
    /// [`CallError::Invalid`] for the first invalid one.
    pub fn validate(&self) -> Result<(), CallError> {
        check_path(&self.path)?;
        let options = match &self.operation {
            FileOperation::Stat | FileOperation::Read(_) => return Ok(()),
            FileOperation::Remove(sha256) => return check_digest(sha256),
            FileOperation::Write(_, options) => options,
            FileOperation::Put(sha256, options) => check_digest(sha256).map(|()| options)?,
            FileOperation::Copy(source, options) => check_path(source).map(|()| options)?,
        };
        if options.render && !matches!(self.operation, FileOperation::Put(..)) {
            return Err(CallError::Invalid("only put can render a file".into()));
        }
        options.replaces.as_deref().map_or(Ok(()), check_digest)?;
        options.backup.as_deref().map_or(Ok(()), check_path)?;
        options.mode.as_deref().map_or(Ok(()), check_mode)
    }
}

/// Validates the path of a file on a node.
///
/// # Errors
/// [`CallError::Invalid`] if the path is relative or has a control character.
pub fn check_path(text: &str) -> Result<(), CallError> {
    let is_valid = text.starts_with('/') && !text.contains(char::is_control);
    require(is_valid, text, "an absolute path without control characters")
}

fn check_digest(text: &str) -> Result<(), CallError> {
    let is_valid = text.len() == 64 && text.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'));
    require(is_valid, text, "a SHA-256 in lower-case hexadecimal")
}

fn check_mode(text: &str) -> Result<(), CallError> {
    let is_valid = matches!(text.len(), 3 | 4) && text.bytes().all(|c| matches!(c, b'0'..=b'7'));
    require(is_valid, text, "an octal mode, such as 644")
}

fn require(is_valid: bool, text: &str, what: &str) -> Result<(), CallError> {
    if is_valid { Ok(()) } else { Err(CallError::Invalid(format!("{text:?} is not {what}"))) }
}
