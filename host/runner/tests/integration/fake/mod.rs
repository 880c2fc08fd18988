//! Fake ports, one to a file, and [`RunnerEnv`], which drives a job over them. Time is tokio's,
//! which the tests pause.
//!
//! The crash simulation uses the same clock, control, command, store and outputs, and injects its
//! faults through [`StoreFaults`] and [`OutputFaults`]. Only its nodes are a different model.
// The tests of `quorate-wasm` include this module too, and use only a part of it.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub, dead_code, unused_imports)]

mod clock;
mod cluster;
mod command;
mod control;
mod outputs;
mod store;
mod trace;
mod transport;

pub use clock::FakeClock;
pub use cluster::{BootIdFn, FailureFn, FakeCluster, LatencyFn, StartupTimes, topology};
pub use command::{command, run_true_once, shell};
pub use control::FakeOperator;
pub use outputs::{
    MemoryOutputs, OutputDisk, OutputFaults, OutputOperation, ScriptedOutputFaults, disk_full,
};
pub use store::{Append, MemoryStore, ScriptedStoreFaults, StoreFaults};
pub use trace::Trace;
pub use transport::fault;

use quorate_journal::{JobView, JournalEntry, Record};
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{CommandHost, Transport};
use quorate_runner::{RecoveryPlan, RetryOptions, RunnerDeps, RunnerEvent, StopRequest};
use quorate_schedule::{Job, Policy};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

/// Returns a `Cluster` port that queries the fake nodes through their nodetool.
pub fn nodetool(
    transport: Arc<dyn Transport>,
    call: NodetoolCall,
    policy: &Policy,
) -> Arc<dyn quorate_ports::Cluster> {
    let limit = Duration::from_millis(policy.nodetool_timeout_ms);
    Arc::new(Nodetool::new(transport, call, limit))
}

pub struct RunnerEnv {
    pub cluster: Arc<FakeCluster>,
    pub store: Arc<MemoryStore<ScriptedStoreFaults>>,
    pub outputs: Arc<MemoryOutputs<ScriptedOutputFaults>>,
    pub trace: Arc<Trace>,
    pub view: JobView,
    pub stop: watch::Sender<StopRequest>,
    pub clock: Arc<FakeClock>,
    pub deps: RunnerDeps,
    pub operator: Arc<FakeOperator>,
    pub recovery: RecoveryPlan,
    /// The stalls of the journal that the runner reported, in order.
    pub journal_stalls: Mutex<Vec<Option<String>>>,
}

impl RunnerEnv {
    pub fn new(nodes: u8, policy: Policy, command: Arc<dyn CommandHost>) -> Self {
        Self::with(nodes, policy, command, |_| {}, usize::MAX)
    }

    pub fn with(
        nodes: u8,
        policy: Policy,
        command: Arc<dyn CommandHost>,
        change: impl FnOnce(&mut FakeCluster),
        appends_until_full: usize,
    ) -> Self {
        let trace = Arc::new(Trace::default());
        let mut cluster = FakeCluster {
            nodes,
            trace: trace.clone(),
            action_duration: Duration::from_secs(1),
            ..FakeCluster::default()
        };
        change(&mut cluster);
        let topology = topology(nodes);
        let created = quorate_fixtures::created_record(topology, policy);
        let first = JournalEntry { at: 0, record: Record::Created(Box::new(created)) };
        let view = JobView::new(&first).unwrap();
        let records = Arc::new(Mutex::new(vec![first]));
        let faults = ScriptedStoreFaults::new(trace.clone(), appends_until_full);
        let store = Arc::new(MemoryStore { records, faults });
        let faults = Arc::new(ScriptedOutputFaults { trace: trace.clone(), ..Default::default() });
        let outputs = Arc::new(MemoryOutputs { disk: Arc::default(), faults });
        let cluster = Arc::new(cluster);
        let clock = Arc::new(FakeClock::starting_at(1_000_000));
        let operator = Arc::new(FakeOperator::default());
        let deps = RunnerDeps {
            health_checks: None,
            step_checks: None,
            check_contexts: Default::default(),
            statements: None,
            secrets: Default::default(),
            backup_history: None,
            transport: cluster.clone(),
            store: store.clone(),
            control: operator.clone(),
            operator: "ben@laptop".into(),
            outputs: outputs.clone(),
            command,
            strategy: None,
            clock: clock.clone(),
            cluster: nodetool(cluster.clone(), NodetoolCall::default(), &view.definition.policy),
            variables: BTreeMap::new(),
            uploads: quorate_runner::Uploads::default(),
            lease_config: None,
            provider: None,
        };
        let (stop, _) = watch::channel(StopRequest::Continue);
        let journal_stalls = Mutex::default();
        let recovery = RecoveryPlan::default();
        Self {
            cluster,
            store,
            outputs,
            trace,
            view,
            stop,
            clock,
            deps,
            operator,
            recovery,
            journal_stalls,
        }
    }

    /// Prepares to continue the job from the records of a process that is gone.
    pub fn recover_from(&mut self, records: Vec<JournalEntry>, retry: RetryOptions) {
        self.view = JobView::fold(&records).unwrap();
        self.recovery = RecoveryPlan::from_journal(&self.view, &records, retry).unwrap();
        *self.store.records.lock().unwrap() = records;
    }

    /// Replaces the job by another over the same nodes.
    pub fn set_job(&mut self, job: Job) {
        self.view.roster.topology = job.topology().clone();
        self.view.job = job;
    }

    /// Changes how nodetool is called.
    pub fn set_nodetool(&mut self, call: NodetoolCall) {
        self.deps.cluster = nodetool(self.cluster.clone(), call, &self.view.definition.policy);
    }

    pub async fn drive(
        &self,
    ) -> Result<Option<quorate_schedule::JobEnd>, quorate_runner::RunnerError> {
        let (live, mut events) = mpsc::unbounded_channel::<RunnerEvent>();
        let limit = Duration::from_secs(3600);
        let driven = quorate_runner::drive(
            self.deps.clone(),
            self.deps.lease_config.as_ref().map(quorate_runner::FenceConfig::from_lease),
            self.view.clone(),
            self.recovery.clone(),
            live,
            self.stop.subscribe(),
        );
        let end = timeout(limit, driven).await.expect("an hour wasn't enough");
        // The event channel must close: watchers of a job wait for that.
        let rest = Duration::from_secs(1);
        let mut next = async || timeout(rest, events.recv()).await.expect("somebody goes on");
        while let Some(event) = next().await {
            if let RunnerEvent::JournalStalled(why) = event {
                self.journal_stalls.lock().unwrap().push(why);
            }
        }
        end
    }
}
