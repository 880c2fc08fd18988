//! Finds the likely cause why a node does not serve, and the next steps.
//!
//! Evidence counts only if it belongs to the end of the last process: a log line must follow the
//! last start, and an event of the machine must be close to Cassandra's last write to its logs.
use crate::{
    node_objections::objection_text,
    node_reading::{NodeAnswer, NodeReading},
    stream_progress::bytes_text,
    time_format::duration,
};
use quorate_schedule::Objection;
use serde::Serialize;

/// The longest time for which a running Cassandra is expected to write to none of its logs.
const MAX_QUIET_S: u64 = 3600;
/// The longest time from a shutdown to the boot that belongs to it.
const MAX_REBOOT_S: u64 = 900;
/// The tolerance between the times of the kernel's log and of files.
const CLOCK_SLACK_S: u64 = 30;
/// A disk with less room than two commit log segments is full.
const MIN_FREE_BYTES: u64 = 64 << 20;

/// The reason why a node does not serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DownCause {
    StartBlock,
    ClosedByJob,
    ClosedBySetting,
    ClosedPort,
    NoData,
    FullDisk,
    Heap,
    CommitLog,
    CorruptSstable,
    DiskError,
    BadConfiguration,
    FatalError,
    KernelKill,
    Decommissioned,
    CleanStop,
    Drained,
    Reboot,
    Unreachable,
    NoAccess,
    Unknown,
}

/// Parts of Cassandra's errors with their causes. The first match counts.
const ERROR_MARKS: [(DownCause, &[&str]); 6] = [
    (DownCause::FullDisk, &["No space left on device", "Insufficient disk space"]),
    (DownCause::Heap, &["Java heap space", "GC overhead limit"]),
    (DownCause::CommitLog, &["CommitLogReadException", "CommitLogReplayException"]),
    (DownCause::CorruptSstable, &["CorruptSSTableException"]),
    (DownCause::DiskError, &["FSReadError", "FSWriteError", "FSNoDiskAvailableForWriteError"]),
    (
        DownCause::BadConfiguration,
        &["ConfigurationException", "Invalid yaml", "Fatal configuration error"],
    ),
];

/// Returns the cause with its evidence, which may be empty; `None` if the node is up or starting.
pub(crate) fn diagnose(node: &NodeReading) -> Option<(DownCause, String)> {
    let traces = &node.traces;
    // A restored or wiped node may have nothing in a directory until its job has repaired it.
    let is_refilled = node.answer == NodeAnswer::NoClients && node.block(false).is_some();
    let found = match &node.answer {
        NodeAnswer::Starting => return None,
        _ if node.is_up() => return None,
        NodeAnswer::Unreachable(why) if !node.is_seen_up() => {
            Some((DownCause::Unreachable, why.clone()))
        }
        NodeAnswer::Unreachable(why) | NodeAnswer::NoLogin(why) => {
            Some((DownCause::NoAccess, why.clone()))
        }
        NodeAnswer::Stopped => cause_of_end(node),
        // A failure policy leaves the JVM running after the loss of a disk.
        _ if !node.lost_directories.is_empty() && !node.is_seen_up() && !is_refilled => {
            lost_data(node)
        }
        NodeAnswer::Silent(why) => logged_error(node).or_else(|| {
            let cause = if node.is_seen_up() { DownCause::NoAccess } else { DownCause::Unknown };
            Some((cause, why.clone()))
        }),
        NodeAnswer::NotAsked | NodeAnswer::Serving | NodeAnswer::NoClients => logged_error(node)
            .or_else(|| shown_by(DownCause::Decommissioned, &traces.left_line))
            .or_else(|| Some((DownCause::ClosedByJob, node.block(false)?.file.clone())))
            .or_else(|| shown_by(DownCause::Drained, &traces.stop_line))
            .or_else(|| closed_port(node)),
    };
    Some(found.unwrap_or((DownCause::Unknown, String::new())))
}

fn shown_by(cause: DownCause, evidence: &Option<String>) -> Option<(DownCause, String)> {
    Some((cause, evidence.clone()?))
}

fn lost_data(node: &NodeReading) -> Option<(DownCause, String)> {
    let paths = &node.lost_directories;
    (!paths.is_empty()).then(|| (DownCause::NoData, paths.join(", ")))
}

