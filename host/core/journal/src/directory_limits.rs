//! The directories to which a node confines a file call. Only the node can follow its links.
use crate::{Exit, Scope, Scopes};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const READABLE: &str = "readable=";
const WRITABLE: &str = "writable=";

/// A plugin's listed directories. The default sets no limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectoryLimits {
    /// All listed directories.
    pub readable: BTreeSet<String>,
    /// The writable ones among them.
    pub writable: BTreeSet<String>,
}

impl DirectoryLimits {
    /// The exit of a file action whose path leads out of the directories.
    pub const EXCEEDED: Exit = Exit::Code(6);

    /// Returns the directories among a plugin's lists.
    pub fn of(scopes: &Scopes) -> Self {
        let list = |scope| scopes.list(scope).cloned().unwrap_or_default();
        Self { readable: list(Scope::Directories), writable: list(Scope::WritableDirectories) }
    }

    /// Returns `true` if no directory is listed.
    pub fn is_unlimited(&self) -> bool {
        self.readable.is_empty()
    }

    /// Returns the limits as words of a file action.
    pub fn words(&self) -> impl Iterator<Item = String> {
        let readable = self.readable.iter().map(|path| format!("{READABLE}{path}"));
        readable.chain(self.writable.iter().map(|path| format!("{WRITABLE}{path}")))
    }

    /// Returns the words of a file action without its limits, for display.
    pub fn strip(words: &[String]) -> Vec<String> {
        let is_shown = |word: &&String| !word.starts_with(READABLE) && !word.starts_with(WRITABLE);
        words.iter().filter(is_shown).cloned().collect()
    }
}
