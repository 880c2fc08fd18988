//! New projects of plugins: a template of `sdk/templates`, with the library of its language and the
//! contract. None of them is in a package registry, so that a project carries what it needs.

/// The languages in which there are templates.
pub const LANGUAGES: [&str; 4] = ["go", "javascript", "python", "rust"];

/// What can be made: the name that its template gives it, for each.
pub const KINDS: [(&str, &str); 2] =
    [("command", "hello-restart"), ("strategy", "biggest-rack-first")];

include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// A file of a new project.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Where it goes, below the project's directory.
    pub path: String,
    /// What is in it.
    pub bytes: Vec<u8>,
    /// Whether it is a program.
    pub is_program: bool,
}

/// The files of a project in one of [`LANGUAGES`], of one of [`KINDS`]; none where there is no such
/// template. `name` is what the plugin is called.
pub fn project(language: &str, kind: &str, name: &str) -> Vec<File> {
    let Some((_, called)) = KINDS.iter().find(|(known, _)| *known == kind) else {
        return Vec::new();
    };
    let template = format!("sdk/templates/{language}-{kind}/");
    let of_both = format!("sdk/templates/{language}/");
    let files = FILES.iter().filter_map(|(from, bytes)| {
        if let Some(path) = from.strip_prefix(&template).or(from.strip_prefix(&of_both)) {
            let text = String::from_utf8_lossy(bytes).replace(called, name);
            let is_program = path.ends_with(".sh");
            return Some(File { path: path.to_owned(), bytes: text.into_bytes(), is_program });
        }
        let path = carried(language, from)?;
        Some(File { path, bytes: bytes.to_vec(), is_program: false })
    });
    match FILES.iter().any(|(from, _)| from.starts_with(&template)) {
        true => files.collect(),
        false => Vec::new(),
    }
}

/// Where a file of this repository goes in a project of a language, if it is a part of it.
fn carried(language: &str, from: &str) -> Option<String> {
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
            for (kind, called) in KINDS {
                let files = project(language, kind, "my-own");
                let at = |path: &str| files.iter().find(|file| file.path == path);
                assert!(at("build.sh").is_some_and(|file| file.is_program), "{language} {kind}");
                let library = files.iter().any(|file| file.path.starts_with("quorate/"));
                let contract = files.iter().any(|file| file.path.ends_with("/shell.wit"));
                assert!(library && contract, "{language} {kind}");
                let own = files.iter().filter(|file| !file.path.starts_with("quorate/"));
                let text: String =
                    own.map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).collect();
                assert!(text.contains("my-own") && !text.contains(called), "{language} {kind}");
            }
        }
        assert_eq!(project("cobol", "command", "x"), []);
        assert_eq!(project("rust", "dance", "x"), []);
    }
}
