//! [`NodeCondition`]: all that decides whether a node may be stopped or started. The rules are in
//! `node_checks`. Durations and ages are seconds, so no clock of the node has to be right.
use crate::{FreeSpace, LeaseHolder, MachineFacts, MaintenanceMark};
use alloc::{format, string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// The longest time for which a node that serves logs nothing. An idle one writes a line an hour.
const MAX_SILENCE_S: u64 = 3900;

/// A directory that has been in use for longer is not taken for the stand-in of a lost disk.
const MAX_WRONG_START_S: u64 = 3600;

/// Cassandra creates the directories of its keyspaces within this time after its launch.
const MAX_LAUNCH_S: u64 = 600;

/// Cassandra's default of `max_hint_window`.
const DEFAULT_HINT_WINDOW_S: u64 = 3 * 3600;

/// One reading of a node. The default says that nothing is known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeCondition {
    /// Its maintenance mark.
    pub mark: Option<MaintenanceMark>,
    /// The time at which that mark was last set or extended, if it was read.
    pub marked_at: Option<u64>,
    /// The jobs that have its node lock.
    pub locked_by: Vec<LeaseHolder>,
    /// The id of the machine's boot.
    pub boot: Option<String>,
    /// A Cassandra process exists; `None` if the login cannot see all processes.
    pub has_process: Option<bool>,
    /// The reason why its configuration cannot be read. No directory is configured then.
    pub unreadable: Option<String>,
    /// Its machine does not answer.
    pub is_unreachable: bool,
    /// Its data directories, and those that the reader was asked about.
    pub directories: Vec<DataDirectory>,
    /// Those of them that are on a file system of `/etc/fstab` which is not mounted.
    pub unmounted: Vec<String>,
    /// The operator has just declared that a data directory may be empty.
    pub may_be_empty: bool,
    /// The configured directory of the commit log has no segment.
    pub lacks_commit_log: bool,
    /// The traces of its processes.
    pub history: NodeHistory,
    /// The time for which other nodes keep its writes; `None` for Cassandra's default.
    pub hint_window_s: Option<u64>,
    /// The limits that unfinished jobs have put on its starts.
    pub blocks: Vec<StartBlock>,
    /// The reasons why Cassandra would not start with the present files.
    pub obstacles: Vec<StartObstacle>,
    /// The jobs whose restore has begun to change tables, and has not ended.
    pub unfinished_restores: Vec<String>,
    /// The job that added the node has not checked its join; `None` if that is unknown.
    pub has_unchecked_join: Option<bool>,
    /// The fullest file system of the data and the commit log.
    pub disk: Option<FreeSpace>,
    /// The memory.
    pub memory: Option<FreeSpace>,
}

/// A directory for SSTables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataDirectory {
    /// Its absolute path.
    pub path: String,
    /// `cassandra.yaml` names it.
    pub is_configured: bool,
    /// It has an SSTable, possibly in a snapshot; `None` if it cannot be read.
    pub has_data: Option<bool>,
    /// The age of its oldest SSTable or keyspace, if the node's history was read.
    pub oldest_age_s: Option<u64>,
}

/// The traces that a node's processes have left.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeHistory {
    /// The age of the last log line of a process that served.
    pub served_age_s: Option<u64>,
    /// That process has logged no shutdown, so it may have served on in silence.
    pub has_ended_silently: bool,
    /// The same moment by the times of files, which a copy resets.
    pub file_age_s: Option<u64>,
    /// The age of the first start that has failed since then.
    pub failed_start_age_s: Option<u64>,
    /// The completed starts in the log, oldest first.
    pub starts: Vec<CompletedStart>,
    /// The processes that may have written SSTables, whether or not they have served.
    pub runs: Vec<ProcessRun>,
    /// The reason why there are no traces.
    pub unknown: Option<String>,
}

/// The life of one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessRun {
    /// The age of its start.
    pub age_s: u64,
    /// The least age of its end.
    pub end_age_s: u64,
}

/// A start after which the node served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompletedStart {
    /// The age of its first log line.
    pub age_s: u64,
    /// The downtime before it; `None` if the log begins with this start.
    pub downtime_s: Option<u64>,
}

