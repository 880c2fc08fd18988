//! Scripts among the commands.
use crate::{Components, Error};
use quorate_catalog::scripts::{Listed, Script, ScriptError};
use std::path::Path;

impl Components {
    /// The scripts of the commands directories, each with what it says of itself or why it can't be
    /// run. None is compiled or run for that.
    pub fn scripts(&self) -> Listed {
        self.scripts.list()
    }

    /// Whether a command does what its user wrote, of which nothing is known here: that user is
    /// taken at their word where they say that it takes no node down, as cstar does.
    pub(crate) fn is_in_own_words(&self, name: &str) -> bool {
        name == "run" || self.scripts.find(name).is_some_and(|script| script.manifest.is_ok())
    }
}

/// Makes a component of a script, wherever it lies: one that any host of the contract can run, and
/// that needs the file no more. Returns the name of its command, the component, and warnings about
/// ignored lines.
///
/// # Errors
/// The file can't be read, or is no script.
pub fn wrap(file: &Path) -> Result<(String, Vec<u8>, Vec<ScriptError>), Error> {
    let script = Script::read(file);
    let component = script.component()?;
    let warnings = script.warnings();
    Ok((script.name, component, warnings))
}

/// A script that can't be run, or a directory that can't be looked into.
impl From<ScriptError> for Error {
    fn from(error: ScriptError) -> Self {
        let line = error.line.map(|line| format!(":{line}")).unwrap_or_default();
        let at = format!("{}{line}", error.path.display());
        Self::not_started(&error.what).at(at).because(error)
    }
}
