//! Downloads all files of one node's backup, and puts them into empty data directories.
use crate::{DOWNLOAD_SCRIPT, NodeSource, Store, to_json_line};
use quorate_node_data::{answer, step};
use quorate_sdk::{Call, Failure, Files, Host, Node, Script};

const SCRIPT: &str = include_str!("node_files.sh");
/// The tables that name a node and its peers. A node of a new cluster must not have them.
const IDENTITY_TABLES: &str =
    "^system/(local|peers|peer_events|available_ranges|transferred_ranges)(_v2)?-";
/// Matches no path.
const NO_TABLES: &str = "^$";

/// The restore of one part of a backup into the run's node.
pub struct NodeFiles<'a, H> {
    node: &'a Node<H>,
    directories: Vec<String>,
}

impl<'a, H: Host + Script + Files> NodeFiles<'a, H> {
    /// `directories` are the node's data directories, at least one.
    pub fn new(node: &'a Node<H>, directories: Vec<String>) -> Self {
        Self { node, directories }
    }

    fn in_job_directory<'c>(&self, call: Call<'c>) -> Call<'c> {
        call.env("RESTORE", format!("restore-{}", self.node.context().job))
    }

    fn step(&self, name: &str) -> Call<'_> {
        self.in_job_directory(step(self.node, SCRIPT, name, &self.directories))
    }

    /// Downloads and verifies the files. Without `keeps_identity`, the node gets a new host id and
    /// knows no peers.
    ///
    /// # Errors
    /// A file is missing or damaged, or the disk is too small.
    pub fn download(
        &self,
        store: &Store<'_, H>,
        source: &NodeSource,
        keeps_identity: bool,
    ) -> Result<(), Failure> {
        self.node.progress("downloading and verifying");
        let (script, tag) = ([DOWNLOAD_SCRIPT, SCRIPT].concat(), &source.manifest.tag);
        let call = store.part_step(&script, "download_node", &self.directories, tag, &source.part);
        let left_out = if keeps_identity { NO_TABLES } else { IDENTITY_TABLES };
        let call = self.in_job_directory(call).env("LEFT_OUT", left_out);
        call.stdin(to_json_line(source)?).check().map(drop)
    }

    /// Puts the downloaded files into place, unless an earlier attempt has, and returns their
    /// source. `clear` must leave the node stopped and without data; it is not called once the node
    /// may hold restored files.
    ///
    /// # Errors
    /// Those of `clear`, or the download is gone.
    pub fn place(
        &self,
        clear: impl FnOnce(&NodeSource) -> Result<(), Failure>,
    ) -> Result<NodeSource, Failure> {
        let output = answer(self.step("read_state"))?;
        let mut lines = output.lines().rev();
        let source = lines.next().and_then(|line| serde_json::from_str(line).ok());
        let gone = || Failure::new("absent", "the download is gone: run a new job");
        let source: NodeSource = source.ok_or_else(gone)?;
        if lines.next() != Some("cleared") {
            clear(&source)?;
        }
        self.node.progress("putting the files into place");
        self.step("place_files").check()?;
        Ok(source)
    }

    /// Removes the job's directories.
    ///
    /// # Errors
    /// The node cannot be reached.
    pub fn clean_up(&self) -> Result<(), Failure> {
        self.step("clean_up").check().map(drop)
    }
}
