//! Turns the facts of a preflight into issues for the operator, each with a hint.
use crate::preflight_facts::{
    DetachMethod, LiveAction, NodePreflight, PreflightReport, Probe, ProbeFailure, ProbeFailureKind,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString},
    vec::Vec,
};
use quorate_ring::NodeId;

/// With less free space, an action may not even be able to create its files.
const MIN_FREE_KIB: u64 = 1024;
/// Less free space is a warning: outputs stay there until they are fetched.
const LOW_FREE_KIB: u64 = 64 * 1024;
/// An action makes some ten files.
const MIN_FREE_FILES: u64 = 20;
const LOW_FREE_FILES: u64 = 1000;
/// A clock that is certainly further off is reported, because Cassandra orders writes by time.
const MAX_SKEW_MS: i64 = 1000;
/// With fewer sessions, an action and a query to its node cannot run concurrently.
const MIN_SESSIONS: u32 = 2;
/// The number of sessions used at a time.
const WANTED_SESSIONS: u32 = 8;
/// File systems that a restart empties.
const VOLATILE_FILE_SYSTEMS: [&str; 3] = ["tmpfs", "ramfs", "devtmpfs"];
/// Network file systems.
const REMOTE_FILE_SYSTEMS: [&str; 14] = [
    "nfs",
    "nfs4",
    "cifs",
    "smb3",
    "smbfs",
    "9p",
    "afs",
    "ceph",
    "fuse.sshfs",
    "fuse.glusterfs",
    "lustre",
    "gpfs",
    "beegfs",
    "virtiofs",
];

/// An issue found by the preflight, and the nodes that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightIssue {
    /// The kind of issue.
    pub kind: PreflightIssueKind,
    /// Whether a job would fail on these nodes.
    pub is_fatal: bool,
    /// In the order of the ring's list.
    pub nodes: Vec<NodeId>,
    /// A description whose subject is the nodes. It does not name them.
    pub text: String,
    /// How to fix it. Empty if the text says so.
    pub hint: String,
}

/// The kinds of [`PreflightIssue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PreflightIssueKind {
    /// No answer.
    Unreachable,
    /// No login.
    Login,
    /// sudo refuses.
    Sudo,
    /// No `sh`.
    Shell,
    /// The state of actions can't be written.
    Directory,
    /// The disk is full, or nearly.
    Space,
    /// What every node must have isn't there.
    Tools,
    /// nodetool or another program of the job isn't there, or nodetool fails.
    Program,
    /// The command of `--service` can't stop or start Cassandra, or that can't be checked.
    Service,
    /// It runs quorate, and would be rebooted.
    OwnMachine,
    /// Nothing outlives its connection.
    Detachment,
    /// Few sessions.
    Sessions,
    /// The state of actions is on a file system that a restart empties.
    Volatile,
    /// The state of actions is on another machine.
    Remote,
    /// Two nodes have one directory.
    Shared,
    /// Clocks.
    Clock,
    /// Actions run already.
    Live,
}

impl PreflightIssueKind {
    /// Returns a stable, machine-readable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Login => "login",
            Self::Sudo => "sudo",
            Self::Shell => "shell",
            Self::Directory => "directory",
            Self::Space => "space",
            Self::Tools => "tools",
            Self::Program => "program",
            Self::Service => "service",
            Self::OwnMachine => "own-machine",
            Self::Detachment => "detachment",
            Self::Sessions => "sessions",
            Self::Volatile => "volatile",
            Self::Remote => "remote",
            Self::Shared => "shared",
            Self::Clock => "clock",
            Self::Live => "live",
        }
    }
}

/// Returns the issues in a preflight report, worst first. Merges identical issues of several nodes.
pub fn preflight_issues(report: &PreflightReport) -> Vec<PreflightIssue> {
    let mut found = IssueList::default();
    for checked in &report.nodes {
        match &checked.probe {
            Err(failure) => {
                found.add(checked.node, probe_failure_issue(report, checked.node, failure))
            }
            Ok(probe) => {
                for issue in probe_issues(report, probe) {
                    found.add(checked.node, issue);
                }
                if let Some(issue) = version_issue(report, checked, probe) {
                    found.add(checked.node, issue);
                }
            }
        }
    }
    add_shared_directory_issues(report, &mut found);
    add_clock_issues(report, &mut found);
    found.sorted()
}

