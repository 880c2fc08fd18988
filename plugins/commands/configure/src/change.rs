//! A node's files while they change, and the way back.
//!
//! Before a file is written it gets a marker beside it, which stays until the node is healthy or
//! the file is restored. A marker's name has no job in it, so any later attempt or job knows that
//! the file is untried, and what the node last ran with.
use crate::{drafts::Draft, owner};
use quorate_lifecycle::Process;
use quorate_sdk::{
    Failure, FileFacts, Files, Host, Node, NodeFactsExt, Nodetool, Script, Shell, WriteOptions,
};

/// Ends the name of a marker that is a copy of the old file.
const WAS: &str = ".quorate-was";
/// Ends the name of an empty marker, which says that there was no file.
pub(crate) const WAS_ABSENT: &str = ".quorate-was-absent";

/// All files of one node that a request concerns.
pub(crate) struct Change<'a, H> {
    node: &'a Node<H>,
    files: Vec<File>,
    /// Markers of files with which the node has come up since.
    outdated: Vec<FileFacts>,
    /// A file differs, or the node isn't known to run with it.
    pub(crate) needs_restart: bool,
}

struct File {
    draft: Draft,
    marker: Option<FileFacts>,
    /// The file as this run last saw or wrote it.
    now: Option<FileFacts>,
}

impl<'a, H: Host + Files + Nodetool + Script + Shell> Change<'a, H> {
    /// Looks at the node, and writes nothing.
    pub(crate) fn new(node: &'a Node<H>, drafts: Vec<Draft>) -> Result<Self, Failure> {
        let mut files = Vec::new();
        for draft in drafts {
            let stat = |ending| node.host().stat(&format!("{}{ending}", draft.path));
            files.push(File {
                marker: stat(WAS)?.or(stat(WAS_ABSENT)?),
                now: draft.old.clone(),
                draft,
            });
        }
        let differs = files.iter().any(|file| file.draft.differs());
        let mut change = Self { node, files, outdated: Vec::new(), needs_restart: differs };
        if node.facts().is_up() && (!differs || change.has_markers()) {
            change.compare_with(Process::find(node)?);
        }
        change.needs_restart |= change.files.iter().any(|file| file.marker.is_some());
        Ok(change)
    }

    fn compare_with(&mut self, process: Option<Process>) {
        let Some(process) = process else {
            self.needs_restart = true;
            return;
        };
        for File { marker, now, .. } in &mut self.files {
            let outdated = marker.take_if(|it| process.serves && process.is_surely_newer_than(it));
            self.outdated.extend(outdated);
            self.needs_restart |= now.as_ref().is_some_and(|now| process.is_surely_older_than(now));
        }
    }

    pub(crate) fn has_markers(&self) -> bool {
        !self.outdated.is_empty() || self.files.iter().any(|file| file.marker.is_some())
    }

    /// Writes the files that differ. After an error, [`Self::restore`] takes back those before it.
    pub(crate) fn write(&mut self) -> Result<(), Failure> {
        let (host, fresh) = (self.node.host(), WriteOptions::default());
        self.outdated.drain(..).try_for_each(|marker| remove(host, &marker))?;
        for File { draft, marker, now } in self.files.iter_mut().filter(|f| f.draft.differs()) {
            let (path, is_first) = (&draft.path, marker.is_none());
            if is_first {
                *marker = Some(match now {
                    Some(_) => host.copy(path, &format!("{path}{WAS}"), &fresh)?,
                    None => host.write_atomic(&format!("{path}{WAS_ABSENT}"), &[], &fresh)?,
                });
            }
            let written = draft.write(self.node);
            // Somebody else's edit came first, and stays.
            if is_first && written.as_ref().is_err_and(|failure| failure.code == "changed") {
                marker.take().iter().try_for_each(|marker| remove(host, marker))?;
            }
            *now = Some(written?);
            draft.owner.iter().try_for_each(|new| owner::set(self.node, path, new))?;
        }
        Ok(())
    }

    pub(crate) fn is_upload(&self, path: &str) -> bool {
        self.files.iter().any(|file| file.draft.path == path && file.draft.is_upload())
    }

    /// Returns the path of the marker that holds the file's old content, if the file is untried.
    pub(crate) fn marker(&self, path: &str) -> Option<&str> {
        let file = self.files.iter().find(|file| file.draft.path == path)?;
        file.marker.as_ref().map(|marker| marker.path.as_str())
    }

    /// Removes the markers: the files stay as they are.
    pub(crate) fn keep(&mut self) -> Result<(), Failure> {
        let markers = self.files.iter_mut().filter_map(|file| file.marker.take());
        let mut markers = markers.chain(self.outdated.drain(..));
        markers.try_for_each(|marker| remove(self.node.host(), &marker))
    }

    /// Restores every file that it can, and tells the first that it can't.
    pub(crate) fn restore(&self) -> Result<(), Failure> {
        let ends: Vec<_> = self.files.iter().map(|file| self.restore_one(file)).collect();
        ends.into_iter().collect()
    }

    fn restore_one(&self, File { draft, marker, now }: &File) -> Result<(), Failure> {
        let host = self.node.host();
        let Some(marker) = marker else { return Ok(()) };
        if marker.path.ends_with(WAS) {
            let options = WriteOptions {
                replaces: now.as_ref().and_then(|now| now.sha256.clone()),
                mode: Some(marker.mode.clone()),
                // A file that this run didn't write has no backup yet, and may hold others' edits.
                backup: (!draft.differs()).then(|| draft.backup(self.node)),
                ..WriteOptions::default()
            };
            host.copy(&marker.path, &draft.path, &options)?;
            if draft.is_upload() {
                owner::copy(self.node, &marker.path, &draft.path)?;
            }
        } else if let Some(now) = now {
            remove(host, now)?;
        } else if host.stat(&draft.path)?.is_some() {
            let why = format!("{} exists, although writing it failed", draft.path);
            return Err(Failure::new("changed", why));
        }
        remove(host, marker)
    }
}

fn remove(host: &impl Files, file: &FileFacts) -> Result<(), Failure> {
    Ok(host.remove(&file.path, file.sha256.as_deref().unwrap_or_default())?)
}
