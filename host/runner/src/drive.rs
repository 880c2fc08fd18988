//! The main loop of a job. One task, the `Driver`, owns the job's [`Scheduler`]: it feeds in
//! events, journals the transitions and executes the effects. All other tasks send it messages.
//!
//! The effects are executed in `effects`. Each start effect begins a node's run in `node_runs`.
mod dependencies;
mod effects;
mod event_batches;
mod health_checks;
mod instruction_intake;
mod job_results;
mod lease_renewal;
mod lease_requests;
mod maintenance;
mod mark_watch;
mod node_runs;
mod other_job_actions;
mod process_watches;
pub(crate) mod service_stage;
pub(crate) mod strategy_input;
mod topology_strategy_tasks;
mod wall_clock;

use crate::{
    RunnerEvent,
    clock_wait::SuspendDetector,
    host_calls::{
        CleanupTasks, DriverMessage, JobRepairs, OwnStops, PeerTargets, UnsettledActions,
        login_slot::LoginSlots, token_ranges::PrimaryRanges,
    },
    journal_writer::RunnerJournal,
    locate::locator::NodeLocator,
    machine_directory::{MachineDirectory, MachineStatus},
    observe::{
        claim_readings::ClaimReadings,
        liveness_monitor::LivenessMonitor,
        rounds::{RoundError, RoundRunner, log_round},
    },
    recovery_plan::RecoveryPlan,
    stop_request::{StopRequest, wait_for_detach},
};
use quorate_journal::{
    ActionView, JobDefinition, JobView, Nonce, PastAction, RunStart, StoredSpec,
};
use quorate_ports::{Outcome, StoreError};
use quorate_ring::NodeId;
use quorate_schedule::{
    HoldReason, IssuedInstruction, JobEnd, JobEvent, LeaseNeed, NodePhase, NodeRun, Round,
    Scheduler,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::{AbortHandle, JoinSet},
};

pub use dependencies::RunnerDeps;
pub use lease_renewal::{LeaseConfig, possible_fence_ids};
pub use other_job_actions::FenceConfig;

/// How long the end of a job waits for the removal of outputs on nodes.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);

/// A round in progress.
struct ActiveRound {
    started_at: u64,
    /// The nodes that the round asks about themselves.
    subjects: BTreeSet<NodeId>,
    result: oneshot::Receiver<RoundResult>,
}

/// The result of a round; `Ok(None)` if it was cut short.
type RoundResult = Result<Option<Round>, RoundError>;

/// A node may start to wait for its confirmation during a round that does not ask it. That round is
/// hurried once it is this old, and no sooner: otherwise nodes that come back one after the other
/// would cut each other's rounds short.
const HURRY_AFTER_MS: u64 = 10_000;

/// The reason why a job cannot continue. The journal stays valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RunnerError {
    /// The journal can't be written: nothing further may be done.
    #[error("cannot write the journal: {0}")]
    Store(#[from] StoreError),
}

