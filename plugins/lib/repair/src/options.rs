//! The command's arguments.
use quorate_lifecycle::{TableChoice, check_keyspace, check_table};
use quorate_sdk::{Args, ArgumentKind, Arguments, Claim, Failure};
use serde_json::Value;
use std::{collections::BTreeMap, time::Duration};

/// What is repaired; the same for the whole job.
#[derive(Arguments)]
pub(crate) struct RepairScope {
    /// Only this keyspace.
    // After `checked`: every keyspace that is chosen as a whole or in part.
    #[argument(hidden, role = Identifier, role = Keyspaces)]
    pub(crate) keyspace_name: Vec<String>,
    /// Keyspace or table to repair (default: all replicated ones).
    // After `checked`: the tables that are named singly, as `KEYSPACE.TABLE`.
    #[argument(role = Identifier, role = Keyspaces, value_name = "KS[.TABLE]")]
    pub(crate) table: Vec<String>,
    /// Leave out this table of the chosen keyspaces.
    #[argument(
        conflicts = "table",
        role = Identifier,
        role = ExcludedTables,
        value_name = "[KS.]TABLE"
    )]
    pub(crate) exclude_table: Vec<String>,
    /// Leave out tables with TimeWindowCompactionStrategy (default in schedules).
    #[argument(scheduled_default = "true")]
    skip_twcs: bool,
    /// Repair those tables too; overrides --skip-twcs.
    include_twcs: bool,
    /// Repair only among the replicas in this data center.
    #[argument(role = Identifier, shown_as = "dc", value_name = "DC")]
    pub(crate) in_dc: Option<String>,
    /// Approximate amount of data in a segment, such as 500M (default: 1G).
    #[argument(role = Identifier, value_name = "SIZE")]
    pub(crate) segment_size: Option<String>,
    /// Approximate number of segments per node and keyspace, whatever their size.
    pub(crate) segments: Option<u32>,
    /// Run one repair per node and keyspace, without a time limit.
    pub(crate) whole: bool,
    /// Run incremental repairs (needs Cassandra 4.0).
    pub(crate) incremental: bool,
    /// Continue even if Cassandra's auto repair is enabled.
    pub(crate) beside_auto_repair: bool,
    /// Fail if compactions are still pending after --max-wait.
    pub(crate) fail_when_busy: bool,
    /// Maximum number of segments per node.
    #[argument(default = "9000")]
    pub(crate) max_segments: u32,
}

impl RepairScope {
    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let mut scope = Self::read(args)?;
        let choice = TableChoice::parse(&scope.keyspace_name, &scope.table)?;
        (scope.keyspace_name, scope.table) = (choice.keyspaces(), choice.names());
        scope.table.retain(|name| name.contains('.'));
        for name in &scope.exclude_table {
            let (keyspace, table) = name.split_once('.').unzip();
            keyspace.map_or(Ok(()), check_keyspace).and(check_table(table.unwrap_or(name)))?;
        }
        if scope.incremental && scope.in_dc.is_some() {
            let why = "Cassandra marks data as repaired only if all replicas take part";
            return Err(Failure::usage(format!("--incremental cannot be used with --dc: {why}"))
                .for_argument("incremental"));
        }
        scope.segment_bytes()?;
        if scope.segments.is_some_and(|count| !(1..=10_000).contains(&count)) {
            return Err(Failure::usage("--segments must be a number from 1 to 10000")
                .for_argument("segments"));
        }
        Ok(scope)
    }

    /// Returns `true` if TWCS tables are left out. A table that `--table` names never is.
    pub(crate) fn skips_twcs(&self) -> bool {
        self.skip_twcs && !self.include_twcs && self.has_whole_keyspace()
    }

    /// Returns the tables of a keyspace that are named singly.
    pub(crate) fn tables_of(&self, keyspace: &str) -> Vec<String> {
        let own =
            self.table.iter().filter_map(|name| name.strip_prefix(keyspace)?.strip_prefix('.'));
        own.map(String::from).collect()
    }

    /// Returns `false` if only single tables are chosen, from which nothing is left out.
    fn has_whole_keyspace(&self) -> bool {
        self.table.is_empty()
            || self.keyspace_name.iter().any(|name| self.tables_of(name).is_empty())
    }

    pub(crate) fn segment_bytes(&self) -> Result<u64, Failure> {
        let text = self.segment_size.as_deref().unwrap_or("1G");
        let bytes = [('M', 1 << 20), ('G', 1 << 30)].into_iter().find_map(|(unit, factor)| {
            text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(factor)
        });
        bytes.filter(|bytes| *bytes > 0).ok_or_else(|| {
            Failure::usage("--segment-size must be a whole number with M or G, such as 500M")
                .for_argument("segment-size")
        })
    }
}

