//! The host's side of a component's calls on one node: actions, waits and queries to the job.
//!
//! [`NodeCalls`] wires the parts of a run together and passes each call to one of them. Begin with
//! `state`, which has the states of a run and of an action.
//!
//! - `action_runner` journals an action, sends it at most once, and journals its end.
//! - `action_builder` makes an action of the component's request.
//! - `action_admission` decides whether an action may be sent; `outage_hold` waits until then.
//! - `step_checks` refuses a stop or a start that the node's condition rules out.
//! - `unsettled_actions` and `terminate_actions` track and terminate actions that may still run.
//! - `wait_conditions` waits for conditions, and reads fresh facts of a node.
//! - `claim_calls` answers calls for token ranges, claims on replicas and tunables.
//! - `repair_calls` journals repaired ranges, and returns those that are left.
//! - `backup_calls` journals reports about backups, and tells their rings apart.
//! - `peer_calls` runs scripts and reads files on other targets.
//! - `machine_calls` creates, stops and deletes machines.
//! - `cql_calls` runs CQL statements.
//! - `jmx_calls` reads MBeans.
//! - `node_access` reaches the node.
//! - `call_log` numbers the calls and journals their answers.
//! - `driver_link` sends messages to the driver, and reads the state that the driver publishes.
mod action_admission;
mod action_builder;
mod action_command_line;
mod action_digest;
mod action_impact;
mod action_runner;
mod backup_calls;
mod call_log;
mod claim_calls;
pub(crate) mod connection_release;
mod cql_calls;
mod cql_port;
mod driver_link;
pub(crate) mod file_script;
mod jmx_calls;
mod jmx_errors;
mod jmx_write;
mod job_copy_check;
pub(crate) mod login_slot;
mod machine_calls;
mod node_access;
mod nodetool_queries;
mod outage_hold;
mod peer_calls;
mod peer_gossip;
mod reboot_wait;
mod repair_calls;
mod run_config;
mod service_steps;
mod state;
mod step_checks;
mod terminate_actions;
pub(crate) mod token_ranges;
mod unsettled_actions;
mod wait_conditions;

pub(crate) use action_builder::ActionBuilder;
pub(crate) use action_runner::{CleanupTasks, EXIT_GRACE};
pub(crate) use call_log::log;
pub(crate) use driver_link::{DriverLink, DriverMessage};
pub(crate) use node_access::NodeAccess;
pub(crate) use peer_calls::PeerTargets;
pub(crate) use repair_calls::JobRepairs;
pub(crate) use run_config::NodeRunConfig;
pub(crate) use state::RunState;
pub use step_checks::CheckConfig;
pub(crate) use step_checks::{CheckedRun, LOCK_TRUST_MS, OwnStops};
pub(crate) use unsettled_actions::UnsettledActions;

use crate::{
    action_io::upload_content::Uploads,
    clock_wait::sleep_until_ms,
    host_calls::token_ranges::PrimaryRanges,
    journal_writer::RunnerJournal,
    machine_directory::MachineDirectory,
    observe::{claim_readings::ClaimReadings, process_watch::ProcessWatch},
};
use action_admission::AdmissionControl;
use action_runner::ActionRunner;
use backup_calls::BackupCalls;
use call_log::CallLog;
use claim_calls::ReplicaClaims;
use cql_calls::CqlCalls;
use machine_calls::MachineCalls;
use outage_hold::OutageHold;
use parking_lot::Mutex;
use peer_calls::PeerCalls;
use quorate_contract::{Condition, CqlRows, NodeFacts, ResultNote, WaitResult};
use quorate_journal::{CallAnswer, CallRequest, JobCall, LogLevel, Record, coverage::JobStores};
use quorate_ports::{
    ActionOutcome, ActionRequest, BackupHistory, BoxFuture, CallError, CqlCall, CqlStatements,
    HostCalls, JmxAnswer, JmxCall, ProgressCount, TransportError,
};
use quorate_ring::NodeId;
use repair_calls::RepairCalls;
use serde_json::Value;
use std::sync::Arc;
use step_checks::StepChecks;
use terminate_actions::ActionTerminator;
use wait_conditions::ConditionWaiter;

/// A sleep of at least this length is on disk before it starts, so that a replay sleeps only the
/// remainder.
const LONG_SLEEP_MS: u64 = 1_000;

