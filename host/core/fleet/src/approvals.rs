//! Decides what an approval covers: the request as it was shown, with its limits and its plan.
use crate::{
    cluster::Cluster,
    fleet::Fleet,
    people::without_number,
    record::Record,
    refusal::Refusal,
    request::ContinueOptions,
    task::{Approval, Phase, Task, TaskResult},
    token::{Role, Token, person_of},
};
use quorate_schedule::{JobSetting, Policy};
use std::collections::BTreeSet;

const TWO_PEOPLE_HINT: &str = "one person must ask and another approve, each with single sign-on \
                               or with a token that the token `admin` has created with --person";

/// Returns `true` if two callers may be one person.
fn may_be_same(one: &str, other: &str) -> bool {
    without_number(person_of(one)) == without_number(person_of(other))
}

impl Token {
    /// Returns the approval that this caller needs for flags that weaken a safety check.
    pub(crate) fn approval_for(&self, flags: Vec<String>) -> Option<Approval> {
        (!flags.is_empty() && self.role != Role::Admin)
            .then(|| Approval { requested_by: self.name.clone(), flags })
    }

    /// Checks that this caller may save a schedule with these weakening flags.
    ///
    /// # Errors
    /// There are some, and the caller is no admin.
    pub fn check_may_schedule(&self, flags: &[String]) -> Result<(), Refusal> {
        if flags.is_empty() || self.role == Role::Admin {
            return Ok(());
        }
        let flags = flags.join(", ");
        let message = format!("only an admin may schedule {flags}: it weakens a safety check");
        Err(Refusal::forbidden("admin-needed", message, "remove it, or ask an admin"))
    }
}

impl Task {
    fn set_requesters(&mut self, caller: &Token) {
        self.approvals.set_requesters(caller.holders(), caller.owner.issuer.clone());
    }

    /// Checks that neither of requester and approver could have invented the other's person.
    fn check_issuers(&self, caller: &Token, requested_by: &str) -> Result<(), Refusal> {
        let of_approver =
            caller.owner.issuer.as_ref().filter(|name| self.approvals.requesters().contains(*name));
        let of_requester =
            self.approvals.requester_issuer().filter(|name| caller.holders().contains(*name));
        let Some(issuer) = of_approver.or(of_requester) else { return Ok(()) };
        let message = format!(
            "{} cannot approve a request of {requested_by}: token {issuer} could act as both",
            caller.name
        );
        Err(Refusal::forbidden("own-task", message, TWO_PEOPLE_HINT))
    }

    /// Returns a new task with the approval that its request and these declared risks need.
    pub(crate) fn with_approval(
        mut self,
        caller: &Token,
        cluster: &Cluster,
        risks: &[String],
    ) -> Self {
        self.approvals.add_risks(risks.iter().cloned());
        self.approvals.set_by_admin(caller.role == Role::Admin);
        self.approvals.ask_for(caller.approval_for(self.weakenings(cluster)), false);
        self
    }

    /// Returns `true` if the task waits with an approval that will expire.
    pub fn has_unused_approval(&self) -> bool {
        self.approvals.can_expire()
            && self.phase == Phase::Waiting
            && !self.has_job
            && !self.recovery.is_needed()
    }

    pub(crate) fn has_expired_approval(&self, now: u64) -> bool {
        self.has_unused_approval() && self.approvals.lasts_until().is_some_and(|until| until <= now)
    }

    /// Makes a new task wait for the approval of a second person, even if the caller is an admin.
    pub fn require_second_person(&mut self, caller: &Token, reason: &str) {
        self.set_requesters(caller);
        self.approvals.ask_for_all_risks(&caller.name, reason);
    }

    /// Sets the approval that the caller needs to continue the task with these flags.
    pub(crate) fn ask_to_continue(
        &mut self,
        caller: &Token,
        flags: Vec<String>,
        is_further_work: bool,
    ) {
        let approval = if self.approvals.requesters().is_empty() || flags.is_empty() {
            caller.approval_for(flags)
        } else {
            self.set_requesters(caller);
            Some(Approval { requested_by: caller.name.clone(), flags })
        };
        self.approvals.ask_for(approval, is_further_work);
    }

    /// Checks that no one person could have both asked for the pending approval and given it.
    pub(crate) fn check_is_second_person(&self, caller: &Token) -> Result<(), Refusal> {
        let Some(Approval { requested_by, .. }) = self.pending_approval() else { return Ok(()) };
        let has_asked = |holder: &String| {
            self.approvals
                .requesters()
                .iter()
                .chain([requested_by])
                .any(|other| may_be_same(holder, other))
        };
        // Teams that name no people approve with any other token, unless even an admin must ask.
        let holders = match self.approvals.requesters().is_empty() && caller.owner.person.is_none()
        {
            true => BTreeSet::from([caller.name.clone()]),
            false => caller.holders(),
        };
        let Some(person) = holders.into_iter().find(has_asked) else {
            return self.check_issuers(caller, requested_by);
        };
        let is_own = person_of(requested_by) == person_of(&caller.name);
        let message = match is_own {
            true => "you cannot approve your own request".into(),
            false => format!(
                "{} cannot approve a request of {requested_by}: {person} could act as both",
                caller.name
            ),
        };
        let mut hint = format!("ask a colleague to run `{}`", self.approve_command());
        if !self.approvals.requesters().is_empty() && (!is_own || caller.owner.person.is_none()) {
            hint = TWO_PEOPLE_HINT.into();
        } else if !is_own {
            hint += ", with single sign-on or with a token that another admin has created";
        }
        Err(Refusal::forbidden("own-task", message, &hint))
    }

