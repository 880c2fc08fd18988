//! A task: a request with a place in a cluster's queue, and the changes that it goes through.
mod approval_state;
mod parking;
mod recovery;
mod state;
mod step;

pub use approval_state::{Approval, ApprovalState};
pub use parking::Parking;
pub use recovery::Recovery;
pub use state::{TASK_STATES, TaskState};
pub use step::{Step, StepEnd};

use crate::request::{ContinueOptions, TaskRequest, is_default};
use quorate_contract::CommandRole;
use quorate_schedule::Windows;
use serde::{Deserialize, Serialize};

/// The kinds of work that have their own share of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkKind {
    /// A repair, which may last days.
    Repair,
    /// A backup, which must not wait for days.
    Backup,
    /// Any other command.
    #[default]
    Other,
}

impl WorkKind {
    /// Returns the kind of a command with these roles.
    pub fn of(roles: &quorate_spec::CommandRoles) -> Self {
        match (roles.has(CommandRole::Repair), roles.has(CommandRole::Backup)) {
            (true, _) => Self::Repair,
            (false, true) => Self::Backup,
            (false, false) => Self::Other,
        }
    }
}

/// Returns `true` if a job that is done passes as a step. `has_doubt` stands for findings and
/// skipped nodes. A repair or a backup of some nodes is partial on purpose. An upgrade of some
/// nodes is too, but leaves no sound cluster.
pub fn step_passes(
    request: &TaskRequest,
    kind: WorkKind,
    is_partial: bool,
    has_doubt: bool,
) -> bool {
    !has_doubt && (!is_partial || kind != WorkKind::Other && !request.selects_all_nodes())
}

/// What a task needs of its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Needs {
    /// It needs the cluster's lease, so no other such task runs beside it.
    pub is_disruptive: bool,
    /// The cluster's saved windows apply to it.
    pub affects_clients: bool,
    /// Its command declares roles, so no name of an argument has a meaning.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub declares_roles: bool,
    /// Its command declares that it never changes anything.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_reads: bool,
    /// It cannot be undone, so it waits for a canary cluster even if it affects no client.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_irreversible: bool,
    /// The kind of its work.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: WorkKind,
}

/// The place of a task in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The server will begin or continue it.
    Waiting,
    /// The server prepares or runs its job.
    Running,
    /// It waits for an operator's decision. It has ended halfway, so that no disruptive task
    /// begins, or it is a step that has not passed.
    Blocked,
    /// It has ended, and left the queue.
    Ended,
}

/// How a task ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskResult {
    /// All nodes are done.
    Done,
    /// A node failed, or the job could not begin.
    Failed,
    /// It stopped with nodes left.
    Stopped,
    /// An operator cancelled it.
    Cancelled,
}

impl TaskResult {
    /// Returns the result's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Stopped => "stopped",
            Self::Cancelled => "cancelled",
        }
    }
}

/// An operator's request to end a task. A cancellation includes a stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Halt {
    /// `quorate stop`.
    Stop,
    /// `quorate cancel`.
    Cancel,
}

impl Halt {
    pub(crate) fn result(self) -> TaskResult {
        match self {
            Self::Stop => TaskResult::Stopped,
            Self::Cancel => TaskResult::Cancelled,
        }
    }
}

/// An error of the engine, as the command line would print it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskError {
    /// What failed.
    pub text: String,
    /// The host, job or file concerned; may be empty.
    pub at: String,
    /// Possible fixes.
    pub hints: Vec<String>,
    /// The name of the command's argument that is at fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub argument: Option<String>,
    /// The exit code of a local run with this error.
    pub exit_code: u8,
}

/// A delay before the next try.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deferral {
    /// The time of the next try, in milliseconds since 1970.
    pub until: u64,
    /// A job outside this server has the cluster's lease. The try does not count as failed.
    pub is_locked_out: bool,
    /// The error of the last try.
    pub error: TaskError,
}