/// How hard the cluster is pressed; `quorate set` changes each of these.
#[derive(Arguments)]
pub(crate) struct RepairPace {
    /// Fraction of time spent repairing, 0.01 to 1; the rest is pauses.
    #[argument(default = "0.9", tunable, role = Identifier, value_name = "SHARE")]
    intensity: String,
    /// Wait while a replica has more than N pending compactions.
    #[argument(default = "20", tunable)]
    max_pending_compactions: u32,
    /// Longest wait for compactions or other repairs.
    #[argument(default = "30m", tunable)]
    max_wait: Duration,
    /// Time limit of a segment; a slower one is retried, then split.
    #[argument(default = "30m", tunable)]
    segment_timeout: Duration,
    /// Longest wait for a repair that hangs or blocks this one.
    #[argument(default = "3h", tunable)]
    hung_after: Duration,
    /// How replicas validate: parallel, dc (one per DC), sequential.
    #[argument(default = "parallel", tunable, role = Identifier, value_name = "MODE")]
    parallelism: String,
    /// Tables to repair at once, 1 to 4.
    #[argument(default = "1", tunable)]
    job_threads: u32,
}

/// Adds the defaults of the flags of [`RepairPace`] that a command does not declare.
pub(crate) fn with_default_pace(mut given: BTreeMap<String, Value>) -> Args {
    for flag in RepairPace::describe() {
        let text = flag.default.unwrap_or_default();
        let number =
            [("", 1), ("m", 60_000), ("h", 3_600_000)].into_iter().find_map(|(unit, factor)| {
                Some(text.strip_suffix(unit)?.parse::<u64>().ok()? * factor)
            });
        let value = if flag.kind == ArgumentKind::Text { text.into() } else { number.into() };
        given.entry(flag.name).or_insert(value);
    }
    Args::new(given)
}

/// The gate that still blocks a segment after `--max-wait`.
pub(crate) const NO_REPAIR: &str = "no-repair";

impl RepairPace {
    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let pace = Self::read(args)?;
        pace.rest_ms(0)?;
        pace.nodetool_options()?;
        if pace.segment_timeout.is_zero() {
            return Err(
                Failure::usage("--segment-timeout can't be 0").for_argument("segment-timeout")
            );
        }
        if args.flag("incremental")? && pace.parallelism != "parallel" {
            return Err(Failure::usage("--incremental needs --parallelism parallel")
                .for_argument("incremental"));
        }
        Ok(pace)
    }

    /// The pause after a repair of this length, by Reaper's formula.
    pub(crate) fn rest_ms(&self, took_ms: u64) -> Result<u64, Failure> {
        let share = self.intensity.parse().ok().filter(|it: &f64| (0.01..=1.0).contains(it));
        let share = share.ok_or_else(|| {
            Failure::usage("--intensity must be a number from 0.01 to 1").for_argument("intensity")
        })?;
        Ok((took_ms as f64 / share - took_ms as f64).round() as u64)
    }

    /// Returns the options of `nodetool repair` that differ from its defaults.
    pub(crate) fn nodetool_options(&self) -> Result<Vec<String>, Failure> {
        let mut words = match self.parallelism.as_str() {
            "parallel" => vec![],
            "dc" => vec!["-dcpar".into()],
            "sequential" => vec!["-seq".into()],
            _ => {
                return Err(Failure::usage("--parallelism must be parallel, dc or sequential")
                    .for_argument("parallelism"));
            }
        };
        match self.job_threads {
            1 => {}
            2..=4 => words.extend(["-j".into(), self.job_threads.to_string()]),
            _ => {
                return Err(Failure::usage("--job-threads must be a number from 1 to 4")
                    .for_argument("job-threads"));
            }
        }
        Ok(words)
    }

    /// A light claim does not wait for compactions.
    pub(crate) fn claim(&self, replicas: &[String], is_light: bool) -> Claim {
        let below = self.compaction_limit();
        let mut gates = vec![NO_REPAIR.into()];
        gates.extend((!is_light).then(|| format!("pending-compactions<{below}")));
        Claim { nodes: replicas.to_vec(), gates, patience_ms: self.max_wait_ms() }
    }

    /// Returns the lowest number of pending compactions that holds a segment back.
    pub(crate) fn compaction_limit(&self) -> u64 {
        u64::from(self.max_pending_compactions) + 1
    }

    pub(crate) fn max_wait_ms(&self) -> u64 {
        self.max_wait.as_millis() as u64
    }

    pub(crate) fn limit_ms(&self, is_doubled: bool) -> u64 {
        self.segment_timeout.as_millis() as u64 * if is_doubled { 2 } else { 1 }
    }

    /// How long a replica gets to come back before skipped segments are tried again.
    pub(crate) fn retry_delay_ms(&self) -> u64 {
        self.max_wait.min(Duration::from_secs(60)).as_millis() as u64
    }

    pub(crate) fn hung_after_ms(&self) -> u64 {
        self.hung_after.as_millis() as u64
    }
}
