//! The loop: one task owns the job, everything else reports to it.
mod beside;
mod instructions;
mod lease;
mod other_jobs;
mod runs;
mod wall_clock;

use crate::{
    Live,
    clock_wait::Naps,
    host_calls::{Forgets, HandedOn, Note},
    journal::Journal,
    kept_outputs::Kept,
    lookout::Lookout,
    ranges::Ranges,
    readings::Readings,
    rounds::{Rounds, log_round},
    stop::{Stop, left},
    take_up::TakeUp,
    uploads::Uploads,
    whereabouts::Whereabouts,
};
use quorate_journal::{ActionView, Created, JobView, Nonce, PastAction, Record, RunStart, Stamped};
use quorate_ports::{
    Clock, Cluster, CommandHost, Control, Outcome, Outputs, Store, StoreError, StrategyHost,
    Transport,
};
use quorate_ring::NodeId;
use quorate_schedule::{
    Effect, End, Event, Instructed, Job, NodeRun, Phase, Reason, Round, Transition,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::{AbortHandle, JoinSet},
};

pub use lease::Leased;
pub use other_jobs::Fences;

/// How long the end of a job waits for the removal of outputs on nodes.
const TIDY: Duration = Duration::from_secs(10);

/// Everything that a running job needs from the world.
#[derive(Clone)]
pub struct Deps {
    /// Reaches nodes.
    pub transport: Arc<dyn Transport>,
    /// Keeps the journal.
    pub store: Arc<dyn Store>,
    /// Where people leave instructions for the job.
    pub control: Arc<dyn Control>,
    /// Who runs this process, as `USER@HOST`.
    pub operator: String,
    /// Keeps outputs.
    pub outputs: Arc<dyn Outputs>,
    /// The command.
    pub command: Arc<dyn CommandHost>,
    /// The strategy's component, where the job has one.
    pub strategy: Option<Arc<dyn StrategyHost>>,
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// Asks the cluster's nodes.
    pub cluster: Arc<dyn Cluster>,
    /// Variables of single nodes: in the environment of every action there. They may hold secrets,
    /// and aren't journalled.
    pub variables: BTreeMap<NodeId, Vec<(String, String)>>,
    /// The operator's files that the command may put on nodes.
    pub uploads: Uploads,
    /// How other jobs see this one; none: it takes no node down, or runs here.
    pub leased: Option<Leased>,
}

/// A round under way.
struct UnderWay {
    began: u64,
    /// The nodes that it asks about themselves.
    subjects: BTreeSet<NodeId>,
    made: oneshot::Receiver<Made>,
}

/// What became of a round.
type Made = Result<Option<Round>, String>;

/// A node may begin to wait for its confirmation while a round is under way that doesn't ask it.
/// That round is hurried to its end once it is this old, and no sooner: nodes that come back one
/// after the other would else cut each other's rounds short.
const UNASKED_MS: u64 = 10_000;

/// Why a job couldn't go on. What is journalled stays true.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RunnerError {
    /// The journal can't be written: nothing further may be done.
    #[error("the journal can't be written: {0}")]
    Store(#[from] StoreError),
}

/// Runs a job until it is over or a person stops it. `view` is folded from its records, of which
/// there is at least its creation. `None`: it was left while nodes ran.
///
/// # Errors
/// The journal can't be written.
pub async fn drive(
    deps: Deps,
    view: JobView,
    take_up: TakeUp,
    live: mpsc::UnboundedSender<Live>,
    stop: watch::Receiver<Stop>,
) -> Result<Option<End>, RunnerError> {
    let fences = deps.leased.as_ref().map(Fences::beside);
    drive_with_fences(deps, fences, view, take_up, live, stop).await
}

