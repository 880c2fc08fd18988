//! Reads one script, parses its header, and wraps it in a component.
use crate::scripts::{
    ScriptError,
    header_typos::{cut_off_arguments, near_misses},
};
use quorate_bundle::{Bundle, Bundled};
use quorate_contract::Manifest;
use quorate_script_header::{Head, TEXT_BYTES, script_of, wrap};
use quorate_spec::remove_ungranted_roles;
use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

/// A script, and the command that it is.
#[derive(Clone, Debug, PartialEq)]
pub struct Script {
    /// The command's name: the file's name up to its first dot.
    pub name: String,
    /// The path at which it was found.
    pub path: PathBuf,
    /// The manifest from its header, or the reason why it cannot run. That becomes an error only if
    /// the script is used.
    pub manifest: Result<Manifest, ScriptError>,
    /// The script's text when its header was read.
    text: Vec<u8>,
    /// The header has roles that `manifest` lacks, because they need a grant.
    has_ignored_roles: bool,
}

impl Script {
    /// Reads any file as a script, without checking who may write to it. For files that the
    /// operator names explicitly.
    pub fn read(path: &Path) -> Self {
        Self::read_at(path, path)
    }

    /// Creates a bundled script. It has no file, so its path is its name.
    pub fn bundled(script: &Bundled) -> Self {
        let path = PathBuf::from(script.name);
        let manifest = manifest(script.name, &path, script.bytes());
        Self {
            name: script.name.to_owned(),
            path,
            manifest,
            text: script.bytes().to_vec(),
            has_ignored_roles: false,
        }
    }

    /// Reads the script that was found at `path`, which resolves to `file`.
    pub(crate) fn read_at(path: &Path, file: &Path) -> Self {
        let name = command_name(path);
        let (text, manifest) = match text(path, file) {
            Ok(text) => {
                let manifest = manifest(&name, path, &text);
                (text, manifest)
            }
            Err(error) => (Vec::new(), Err(error)),
        };
        Self { name, path: path.to_owned(), manifest, text, has_ignored_roles: false }
    }

    /// Removes the roles that only a plugin can be granted.
    pub(crate) fn without_grants(mut self) -> Self {
        self.has_ignored_roles = self.manifest.as_mut().is_ok_and(remove_ungranted_roles);
        self
    }

    /// Creates a script that cannot run because of `error`.
    pub(crate) fn unusable(path: &Path, error: ScriptError) -> Self {
        let name = command_name(path);
        Self {
            name,
            path: path.to_owned(),
            manifest: Err(error),
            text: Vec::new(),
            has_ignored_roles: false,
        }
    }

    /// Wraps the script in a self-contained component that runs it on nodes. Any host of the
    /// contract can run that component.
    ///
    /// # Errors
    /// The script cannot run.
    pub fn component(&self, bundle: &Bundle) -> Result<Vec<u8>, ScriptError> {
        self.manifest.as_ref().map_err(Clone::clone)?;
        wrap(bundle.script_runner.bytes(), &self.name, &self.text)
            .map_err(|problem| ScriptError::from_header(&self.path, problem))
    }

    /// Returns its text.
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// Lists the lines that look like directives and have no effect.
    pub fn warnings(&self) -> Vec<ScriptError> {
        let problems = near_misses(&self.text).into_iter();
        let what = "roles that need a grant, such as `only-reads`, are ignored in a script: remove \
                    them, or make a plugin with `quorate plugin wrap FILE`";
        let ignored = self.has_ignored_roles.then(|| ScriptError::new(&self.path, what));
        problems
            .map(|problem| ScriptError::from_header(&self.path, problem))
            .chain(ignored)
            .collect()
    }

    /// Returns `true` if both are the same script under the same name.
    pub(crate) fn is_copy_of(&self, other: &Self) -> bool {
        self.name == other.name && self.text == other.text && other.manifest.is_ok()
    }
}

/// Returns `true` if a component was built from a script.
pub fn is_wrapped_script(component: &[u8]) -> bool {
    script_of(component).is_some()
}

/// Returns the file's name without any suffix, as cstar does.
pub(crate) fn command_name(path: &Path) -> String {
    let name = path.file_name().map(OsStr::to_string_lossy).unwrap_or_default();
    name.split('.').next().unwrap_or_default().to_owned()
}

/// Reads a regular file; a pipe might never end.
fn text(path: &Path, file: &Path) -> Result<Vec<u8>, ScriptError> {
    let unreadable = |error| ScriptError::unreadable(path, &error);
    let metadata = fs::metadata(file).map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(ScriptError::new(path, "not a regular file"));
    }
    if metadata.len() > TEXT_BYTES as u64 {
        let what = format!(
            "the script is too large ({} bytes, limit {TEXT_BYTES}): let the script download \
             large data instead of embedding it",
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
            "invalid command name `{name}`: rename the file, using only letters, digits, - and _"
        );
        return Err(ScriptError::new(path, what));
    }
    if let Some(problem) = cut_off_arguments(text) {
        return Err(ScriptError::from_header(path, problem));
    }
    let head =
        Head::parse(name, text).map_err(|problem| ScriptError::from_header(path, problem))?;
    Ok(head.manifest)
}