/// A change of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskChange {
    /// A second operator approved it.
    Approved,
    /// Its approval expires at this time, unless its job exists by then. With `None`, it has lost
    /// its turn in a runbook, so no time runs.
    ApprovalLasts(Option<u64>),
    /// Its approval has expired, so it needs another.
    ApprovalExpired,
    /// Its runbook no longer waits for it. If it has not begun, it never will.
    StepClosed(StepEnd),
    /// It goes before all other tasks, and gets this position.
    MovedToFront(i64),
    /// The server begins or continues its job.
    Started,
    /// Its job exists, and has these windows from now on.
    JobWindows(Windows),
    /// Whether its job can be stopped and continued without losing a decision.
    Parkable(bool),
    /// Its job has waited for a node for too long, for this reason; `None` if it no longer does.
    Held(Option<String>),
    /// The server stops its job, to continue it later. Holds the reason.
    Parking(String),
    /// An operator sends its job an instruction.
    Instructed {
        /// The instruction as it is typed.
        text: String,
        /// The instruction ends the task.
        halt: Option<Halt>,
    },
    /// The process that ran its job is gone.
    Interrupted,
    /// A try failed, and is repeated later.
    Deferred {
        /// The delay.
        deferral: Deferral,
        /// A run of its job is unfinished.
        is_interrupted: bool,
    },
    /// A run of its job has ended.
    RunEnded {
        /// The number of runs that the job has had.
        runs: u32,
        /// See [`Task::holds_queue`].
        holds_queue: bool,
        /// See [`Task::limited_runs`].
        #[serde(default, skip_serializing_if = "is_default")]
        limited_runs: u32,
    },
    /// It waits to be continued, with the rest of its `--stop-after`.
    Parked(Option<u32>),
    /// It was done, and a further run did not begin. Holds the error, unless it was withdrawn.
    StillDone(Option<TaskError>),
    /// It has ended.
    Ended {
        /// The result.
        result: TaskResult,
        /// The error that kept its job from running.
        error: Option<TaskError>,
        /// Its job is done, but the job's result is partial.
        #[serde(default, skip_serializing_if = "is_default")]
        is_partial: bool,
        /// Its job has left out targets that were down, or that an operator skipped.
        #[serde(default, skip_serializing_if = "is_default")]
        has_skipped_nodes: bool,
        /// Its job has reported findings.
        #[serde(default, skip_serializing_if = "is_default")]
        has_findings: bool,
    },
}

impl TaskChange {
    /// Returns the end of a task whose job is not done.
    pub(crate) fn ended(result: TaskResult, error: Option<TaskError>) -> Self {
        Self::Ended {
            result,
            error,
            is_partial: false,
            has_skipped_nodes: false,
            has_findings: false,
        }
    }
}

/// A task. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// Its id, which is also its job's.
    pub id: String,
    /// The number from which the id is made. Later tasks have higher numbers.
    pub number: u64,
    /// The cluster's name.
    pub cluster: String,
    /// The request.
    pub request: TaskRequest,
    /// The spellings of its command's flags; `None` if they are not known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub spellings: Option<quorate_spec::FlagSpellings>,
    /// What it needs of the cluster.
    pub needs: Needs,
    /// The operator who asked for it, or `schedule:NAME`.
    pub by: String,
    /// The time of its creation.
    pub created_at: u64,
    /// Its phase.
    pub phase: Phase,
    /// Its place in the queue, lowest first. Negative after a move to the front.
    pub position: i64,
    /// The schedule that it belongs to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub schedule: Option<String>,
    /// The task on another cluster that must be done before this one begins.
    #[serde(default, skip_serializing_if = "is_default")]
    pub canary: Option<String>,
    /// Its place in a runbook.
    #[serde(default, skip_serializing_if = "is_default")]
    pub step: Option<Box<Step>>,
    /// The reason that its requester gave.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reason: Option<String>,
    /// Its approvals.
    #[serde(flatten)]
    pub approvals: ApprovalState,
    /// The operator who saved the schedule whose slot made it, and who therefore cannot approve it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub scheduled_by: Option<String>,
    /// It was requested and approved as the deletion of its cluster.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deletes_cluster: bool,
    /// Its caller waits for it, so a job that cannot begin fails at once and is not tried again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fails_fast: bool,
    /// The digest of the plan that it must still have when it begins.
    #[serde(default, skip_serializing_if = "is_default")]
    pub plan_digest: Option<String>,
    /// The options of its next or current run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub options: ContinueOptions,
    /// Its job is known to exist. After a crash the job may exist although this is `false`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_job: bool,
    /// The windows of its job.
    #[serde(default, skip_serializing_if = "is_default")]
    pub windows: Option<Windows>,
    /// The number of tries that servers have begun. It tells a late outcome from the current one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tries: u32,
    /// The number of runs of its job whose end the server has handled.
    #[serde(default, skip_serializing_if = "is_default")]
    pub runs: u32,
    /// Its last run left a node unavailable, or a staged change half done.
    #[serde(default, skip_serializing_if = "is_default")]
    pub holds_queue: bool,
    /// The recovery of its job.
    #[serde(flatten)]
    pub recovery: Recovery,
    /// The parking of its job.
    #[serde(flatten)]
    pub parking: Parking,
    /// The reason why its running job has waited for a node for too long.
    #[serde(default, skip_serializing_if = "is_default")]
    pub held: Option<String>,
    /// An operator's request to end it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub halt: Option<Halt>,
    /// The delay before its next try.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deferral: Option<Deferral>,
    /// The number of tries in a row that failed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failed_tries: u32,
    /// The number of runs in a row that were parked because recovery limited them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub limited_runs: u32,
    /// The time of its first start.
    #[serde(default, skip_serializing_if = "is_default")]
    pub started_at: Option<u64>,
    /// The time of its end.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended_at: Option<u64>,
    /// The time at which it was done, if an operator has continued it and no run has ended since.
    #[serde(default, skip_serializing_if = "is_default")]
    pub was_done_at: Option<u64>,
    /// Its result, once it is blocked or has ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub result: Option<TaskResult>,
    /// The error with which it ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub error: Option<TaskError>,
}

