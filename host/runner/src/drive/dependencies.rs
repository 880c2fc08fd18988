//! The ports and inputs that the engine gives to a running job.
use super::lease_renewal::LeaseConfig;
use crate::{
    CheckConfig,
    action_io::{secret_values::SecretValues, upload_content::Uploads},
};
use quorate_contract::HealthCheckContext;
use quorate_ports::{
    BackupHistory, Clock, Cluster, CommandHost, CqlStatements, HealthChecks, InstructionSource,
    JournalWriter, Outputs, Provider, StrategyHost, Transport,
};
use quorate_ring::NodeId;
use std::{collections::BTreeMap, sync::Arc};

/// The ports and inputs that a running job needs.
#[derive(Clone)]
pub struct RunnerDeps {
    /// Reaches nodes.
    pub transport: Arc<dyn Transport>,
    /// Appends to the job's journal.
    pub store: Arc<dyn JournalWriter>,
    /// The source of operators' instructions for the job.
    pub control: Arc<dyn InstructionSource>,
    /// Who runs this process, as `USER@HOST`.
    pub operator: String,
    /// Stores outputs.
    pub outputs: Arc<dyn Outputs>,
    /// The command.
    pub command: Arc<dyn CommandHost>,
    /// The strategy's component, if the job has one.
    pub strategy: Option<Arc<dyn StrategyHost>>,
    /// The cluster's provider of machines, if the job uses one.
    pub provider: Option<Arc<dyn Provider>>,
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// Asks the cluster's nodes.
    pub cluster: Arc<dyn Cluster>,
    /// Runs the command's CQL statements; `None` if it has none.
    pub statements: Option<Arc<dyn CqlStatements>>,
    /// Answers the questions of `backups`; with `None`, they fail.
    pub backup_history: Option<Arc<dyn BackupHistory>>,
    /// Evaluates the operator's own health checks; with `None`, they fail.
    pub health_checks: Option<Arc<dyn HealthChecks>>,
    /// The context of each node, if this job is itself a health check of another.
    pub check_contexts: BTreeMap<NodeId, HealthCheckContext>,
    /// Checks each stop and start; `None` if the job's command takes no node down.
    pub step_checks: Option<CheckConfig>,
    /// Variables of single nodes: in the environment of every action there. They may hold secrets,
    /// and aren't journalled.
    pub variables: BTreeMap<NodeId, Vec<(String, String)>>,
    /// The values of the command's secret arguments, for the actions that ask for them.
    pub secrets: SecretValues,
    /// The operator's files that the command may put on nodes.
    pub uploads: Uploads,
    /// The lease that the job needs; `None` if it takes no node down, or runs locally.
    pub lease_config: Option<LeaseConfig>,
}