/// Runs a job until it ends or the operator stops it. `view` is the fold of its records so far.
/// With `fences`, the job also looks for the actions of other jobs; that needs no lease.
/// Returns `None` if the runner detached while nodes were running.
///
/// # Errors
/// The journal cannot be written.
pub async fn drive(
    deps: RunnerDeps,
    fences: Option<FenceConfig>,
    view: JobView,
    mut recovery: RecoveryPlan,
    events: mpsc::UnboundedSender<RunnerEvent>,
    stop: watch::Receiver<StopRequest>,
) -> Result<Option<JobEnd>, RunnerError> {
    let created_at = view.created_at;
    let repairs = Arc::new(JobRepairs::new(&view, &mut recovery));
    let topology_read_at = (!view.job.has_ever_run()).then_some(view.created_at);
    let JobView {
        definition,
        roster,
        job,
        blobs,
        unsettled,
        diverged,
        copy_nonce,
        results,
        own_stops,
        ..
    } = view;
    let (messages, inbox) = mpsc::unbounded_channel();
    let (store, clock) = (deps.store.clone(), deps.clock.clone());
    let on_failure = {
        let messages = messages.clone();
        move |error| drop(messages.send(DriverMessage::JournalFailed(error)))
    };
    let journal = RunnerJournal::new(
        definition.job.clone(),
        store,
        clock,
        events,
        stop.clone(),
        blobs,
        on_failure,
    );
    let locator = Arc::new(NodeLocator::new(deps.cluster.clone(), journal.clone(), roster));
    let liveness_monitor =
        LivenessMonitor::new(deps.cluster.clone(), locator.clone(), deps.clock.clone());
    let rounds = Arc::new(RoundRunner::new(
        deps.cluster.clone(),
        job.topology().clone(),
        locator.clone(),
        deps.clock.clone(),
        liveness_monitor.state.clone(),
    ));
    let suspend_detector = SuspendDetector::new(deps.clock.clone());
    let driver = Driver {
        login_slots: LoginSlots::new(&*deps.transport),
        peers: Arc::new(PeerTargets::new(&definition, &deps.variables)),
        machines: deps.provider.clone().map(|it| Arc::new(MachineDirectory::new(it, &definition))),
        deps,
        definition: Arc::new(definition),
        created_at,
        copy_nonce,
        ranges: Arc::new(PrimaryRanges::new(job.topology().clone())),
        readings: None,
        repairs,
        topology_read_at,
        scheduler: Scheduler::new(job),
        journal,
        locator,
        rounds,
        liveness_monitor,
        messages,
        inbox,
        round: None,
        suspend_detector,
        runs: JoinSet::new(),
        handles: BTreeMap::new(),
        cancelled_runs: BTreeMap::new(),
        health_waiters: BTreeMap::new(),
        process_watches: BTreeMap::new(),
        suspects: watch::Sender::default(),
        must_ask: watch::Sender::default(),
        admitted_down: watch::Sender::default(),
        lease_need: watch::Sender::default(),
        marks: maintenance::MarkAccess::new(fences.as_ref()),
        other_job_checks: other_job_actions::OtherJobChecks::new(fences),
        suspend_count: Arc::default(),
        grant_waiters: BTreeMap::new(),
        pending_starts: BTreeMap::new(),
        results: job_results::JobResults::new(results),
        unsettled: unsettled
            .into_iter()
            .map(|(node, views)| (node, unsettled_actions(views)))
            .collect(),
        own_stops: Arc::new(OwnStops::new(own_stops)),
        published_holds: Vec::new(),
        cleanup_tasks: CleanupTasks::default(),
        stop: stop.clone(),
    };
    match driver.run(recovery, &diverged).await {
        // The runner was told to detach while the journal was unavailable.
        Err(RunnerError::Store(StoreError::Unavailable { .. }))
            if *stop.borrow() == StopRequest::Detach =>
        {
            Ok(None)
        }
        end => end,
    }
}

struct Driver {
    deps: RunnerDeps,
    definition: Arc<JobDefinition>,
    /// When the job was created, in milliseconds since 1970.
    created_at: u64,
    /// Identifies this copy of an exported job. Part of every action digest.
    copy_nonce: Option<Nonce>,
    scheduler: Scheduler,
    ranges: Arc<PrimaryRanges>,
    repairs: Arc<JobRepairs>,
    /// The time of the job's creation, if this process is its first.
    topology_read_at: Option<u64>,
    peers: Arc<PeerTargets>,
    machines: Option<Arc<MachineDirectory>>,
    /// Set once a run of a stage with claims has started.
    readings: Option<Arc<ClaimReadings>>,
    journal: RunnerJournal,
    locator: Arc<NodeLocator>,
    rounds: Arc<RoundRunner>,
    liveness_monitor: LivenessMonitor,
    messages: mpsc::UnboundedSender<DriverMessage>,
    inbox: mpsc::UnboundedReceiver<DriverMessage>,
    /// The round in progress, if any.
    round: Option<ActiveRound>,
    suspend_detector: SuspendDetector,
    runs: JoinSet<()>,
    login_slots: LoginSlots,
    handles: BTreeMap<NodeId, node_runs::RunHandle>,
    /// Runs whose time limit has passed, and that may still journal the end of their action.
    cancelled_runs: BTreeMap<NodeId, AbortHandle>,
    health_waiters: BTreeMap<NodeId, oneshot::Sender<()>>,
    process_watches: process_watches::ProcessWatches,
    /// The suspected nodes. Runs are woken only for new suspects.
    suspects: watch::Sender<Vec<NodeId>>,
    /// [`Scheduler::needs_readmission`], for the runs.
    must_ask: watch::Sender<BTreeSet<NodeId>>,
    /// [`Scheduler::admitted_while_down`], for the runs.
    admitted_down: watch::Sender<BTreeSet<NodeId>>,
    /// [`Scheduler::lease_need`], for the task that holds the lease.
    lease_need: watch::Sender<LeaseNeed>,
    marks: maintenance::MarkAccess,
    other_job_checks: other_job_actions::OtherJobChecks,
    /// How often this machine was suspended since the runner started.
    suspend_count: Arc<AtomicU32>,
    /// Runs that wait for a claim, or for readmission after an interruption.
    grant_waiters: BTreeMap<NodeId, oneshot::Sender<()>>,
    /// The journalled start values of runs that are about to start.
    pending_starts: BTreeMap<NodeId, RunStart>,
    results: job_results::JobResults,
    /// Per node, the actions that one run leaves to the next.
    unsettled: BTreeMap<NodeId, Arc<UnsettledActions>>,
    own_stops: Arc<OwnStops>,
    published_holds: Vec<(NodeId, HoldReason)>,
    cleanup_tasks: CleanupTasks,
    stop: watch::Receiver<StopRequest>,
}

