//! The in-memory files of a simulated node. Every file can be replaced, and none is a link.
use data_encoding::HEXLOWER;
use quorate_contract::{FileFacts, WriteOptions};
use quorate_ports::{CallError, FileCall, FileOperation, FileResponse, Secret};
use quorate_runner::Uploads;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

#[derive(Clone)]
struct SimulatedFile {
    bytes: Secret,
    mode: String,
}

impl SimulatedFile {
    fn facts(&self, path: &str) -> FileFacts {
        FileFacts {
            path: path.into(),
            sha256: Some(self.sha256()),
            size: self.bytes.expose().len() as u64,
            mode: self.mode.clone(),
            modified_ms: 0,
            replaceable: true,
        }
    }

    fn sha256(&self) -> String {
        HEXLOWER.encode(&Sha256::digest(self.bytes.expose()))
    }
}

/// Files by path, and the operator's files that may be put among them.
pub(super) struct SimulatedDisk {
    files: BTreeMap<String, SimulatedFile>,
    uploads: Uploads,
}

fn call_error(code: &str, message: String) -> CallError {
    CallError::Other { code: code.into(), message }
}

impl SimulatedDisk {
    pub(super) fn new(given: &[(String, Vec<u8>)], uploads: Uploads) -> Self {
        let file = |bytes: &[u8]| SimulatedFile { bytes: Secret::new(bytes), mode: "644".into() };
        let files = given.iter().map(|(path, bytes)| (path.clone(), file(bytes))).collect();
        Self { files, uploads }
    }

    /// Creates an empty file unless the path has one.
    pub(super) fn touch(&mut self, path: &str) {
        let empty = SimulatedFile { bytes: Secret::new(""), mode: "644".into() };
        self.files.entry(path.into()).or_insert(empty);
    }

    /// Answers a file call as a node would. A simulated node has no variables, so a template stays
    /// as it is.
    pub(super) fn answer(&mut self, call: &FileCall) -> Result<FileResponse, CallError> {
        let path = call.path.as_str();
        let private = |bytes| SimulatedFile { bytes, mode: "600".into() };
        let mut content = None;
        let facts = match &call.operation {
            FileOperation::Stat => self.stat(path),
            FileOperation::Read(max_bytes) => {
                let file = self.get(path)?;
                if file.bytes.expose().len() as u64 > *max_bytes {
                    return Err(call_error(
                        "too-large",
                        format!("{path} has more than {max_bytes} bytes"),
                    ));
                }
                content = Some(file.bytes.clone());
                Some(file.facts(path))
            }
            FileOperation::Write(bytes, options) => {
                Some(self.write(path, private(bytes.clone()), options)?)
            }
            FileOperation::Put(sha256, options) => {
                let file = self.uploads.by_digest(sha256)?;
                let bytes =
                    file.read(0, file.size() as usize).map_err(|why| call_error("file", why))?;
                Some(self.write(path, private(Secret::new(bytes)), options)?)
            }
            FileOperation::Copy(source, options) => {
                Some(self.write(path, self.get(source)?, options)?)
            }
            FileOperation::Remove(sha256) => {
                if self.files.get(path).is_some_and(|file| file.sha256() != *sha256) {
                    return Err(changed_error(path));
                }
                self.files.remove(path);
                None
            }
        };
        Ok(FileResponse { facts, content })
    }

    fn get(&self, path: &str) -> Result<SimulatedFile, CallError> {
        let absent = || call_error("absent", format!("there is no file {path}"));
        self.files.get(path).cloned().ok_or_else(absent)
    }

    fn stat(&self, path: &str) -> Option<FileFacts> {
        let below = format!("{}/", path.trim_end_matches('/'));
        if self.files.keys().any(|known| known.starts_with(&below)) {
            return Some(FileFacts { path: path.into(), mode: "755".into(), ..Default::default() });
        }
        self.files.get(path).map(|file| file.facts(path))
    }

    fn write(
        &mut self,
        path: &str,
        new: SimulatedFile,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError> {
        let old = self.files.get(path).cloned();
        let mode = options.mode.as_ref().unwrap_or(&old.as_ref().unwrap_or(&new).mode).clone();
        let new = SimulatedFile { mode, ..new };
        let differs = old.as_ref().is_none_or(|old| old.bytes != new.bytes);
        if differs && old.as_ref().map(SimulatedFile::sha256) != options.replaces {
            return Err(changed_error(path));
        }
        let backup = options.backup.clone().zip(old).filter(|_| differs);
        if let Some((backup, old)) = &backup
            && self.files.get(backup).is_some_and(|there| there.bytes != old.bytes)
        {
            let why = format!("the backup {backup} is there already, with other content");
            return Err(call_error("file", why));
        }
        let facts = new.facts(path);
        if !options.dry_run {
            self.files.extend(backup);
            self.files.insert(path.into(), new);
        }
        Ok(facts)
    }
}

fn changed_error(path: &str) -> CallError {
    call_error("changed", format!("{path} isn't the file that was expected"))
}
