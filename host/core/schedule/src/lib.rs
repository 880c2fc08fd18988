//! Decides when each node may start: the guard, the strategies and the state machine of a job.
//!
//! The crate is pure. Events and the time come in as data; transitions and effects go out. Nothing
//! here waits, reads a clock or does I/O.
#![no_std]
extern crate alloc;

mod check_problem;
mod conflict_graph;
mod consistency;
mod duration_units;
mod fault_evidence;
mod gate_failure;
mod gates;
mod gauge;
mod guard;
mod guarded_sets;
mod health_snapshot;
mod hold_reason;
mod ids;
mod instruction;
mod job;
mod lease_reservation;
mod lease_state;
mod liveness_state;
mod machine;
mod maintenance;
mod node_checks;
mod node_condition;
mod node_statuses;
mod out_cause;
mod outcome;
mod phase;
mod policy;
mod preflight_facts;
mod preflight_issues;
mod quick_polls;
mod restart_state;
mod restarted_nodes;
mod ring_change;
mod round;
mod round_request;
mod scheduler;
mod second_view_rules;
mod stage_selection;
mod state;
mod strategies;
mod strategy_proposal;
mod target_order;
mod transition;
mod wave_lower_bound;
mod waves;
mod window;
mod window_forecast;
mod window_set;

pub use check_problem::{CheckProblem, CheckState, CheckValues, CheckVerdict};
pub use consistency::{Consistency, UnknownConsistency};
pub use duration_units::parse_duration_units;
pub use fault_evidence::{
    ClusterEvidence, EvidenceRequest, FreeSpace, LoginResult, MachineFacts, MemberEvidence,
    NodeActivity, NodetoolResult, PowerState, SeedEntry, SuspectEvidence,
};
pub use gate_failure::GateFailure;
pub use gates::{Gate, RoundQuery, UnknownGate, check_gates};
pub use gauge::{Gauge, GaugeExcess, Measurements};
pub use guard::{Guard, Outages, Verdict, may_start};
pub use guarded_sets::ReplicationGroup;
pub use health_snapshot::{ClusterHealth, CqlPortState, NodeHealth};
pub use hold_reason::{ClearedBy, HoldReason, ReplicaSetHold};
pub use ids::{JobId, NodeKey};
pub use instruction::{Instruction, IssuedInstruction, JobSetting};
pub use job::{Job, JobError, NodeRun};
pub use lease_reservation::{BorrowRefusal, LeaseNeed, Reservation};
pub use lease_state::{
    LeaseHolder, LeaseResponse, LeaseState, LeaseVotes, MAX_LEASE_NODES, MissingLease,
    choose_lease_nodes, lease_nodes, required_votes, votes_to_prove_free,
};
pub use liveness_state::{LivenessState, Suspicion};
pub use machine::{JobMachine, MachineEvent};
pub use maintenance::{MaintenanceMark, MarkEntry};
pub use node_checks::{
    DataIntent, Downtime, GuardedStep, NodeCheck, NodeFinding, NodeIntent, Objection,
};
pub use node_condition::{
    BeforeStop, CompletedStart, DataDirectory, GcGrace, NodeCondition, NodeHistory, ProcessRun,
    StartBlock, StartObstacle,
};
pub use node_statuses::NodeStatuses;
pub use out_cause::OutCause;
pub use outcome::{FailureAdvice, Outcome, StopCause};
pub use phase::{JobEnd, NodePhase};
pub use policy::{FailureBudget, Guarantee, Impact, MaxOut, Policy, StagePolicy, Strategy};
pub use preflight_facts::{
    ClockSkew, DetachMethod, DirectoryPeer, LiveAction, NodePreflight, PreflightReport, Probe,
    ProbeFailure, ProbeFailureKind, ReadPath, ServiceIssue, ServiceIssueKind, VersionFailure,
};
pub use preflight_issues::{PreflightIssue, PreflightIssueKind, preflight_issues};
pub use quick_polls::quick_pause_ms;
pub use quorate_contract::{ChangeKind, ClusterChange};
pub use restart_state::RestartState;
pub use ring_change::{ChangeViolation, StageChange};
pub use round::{
    RingView, Round, RoundCost, SchemaView, SubjectReport, SubjectState, pick_observers,
};
pub use round_request::{RoundRequest, RoundWait};
pub use scheduler::{Effect, JobEvent, MonitorRequest, Scheduler};
pub use second_view_rules::{SecondView, second_observer};
pub use stage_selection::StageRun;
pub use strategy_proposal::{CheckedProposal, NodeGroup};
pub use transition::{IllegalTransition, Transition};
pub use wave_lower_bound::{Bottleneck, WaveBound};
pub use waves::{PlannedPause, WavePlan};
pub use window::{InvalidWindow, Window};
pub use window_forecast::{WindowFit, WindowForecast};
pub use window_set::{Windows, ZonedTime};