    /// Returns the approval that the task waits for in its queue.
    pub fn pending_approval(&self) -> Option<&Approval> {
        self.approvals.missing().filter(|_| self.phase == Phase::Waiting)
    }

    /// Returns the command line that approves the current revision, and no later one.
    pub fn approve_command(&self) -> String {
        match self.approvals.revision() {
            1 => format!("quorate queue approve {}", self.id),
            revision => format!("quorate queue approve {} --revision {revision}", self.id),
        }
    }

    /// Returns all known ways in which the task weakens a safety check.
    pub fn weakenings(&self, cluster: &Cluster) -> Vec<String> {
        let flags = self.request.stored_weakenings(&cluster.spec, self.needs);
        let others = self.approvals.risks().iter().filter(|risk| !flags.contains(risk));
        flags.iter().chain(others).cloned().collect()
    }

    /// Returns the ways in which a run with these options passes the limits of the request.
    pub(crate) fn passed_limits(&self, next: &ContinueOptions) -> Vec<String> {
        let mut passed = Vec::new();
        // The last options have no limit if an earlier approval has lifted it.
        if let Some(limit) = self.request.stop_after.and(self.options.stop_after) {
            let unused = if self.has_job { 0 } else { limit };
            match next.stop_after {
                None => passed.push("continuing with all remaining nodes".into()),
                Some(count) if count > unused => {
                    passed.push(format!("continuing with --stop-after {count}"));
                }
                Some(_) => {}
            }
        }
        // A new run counts its failures from zero, whether or not it retries the failed nodes.
        if self.has_job && self.result == Some(TaskResult::Failed) {
            passed.push("continuing after a failure".into());
        }
        // A cancel replaces the result, so the job may have failed before it.
        if self.has_job && self.result == Some(TaskResult::Cancelled) {
            passed.push("continuing after a cancel".into());
        }
        // This also reopens a task that was done long ago.
        passed.extend(next.retry.iter().map(|node| format!("continuing with --retry {node}")));
        if self.has_job && next.retry_failed {
            passed.push("continuing with --retry-failed".into());
        }
        if next.retry_lost {
            passed.push("continuing with --retry-lost".into());
        }
        passed
    }

    /// Returns the record that puts a task back into its queue, because its plan has new risks. It
    /// then waits for an approval, unless an admin asked for it.
    pub(crate) fn requeue_with_risks(&self, risks: Vec<String>) -> Record {
        let mut task = Self { phase: Phase::Waiting, ..self.clone() };
        // No job exists, so nothing is left to recover or to park.
        task.recovery.finish();
        task.parking.abandon();
        task.approvals.ask_for_new_risks(self.scheduled_by.as_ref().unwrap_or(&self.by), risks);
        Record::TaskQueued(Box::new(task))
    }
}

/// Returns `true` if the setting lets a job of so many targets do more at once than its policy.
pub fn loosens(setting: &JobSetting, policy: &Policy, targets: usize) -> bool {
    match setting {
        JobSetting::MaxConcurrency(max) => policy.max_concurrency.is_some_and(|old| *max > old),
        // A stage may have any number of the targets, and a percentage counts those.
        JobSetting::MaxFailures(budget) => {
            (1..=targets).any(|count| budget.allowed(count) > policy.max_failures.allowed(count))
        }
        JobSetting::NodeDonePause(ms) => *ms < policy.node_done_pause_ms,
        JobSetting::Windows(windows) => !policy.windows.is_empty() && *windows != policy.windows,
        JobSetting::Soak(ms) => policy.stages.iter().any(|stage| *ms < stage.planned.soak_ms),
        JobSetting::NoGate(_) => true,
        // All stages belong to the approved command. A tunable has its own declaration.
        JobSetting::YesThrough(_) | JobSetting::Tunable { .. } => false,
    }
}

impl Fleet {
    /// Checks that the caller may give a task's job a setting that [`loosens`] it.
    ///
    /// # Errors
    /// The task or the setting weakens a safety check, and the caller is no admin.
    pub fn check_may_loosen(
        &self,
        caller: &Token,
        task: &Task,
        setting: &JobSetting,
    ) -> Result<(), Refusal> {
        let flags = task.weakenings(self.cluster_for(caller, &task.cluster)?).join(", ");
        if matches!(setting, JobSetting::NoGate(_)) && caller.role != Role::Admin {
            let message = format!("only an admin may set {setting}");
            let hint =
                "ask an admin; or cancel the task, and queue it with that flag for an approval";
            return Err(Refusal::forbidden("admin-needed", message, hint));
        }
        if flags.is_empty() || caller.role == Role::Admin {
            return Ok(());
        }
        let id = &task.id;
        let message = format!(
            "only an admin may set {setting}: task {id} has {flags}, and its approval covers only \
             the limits that it had"
        );
        let hint = format!(
            "ask an admin; or run `quorate cancel {id}`, and queue the remaining nodes with the \
             new limit for another approval"
        );
        Err(Refusal::forbidden("admin-needed", message, &hint))
    }
}
