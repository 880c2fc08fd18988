//! Finds actions of other jobs that still run on the targets and on their neighbours.
//!
//! Such an action outlives its quorate and its lease, and may take its node down at any time. No
//! other job starts a node while this one has the lease, so the nodes are checked once each time
//! the lease is acquired. Only those with an action are then polled, until it has ended.
use super::{Driver, LeaseConfig, lease_renewal::possible_fence_ids, mark_watch::SeenMarks};
use crate::{
    host_calls::DriverMessage, journal_writer::RunnerJournal, locate::locator::NodeLocator,
};
use quorate_journal::Record;
use quorate_ports::{KnownWork, Leases, Nonce, RunningAction, SharedDir};
use quorate_ring::{Liveness, NodeId};
use quorate_schedule::{JobEvent, LeaseState};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::{
    sync::{Semaphore, mpsc::UnboundedSender, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};

/// The pause between two polls of a node with an action.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

const TIMEOUT: Duration = Duration::from_secs(15);

/// The most nodes that are asked at the same time.
const MAX_PARALLEL: usize = 64;

/// The location of the fences through which a job sees other jobs.
#[derive(Clone)]
pub struct FenceConfig {
    /// Asks the nodes.
    pub leases: Arc<dyn Leases>,
    /// Their directory on the nodes.
    pub shared_dir: SharedDir,
    /// Identifies the job's own fences, which do not count.
    pub own_nonce: Nonce,
    /// Rely on the marks of the nodes that answer, however few (`--accept-missing-leases`).
    pub accepts_missing: bool,
}

impl FenceConfig {
    /// Returns the configuration for the fences stored next to a job's lease.
    pub fn from_lease(LeaseConfig { leases, lease, accepts_missing }: &LeaseConfig) -> Self {
        Self {
            leases: leases.clone(),
            shared_dir: lease.shared_dir.clone(),
            own_nonce: lease.identity.nonce,
            accepts_missing: *accepts_missing,
        }
    }
}

/// The driver's state of the checks.
#[derive(Default)]
pub(super) struct OtherJobChecks {
    /// `None` if the job does not log in to nodes.
    fences: Option<FenceConfig>,
    /// Until when the job is known to have the lease; 0 without it.
    held_until: u64,
    /// A check has begun since the lease was acquired.
    is_current: bool,
    /// The number of the newest check. Results of earlier ones are ignored.
    number: u32,
    /// Its task, which ends when the set is dropped.
    task: JoinSet<()>,
}

impl OtherJobChecks {
    pub(super) fn new(fences: Option<FenceConfig>) -> Self {
        Self { fences, ..Self::default() }
    }
}

type QueryTasks = JoinSet<(NodeId, Result<KnownWork, String>)>;

/// One check, and the polls that follow it.
struct OtherJobCheck {
    number: u32,
    fences: FenceConfig,
    locator: Arc<NodeLocator>,
    journal: RunnerJournal,
    messages: UnboundedSender<DriverMessage>,
    slots: Arc<Semaphore>,
    /// The nodes whose connections stay open. The job has file descriptors for its targets only.
    connected: BTreeSet<NodeId>,
}

impl OtherJobCheck {
    async fn run(
        self,
        nodes: BTreeSet<NodeId>,
        mut occupied: BTreeSet<NodeId>,
        for_watch: oneshot::Sender<SeenMarks>,
    ) {
        let (mut for_watch, mut marks) = (Some(for_watch), SeenMarks::new());
        let mut answers = QueryTasks::new();
        nodes
            .union(&occupied)
            .for_each(|node| self.spawn_query(&mut answers, *node, Duration::ZERO));
        // A node that is down counts as out anyway, and its machine may never answer.
        let topology = self.locator.topology();
        let is_up = |node: &NodeId| topology.node(*node).status.liveness != Liveness::Down;
        let mut awaited: BTreeSet<NodeId> = nodes.into_iter().filter(is_up).collect();
        let (mut reported, mut failures) = (None, Vec::new());
        loop {
            if awaited.is_empty() && reported.as_ref() != Some(&occupied) {
                self.warn_of_failures(&std::mem::take(&mut failures));
                let _ =
                    self.messages.send(DriverMessage::OtherActions(self.number, occupied.clone()));
                reported = Some(occupied.clone());
                if let Some(for_watch) = for_watch.take() {
                    // The watch may have read the marks itself.
                    let _ = for_watch.send(std::mem::take(&mut marks));
                }
            }
            let (node, answer) = match answers.join_next().await {
                Some(Ok(answered)) => answered,
                Some(Err(error)) if error.is_panic() => {
                    std::panic::resume_unwind(error.into_panic())
                }
                Some(Err(_)) | None => return,
            };
            let was_awaited = awaited.remove(&node);
            let answer = answer.map(|work| {
                marks.insert(node, work.marks);
                work.actions
            });
            match answer {
                Ok(actions) if actions.is_empty() => drop(occupied.remove(&node)),
                Ok(actions) if occupied.insert(node) => self.warn_of_actions(node, &actions),
                Err(why) if was_awaited => failures.push(why),
                // An action counts until its node says that it has ended.
                Ok(_) | Err(_) => {}
            }
            if occupied.contains(&node) {
                self.spawn_query(&mut answers, node, POLL_INTERVAL);
            }
        }
    }

    fn spawn_query(&self, answers: &mut QueryTasks, node: NodeId, after: Duration) {
        let (fences, locator) = (self.fences.clone(), self.locator.clone());
        let slots = self.slots.clone();
        let stays_connected = self.connected.contains(&node) || !after.is_zero();
        answers.spawn(async move {
            if !after.is_zero() {
                sleep(after).await;
            }
            let _slot = slots.acquire().await;
            let (target, ids) =
                (locator.target(node), possible_fence_ids(&locator.topology(), node));
            let query =
                fences.leases.running_actions(&target, &fences.shared_dir, &ids, stays_connected);
            let answer = match timeout(TIMEOUT, query).await {
                Ok(Ok(mut work)) => {
                    work.actions.retain(|action| action.identity.nonce != fences.own_nonce);
                    Ok(work)
                }
                Ok(Err(error)) => Err(error.to_string()),
                Err(_) => Err(format!("{}: no answer within {} s", target.host, TIMEOUT.as_secs())),
            };
            (node, answer)
        });
    }

    fn warn_of_actions(&self, node: NodeId, actions: &[RunningAction]) {
        let Some(first) = actions.first() else { return };
        let of_job = actions.iter().filter(|action| action.identity.nonce == first.identity.nonce);
        let pids: Vec<String> = of_job.map(|action| action.pid.to_string()).collect();
        let text = format!(
            "{} still runs a command on {} (pid {}): the node counts as unavailable until that \
             ends",
            first.identity.holder,
            self.locator.target(node).key,
            pids.join(", ")
        );
        self.journal.write_later(Record::Warning { text });
    }

    fn warn_of_failures(&self, failures: &[String]) {
        let nodes = match failures.len() {
            0 => return,
            1 => "1 node".into(),
            count => format!("{count} nodes"),
        };
        let text = format!("cannot check {nodes} for commands of other jobs: {}", failures[0]);
        self.journal.write_later(Record::Warning { text });
    }
}

impl Driver {
    /// Notes the state of the lease. Called before the job itself learns of it, so that no start
    /// precedes the check.
    pub(super) fn track_lease_state(&mut self, event: &JobEvent) {
        let JobEvent::Lease(state) = event else { return };
        // Another job may have come and gone while the lease had lapsed.
        self.other_job_checks.is_current &= self.now() < self.other_job_checks.held_until;
        self.other_job_checks.held_until = match state {
            LeaseState::Held { until, .. } => *until,
            LeaseState::Missing(_) | LeaseState::Stolen(_) => 0,
        };
        self.check_other_jobs();
    }

    /// Begins a check if one is due. A job that needs no lease checks whenever its window opens.
    pub(super) fn check_other_jobs(&mut self) {
        if self.scheduler.is_idle() {
            (self.other_job_checks.held_until, self.other_job_checks.is_current) = (0, false);
            return;
        }
        let lacks_lease = self.deps.lease_config.is_some() && self.other_job_checks.held_until == 0;
        if self.other_job_checks.is_current
            || lacks_lease
            || !self.scheduler.job().policy().is_guarded()
        {
            return;
        }
        let Some(fences) = self.other_job_checks.fences.clone() else { return };
        let (number, nodes) =
            (self.other_job_checks.number + 1, self.scheduler.check_other_actions());
        let connected = if nodes.len() > MAX_PARALLEL { &self.definition.targets } else { &nodes };
        let check = OtherJobCheck {
            number,
            fences,
            locator: self.locator.clone(),
            journal: self.journal.clone(),
            messages: self.messages.clone(),
            slots: Arc::new(Semaphore::new(MAX_PARALLEL)),
            connected: connected.clone(),
        };
        let mut task = JoinSet::new();
        let (for_watch, seen) = oneshot::channel();
        if let Some(watch) = self.mark_watch(number) {
            self.scheduler.await_marks();
            task.spawn(watch.run(nodes.clone(), seen));
        }
        task.spawn(check.run(nodes, self.scheduler.nodes_with_other_actions().clone(), for_watch));
        (
            self.other_job_checks.is_current,
            self.other_job_checks.number,
            self.other_job_checks.task,
        ) = (true, number, task);
    }

    /// Returns the event of a check, or a tick if a newer check has begun.
    pub(super) fn event_of_check(&self, number: u32, event: JobEvent) -> JobEvent {
        if number == self.other_job_checks.number { event } else { JobEvent::Tick }
    }
}