fn closed_port(node: &NodeReading) -> Option<(DownCause, String)> {
    if node.answer != NodeAnswer::NoClients {
        return None;
    }
    if !node.traces.starts_cql? {
        return Some((DownCause::ClosedBySetting, "start_native_transport: false".into()));
    }
    // The port is also closed during a start, a join and a drain.
    let is_normal = node.streams.as_ref().is_some_and(|stats| stats.mode == "NORMAL");
    (is_normal && node.is_seen_up() && !node.traces.never_opened_cql)
        .then(|| (DownCause::ClosedPort, String::new()))
}

fn logged_error(node: &NodeReading) -> Option<(DownCause, String)> {
    let traces = &node.traces;
    // The log keeps the error of a start block that has been lifted since.
    let fatal = traces.fatal_line.as_ref().filter(|line| !line.contains("_by_quorate_job_"));
    let line = fatal.or(traces.halt_line.as_ref()).or(traces.heap_line.as_ref())?;
    let known = ERROR_MARKS.iter().find(|(_, marks)| marks.iter().any(|mark| line.contains(mark)));
    Some((known.map_or(DownCause::FatalError, |(cause, _)| *cause), line.clone()))
}

fn cause_of_end(node: &NodeReading) -> Option<(DownCause, String)> {
    let traces = &node.traces;
    let is_at_end = |age_s: u64, max_later_s: u64| {
        let fits = |end_s: u64| age_s.saturating_sub(end_s) <= CLOCK_SLACK_S;
        traces
            .log_age_s
            .is_some_and(|end_s| fits(end_s) && end_s.saturating_sub(age_s) <= max_later_s)
    };
    let ago =
        |what: &str, age_s: u64| format!("{what} {} ago", duration(age_s.saturating_mul(1000)));
    let reboot = |max_later_s: u64| {
        let follows_end = |age_s: &u64| Some(*age_s) <= traces.log_age_s;
        let age_s = traces.boot_age_s.filter(follows_end)?;
        is_at_end(age_s, max_later_s).then(|| (DownCause::Reboot, ago("it booted", age_s)))
    };
    let orderly_stop = || {
        let stop = shown_by(DownCause::CleanStop, &traces.stop_line)?;
        Some(reboot(MAX_REBOOT_S).filter(|_| node.condition.mark.is_none()).unwrap_or(stop))
    };
    let kernel_kill = || {
        let (_, line) =
            traces.kills.iter().flatten().find(|kill| is_at_end(kill.0, MAX_QUIET_S))?;
        Some((DownCause::KernelKill, line.clone()))
    };
    // With -XX:OnOutOfMemoryError, the JVM is killed before Cassandra can log the error.
    let heap_dump = || {
        let age_s = traces.heap_dump_age_s.filter(|age_s| is_at_end(*age_s, MAX_QUIET_S))?;
        Some((DownCause::Heap, ago("Java wrote a heap dump", age_s)))
    };
    let full_disk = || {
        let disk = node.disks.iter().find(|disk| disk.free_bytes < MIN_FREE_BYTES)?;
        Some((
            DownCause::FullDisk,
            format!("{} has {} free", disk.mount, bytes_text(disk.free_bytes)),
        ))
    };
    let block = node.block(true).map(|block| {
        block.job.as_ref().map_or_else(|| block.file.clone(), |job| format!("job {job}"))
    });
    shown_by(DownCause::StartBlock, &block)
        .or_else(|| shown_by(DownCause::Decommissioned, &traces.left_line))
        .or_else(|| lost_data(node))
        .or_else(|| logged_error(node))
        .or_else(orderly_stop)
        .or_else(heap_dump)
        .or_else(|| reboot(MAX_QUIET_S))
        .or_else(kernel_kill)
        .or_else(full_disk)
}

impl DownCause {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::StartBlock => "an unfinished job blocks its start",
            Self::ClosedByJob => "a job keeps clients out until the node is repaired",
            Self::ClosedBySetting => "its configuration keeps the CQL port closed",
            Self::ClosedPort => "its CQL port was closed, probably with `nodetool disablebinary`",
            Self::NoData => "a data directory has no data files",
            Self::FullDisk => "a disk ran out of space",
            Self::Heap => "Java ran out of heap memory",
            Self::CommitLog => "a commit log file is damaged",
            Self::CorruptSstable => "an SSTable is damaged",
            Self::DiskError => "Cassandra could not read or write a disk",
            Self::BadConfiguration => "Cassandra refused its configuration",
            Self::FatalError => "Cassandra stopped after an error",
            Self::KernelKill => "the machine ran out of memory, and the kernel killed Java",
            Self::Decommissioned => "it was decommissioned",
            Self::CleanStop => "it was stopped in an orderly way",
            Self::Drained => "it was drained, and not restarted",
            Self::Reboot => "the machine rebooted, and Cassandra did not start with it",
            Self::Unreachable => "its machine does not answer",
            Self::NoAccess => "quorate cannot query it, but Cassandra may be running",
            Self::Unknown => "none found in its logs or on its disks",
        }
    }
}