/// An issue without its nodes.
struct NodeIssue {
    kind: PreflightIssueKind,
    is_fatal: bool,
    text: String,
    hint: String,
}

#[derive(Default)]
struct IssueList(Vec<PreflightIssue>);

impl IssueList {
    fn add(&mut self, node: NodeId, issue: NodeIssue) {
        let NodeIssue { kind, is_fatal, text, hint } = issue;
        let same = |known: &&mut PreflightIssue| {
            (known.kind, known.is_fatal) == (kind, is_fatal)
                && known.text == text
                && known.hint == hint
        };
        match self.0.iter_mut().find(same) {
            Some(known) => known.nodes.push(node),
            None => {
                self.0.push(PreflightIssue { kind, is_fatal, nodes: [node].into(), text, hint })
            }
        }
    }

    fn sorted(mut self) -> Vec<PreflightIssue> {
        self.0.sort_by_key(|issue| (!issue.is_fatal, issue.kind, issue.nodes.first().copied()));
        self.0
    }
}

fn fatal(kind: PreflightIssueKind, text: impl Into<String>, hint: impl Into<String>) -> NodeIssue {
    NodeIssue { kind, is_fatal: true, text: text.into(), hint: hint.into() }
}

fn warning(
    kind: PreflightIssueKind,
    text: impl Into<String>,
    hint: impl Into<String>,
) -> NodeIssue {
    NodeIssue { is_fatal: false, ..fatal(kind, text, hint) }
}

fn probe_failure_issue(
    report: &PreflightReport,
    node: NodeId,
    failure: &ProbeFailure,
) -> NodeIssue {
    let kind = match failure.kind {
        ProbeFailureKind::NoAnswer => PreflightIssueKind::Unreachable,
        ProbeFailureKind::NoLogin | ProbeFailureKind::Local => PreflightIssueKind::Login,
        ProbeFailureKind::SudoDenied => PreflightIssueKind::Sudo,
        ProbeFailureKind::NoShell => PreflightIssueKind::Shell,
    };
    let dead = kind == PreflightIssueKind::Unreachable && report.down.contains(&node);
    match dead {
        true => fatal(
            kind,
            format!("is unreachable, and down in gossip: {}", failure.message),
            "bring the machine back, or run a new job without it: use --ignore-down-nodes, or \
             select other data centers with --dc",
        ),
        false => fatal(kind, &*failure.message, &*failure.hint),
    }
}