/// What woke the loop.
enum Wakeup {
    Message(DriverMessage),
    Round(Result<Round, RoundError>),
    Stop(StopRequest),
    /// The task of a run has ended, after its last message.
    RunJoined,
    /// The liveness monitor has an urgent signal.
    Liveness,
    Tick,
}

impl Driver {
    async fn run(
        mut self,
        recovery: RecoveryPlan,
        diverged: &BTreeSet<NodeId>,
    ) -> Result<Option<JobEnd>, RunnerError> {
        let RecoveryPlan { stop_after, same_run, retry_nodes: retry, interrupted, .. } = recovery;
        self.read_wall_clock();
        if let Some(config) = &self.deps.lease_config {
            self.scheduler.require_lease();
            if config.lease.is_borrowed() {
                self.scheduler.borrow_lease();
            }
        }
        if let Some(StoredSpec::Known(spec)) = &self.definition.spec
            && spec.limits.given_round_pause_ms().is_none()
        {
            self.scheduler.allow_quick_polls();
        }
        self.remove_leftover_fences();
        if *self.stop.borrow() == StopRequest::StopStarting {
            self.scheduler.stop_at_start();
        }
        self.scheduler.handle(JobEvent::RunnerStarted { stop_after, same_run, retry }, self.now());
        let mut lease = self.start_lease_task();
        let lost = |(id, run): &(&NodeId, &NodeRun)| match run.phase {
            NodePhase::Failed => self.may_still_run(**id) || diverged.contains(id),
            NodePhase::Waiting => self.may_still_run(**id),
            NodePhase::Running | NodePhase::Confirming | NodePhase::Done | NodePhase::Skipped => {
                false
            }
        };
        let lost: Vec<NodeId> =
            self.scheduler.job().nodes().iter().filter(lost).map(|(id, _)| *id).collect();
        lost.into_iter().for_each(|node| self.keep_out(node));
        let killed = self.scheduler.job().cancelled().is_some_and(IssuedInstruction::kills);
        for (node, history) in interrupted {
            if !killed {
                self.replay_run(node, history);
            }
        }
        self.listen_for_instructions();
        let (mut is_batching, mut batch_end) = (false, 0);
        loop {
            if self.scheduler.job().has_stopped_cluster() {
                self.release_lease(lease.take()).await;
            }
            if !is_batching && let Some(end) = self.execute_effects().await? {
                // Runs that wait for a claim are replayed up to that point by `continue`.
                for node in self.scheduler.job().in_phase(NodePhase::Running).collect::<Vec<_>>() {
                    self.abort_run(node);
                }
                self.join_runs().await;
                self.journal.flush().await;
                self.release_lease(lease).await;
                self.wait_for_cleanup().await;
                return Ok(Some(end));
            }
            let wakeup = if std::mem::take(&mut is_batching) {
                self.wait_for_wakeup(Some(batch_end)).await
            } else {
                batch_end = self.now() + self.batch_ms();
                self.next_wakeup().await
            };
            self.read_wall_clock();
            if let Some(suspended_ms) = self.suspend_detector.take_suspended_ms() {
                // Answers to queries from before the suspension would look fresh.
                self.round = None;
                self.suspend_count.fetch_add(1, Ordering::Relaxed);
                self.scheduler.handle(JobEvent::Slept(suspended_ms), self.now());
                if matches!(wakeup, Wakeup::Round(_)) {
                    continue;
                }
            }
            is_batching = self.now() < batch_end && self.is_routine(&wakeup);
            if !is_batching {
                // Apply all pending liveness signals before any start is decided.
                self.scheduler.update_liveness(&self.liveness_monitor.state.borrow_and_update());
            }
            let event = match wakeup {
                Wakeup::Message(DriverMessage::Event(event)) => {
                    if let JobEvent::Requeued(node) | JobEvent::Fenced(node, _) = event {
                        self.abort_run(node);
                    }
                    self.track_lease_state(&event);
                    event
                }
                Wakeup::Message(DriverMessage::OtherActions(check, nodes)) => {
                    self.event_of_check(check, JobEvent::OtherActions(nodes))
                }
                Wakeup::Message(DriverMessage::Marked(check, nodes)) => {
                    self.event_of_check(check, JobEvent::Marked(nodes))
                }
                // The operator retried the node before its previous attempt had ended.
                Wakeup::Message(DriverMessage::RunEnded { node, attempt, .. })
                    if self
                        .scheduler
                        .job()
                        .nodes()
                        .get(&node)
                        .is_none_or(|run| run.attempt != attempt) =>
                {
                    JobEvent::Tick
                }
                Wakeup::Message(DriverMessage::RunEnded {
                    node, outcome, unknown, result, ..
                }) => {
                    self.results.hold(node, result);
                    // Report the loss first, because the node's end may end the job.
                    if unknown {
                        self.scheduler.handle(JobEvent::Lost(node), self.now());
                    }
                    JobEvent::Ended(node, outcome)
                }
                Wakeup::Message(DriverMessage::Readmit(node, waiter)) => {
                    if self.handles.contains_key(&node) {
                        self.grant_waiters.insert(node, waiter);
                    }
                    JobEvent::ReadmitRequested(node)
                }
                Wakeup::Message(DriverMessage::ClaimReplicas(node, replicas, waiter))
                    if self.handles.contains_key(&node) =>
                {
                    self.grant_waiters.insert(node, waiter);
                    JobEvent::ClaimRequested(node, replicas)
                }
                Wakeup::Message(DriverMessage::ClaimReplicas(..)) => JobEvent::Tick,
                Wakeup::Message(DriverMessage::QueryTunables(reply)) => {
                    let _ = reply.send(self.scheduler.job().tunables().clone());
                    JobEvent::Tick
                }
                Wakeup::Message(DriverMessage::QueryStage(reply)) => {
                    let _ = reply.send((self.stage_nodes(), self.ranges.clone()));
                    JobEvent::Tick
                }
                Wakeup::Message(DriverMessage::QueryMachine(node, reply)) => {
                    let _ = reply.send(MachineStatus::of(self.scheduler.job(), node));
                    JobEvent::Tick
                }
                Wakeup::Message(DriverMessage::AbortRun(node, code, message)) => {
                    self.abort_run(node);
                    // The command's effects are known only up to this point.
                    self.scheduler.handle(JobEvent::Lost(node), self.now());
                    JobEvent::Ended(node, Outcome::failed(code, message))
                }
                Wakeup::Message(DriverMessage::WaitHealthy(node, waiter)) => {
                    // For a run that has timed out, the waiter is dropped, which fails the wait at
                    // once.
                    if self.handles.contains_key(&node) {
                        self.health_waiters.insert(node, waiter);
                    }
                    JobEvent::WaitHealthy(node)
                }
                Wakeup::Message(DriverMessage::QueryFailedGate(node, reply)) => {
                    // The run may have ended meanwhile.
                    let _ = reply.send(
                        self.scheduler.job().nodes().get(&node).and_then(|run| run.gate.clone()),
                    );
                    JobEvent::Tick
                }
                Wakeup::Message(DriverMessage::JournalFailed(error)) => return Err(error.into()),
                Wakeup::Round(Ok(round)) => JobEvent::RoundObserved(round),
                Wakeup::Round(Err(RoundError::NoMajority(why))) => JobEvent::RoundFailed(why),
                Wakeup::Round(Err(RoundError::ObserverLeft(node))) => JobEvent::ObserverLeft(node),
                Wakeup::Round(Err(RoundError::ObserversDown(nodes))) => {
                    JobEvent::ObserversDown(nodes)
                }
                Wakeup::Stop(StopRequest::StopStarting) if !self.is_stop_requested() => {
                    self.signal_stop_event()
                }
                Wakeup::Stop(StopRequest::Continue | StopRequest::StopStarting)
                | Wakeup::RunJoined
                | Wakeup::Liveness
                | Wakeup::Tick => JobEvent::Tick,
                Wakeup::Stop(StopRequest::Detach) => return Ok(None),
            };
            if is_batching {
                self.scheduler.accept(event, self.now());
                continue;
            }
            let requeued = self.prepare_requeue(&event).await;
            self.scheduler.handle(event, self.now());
            if let Some(node) = requeued.filter(|node| self.may_still_run(*node)) {
                self.keep_out(node);
            }
        }
    }