/// Like [`drive`], for a job that may look for actions of other jobs without having a lease.
///
/// # Errors
/// The journal can't be written.
pub async fn drive_with_fences(
    deps: Deps,
    fences: Option<Fences>,
    view: JobView,
    take_up: TakeUp,
    live: mpsc::UnboundedSender<Live>,
    stop: watch::Receiver<Stop>,
) -> Result<Option<End>, RunnerError> {
    let JobView { created, roster, job, blobs, unsettled, diverged, mark, .. } = view;
    let (notes, inbox) = mpsc::unbounded_channel();
    let (store, clock) = (deps.store.clone(), deps.clock.clone());
    let broken = {
        let notes = notes.clone();
        move |error| drop(notes.send(Note::Broken(error)))
    };
    let journal =
        Journal::new(created.job.clone(), store, clock, live, stop.clone(), blobs, broken);
    let whereabouts = Arc::new(Whereabouts::new(deps.cluster.clone(), journal.clone(), roster));
    let lookout = Lookout::new(deps.cluster.clone(), whereabouts.clone(), deps.clock.clone());
    let rounds = Arc::new(Rounds::new(
        deps.cluster.clone(),
        job.topology().clone(),
        whereabouts.clone(),
        deps.clock.clone(),
        lookout.signs.clone(),
    ));
    let naps = Naps::new(deps.clock.clone());
    let driver = Driver {
        deps,
        created,
        mark,
        ranges: Arc::new(Ranges::new(job.topology().clone())),
        readings: None,
        job,
        journal,
        whereabouts,
        rounds,
        lookout,
        notes,
        inbox,
        round: None,
        naps,
        runs: JoinSet::new(),
        handles: BTreeMap::new(),
        ending: BTreeMap::new(),
        waiters: BTreeMap::new(),
        suspects: watch::Sender::default(),
        must_ask: watch::Sender::default(),
        is_idle: watch::Sender::default(),
        checks: other_jobs::Checks::new(fences),
        slept: Arc::default(),
        going_on: BTreeMap::new(),
        begun: BTreeMap::new(),
        handed_on: unsettled.into_iter().map(|(node, views)| (node, handed_on(views))).collect(),
        shown: Vec::new(),
        forgets: Forgets::default(),
        stop: stop.clone(),
    };
    match driver.run(take_up, &diverged).await {
        // Left while nothing could be written down.
        Err(RunnerError::Store(StoreError::Unavailable { .. })) if *stop.borrow() == Stop::Now => {
            Ok(None)
        }
        end => end,
    }
}

struct Driver {
    deps: Deps,
    created: Created,
    /// That of the job's copy.
    mark: Option<Nonce>,
    job: Job,
    ranges: Arc<Ranges>,
    /// Once a run of a stage with claims has begun.
    readings: Option<Arc<Readings>>,
    journal: Journal,
    whereabouts: Arc<Whereabouts>,
    rounds: Arc<Rounds>,
    lookout: Lookout,
    notes: mpsc::UnboundedSender<Note>,
    inbox: mpsc::UnboundedReceiver<Note>,
    /// At most one.
    round: Option<UnderWay>,
    naps: Naps,
    runs: JoinSet<()>,
    handles: BTreeMap<NodeId, (AbortHandle, Arc<Kept>)>,
    /// Runs whose nodes' time is over, at their last word.
    ending: BTreeMap<NodeId, AbortHandle>,
    waiters: BTreeMap<NodeId, oneshot::Sender<()>>,
    /// Who is under suspicion; runs hear only of new suspects.
    suspects: watch::Sender<Vec<NodeId>>,
    /// [`Job::must_ask`], for the runs.
    must_ask: watch::Sender<BTreeSet<NodeId>>,
    /// [`Job::is_idle`], for the task that holds the lease.
    is_idle: watch::Sender<bool>,
    checks: other_jobs::Checks,
    /// How often this machine has slept since the job was taken up.
    slept: Arc<AtomicU32>,
    /// Runs that wait for a claim, or were interrupted and wait until they may go on.
    going_on: BTreeMap<NodeId, oneshot::Sender<()>>,
    /// What the runs begin with that are about to be started.
    begun: BTreeMap<NodeId, RunStart>,
    /// What one run on a node leaves to the next.
    handed_on: BTreeMap<NodeId, Arc<HandedOn>>,
    shown: Vec<(NodeId, Reason)>,
    forgets: Forgets,
    stop: watch::Receiver<Stop>,
}

/// What woke the loop.
enum Woken {
    Note(Note),
    Round(Result<Round, String>),
    Stop(Stop),
    Time,
}

