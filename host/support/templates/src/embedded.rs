//! The embedded repository files, and which of them form the SDK of each language.
use crate::rust_workspace::reduced_manifest;

include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The version of all SDKs. Raise it, here and in each SDK, in every release that changes one.
/// It stays within 0.2, so that it satisfies a Cargo requirement on any released version.
pub const SDK_VERSION: semver::Version = semver::Version::new(0, 2, 2);

/// The directory of a project that holds the SDK's code.
pub(crate) const SDK_DIR: &str = "quorate/";

/// The directory that holds the contract, except in Rust projects.
pub(crate) const WIT_DIR: &str = "wit/deps/quorate-plugin/";

/// Returns the files below a directory of the repository, with paths relative to that directory.
pub(crate) fn files_in(directory: &str) -> impl Iterator<Item = (&'static str, &'static [u8])> {
    FILES.iter().filter_map(move |(path, bytes)| Some((path.strip_prefix(directory)?, *bytes)))
}

/// Returns the files of a language's SDK, with their paths in a project.
pub(crate) fn sdk_files(language: &str) -> Vec<(String, Vec<u8>)> {
    FILES
        .iter()
        .filter_map(|(path, bytes)| {
            Some((vendored_path(language, path)?, vendored_bytes(path, bytes)))
        })
        .collect()
}

/// Returns the content that a repository file has in a project.
fn vendored_bytes(path: &str, bytes: &[u8]) -> Vec<u8> {
    let (to_root, members): (&str, &[&str]) = match path {
        "Cargo.toml" => ("", &["wit"]),
        "plugins/Cargo.toml" => ("../", &["sdk/rust", "sdk/rust/derive"]),
        _ => return bytes.to_vec(),
    };
    let is_member = |path: &str| {
        path.strip_suffix("/Cargo.toml").is_some_and(|folder| members.contains(&folder))
    };
    let manifests = FILES.iter().filter(|(path, _)| is_member(path));
    let manifests: String = manifests.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let members = Vec::from_iter(members.iter().map(|member| format!("{to_root}{member}")));
    reduced_manifest(&String::from_utf8_lossy(bytes), &members, &manifests).into()
}

/// Returns the path of a repository file within a project of this language, or `None` if the
/// project does not include it.
pub(crate) fn vendored_path(language: &str, from: &str) -> Option<String> {
    if language == "rust" {
        // Two crates as they stand here, each with the manifest that it inherits from.
        let is_part = ["Cargo.toml", "plugins/Cargo.toml"].contains(&from)
            || from.starts_with("wit/")
            || from.starts_with("sdk/rust/");
        return is_part.then(|| format!("{SDK_DIR}{from}"));
    }
    if let Some(file) = from.strip_prefix("wit/0.1/") {
        return Some(format!("{WIT_DIR}{file}"));
    }
    if let Some(file) = from.strip_prefix("wit/schema/") {
        return Some(format!("{SDK_DIR}{file}"));
    }
    let file = from.strip_prefix("sdk/")?.strip_prefix(language)?.strip_prefix("/quorate/")?;
    Some(format!("{SDK_DIR}{file}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rust_workspaces_have_only_what_the_sdk_inherits() {
        let files = std::collections::BTreeMap::from_iter(sdk_files("rust"));
        let text = |path: &str| String::from_utf8_lossy(&files[&format!("{SDK_DIR}{path}")]);
        let root = text("Cargo.toml");
        for kept in ["members = [\"wit\"]", "\nedition = ", "\nschemars = ", "\nserde_json = "] {
            assert!(root.contains(kept), "{root}");
        }
        for manifest in [root, text("plugins/Cargo.toml")] {
            assert!(manifest.lines().count() < 25 && !manifest.contains("path ="), "{manifest}");
        }
    }

    #[test]
    fn projects_get_the_schema_and_its_types() {
        for (language, types) in [
            ("python", "quorate/contract.py"),
            ("javascript", "quorate/contract.d.ts"),
            ("go", "quorate/contract/contract.go"),
        ] {
            let files = std::collections::BTreeMap::from_iter(sdk_files(language));
            assert!(files.contains_key(types), "{language}");
            assert!(files.contains_key("quorate/contract.schema.json"), "{language}");
        }
    }

    #[test]
    fn all_sdks_have_the_same_version() {
        for (path, line) in [
            ("sdk/rust/Cargo.toml", format!("version = \"{SDK_VERSION}\"")),
            ("sdk/rust/derive/Cargo.toml", format!("version = \"{SDK_VERSION}\"")),
            ("sdk/python/quorate/version.py", format!("__version__ = \"{SDK_VERSION}\"")),
            (
                "sdk/javascript/quorate/version.js",
                format!("export const VERSION = '{SDK_VERSION}';"),
            ),
            ("sdk/go/quorate/version.go", format!("const Version = \"{SDK_VERSION}\"")),
        ] {
            let (_, bytes) = FILES.iter().find(|file| file.0 == path).unwrap();
            let has_line = String::from_utf8_lossy(bytes).lines().any(|found| found == line);
            assert!(has_line, "{path} lacks the line `{line}`");
        }
    }
}