/// A limit that a job has put on every start of a node, until it has finished its work there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartBlock {
    /// The file that has the limit.
    pub file: String,
    /// Cassandra exits. Otherwise it runs without clients, or outside the ring.
    pub prevents_start: bool,
    /// The job, if the limit names it.
    pub job: Option<String>,
}

/// A fault in the files with which Cassandra would start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartObstacle {
    /// The fault.
    pub problem: String,
    /// The way forward.
    pub cure: String,
    /// `false` if the node may start all the same.
    pub is_certain: bool,
}

/// The smallest non-zero `gc_grace_seconds` of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GcGrace {
    /// The value.
    pub seconds: u64,
    /// Its table; `None` if it could not be read, and Cassandra's default is assumed.
    pub table: Option<String>,
}

impl Default for GcGrace {
    fn default() -> Self {
        Self { seconds: 10 * 86_400, table: None }
    }
}

/// A node just before a job stops it. The journal has it, for the start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct BeforeStop {
    /// The time, in milliseconds since 1970.
    pub at: u64,
    /// The data directories that had SSTables.
    pub filled_directories: Vec<String>,
}

impl BeforeStop {
    pub(crate) fn age_s(&self, now: u64) -> u64 {
        now.saturating_sub(self.at) / 1000
    }
}

impl NodeCondition {
    /// Returns the condition of a node that cannot be read for this reason.
    pub fn unknown(why: &str) -> Self {
        let history = NodeHistory { unknown: Some(why.into()), ..NodeHistory::default() };
        Self { unreadable: Some(why.into()), history, ..Self::default() }
    }

    /// Returns the configured hint window, or else Cassandra's default.
    pub fn effective_hint_window_s(&self) -> u64 {
        self.hint_window_s.unwrap_or(DEFAULT_HINT_WINDOW_S)
    }

    /// Returns the directories that `cassandra.yaml` names.
    pub fn configured_directories(&self) -> impl Iterator<Item = &DataDirectory> {
        self.directories.iter().filter(|directory| directory.is_configured)
    }

    /// Returns the reason why it is unknown whether every configured directory has data.
    pub fn why_data_is_unknown(&self) -> Option<String> {
        let closed = self.configured_directories().find(|it| it.has_data.is_none());
        self.unreadable.clone().or(closed.map(|it| format!("cannot read {}", it.path)))
    }

    /// Returns the record of a stop at `now`, in milliseconds since 1970.
    pub fn before_stop(&self, now: u64) -> BeforeStop {
        let filled = self.configured_directories().filter(|it| it.has_data == Some(true));
        BeforeStop { at: now, filled_directories: filled.map(|it| it.path.clone()).collect() }
    }

    /// Returns the facts that the rules of self-healing judge.
    pub fn machine_facts(&self) -> MachineFacts {
        let found = Vec::from_iter(self.configured_directories().map(|it| it.has_data));
        let has_data = match self.directories.iter().any(|it| it.has_data == Some(true)) {
            true => Some(true),
            false => (!found.is_empty() && !found.contains(&None)).then_some(false),
        };
        MachineFacts {
            has_process: self.has_process,
            has_data,
            lacks_a_directory: self.lacks_commit_log || found.iter().any(|it| *it != Some(true)),
            is_blocked: !self.blocks.is_empty(),
            disk: self.disk,
            memory: self.memory,
        }
    }

    /// Returns the longest downtime of a down node that any trace shows. The time of a file never
    /// shortens it. A mark precedes its stop, so it counts only if the log is silent.
    pub fn downtime_s(&self, now: u64) -> Option<u64> {
        let NodeHistory { served_age_s, file_age_s, has_ended_silently, .. } = self.history;
        let mark_age_s = self.mark_age_s(now);
        let may_be_idle = has_ended_silently && file_age_s.is_some();
        let shown = |age_s: u64| match may_be_idle && age_s <= MAX_SILENCE_S {
            true => age_s.min(mark_age_s.unwrap_or(0)),
            false => age_s,
        };
        served_age_s.map(shown).or(mark_age_s).max(file_age_s)
    }