impl Driver {
    async fn run(
        mut self,
        take_up: TakeUp,
        diverged: &BTreeSet<NodeId>,
    ) -> Result<Option<End>, RunnerError> {
        let TakeUp { stop_after, same_run, again, cut_off } = take_up;
        self.read_wall_clock();
        if self.deps.leased.is_some() {
            self.job.needs_lease();
        }
        self.job.handle(Event::TakeUp { stop_after, same_run, again }, self.now());
        let lease = self.take_lease();
        let lost = |(id, run): &(&NodeId, &NodeRun)| match run.phase {
            Phase::Failed => self.may_still_run(**id) || diverged.contains(id),
            Phase::Waiting => self.may_still_run(**id),
            Phase::Running | Phase::Confirming | Phase::Done | Phase::Skipped => false,
        };
        let lost: Vec<NodeId> = self.job.nodes().iter().filter(lost).map(|(id, _)| *id).collect();
        lost.into_iter().for_each(|node| self.stays_out(node));
        let killed = self.job.cancelled().is_some_and(Instructed::kills);
        for (node, history) in cut_off {
            if !killed {
                self.repeat(node, history);
            }
        }
        self.listen();
        loop {
            if let Some(end) = self.carry_out().await? {
                // Runs that wait for a claim are repeated up to there by `continue`.
                for node in self.job.in_phase(Phase::Running).collect::<Vec<_>>() {
                    self.abandon(node);
                }
                self.last_words().await;
                self.journal.flush().await;
                self.give_lease_back(lease).await;
                self.tidy_up().await;
                return Ok(Some(end));
            }
            let woken = self.woken().await;
            self.read_wall_clock();
            if let Some(slept) = self.naps.take() {
                // What was asked before may be answered now, and would look new.
                self.round = None;
                self.slept.fetch_add(1, Ordering::Relaxed);
                self.job.handle(Event::Slept(slept), self.now());
                if matches!(woken, Woken::Round(_)) {
                    continue;
                }
            }
            // No start is decided while a sign waits to be heard.
            self.job.hear(&self.lookout.signs.borrow_and_update());
            let event = match woken {
                Woken::Note(Note::Event(event)) => {
                    if let Event::PutBack(node) | Event::Fenced(node, _) = event {
                        self.abandon(node);
                    }
                    self.follow_lease(&event);
                    event
                }
                Woken::Note(Note::OtherActions(check, nodes)) => self.other_actions(check, nodes),
                // A person had the node run again before its last attempt was over.
                Woken::Note(Note::Ended { node, attempt, .. })
                    if self.job.nodes().get(&node).is_none_or(|run| run.attempt != attempt) =>
                {
                    Event::Tick
                }
                Woken::Note(Note::Ended { node, outcome, unknown, .. }) => {
                    // First: the end may be the job's.
                    if unknown {
                        self.job.handle(Event::Lost(node), self.now());
                    }
                    Event::Ended(node, outcome)
                }
                Woken::Note(Note::GoOn(node, waiter)) => {
                    if self.handles.contains_key(&node) {
                        self.going_on.insert(node, waiter);
                    }
                    Event::AsksToGoOn(node)
                }
                Woken::Note(Note::Claims(node, replicas, waiter))
                    if self.handles.contains_key(&node) =>
                {
                    self.going_on.insert(node, waiter);
                    Event::Claims(node, replicas)
                }
                Woken::Note(Note::Claims(..)) => Event::Tick,
                Woken::Note(Note::Tunables(asker)) => {
                    let _ = asker.send(self.job.tuned().clone());
                    Event::Tick
                }
                Woken::Note(Note::CutShort(node, code, message)) => {
                    self.abandon(node);
                    // What its command did is known as far as that. It isn't known what is missing.
                    self.job.handle(Event::Lost(node), self.now());
                    Event::Ended(node, Outcome::Failed { code: code.into(), message })
                }
                Woken::Note(Note::Healthy(node, waiter)) => {
                    // A run whose time is over is told so at once: its waiter is dropped.
                    if self.handles.contains_key(&node) {
                        self.waiters.insert(node, waiter);
                    }
                    Event::WaitHealthy(node)
                }
                Woken::Note(Note::WhichGate(node, asker)) => {
                    // The run may have ended meanwhile.
                    let _ =
                        asker.send(self.job.nodes().get(&node).and_then(|run| run.gate.clone()));
                    Event::Tick
                }
                Woken::Note(Note::Broken(error)) => return Err(error.into()),
                Woken::Round(Ok(round)) => Event::Observed(round),
                Woken::Round(Err(why)) => Event::RoundFailed(why),
                Woken::Stop(Stop::Starting) if !self.is_told_to_stop() => self.stop_by_signal(),
                Woken::Stop(Stop::No | Stop::Starting) | Woken::Time => Event::Tick,
                Woken::Stop(Stop::Now) => return Ok(None),
            };
            let waits_again = self.waits_again(&event).await;
            self.job.handle(event, self.now());
            if let Some(node) = waits_again.filter(|node| self.may_still_run(*node)) {
                self.stays_out(node);
            }
        }
    }

