//! The command's arguments.
use quorate_lifecycle::TableChoice;
use quorate_sdk::{Args, Argument, Arguments, Failure};
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScrubMode {
    Online,
    Offline,
    Delete,
    Replace,
}

#[derive(Arguments)]
pub(crate) struct ScrubFlags {
    /// online, offline (stops Cassandra), delete (moves SSTables away), or replace (the whole
    /// node).
    #[argument(default = "online")]
    #[argument(choice = "online", choice = "offline", choice = "delete", choice = "replace")]
    mode: String,
    /// Also drop damaged counter partitions (modes online and offline).
    pub(crate) skip_corrupted: bool,
    /// SSTables to scrub at once in mode online (default: 1).
    #[argument(shown_as = "sstable-jobs")]
    pub(crate) jobs: Option<u32>,
    /// In mode offline, check each value against its type (slow).
    pub(crate) validate: bool,
    /// Heap of sstablescrub in mode offline (default: 256M).
    #[argument(role = Identifier, value_name = "SIZE")]
    pub(crate) heap: Option<String>,
    /// In mode delete, select the SSTable with this file name.
    #[argument(role = Identifier, value_name = "NAME")]
    pub(crate) sstable: Vec<String>,
    /// In mode delete, select all SSTables of the table.
    #[argument(conflicts = "sstable")]
    pub(crate) all_sstables: bool,
    /// Only this node: its address or host id (required in mode replace).
    #[argument(role = Identifier, value_name = "NODE")]
    pub(crate) node: Vec<String>,
    /// Fail if a node is not healthy this long after startup.
    wait_timeout: Option<Duration>,
}

/// The checked arguments.
pub(crate) struct ScrubOptions {
    pub(crate) flags: ScrubFlags,
    pub(crate) choice: TableChoice,
    /// The first chosen keyspace.
    keyspace: String,
}

impl ScrubOptions {
    pub(crate) fn describe() -> Vec<Argument> {
        let help = "Table to scrub; mode online also takes several, or whole keyspaces";
        [TableChoice::arguments(help), ScrubFlags::describe()].concat()
    }

    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let choice = TableChoice::read(args)?;
        let keyspace = choice.keyspaces().into_iter().next().unwrap_or_default();
        let options = Self { flags: ScrubFlags::read(args)?, choice, keyspace };
        let (flags, mode, count) = (&options.flags, options.mode()?, options.choice.names().len());
        let replaces = mode == ScrubMode::Replace;
        let needs = |what| {
            Err(Failure::usage(format!("--mode {} needs {what}", flags.mode)).for_argument("mode"))
        };
        // A saved keyspace alone must not start the scrub of all its tables.
        if !replaces && args.texts("table").is_ok_and(|names| names.is_empty()) {
            return needs("--table KS.TABLE");
        }
        if !replaces && mode != ScrubMode::Online && (count > 1 || options.table().is_empty()) {
            return needs("exactly one --table KS.TABLE: run a job for each table");
        }
        let is_named = !options.sstables()?.is_empty();
        for (flag, is_given, fits) in [
            ("table", count > 0, !replaces),
            ("stall-after", args.duration_ms("stall-after")?.is_some(), replaces),
            ("accept-loss", !args.texts("accept-loss")?.is_empty(), replaces),
            ("also-dead", !args.texts("also-dead")?.is_empty(), replaces),
            ("skip-corrupted", flags.skip_corrupted, mode != ScrubMode::Delete && !replaces),
            ("jobs", flags.jobs.is_some(), mode == ScrubMode::Online),
            ("validate", flags.validate, mode == ScrubMode::Offline),
            ("heap", flags.heap.is_some(), mode == ScrubMode::Offline),
            ("sstable", is_named, mode == ScrubMode::Delete),
            ("all-sstables", flags.all_sstables, mode == ScrubMode::Delete),
            ("wait-timeout", flags.wait_timeout.is_some(), mode != ScrubMode::Online && !replaces),
        ] {
            if is_given && !fits {
                let shown = if flag == "jobs" { "sstable-jobs" } else { flag };
                return Err(Failure::usage(format!(
                    "--{shown} cannot be used with --mode {}",
                    flags.mode
                ))
                .for_argument(flag));
            }
        }
        if let Some(heap) = flags.heap.as_ref().filter(|heap| !is_heap_size(heap)) {
            return Err(Failure::usage(format!("--heap {heap} isn't a size such as 512M or 4G"))
                .for_argument("heap"));
        }
        if mode == ScrubMode::Delete && is_named == flags.all_sstables {
            return Err(Failure::usage("--mode delete needs either --sstable or --all-sstables")
                .for_argument("mode"));
        }
        Ok(options)
    }

    pub(crate) fn mode(&self) -> Result<ScrubMode, Failure> {
        match self.flags.mode.as_str() {
            "online" => Ok(ScrubMode::Online),
            "offline" => Ok(ScrubMode::Offline),
            "delete" => Ok(ScrubMode::Delete),
            "replace" => Ok(ScrubMode::Replace),
            _ => Err(Failure::usage("--mode must be online, offline, delete or replace")
                .for_argument("mode")),
        }
    }

    /// Returns the node of the mode `replace`.
    pub(crate) fn node(&self) -> Result<&str, Failure> {
        match &self.flags.node[..] {
            [node] => Ok(node),
            _ => {
                Err(Failure::usage("--mode replace needs exactly one --node").for_argument("mode"))
            }
        }
    }

    /// Returns the keyspace of the modes `offline` and `delete`.
    pub(crate) fn keyspace_name(&self) -> &str {
        &self.keyspace
    }

    /// Returns the table of those modes.
    pub(crate) fn table(&self) -> &str {
        self.choice.tables_of(&self.keyspace).first().map_or("", String::as_str)
    }

    /// `KEYSPACE.TABLE`.
    pub(crate) fn qualified_table(&self) -> String {
        format!("{}.{}", self.keyspace_name(), self.table())
    }

    pub(crate) fn wait_ms(&self) -> Option<u64> {
        self.flags.wait_timeout.map(|limit| limit.as_millis() as u64)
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
        self.flags.sstable.iter().map(|path| self.stem(path).ok_or_else(|| wrong(path))).collect()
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
