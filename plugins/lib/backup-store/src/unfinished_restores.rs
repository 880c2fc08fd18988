//! Finds the restores that have begun on a node and have not ended, by their directories.
use quorate_node_data::{answer, step};
use quorate_sdk::{Failure, Host, Node, Script};

const SCRIPT: &str = include_str!("unfinished_restores.sh");

/// The progress of a restore, as far as one node can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RestoreState {
    /// The node shows no change of its data.
    Prepared,
    /// A restore other than a roll-back has advised a `TRUNCATE`, or has begun its load.
    Loading,
    /// A table has lost all SSTables of a roll-back's safety snapshot. Compactions can do that too.
    Emptied,
    /// The marks of a roll-back show that its truncation has begun.
    Truncated,
}

/// A restore whose directory is still on the run's node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnfinishedRestore {
    /// The id of its job.
    pub job: String,
    /// Its progress.
    pub state: RestoreState,
    /// The number of its tables that were asked for; 0 for a restore of the whole node.
    pub table_count: usize,
    /// Those tables, or their keyspaces if they are many.
    pub names: Vec<String>,
}

impl UnfinishedRestore {
    /// Lists the restores of these `KEYSPACE`s and `KEYSPACE.TABLE`s, oldest first; no name means
    /// all data. Leaves out the tables that a later roll-back has replaced.
    ///
    /// # Errors
    /// The node cannot be reached.
    pub fn list<H: Host + Script>(
        node: &Node<H>,
        directories: &[String],
        names: &[String],
    ) -> Result<Vec<Self>, Failure> {
        let call = step(node, SCRIPT, "list_restores", directories);
        let output = answer(call.stdin(names.join("\n")))?;
        if let Some(path) = output.lines().find_map(|line| line.strip_prefix("unreadable ")) {
            node.warn(&format!("cannot look for an unfinished restore in {path}: use --sudo"));
        }
        Ok(output.lines().filter_map(Self::parse).collect())
    }

    fn parse(line: &str) -> Option<Self> {
        let mut words = line.strip_prefix("restore ")?.split_whitespace();
        let job = words.next()?.into();
        let state = match words.next()? {
            "truncated" => RestoreState::Truncated,
            "emptied" => RestoreState::Emptied,
            "loading" => RestoreState::Loading,
            _ => RestoreState::Prepared,
        };
        let table_count = words.next()?.parse().ok()?;
        Some(Self { job, state, table_count, names: words.map(Into::into).collect() })
    }
}

/// Returns the name of the snapshot that the roll-back `job` takes before it truncates.
pub fn safety_snapshot(job: &str) -> String {
    format!("before-restore-{job}")
}

/// Returns the command, in backticks, that gives these keyspaces or tables the rows from before the
/// roll-back `job`.
pub fn undo_command(job: &str, names: &[String]) -> String {
    let flags = String::from_iter(names.iter().flat_map(|name| [" --table ", name]));
    format!("`quorate restore --roll-back --snapshot {}{flags}`", safety_snapshot(job))
}