fn probe_issues(report: &PreflightReport, probe: &Probe) -> Vec<NodeIssue> {
    let mut found = Vec::new();
    let directory = &probe.directory;
    let elsewhere = "choose another directory with --remote-dir";
    if let Some(error) = &probe.write_error {
        let full = is_out_of_space(probe);
        let text = format!("{} cannot write to {directory}: {error}", probe.user);
        found.push(match full {
            true => fatal(
                PreflightIssueKind::Space,
                text,
                format!("free some disk space, or {elsewhere}"),
            ),
            false => fatal(PreflightIssueKind::Directory, text, elsewhere),
        });
    } else {
        found.extend(space_issue(probe));
    }
    if let Some(error) = &probe.shared_dir_error {
        let hint = "choose another directory with --lease-dir; all operators must use the same one";
        found.push(fatal(PreflightIssueKind::Directory, error, hint));
    }
    if !probe.missing_tools.is_empty() {
        let text = format!("lacks tools that quorate needs: {}", probe.missing_tools.join(", "));
        found.push(fatal(PreflightIssueKind::Tools, text, "install coreutils or BusyBox"));
    }
    for program in &probe.missing_programs {
        found.push(fatal(
            PreflightIssueKind::Program,
            format!("{program} isn't in the PATH of {}", probe.user),
            "add it to the PATH of non-interactive logins (with --sudo: to secure_path in sudoers)",
        ));
    }
    for issue in &probe.service_issues {
        let one = warning(PreflightIssueKind::Service, &*issue.text, &*issue.hint);
        found.push(NodeIssue { is_fatal: issue.is_certain(), ..one });
    }
    if report.local_boot_id.is_some() && report.local_boot_id == probe.boot_id {
        found.push(fatal(
            PreflightIssueKind::OwnMachine,
            "is the machine that quorate runs on: rebooting it would interrupt the job",
            "run quorate on a machine that the job does not reboot, such as a bastion",
        ));
    }
    if probe.detach_method == DetachMethod::Impossible {
        found.push(fatal(
            PreflightIssueKind::Detachment,
            "has neither setsid nor an sh with job control, so commands would not survive a lost \
             connection",
            "install util-linux or BusyBox",
        ));
    }
    if probe.survives_disconnect == Some(false) {
        found.push(fatal(
            PreflightIssueKind::Detachment,
            "kills a login's processes when its connection ends, so commands would not survive a \
             lost connection",
            format!(
                "on the node, run `loginctl enable-linger {}`, set KillUserProcesses=no in \
                 /etc/systemd/logind.conf, and run `systemctl restart systemd-logind`",
                probe.user
            ),
        ));
    }
    found.extend(sessions_issue(probe));
    found.extend(file_system_issue(probe));
    found.extend(live_actions_issue(report, &probe.live_actions));
    found
}

fn is_out_of_space(probe: &Probe) -> bool {
    let below = |free: Option<u64>, min| free.is_some_and(|free| free < min);
    below(probe.free_kib, MIN_FREE_KIB) || below(probe.free_files, MIN_FREE_FILES)
}

fn space_issue(probe: &Probe) -> Option<NodeIssue> {
    let hint = "free some disk space, or choose another directory with --remote-dir";
    let directory = &probe.directory;
    let text = match (probe.free_kib, probe.free_files) {
        (Some(kib), _) if kib < LOW_FREE_KIB => format!("only {kib} KiB free for {directory}"),
        (_, Some(files)) if files < LOW_FREE_FILES => {
            format!("only {files} inodes free for {directory}")
        }
        _ => return None,
    };
    Some(NodeIssue {
        is_fatal: is_out_of_space(probe),
        ..warning(PreflightIssueKind::Space, text, hint)
    })
}

fn sessions_issue(probe: &Probe) -> Option<NodeIssue> {
    let sessions = probe.max_sessions.filter(|sessions| *sessions < WANTED_SESSIONS)?;
    let text = format!(
        "its sshd limits sessions per connection to {sessions}, and quorate uses up to \
         {WANTED_SESSIONS}"
    );
    let issue = warning(
        PreflightIssueKind::Sessions,
        text,
        "set MaxSessions 10 (the default) in its sshd_config",
    );
    Some(NodeIssue { is_fatal: sessions < MIN_SESSIONS, ..issue })
}

fn file_system_issue(probe: &Probe) -> Option<NodeIssue> {
    let kind = probe.file_system.as_deref()?;
    let directory = &probe.directory;
    if VOLATILE_FILE_SYSTEMS.contains(&kind) {
        return Some(warning(
            PreflightIssueKind::Volatile,
            format!("{directory} is on {kind}: a reboot erases the record of which commands ran"),
            "choose a directory on a disk with --remote-dir",
        ));
    }
    REMOTE_FILE_SYSTEMS.contains(&kind).then(|| {
        warning(
            PreflightIssueKind::Remote,
            format!("{directory} is on {kind}: if the file server hangs, commands hang too"),
            "choose a directory on the node's own disk with --remote-dir",
        )
    })
}

fn live_actions_issue(report: &PreflightReport, live: &[LiveAction]) -> Option<NodeIssue> {
    let others: BTreeSet<&LiveAction> =
        live.iter().filter(|action| report.job.as_ref() != Some(&action.job)).collect();
    let first = others.first()?;
    let more = match others.len() {
        1 => String::new(),
        n => format!(" and {} more", n - 1),
    };
    Some(warning(
        PreflightIssueKind::Live,
        format!("is running remote command {} of job {}{more}", first.action, first.job),
        format!(
            "wait for it to end, or run `quorate show {}` on the machine that runs that job",
            first.job
        ),
    ))
}

