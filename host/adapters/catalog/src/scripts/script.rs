//! A file that is a command.
use crate::scripts::{ScriptError, near_misses::near_misses};
use quorate_bundled::Bundled;
use quorate_contract::Manifest;
use quorate_script_header::{Head, TEXT_BYTES, script_of, wrap};
use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

/// A script, and the command that it is.
#[derive(Clone, Debug, PartialEq)]
pub struct Script {
    /// The name of the command: that of the file, up to its first dot.
    pub name: String,
    /// Where it was found.
    pub path: PathBuf,
    /// What its head says; else why it can't be run, which is an error only for who wants it run.
    pub manifest: Result<Manifest, ScriptError>,
    /// The script as it was when its head was read.
    text: Vec<u8>,
}

impl Script {
    /// Reads any file as a script, whoever may write to it: for who names a file, and looks at it.
    pub fn read(path: &Path) -> Self {
        Self::read_at(path, path)
    }

    /// A script that comes with quorate. It lies in no file, and its path is its name.
    pub fn bundled(script: &Bundled) -> Self {
        let path = PathBuf::from(script.name);
        let manifest = manifest(script.name, &path, script.bytes);
        Self { name: script.name.to_owned(), path, manifest, text: script.bytes.to_vec() }
    }

    /// Reads the script that was found at `path`, and lies at `file`.
    pub(crate) fn read_at(path: &Path, file: &Path) -> Self {
        let name = command_name(path);
        let (text, manifest) = match text(path, file) {
            Ok(text) => {
                let manifest = manifest(&name, path, &text);
                (text, manifest)
            }
            Err(error) => (Vec::new(), Err(error)),
        };
        Self { name, path: path.to_owned(), manifest, text }
    }

    /// One that can't be run.
    pub(crate) fn refused(path: &Path, error: ScriptError) -> Self {
        let name = command_name(path);
        Self { name, path: path.to_owned(), manifest: Err(error), text: Vec::new() }
    }

    /// The component that runs it on nodes, with the script in it: it needs the file no more, and
    /// any host of the contract can run it.
    ///
    /// # Errors
    /// It can't be run.
    pub fn component(&self) -> Result<Vec<u8>, ScriptError> {
        self.manifest.as_ref().map_err(Clone::clone)?;
        wrap(quorate_bundled::script(), &self.name, &self.text)
            .map_err(|problem| ScriptError::of_head(&self.path, problem))
    }

    /// Lists the lines that look like directives and have no effect.
    pub fn warnings(&self) -> Vec<ScriptError> {
        let problems = near_misses(&self.text).into_iter();
        problems.map(|problem| ScriptError::of_head(&self.path, problem)).collect()
    }

    /// Whether both are the same script under the same name.
    pub(crate) fn is_copy_of(&self, other: &Self) -> bool {
        self.name == other.name && self.text == other.text && other.manifest.is_ok()
    }
}

/// Whether a component was made of a script.
pub fn is_script(component: &[u8]) -> bool {
    script_of(component).is_some()
}

/// The name of the file without all that looks like a suffix, as cstar has it.
pub(crate) fn command_name(path: &Path) -> String {
    let name = path.file_name().map(OsStr::to_string_lossy).unwrap_or_default();
    name.split('.').next().unwrap_or_default().to_owned()
}

/// Reads a regular file: the end of a pipe may never come.
fn text(path: &Path, file: &Path) -> Result<Vec<u8>, ScriptError> {
    let unreadable = |error| ScriptError::unreadable(path, &error);
    let metadata = fs::metadata(file).map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(ScriptError::new(path, "it is no regular file"));
    }
    if metadata.len() > TEXT_BYTES as u64 {
        let what = format!(
            "it has {} bytes, and a script may have {TEXT_BYTES}: have it fetch what it needs",
            metadata.len()
        );
        return Err(ScriptError::new(path, what));
    }
    fs::read(file).map_err(unreadable)
}

fn manifest(name: &str, path: &Path, text: &[u8]) -> Result<Manifest, ScriptError> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let is_name = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(is_allowed)
        && !name.ends_with('-')
        && name.len() <= 64;
    if !is_name {
        let what = format!(
            "`{name}` can't be the name of a command: rename the file, with letters, digits, - and _"
        );
        return Err(ScriptError::new(path, what));
    }
    let head = Head::parse(name, text).map_err(|problem| ScriptError::of_head(path, problem))?;
    Ok(head.manifest)
}
