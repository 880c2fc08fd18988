//! Collects the licence texts of the crates that are linked into the binary and its plugins.
use super::{files, tools};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
};

/// The beginnings of the names of licence files, in upper case.
const LICENCE_FILES: [&str; 6] =
    ["COPYING", "COPYRIGHT", "LICENCE", "LICENSE", "NOTICE", "UNLICENSE"];

/// Installed with `musl-tools`.
const MUSL_LICENCE: &str = "/usr/share/doc/musl/copyright";

const INTRODUCTION: &str = "\
quorate contains the Rust standard library (MIT OR Apache-2.0), the C library musl (MIT)
and the following crates. The licence files of musl and of the crates follow the list.
";

/// Returns the list of crates with their licences, then each distinct licence text.
pub(super) fn third_party(root: &Path, triple: &str) -> Result<String, String> {
    let binary = ["--package", "quorate-cli", "--features", "mimalloc", "--target", triple];
    let plugins = ["--workspace", "--target", crate::target::COMPONENTS];
    let mut crates = linked_crates(root, &binary)?;
    crates.extend(linked_crates(&root.join("plugins"), &plugins)?);
    let sources = tools::cargo_home()?.join("registry/src");

    let mut all = format!("{INTRODUCTION}\n");
    let mut users: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    let musl = files::read(Path::new(MUSL_LICENCE))?;
    users.insert(String::from_utf8_lossy(&musl).into_owned(), ["musl"].into());
    for (name, licence) in &crates {
        let _ = writeln!(all, "{name}: {licence}");
        for text in licence_texts(&find_source(&sources, name)?)? {
            users.entry(text).or_default().insert(name);
        }
    }
    for (text, names) in users {
        let names = Vec::from_iter(names).join(", ");
        let _ = write!(all, "\n{:=<80}\n{names}\n\n{text}\n", "");
    }
    Ok(all)
}

/// Returns the licence of each crate from a registry, by `NAME-VERSION`.
fn linked_crates(workspace: &Path, selection: &[&str]) -> Result<BTreeMap<String, String>, String> {
    let mut cargo = crate::cargo();
    cargo.current_dir(workspace).args(["tree", "--locked", "--edges", "normal,no-proc-macro"]);
    cargo.args(["--prefix", "none", "--format", "{p}|{l}|"]).args(selection);
    Ok(tools::output(&mut cargo)?.lines().filter_map(parse_crate).collect())
}

/// Parses `NAME vVERSION|LICENCE|`. Our own crates have their path after the version.
fn parse_crate(line: &str) -> Option<(String, String)> {
    let mut fields = line.split('|');
    let (name, version) = fields.next()?.split_once(" v")?;
    let licence = fields.next()?.to_owned();
    (!version.contains(' ')).then(|| (format!("{name}-{version}"), licence))
}

fn find_source(sources: &Path, name: &str) -> Result<PathBuf, String> {
    let registries = fs::read_dir(sources).into_iter().flatten().flatten();
    let found = registries.map(|registry| registry.path().join(name)).find(|it| it.is_dir());
    found.ok_or_else(|| format!("cannot find the source of {name} in {}", sources.display()))
}

/// Reads the licence files of a crate, also those of the code that it includes from others.
fn licence_texts(source: &Path) -> Result<Vec<String>, String> {
    let is_licence = |file: &PathBuf| {
        let name = file.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        LICENCE_FILES.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with(".RS")
    };
    let read = |file: PathBuf| {
        let bytes = files::read(&source.join(file))?;
        Ok(String::from_utf8_lossy(&bytes).replace("\r\n", "\n").trim_end().to_owned())
    };
    files::list(source)?.into_iter().filter(is_licence).map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_crates_from_a_registry_are_listed() {
        let listed = Some(("log-0.4.2".to_owned(), "MIT OR Apache-2.0".to_owned()));
        assert_eq!(parse_crate("log v0.4.2|MIT OR Apache-2.0| (*)"), listed);
        assert_eq!(parse_crate("quorate-ring v0.1.0 (/my files/ring)|Apache-2.0|"), None);
        assert_eq!(parse_crate(""), None);
    }
}
