//! Arguments of the kind `upload`, typed as `LOCAL` or `LOCAL:REST`. A job stores each file's path
//! and digest, and every process that runs the job opens the file again.
use crate::EngineError;
use data_encoding::HEXLOWER;
use quorate_contract::{Argument, ArgumentKind, Manifest, Upload};
use quorate_ports::UploadFile;
use quorate_runner::Uploads;
use quorate_spec::{ArgumentValue, Spec};
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read},
    os::unix::fs::FileExt,
    path::{self, Path},
    sync::Arc,
};

/// A file that stays open, so that moving or removing it does not affect a running job.
struct OpenUpload {
    path: String,
    file: File,
    size: u64,
    sha256: String,
}

impl OpenUpload {
    fn new(path: &str) -> Result<Self, String> {
        let open = || -> io::Result<Self> {
            // A pipe can't be read once for each node, and opening one may wait for ever.
            if !fs::metadata(path)?.is_file() {
                return Err(io::Error::other("not a regular file"));
            }
            let (mut file, mut hash) = (File::open(path)?, Sha256::new());
            let (mut block, mut size) = (vec![0; 1 << 20], 0);
            while let length @ 1.. = file.read(&mut block)? {
                hash.update(&block[..length]);
                size += length as u64;
            }
            Ok(Self { path: path.into(), file, size, sha256: HEXLOWER.encode(&hash.finalize()) })
        };
        open().map_err(|error| format!("cannot read {path}: {error}"))
    }
}

impl UploadFile for OpenUpload {
    fn size(&self) -> u64 {
        self.size
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, String> {
        let mut bytes = vec![0; length];
        match self.file.read_exact_at(&mut bytes, offset) {
            Ok(()) => Ok(bytes),
            Err(error) => {
                Err(format!("cannot read the original content of {}: {error}", self.path))
            }
        }
    }
}

/// A placeholder for a file that is missing or has changed.
struct MissingUpload {
    size: u64,
    why: String,
}

impl UploadFile for MissingUpload {
    fn size(&self) -> u64 {
        self.size
    }

