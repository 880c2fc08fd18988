//! Turns a [`Spec`](quorate_spec::Spec) into jobs, and runs, continues and controls them.
//!
//! Start with `launch`: it takes a new job through `prepare`, `preflight` and `execute`. `recover`
//! brings an existing job back to `execute`.
//!
//! A [`Session`] works for a [`Client`], which receives all output and answers all questions. This
//! crate has no command line, terminal, HTTP or process-wide state, so several sessions can run
//! concurrently.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod access;
mod clusters;
mod control;
mod cql_requests;
mod error;
mod execute;
mod health_checks;
mod hosts;
mod inspect;
mod installation;
mod launch;
mod machines;
mod maintenance;
mod node_condition;
mod plugins;
mod preflight;
mod prepare;
mod recover;
mod session;

pub use access::passwords::read_reference;
pub use clusters::description::AppliedDescription;
pub use clusters::lifecycle::created_ring;
pub use clusters::manage::{ClusterChange, ClusterManager, SavedCluster, check_cluster};
pub use clusters::protection::runbook_consent_error;
pub use control::cleanup_jobs::{CleanupRequest, RemovedJob};
pub use control::export_import::{ExportRequest, TransferredJob};
pub use control::send_instruction::InstructionDelivery;
pub use cql_requests::coordinators::Coordinators;
pub use cql_requests::output::{CqlChannel, CqlOutput};
pub use cql_requests::statements::CqlRequest;
pub use cql_requests::stress::StressRequest;
pub use error::{Detail, EngineError, EngineErrorCode, EngineErrorKind};
pub use execute::run_locked_jobs::JobOutcome;
pub use inspect::cluster_survey::{ClusterSurvey, DoctorReport, HealthReport};
pub use inspect::fault_evidence::collect_evidence;
pub use inspect::node_survey::machine::LogRequest;
pub use inspect::plan_preview::JobPreview;
pub use inspect::port_prober::{PortProber, PortReading, ProbeTarget, ProbedRing};
pub use inspect::request_check::CheckedRequest;
pub use inspect::table_reader::TableList;
pub use installation::INSTALLATION_FUNCTIONS;
pub use launch::LaunchOutcome;
pub use machines::{
    inventory::{ListedMachine, MachineInventory},
    leftover_machines::LeftoverMachines,
};
pub use plugins::bundled_lookup::{bundled_manifests, is_reserved};
pub use plugins::component_loader::{ComponentLoader, script_name_conflict};
pub use plugins::dry_run::{
    CommandDryRun, DryRun, DryRunEvent, MockAnswers, MockCluster, MockDefaults, StrategyDryRun,
};
pub use plugins::script_commands::wrap_script;
pub use plugins::{
    AllowedPlugin, InstalledPlugin, PluginCandidate, PluginManager, SandboxedComponent,
};
pub use quorate_wasm::{CompilerProcess, compile_stdin};
pub use recover::continue_job::ContinueRequest;
pub use session::Session;
pub use session::client::{
    Caller, Client, ClusterDefinition, JobDisplay, JobEvents, JobOwner, NotStartedReason,
    SeedChange, SshEnvironment,
};
pub use session::handover::HandoverState;
pub use session::job_status::JobStatus;
pub use session::operator::current_operator;
pub use session::secret_request::SecretRequest;
pub use session::system_clock::SystemClock;

pub use quorate_actions::{check_lease_dir, check_remote_dir};
pub use quorate_catalog::clusters::{ClusterScope, KnownNode, KnownRing};
pub use quorate_catalog::plugins::{
    LockEntry, PermissionDiff, PluginManifest, PluginName, PluginRevision, SIGNATURE_NAMESPACE,
    Version, diff_permissions, named_permissions,
};
pub use quorate_catalog::servers::{ServerEntry, read_servers};
pub use quorate_contract::Impact;
pub use quorate_runner::MarkStore;
pub use quorate_runner::{Discovery, RunnerEvent, StopRequest};
pub use quorate_ssh::{ReportedKeySource, ReportedKeys, check_jump_hosts};
pub use quorate_wasm::{Capability, STOPPING_COMMANDS};
