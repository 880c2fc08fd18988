//! Decides when each node may start: the guard, the strategies and the state machine of a job.
//!
//! The crate is pure. Events and the time come in as data; transitions and effects go out. Nothing
//! here waits, reads a clock or does I/O.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]
extern crate alloc;

mod conflicts;
mod consistency;
mod forecast;
mod gate_failure;
mod gates;
mod gauge;
mod guard;
mod guarded_sets;
mod health;
mod ids;
mod instruction;
mod job;
mod lease;
mod liveness;
mod order;
mod outcome;
mod phase;
mod policy;
mod preflight;
mod preflight_issues;
mod proposal;
mod reason;
mod round;
mod round_request;
mod second_view;
mod stage;
mod state;
mod strategies;
mod transition;
mod wave_bound;
mod waves;
mod window;
mod windows;

pub use consistency::{Consistency, UnknownConsistency};
pub use forecast::{WindowFit, WindowForecast};
pub use gate_failure::GateFailure;
pub use gates::{Gate, RoundQuery, UnknownGate, check_gates};
pub use gauge::{Gauge, GaugeExcess, Measurements};
pub use guard::{Guard, Outages, Verdict, may_start};
pub use guarded_sets::ReplicationGroup;
pub use health::{ClusterHealth, CqlPortState, NodeHealth};
pub use ids::{JobId, NodeKey};
pub use instruction::{Instruction, IssuedInstruction, JobSetting};
pub use job::{Effect, Job, JobError, JobEvent, MonitorRequest, NodeRun};
pub use lease::{
    LeaseHolder, LeaseResponse, LeaseState, LeaseVotes, MissingLease, lease_nodes,
    votes_to_prove_free,
};
pub use liveness::{LivenessState, Suspicion};
pub use outcome::{Outcome, StopCause};
pub use phase::{JobEnd, NodePhase};
pub use policy::{FailureBudget, Guarantee, Impact, MaxOut, Policy, StagePolicy, Strategy};
pub use preflight::{
    ClockSkew, DetachMethod, DirectoryPeer, LiveAction, NodePreflight, PreflightReport, Probe,
    ProbeFailure, ProbeFailureKind, ServiceIssue, ServiceIssueKind, VersionFailure,
};
pub use preflight_issues::{PreflightIssue, PreflightIssueKind, preflight_issues};
pub use proposal::{CheckedProposal, NodeGroup};
pub use reason::{ClearedBy, HoldReason, OutCause, ReplicaSetHold};
pub use round::{RingView, Round, SchemaView, SubjectReport, SubjectState, pick_observers};
pub use round_request::{RoundRequest, RoundWait};
pub use second_view::{SecondView, second_observer};
pub use stage::StageRun;
pub use transition::{IllegalTransition, Transition};
pub use wave_bound::{Bottleneck, WaveBound};
pub use waves::WavePlan;
pub use window::{InvalidWindow, Window};
pub use windows::{Windows, ZonedTime};