    /// Waits until cancelled runs have journalled how their actions ended. Returns early on a
    /// detach, because this may take long if outputs cannot be stored.
    async fn join_runs(&mut self) {
        let runs = &mut self.runs;
        tokio::select! {
            () = async { while runs.join_next().await.is_some() {} } => {}
            () = wait_for_detach(self.stop.clone()) => {}
        }
    }

    fn now(&self) -> u64 {
        self.deps.clock.now()
    }

    /// Waits briefly for the removals on nodes. Files that stay behind do no harm.
    async fn wait_for_cleanup(&self) {
        let mut tasks = std::mem::take(&mut *self.cleanup_tasks.lock());
        let all = async { while tasks.join_next().await.is_some() {} };
        let _ = tokio::time::timeout(CLEANUP_TIMEOUT, all).await;
    }

    /// Starts a round if one is due, then waits for the next thing to handle.
    async fn next_wakeup(&mut self) -> Wakeup {
        let mut deadline = self.next_deadline();
        if let Some(at) = self.begin_due_checks() {
            deadline = Some(earlier(deadline, at));
        }
        let mut new_round = None;
        if self.round.is_none()
            && let Some(at) = self.scheduler.next_round_at(self.now())
        {
            if at <= self.now() {
                let (done, result) = oneshot::channel();
                let (started_at, request) = (self.now(), self.scheduler.begin_round(self.now()));
                let subjects = request.subjects.iter().copied().collect();
                self.round = Some(ActiveRound { started_at, subjects, result });
                new_round = Some((done, self.rounds.clone().run_round(request)));
            } else {
                deadline = Some(earlier(deadline, at));
            }
        }
        let starts = |reason: &HoldReason| matches!(reason, HoldReason::NoFreshRound);
        let mut hurry = self.scheduler.holds().values().any(starts);
        if let Some(ActiveRound { started_at, subjects, .. }) = &self.round
            && self.scheduler.watched().any(|node| !subjects.contains(&node))
        {
            match started_at + HURRY_AFTER_MS {
                at if at <= self.now() => hurry = true,
                at => deadline = Some(earlier(deadline, at)),
            }
        }
        self.rounds.hurry.send_replace(hurry);
        if let Some((mut done, result)) = new_round {
            tokio::spawn(async move {
                tokio::select! {
                    result = result => drop(done.send(result)),
                    // The result is no longer wanted, so the round's queries are dropped too.
                    () = done.closed() => {}
                }
            });
        }
        self.wait_for_wakeup(deadline).await
    }

