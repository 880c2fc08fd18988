//! Reads the connection variables in `group_vars` and `host_vars` beside an inventory. The files
//! are those that Ansible's plugin `host_group_vars` would read.
use super::{
    connection_variables::is_recognized,
    misspelled_variables,
    variables::Variables,
    yaml_format::{explain_no_break_spaces, parse_variable_file},
};
use crate::{Caller, EngineError};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

/// The start of a file that is encrypted with Ansible Vault.
pub(super) const VAULT_HEADER: &str = "$ANSIBLE_VAULT;";

/// The endings of the file of a group or host. Only the first that exists counts.
const ENDINGS: [&str; 4] = ["", ".yml", ".yaml", ".json"];

/// The limit of nested directories. It ends a loop of links.
const MAX_DEPTH: usize = 16;

/// The contents of `group_vars` or `host_vars`.
#[derive(Default)]
pub(super) struct VariableFiles {
    /// The connection variables, by the name of their group or host.
    pub(super) by_name: BTreeMap<String, Variables>,
    /// Misspelled variables, each with its file and line.
    pub(super) misspellings: Vec<String>,
    /// The files that could not be read because they are encrypted.
    pub(super) encrypted: Vec<String>,
}

impl VariableFiles {
    /// Reads the files of these groups or hosts. The directory need not exist.
    pub(super) fn read(
        caller: &Caller,
        directory: &Path,
        names: BTreeSet<String>,
    ) -> Result<Self, EngineError> {
        let (mut files, entries) = (Self::default(), list_directory(directory)?);
        for name in names {
            let mut paths = ENDINGS.iter().map(|ending| directory.join(format!("{name}{ending}")));
            if let Some(path) = paths.find(|path| entries.contains(path) && path.exists()) {
                for file in files_at(path, 0)? {
                    files.read_file(caller, &name, &file)?;
                }
            }
        }
        Ok(files)
    }

    fn read_file(&mut self, caller: &Caller, owner: &str, path: &Path) -> Result<(), EngineError> {
        let (text, file) = (caller.read_file("--inventory", path)?, path.display().to_string());
        if text.starts_with(VAULT_HEADER) {
            self.encrypted.push(file);
            return Ok(());
        }
        let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        let all = match parse_variable_file(&text) {
            Ok(all) => all,
            // Ansible accepts more, such as duplicate keys, and nothing in this file is needed.
            Err(_) if !words.any(is_recognized) => return Ok(()),
            Err(error) => {
                let error = explain_no_break_spaces(&text, error);
                let what = format!("--inventory: {file}:{}: {}", error.line, error.message);
                return Err(EngineError::usage(what).hint(error.hint));
            }
        };
        let lines = all.lines.iter().map(|(name, line)| (name.as_str(), Some(*line)));
        let warnings = misspelled_variables::warnings(&text, lines.collect());
        self.misspellings.extend(warnings.iter().map(|warning| format!("{file}{warning}")));
        let kept = self.by_name.entry(owner.to_owned()).or_default();
        for (name, value) in all.values.into_iter().filter(|(name, _)| is_recognized(name)) {
            kept.set(&name, value, all.lines[&name]);
            kept.files.insert(name, file.clone());
        }
        Ok(())
    }
}

/// Returns the entries of a directory; none if there is no directory.
fn list_directory(directory: &Path) -> Result<BTreeSet<PathBuf>, EngineError> {
    let list =
        || -> io::Result<_> { fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect() };
    list().or_else(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Ok(BTreeSet::new()),
        _ => Err(EngineError::usage(format!("--inventory: {}: {error}", directory.display()))),
    })
}

/// Returns a file itself, or the files of variables below a directory in the order of their names.
fn files_at(path: PathBuf, depth: usize) -> Result<Vec<PathBuf>, EngineError> {
    if path.is_file() {
        return Ok(vec![path]);
    }
    if depth > MAX_DEPTH {
        let what = format!("--inventory: {}: too many nested directories", path.display());
        return Err(EngineError::usage(what).hint("remove the link that leads to its own parent"));
    }
    let mut files = Vec::new();
    for entry in list_directory(&path)? {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let ending = name.rfind('.').map_or("", |dot| &name[dot..]);
        let has_variables = ending.is_empty() || ENDINGS.contains(&ending) && entry.is_file();
        if has_variables && !name.starts_with('.') && !name.ends_with('~') {
            files.extend(files_at(entry, depth + 1)?);
        }
    }
    Ok(files)
}