/// The resources of the job that outlive a run.
pub(crate) struct JobResources {
    pub(crate) journal: RunnerJournal,
    pub(crate) ranges: Arc<PrimaryRanges>,
    pub(crate) repairs: Arc<JobRepairs>,
    /// Present in a stage with claims.
    pub(crate) readings: Option<Arc<ClaimReadings>>,
    pub(crate) uploads: Uploads,
    pub(crate) peers: Arc<PeerTargets>,
    pub(crate) machines: Option<Arc<MachineDirectory>>,
    pub(crate) backup_history: Option<Arc<dyn BackupHistory>>,
    pub(crate) stores: JobStores,
    pub(crate) statements: Option<Arc<dyn CqlStatements>>,
    pub(crate) forgets: CleanupTasks,
    pub(crate) handed_on: Arc<UnsettledActions>,
    /// `None` if no check applies to the run's stops and starts.
    pub(crate) checked_run: Option<CheckedRun>,
}

/// The live calls of one run. Dropping it ends the run's claim on replicas.
pub(crate) struct NodeCalls {
    pub(crate) state: Arc<RunState>,
    pub(crate) access: Arc<NodeAccess>,
    pub(crate) link: DriverLink,
    pub(crate) log: Arc<CallLog>,
    pub(crate) actions: ActionRunner,
    pub(crate) claims: Arc<ReplicaClaims>,
    pub(crate) peers: PeerCalls,
    machines: MachineCalls,
    repairs: RepairCalls,
    backups: BackupCalls,
    statements: Option<Arc<dyn CqlStatements>>,
    conditions: ConditionWaiter,
}

fn call_error(code: &str, message: String) -> CallError {
    CallError::Other { code: code.into(), message }
}

fn transport_error(error: &TransportError) -> CallError {
    let text = match error.hint.as_str() {
        "" => error.to_string(),
        hint => format!("{error} ({hint})"),
    };
    call_error("transport", text)
}

fn to_json(answer: impl serde::Serialize) -> Result<Value, CallError> {
    serde_json::to_value(answer).map_err(|error| call_error("contract", error.to_string()))
}

fn stopped_error() -> CallError {
    call_error("stopped", "the job has ended, or this node has timed out".into())
}

/// Returns the value. After an error the job has ended, so this waits until the run is cancelled.
async fn unwrap_or_park<T>(value: Result<T, CallError>) -> T {
    match value {
        Ok(value) => value,
        Err(_) => std::future::pending().await,
    }
}

impl NodeCalls {
    pub(crate) fn new(
        access: NodeAccess,
        link: DriverLink,
        settings: NodeRunConfig,
        builder: ActionBuilder,
        process: ProcessWatch,
        job: JobResources,
    ) -> Self {
        let JobResources {
            statements,
            backup_history,
            stores,
            journal,
            ranges,
            repairs,
            readings,
            uploads,
            peers,
            machines,
            forgets,
            handed_on,
            checked_run,
        } = job;
        let (state, access, settings) =
            (access.state.clone(), Arc::new(access), Arc::new(settings));
        let log = Arc::new(CallLog::new(access.node, journal, link.clone()));
        let ranges = Arc::new(Mutex::new(ranges));
        let claims = Arc::new(ReplicaClaims {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            settings: settings.clone(),
            ranges: ranges.clone(),
            readings,
            claim: Default::default(),
        });
        let conditions = ConditionWaiter::new(
            access.clone(),
            link.clone(),
            settings.clone(),
            &builder.variables,
            process,
        );
        let hold = OutageHold {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            found_serving: false.into(),
        };
        let admission = AdmissionControl {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            settings,
            claims: claims.clone(),
            handed_on: handed_on.clone(),
            hold,
            admitted_at: access.clock.now().into(),
        };
        let terminator = ActionTerminator {
            access: access.clone(),
            log: log.clone(),
            handed_on: handed_on.clone(),
        };
        let actions = ActionRunner {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            builder,
            admission,
            checks: checked_run
                .map(|run| StepChecks::new(run, access.clone(), link.clone(), log.clone())),
            terminator,
            claims: claims.clone(),
            handed_on,
            uploads,
            forgets,
        };
        let peers = PeerCalls {
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            targets: peers,
        };
        let machines = MachineCalls {
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            directory: machines,
        };
        let backups = BackupCalls {
            history: backup_history,
            stores,
            access: access.clone(),
            log: log.clone(),
        };
        let repairs = RepairCalls {
            job: repairs,
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            ranges,
        };
        Self {
            state,
            access,
            link,
            log,
            actions,
            claims,
            peers,
            statements,
            machines,
            repairs,
            backups,
            conditions,
        }
    }

