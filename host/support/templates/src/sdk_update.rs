//! Compares a project's copy of the SDK with the embedded one, and updates it.
//!
//! Only files of the old or the new SDK, and an unedited build script, are touched. The lock file
//! is replaced last, so after an interruption each file has either its locked or its new content,
//! and the next update completes the work.
use crate::{
    embedded::{SDK_VERSION, files_in, sdk_files},
    go_module, project_io,
    sdk_error::SdkError,
    sdk_lock::{self, SDK_LOCK, SdkLock, digest, unix_text},
};
use semver::Version;
use std::path::{Path, PathBuf};

/// A file that every version of each language's SDK has.
const MARKER_FILES: [(&str, &str); 4] = [
    ("go", "quorate/quorate.go"),
    ("javascript", "quorate/index.js"),
    ("python", "quorate/__init__.py"),
    ("rust", "quorate/sdk/rust/Cargo.toml"),
];

const BUILD_SCRIPT: &str = "build.sh";

/// The digests of released build scripts that have been corrected since: two of Go, two of Rust.
const OUTDATED_BUILD_SCRIPTS: [&str; 4] = [
    "d2f937eb62b2a556071b6c6216c4b74d948ed4ffb455e7af12516565b60982d4",
    "e955b28f97bb90e25e0271375c72cc5e510c166d4f2b33557280dc90ad96dc1b",
    "1a2fc5ab888312e6f740613e40c021cc6fc72d42f91f29be827cada4db65c7d2",
    "c91581c3c761b24f367fd54c3812e04e39f231685b0ba37fa47d694fa288148c",
];

/// The difference between a project's SDK and the embedded one.
#[derive(Debug)]
pub struct SdkUpdate {
    project: PathBuf,
    installed: Option<Version>,
    differences: Vec<Difference>,
    /// The new lock file, if it differs from the project's.
    new_lock: Option<String>,
}

/// A file whose content is not that of the embedded SDK.
#[derive(Debug)]
struct Difference {
    path: String,
    /// `None` if the new SDK does not have the file.
    new_content: Option<Vec<u8>>,
    cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    /// The SDK changed the file, or the file is missing.
    Outdated,
    /// The author changed the file.
    Edited,
    /// Both changed the file.
    Conflict,
}

/// Permissions for changes that lose something.
#[derive(Clone, Copy, Debug, Default)]
pub struct UpdateOptions {
    /// Back up and replace files with local edits.
    pub force: bool,
    /// Replace a newer SDK.
    pub downgrade: bool,
}

/// The result of an update. Paths are relative to the project.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct UpdateReport {
    /// The files that were written or removed, including the lock file.
    pub changed: Vec<String>,
    /// The edited files that were kept, because the new SDK does not change them.
    pub kept: Vec<String>,
    /// The backups of edited files that were replaced.
    pub backups: Vec<String>,
}

impl SdkUpdate {
    /// Compares a project with the embedded SDK. Returns `None` if the project has no SDK.
    ///
    /// # Errors
    /// A file of the SDK is unreadable or a link, or the lock file or `go.mod` is invalid.
    pub fn for_project(project: &Path) -> Result<Option<Self>, SdkError> {
        let marker = MARKER_FILES.iter().find(|(_, file)| project.join(file).exists());
        let Some(&(language, _)) = marker else { return Ok(None) };
        let old_lock = project_io::read(project, SDK_LOCK)?.map(|bytes| unix_text(&bytes));
        let lock = match &old_lock {
            Some(text) => SdkLock::parse(&project.join(SDK_LOCK), text)?,
            None => SdkLock::unversioned(language),
        };
        let mut files = sdk_files(language);
        let new_lock = Some(sdk_lock::render(&files)).filter(|new| old_lock.as_ref() != Some(new));
        if language == "go" {
            let import_path = go_module::import_path(project)?;
            for (_, bytes) in &mut files {
                *bytes = go_module::with_import_path(&unix_text(bytes), &import_path).into_bytes();
            }
        }
        let mut differences = differences(project, &lock, files)?;
        differences.extend(outdated_build_script(project, language));
        Ok(Some(Self { project: project.into(), installed: lock.version, differences, new_lock }))
    }

    /// Returns the version of the project's SDK, or `None` if it has no lock file.
    pub fn installed(&self) -> Option<&Version> {
        self.installed.as_ref()
    }

