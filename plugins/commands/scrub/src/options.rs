//! The command's arguments.
use quorate_lifecycle::{check_keyspace, check_table};
use quorate_sdk::{Args, Arguments, Failure};
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScrubMode {
    Online,
    Offline,
    Delete,
}

#[derive(Arguments)]
pub(crate) struct ScrubOptions {
    /// online (nodetool scrub), offline (sstablescrub on the stopped node) or delete (put SSTables
    /// aside, then repair).
    #[argument(default = "online")]
    mode: String,
    /// The table's keyspace.
    pub(crate) keyspace_name: String,
    /// The table.
    pub(crate) table: String,
    /// online, offline: drop damaged partitions of a counter table too.
    pub(crate) skip_corrupted: bool,
    /// online: SSTables that are scrubbed at the same time; 1 where nothing is said.
    pub(crate) jobs: Option<u32>,
    /// offline: check each value against its type, which takes many times as long.
    pub(crate) validate: bool,
    /// offline: the heap of sstablescrub, such as 4G; its own default is 256M.
    pub(crate) heap: Option<String>,
    /// delete: a file of the damaged SSTable, as Cassandra's log names it.
    pub(crate) sstable: Vec<String>,
    /// delete: all SSTables of the table.
    #[argument(conflicts = "sstable")]
    pub(crate) all_sstables: bool,
    /// offline, delete: fail where the node isn't healthy so long after its start.
    wait_timeout: Option<Duration>,
}

impl ScrubOptions {
    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let options = Self::read(args)?;
        let mode = options.mode()?;
        check_keyspace(&options.keyspace_name)?;
        check_table(&options.table)?;
        let is_named = !options.sstables()?.is_empty();
        for (flag, is_given, fits) in [
            ("skip-corrupted", options.skip_corrupted, mode != ScrubMode::Delete),
            ("jobs", options.jobs.is_some(), mode == ScrubMode::Online),
            ("validate", options.validate, mode == ScrubMode::Offline),
            ("heap", options.heap.is_some(), mode == ScrubMode::Offline),
            ("sstable", is_named, mode == ScrubMode::Delete),
            ("all-sstables", options.all_sstables, mode == ScrubMode::Delete),
            ("wait-timeout", options.wait_timeout.is_some(), mode != ScrubMode::Online),
        ] {
            if is_given && !fits {
                return Err(Failure::usage(format!("--mode {} has no --{flag}", options.mode)));
            }
        }
        if let Some(heap) = options.heap.as_ref().filter(|heap| !is_heap_size(heap)) {
            return Err(Failure::usage(format!("--heap {heap} isn't a size such as 512M or 4G")));
        }
        if mode == ScrubMode::Delete && is_named == options.all_sstables {
            return Err(Failure::usage("--mode delete needs either --sstable or --all-sstables"));
        }
        Ok(options)
    }

    pub(crate) fn mode(&self) -> Result<ScrubMode, Failure> {
        match self.mode.as_str() {
            "online" => Ok(ScrubMode::Online),
            "offline" => Ok(ScrubMode::Offline),
            "delete" => Ok(ScrubMode::Delete),
            "replace" => Err(Failure::usage(
                "--mode replace isn't there yet, since quorate can't replace nodes; \
                 --mode delete --all-sstables fetches one table anew",
            )),
            _ => Err(Failure::usage("--mode is online, offline or delete")),
        }
    }

    /// `KEYSPACE.TABLE`.
    pub(crate) fn qualified_table(&self) -> String {
        format!("{}.{}", self.keyspace_name, self.table)
    }

    pub(crate) fn wait_ms(&self) -> Option<u64> {
        self.wait_timeout.map(|limit| limit.as_millis() as u64)
    }

    /// What the files of each named SSTable begin with: `nb-12-big`.
    pub(crate) fn sstables(&self) -> Result<Vec<String>, Failure> {
        let wrong = |path| {
            let table = self.qualified_table();
            Failure::usage(format!(
                "--sstable {path} isn't a file like nb-12-big-Data.db of {table}"
            ))
        };
        self.sstable.iter().map(|path| self.stem(path).ok_or_else(|| wrong(path))).collect()
    }

    /// Other tables and indexes have files of the same names, so a path has to fit the table.
    fn stem(&self, path: &str) -> Option<String> {
        let mut parts = path.rsplit('/');
        let words: Vec<_> = parts.next()?.splitn(4, '-').take(3).collect();
        let is_plain = |word: &&str| {
            !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        let fits = matches!(words[..], [_, _, "big" | "bti"])
            && words.iter().all(is_plain)
            && parts.next().is_none_or(|it| it.split('-').next() == Some(self.table.as_str()))
            && parts.next().is_none_or(|it| it == self.keyspace_name);
        fits.then(|| words.join("-"))
    }
}

fn is_heap_size(text: &str) -> bool {
    text.strip_suffix(['M', 'm', 'G', 'g']).is_some_and(|number| {
        number.chars().all(|c| c.is_ascii_digit()) && number.parse::<u32>().is_ok_and(|n| n > 0)
    })
}
