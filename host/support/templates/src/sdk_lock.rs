//! The lock file of a project: the version of its SDK, and the digest of each file as quorate wrote
//! it. The digests tell local edits from the changes between versions.
use crate::{
    embedded::{SDK_DIR, SDK_VERSION, WIT_DIR, vendored_path},
    go_module::{DEFAULT_MODULE, with_import_path},
    sdk_error::SdkError,
};
use data_encoding::HEXLOWER;
use semver::Version;
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The lock file's path in a project.
pub const SDK_LOCK: &str = "quorate/SDK.lock";

const HEADER: &str =
    "# Written by quorate. `quorate plugin update-sdk` uses it to find local edits.";

/// The digests of the SDKs that were released without a lock file, by path in the repository.
const UNVERSIONED_DIGESTS: &str = include_str!("unversioned.sha256");

/// The SDK that a project was given.
#[derive(Debug, Default)]
pub(crate) struct SdkLock {
    /// `None` if the project has no lock file.
    pub(crate) version: Option<Version>,
    /// The digests that each file can have if it was not edited.
    pub(crate) digests: BTreeMap<String, BTreeSet<String>>,
}

impl SdkLock {
    /// Returns the substitute for a missing lock file.
    pub(crate) fn unversioned(language: &str) -> Self {
        let mut lock = Self::default();
        for (digest, path) in UNVERSIONED_DIGESTS.lines().filter_map(|line| line.split_once("  ")) {
            if let Some(path) = vendored_path(language, path) {
                lock.digests.entry(path).or_default().insert(digest.to_owned());
            }
        }
        lock
    }

    /// Parses a lock file. `file` is its path, for errors.
    pub(crate) fn parse(file: &Path, text: &str) -> Result<Self, SdkError> {
        let invalid = |line, expected| SdkError::InvalidLock { path: file.into(), line, expected };
        let mut lines = (1..)
            .zip(text.trim_start_matches('\u{feff}').lines())
            .filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'));
        let (number, first) = lines.next().unwrap_or((1, ""));
        let version = first.strip_prefix("version ").and_then(|text| text.trim().parse().ok());
        let version = version.ok_or_else(|| invalid(number, "`version X.Y.Z`"))?;
        let mut lock = Self { version: Some(version), ..Self::default() };
        for (number, line) in lines {
            let (digest, path) = line
                .split_once("  ")
                .filter(|(digest, path)| digest.len() == 64 && is_sdk_path(path))
                .ok_or_else(|| invalid(number, "a SHA-256 digest and the path of an SDK file"))?;
            lock.digests.entry(path.to_owned()).or_default().insert(digest.to_owned());
        }
        Ok(lock)
    }

    /// Returns `true` if `bytes` is the unedited content of the file at `path`.
    pub(crate) fn is_original(&self, path: &str, bytes: &[u8]) -> bool {
        self.digests.get(path).is_some_and(|known| known.contains(&digest(bytes)))
    }
}

/// Returns the lock file for these files of the embedded SDK.
pub(crate) fn render(files: &[(String, Vec<u8>)]) -> String {
    let lines = files.iter().map(|(path, bytes)| format!("{}  {path}\n", digest(bytes)));
    format!("{HEADER}\nversion {SDK_VERSION}\n{}", lines.collect::<String>())
}

/// Returns a file's text with Unix line ends: Git may have converted them.
pub(crate) fn unix_text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).replace("\r\n", "\n")
}

/// Returns a digest that depends neither on line ends nor on the name of a Go module.
pub(crate) fn digest(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(with_import_path(&unix_text(bytes), DEFAULT_MODULE)))
}

/// Returns `true` if the path stays in the SDK's directories. An update removes listed files.
fn is_sdk_path(path: &str) -> bool {
    [SDK_DIR, WIT_DIR].iter().any(|directory| path.starts_with(directory))
        && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
}
