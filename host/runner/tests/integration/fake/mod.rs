//! Fake ports, one to a file, and [`Play`], which drives a job over them. Time is tokio's, which
//! the tests pause.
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
mod tale;
mod transport;

pub use clock::SleepyClock;
pub use cluster::{Boot, Cluster, Failure, Machine, Pace, topology};
pub use command::{command, once, shell};
pub use control::People;
pub use outputs::{
    MemoryOutputs, OutputDisk, OutputFaults, OutputOperation, ScriptedOutputFaults, disk_full,
};
pub use store::{Append, MemoryStore, ScriptedStoreFaults, StoreFaults};
pub use tale::Tale;
pub use transport::fault;

use quorate_journal::{JobView, Record, Stamped};
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{CommandHost, Transport};
use quorate_runner::{Deps, Live, Retry, Stop, TakeUp};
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

/// Asks the made-up nodes through their nodetool.
pub fn nodetool(
    transport: Arc<dyn Transport>,
    call: NodetoolCall,
    policy: &Policy,
) -> Arc<dyn quorate_ports::Cluster> {
    let limit = Duration::from_millis(policy.nodetool_timeout_ms);
    Arc::new(Nodetool::new(transport, call, limit))
}

pub struct Play {
    pub cluster: Arc<Cluster>,
    pub store: Arc<MemoryStore<ScriptedStoreFaults>>,
    pub outputs: Arc<MemoryOutputs<ScriptedOutputFaults>>,
    pub tale: Arc<Tale>,
    pub view: JobView,
    pub stop: watch::Sender<Stop>,
    pub clock: Arc<SleepyClock>,
    pub deps: Deps,
    pub people: Arc<People>,
    pub take_up: TakeUp,
    /// What was told of a journal that couldn't be written, in order.
    pub journal_waits: Mutex<Vec<Option<String>>>,
}

impl Play {
    pub fn new(nodes: u8, policy: Policy, command: Arc<dyn CommandHost>) -> Self {
        Self::with(nodes, policy, command, |_| {}, usize::MAX)
    }

    pub fn with(
        nodes: u8,
        policy: Policy,
        command: Arc<dyn CommandHost>,
        change: impl FnOnce(&mut Cluster),
        appends_until_full: usize,
    ) -> Self {
        let tale = Arc::new(Tale::default());
        let mut cluster = Cluster {
            nodes,
            tale: tale.clone(),
            takes: Duration::from_secs(1),
            ..Cluster::default()
        };
        change(&mut cluster);
        let topology = topology(nodes);
        let created = quorate_fixtures::created(topology, policy);
        let first = Stamped { at: 0, record: Record::Created(Box::new(created)) };
        let view = JobView::new(&first).unwrap();
        let records = Arc::new(Mutex::new(vec![first]));
        let faults = ScriptedStoreFaults::new(tale.clone(), appends_until_full);
        let store = Arc::new(MemoryStore { records, faults });
        let faults = Arc::new(ScriptedOutputFaults { tale: tale.clone(), ..Default::default() });
        let outputs = Arc::new(MemoryOutputs { disk: Arc::default(), faults });
        let cluster = Arc::new(cluster);
        let clock = Arc::new(SleepyClock::starting_at(1_000_000));
        let people = Arc::new(People::default());
        let deps = Deps {
            transport: cluster.clone(),
            store: store.clone(),
            control: people.clone(),
            operator: "ben@laptop".into(),
            outputs: outputs.clone(),
            command,
            strategy: None,
            clock: clock.clone(),
            cluster: nodetool(cluster.clone(), NodetoolCall::default(), &view.created.policy),
            variables: BTreeMap::new(),
            uploads: quorate_runner::Uploads::default(),
            leased: None,
        };
        let (stop, _) = watch::channel(Stop::No);
        let journal_waits = Mutex::default();
        let take_up = TakeUp::default();
        Self {
            cluster,
            store,
            outputs,
            tale,
            view,
            stop,
            clock,
            deps,
            people,
            take_up,
            journal_waits,
        }
    }

    /// The process that wrote these records is gone.
    pub fn goes_on(&mut self, records: Vec<Stamped>, retry: Retry) {
        self.view = JobView::fold(&records).unwrap();
        self.take_up = TakeUp::of(&self.view, &records, retry).unwrap();
        *self.store.records.lock().unwrap() = records;
    }

    /// Another job over the same nodes.
    pub fn takes(&mut self, job: Job) {
        self.view.roster.topology = job.topology().clone();
        self.view.job = job;
    }

    /// nodetool is called otherwise.
    pub fn calls(&mut self, call: NodetoolCall) {
        self.deps.cluster = nodetool(self.cluster.clone(), call, &self.view.created.policy);
    }

    pub async fn drive(
        &self,
    ) -> Result<Option<quorate_schedule::End>, quorate_runner::RunnerError> {
        let (live, mut events) = mpsc::unbounded_channel::<Live>();
        let limit = Duration::from_secs(3600);
        let driven = quorate_runner::drive(
            self.deps.clone(),
            self.view.clone(),
            self.take_up.clone(),
            live,
            self.stop.subscribe(),
        );
        let end = timeout(limit, driven).await.expect("an hour wasn't enough");
        // Whoever shows the job waits until nobody is left who could tell more of it.
        let rest = Duration::from_secs(1);
        let mut next = async || timeout(rest, events.recv()).await.expect("somebody goes on");
        while let Some(event) = next().await {
            if let Live::JournalWaits(why) = event {
                self.journal_waits.lock().unwrap().push(why);
            }
        }
        end
    }
}
