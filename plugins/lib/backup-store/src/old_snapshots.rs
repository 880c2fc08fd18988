//! Clears the snapshots of backups that will never upload them.
use crate::Store;
use quorate_lifecycle::{check_tag, clear_snapshot};
use quorate_node_data::{answer, step};
use quorate_sdk::{Backups, Failure, Files, Host, JobState, Node, Nodetool, Script};

const SCRIPT: &str = include_str!("old_snapshots.sh");

/// Returns the job of a tag `LABEL-JOB` with its state; `None` if quorate does not know the job.
/// Both parts may have dashes, so the longest known id counts.
///
/// # Errors
/// The job's journal cannot be read.
pub fn job_of_tag<'t>(
    host: &impl Backups,
    tag: &'t str,
) -> Result<Option<(&'t str, JobState)>, Failure> {
    for job in tag.match_indices('-').map(|(at, _)| &tag[at + 1..]) {
        let state = host.job_state(job)?;
        if state != JobState::Unknown {
            return Ok(Some((job, state)));
        }
    }
    Ok(None)
}

/// The snapshots that earlier backups have left on the run's node.
pub struct OldSnapshots<'a, H> {
    node: &'a Node<H>,
    directories: &'a [String],
    store: Option<&'a Store<'a, H>>,
}

impl<'a, H: Host + Script + Files + Nodetool + Backups> OldSnapshots<'a, H> {
    /// `directories` are the node's data directories, and `store` is that of the job.
    pub fn new(
        node: &'a Node<H>,
        directories: &'a [String],
        store: Option<&'a Store<'a, H>>,
    ) -> Self {
        Self { node, directories, store }
    }

    /// Clears those whose job is over, whose backup is gone from the store, or whose tag is
    /// `purged`. Returns the tag of each other one, with a sentence for the operator.
    ///
    /// # Errors
    /// The snapshots cannot be listed.
    pub fn clear_abandoned(&self, purged: Option<&str>) -> Result<Vec<(String, String)>, Failure> {
        let call = step(self.node, SCRIPT, "list_old_snapshots", self.directories);
        let output =
            answer(call.env("LOCATION", self.store.map(Store::location).unwrap_or_default()))?;
        let lines =
            output.lines().filter_map(|line| line.strip_prefix("snapshot ")?.rsplit_once(' '));
        let mut kept = Vec::new();
        for (tag, place) in lines.filter(|(tag, _)| check_tag(tag).is_ok()) {
            match self.clear_if_abandoned(tag, place == "here", purged) {
                Ok(None) => self.node.info(&format!("cleared the abandoned snapshot {tag}")),
                Ok(Some(advice)) => {
                    kept.push((
                        tag.into(),
                        format!("the snapshot {tag} still takes space: {advice}"),
                    ));
                }
                Err(failure) => {
                    self.node.warn(&format!("the snapshot {tag} may remain: {failure}"))
                }
            }
        }
        Ok(kept)
    }

    /// Returns advice if the snapshot stays.
    fn clear_if_abandoned(
        &self,
        tag: &str,
        is_for_store: bool,
        purged: Option<&str>,
    ) -> Result<Option<String>, Failure> {
        if !(purged == Some(tag) || is_for_store && self.is_purged(tag)?) {
            let advice = match job_of_tag(self.node.host(), tag)? {
                Some((_, JobState::Closed)) => None,
                Some((job, _)) => Some(format!(
                    "finish its job, or run `quorate cancel {job}`; the next backup then clears it"
                )),
                None if is_for_store => Some(format!(
                    "if its job no longer runs, run `quorate backups purge --tag {tag}`"
                )),
                None => Some(format!(
                    "if its job no longer runs, run `nodetool clearsnapshot -t {tag}`, and remove \
                     .quorate-{tag} from each data directory"
                )),
            };
            if advice.is_some() {
                return Ok(advice);
            }
        }
        clear_snapshot(self.node, tag, self.directories)?;
        step(self.node, SCRIPT, "remove_work_directories", self.directories)
            .env("TAG", tag)
            .check()?;
        Ok(None)
    }

    /// A backup enters the index before its first snapshot, so one that is not there was purged.
    fn is_purged(&self, tag: &str) -> Result<bool, Failure> {
        let Some(store) = self.store else { return Ok(false) };
        Ok(answer(store.step("", "find_purged", &[tag.into()]))?.lines().any(|line| line == tag))
    }
}
