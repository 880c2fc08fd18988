//! The rules of `quorate serve`: queues, schedules, roles and node health, for many clusters.
//!
//! The crate is pure. A [`Fleet`] is a fold over [`Record`]s. Its methods take a request and the
//! time, and return the records that follow from them. The server writes those to its journal,
//! applies them, and only then acts.
//!
//! A *task* is a request with a place in a cluster's queue. Its job has the same id.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod alarms;
mod approval_expiry;
mod approvals;
mod argument_rules;
mod check;
mod check_alarms;
mod check_in;
mod clock;
mod clock_correction;
mod cluster;
mod coverage_alarms;
mod cron_dialect;
mod dead_nodes;
mod duty;
mod fleet;
mod healing;
mod health;
mod label_members;
mod label_schedules;
mod lifecycle;
mod login;
mod long_waits;
mod member;
mod people;
mod pool_state;
mod pools;
mod queue;
mod record;
mod refusal;
mod repair_schedules;
mod request;
mod request_from_spec;
mod restoration;
mod restoration_state;
mod rollback;
mod room;
mod run_outcome;
mod runbook_limits;
mod runbook_order;
mod runbooks;
mod schedule;
mod scheduled_defaults;
mod sign_on;
mod slots;
mod task;
mod task_changes;
mod task_control;
mod timing;
mod token;
mod token_makers;
mod token_work;
mod weakening;

pub use approvals::loosens;
pub use argument_rules::{BlobReference, check_digest, needs_shell, takes_file};
pub use check::{CheckAlarm, CheckAlarmChange, JobFindings};
pub use check_in::{
    admission::{MachineCredentials, join_token_exists},
    machine::{JoinToken, KeyUse, Machine, MachineReport, MachineRole},
    record::{CheckInRecord, CheckIns, ClusterMachines, Placement},
};
pub use clock::{CLOCK_TOLERANCE_MS, ClockHistory, ClockJump, ClockProblem, is_from_the_future};
pub use cluster::{
    Cluster, ClusterNode, RepairAlarm, Suspension, check_labels, check_remote_settings,
    resolve_paths,
};
pub use cron_dialect::CronDialect;
pub use duty::{Duties, Duty, DutyChange, Waiver};
pub use fleet::{Fleet, Limits};
pub use healing::{
    finding::{
        Diagnosis, FINDING_STATES, Finding, FindingChange, FindingEnd, FindingTask, HealingRecord,
        Hold, HoldKind, finding_id,
    },
    review::{FaultTimes, Review},
    state::Healing,
};
pub use health::{NodeHealth, ProbeHistory};
pub use label_members::MemberCheck;
pub use label_schedules::LabelDraft;
pub use lifecycle::{
    creation::{CreationRequest, check_plain_values, name_taken},
    deletion::check_keeps_cluster,
    progress::ClusterOutcome,
    state::{CLUSTER_STATES, ClusterLife, Creation, LifecycleRecord, Template, TemplateSpec},
};
pub use login::Login;
pub use long_waits::LongWaits;
pub use member::{Member, MemberChange, MemberHold, MemberRecord};
pub use people::{
    GroupMembership, Identity, LoginKind, People, PersonLogin, PersonRecord, parse_person,
    selects_person,
};
pub use pool_state::{DEFAULT_POOL, Instance, Leader, LeaderEnd, Pool, pool_of};
pub use queue::{Verdict, WaitReason};
pub use record::{Record, SlotOutcome};
pub use refusal::{Refusal, RefusalKind};
pub use repair_schedules::RepairSchedules;
pub use request::{ArgumentInput, ContinueOptions, NAME_PATTERN, TaskRequest};
pub use restoration_state::Restoration;
pub use run_outcome::{JobReport, RefusalCause, RunOutcome, StopReason};
pub use runbook_limits::{
    MAX_RUNBOOK_LINES, MAX_RUNBOOK_NAME_CHARS, MAX_RUNBOOK_STEPS, changed_since_start,
    check_runbook, check_runbook_line, check_same_plugins,
};
pub use runbook_order::{OpenStep, RunbookOrder, StepWait};
pub use runbooks::{
    RunbookCluster, RunbookLine, RunbookSubmission, already_started, cannot_skip_first_step,
    cannot_skip_running_step, goes_on_with_runbook, nothing_to_skip,
};
pub use schedule::{Overlap, Schedule, ScheduleSpec};
pub use task::{
    Approval, ApprovalState, Deferral, Halt, Needs, Parking, Phase, Recovery, Step, StepEnd,
    TASK_STATES, Task, TaskChange, TaskError, TaskResult, TaskState, WorkKind, step_passes,
};
pub use task_control::Submission;
pub use timing::{Timing, parse_period};
pub use token::{Group, Owner, Role, Token, check_name, person_of};
pub use token_work::{TokenWork, is_author, normalize_author};
