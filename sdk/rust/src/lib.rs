//! The SDK for writing quorate commands and strategies in Rust.
//!
//! A command is a small deterministic program. It receives a node, asks the host to run one action
//! at a time, and decides the next step from the result. It has access only to what the host
//! provides.
//!
//! ```
//! use quorate_sdk::{Args, Failure, Healthy, Host, Node, Outcome, ServiceControl};
//!
//! pub fn run<H: Host + ServiceControl>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
//!     node.stop_cassandra()?;
//!     node.start_cassandra()?;
//!     node.wait(Healthy, args.duration_ms("wait-timeout")?)?;
//!     Ok(Outcome::done("restarted"))
//! }
//! ```
//!
//! **The bounds on `H` are the permissions.** [`Host`] is always granted. Add [`Nodetool`],
//! [`Shell`] or [`Script`] if the command needs them. The built component imports exactly the
//! interfaces whose functions it calls, and the host shows them at installation.
//!
//! Logic is generic over the host, so it is tested natively against [`testing::Scripted`]. Keep it
//! in a file of its own, and turn it into a component in `lib.rs` with [`export_command!`], which
//! expands to nothing in a native build.
//!
//! A strategy is a function that divides the targets of a job into groups. It has no host, because
//! it may not make any request. [`export_strategy!`] turns it into a component.
//!
//! ```
//! use quorate_sdk::{Args, Failure, Group, Proposal, StrategyView};
//!
//! /// One node at a time, and a data center only when the one before it is done.
//! pub fn propose(view: &StrategyView, _: &Args) -> Result<Proposal, Failure> {
//!     let mut groups: std::collections::BTreeMap<&str, Group> = Default::default();
//!     for node in view.nodes.iter().filter(|node| node.is_waiting()) {
//!         let group = groups.entry(&node.data_center).or_default();
//!         group.max_out = Some(1);
//!         group.nodes.push(node.id);
//!     }
//!     Ok(Proposal { groups: groups.into_values().collect() })
//! }
//! ```
//!
//! Return a [`Failure`] to fail a run. A panic becomes a trap, which reports little more than the
//! function's name.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod args;
mod arguments;
mod blocks;
mod call;
pub mod cql;
mod facts;
mod failure;
mod host;
mod jmx;
mod manifest;
mod node;
mod results;
mod service;
mod stages;
pub mod testing;
pub mod words;

#[cfg(target_family = "wasm")]
#[doc(hidden)]
pub mod guest;

// The derive macros emit paths with this crate's name, which must also resolve inside the crate.
extern crate self as quorate_sdk;

pub use args::Args;
pub use arguments::{ArgumentValue, Arguments};
pub use blocks::{
    CassandraPaths, ServiceControl, ServiceStep, SettingValue, Settings, SettingsChange,
    SettingsSave,
};
pub use call::{CallError, Exit, Finished, Output, Request};
pub use facts::NodeFactsExt;
pub use failure::Failure;
pub use host::{
    Backups, Content, Cql, CqlChange, Files, Host, Level, Machines, Nodetool, PeerFiles,
    PeerScript, Repairs, Replicas, Script, Shell, Tunables,
};
pub use jmx::{
    AttributeChange, AttributeValue, BeanValue, Jmx, JmxChange, JmxWrite, SimpleValue,
    bean_property,
};
pub use manifest::{argument, manifest, strategy_manifest};
pub use node::{Call, Node};
pub use quorate_contract::{
    ActionOptions, AfterFailure, Argument, ArgumentKind, ArgumentRole, BackupChange, BackupContext,
    BackupReport, ChangeKind, Claim, Claimed, ClusterChange, CommandHelp, CommandRole, Condition,
    CqlLogin, CqlOptions, CqlRows, DEFAULT_BEANS, DEFAULT_PASSWORD, DataTransfer, DrillResult,
    ErrorExtra, FieldContent, FileFacts, FormField, Group, HealthCheckContext, HelpGroup, Impact,
    JMX_UNAVAILABLE, JmxOperation, JmxOptions, JobState, Keyspace, ListedBackup, ListedState,
    LiveFacts, Machine, Manifest, NODETOOL_CALL, NOT_IN_RING, NewMachine, NodeFacts, NodeState,
    NodeValue, Offer, OnLost, Outcome, Permission, PlanContext, PlanDocument, Proposal, Purpose,
    RANDOM_PASSWORD, Range, RemainingRanges, Remedy, RepairQuery, RepairedRanges, ReportItem,
    ResultNote, RingChange, RingRecord, RingRecordMember, RingState, RunContext, RunStatus,
    STAYS_OUT, Select, Stage, StrategyFact, StrategyManifest, StrategyNode, StrategyView,
    StreamKind, Streams, TokenSpan, Topology, Unmet, Upload, UsageHint, WaitResult,
    WritableAttribute, WriteOptions, latest,
};
pub use quorate_sdk_derive::{Arguments, Stages};
pub use results::Results;
pub use service::ServiceCommand;
pub use stages::Stages;

/// The version of this SDK. The SDKs of all languages share it.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The condition that every gate of the node holds in one observation round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Healthy;