    /// Returns the version of the project's SDK if it is newer than the embedded one.
    pub fn newer_version(&self) -> Option<&Version> {
        self.installed().filter(|installed| **installed > SDK_VERSION)
    }

    /// Returns `true` if the embedded SDK is not older, and has something that the project lacks.
    pub fn is_outdated(&self) -> bool {
        let has_changes = self.differences.iter().any(|file| file.cause != Cause::Edited);
        self.newer_version().is_none() && (has_changes || self.new_lock.is_some())
    }

    /// Returns the SDK files that have local edits.
    pub fn edited_files(&self) -> Vec<String> {
        self.paths(&[Cause::Edited, Cause::Conflict])
    }

    /// Updates the project.
    ///
    /// # Errors
    /// [`SdkError::Newer`] and [`SdkError::LocalEdits`] before any change, unless the options allow
    /// the update; or a failed write.
    pub fn apply(&self, options: UpdateOptions) -> Result<UpdateReport, SdkError> {
        if let Some(newer) = self.newer_version().filter(|_| !options.downgrade) {
            return Err(SdkError::Newer(newer.clone()));
        }
        let mut report = UpdateReport::default();
        if options.force {
            for path in self.edited_files() {
                report.backups.push(project_io::back_up(&self.project, &path)?);
            }
        } else {
            let conflicts = self.paths(&[Cause::Conflict]);
            if !conflicts.is_empty() {
                return Err(SdkError::LocalEdits(conflicts));
            }
            report.kept = self.paths(&[Cause::Edited]);
        }
        project_io::remove_old_staging(&self.project)?;
        let replaced = self.differences.iter().filter(|file| !report.kept.contains(&file.path));
        let files: Vec<_> =
            replaced.map(|file| (file.path.as_str(), file.new_content.as_deref())).collect();
        if !files.is_empty() {
            project_io::replace(&self.project, &files)?;
        }
        report.changed = files.iter().map(|(path, _)| (*path).to_owned()).collect();
        if let Some(lock) = &self.new_lock {
            project_io::replace(&self.project, &[(SDK_LOCK, Some(lock.as_bytes()))])?;
            report.changed.push(SDK_LOCK.to_owned());
        }
        Ok(report)
    }

    fn paths(&self, causes: &[Cause]) -> Vec<String> {
        let selected = self.differences.iter().filter(|file| causes.contains(&file.cause));
        selected.map(|file| file.path.clone()).collect()
    }
}

/// Returns the replacement of a build script that is still an earlier template's. Any other script,
/// also one behind a link, is the author's own.
fn outdated_build_script(project: &Path, language: &str) -> Option<Difference> {
    let present = project_io::read(project, BUILD_SCRIPT).ok()??;
    let template = format!("sdk/templates/{language}/");
    let (path, bytes) = files_in(&template).find(|(path, _)| *path == BUILD_SCRIPT)?;
    OUTDATED_BUILD_SCRIPTS.contains(&digest(&present).as_str()).then(|| Difference {
        path: path.into(),
        new_content: Some(bytes.into()),
        cause: Cause::Outdated,
    })
}

/// Compares the files of the new SDK, and those that only the old one has, with the project's.
fn differences(
    project: &Path,
    lock: &SdkLock,
    new_files: Vec<(String, Vec<u8>)>,
) -> Result<Vec<Difference>, SdkError> {
    let is_obsolete = |path: &&String| new_files.iter().all(|(new, _)| new != *path);
    let obsolete: Vec<_> =
        lock.digests.keys().filter(is_obsolete).map(|path| (path.clone(), None)).collect();
    let new_files = new_files.into_iter().map(|(path, bytes)| (path, Some(bytes)));
    let mut differences = Vec::new();
    for (path, new_content) in new_files.chain(obsolete) {
        let present = project_io::read(project, &path)?;
        if present.as_deref().map(unix_text) == new_content.as_deref().map(unix_text) {
            continue;
        }
        let cause = match (&present, &new_content) {
            (None, _) => Cause::Outdated,
            (Some(present), _) if lock.is_original(&path, present) => Cause::Outdated,
            // Only the name of the Go module differs.
            (Some(present), Some(new)) if digest(present) == digest(new) => Cause::Outdated,
            (Some(_), Some(new)) if lock.is_original(&path, new) => Cause::Edited,
            (Some(_), _) => Cause::Conflict,
        };
        differences.push(Difference { path, new_content, cause });
    }
    Ok(differences)
}
