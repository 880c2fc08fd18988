//! The check of a start on a machine that is away.

use crate::fake::{FakeCluster, RunnerEnv, command, fault, shell};
use quorate_journal::JobView;
use quorate_ports::{
    BoxFuture, ConditionRequest, NodeConditions, NodeHost, Outcome, TransportError,
    TransportErrorKind,
};
use quorate_ring::{NodeId, Topology};
use quorate_runner::CheckConfig;
use quorate_schedule::{DataDirectory, GcGrace, NodeCondition, Policy};
use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// A machine that misses the first reading, and then has an empty disk.
#[derive(Default)]
struct LateEmptyMachine {
    was_read: AtomicBool,
}

impl NodeConditions for LateEmptyMachine {
    fn read<'a>(
        &'a self,
        _: ConditionRequest<'a>,
    ) -> BoxFuture<'a, Result<NodeCondition, TransportError>> {
        let (path, has_data) = ("/data".into(), Some(false));
        let empty = DataDirectory { path, is_configured: true, has_data, oldest_age_s: None };
        let read = match self.was_read.swap(true, Ordering::Relaxed) {
            true => Ok(NodeCondition { directories: vec![empty], ..NodeCondition::default() }),
            false => Err(fault(TransportErrorKind::Unreachable, "no route to host")),
        };
        Box::pin(async { read })
    }

    fn gc_grace<'a>(
        &'a self,
        _: &'a Topology,
        _: &'a [NodeHost],
        _: &'a BTreeSet<NodeId>,
    ) -> BoxFuture<'a, GcGrace> {
        Box::pin(async { GcGrace::default() })
    }
}

/// Runs a job that starts Cassandra, and returns the failure of its node.
async fn refusal_of_start(change: impl FnOnce(&mut FakeCluster)) -> String {
    let start = command(|_, calls| {
        Box::pin(async move {
            match calls.run_action(shell(&["service", "start"])).await {
                Ok(_) => Outcome::Done("started".into()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    });
    let mut env = RunnerEnv::with(1, Policy::default(), start, change, usize::MAX);
    let command = &mut env.view.definition.command;
    command.name = "restart".into();
    command.arguments.insert("service".into(), "service {verb}".into());
    let conditions = Arc::new(LateEmptyMachine::default());
    env.deps.step_checks =
        Some(CheckConfig { conditions, allows_long_down: false, is_handover: false });
    env.drive().await.unwrap();
    assert_eq!(env.trace.starting_with("act ").len(), 0);
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    format!("{:?}", view.job.nodes()[&NodeId(0)].outcome)
}

#[tokio::test(start_paused = true)]
async fn machine_that_returns_after_the_reading_is_read_again() {
    let refusal = refusal_of_start(|_| {}).await;
    assert!(refusal.contains("has no data files in /data"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn machine_that_stays_away_fails_the_start() {
    let refusal = refusal_of_start(|cluster| cluster.boot_id = Some(Box::new(|_| None))).await;
    assert!(refusal.contains("no route to host (look at it)"), "{refusal}");
}
