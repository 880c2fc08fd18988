//! The traits between the runner and the world. No implementation and no decision lives here.

mod clock;
mod cluster;
mod command;
mod control;
mod cql;
mod fence;
mod files;
mod lease;
mod logins;
mod outputs;
mod preflight;
mod private;
mod receiver;
mod store;
mod strategy;
mod told;
mod transport;

pub use clock::{Clock, UnixMs};
pub use cluster::{
    Cluster, ClusterError, ClusterFault, ClusterMap, CommandLine, GivenReplications,
};
pub use command::{CommandError, CommandHost, ComponentKind, HostCalls, RunInput, STUBS};
pub use control::Control;
pub use cql::{
    CQL_PASSWORD_VARIABLE, Cql, CqlAnswer, CqlConnection, CqlError, CqlFault, CqlNode, Differences,
    Heartbeats, Pushed, Subscription,
};
pub use fence::{Fence, RunningAction, SharedPlace, Tenant, Victim};
pub use files::{FileAnswer, FileCall, FileOperation, UploadFile};
pub use lease::{Lease, Leases};
pub use logins::Logins;
pub use outputs::{NodeOutput, Outputs, OutputsError, Stream};
pub use preflight::{Preflight, ProbeRequest};
pub use private::{PrivateFile, Secret};
pub use quorate_contract::OnLost;
pub use quorate_journal::{
    ActionId, ActionOutcome, Boot, CallError, Captured, Exit, JobCall, LogLevel, NodeHost, Nonce,
    Part, PastAction, Work, WorkKind,
};
pub use quorate_schedule::{
    Detaching, Gauge, Holder, Instructed, Instruction, JobId, LeaseAnswer, LiveAction, NodeKey,
    Outcome, Probe, Sharer, Skew,
};
pub use receiver::{Message, Receiver};
pub use store::{Store, StoreError};
pub use strategy::{StrategyAnswer, StrategyHost};
pub use told::{OwnState, SchemaTold};
pub use transport::{
    Action, ActionEnd, ActionWatch, Answer, FaultKind, KnownActions, Program, Query, ReadyNode,
    Transport, TransportError,
};

use std::{future::Future, pin::Pin};

/// A boxed future, so that the traits here can be used as `dyn`.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
