//! The command's arguments.
use quorate_lifecycle::{check_keyspace, check_table};
use quorate_sdk::{Args, Arguments, Failure};
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScrubMode {
    Online,
    Offline,
    Delete,
    Replace,
}

#[derive(Arguments)]
pub(crate) struct ScrubOptions {
    /// online, offline (stops Cassandra), delete (moves SSTables away), or replace (the whole
    /// node).
    #[argument(default = "online")]
    #[argument(choice = "online", choice = "offline", choice = "delete", choice = "replace")]
    mode: String,
    /// Keyspace of the table (required, except in mode replace).
    #[argument(role = Identifier, role = Keyspaces)]
    keyspace_name: Option<String>,
    /// Table to scrub (required, except in mode replace).
    #[argument(role = Identifier, value_name = "NAME")]
    table: Option<String>,
    /// Also drop damaged counter partitions (modes online and offline).
    pub(crate) skip_corrupted: bool,
    /// SSTables to scrub at once in mode online (default: 1).
    pub(crate) jobs: Option<u32>,
    /// In mode offline, check each value against its type (slow).
    pub(crate) validate: bool,
    /// Heap of sstablescrub in mode offline (default: 256M).
    #[argument(role = Identifier)]
    pub(crate) heap: Option<String>,
    /// In mode delete, select the SSTable with this file name.
    #[argument(role = Identifier, value_name = "NAME")]
    pub(crate) sstable: Vec<String>,
    /// In mode delete, select all SSTables of the table.
    #[argument(conflicts = "sstable")]
    pub(crate) all_sstables: bool,
    /// In mode replace, the node: its address or host id.
    #[argument(role = Identifier)]
    node: Option<String>,
    /// Fail if a node is not healthy this long after startup.
    wait_timeout: Option<Duration>,
}

impl ScrubOptions {
    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let options = Self::read(args)?;
        let mode = options.mode()?;
        let replaces = mode == ScrubMode::Replace;
        if !replaces {
            let missing = |flag| {
                Failure::usage(format!("--mode {} needs --{flag}", options.mode))
                    .for_argument("mode")
            };
            check_keyspace(
                options.keyspace_name.as_ref().ok_or_else(|| missing("keyspace-name"))?,
            )?;
            check_table(options.table.as_ref().ok_or_else(|| missing("table"))?)?;
        }
        let is_named = !options.sstables()?.is_empty();
        for (flag, is_given, fits) in [
            ("keyspace-name", options.keyspace_name.is_some(), !replaces),
            ("table", options.table.is_some(), !replaces),
            ("node", options.node.is_some(), replaces),
            ("stall-after", args.duration_ms("stall-after")?.is_some(), replaces),
            ("accept-loss", !args.texts("accept-loss")?.is_empty(), replaces),
            ("also-dead", !args.texts("also-dead")?.is_empty(), replaces),
            ("skip-corrupted", options.skip_corrupted, mode != ScrubMode::Delete && !replaces),
            ("jobs", options.jobs.is_some(), mode == ScrubMode::Online),
            ("validate", options.validate, mode == ScrubMode::Offline),
            ("heap", options.heap.is_some(), mode == ScrubMode::Offline),
            ("sstable", is_named, mode == ScrubMode::Delete),
            ("all-sstables", options.all_sstables, mode == ScrubMode::Delete),
            (
                "wait-timeout",
                options.wait_timeout.is_some(),
                mode != ScrubMode::Online && !replaces,
            ),
        ] {
            if is_given && !fits {
                return Err(Failure::usage(format!(
                    "--{flag} cannot be used with --mode {}",
                    options.mode
                ))
                .for_argument(flag));
            }
        }
        if let Some(heap) = options.heap.as_ref().filter(|heap| !is_heap_size(heap)) {
            return Err(Failure::usage(format!("--heap {heap} isn't a size such as 512M or 4G"))
                .for_argument("heap"));
        }
        if mode == ScrubMode::Delete && is_named == options.all_sstables {
            return Err(Failure::usage("--mode delete needs either --sstable or --all-sstables")
                .for_argument("mode"));
        }
        Ok(options)
    }

    pub(crate) fn mode(&self) -> Result<ScrubMode, Failure> {
        match self.mode.as_str() {
            "online" => Ok(ScrubMode::Online),
            "offline" => Ok(ScrubMode::Offline),
            "delete" => Ok(ScrubMode::Delete),
            "replace" => Ok(ScrubMode::Replace),
            _ => Err(Failure::usage("--mode must be online, offline, delete or replace")
                .for_argument("mode")),
        }
    }

    pub(crate) fn node(&self) -> Result<&str, Failure> {
        let usage = "--mode replace needs --node instead of --host: it also edits the seed lists \
                     of the other nodes";
        self.node.as_deref().ok_or_else(|| Failure::usage(usage).for_argument("mode"))
    }

    /// Returns the keyspace; empty in the mode `replace`.
    pub(crate) fn keyspace_name(&self) -> &str {
        self.keyspace_name.as_deref().unwrap_or_default()
    }

    /// Returns the table; empty in the mode `replace`.
    pub(crate) fn table(&self) -> &str {
        self.table.as_deref().unwrap_or_default()
    }

    /// `KEYSPACE.TABLE`.
    pub(crate) fn qualified_table(&self) -> String {
        format!("{}.{}", self.keyspace_name(), self.table())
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
            .for_argument("sstable")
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
            && parts.next().is_none_or(|it| it.split('-').next() == Some(self.table()))
            && parts.next().is_none_or(|it| it == self.keyspace_name());
        fits.then(|| words.join("-"))
    }
}

fn is_heap_size(text: &str) -> bool {
    text.strip_suffix(['M', 'm', 'G', 'g']).is_some_and(|number| {
        number.chars().all(|c| c.is_ascii_digit()) && number.parse::<u32>().is_ok_and(|n| n > 0)
    })
}