    /// Runs that were cancelled write down how their actions ended. Whoever leaves doesn't wait for
    /// it: where outputs can't be kept here, that may take long.
    async fn last_words(&mut self) {
        let runs = &mut self.runs;
        tokio::select! {
            () = async { while runs.join_next().await.is_some() {} } => {}
            () = left(self.stop.clone()) => {}
        }
    }

    fn now(&self) -> u64 {
        self.deps.clock.now()
    }

    /// Waits for the removals on nodes, but not for long: what stays behind does no harm.
    async fn tidy_up(&self) {
        let mut forgets =
            std::mem::take(&mut *self.forgets.lock().unwrap_or_else(PoisonError::into_inner));
        let all = async { while forgets.join_next().await.is_some() {} };
        let _ = tokio::time::timeout(TIDY, all).await;
    }

    /// Waits for whatever comes first. A round that is due is begun on the way.
    async fn woken(&mut self) -> Woken {
        let mut deadline = self.next_deadline();
        let mut begun = None;
        if self.round.is_none()
            && let Some(at) = self.job.next_round(self.now())
        {
            if at <= self.now() {
                let (done, made) = oneshot::channel();
                let (began, request) = (self.now(), self.job.round(self.now()));
                let subjects = request.subjects.iter().copied().collect();
                self.round = Some(UnderWay { began, subjects, made });
                begun = Some((done, self.rounds.clone().make(request)));
            } else {
                deadline = Some(earlier(deadline, at));
            }
        }
        let starts = |reason: &Reason| matches!(reason, Reason::NoFreshRound);
        let mut hurry = self.job.holds().values().any(starts);
        if let Some(UnderWay { began, subjects, .. }) = &self.round
            && self.job.watched().any(|node| !subjects.contains(&node))
        {
            match began + UNASKED_MS {
                at if at <= self.now() => hurry = true,
                at => deadline = Some(earlier(deadline, at)),
            }
        }
        self.rounds.hurry.send_replace(hurry);
        if let Some((mut done, made)) = begun {
            tokio::spawn(async move {
                tokio::select! {
                    made = made => drop(done.send(made)),
                    // Nobody wants it any more: what it asks is given up, too.
                    () = done.closed() => {}
                }
            });
        }
        tokio::select! {
            Some(note) = self.inbox.recv() => Woken::Note(note),
            round = wait_for(&mut self.round) => {
                self.round = None;
                log_round(&round);
                // One that was cut short says nothing; the next one begins.
                round.transpose().map_or(Woken::Time, Woken::Round)
            }
            Some(joined) = self.runs.join_next() => match joined {
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                _ => Woken::Time,
            },
            Ok(()) = self.stop.changed() => Woken::Stop(*self.stop.borrow_and_update()),
            Ok(()) = self.lookout.signs.changed() => Woken::Time,
            () = self.naps.until(deadline) => Woken::Time,
        }
    }

