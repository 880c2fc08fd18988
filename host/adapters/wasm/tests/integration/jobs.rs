//! A hostile guest in a real job: its node fails with the reason, the others are unharmed.

use crate::fake;
use crate::support;
use quorate_contract::{Manifest, PlanContext, PlanDocument};
use quorate_journal::JobView;
use quorate_ports::{BoxFuture, CommandError, CommandHost, HostCalls, Outcome, RunInput};
use quorate_ring::NodeId;
use quorate_schedule::{FailureBudget, JobEnd, NodePhase, Policy, Strategy};
use quorate_wasm::GuestLimits;
use std::sync::Arc;

/// One component on the first node, another on the rest.
struct SplitCommand {
    /// The way in which the first misbehaves.
    how: String,
    first: Arc<quorate_wasm::WasmCommand>,
    rest: Arc<quorate_wasm::WasmCommand>,
}

impl CommandHost for SplitCommand {
    fn manifest(&self) -> &Manifest {
        self.rest.manifest()
    }

    fn digest(&self) -> &str {
        self.rest.digest()
    }

    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        self.rest.plan(context)
    }

    fn run(&self, mut input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        if input.node.key != "10.0.0.1" {
            return self.rest.run(input, calls);
        }
        input.context.arguments.insert("how".into(), self.how.clone().into());
        self.first.run(input, calls)
    }
}

async fn assert_fails_first_node_only(hostile: &str, code: &str) {
    let cpu_ms = if code == "cpu-limit" { 300 } else { 60_000 };
    let limits =
        GuestLimits { cpu_ms, log_lines: 100, log_bytes: 10_000, ..GuestLimits::default() };
    let engine = support::engine(limits);
    let first = support::load(&engine, "misbehaves").await;
    let rest = support::load(&engine, "behaves").await;
    let together = Policy {
        strategy: Strategy::All,
        unguarded: true,
        max_failures: FailureBudget::Percent(100),
        stable_ms: 100,
        round_pause_ms: 50,
        ..Policy::default()
    };
    let in_turn = Policy { strategy: Strategy::One, unguarded: false, ..together.clone() };
    for policy in [together, in_turn] {
        let command = Arc::new(SplitCommand {
            how: hostile.into(),
            first: first.clone(),
            rest: rest.clone(),
        });
        let env = fake::RunnerEnv::new(3, policy, command);
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
        let records = env.store.records.lock().unwrap();
        let view = JobView::fold(records.iter()).unwrap();
        let nodes = view.job.nodes();
        let Some(Outcome::Failed { code: got, message, .. }) = &nodes[&NodeId(0)].outcome else {
            panic!("{hostile}: {:?}", nodes[&NodeId(0)]);
        };
        assert_eq!(got, code, "{message}");
        assert!(!message.is_empty() && !message.contains('\n'), "{message}");
        for other in [1, 2] {
            assert_eq!(nodes[&NodeId(other)].phase, NodePhase::Done, "{hostile}");
        }
    }
}

#[tokio::test]
async fn a_guest_that_loops_fails_its_node_only() {
    assert_fails_first_node_only("loops", "cpu-limit").await;
}

#[tokio::test]
async fn a_guest_that_allocates_fails_its_node_only() {
    assert_fails_first_node_only("allocates", "memory-limit").await;
}

#[tokio::test]
async fn a_guest_that_traps_fails_its_node_only() {
    assert_fails_first_node_only("traps", "trap").await;
}

#[tokio::test]
async fn a_guest_that_prints_fails_its_node_only() {
    assert_fails_first_node_only("prints", "log-limit").await;
}