/// Writes a number in base 36. A time in milliseconds has eight digits, like a local job's id.
pub(crate) fn id_of(mut number: u64) -> String {
    let mut digits = Vec::new();
    while number > 0 || digits.len() < 8 {
        digits.extend(char::from_digit((number % 36) as u32, 36));
        number /= 36;
    }
    digits.iter().rev().collect()
}

impl Task {
    /// Returns its command line, without the cluster.
    pub fn command_line(&self) -> String {
        self.request.command_line_for(self.spellings.as_ref())
    }

    /// Joins the stored flags of an approval, spelled as in the task's command line.
    pub fn flag_list(&self, stored: &[String]) -> String {
        self.spellings.as_ref().map_or_else(|| stored.join(", "), |own| own.shown_list(stored))
    }

    pub(crate) fn new(
        number: u64,
        cluster: &str,
        (request, needs): (TaskRequest, Needs),
        by: &str,
        now: u64,
    ) -> Self {
        Self {
            id: id_of(number),
            number,
            cluster: cluster.into(),
            options: ContinueOptions {
                stop_after: request.stop_after,
                steal_lease: request.steal_lease.clone(),
                accept_missing_leases: request.accept_missing_leases,
                ..ContinueOptions::default()
            },
            request,
            needs,
            by: by.into(),
            created_at: now,
            phase: Phase::Waiting,
            position: number as i64,
            schedule: None,
            canary: None,
            step: None,
            reason: None,
            approvals: ApprovalState::default(),
            scheduled_by: None,
            deletes_cluster: false,
            fails_fast: false,
            plan_digest: None,
            has_job: false,
            windows: None,
            tries: 0,
            runs: 0,
            holds_queue: false,
            recovery: Recovery::default(),
            parking: Parking::default(),
            held: None,
            spellings: None,
            halt: None,
            deferral: None,
            failed_tries: 0,
            limited_runs: 0,
            started_at: None,
            ended_at: None,
            was_done_at: None,
            result: None,
            error: None,
        }
    }

    /// Returns its state, as users see it.
    pub fn state(&self) -> TaskState {
        match (self.phase, self.result) {
            (Phase::Waiting, _) if self.recovery.is_needed() => TaskState::Interrupted,
            (Phase::Waiting, _) if self.parking.has_happened() => TaskState::Parked,
            (Phase::Waiting, _) => TaskState::Queued,
            (Phase::Running, _) => TaskState::Running,
            (Phase::Blocked, _) => TaskState::Blocked,
            (Phase::Ended, Some(TaskResult::Done)) => TaskState::Done,
            (Phase::Ended, Some(TaskResult::Failed) | None) => TaskState::Failed,
            (Phase::Ended, Some(TaskResult::Stopped)) => TaskState::Stopped,
            (Phase::Ended, Some(TaskResult::Cancelled)) => TaskState::Cancelled,
        }
    }

    /// Returns `false` for a task of a slot or of self-healing. No token's name has a colon.
    pub(crate) fn is_by_operator(&self) -> bool {
        !self.by.contains(':')
    }

    /// Returns its place in a runbook that still waits for it.
    pub fn open_step(&self) -> Option<&Step> {
        self.step.as_deref().filter(|step| step.end.is_none())
    }

    /// Returns `true` if an operator has moved it to the front.
    pub fn is_front(&self) -> bool {
        self.position < 0
    }

    /// Returns `true` if its job must begin work on no further node.
    pub fn is_stopping(&self) -> bool {
        self.parking.reason().is_some() || self.halt.is_some()
    }

    /// Returns `true` if it is still in the try that `started` had begun.
    pub fn is_in_try_of(&self, started: &Self) -> bool {
        self.phase == Phase::Running && self.tries == started.tries
    }

    /// Returns the change that ends it without another run. A task that was done stays done.
    pub(crate) fn end_without_run(
        &self,
        result: TaskResult,
        error: Option<TaskError>,
    ) -> TaskChange {
        match self.was_done_at {
            Some(_) => TaskChange::StillDone(error),
            None => TaskChange::ended(result, error),
        }
    }
}
