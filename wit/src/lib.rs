//! The JSON types of the plugin contract `quorate:plugin` 0.1.
//!
//! The WIT files in the folder `0.1` define the types that never change. Data that will grow
//! crosses the boundary as JSON, with the types of this crate. Both the native host and the
//! WebAssembly components link this crate, so `serde` must stay its only required dependency.
//!
//! A host must read the documents of older components, and a component those of newer hosts.
//! Unknown members are therefore ignored in documents from the host (facts, contexts, views). They
//! are refused in a component's requests (manifests, plans, conditions, proposals), because the
//! host would otherwise silently ignore a part of the request.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

mod action;
mod backups;
mod cql;
mod facts;
mod files;
mod form;
mod frozen;
mod help;
mod jmx;
mod jmx_operation;
mod machines;
mod manifest;
mod permission;
mod plan;
mod remedy;
mod repairs;
mod replicas;
mod result_note;
mod results;
mod ring_change;
mod roles;
mod strategy;
mod streams;
pub mod wishes;

pub use action::{FinishedExtra, OnLost, Outcome};
pub use backups::{
    BackupChange, BackupContext, BackupReport, DrillResult, JobState, ListedBackup, ListedState,
    RingRecord, RingRecordMember,
};
pub use cql::{CqlLogin, CqlOptions, CqlRows, DEFAULT_PASSWORD, RANDOM_PASSWORD};
pub use facts::{
    Condition, HealthCheckContext, LiveFacts, NodeFacts, NodeState, RunContext, Topology,
    WaitResult,
};
pub use files::{FileFacts, Upload, WriteOptions};
pub use form::{FieldContent, FormField, Offer, Purpose};
pub use frozen::{ActionOptions, ErrorExtra, StrategyManifest, StrategyNode, StrategyView};
pub use help::{CommandHelp, HelpGroup, UsageHint};
pub use jmx::{DEFAULT_BEANS, JMX_UNAVAILABLE, JmxOptions, WritableAttribute};
pub use jmx_operation::JmxOperation;
pub use machines::{Machine, NewMachine};
pub use manifest::{Argument, ArgumentKind, ClusterChange, Impact, Manifest};
pub use permission::Permission;
pub use plan::{AfterFailure, PlanContext, PlanDocument, Select, Stage};
pub use remedy::Remedy;
pub use repairs::{RemainingRanges, RepairQuery, RepairedRanges, RingState, TokenSpan};
pub use replicas::{Claim, Claimed, Keyspace, Range, Unmet};
pub use result_note::ResultNote;
pub use results::{NodeValue, ReportItem, ResultBuffer, ResultError, RunResult, RunStatus};
pub use ring_change::{ChangeKind, RingChange};
pub use roles::{ArgumentRole, CommandRole};
pub use strategy::{Group, Proposal, StrategyFact};
pub use streams::{DataTransfer, StreamKind, Streams};

/// The documents that have outgrown the released types of the same names. These have every member,
/// and will get more, so build them with `..`.
pub mod latest {
    pub use crate::action::{ActionOptions, ErrorExtra};
    pub use crate::strategy::{StrategyManifest, StrategyNode, StrategyView};
}

/// The version of the contract that this crate describes.
pub const CONTRACT: &str = "0.1.0";

/// The code of a failure after which the node lacks data, however healthy it looks: the guard
/// counts the node as out until its command has run again.
pub const STAYS_OUT: &str = "stays-out";

/// A placeholder for the last argument of a script. The host replaces it with the node's nodetool
/// command line, including the operator's path, port and login. A password is passed in a file that
/// the command line names.
pub const NODETOOL_CALL: &str = "{quorate:nodetool}";

/// The [`NodeState`] of a new host that has not begun to join, and of a node that has left.
pub const NOT_IN_RING: &str = "--";

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