/// Returns the next steps, each a sentence and a command line. `flags` select the cluster.
pub(crate) fn next_steps(node: &NodeReading, flags: &str) -> Vec<(&'static str, String)> {
    let on_node = |verb: &str| format!("quorate {verb} {}{flags}", node.name);
    let (job, verb) = match node.answer {
        NodeAnswer::Stopped | NodeAnswer::Unreachable(_) => ("node start", Some("start")),
        // No other job starts a node in maintenance.
        _ if node.condition.mark.is_some() => ("node start", None),
        _ => ("restart --node", Some("restart")),
    };
    // Both jobs need a ring.
    let Some(verb) = verb.filter(|_| node.member.is_none()) else {
        return steps_for_cause(node, flags, &on_node, on_node(job));
    };
    let by_hand = format!("sudo service cassandra {verb}  # on {}; seeds first", node.name);
    let mut steps = steps_for_cause(node, flags, &on_node, by_hand.clone());
    // Only a job checks the downtime before its start.
    if let Some(index) = steps.iter().position(|(_, line)| *line == by_hand) {
        let sentence = "Do not start it if it was down for longer than gc_grace_seconds while \
                        other nodes ran. If another node is up, name it as the seed host";
        steps.insert(index, (sentence, on_node("node show") + " --seed-host LIVE_NODE"));
    }
    steps
}

fn steps_for_cause(
    node: &NodeReading,
    flags: &str,
    on_node: &dyn Fn(&str) -> String,
    start: String,
) -> Vec<(&'static str, String)> {
    let read_log = ("Read its warnings and errors", on_node("node log") + " --warnings");
    let find_job = ("If an unfinished job has closed the port, finish it", "quorate jobs".into());
    let replace = on_node("replace --node") + " --dry-run";
    let stop = ("Stop it now", on_node("node stop"));
    if node.was_down_too_long {
        let replace = ("It would bring deleted rows back, so plan its replacement", replace);
        return node.is_seen_up().then_some(stop).into_iter().chain([replace]).collect();
    }
    let Some((cause, _)) = diagnose(node) else {
        if !node.lost_directories.is_empty() {
            return vec![("Unless that directory is new, stop the node now", stop.1)];
        }
        return match (node.is_up(), &node.condition.mark) {
            (true, None) => Vec::new(),
            (true, Some(_)) => vec![("End its maintenance", on_node("node start"))],
            (false, _) => vec![("Follow its start", on_node("node log") + " --follow")],
        };
    };
    match cause {
        DownCause::StartBlock | DownCause::ClosedByJob => {
            match node.block(true).and_then(|block| block.job.as_ref()) {
                Some(job) => {
                    vec![("Finish that job", format!("quorate continue {job} --retry-failed"))]
                }
                None => vec![("Find that job, and continue it", "quorate jobs".into())],
            }
        }
        DownCause::ClosedBySetting => vec![find_job],
        DownCause::ClosedPort if node.condition.mark.is_some() => vec![find_job],
        DownCause::ClosedPort => vec![
            find_job,
            (
                "If no job and no person needs it closed, open the port",
                on_node("run --node") + " --impact none -- nodetool enablebinary",
            ),
        ],
        DownCause::NoData => vec![
            (
                "Do not start it. Check that its disks are mounted, and look again",
                on_node("node show"),
            ),
            ("If its data is lost, plan its replacement", replace),
            (
                "Or plan its restore from a backup",
                on_node("restore-node --node") + " --tag TAG --dry-run",
            ),
        ],
        DownCause::FullDisk => {
            vec![(
                "Free some space, but delete no live SSTable or commit log. Then start it",
                start,
            )]
        }
        DownCause::Heap => vec![read_log, ("Start it; if this happens again, raise -Xmx", start)],
        DownCause::KernelKill => vec![("Free some memory, or lower -Xmx. Then start it", start)],
        DownCause::CommitLog => vec![
            ("Move that file out of the commit log's directory. Then start the node", start),
            ("Repair it, because the writes in that file are lost", on_node("repair --node")),
        ],
        DownCause::CorruptSstable => vec![
            read_log,
            ("Choose a way to fix that table", "quorate help scrub".into()),
            ("If the disk is failing, plan the node's replacement", replace),
        ],
        DownCause::DiskError => vec![
            ("Check the disk, its mount and its permissions. Then start the node", start),
            ("If its data is lost, plan its replacement", replace),
        ],
        DownCause::BadConfiguration => {
            vec![("Edit its configuration on the node. Then start it", start)]
        }
        DownCause::FatalError => vec![read_log, ("Remove the cause. Then start it", start)],
        DownCause::CleanStop | DownCause::Drained | DownCause::Reboot => {
            vec![("If nobody is working on it, start it", start)]
        }
        DownCause::Decommissioned => Vec::new(),
        // No other node says that it is down, so the fault may be in quorate's settings.
        DownCause::Unreachable if node.member.is_none() => {
            let saved = ("If its cluster is saved, add -c NAME", "quorate cluster list".into());
            let mut steps = Vec::from_iter((!flags.contains(" -c ")).then_some(saved));
            steps.push(("Check quorate's SSH settings", on_node("doctor --node")));
            steps.push(("If the machine is off, switch it on. Then start Cassandra", start));
            steps
        }
        DownCause::Unreachable => vec![
            ("Check its power and its network. When it is back, start it", start),
            ("If the machine is lost, plan its replacement", replace),
        ],
        DownCause::NoAccess => vec![("Check quorate's access", on_node("doctor --node"))],
        // It may be replaying its commit log or joining, and a restart would undo that.
        DownCause::Unknown if node.answer != NodeAnswer::Stopped => {
            vec![("See what it is doing", on_node("node log"))]
        }
        DownCause::Unknown => vec![("Read its log", on_node("node log")), ("Start it", start)],
    }
}