/// Reports a failed version query. Ignores the expected failure of a down node, and a missing
/// program, which is reported already.
fn version_issue(
    report: &PreflightReport,
    checked: &NodePreflight,
    probe: &Probe,
) -> Option<NodeIssue> {
    let failed = checked.version.as_ref()?.as_ref().err()?;
    let down = report.down.contains(&checked.node) && failed.expected_if_down;
    (!down && probe.missing_programs.is_empty())
        .then(|| fatal(PreflightIssueKind::Program, &*failed.message, &*failed.hint))
}

/// Reports nodes that share a directory, unless they are one machine.
fn add_shared_directory_issues(report: &PreflightReport, found: &mut IssueList) {
    for checked in &report.nodes {
        let Ok(probe) = &checked.probe else { continue };
        let elsewhere = probe
            .directory_peers
            .iter()
            .filter(|other| other.boot_id.is_none() || other.boot_id != probe.boot_id);
        let names: BTreeSet<&str> = elsewhere.map(|other| other.node.as_str()).collect();
        let Some(first) = names.first() else { continue };
        let more = match names.len() {
            1 => String::new(),
            n => format!(" and {} more", n - 1),
        };
        found.add(
            checked.node,
            warning(
                PreflightIssueKind::Shared,
                format!("shares {} with {first}{more} (a shared home directory?)", probe.directory),
                "choose a directory on the node's own disk with --remote-dir",
            ),
        );
    }
}

/// Reports clocks that are certainly off: a node's from most nodes, or the operator's from most
/// nodes.
fn add_clock_issues(report: &PreflightReport, found: &mut IssueList) {
    let mut skews = BTreeMap::new();
    for checked in &report.nodes {
        if let Ok(Probe { clock_skew: Some(skew), .. }) = &checked.probe {
            skews.insert(checked.node, *skew);
        }
    }
    let mut likely: Vec<i64> = skews.values().map(|skew| skew.midpoint_ms()).collect();
    likely.sort_unstable();
    let Some(middle) = likely.get(likely.len() / 2).copied() else { return };
    let ours = skews.values().filter(|skew| exceeds_max_skew(skew.min_ms, skew.max_ms, 0)).count();
    let is_ours = skews.len() > 1 && ours * 2 > skews.len();
    let zero = if is_ours { middle } else { 0 };
    for (node, skew) in &skews {
        if exceeds_max_skew(skew.min_ms, skew.max_ms, zero) {
            let off = describe_skew(skew.midpoint_ms() - zero);
            let than = if is_ours { "most nodes'" } else { "this machine's" };
            let hint = "synchronize the clock (chrony or another NTP client): Cassandra orders \
                writes by time";
            found.add(
                *node,
                warning(PreflightIssueKind::Clock, format!("its clock is {off} {than}"), hint),
            );
        } else if is_ours && exceeds_max_skew(skew.min_ms, skew.max_ms, 0) {
            let off = describe_skew(-middle);
            let text = format!("this machine's clock is {off} that of most nodes");
            found.add(
                *node,
                warning(PreflightIssueKind::Clock, text, "synchronize this machine's clock"),
            );
        }
    }
}

fn exceeds_max_skew(min: i64, max: i64, zero: i64) -> bool {
    min - zero > MAX_SKEW_MS || zero - max > MAX_SKEW_MS
}

/// Describes a skew, rounded to half seconds so that similar nodes are reported together.
fn describe_skew(ms: i64) -> String {
    let half = (ms.abs() + 250) / 500;
    let seconds = match half % 2 {
        0 => (half / 2).to_string(),
        _ => format!("{}.5", half / 2),
    };
    match ms < 0 {
        true => format!("{seconds} s behind"),
        false => format!("{seconds} s ahead of"),
    }
}
