//! The files of new plugin projects: a template from `sdk/templates`, the library for its language,
//! and the contract. None of these is in a package registry, so each project includes its own copy.

/// The languages in which there are templates.
pub const LANGUAGES: [&str; 4] = ["go", "javascript", "python", "rust"];

/// The kinds of plugin, each with the name that its template uses.
pub const KINDS: [(&str, &str); 2] =
    [("command", "hello-restart"), ("strategy", "biggest-rack-first")];

include!(concat!(env!("OUT_DIR"), "/files.rs"));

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
    let Some((_, template_name)) = KINDS.iter().find(|(known, _)| *known == kind) else {
        return Vec::new();
    };
    let template = format!("sdk/templates/{language}-{kind}/");
    let shared_dir = format!("sdk/templates/{language}/");
    let files = FILES.iter().filter_map(|(from, bytes)| {
        if let Some(path) = from.strip_prefix(&template).or(from.strip_prefix(&shared_dir)) {
            let text = String::from_utf8_lossy(bytes).replace(template_name, name);
            let is_executable = path.ends_with(".sh");
            return Some(ProjectFile {
                path: path.to_owned(),
                bytes: text.into_bytes(),
                is_executable,
            });
        }
        let path = vendored_path(language, from)?;
        Some(ProjectFile { path, bytes: bytes.to_vec(), is_executable: false })
    });
    match FILES.iter().any(|(from, _)| from.starts_with(&template)) {
        true => files.collect(),
        false => Vec::new(),
    }
}

/// Returns the path of a repository file within a project of this language, or `None` if the
/// project does not include it.
fn vendored_path(language: &str, from: &str) -> Option<String> {
    if language == "rust" {
        // Two crates as they stand here, each with the manifest that it inherits from.
        let is_part = ["Cargo.toml", "plugins/Cargo.toml"].contains(&from)
            || from.starts_with("wit/")
            || from.starts_with("sdk/rust/");
        return is_part.then(|| format!("quorate/{from}"));
    }
    if let Some(file) = from.strip_prefix("wit/0.1/") {
        return Some(format!("wit/deps/quorate-plugin/{file}"));
    }
    let file = from.strip_prefix("sdk/")?.strip_prefix(language)?.strip_prefix("/quorate/")?;
    Some(format!("quorate/{file}"))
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
