//! The files of plugin projects: a template from `sdk/templates`, the SDK for its language, and the
//! contract. None of these is in a package registry, so each project includes its own copy, which
//! [`SdkUpdate`] keeps current.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod embedded;
mod go_module;
mod project_io;
mod rust_workspace;
mod sdk_error;
mod sdk_lock;
mod sdk_update;
#[cfg(test)]
mod sdk_update_tests;

pub use embedded::SDK_VERSION;
pub use sdk_error::SdkError;
pub use sdk_lock::SDK_LOCK;
pub use sdk_update::{SdkUpdate, UpdateOptions, UpdateReport};

/// The languages in which there are templates.
pub const LANGUAGES: [&str; 4] = ["go", "javascript", "python", "rust"];

/// The kinds of plugin, each with the name that its template uses.
pub const KINDS: [(&str, &str); 2] =
    [("command", "hello-restart"), ("strategy", "biggest-rack-first")];

/// A file of a new project.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectFile {
    /// The path relative to the project's directory.
    pub path: String,
    /// The file's content.
    pub bytes: Vec<u8>,
    /// Whether the file is executable.
    pub is_executable: bool,
}

/// Returns the files of a project called `name`, in one of [`LANGUAGES`] and of one of [`KINDS`].
/// Empty if there is no such template.
pub fn project_files(language: &str, kind: &str, name: &str) -> Vec<ProjectFile> {
    let template = format!("sdk/templates/{language}-{kind}/");
    let template_name = KINDS.iter().find(|(known, _)| *known == kind).map(|(_, name)| name);
    let (Some(template_name), Some(_)) = (template_name, embedded::files_in(&template).next())
    else {
        return Vec::new();
    };
    let usage = match kind {
        "strategy" => format!("quorate restart -c CLUSTER --strategy {name} --dry-run"),
        _ => format!("quorate {name} -c CLUSTER --dry-run"),
    };
    let shared_dir = format!("sdk/templates/{language}/");
    let own = embedded::files_in(&template).chain(embedded::files_in(&shared_dir));
    let own = own.map(|(path, bytes)| {
        let text = String::from_utf8_lossy(bytes)
            .replace(template_name, name)
            .replace("{{name}}", name)
            .replace("{{kind}}", kind)
            .replace("{{usage}}", &usage);
        ProjectFile { path: path.into(), bytes: text.into(), is_executable: path.ends_with(".sh") }
    });
    let mut sdk = embedded::sdk_files(language);
    let lock = sdk_lock::render(&sdk);
    sdk.push((SDK_LOCK.into(), lock.into()));
    let sdk =
        sdk.into_iter().map(|(path, bytes)| ProjectFile { path, bytes, is_executable: false });
    own.chain(sdk).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_language_has_a_template_of_each_kind() {
        for language in LANGUAGES {
            for (kind, template_name) in KINDS {
                let files = project_files(language, kind, "my-own");
                let at = |path: &str| files.iter().find(|file| file.path == path);
                assert!(at("build.sh").is_some_and(|file| file.is_executable), "{language} {kind}");
                let library = files.iter().any(|file| file.path.starts_with("quorate/"));
                let contract = files.iter().any(|file| file.path.ends_with("/shell.wit"));
                assert!(library && contract, "{language} {kind}");
                let readme = String::from_utf8_lossy(&at("README.md").unwrap().bytes);
                assert!(readme.starts_with("# my-own\n") && !readme.contains("{{"), "{readme}");
                let own = files.iter().filter(|file| !file.path.starts_with("quorate/"));
                let text: String =
                    own.map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).collect();
                assert!(
                    text.contains("my-own") && !text.contains(template_name),
                    "{language} {kind}"
                );
            }
        }
        assert_eq!(project_files("cobol", "command", "x"), []);
        assert_eq!(project_files("rust", "dance", "x"), []);
    }
}
