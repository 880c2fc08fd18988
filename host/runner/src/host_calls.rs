//! What a running component's wishes turn into: actions through the transport, waits on the rounds,
//! each written down before and after.
mod actions;
mod claims;
mod conditions;
mod copies;
mod digest;
mod endings;
pub(crate) mod files;
mod handed_on;
mod outage;
mod program;
mod reboot;
mod state;
mod way;

use crate::{
    clock_wait::until, journal::Journal, kept_outputs::Kept, ranges::Ranges, readings::Readings,
    uploads::Uploads, whereabouts::Whereabouts,
};
use quorate_contract::{Condition, NodeFacts, NodeState, WaitResult};
use quorate_journal::{Answer, JobCall, LogLevel, Noted, Record, Request};
use quorate_ports::{
    ActionOutcome, BoxFuture, CallError, Cluster, Fence, HostCalls, Nonce, Part, StoreError,
    Transport, Work,
};
use quorate_ring::NodeId;
use quorate_schedule::{Event, GateFailure, Outcome};
use serde::Serialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{
    Arc, Mutex, PoisonError,
    atomic::{AtomicU32, Ordering},
};
use tokio::{
    sync::{mpsc::UnboundedSender, oneshot},
    task::JoinSet,
};

/// So many answers that merely tell something wait in memory for the next action at the most.
const MOST_TOLD: usize = 256;

/// A sleep of so many milliseconds is on disk before it begins: whoever repeats the run sleeps the
/// rest.
const LONG_SLEEP_MS: u64 = 1_000;

pub(crate) use actions::LAST_WORD;
pub(crate) use handed_on::HandedOn;
pub(crate) use state::RunState;

/// What a node's run tells the loop.
pub(crate) enum Note {
    /// Something for the job.
    Event(Event),
    /// The command of this attempt ended; `unknown`: it isn't known what it did.
    Ended { node: NodeId, attempt: u32, outcome: Outcome, unknown: bool },
    /// Wake this run when the node is healthy.
    Healthy(NodeId, oneshot::Sender<()>),
    /// Tell this run which gate of the node failed last.
    WhichGate(NodeId, oneshot::Sender<Option<GateFailure>>),
    /// Wake this run when the guard lets it touch the node again.
    GoOn(NodeId, oneshot::Sender<()>),
    /// The check with this number has found actions of other jobs on these nodes.
    OtherActions(u32, BTreeSet<NodeId>),
    /// Wake this run when it has these replicas.
    Claims(NodeId, BTreeSet<NodeId>, oneshot::Sender<()>),
    /// Tell this run the arguments that people have changed.
    Tunables(oneshot::Sender<BTreeMap<String, Value>>),
    /// This run can't go on, and why, as a code and in words: end it.
    CutShort(NodeId, &'static str, String),
    /// The journal can't be written any more.
    Broken(quorate_ports::StoreError),
}

/// Removals on nodes under way: nobody waits for one, the runner waits for all at its end.
pub(crate) type Forgets = Arc<Mutex<JoinSet<()>>>;

/// What the command of one node may ask for.
pub(crate) struct NodeCalls {
    pub(crate) node: NodeId,
    pub(crate) whereabouts: Arc<Whereabouts>,
    /// Whether rounds are made: without them there is no health to wait for.
    pub(crate) observes: bool,
    /// How long writing down the run's first action may take, in milliseconds: the round that
    /// allowed the start is too old afterwards.
    pub(crate) most_age: Option<u64>,
    /// When its first action may be sent.
    pub(crate) windows: quorate_schedule::Windows,
    /// The shortest pause between two questions of a wait, in milliseconds.
    pub(crate) round_pause_ms: u64,
    /// The job's argument `service`, if its command has one.
    pub(crate) service: Option<String>,
    pub(crate) ranges: Arc<Ranges>,
    /// In a stage with claims.
    pub(crate) readings: Option<Arc<Readings>>,
    pub(crate) claim: Mutex<Option<claims::Held>>,
    pub(crate) stage: String,
    pub(crate) attempt: u32,
    /// How long the node's command may take, in milliseconds.
    pub(crate) limit: Option<u64>,
    pub(crate) state: RunState,
    /// How many calls the run has made.
    pub(crate) made: AtomicU32,
    /// Answers that merely tell something: they are on disk before anything can follow from them.
    pub(crate) told: Mutex<Vec<Record>>,
    /// Has changed where a node came under suspicion since this run began.
    pub(crate) suspects: tokio::sync::watch::Receiver<Vec<NodeId>>,
    /// See [`quorate_schedule::Job::must_ask`].
    pub(crate) must_ask: tokio::sync::watch::Receiver<BTreeSet<NodeId>>,
    /// How often this machine has slept: what was allowed before it did counts no more.
    pub(crate) slept: Arc<AtomicU32>,
    pub(crate) handed_on: Arc<HandedOn>,
    /// That of the job.
    pub(crate) nonce: Option<Nonce>,
    /// That of the job's copy.
    pub(crate) mark: Option<Nonce>,
    /// Tells other jobs that this one is at work on the node.
    pub(crate) fence: Option<Fence>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    /// The node's own variables, for every action.
    pub(crate) variables: Vec<(String, String)>,
    pub(crate) uploads: Uploads,
    /// Actions run on the operator's machine, and are told this of the node, and where it is by
    /// then.
    pub(crate) tells: Option<NodeFacts>,
    pub(crate) kept: Arc<Kept>,
    pub(crate) journal: Journal,
    pub(crate) cluster_name: String,
    pub(crate) notes: UnboundedSender<Note>,
    pub(crate) forgets: Forgets,
}

fn other(code: &str, message: String) -> CallError {
    CallError::Other { code: code.into(), message }
}

fn stopped() -> CallError {
    other("stopped", "the job, or the time of its node, is over".into())
}

impl NodeCalls {
    /// Writes records down behind what was told since the last ones.
    async fn write(&self, records: Vec<Record>) -> Result<(), CallError> {
        let mut all = self.take_told();
        all.extend(records);
        if all.is_empty() {
            return Ok(());
        }
        self.journal.write(all).await.map_err(|error| self.unwritable(error))
    }

