//! The calls of `repairs`: journals repaired ranges, returns those that are left, and reads the
//! ring again.
use super::{
    call_log::CallLog,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    stopped_error, to_json,
    token_ranges::PrimaryRanges,
    unwrap_or_park,
};
use crate::{
    discover::rediscover,
    recovery_plan::RecoveryPlan,
    repair_progress::{RepairProgress, StageNodes, ring_id},
};
use quorate_contract::RepairedRanges;
use quorate_journal::{CallAnswer, CallRequest, JobCall, JobView, LogLevel, Record, RepairCall};
use quorate_ports::{CallError, ReplicationOverrides};
use quorate_ring::NodeId;
use quorate_schedule::JobEvent;
use serde_json::Value;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

/// How long one read of the ring serves all runs that ask for a new one.
const RING_READ_TTL_MS: u64 = 3_000;

/// How many nodes are tried for a read of the ring.
const MAX_READERS: usize = 3;

/// The age of the job's ring.
#[derive(Clone, Copy)]
enum RingAge {
    /// An earlier process has read it.
    Outdated,
    /// It was read when the job began.
    Initial,
    /// A run has asked for a read, which ended at this time.
    ReadAt(u64),
}

/// The state that the `repairs` calls of all runs share.
pub(crate) struct JobRepairs {
    progress: Mutex<RepairProgress>,
    /// Locked by the run that reads the ring.
    ring_age: tokio::sync::Mutex<RingAge>,
    given: ReplicationOverrides,
}

impl JobRepairs {
    /// Restores the state of a job, and takes the journalled repairs out of `recovery`.
    pub(crate) fn new(view: &JobView, recovery: &mut RecoveryPlan) -> Self {
        let job = &view.job;
        let mut progress =
            RepairProgress::new(job.topology().clone(), view.definition.topology.nodes.len());
        progress.begin_stage(job.stage_topology().clone());
        std::mem::take(&mut recovery.repaired).into_iter().for_each(|it| progress.add(it));
        let age = if job.has_ever_run() { RingAge::Outdated } else { RingAge::Initial };
        let given = job.policy().guarantee.replications.clone();
        Self { progress: Mutex::new(progress), ring_age: age.into(), given }
    }

    pub(crate) fn progress(&self) -> MutexGuard<'_, RepairProgress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The parts of a run that these calls need.
pub(super) struct RepairCalls {
    pub(super) job: Arc<JobRepairs>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    /// The ranges from which the run's calls of `replicas` are answered.
    pub(super) ranges: Arc<Mutex<Arc<PrimaryRanges>>>,
}

impl RepairCalls {
    /// Answers a call, and journals the answer.
    pub(super) async fn answer(&self, call: RepairCall) -> Result<Value, CallError> {
        let node = self.access.node;
        let result = match &call {
            RepairCall::Add(repaired) => {
                let checked = self.job.progress().check(repaired, self.access.clock.now());
                match checked {
                    Ok(()) => return self.add(repaired.clone()).await,
                    Err(error) => Err(error),
                }
            }
            RepairCall::Remaining(query) => {
                self.read_ring(false).await;
                let (stage, _) = self.stage().await;
                let mut progress = self.job.progress();
                let hosts = self.access.locator.targets();
                progress.remaining(node, query, &stage, &hosts).and_then(to_json)
            }
            RepairCall::Ring { refresh } => {
                self.read_ring(*refresh).await;
                let (_, ranges) = self.stage().await;
                *self.ranges.lock().unwrap_or_else(PoisonError::into_inner) = ranges;
                to_json(self.job.progress().ring(node))
            }
        };
        let request = CallRequest::Job(JobCall::Repairs(call));
        self.log.buffer_answer(request, CallAnswer::Job(result.clone())).await?;
        result
    }

    /// Journals the record together with the answer, so that no replay adds it again.
    async fn add(&self, repaired: RepairedRanges) -> Result<Value, CallError> {
        let request = CallRequest::Job(JobCall::Repairs(RepairCall::Add(repaired.clone())));
        let (answer, mut records) = (CallAnswer::Job(Ok(Value::Null)), Vec::new());
        self.log.push_answer(self.log.next_call(), Some(request), answer, &mut records)?;
        records
            .push(Record::Repaired { node: self.access.node, repaired: repaired.clone().into() });
        self.log.write(records).await?;
        self.job.progress().add(repaired);
        Ok(Value::Null)
    }

    /// Asks the driver, which has handled all earlier messages by then.
    async fn stage(&self) -> (StageNodes, Arc<PrimaryRanges>) {
        let (reply, response) = oneshot::channel();
        self.link.send(DriverMessage::QueryStage(reply));
        unwrap_or_park(response.await.map_err(|_| stopped_error())).await
    }

    /// Reads the ring if that is due, and passes it to the job if it has changed.
    async fn read_ring(&self, refresh: bool) {
        let (access, mut age) = (&*self.access, self.job.ring_age.lock().await);
        let is_due = match *age {
            RingAge::Outdated => true,
            RingAge::Initial => refresh,
            RingAge::ReadAt(at) => refresh && access.clock.now() > at + RING_READ_TTL_MS,
        };
        if !is_due {
            return;
        }
        let known = access.locator.topology();
        let up = known.ids().filter(|id| known.node(*id).status.is_up_normal());
        let mut readers: Vec<NodeId> = up.collect();
        // Begin behind the run's node, which may be the one that has left.
        let behind = readers.partition_point(|id| *id <= access.node);
        readers.rotate_left(behind);
        readers.truncate(MAX_READERS);
        match rediscover(&*access.cluster, &access.locator, &readers, &self.job.given).await {
            Ok(read) if ring_id(&read.topology.clone().renumbered(&known)) == ring_id(&known) => {}
            Ok(read) => self.link.event(JobEvent::TopologyRead(read.topology.into())),
            Err(why) => self.log.message(
                LogLevel::Warn,
                format!("cannot read the ring again, so the job uses the last one: {why}"),
            ),
        }
        *age = RingAge::ReadAt(access.clock.now());
    }
}
