//! The checks of a runbook's shape, which are the same on a server and without one.
use crate::{refusal::Refusal, request::TaskRequest};
use quorate_contract::Manifest;
use std::collections::{BTreeMap, BTreeSet};

/// The most commands in a runbook.
pub const MAX_RUNBOOK_LINES: usize = 30;

/// The most steps of a runbook on all its clusters together.
pub const MAX_RUNBOOK_STEPS: usize = 3_000;

/// The length limit of a runbook's name, in characters.
pub const MAX_RUNBOOK_NAME_CHARS: usize = 64;

/// Checks a runbook's name, its number of commands, and the names of its clusters by group.
///
/// # Errors
/// Something is missing, repeated or past its limit.
pub fn check_runbook(name: &str, lines: usize, groups: &[Vec<String>]) -> Result<(), Refusal> {
    let refuse = |key, why: String, hint: &str| Err(Refusal::invalid(key, why).with_hint(hint));
    if !(1..=MAX_RUNBOOK_NAME_CHARS).contains(&name.chars().count())
        || name.contains(char::is_control)
    {
        let why = format!("expected one line of 1 to {MAX_RUNBOOK_NAME_CHARS} characters");
        return refuse("name", why, "give the runbook another name");
    }
    if !(1..=MAX_RUNBOOK_LINES).contains(&lines) {
        let why = format!("a runbook has 1 to {MAX_RUNBOOK_LINES} commands, not {lines}");
        return refuse("steps", why, "write one command in each line, and split a long runbook");
    }
    if groups.is_empty() || groups.iter().any(Vec::is_empty) {
        return refuse("groups", "each group needs a cluster".into(), "name at least one cluster");
    }
    let clusters = groups.iter().flatten().count();
    if lines * clusters > MAX_RUNBOOK_STEPS {
        let why = format!(
            "{lines} commands on {clusters} clusters are more than {MAX_RUNBOOK_STEPS} steps"
        );
        return refuse("groups", why, "start the runbook several times, for fewer clusters");
    }
    let mut seen = BTreeSet::new();
    match groups.iter().flatten().find(|cluster| !seen.insert(*cluster)) {
        None => Ok(()),
        Some(cluster) => {
            let why = format!("cluster {} occurs twice", cluster.escape_debug());
            refuse("groups", why, "name each cluster once")
        }
    }
}

/// Checks that a request for this command can be a line of a runbook.
///
/// # Errors
/// It creates or deletes a cluster, stops halfway on purpose, or has a flag for one cluster or job.
pub fn check_runbook_line(request: &TaskRequest, command: &Manifest) -> Result<(), Refusal> {
    let (what, hint) = if command.cluster_change.is_some() {
        ("create or delete a cluster", "run this command by itself")
    } else if request.stop_after.is_some() {
        (
            "have --stop-after or --canary: other jobs run between two steps, so each step must \
             leave a sound cluster",
            "let a test cluster go first, or use a canary stage of the command itself",
        )
    } else if !request.confirm.is_empty() {
        ("have --confirm", "give consent when you start the runbook")
    } else if request.steal_lease.is_some() {
        ("have --steal-lease", "if a step meets a lock, add the flag to `quorate continue JOB`")
    } else {
        return Ok(());
    };
    let message = format!("a step of a runbook cannot {what}");
    Err(Refusal { message, ..Refusal::invalid("steps", "").with_hint(hint) })
}

/// Checks that a plugin is still the one that a step was started with. Both hold digests by name.
///
/// # Errors
/// A plugin or a script was changed, added or removed.
pub fn check_same_plugins(
    started: &BTreeMap<String, String>,
    present: &BTreeMap<String, String>,
) -> Result<(), Refusal> {
    let mut names = started.keys().chain(present.keys());
    match names.find(|name| started.get(*name) != present.get(*name)) {
        None => Ok(()),
        Some(name) => Err(changed_since_start(name)),
    }
}

/// Returns the refusal of a step whose plugin or file is no longer that of the runbook's start.
pub fn changed_since_start(what: &str) -> Refusal {
    let message = format!("{what} has changed since the runbook was started");
    let hint = "bring the old version back, so that all clusters get the same; or cancel the \
                runbook, and start it again with --skip for the finished clusters";
    Refusal::conflict("runbook-changed", message, hint)
}
