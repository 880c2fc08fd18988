//! Searches the commands directories for scripts.
use crate::file_trust::resolve_trusted;
use crate::scripts::{Script, ScriptError, script_file::command_name};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

/// The directory of the scripts that cstar's package installs.
const CSTAR_PACKAGE_DIR: &str = "/usr/lib/cstar/commands";
/// The script in that directory that quorate has as a bundled command.
const CSTAR_RUN_SCRIPT: &str = "run";

/// The directories whose files are commands.
#[derive(Clone, Debug)]
pub struct ScriptDirectories {
    folders: Vec<PathBuf>,
}

/// The scripts that were found in the commands directories.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScriptListing {
    /// Every script, by name.
    pub scripts: Vec<Script>,
    /// The directories that cannot be read.
    pub unreadable: Vec<ScriptError>,
}

impl ScriptDirectories {
    /// Uses the commands directories of quorate's home, of cstar in the user's `home`, and of the
    /// machine.
    pub fn new(quorate: &Path, home: Option<&Path>) -> Self {
        let mut folders = vec![quorate.join("commands"), "/etc/quorate/commands".into()];
        folders.extend(home.map(|home| home.join(".cstar/commands")));
        folders.extend(["/etc/cstar/commands".into(), CSTAR_PACKAGE_DIR.into()]);
        Self { folders }
    }

    /// Uses only these directories.
    pub fn from_paths(folders: impl IntoIterator<Item = PathBuf>) -> Self {
        Self { folders: folders.into_iter().collect() }
    }

    /// Reads every script, and runs none.
    pub fn list(&self) -> ScriptListing {
        self.scan(|_| true)
    }

    /// Reads the script with this name, and no other.
    pub fn find(&self, name: &str) -> Option<Script> {
        self.scan(|known| known == name).scripts.pop()
    }

    fn scan(&self, is_wanted: impl Fn(&str) -> bool) -> ScriptListing {
        let mut listing = ScriptListing::default();
        let mut found: BTreeMap<String, Script> = BTreeMap::new();
        for folder in &self.folders {
            let files = match candidate_files(folder) {
                Ok(files) => files,
                Err(error) => {
                    listing.unreadable.push(ScriptError::unreadable(folder, &error));
                    continue;
                }
            };
            for path in files.into_iter().filter(|path| is_wanted(&command_name(path))) {
                let script = read_if_trusted(&path);
                match found.get_mut(&script.name) {
                    // One error at a time.
                    Some(other) if other.manifest.is_err() || other.is_copy_of(&script) => {}
                    Some(other) => {
                        other.manifest = Err(duplicate_name_error(&other.path, &script.path))
                    }
                    None => drop(found.insert(script.name.clone(), script)),
                }
            }
        }
        listing.scripts = found.into_values().collect();
        listing
    }
}

/// Reads a script. If others could have written it, the script is unusable.
fn read_if_trusted(path: &Path) -> Script {
    match resolve_trusted(path) {
        Ok(file) => Script::read_at(path, &file).without_grants(),
        Err(fault) => Script::unusable(path, ScriptError::untrusted(path, &fault)),
    }
}

fn duplicate_name_error(one: &Path, other: &Path) -> ScriptError {
    let what =
        format!("the script {} has the same name: rename or remove one of them", other.display());
    ScriptError::new(one, what)
}

/// Lists the files of a directory that may be scripts, sorted. A missing directory has none.
fn candidate_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let mut files = Vec::new();
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name();
        let name = name.to_string_lossy();
        // Editors' backups, hidden files, and the output of `plugin wrap`.
        let is_other = name.ends_with('~')
            || name.starts_with(['#', '.'])
            || [".wasm", ".wasm.sig"].iter().any(|end| name.ends_with(end));
        let path = entry.path();
        let is_run =
            folder == Path::new(CSTAR_PACKAGE_DIR) && command_name(&path) == CSTAR_RUN_SCRIPT;
        if !is_other && !is_run && !path.is_dir() {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}