impl From<Healthy> for Condition {
    fn from(_: Healthy) -> Self {
        Self::Healthy {}
    }
}

/// Returns the plan of most commands: one stage over all targets.
///
/// # Errors
/// Never fails. The `Result` matches the signature of a `plan` function.
pub fn one_stage(_: &PlanContext) -> Result<PlanDocument, Failure> {
    Ok(PlanDocument::default())
}

/// Makes the crate a component that exports one command. Expands to nothing in a native build.
///
/// - `manifest: fn() -> Manifest`.
/// - `run: fn(&Node<H>, &A) -> Result<Outcome, Failure>`, where `A` is [`Args`] or any type that
///   implements [`Arguments`].
/// - `plan: fn(&PlanContext) -> Result<PlanDocument, Failure>`. It is needed only for several
///   stages, or to check the arguments before any node is touched.
/// - `optional_jmx: [&str; N]`, after `plan` and `run`. It adds these beans to the manifest, and
///   gives `run` a node [`with_jmx`](Node::with_jmx).
/// - `optional_jmx_change: [&str; N]`, after `optional_jmx`. It adds these operations to the
///   manifest, and gives `run` a node [`with_jmx_change`](Node::with_jmx_change).
#[macro_export]
macro_rules! export_command {
    (
        manifest: $manifest:path, plan: $plan:path, run: $run:path, optional_jmx: $beans:expr
        $(, optional_jmx_change: $operations:expr)? $(,)?
    ) => {
        const _: &[&str] = &$beans;
        $(const _: &[&str] = &$operations;)?
        #[cfg(target_family = "wasm")]
        const _: () = {
            fn manifest_with_beans() -> $crate::Manifest {
                let mut manifest = $manifest();
                manifest.beans.extend($beans.map(String::from));
                $(manifest.jmx_operations.extend($operations.map(String::from));)?
                manifest
            }

            fn run_with_jmx(
                node: &$crate::Node<$crate::guest::Real>,
                args: &$crate::Args,
            ) -> Result<$crate::Outcome, $crate::Failure> {
                let node = node.clone().with_jmx();
                $(
                    let _ = $operations;
                    let node = node.with_jmx_change();
                )?
                $run(&node, &$crate::Arguments::read(args)?)
            }

            $crate::export_command!(manifest: manifest_with_beans, plan: $plan, run: run_with_jmx);
        };
    };
    (manifest: $manifest:path, run: $run:path $(,)?) => {
        $crate::export_command!(manifest: $manifest, plan: $crate::one_stage, run: $run);
    };
    (manifest: $manifest:path, plan: $plan:path, run: $run:path $(,)?) => {
        #[cfg(target_family = "wasm")]
        const _: () = {
            use $crate::guest::bindings;
            use bindings::exports::quorate::plugin::command_plugin as exported;

            struct Component;

            impl exported::Guest for Component {
                fn describe() -> String {
                    $crate::guest::describe_command(&$manifest())
                }
                fn plan(context: String) -> Result<String, exported::Error> {
                    $crate::guest::plan(&context, $plan)
                }
                fn run(node: String, context: String) -> Result<String, exported::Error> {
                    $crate::guest::run(&$manifest(), &node, &context, $run)
                }
            }

            bindings::export!(Component with_types_in $crate::guest::bindings);
        };
    };
}

/// Compiles generic functions of a library for the real host, and with them all that they call.
/// Components then link that code instead of each compiling it. This only saves build time: the
/// linker drops what a component does not call. The list may use the names `Node` and `Real`.
#[doc(hidden)]
#[macro_export]
macro_rules! instantiate {
    ($($function:expr),+ $(,)?) => {
        // Unlike a function, a static is compiled even if nothing uses it.
        #[cfg(target_family = "wasm")]
        static _INSTANCES: fn() = || {
            #[allow(unused_imports)]
            use $crate::{Node, guest::Real};
            ::std::hint::black_box([$($function as *const ()),+]);
        };
    };
}

/// Makes the crate a component that exports one strategy. Expands to nothing in a native build.
///
/// - `manifest: fn() -> StrategyManifest`.
/// - `propose: fn(&StrategyView, &A) -> Result<Proposal, Failure>`, where `A` is [`Args`] or any
///   type that implements [`Arguments`]. After a failure, the operator sees its message and the job
///   starts no more nodes.
///
/// Both functions may use the types of [`latest`] instead.
#[macro_export]
macro_rules! export_strategy {
    (manifest: $manifest:path, propose: $propose:path $(,)?) => {
        #[cfg(target_family = "wasm")]
        const _: () = {
            use bindings::exports::quorate::plugin::strategy_plugin as exported;
            use $crate::guest::strategy_bindings as bindings;

            struct Component;

            impl exported::Guest for Component {
                fn describe() -> String {
                    $crate::guest::describe(&$manifest())
                }
                fn propose(view: String) -> Result<String, exported::Error> {
                    $crate::guest::propose(&$manifest(), &view, $propose)
                }
            }

    bindings::export!(Component with_types_in $crate::guest::strategy_bindings);
        };
    };
}