    fn read(&self, _: u64, _: usize) -> Result<Vec<u8>, String> {
        Err(self.why.clone())
    }
}

fn split_local_path(text: &str) -> (&str, Option<&str>) {
    text.split_once(':').map_or((text, None), |(local, rest)| (local, Some(rest)))
}

fn upload_arguments(manifest: &Manifest) -> impl Iterator<Item = &Argument> {
    manifest.arguments.iter().filter(|argument| argument.kind == ArgumentKind::Upload)
}

/// Returns the description of a file that the component gets: name, digest, size and `REST`.
///
/// # Errors
/// The file cannot be read.
pub(crate) fn argument_value(text: &str) -> Result<Value, String> {
    let (local, rest) = split_local_path(text);
    let OpenUpload { size, sha256, .. } = OpenUpload::new(local)?;
    let name = Path::new(local).file_name().unwrap_or_default().to_string_lossy().into_owned();
    let upload = Upload { name, sha256, size, rest: rest.map(str::to_owned) };
    serde_json::to_value(upload).map_err(|error| error.to_string())
}

/// Makes each local path absolute, so that the job can continue from any directory.
///
/// # Errors
/// The working directory is gone, or its path cannot stand in `LOCAL:REST`.
pub(crate) fn make_absolute(manifest: &Manifest, spec: &mut Spec) -> Result<(), EngineError> {
    for argument in upload_arguments(manifest) {
        let texts = match spec.arguments.get_mut(&argument.name) {
            Some(ArgumentValue::Texts(texts)) => texts,
            _ if argument.trailing => &mut spec.words,
            _ => continue,
        };
        for text in texts {
            let local = split_local_path(text).0;
            let wrong = |why: &str| {
                EngineError::usage(format!("--{}: {local}: {why}", argument.name))
                    .for_argument(&argument.name)
            };
            let whole = path::absolute(local).map_err(|error| wrong(&error.to_string()))?;
            let Some(whole) = whole.to_str().filter(|whole| !whole.contains(':')) else {
                return Err(wrong(
                    "the path of the working directory contains a colon or is not valid UTF-8",
                ));
            };
            *text = format!("{whole}{}", &text[local.len()..]);
        }
    }
    Ok(())
}

/// Opens the files that a spec names. `values` are the arguments as the component gets them.
///
/// # Errors
/// A file cannot be read, or its digest differs from that in `values`.
pub(crate) fn open(
    manifest: &Manifest,
    spec: &Spec,
    values: &BTreeMap<String, Value>,
) -> Result<Uploads, EngineError> {
    let (uploads, first_error) = reopen(manifest, spec, values);
    first_error.map_or(Ok(uploads), Err)
}

/// Opens the files of a continued job. Also returns the error of the first unusable file. An
/// interrupted run can be replayed without such a file, and fails only if it sends the file.
pub(crate) fn reopen(
    manifest: &Manifest,
    spec: &Spec,
    values: &BTreeMap<String, Value>,
) -> (Uploads, Option<EngineError>) {
    let (mut uploads, mut first_error) = (Uploads::default(), None);
    for argument in upload_arguments(manifest) {
        let texts = match spec.arguments.get(&argument.name) {
            Some(ArgumentValue::Texts(texts)) => texts,
            _ if argument.trailing => &spec.words,
            _ => continue,
        };
        let Some(value) = values.get(&argument.name) else { continue };
        let value = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        for (text, value) in texts.iter().zip(value) {
            let (local, sha256) =
                (split_local_path(text).0, value["sha256"].as_str().unwrap_or_default());
            let file = OpenUpload::new(local).and_then(|file| match file.sha256 == sha256 {
                true => Ok(file),
                false => Err(format!("{local} has changed since the job was created")),
            });
            let file: Arc<dyn UploadFile> = match file {
                Ok(file) => Arc::new(file),
                Err(why) => {
                    first_error.get_or_insert(
                        EngineError::usage(format!("--{}: {why}", argument.name))
                            .for_argument(&argument.name)
                            .hint(format!(
                                "put the original file (SHA-256 {sha256}) back at this path"
                            )),
                    );
                    Arc::new(MissingUpload {
                        size: value["size"].as_u64().unwrap_or_default(),
                        why,
                    })
                }
            };
            uploads.add(sha256.into(), file);
        }
    }
    (uploads, first_error)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use serde_json::json;

    const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

    fn upload_spec(text: &str) -> (Manifest, Spec) {
        let manifest = json!({
            "name": "x", "version": "1", "summary": "x", "impact": "none",
            "arguments": [{"name": "put", "kind": "upload", "help": "x"}],
        });
        let mut spec = Spec::new("x", quorate_spec::Targets::default());
        spec.arguments.insert("put".into(), ArgumentValue::Texts(vec![text.into()]));
        (serde_json::from_value(manifest).unwrap(), spec)
    }

    #[test]
    fn continued_job_requires_unchanged_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.jar");
        fs::write(&path, "abc").unwrap();
        let text = format!("{}:/lib/a:b", path.display());
        let (manifest, spec) = upload_spec(&text);
        let value = argument_value(&text).unwrap();
        assert_eq!(value, json!({"name": "a.jar", "sha256": ABC, "size": 3, "rest": "/lib/a:b"}));
        let values = BTreeMap::from([("put".to_owned(), value)]);
        let running = open(&manifest, &spec, &values).unwrap();
        fs::remove_file(&path).unwrap();
        assert!(open(&manifest, &spec, &values).err().unwrap().message.contains("No such file"));
        fs::write(&path, "abd").unwrap();
        assert!(open(&manifest, &spec, &values).err().unwrap().message.contains("has changed"));
        assert_eq!(running.by_digest(ABC).unwrap().read(1, 2).unwrap(), b"bc");
    }

    #[test]
    fn only_the_local_path_is_made_absolute() {
        let (manifest, mut spec) = upload_spec("a.jar:lib//./a");
        make_absolute(&manifest, &mut spec).unwrap();
        let here = std::env::current_dir().unwrap();
        assert_eq!(spec, upload_spec(&format!("{}/a.jar:lib//./a", here.display())).1);
    }
}
