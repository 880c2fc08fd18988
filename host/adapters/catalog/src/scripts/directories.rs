//! The commands directories.
use crate::scripts::{Script, ScriptError, script::command_name};
use crate::trust::follow;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

/// Where cstar's package puts the scripts that come with it.
const OF_CSTAR: &str = "/usr/lib/cstar/commands";
/// The one of them that is a command here anyway.
const RUN: &str = "run";

/// The directories whose files are commands.
#[derive(Clone, Debug)]
pub struct Scripts {
    folders: Vec<PathBuf>,
}

/// What was found in them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Listed {
    /// Every script, by name.
    pub scripts: Vec<Script>,
    /// The directories that can't be looked into.
    pub unreadable: Vec<ScriptError>,
}

impl Scripts {
    /// Those of this directory of quorate's, those of cstar in this home directory, and those of
    /// the whole machine.
    pub fn new(quorate: &Path, home: Option<&Path>) -> Self {
        let mut folders = vec![quorate.join("commands"), "/etc/quorate/commands".into()];
        folders.extend(home.map(|home| home.join(".cstar/commands")));
        folders.extend(["/etc/cstar/commands".into(), OF_CSTAR.into()]);
        Self { folders }
    }

    /// Those of these directories alone.
    pub fn of(folders: impl IntoIterator<Item = PathBuf>) -> Self {
        Self { folders: folders.into_iter().collect() }
    }

    /// Looks at every script: reads it, and starts nothing.
    pub fn list(&self) -> Listed {
        self.named(|_| true)
    }

    /// Looks at the script of this name, and reads no other.
    pub fn find(&self, name: &str) -> Option<Script> {
        self.named(|known| known == name).scripts.pop()
    }

    fn named(&self, is_wanted: impl Fn(&str) -> bool) -> Listed {
        let mut listed = Listed::default();
        let mut found: BTreeMap<String, Script> = BTreeMap::new();
        for folder in &self.folders {
            let files = match files(folder) {
                Ok(files) => files,
                Err(error) => {
                    listed.unreadable.push(ScriptError::unreadable(folder, &error));
                    continue;
                }
            };
            for path in files.into_iter().filter(|path| is_wanted(&command_name(path))) {
                let script = look(&path);
                match found.get_mut(&script.name) {
                    // One error at a time.
                    Some(other) if other.manifest.is_err() || other.is_copy_of(&script) => {}
                    Some(other) => other.manifest = Err(two(&other.path, &script.path)),
                    None => drop(found.insert(script.name.clone(), script)),
                }
            }
        }
        listed.scripts = found.into_values().collect();
        listed
    }
}

/// A script, if nobody else could have written it.
fn look(path: &Path) -> Script {
    match follow(path) {
        Ok(file) => Script::read_at(path, &file),
        Err(fault) => Script::refused(path, ScriptError::untrusted(path, &fault)),
    }
}

fn two(one: &Path, other: &Path) -> ScriptError {
    let what = format!("{} has the same name: rename one of them, or remove it", other.display());
    ScriptError::new(one, what)
}

/// The files of a directory that may be scripts, sorted; none where there is no such directory.
fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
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
        // What editors leave, what is hidden, and what `plugin wrap` makes of a script beside it.
        let is_other = name.ends_with('~')
            || name.starts_with(['#', '.'])
            || [".wasm", ".wasm.sig"].iter().any(|end| name.ends_with(end));
        let path = entry.path();
        let is_run = folder == Path::new(OF_CSTAR) && command_name(&path) == RUN;
        if !is_other && !is_run && !path.is_dir() {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}
