//! When which node may start: the guard, the strategies and the state machine of a job.
//!
//! Pure: events and the time come in as data, transitions and effects go out. Nothing here waits,
//! reads a clock or talks to anything.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]
extern crate alloc;

mod bound;
mod conflicts;
mod consistency;
mod forecast;
mod gate_failure;
mod gates;
mod gauge;
mod guard;
mod health;
mod instruction;
mod job;
mod lease;
mod names;
mod observe;
mod order;
mod outcome;
mod phase;
mod policy;
mod preflight;
mod proposal;
mod reason;
mod round_request;
mod second_view;
mod sets;
mod signs;
mod stage;
mod state;
mod strategies;
mod transition;
mod troubles;
mod waves;
mod window;
mod windows;

pub use bound::{Bound, Limit};
pub use consistency::{Consistency, UnknownConsistency};
pub use forecast::{Fit, Forecast};
pub use gate_failure::GateFailure;
pub use gates::{Gate, Question, UnknownGate, judge};
pub use gauge::{Excess, Gauge, Measurements};
pub use guard::{Guard, Outs, Verdict, may_start};
pub use health::{Health, NodeHealth, PortState};
pub use instruction::{Instructed, Instruction, Setting};
pub use job::{Effect, Event, Job, JobError, LookoutRequest, NodeRun};
pub use lease::{Holder, LeaseAnswer, NoLease, Standing, Votes, clears, lease_nodes};
pub use names::{JobId, NodeKey};
pub use observe::{RingView, Round, SchemaView, SelfAnswer, SelfView, observers};
pub use outcome::{Outcome, StopCause};
pub use phase::{End, Phase};
pub use policy::{FailureBudget, Guarantee, Impact, MaxOut, Policy, StagePolicy, Strategy};
pub use preflight::{
    Checked, Detaching, LiveAction, Look, NoVersion, Probe, ServiceIssue, ServiceIssueKind, Sharer,
    Skew, Unreached, UnreachedKind,
};
pub use proposal::{Group, Proposed};
pub use reason::{OutCause, PassesBy, Reason, SetReason};
pub use round_request::{Patience, RoundRequest};
pub use second_view::{SecondView, second_observer};
pub use sets::Family;
pub use signs::{Signs, Suspicion};
pub use stage::StageRun;
pub use transition::{IllegalTransition, Transition};
pub use troubles::{Trouble, TroubleKind, troubles};
pub use waves::Waves;
pub use window::{BadWindow, Window};
pub use windows::{Moment, Windows};
