//! Implements the port [`HealthChecks`]. A command runs as a job that leaves no record.
use super::{
    check_command::{CheckCommand, judge},
    selection::{JobChecks, LoadedCheck},
};
use crate::{
    EngineError, Session,
    access::open_adapters::ClusterAccess,
    cql_requests::job_statements::JobStatements,
    execute::unrecorded_job::UnrecordedJob,
    prepare::{host_variables::NodeVariables, secret_arguments::JobSecrets},
};
use quorate_contract::HealthCheckContext;
use quorate_cql::CqlFirstCluster;
use quorate_journal::JobDefinition;
use quorate_ports::{BoxFuture, CheckReport, CheckRequest, Cluster, HealthChecks, LoginTransport};
use quorate_prometheus::QuerySubject;
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{CheckValues, CheckVerdict, Policy};
use quorate_spec::ExecutionSite;
use quorate_store::new_nonce;
use std::sync::Arc;

/// The longest reason of a verdict, in characters. It has to fit a line and a notice.
const MAX_REASON_CHARS: usize = 400;

/// The most nodes for which a query is asked before the job's work.
const MAX_FIRST_QUERIES: usize = 100;

/// A request's checks, with its access to the nodes.
#[derive(Clone)]
pub(crate) struct CheckRunner {
    session: Session,
    checks: JobChecks,
    logins: Arc<dyn LoginTransport>,
    cluster: Arc<dyn Cluster>,
    cql: Option<Arc<CqlFirstCluster>>,
}

/// The checks of one job.
struct CheckedJob {
    runner: CheckRunner,
    job: JobDefinition,
    variables: NodeVariables,
}

impl CheckRunner {
    pub(crate) fn new(session: &Session, checks: JobChecks, access: &ClusterAccess) -> Self {
        let ClusterAccess { logins, cluster, cql, .. } = access;
        let (logins, cluster, cql) = (logins.clone(), cluster.clone(), cql.clone());
        Self { session: session.clone(), checks, logins, cluster, cql }
    }

    /// Returns the port for a job; `None` if it has no check.
    pub(crate) fn for_job(
        &self,
        job: &JobDefinition,
        variables: &NodeVariables,
    ) -> Option<Arc<dyn HealthChecks>> {
        if self.checks.0.is_empty() {
            return None;
        }
        let (runner, job, variables) = (self.clone(), job.clone(), variables.clone());
        Some(Arc::new(CheckedJob { runner, job, variables }))
    }
}

impl HealthChecks for CheckedJob {
    fn evaluate<'a>(
        &'a self,
        name: &'a str,
        request: &'a CheckRequest,
    ) -> BoxFuture<'a, CheckReport> {
        Box::pin(async move {
            let CheckReport { verdict, warnings } =
                self.try_evaluate(name, request).await.unwrap_or_else(|error| CheckReport {
                    verdict: CheckVerdict::Failed(error.summary()),
                    warnings: Vec::new(),
                });
            let verdict = match verdict {
                CheckVerdict::Failed(reason) => CheckVerdict::Failed(one_line(&reason)),
                CheckVerdict::Passed(_) | CheckVerdict::TooEarly(_) => verdict,
            };
            CheckReport { verdict, warnings: warnings.iter().map(|text| one_line(text)).collect() }
        })
    }
}

/// Makes a text from a node or a server fit for a line of the board.
fn one_line(text: &str) -> String {
    let printable = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    printable.take(MAX_REASON_CHARS).collect()
}

/// Gives a node its baseline, or else that of a peer, if possible from its data center.
fn check_context(
    topology: &Topology,
    baselines: Option<&CheckValues>,
    node: NodeId,
) -> HealthCheckContext {
    let Some(baselines) = baselines else { return HealthCheckContext::default() };
    let parse = |text: &String| serde_json::from_str(text).ok();
    if let Some(own) = baselines.get(&node) {
        return HealthCheckContext { baseline: parse(own), peer_baseline: None };
    }
    let center = |id: NodeId| &topology.node(id).data_center;
    let peer = baselines.iter().min_by_key(|(id, _)| center(**id) != center(node));
    HealthCheckContext { baseline: None, peer_baseline: peer.and_then(|(_, text)| parse(text)) }
}

impl CheckedJob {
    async fn try_evaluate(
        &self,
        name: &str,
        request: &CheckRequest,
    ) -> Result<CheckReport, EngineError> {
        let loaded = self.runner.checks.0.get(name);
        let loaded = loaded.ok_or_else(|| EngineError::not_started("it is not loaded"))?;
        if request.nodes.is_empty() {
            return Err(EngineError::not_started("no node is up to be examined"));
        }
        match loaded.clone().map_err(EngineError::not_started)? {
            LoadedCheck::Command(command) => self.run_command(name, &command, request).await,
            LoadedCheck::Query(client, query) => {
                let subject = |id: &NodeId| QuerySubject {
                    name: request.hosts[id.index()].key.0.clone(),
                    address: request.topology.node(*id).address.0.to_string(),
                };
                // The first evaluation has all targets, for baselines that a query does not need.
                let step = match request.baselines {
                    Some(_) => 1,
                    None => request.nodes.len().div_ceil(MAX_FIRST_QUERIES),
                };
                let nodes = Vec::from_iter(request.nodes.iter().step_by(step).map(subject));
                let since_change_ms = request.since_change_ms;
                let judge = move || client.judge(&query, &nodes, since_change_ms);
                let verdict = tokio::task::spawn_blocking(judge).await;
                let verdict = verdict.map_err(EngineError::not_started)?;
                Ok(CheckReport { verdict, warnings: Vec::new() })
            }
        }
    }

    async fn run_command(
        &self,
        name: &str,
        command: &CheckCommand,
        request: &CheckRequest,
    ) -> Result<CheckReport, EngineError> {
        let CheckRunner { session, logins, cluster, cql, .. } = &self.runner;
        command.authorize(session, request.topology.cluster.as_str())?;
        let nodetool_timeout_ms = self.job.policy.nodetool_timeout_ms;
        let job = JobDefinition {
            job: session.unused_job_id().await?,
            nonce: Some(new_nonce()?),
            topology: (*request.topology).clone(),
            hosts: request.hosts.clone(),
            targets: request.nodes.clone(),
            policy: Policy { nodetool_timeout_ms, ..Policy::default() },
            strategy: None,
            execution_site: ExecutionSite::Node,
            ..self.job.clone()
        };
        let baselines = request.baselines.as_ref().and_then(|all| all.get(name));
        let context = |node: &NodeId| (*node, check_context(&request.topology, baselines, *node));
        let statements = cql.clone().filter(|_| command.host.uses_cql());
        let secrets = JobSecrets::default;
        let unrecorded = UnrecordedJob {
            transport: logins.clone(),
            cluster: cluster.clone(),
            command: command.host.clone(),
            statements: statements
                .map(|cql| Arc::new(JobStatements { cql, secrets: secrets() }) as _),
            secrets: secrets().values(),
            uploads: Default::default(),
            variables: self.variables.clone(),
            check_contexts: request.nodes.iter().map(context).collect(),
        };
        let (view, records) = unrecorded.run_quietly(session, command.define(job).await?).await?;
        judge(view, &records)
    }
}