    /// Nothing may follow from what can't be written down: the job ends.
    fn unwritable(&self, error: StoreError) -> CallError {
        let _ = self.notes.send(Note::Broken(error.clone()));
        other("journal", error.to_string())
    }

    /// Takes a value for a record; see [`Journal::note`].
    fn note<T: Serialize>(
        &self,
        value: T,
        records: &mut Vec<Record>,
    ) -> Result<Noted<T>, CallError> {
        self.journal.note(value, records).map_err(|error| {
            let path = format!("the journal of {}", self.journal.job);
            self.unwritable(StoreError::Storage { path, message: error.to_string() })
        })
    }

    /// A value; where there is none the job has ended, and this run with it.
    async fn or_end<T>(&self, value: Result<T, CallError>) -> T {
        match value {
            Ok(value) => value,
            Err(_) => std::future::pending().await,
        }
    }

    fn take_told(&self) -> Vec<Record> {
        std::mem::take(&mut *self.told.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The ordinal of a new call.
    pub(crate) fn next_call(&self) -> u32 {
        self.made.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// The record of an answer, behind what has to come before it.
    fn answered(
        &self,
        call: u32,
        request: Option<Request>,
        answer: Answer,
        records: &mut Vec<Record>,
    ) -> Result<(), CallError> {
        let request = request.map(|request| self.note(request, records)).transpose()?;
        let request = request.map(Box::new);
        let answer = Box::new(self.note(answer, records)?);
        records.push(Record::Answered { node: self.node, call, request, answer });
        Ok(())
    }

    /// Keeps an answer that merely tells something.
    async fn tell(&self, request: Request, answer: Answer) -> Result<(), CallError> {
        let mut new = Vec::new();
        self.answered(self.next_call(), Some(request), answer, &mut new)?;
        let waiting = {
            let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
            for record in new {
                // A long value that waits already, such as the same topology, isn't kept again.
                if !(matches!(record, Record::Blob(_)) && told.contains(&record)) {
                    told.push(record);
                }
            }
            told.len()
        };
        if waiting < MOST_TOLD { Ok(()) } else { self.write(Vec::new()).await }
    }

    /// Sleeps until this moment, in milliseconds since 1970, and no longer than so many.
    pub(crate) async fn sleep_rest(&self, end: u64, most: u64) {
        let clock = &*self.journal.clock;
        until(clock, end.min(clock.now().saturating_add(most))).await;
    }

    /// The run is over: nothing waits for what it was told last.
    pub(crate) fn finish(&self) {
        self.take_told().into_iter().for_each(|record| self.journal.write_later(record));
    }

    /// The run asks for something else than before it was cut off. It ends here.
    pub(crate) async fn diverged(&self, call: u32, before: &Request, now: Option<&Request>) -> ! {
        let (before, now) = differing(before, now);
        let text = format!("call {call} was `{before}` before it was cut off, and is `{now}` now");
        // Where it can't be written, the job ends anyway.
        let _ = self.write(vec![Record::Diverged { node: self.node, call, before, now }]).await;
        let _ = self.notes.send(Note::CutShort(self.node, "diverged", text));
        std::future::pending().await
    }

    /// The end of a wait whose time is over, with the gate that fails, if a round has found one.
    async fn not_healthy(&self, limit_ms: u64) -> CallError {
        let (asker, told) = oneshot::channel();
        let _ = self.notes.send(Note::WhichGate(self.node, asker));
        let Ok(Some(failure)) = told.await else { return CallError::TimedOut(limit_ms) };
        let why = failure.text(&self.whereabouts.topology());
        CallError::NotHealthy { limit_ms, gate: failure.kind().into(), why }
    }

    async fn wait_healthy(&self, timeout_ms: Option<u64>) -> Result<WaitResult, CallError> {
        if !self.observes {
            let what = "with --impact none nodes aren't observed: there is no health to wait for";
            return Err(CallError::Invalid(what.into()));
        }
        let began = self.journal.clock.now();
        let (wake, woken) = oneshot::channel();
        let _ = self.notes.send(Note::Healthy(self.node, wake));
        let woken = match timeout_ms {
            None => woken.await.is_ok(),
            Some(limit) => tokio::select! {
                biased;
                woken = woken => woken.is_ok(),
                () = until(&*self.journal.clock, began.saturating_add(limit)) => {
                    return Err(self.not_healthy(limit).await);
                }
            },
        };
        if !woken {
            return Err(stopped());
        }
        let mut node = self.whereabouts.facts()[self.node.index()].clone();
        node.state = NodeState("UN".into());
        Ok(WaitResult { waited_ms: self.journal.clock.now().saturating_sub(began), node })
    }
}

impl HostCalls for NodeCalls {
    fn act(&self, work: Work) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(self.run(work, Vec::new(), None))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        Box::pin(async move {
            let result = match &condition {
                Condition::Healthy {} => self.wait_healthy(timeout_ms).await,
                other => self.poll(other, timeout_ms).await,
            };
            self.tell(Request::Wait { condition, timeout_ms }, Answer::Wait(result.clone()))
                .await?;
            result
        })
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        Box::pin(async move {
            let targets = self.whereabouts.targets();
            let result = match targets.iter().position(|target| target.key.0 == node) {
                Some(place) => self.read_facts(NodeId(place as u32)).await,
                None => Err(CallError::Invalid(format!("{node} isn't a node of this cluster"))),
            };
            self.tell(Request::Refresh(node), Answer::Refresh(result.clone())).await?;
            result
        })
    }

    fn topology(&self) -> BoxFuture<'_, Result<quorate_contract::Topology, CallError>> {
        let (cluster, nodes) = (self.cluster_name.clone(), self.whereabouts.facts().to_vec());
        Box::pin(async move {
            let result = Ok(quorate_contract::Topology { cluster, nodes });
            self.tell(Request::Topology, Answer::Topology(result.clone())).await?;
            result
        })
    }

    fn ask_job(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        Box::pin(self.answer_job_call(call))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let end = self.journal.clock.now().saturating_add(duration_ms);
            let mut told = self.tell(Request::Sleep(duration_ms), Answer::Sleep(end)).await;
            if told.is_ok() && duration_ms >= LONG_SLEEP_MS {
                told = self.write(Vec::new()).await;
            }
            self.or_end(told).await;
            self.sleep_rest(end, duration_ms).await;
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        Box::pin(async {
            let now = self.journal.clock.now();
            self.or_end(self.tell(Request::Now, Answer::Now(now)).await).await;
            now
        })
    }

    fn refused(&self, _call: &str) -> Option<CallError> {
        None
    }

    fn refuse(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let request = Request::Refused(call.to_owned());
        Box::pin(self.tell(request, Answer::Refused(why)))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.journal.write_later(log(Some(self.node), level, text));
    }

    fn progress(&self, text: String, part: Option<Part>) {
        self.journal.write_later(Record::Progress { node: self.node, text, part });
    }

    fn is_repeating(&self) -> bool {
        false
    }
}

/// A line of a component, as it is journalled.
pub(crate) fn log(node: Option<NodeId>, level: LogLevel, text: String) -> Record {
    Record::Log { node, level, text }
}

/// Two requests as a person can tell them apart; without a second one the run has ended.
fn differing(before: &Request, now: Option<&Request>) -> (String, String) {
    let Some(now) = now else { return (shortened(&before.to_string()), "its end".into()) };
    let (text, other) = (before.to_string(), now.to_string());
    let more = match (before, now) {
        // What else a program is given may be secret.
        (Request::Act(before), Request::Act(now)) if text == other => [
            ("input", before.stdin != now.stdin),
            ("variables", before.env != now.env),
            ("limits", before.timeout_ms != now.timeout_ms || before.on_lost != now.on_lost),
            ("kind or text", before.kind != now.kind),
        ]
        .iter()
        .filter(|(_, differs)| *differs)
        .map(|(name, _)| format!(", with other {name}"))
        .collect(),
        _ => String::new(),
    };
    (shortened(&text), shortened(&other) + &more)
}

fn shortened(text: &str) -> String {
    const MOST: usize = 400;
    match text.char_indices().nth(MOST) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
