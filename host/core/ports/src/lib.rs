//! The traits through which the runner uses its adapters, and the types that they exchange. This
//! crate holds no implementations and makes no decisions.

mod backup_history;
mod clock;
mod cluster;
mod cluster_error;
mod command;
mod control;
mod cql;
mod fence;
mod files;
mod health_checks;
mod jmx;
mod lease;
mod logins;
mod node_conditions;
mod node_reports;
mod outputs;
mod preflight;
mod provider;
mod receiver;
mod secret;
mod store;
mod store_error;
mod strategy;
mod transport;

pub use backup_history::BackupHistory;
pub use clock::{Clock, UnixMs};
pub use cluster::{Cluster, CommandLine, DiscoveredTopology, ReplicationOverrides};
pub use cluster_error::{ClusterError, ClusterErrorKind};
pub use command::{
    ArgumentFault, CommandError, CommandHost, ComponentKind, HostCalls, RunInput, STUBS_VERSION,
};
pub use control::InstructionSource;
pub use cql::{
    CQL_PASSWORD_VARIABLE, Cql, CqlConnection, CqlError, CqlErrorKind, CqlFuture, CqlNode,
    CqlStatements, EventSubscription, Heartbeats, PushedEvent, TopologyDifferences,
};
pub use fence::{Fence, LeaseIdentity, PreemptedHolder, RunningAction, SharedDir};
pub use files::{FileCall, FileOperation, FileResponse, UploadFile, check_path};
pub use health_checks::{CheckReport, CheckRequest, HealthChecks};
pub use jmx::{BeanError, Invoked, Jmx, JmxError, JmxFuture, JmxUnavailable, NodetoolCheck};
pub use lease::{KnownWork, Lease, LeaseSurvey, Leases};
pub use logins::LoginTransport;
pub use node_conditions::{ConditionRequest, NodeConditions, unknown_condition};
pub use node_reports::{OwnState, SchemaReport};
pub use outputs::{NodeOutput, OutputStream, Outputs, OutputsError};
pub use preflight::{Preflight, ProbeRequest};
pub use provider::{MachineRequest, ProvidedMachine, Provider, ProviderError, ProviderFuture};
pub use quorate_contract::{JmxOperation, OnLost};
pub use quorate_journal::coverage::TableSchema;
pub use quorate_journal::{
    ActionId, ActionKind, ActionOutcome, ActionRequest, ActionSecrets, AttributeResult,
    AttributeWrite, BackupCall, BootId, CallError, CapturedOutput, CqlCall, DirectoryLimits, Exit,
    JmxAnswer, JmxCall, JmxRequest, JobCall, JobValues, LogLevel, MachineCall, NodeHost, Nonce,
    PastAction, PeerRead, PeerScript, ProgressCount, RepairCall, Scope, Scopes,
};
pub use quorate_schedule::{
    ClockSkew, DetachMethod, DirectoryPeer, FailureAdvice, Gauge, Instruction, IssuedInstruction,
    JobId, LeaseHolder, LeaseResponse, LiveAction, NodeKey, Outcome, Probe, Reservation,
};
pub use quorate_schedule::{MaintenanceMark, MarkEntry};
pub use receiver::{NoticeMessage, NoticeReceiver};
pub use secret::{PrivateFile, Secret};
pub use store::{
    JobPosition, JournalHead, JournalWriter, NumberedAppend, Store, StoreFuture, StoredSummary,
};
pub use store_error::StoreError;
pub use strategy::{StrategyHost, StrategyResponse};
pub use transport::{
    Action, ActionEnd, ActionListener, KnownActions, Program, Query, QueryOutput, ReadyNode,
    Transport, TransportError, TransportErrorKind, shebang,
};

use std::{future::Future, pin::Pin};

/// A boxed future, so that the traits here can be used as `dyn`.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
