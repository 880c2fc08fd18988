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
    /// online, offline (stops Cassandra), or delete (also stops it, moves SSTables away, repairs).
    #[argument(default = "online")]
    mode: String,
    /// Keyspace of the table.
    pub(crate) keyspace_name: String,
    /// Table to scrub.
    pub(crate) table: String,
    /// Also drop damaged counter partitions (not in mode delete).
    pub(crate) skip_corrupted: bool,
    /// SSTables to scrub at once in mode online (default: 1).
    pub(crate) jobs: Option<u32>,
    /// In mode offline, check each value against its type (slow).
    pub(crate) validate: bool,
    /// Heap of sstablescrub in mode offline (default: 256M).
    pub(crate) heap: Option<String>,
    /// In mode delete, select the SSTable with this file name.
    pub(crate) sstable: Vec<String>,
    /// In mode delete, select all SSTables of the table.
    #[argument(conflicts = "sstable")]
    pub(crate) all_sstables: bool,
    /// Fail if a node is not healthy this long after startup.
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
                return Err(Failure::usage(format!(
                    "--{flag} cannot be used with --mode {}",
                    options.mode
                )));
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
                "--mode replace is not supported; use --mode delete --all-sstables to rebuild one \
                 table from its replicas",
            )),
            _ => Err(Failure::usage("--mode must be online, offline or delete")),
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
                "--sstable {path} is not an SSTable file of {table}, such as nb-12-big-Data.db"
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
