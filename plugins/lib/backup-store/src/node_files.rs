//! Downloads all files of one node's backup, and puts them into empty data directories.
use crate::{Backup, DOWNLOAD_SCRIPT, Part, Store};
use quorate_lifecycle::{Line, Release};
use quorate_node_data::answer;
use quorate_sdk::{Call, Failure, Files, Host, Node, Script};

/// The tables that name a node and its peers. A node of a new cluster must not have them.
const IDENTITY_TABLES: &str =
    "^system/(local|peers|peer_events|available_ranges|transferred_ranges)(_v2)?-";
/// Matches no path.
const NO_TABLES: &str = "^$";

/// The restore of one part of a backup into the run's node.
pub struct NodeFiles<'a, H> {
    store: &'a Store<'a, H>,
    tag: &'a str,
    part: &'a Part,
    directories: Vec<String>,
}

impl<'a, H: Host + Script + Files> NodeFiles<'a, H> {
    /// `directories` are the node's data directories, at least one.
    pub fn new(
        store: &'a Store<'a, H>,
        tag: &'a str,
        part: &'a Part,
        directories: Vec<String>,
    ) -> Self {
        Self { store, tag, part, directories }
    }

    fn node(&self) -> &Node<H> {
        self.store.node()
    }

    fn step(&self, name: &str) -> Call<'_> {
        let script = [DOWNLOAD_SCRIPT, include_str!("node_files.sh")].concat();
        let call = self.store.part_step(&script, name, &self.directories, self.tag, self.part);
        call.env("RESTORE", format!("restore-{}", self.node().context().job))
    }

    /// Downloads and verifies the files. Without `keeps_identity`, the node gets a new host id and
    /// knows no peers.
    ///
    /// # Errors
    /// A file is missing or damaged, or the disk is too small.
    pub fn download(&self, keeps_identity: bool) -> Result<(), Failure> {
        self.node().progress("downloading and verifying");
        let left_out = if keeps_identity { NO_TABLES } else { IDENTITY_TABLES };
        let call = self.step("download_node").env("LEFT_OUT", left_out);
        call.env("LIST_SHA256", &self.part.files.sha256).check().map(drop)
    }

    /// Puts the downloaded files into place, unless an earlier attempt has. `clear` must leave the
    /// node stopped and without data; it is not called once the node may hold restored files.
    ///
    /// # Errors
    /// Those of `clear`, or the download is gone.
    pub fn place(&self, clear: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
        let state = answer(self.step("read_state"))?;
        match state.trim() {
            "downloaded" => {
                clear()?;
                self.step("note_cleared").check()?;
            }
            "cleared" | "placed" => {}
            _ => return Err(Failure::new("absent", "the download is gone: run a new job")),
        }
        if state.trim() != "placed" {
            self.node().progress("putting the files into place");
            self.step("place_files").check()?;
        }
        self.step("remove_download").check().map(drop)
    }

    /// Removes the job's directories.
    ///
    /// # Errors
    /// The node cannot be reached.
    pub fn clean_up(&self) -> Result<(), Failure> {
        self.step("clean_up").check().map(drop)
    }
}

impl Backup {
    /// Checks that a node of `release` can start from the files of `part`, which include
    /// Cassandra's own tables.
    ///
    /// # Errors
    /// The backup has only some keyspaces, or is from another line of releases (code `refused`).
    pub fn check_whole_node(&self, part: &Part, release: &Release) -> Result<(), Failure> {
        let line = Release::parse(&part.release)?.line();
        let why = if !self.start.keyspaces.is_empty() {
            format!("has only {}, but a whole node needs all keyspaces", self.content())
        } else if line > Line(5, 0) {
            format!("is from Cassandra {line}, whose nodes cannot start from a backup")
        } else if line != release.line() {
            format!("is from Cassandra {}, so the node needs {line}, not {release}", part.release)
        } else {
            return Ok(());
        };
        let tag = &self.start.tag;
        Err(Failure::new("refused", format!("the backup {tag} {why}; see `quorate restore`")))
    }
}
