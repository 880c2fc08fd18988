//! How long a node has been down, and whether a job may start it.
//!
//! Other replicas purge a tombstone after `gc_grace_seconds`. A node that missed the delete and
//! starts later than that brings the deleted rows back, and repair spreads them.
use crate::installation::{Installation, NodeShell, script_query};
use quorate_ports::TransportError;
use quorate_spec::parse_duration;
use quorate_views::counted;
use std::time::Duration;

const SCRIPT: &str = include_str!("downtime.sh");

const DAY: u64 = 86_400;
/// Cassandra's default of `gc_grace_seconds`.
const DEFAULT_GC_GRACE: u64 = 10 * DAY;
/// Cassandra's default of `max_hint_window`, in seconds.
pub(crate) const DEFAULT_HINT_WINDOW: u64 = 3 * 3600;

/// The smallest non-zero `gc_grace_seconds` and its table; `None` if it could not be read.
pub(super) type GcGrace = Option<(u64, String)>;

/// How long a node has been down, in seconds.
#[derive(Clone, Debug, PartialEq, Eq)]
enum DowntimeAge {
    Known(u64),
    /// Only failed starts left traces, the first of them so long ago.
    AtLeast(u64),
    /// Not known, and why.
    Unknown(String),
}

/// The traces that Cassandra left on a node that is down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Downtime {
    age: DowntimeAge,
    hint_window_seconds: u64,
}

/// The consequence of a node's downtime. The texts follow the node's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum DowntimeVerdict {
    /// Hints cover it.
    Harmless,
    /// The node may start, and the operator should know this.
    Warn(String),
    /// Starting the node can bring deleted rows back.
    TooLong(String),
}

impl Downtime {
    /// Reads the node's commit log and log. `conf_dir` is empty if the job names none.
    pub(super) async fn read(shell: &impl NodeShell, conf_dir: &str) -> Self {
        Self::try_read(shell, conf_dir).await.unwrap_or_else(|error| Self::unknown(&error.message))
    }

    async fn try_read(shell: &impl NodeShell, conf_dir: &str) -> Result<Self, TransportError> {
        let installation = Installation::read_for_logs(shell, conf_dir).await?;
        let paths = installation.paths.as_ref();
        let logs = paths.and_then(|paths| paths.log.as_ref()?.strip_suffix("/system.log"));
        let commit_log = match installation.directories() {
            Some(directories) => directories.commitlog().ok(),
            None => paths.and_then(|paths| Some(paths.storage_dir.clone()? + "/commitlog")),
        };
        let conf_dir = paths.map_or(conf_dir, |paths| paths.conf_dir.as_str());
        let arguments =
            [logs, commit_log.as_deref(), Some(conf_dir)].map(Option::unwrap_or_default);
        let answer =
            shell.query(script_query(SCRIPT, &arguments, Duration::from_secs(120))).await?;
        Ok(Self {
            age: Self::parse_age(&String::from_utf8_lossy(&answer.stdout)),
            hint_window_seconds: hint_window_seconds(&installation).unwrap_or(DEFAULT_HINT_WINDOW),
        })
    }

    pub(super) fn unknown(why: &str) -> Self {
        Self { age: DowntimeAge::Unknown(why.into()), hint_window_seconds: DEFAULT_HINT_WINDOW }
    }

    fn parse_age(text: &str) -> DowntimeAge {
        let value = |name: &str| {
            let mut lines = text.lines().filter_map(|line| line.strip_prefix("downtime "));
            lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))
        };
        let number = |name| value(name)?.parse().ok();
        let why = value("unknown").unwrap_or("the script on the node gave no answer");
        (number("seconds").map(DowntimeAge::Known))
            .or_else(|| number("at-least").map(DowntimeAge::AtLeast))
            .unwrap_or_else(|| DowntimeAge::Unknown(why.replace(char::is_control, " ")))
    }

    pub(super) fn verdict(&self, gc_grace: &GcGrace) -> DowntimeVerdict {
        let (limit, source) = match gc_grace {
            Some((seconds, table)) => (*seconds, table.as_str()),
            None => (DEFAULT_GC_GRACE, "assumed, since it could not be read over CQL"),
        };
        let grace = format!("gc_grace_seconds ({}, {source})", format_seconds(limit));
        let unknown = |why: &str| {
            DowntimeVerdict::Warn(format!(
                "cannot tell how long it has been down: {why}. Do not start Cassandra there if \
                 that is longer than {grace}"
            ))
        };
        let (seconds, at_least) = match &self.age {
            DowntimeAge::Known(seconds) => (*seconds, ""),
            DowntimeAge::AtLeast(seconds) if *seconds > limit => (*seconds, "at least "),
            DowntimeAge::AtLeast(_) => {
                return unknown("its log shows only starts that never completed");
            }
            DowntimeAge::Unknown(why) => return unknown(why),
        };
        let down = format!("has been down for {at_least}{}", format_seconds(seconds));
        if seconds > limit {
            DowntimeVerdict::TooLong(format!("{down}, longer than {grace}"))
        } else if seconds > self.hint_window_seconds {
            let window = match self.hint_window_seconds {
                0 => "hints are turned off".into(),
                seconds => format_seconds(seconds),
            };
            DowntimeVerdict::Warn(format!(
                "{down}, longer than the hint window ({window}): it has missed writes, and needs \
                 a repair once it is up (`quorate repair --node NODE`). It must not be down \
                 longer than {grace}"
            ))
        } else {
            DowntimeVerdict::Harmless
        }
    }
}

fn hint_window_seconds(installation: &Installation) -> Option<u64> {
    if installation.setting("hinted_handoff_enabled").is_some_and(quorate_confedit::is_false) {
        return Some(0);
    }
    let Some(text) = installation.setting("max_hint_window") else {
        return Some(installation.setting("max_hint_window_in_ms")?.parse::<u64>().ok()? / 1000);
    };
    match text.strip_suffix('d') {
        Some(days) => days.parse::<u64>().ok()?.checked_mul(DAY),
        None => Some(parse_duration(text).ok()? / 1000),
    }
}

/// Formats a time in its largest unit of which there are at least two.
fn format_seconds(seconds: u64) -> String {
    let units = [(DAY, "day"), (3600, "hour"), (60, "minute")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| seconds >= 2 * size).unwrap_or((1, "second"));
    counted((seconds / size) as usize, unit)
}

#[cfg(test)]
#[path = "measure_downtime_tests.rs"]
mod tests;