    /// Terminates what still runs of a killed command. See [`ActionTerminator::kill`].
    pub(crate) async fn kill(&self) -> Result<&'static str, CallError> {
        self.state.touch();
        self.actions.terminator.kill(self.actions.admission.settings.observes).await
    }

    /// Answers a change over JMX that an earlier process may have sent, without sending it.
    pub(crate) async fn close_interrupted_jmx(
        &self,
        call: JmxCall,
        intent: &quorate_journal::CallAnswer,
    ) -> Result<JmxAnswer, CallError> {
        jmx_calls::close_interrupted(&self.peers, call, intent).await
    }

    /// Sleeps until `end`, in milliseconds since 1970, but for `max_ms` at most.
    pub(crate) async fn sleep_remaining(&self, end: u64, max_ms: u64) {
        let clock = &*self.access.clock;
        sleep_until_ms(clock, end.min(clock.now().saturating_add(max_ms))).await;
    }
}

impl HostCalls for NodeCalls {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(self.actions.run(work, Vec::new(), None))
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        Box::pin(jmx_calls::run(&self.peers, &self.actions.admission, call))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        let (statements, admission) = (self.statements.as_deref(), &self.actions.admission);
        Box::pin(CqlCalls { statements, admission, peers: &self.peers }.run(call))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        Box::pin(async move {
            let result = self.conditions.wait(&condition, timeout_ms).await;
            self.log
                .buffer_answer(
                    CallRequest::Wait { condition, timeout_ms },
                    CallAnswer::Wait(result.clone()),
                )
                .await?;
            result
        })
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        Box::pin(async move {
            let targets = self.access.locator.targets();
            let result = match targets.iter().position(|target| target.key.0 == node) {
                Some(index) => self.conditions.read_facts(NodeId(index as u32)).await,
                None => Err(CallError::Invalid(format!("{node} isn't a node of this cluster"))),
            };
            self.log
                .buffer_answer(CallRequest::Refresh(node), CallAnswer::Refresh(result.clone()))
                .await?;
            result
        })
    }

    fn topology(&self) -> BoxFuture<'_, Result<quorate_contract::Topology, CallError>> {
        let (cluster, nodes) =
            (self.actions.builder.cluster_name.clone(), self.access.locator.facts().to_vec());
        Box::pin(async move {
            let result = Ok(quorate_contract::Topology { cluster, nodes });
            self.log
                .buffer_answer(CallRequest::Topology, CallAnswer::Topology(result.clone()))
                .await?;
            result
        })
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        Box::pin(self.claims.answer_job_call(call, &self.machines, &self.repairs, &self.backups))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let end = self.access.clock.now().saturating_add(duration_ms);
            let mut written = self
                .log
                .buffer_answer(CallRequest::Sleep(duration_ms), CallAnswer::Sleep(end))
                .await;
            if written.is_ok() && duration_ms >= LONG_SLEEP_MS {
                written = self.log.write(Vec::new()).await;
            }
            unwrap_or_park(written).await;
            self.sleep_remaining(end, duration_ms).await;
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        Box::pin(async {
            let now = self.access.clock.now();
            unwrap_or_park(self.log.buffer_answer(CallRequest::Now, CallAnswer::Now(now)).await)
                .await;
            now
        })
    }

    fn recorded_refusal(&self, _call: &str) -> Option<CallError> {
        None
    }

    fn record_refusal(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let request = CallRequest::Refused(call.to_owned());
        Box::pin(self.log.buffer_answer(request, CallAnswer::Refused(why)))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.log.message(level, text);
    }

    fn record_notes(&self, notes: Vec<ResultNote>) -> BoxFuture<'_, Result<(), CallError>> {
        Box::pin(self.log.write(vec![Record::Noted { node: self.access.node, notes }]))
    }

    fn progress(&self, text: String, count: Option<ProgressCount>) {
        self.log.journal.write_later(Record::Progress { node: self.access.node, text, count });
    }

    fn is_replaying(&self) -> bool {
        false
    }
}