/// Returns the facts of a node's condition that its diagnosis does not name.
pub(crate) fn condition_notes(node: &NodeReading) -> Vec<String> {
    let (condition, cause) = (&node.condition, diagnose(node).map(|(cause, _)| cause));
    let names_block = matches!(cause, Some(DownCause::StartBlock | DownCause::ClosedByJob));
    let mut notes = Vec::new();
    if let Some((_, paths)) = lost_data(node).filter(|_| cause != Some(DownCause::NoData)) {
        notes.push(format!("it has no data files in {paths}, or only new ones"));
    }
    let blocks = condition.blocks.iter().filter(|_| !names_block).cloned().map(Objection::Blocked);
    let obstacles = condition.obstacles.iter().filter(|it| it.is_certain).cloned();
    let objections = blocks.chain(obstacles.map(Objection::CannotStart));
    notes.extend(objections.map(|objection| objection_text(&objection, 0)));
    notes.extend(condition.locked_by.iter().map(|holder| format!("{holder} works on it")));
    for job in &condition.unfinished_restores {
        notes.push(format!("job {job} has begun a restore here, and not finished it"));
    }
    if condition.has_unchecked_join == Some(true) {
        notes.push("the job that added it has not checked its join; see `quorate jobs`".into());
    }
    // One job may have several blocks in a file.
    notes.dedup();
    notes
}

/// Returns the notes on a stopped node's diagnosis.
pub(crate) fn caveats(node: &NodeReading) -> Vec<String> {
    let (traces, cause) = (&node.traces, diagnose(node).map(|(cause, _)| cause));
    let is_newer = |age_s: Option<u64>| age_s.is_some() && age_s < traces.log_age_s;
    let is_unknown = cause == Some(DownCause::Unknown);
    let caveats = [
        (
            traces.log_age_s.is_none(),
            "cannot read system.log; check --sudo and the setting conf-dir",
        ),
        (
            is_unknown && traces.kills.is_none(),
            "cannot read the kernel's log, which shows out-of-memory kills; that may need --sudo",
        ),
        (
            is_newer(traces.configuration_age_s),
            "the configuration has changed since Cassandra last wrote to its log",
        ),
        (
            is_newer(traces.boot_age_s) && cause != Some(DownCause::Reboot),
            "the machine has rebooted since Cassandra last wrote to its log",
        ),
        (
            is_unknown || is_newer(traces.configuration_age_s),
            "if Java itself fails, only the service's log says why: see `journalctl -u cassandra`",
        ),
    ];
    let due = caveats.into_iter().filter(|(holds, _)| *holds && node.answer == NodeAnswer::Stopped);
    let directory = traces.conf_dir.as_ref().filter(|_| cause == Some(DownCause::BadConfiguration));
    let file =
        directory.map(|directory| format!("its configuration is {directory}/cassandra.yaml"));
    file.into_iter().chain(due.map(|(_, text)| text.into())).collect()
}
