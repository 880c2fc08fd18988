//! The rules for a server that was restored from a backup.
//!
//! It cannot know what ran, or what was revoked, after the backup. So the restore stops all tasks,
//! and the server is suspended until an admin has reviewed it.
use crate::{
    fleet::Fleet,
    pool_state::LeaderEnd,
    queue::is_active,
    record::Record,
    refusal::Refusal,
    task::{Phase, Task, TaskChange, TaskError, TaskResult},
    token::Token,
};

fn continue_hint(Task { id, .. }: &Task) -> String {
    format!("check the nodes; if the work is still needed: quorate continue {id} --reopen")
}

/// Stops a task without recovering its job, whose journal may be days behind the nodes.
fn stop_records(task: &Task) -> Vec<Record> {
    // Its job may have left a node down, so a disruptive task blocks its queue.
    let holds = TaskChange::RunEnded { runs: task.runs, holds_queue: true, limited_runs: 0 };
    let error = TaskError {
        text: "the server was restored, and this task may have run since the backup".into(),
        hints: vec![continue_hint(task)],
        exit_code: 4,
        ..TaskError::default()
    };
    let changes = (is_active(task) && task.has_job).then_some(holds).into_iter();
    let changes = changes.chain([TaskChange::ended(TaskResult::Stopped, Some(error))]);
    changes.map(|change| Record::task(task, change)).collect()
}

impl Fleet {
    /// Returns the records that a restore appends to a backup from the time `copied_at`. `admin` is
    /// a new token.
    pub fn suspend_after_restore(&self, copied_at: u64, admin: Token) -> Vec<Record> {
        let mut records = vec![
            Record::Restored { copied_at, reviewer: admin.name.clone() },
            Record::TokenCreated(Box::new(admin)),
        ];
        records.extend(self.people.end_all_logins());
        for (name, pool) in &self.pools {
            records.extend(pool.leader.iter().map(|leader| Record::LeaderEnded {
                pool: name.clone(),
                server: leader.server.clone(),
                reason: LeaderEnd::Lost,
            }));
        }
        let unfinished = self.tasks.values().filter(|task| task.phase != Phase::Blocked);
        records.extend(unfinished.flat_map(stop_records));
        records
    }

    /// Checks that the server may change clusters.
    ///
    /// # Errors
    /// It waits for the review of a restore.
    pub fn check_is_reviewed(&self) -> Result<(), Refusal> {
        if self.unreviewed_restore().is_none() {
            return Ok(());
        }
        let message = "the server was restored from a backup, and is suspended until its review";
        let hint = "an admin must run `quorate server review`, with the new token in \
                    server/admin-token on the server's machine";
        Err(Refusal::conflict("restored", message, hint))
    }

    /// Checks that a caller cannot have been revoked since a backup.
    ///
    /// # Errors
    /// The server waits for the review of a restore, and the caller is not the reviewer.
    pub fn check_trusts(&self, caller: &Token) -> Result<(), Refusal> {
        match self.unreviewed_restore().and_then(|restore| self.tokens.get(&restore.reviewer)) {
            Some(reviewer) if reviewer.digest == caller.digest => Ok(()),
            Some(_) | None => self.check_is_reviewed(),
        }
    }

    /// Checks that the review stays possible without a token.
    ///
    /// # Errors
    /// It is the only one that works before the review.
    pub fn check_is_not_reviewer(&self, token: &str) -> Result<(), Refusal> {
        if self.unreviewed_restore().is_none_or(|restore| restore.reviewer != token) {
            return Ok(());
        }
        let message = format!("token {token} is new, and no other one can review the restore");
        let hint = "revoke it after `quorate server review --accept`";
        Err(Refusal::conflict("last-admin", message, hint))
    }

    /// Returns the risk of deleting a cluster that was half created in the backup. The creation
    /// may have ended since, so even a machine without a running node may hold data.
    pub(crate) fn restored_creation_risk(&self, cluster: &str) -> Option<String> {
        let creation = self.clusters.get(cluster)?.life.creation.as_ref()?;
        let risk = "deleting machines that may be in use since the server's backup";
        self.restoration.as_ref()?.creations.contains(&creation.task).then(|| risk.into())
    }

    /// Returns the record that ends the suspension after a restore.
    ///
    /// # Errors
    /// There is no such suspension.
    pub fn accept_restore(&self) -> Result<Record, Refusal> {
        let accepted = self.unreviewed_restore().map(|restore| restore.copied_at);
        accepted.map(|copied_at| Record::RestoreReviewed { copied_at }).ok_or_else(|| {
            Refusal::conflict("wrong-state", "no restore waits for a review", "nothing is to do")
        })
    }

    /// Refuses to continue a task that has not run since a restore. That includes those that had
    /// failed before the backup, since an operator may have continued them after it.
    pub(crate) fn check_history_is_known(&self, task: &Task) -> Result<(), Refusal> {
        let is_from_backup = self.restoration.as_ref().is_some_and(|restore| {
            task.number <= restore.last_task_number
                && task.ended_at.is_some_and(|at| at <= restore.restored_at)
        });
        if !is_from_backup {
            return Ok(());
        }
        let message =
            format!("task {} is from the server's backup, and may have run since then", task.id);
        Err(Refusal::conflict("restored-task", message, &continue_hint(task)))
    }
}