    async fn wait_for_wakeup(&mut self, deadline: Option<u64>) -> Wakeup {
        tokio::select! {
            Some(message) = self.inbox.recv() => Wakeup::Message(message),
            round = round_result(&mut self.round) => {
                self.round = None;
                log_round(&round);
                // A round that was cut short has no result; the next one starts.
                round.transpose().map_or(Wakeup::Tick, Wakeup::Round)
            }
            Some(joined) = self.runs.join_next() => match joined {
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                _ => Wakeup::RunJoined,
            },
            Ok(()) = self.stop.changed() => Wakeup::Stop(*self.stop.borrow_and_update()),
            Ok(()) = self.liveness_monitor.state.changed() => Wakeup::Liveness,
            () = self.suspend_detector.sleep_until_or_resume(deadline) => Wakeup::Tick,
        }
    }
}

fn earlier(deadline: Option<u64>, at: u64) -> u64 {
    deadline.map_or(at, |deadline| deadline.min(at))
}

async fn round_result(round: &mut Option<ActiveRound>) -> RoundResult {
    match round {
        Some(ActiveRound { result, .. }) => {
            let aborted = |_| Err(RoundError::NoMajority("the status poll was aborted".into()));
            result.await.unwrap_or_else(aborted)
        }
        None => std::future::pending().await,
    }
}

/// Converts a node's unsettled actions from the journal, so that this process can reattach to them
/// or terminate them.
fn unsettled_actions(views: Vec<Arc<ActionView>>) -> Arc<UnsettledActions> {
    let past = |view: ActionView| PastAction {
        id: view.id,
        digest: view.digest,
        boot: view.boot,
        output_lengths: [0; 2],
        claimed: view.claimed,
        close: view.close,
    };
    Arc::new(UnsettledActions::new(views.into_iter().map(Arc::unwrap_or_clone).map(past).collect()))
}