    /// Returns the longest downtime that a node which is up again has had in its maintenance.
    pub(crate) fn past_downtime_s(&self, now: u64) -> Option<u64> {
        let mark_age_s = self.mark_age_s(now)?;
        if self.history.served_age_s.is_none() {
            return Some(mark_age_s);
        }
        let downtime = |it: &CompletedStart| it.downtime_s.unwrap_or(mark_age_s - it.age_s);
        self.history.starts.iter().filter(|it| it.age_s < mark_age_s).map(downtime).max()
    }

    /// Returns the directories that have lost their data. If the job has stopped the node, only
    /// those count that had data before.
    pub fn lost_directories(&self, own_stop: Option<&BeforeStop>, now: u64) -> Vec<String> {
        let is_empty = |it: &DataDirectory| {
            it.has_data == Some(false) || self.was_filled_by_a_start(it, own_stop, now)
        };
        // A job may move the data, and drop the old directory from the configuration.
        let has_all =
            self.unreadable.is_none() && self.configured_directories().all(|it| !is_empty(it));
        let counts = |it: &&DataDirectory| match own_stop {
            Some(stop) => !has_all && stop.filled_directories.contains(&it.path),
            None => it.is_configured,
        };
        let lost = self.directories.iter().filter(counts).filter(|it| is_empty(it));
        lost.map(|it| it.path.clone()).collect()
    }

    /// Returns `true` if the operator has declared that these directories are new. A member has
    /// data somewhere, so that cannot hold for all of them.
    pub fn is_declared_new(&self, lost: &[String]) -> bool {
        self.may_be_empty && self.configured_directories().any(|it| !lost.contains(&it.path))
    }

    /// A process that starts with an empty directory soon writes SSTables there.
    pub(crate) fn was_filled_by_a_start(
        &self,
        directory: &DataDirectory,
        own_stop: Option<&BeforeStop>,
        now: u64,
    ) -> bool {
        let Some(age_s) = directory.oldest_age_s else { return false };
        let mut runs =
            self.history.runs.iter().filter(|it| (it.end_age_s..=it.age_s).contains(&age_s));
        runs.any(|run| {
            Some(run.age_s) < self.absence_s(own_stop, now)
                || own_stop.is_none() && self.is_recent_stand_in(run, age_s)
        })
    }

    /// Returns `true` if this run has created a directory of this age beside an older one, and the
    /// node has hardly served since. No mark or job need know of such a start at boot.
    fn is_recent_stand_in(&self, run: &ProcessRun, age_s: u64) -> bool {
        let NodeHistory { served_age_s: Some(served_age_s), starts, .. } = &self.history else {
            return false;
        };
        let follows_service =
            |it: &CompletedStart| it.age_s == run.age_s && it.downtime_s.is_some();
        let has_served_briefly = starts.iter().any(follows_service)
            && (*served_age_s..served_age_s + MAX_WRONG_START_S).contains(&age_s);
        // A later directory is a copy: not every stop is logged, so the run may seem to go on.
        run.age_s < age_s + MAX_LAUNCH_S
            && (has_served_briefly || *served_age_s > run.age_s)
            && self.configured_directories().any(|it| it.oldest_age_s > Some(run.age_s))
    }

    /// Returns `true` if the node has served since the job's stop or the mark.
    pub(crate) fn has_returned(&self, own_stop: Option<&BeforeStop>, now: u64) -> bool {
        let absence_s = self.absence_s(own_stop, now);
        self.history.starts.iter().any(|start| Some(start.age_s) < absence_s)
    }

    /// Returns the age of the job's stop, or else of the mark.
    fn absence_s(&self, own_stop: Option<&BeforeStop>, now: u64) -> Option<u64> {
        own_stop.map(|stop| stop.age_s(now)).or(self.mark_age_s(now))
    }

    fn mark_age_s(&self, now: u64) -> Option<u64> {
        self.mark.as_ref().map(|mark| now.saturating_sub(mark.since) / 1000)
    }
}
