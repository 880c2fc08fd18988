//! Keeps the tables of an unfinished restore from replacing good backups.
use crate::{RestoreState, UnfinishedRestore, undo_command};
use quorate_sdk::{Backups, Failure, Host, JobState, Node, Remedy, Script};

/// An unfinished restore with the state of its job.
struct RestoreJob {
    restore: UnfinishedRestore,
    is_closed: bool,
}

impl RestoreJob {
    /// Without a mark, the job may have stopped before its truncation, and compactions have done
    /// the rest since. If it has truncated, the node with the mark still refuses.
    fn has_truncated(&self) -> bool {
        let state = self.restore.state;
        state == RestoreState::Truncated || state == RestoreState::Emptied && !self.is_closed
    }

    fn is_roll_back(&self) -> bool {
        matches!(self.restore.state, RestoreState::Truncated | RestoreState::Emptied)
    }
}

/// Refuses a backup of these keyspaces and tables in the middle of their roll-back; no name means
/// all data. Returns a warning if another restore may have left them without some rows.
///
/// # Errors
/// The refusal, or the node cannot be reached.
pub fn check_restores<H: Host + Script + Backups>(
    node: &Node<H>,
    directories: &[String],
    names: &[String],
) -> Result<Option<String>, Failure> {
    let jobs = list_jobs(node, directories, names)?;
    let roll_backs = Vec::from_iter(jobs.iter().filter(|job| job.is_roll_back()));
    if let [first, ..] = roll_backs[..]
        && let Some(last) = roll_backs.iter().rfind(|job| job.has_truncated())
    {
        let ids = roll_backs.iter().map(|job| job.restore.job.as_str());
        let why = describe_refusal(&first.restore, last, &describe_removal(ids));
        return Err(Failure::new("refused", why).with_remedy(Remedy::NewJob));
    }
    Ok(describe_doubt(&jobs))
}

/// Names a restore that may have left any table without some rows. Its source must not expire.
///
/// # Errors
/// The node cannot be reached.
pub fn find_open_restore<H: Host + Script + Backups>(
    node: &Node<H>,
    directories: &[String],
) -> Result<Option<String>, Failure> {
    Ok(describe_doubt(&list_jobs(node, directories, &[])?))
}

fn list_jobs<H: Host + Script + Backups>(
    node: &Node<H>,
    directories: &[String],
    names: &[String],
) -> Result<Vec<RestoreJob>, Failure> {
    let mut jobs = Vec::new();
    for restore in UnfinishedRestore::list(node, directories, names)? {
        if restore.state != RestoreState::Prepared {
            let is_closed = node.host().job_state(&restore.job)? == JobState::Closed;
            jobs.push(RestoreJob { restore, is_closed });
        }
    }
    Ok(jobs)
}

fn describe_doubt(jobs: &[RestoreJob]) -> Option<String> {
    let job = &jobs.iter().find(|job| job.is_roll_back() || !job.is_closed)?.restore.job;
    let removal = describe_removal([job.as_str()].into_iter());
    Some(format!(
        "the restore {job} has not ended, so rows may be missing: finish it, or {removal}"
    ))
}

fn describe_removal<'a>(jobs: impl Iterator<Item = &'a str>) -> String {
    let names = Vec::from_iter(jobs.map(|job| format!(".quorate-restore-{job}")));
    format!("remove {} from each node's first data directory", names.join(" and "))
}

/// Of several tries, the `last` can be finished, and the `first` has saved the old rows.
fn describe_refusal(first: &UnfinishedRestore, last: &RestoreJob, removal: &str) -> String {
    let (job, names) = (&last.restore.job, last.restore.names.join(", "));
    let ways = match last.is_closed {
        true => "start it again. To give it up,".into(),
        false => format!(
            "run `quorate continue {job} --retry-failed`. To give it up, run `quorate cancel \
             {job}`, and then"
        ),
    };
    format!(
        "cannot back up {names} in the middle of the roll-back {job}, because rows may be missing. \
         To finish the roll-back, {ways} get the old rows back with {}, or accept the tables as \
         they are and {removal}. Then make a new backup",
        undo_command(&first.job, &first.names)
    )
}
