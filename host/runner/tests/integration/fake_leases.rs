//! Lease nodes with scripted answers, and jobs that use them.
use crate::fake;
use crate::fake::{RunnerEnv, run_true_once};
use quorate_ports::{
    BoxFuture, Fence, JobId, Lease, LeaseHolder, LeaseIdentity, LeaseResponse, Leases, NodeHost,
    Nonce, RunningAction, SharedDir, TransportError,
};
use quorate_runner::LeaseConfig;
use quorate_schedule::Policy;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::sleep;

/// Each node's answer to a lease request, by the node's number.
pub(crate) type LeaseAnswerFn =
    Box<dyn Fn(u8) -> Result<LeaseResponse, TransportError> + Send + Sync>;

pub(crate) struct FakeLeases {
    trace: Arc<fake::Trace>,
    pub(crate) answer: Mutex<LeaseAnswerFn>,
    /// How long a node takes for a lease request.
    pub(crate) delay: Mutex<Duration>,
    /// The actions that run on nodes, by their keys.
    pub(crate) runs: Mutex<BTreeMap<String, Result<Vec<RunningAction>, TransportError>>>,
}

impl Leases for FakeLeases {
    fn marks<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a SharedDir,
        new: Option<&'a quorate_ports::MarkEntry>,
    ) -> BoxFuture<'a, Result<Vec<quorate_ports::MarkEntry>, TransportError>> {
        assert_eq!(new, None, "these jobs begin no maintenance");
        Box::pin(async { Ok(Vec::new()) })
    }

    fn acquire<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseResponse, TransportError>> {
        Box::pin(async move {
            let delay = *self.delay.lock().unwrap();
            self.trace.push(format!("requested {}", node.key));
            sleep(delay).await;
            self.trace.push(format!("answered {}", node.key));
            if let Some(reservation) = &lease.identity.reservation {
                self.trace.push(format!("reserved {:?}", reservation.incomplete_nodes));
            }
            if lease.is_borrowed() {
                return mine(0);
            }
            let n = node.key.0.rsplit('.').next().unwrap().parse().unwrap();
            (self.answer.lock().unwrap())(n)
        })
    }

    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        _: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("released {}", node.key));
            Ok(())
        })
    }

    fn holders<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a SharedDir,
    ) -> BoxFuture<'a, Result<Vec<LeaseIdentity>, TransportError>> {
        panic!("a job that runs asks for the lease itself")
    }

    fn running_actions<'a>(
        &'a self,
        node: &'a NodeHost,
        _: &'a SharedDir,
        _: &'a [String],
        _: bool,
    ) -> BoxFuture<'a, Result<quorate_ports::KnownWork, TransportError>> {
        Box::pin(async move {
            sleep(Duration::from_millis(20)).await;
            self.trace.push(format!("checked {}", node.key));
            let actions =
                self.runs.lock().unwrap().get(&node.key.0).cloned().unwrap_or(Ok(Vec::new()))?;
            Ok(quorate_ports::KnownWork { actions, ..Default::default() })
        })
    }

    fn remove_fence<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.trace.push(format!("left {} {}", node.key, fence.node));
            Ok(())
        })
    }
}

pub(crate) fn anna() -> LeaseHolder {
    LeaseHolder {
        job: JobId("x7".into()),
        owner: "anna".into(),
        host: "bastion2".into(),
        command: "restart".into(),
        since: 0,
    }
}

pub(crate) fn mine(_: u8) -> Result<LeaseResponse, TransportError> {
    Ok(LeaseResponse::Granted(600_000))
}

/// A job of nodes of which every pair shares a range.
pub(crate) fn leased_job(nodes: u8, answer: LeaseAnswerFn) -> (RunnerEnv, Arc<FakeLeases>) {
    leased_job_with(nodes, Policy::default(), answer)
}

pub(crate) fn leased_job_with(
    nodes: u8,
    policy: Policy,
    answer: LeaseAnswerFn,
) -> (RunnerEnv, Arc<FakeLeases>) {
    let mut env = RunnerEnv::new(nodes, policy, run_true_once());
    let (answer, runs) = (Mutex::new(answer), Mutex::default());
    let delay = Mutex::new(Duration::from_millis(50));
    let leases = Arc::new(FakeLeases { trace: env.trace.clone(), answer, delay, runs });
    let shared_dir = SharedDir { cluster: "c".into(), dir: None };
    let identity = LeaseIdentity {
        holder: anna(),
        nonce: Nonce(7),
        run: 0,
        preempted: None,
        reservation: None,
    };
    env.deps.lease_config = Some(LeaseConfig {
        leases: leases.clone(),
        lease: Lease { shared_dir, identity, preempted: Vec::new(), release_count: 0 },
        accepts_missing: false,
    });
    (env, leases)
}