    /// Carries out what the job asks for, in order; what is to be recorded is on disk before what
    /// follows it happens.
    async fn carry_out(&mut self) -> Result<Option<End>, RunnerError> {
        let mut records = Vec::new();
        let mut over = None;
        let decided = self.now();
        // Before anything is waited for: runs and the lease go on beside this loop.
        self.must_ask.send_replace(self.job.must_ask().clone());
        self.publish_idleness();
        self.check_other_jobs();
        // Before any start: a node that goes is no reporter any more.
        if self.deps.cluster.cql().is_some()
            && let Some(request) = self.job.lookout()
        {
            self.lookout.follow(&request);
        }
        while let Some(effect) = self.job.poll() {
            if let Effect::Record(transition) = effect {
                let at = self.now();
                if matches!(transition, Transition::Mapped(_) | Transition::Remapped(_)) {
                    self.remap();
                }
                if let Transition::Confirmed { node } = transition {
                    self.leave(node);
                }
                if let Transition::StageBegun { nodes } = &transition {
                    self.begin_stage(nodes).await;
                }
                if let Transition::Suspected { nodes } = &transition {
                    self.suspects.send_if_modified(|known| {
                        let before = std::mem::replace(known, nodes.keys().copied().collect());
                        nodes.keys().any(|node| !before.contains(node))
                    });
                }
                let run = self.begins(&transition, at);
                records.push(Stamped { at, record: Record::Step(transition) });
                records.extend(run.map(|record| Stamped { at, record }));
                continue;
            }
            self.flush(&mut records).await?;
            match effect {
                Effect::Record(_) => {}
                Effect::Start { node, .. } if self.too_late(decided) => {
                    // The loop itself holds the other end.
                    let _ = self.notes.send(Note::Event(Event::PutBack(node)));
                }
                Effect::Start { node, attempt } => self.start(node, attempt),
                Effect::Healthy(node) => {
                    if let Some(waiter) = self.waiters.remove(&node) {
                        // The run may have given up waiting.
                        let _ = waiter.send(());
                    }
                }
                Effect::GoOn(node) | Effect::Granted(node) => {
                    if let Some(waiter) = self.going_on.remove(&node) {
                        // The run may have ended meanwhile.
                        let _ = waiter.send(());
                    }
                }
                Effect::Cancel(node) => self.cancel(node),
                Effect::Kill(node) => self.kill(node),
                Effect::GiveUp(node) => {
                    self.abandon(node);
                }
                Effect::ReadMap(nodes) => self.read_map(&nodes),
                Effect::Propose => self.propose(),
                Effect::Over(end) => over = Some(end),
            }
        }
        self.flush(&mut records).await?;
        self.show_holds();
        Ok(over)
    }

    /// Nothing of the stage before may reach into the one that begins on these nodes.
    async fn begin_stage(&mut self, nodes: &BTreeSet<NodeId>) {
        (self.round, self.readings) = (None, None);
        for node in nodes {
            self.silence(*node).await;
        }
        // A fence that is being taken down would take the new one along.
        if self.job.policy().observes() && self.deps.leased.is_some() {
            self.tidy_up().await;
        }
    }

    /// Whether writing a start down took so long that the round which allowed it is old by now.
    fn too_late(&self, decided: u64) -> bool {
        let most = runs::most_age(self.job.policy());
        most.is_some_and(|most| self.now().saturating_sub(decided) > most)
    }

    async fn flush(&self, records: &mut Vec<Stamped>) -> Result<(), StoreError> {
        if records.is_empty() {
            return Ok(());
        }
        self.journal.append(std::mem::take(records)).await
    }

    fn show_holds(&mut self) {
        let holds: Vec<_> = self.job.holds().iter().map(|(id, r)| (*id, r.clone())).collect();
        if holds != self.shown {
            self.shown.clone_from(&holds);
            // Nobody may be watching.
            let _ = self.journal.live.send(Live::Holds(holds));
        }
    }

    /// The nodes' names and addresses follow a new map.
    fn remap(&mut self) {
        let topology = self.job.topology().clone();
        self.whereabouts.follow(topology.clone());
        self.ranges = Arc::new(Ranges::new(topology.clone()));
        let (cluster, whereabouts) = (self.deps.cluster.clone(), self.whereabouts.clone());
        let (clock, signs) = (self.deps.clock.clone(), self.lookout.signs.clone());
        self.rounds = Arc::new(Rounds::new(cluster, topology, whereabouts, clock, signs));
        // It is of the old map: its nodes may be others.
        self.round = None;
    }
}

fn earlier(deadline: Option<u64>, at: u64) -> u64 {
    deadline.map_or(at, |deadline| deadline.min(at))
}

async fn wait_for(round: &mut Option<UnderWay>) -> Made {
    match round {
        Some(UnderWay { made, .. }) => {
            made.await.unwrap_or_else(|_| Err("the round was given up".into()))
        }
        None => std::future::pending().await,
    }
}

/// Actions as another process goes on with them, or ends them.
fn handed_on(views: Vec<ActionView>) -> Arc<HandedOn> {
    let past = |view: ActionView| PastAction {
        id: view.id,
        digest: view.digest,
        boot: view.boot,
        outputs: [0; 2],
        claimed: view.claimed,
        close: view.close,
    };
    Arc::new(HandedOn::new(views.into_iter().map(past).collect()))
}
