//! One observation round: every observer and every waiting node asked at the same time.
mod log;
mod members;

pub(crate) use self::log::log_round;
use self::members::{Places, by_address, places, schema_view};
pub(crate) use self::members::{schema_of, statuses};
use crate::{
    Questions,
    schema::Tellers,
    whereabouts::{Whereabouts, shown_elsewhere},
};
use quorate_ports::{Clock, Cluster, ClusterError, ClusterFault, OwnState, SchemaTold};
use quorate_ring::{Member, NodeId, RingShape, Topology};
use quorate_schedule::{
    Gauge, Measurements, Patience, Question, RingView, Round, RoundRequest, SelfAnswer, SelfView,
    Signs,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep_until, timeout},
};

type Own = Result<OwnState, ClusterError>;

/// What a round needs. Shared, so that a round runs beside everything else.
pub(crate) struct Rounds {
    cluster: Arc<dyn Cluster>,
    topology: Arc<Topology>,
    pub(crate) whereabouts: Arc<Whereabouts>,
    clock: Arc<dyn Clock>,
    /// Whether somebody waits for the next round: a node that would start by now, or one that this
    /// round doesn't ask.
    pub(crate) hurry: watch::Sender<bool>,
    tellers: Arc<Tellers>,
    signs: watch::Receiver<Signs>,
    /// When nodetool was last asked about a node whose CQL port is closed, and what came of it.
    closed: Mutex<BTreeMap<NodeId, (u64, Own)>>,
}

/// How long those are waited for who haven't answered when most observers have, if anybody gains by
/// the round's end.
const PATIENCE: Duration = Duration::from_secs(10);
/// The same, where a node would start.
const HURRY: Duration = Duration::from_secs(3);
/// How often a node that doesn't serve yet is asked again while a round waits for another.
const AGAIN: Duration = Duration::from_secs(2);

/// A node whose CQL port is closed is spared a nodetool for so many milliseconds: it is starting.
const SPARED_MS: u64 = 20_000;

/// Of a node that a round didn't wait for.
const LATE: &str = "no answer in time: within 10 s of the others', or 3 s where a node would start; what keeps its \
                    nodetool?";

enum Answer {
    View(Result<(RingView, Places), ClusterError>),
    Schema(Result<Option<(NodeId, SchemaTold)>, ClusterError>),
    Own(NodeId, Own),
    OwnView(NodeId, Result<Vec<Member>, ClusterError>),
    Streams(NodeId, Result<Vec<String>, ClusterError>),
    Generation(NodeId, Result<Option<u64>, ClusterError>),
    Measured(NodeId, Gauge, Result<u64, ClusterError>),
}

/// What has come in.
#[derive(Default)]
struct Answers {
    views: Vec<RingView>,
    /// Where each observer shows the nodes.
    places: BTreeMap<NodeId, Places>,
    schema: Option<(NodeId, SchemaTold)>,
    /// Whoever was asked for the schema's version told it, or said why not.
    schema_told: bool,
    /// What nodes tell of themselves.
    own: BTreeMap<NodeId, Result<OwnState, String>>,
    /// How the ring looks to them.
    own_views: BTreeMap<NodeId, Result<Vec<Member>, String>>,
    streams: BTreeMap<NodeId, Result<Vec<String>, String>>,
    generations: BTreeMap<NodeId, Result<Option<u64>, String>>,
    measured: Measurements,
    failures: Vec<String>,
    /// A node was asked in vain, and not because its Cassandra is starting.
    gone: bool,
    /// When each view came.
    times: Vec<u64>,
}

impl Answers {
    fn add(&mut self, answer: Answer, now: u64) {
        let told = |error: ClusterError| error.told();
        self.schema_told |= matches!(answer, Answer::Schema(_));
        match answer {
            Answer::View(Ok((view, places))) => {
                self.places.insert(view.observer, places);
                self.views.push(view);
                self.times.push(now);
            }
            Answer::Schema(Ok(schema)) => self.schema = schema,
            Answer::View(Err(error)) | Answer::Schema(Err(error)) => {
                self.failures.push(error.told());
            }
            Answer::Own(node, answer) => {
                self.gone |= answer.as_ref().is_err_and(|error| !error.may_pass());
                self.own.insert(node, answer.map_err(told));
            }
            Answer::OwnView(node, answer) => {
                self.own_views.insert(node, answer.map_err(told));
            }
            Answer::Streams(node, answer) => {
                self.streams.insert(node, answer.map_err(told));
            }
            Answer::Measured(node, gauge, answer) => {
                self.measured.insert((node, gauge), answer.map_err(told));
            }
            Answer::Generation(node, answer) => {
                self.generations.insert(node, answer.map_err(told));
            }
        }
    }

    /// Whether a waiting node serves, as it says.
    fn serves(&self, node: NodeId) -> bool {
        matches!(self.own.get(&node), Some(Ok(own)) if own.serving)
    }

    /// Whether a waiting node's own answers aren't all there yet.
    fn lacks(&self, node: NodeId) -> bool {
        let rest = self.own_views.contains_key(&node) && self.streams.contains_key(&node);
        !self.own.contains_key(&node) || self.serves(node) && !rest
    }

    /// A waiting node's own answers, together. One that is `lost` isn't found where it is by now.
    fn own(&mut self, node: NodeId, topology: &Topology, lost: Option<String>) -> SelfView {
        let (late, serves) = (self.lacks(node), self.serves(node));
        let (own, members, streams) =
            (self.own.remove(&node), self.own_views.remove(&node), self.streams.remove(&node));
        let own = own.or_else(|| lost.map(Err));
        let answer = in_time(own).and_then(|own| {
            // One that doesn't serve yet wasn't asked for more, or has lost what it was asked for.
            let (members, streams) = match serves {
                true => (in_time(members)?, in_time(streams)?),
                false => Default::default(),
            };
            Ok(SelfAnswer {
                statuses: statuses(topology, &members),
                serving: serves,
                generation: own.generation,
                shape: RingShape::of(&members),
                streams,
            })
        });
        SelfView { node, answer, late }
    }
}

fn in_time<T>(answer: Option<Result<T, String>>) -> Result<T, String> {
    answer.unwrap_or_else(|| Err(LATE.into()))
}

/// A round under way.
struct Asking {
    rounds: Arc<Rounds>,
    request: RoundRequest,
    began: u64,
    /// When the observers were asked, if they have been.
    asked: Option<u64>,
    tasks: JoinSet<Answer>,
    /// Waiting nodes that have been asked for their `info` and haven't answered.
    pending: BTreeSet<NodeId>,
    answers: Answers,
}

impl Rounds {
    pub(crate) fn new(
        cluster: Arc<dyn Cluster>,
        topology: Arc<Topology>,
        whereabouts: Arc<Whereabouts>,
        clock: Arc<dyn Clock>,
        signs: watch::Receiver<Signs>,
    ) -> Self {
        let tellers = Arc::new(Tellers::new(cluster.clone(), whereabouts.clone()));
        let (hurry, closed) = (watch::Sender::new(false), Mutex::default());
        Self { cluster, topology, whereabouts, clock, hurry, tellers, signs, closed }
    }

    /// Makes a round; none where it was cut short before anybody was asked for more than their own:
    /// it says nothing of those that hadn't answered by then.
    ///
    /// # Errors
    /// In words: no more than half of the observers answered, and what the first of the others
    /// said.
    pub(crate) async fn make(
        self: Arc<Self>,
        request: RoundRequest,
    ) -> Result<Option<Round>, String> {
        let mut asking = Asking {
            began: self.clock.now(),
            rounds: self,
            request,
            asked: None,
            tasks: JoinSet::new(),
            pending: BTreeSet::new(),
            answers: Answers::default(),
        };
        asking.ask();
        asking.gather().await;
        if asking.is_cut_short() {
            return Ok(None);
        }
        if !asking.misses_somebody() {
            asking.rounds.whereabouts.heard();
        } else if asking.rounds.asks_elsewhere(&asking).await {
            asking.ask_everybody();
            asking.gather().await;
        }
        asking.finish().map(Some)
    }
}

impl Asking {
    /// Asks each subject about itself, and the observers as well where their views are wanted at
    /// any rate.
    fn ask(&mut self) {
        for id in self.request.subjects.clone() {
            self.ask_first(id);
        }
        for id in self.request.steady.clone() {
            self.ask_more(id);
        }
        if self.request.views {
            self.ask_everybody();
        }
    }

    /// Asks a waiting node whether it serves.
    fn ask_first(&mut self, id: NodeId) {
        self.pending.insert(id);
        let rounds = self.rounds.clone();
        let must_serve = self.request.questions.contains(&Question::Serving);
        self.tasks.spawn(async move {
            let own = match must_serve {
                true => rounds.own_sparingly(id).await,
                false => rounds.own(id).await.map(|own| OwnState { serving: true, ..own }),
            };
            Answer::Own(id, own)
        });
    }

    /// Asks a node that serves for the rest of its own.
    fn ask_more(&mut self, id: NodeId) {
        let rounds = self.rounds.clone();
        // Whatever its gates ask: it counts as an observer as well.
        self.tasks.spawn(async move { Answer::OwnView(id, rounds.members(id).await) });
        if self.request.questions.contains(&Question::Streams) {
            let rounds = self.rounds.clone();
            self.tasks.spawn(async move { Answer::Streams(id, rounds.streams(id).await) });
        } else {
            self.answers.streams.insert(id, Ok(Vec::new()));
        }
    }

    fn ask_everybody(&mut self) {
        self.asked = Some(self.rounds.clock.now());
        for id in self.request.observers.clone() {
            let rounds = self.rounds.clone();
            self.tasks.spawn(async move { Answer::View(rounds.view(id).await) });
        }
        // Whoever is asked tells the schema versions of all; where everybody is out, a waiting
        // node.
        let blind = self.request.observers.is_empty();
        let tellers = if blind { &self.request.subjects } else { &self.request.observers };
        let told = self.rounds.tellers.clone().ask(tellers.clone());
        self.tasks.spawn(async move { Answer::Schema(told.await) });
        // One gauge of a node at a time: each may be a JVM there, and would slow the node's view.
        let mut turns: BTreeMap<NodeId, Arc<tokio::sync::Mutex<()>>> = BTreeMap::new();
        for (id, gauge) in self.request.gauges.clone() {
            let (rounds, turn) = (self.rounds.clone(), turns.entry(id).or_default().clone());
            self.tasks.spawn(async move {
                let _turn = turn.lock().await;
                let value = async { rounds.questions(id).await?.measure(gauge).await };
                Answer::Measured(id, gauge, value.await)
            });
        }
        for id in self.request.starters.clone() {
            let rounds = self.rounds.clone();
            self.tasks.spawn(async move { Answer::Generation(id, rounds.generation(id).await) });
        }
    }

    /// Takes answers until nobody is waited for any more.
    async fn gather(&mut self) {
        let mut hurry = self.rounds.hurry.subscribe();
        let mut most: Option<Instant> = None;
        let mut gained: Option<Instant> = None;
        let mut again = Instant::now() + AGAIN;
        loop {
            if most.is_none() && self.most_have_answered() {
                most = Some(Instant::now());
            }
            let late = most.map(|most| most + self.patience());
            if gained.is_none() && self.request.patience != Patience::Long && self.somebody_gains()
            {
                gained = Some(Instant::now() + HURRY);
            }
            let was_hurried = *hurry.borrow();
            let over = |end: Option<Instant>| end.is_some_and(|end| end <= Instant::now());
            // Nobody else is asked, or they have answered: only waiting nodes are waited for.
            let alone = self.asked.is_none() || over(late);
            if alone && (over(gained) || !self.waits_on()) {
                return self.tasks.abort_all();
            }
            let wake = match alone {
                true => gained.map_or(again, |end| end.min(again)),
                false => late.unwrap_or(again),
            };
            tokio::select! {
                biased;
                joined = self.tasks.join_next() => match joined {
                    Some(Ok(answer)) => {
                        if self.take(answer) {
                            most = None;
                        }
                    }
                    Some(Err(error)) if error.is_panic() => {
                        std::panic::resume_unwind(error.into_panic())
                    }
                    Some(Err(_)) => {}
                    None => return,
                },
                () = sleep_until(wake), if alone || late.is_some() => {
                    if alone && over(Some(again)) {
                        again = Instant::now() + AGAIN;
                        self.ask_again();
                    }
                }
                // Somebody waits for the next round.
                _ = hurry.wait_for(|hurry| *hurry), if alone && !was_hurried => {}
            }
        }
    }

    /// Asks those again that didn't serve: one that is slow mustn't keep it from being seen that
    /// another serves.
    fn ask_again(&mut self) {
        // Of one whose gates held, everything was asked at once: that it serves now doesn't make
        // the rest new.
        let steady = &self.request.steady;
        let again = |id: &NodeId| {
            !self.pending.contains(id) && !self.answers.serves(*id) && !steady.contains(id)
        };
        for id in self.request.subjects.iter().copied().filter(again).collect::<Vec<_>>() {
            self.ask_first(id);
        }
    }

    /// Takes an answer; one that says that a node serves asks it for more, and everybody, if that
    /// hasn't been done. Whether it was the first of that kind.
    fn take(&mut self, answer: Answer) -> bool {
        let serves = match &answer {
            Answer::Own(node, Ok(own)) if own.serving => Some(*node),
            _ => None,
        };
        if let Answer::Own(node, _) = &answer {
            self.pending.remove(node);
        }
        self.answers.add(answer, self.rounds.clock.now());
        let Some(node) = serves else { return false };
        if !self.request.steady.contains(&node) {
            self.ask_more(node);
        }
        let first = self.asked.is_none();
        if first {
            self.ask_everybody();
        }
        first
    }

    /// Whether the round ended early: no observer was asked, somebody gains by another round, and a
    /// subject hasn't had its time.
    fn is_cut_short(&self) -> bool {
        let lacks = |id: &NodeId| self.answers.lacks(*id);
        self.asked.is_none()
            && *self.rounds.hurry.borrow()
            && self.request.subjects.iter().any(lacks)
    }

    /// Nobody else has been asked, and not all of those that wait for their own give an answer.
    fn misses_somebody(&self) -> bool {
        let answers = |id: &NodeId| self.answers.own.get(id).is_some_and(Result::is_ok);
        self.asked.is_none() && !self.request.subjects.iter().all(answers)
    }

    /// Whether most of those have answered that show how the cluster looks.
    fn most_have_answered(&self) -> bool {
        match (self.asked, self.request.observers.len()) {
            (None, _) => false,
            (Some(_), 0) => !self.answers.own_views.is_empty(),
            (Some(_), observers) => self.answers.views.len() * 2 > observers,
        }
    }

    /// How long the rest is waited for, once most have answered.
    fn patience(&self) -> Duration {
        // Nobody starts where nobody told the schema's version.
        if self.request.patience == Patience::Hurry && self.answers.schema_told {
            HURRY
        } else {
            PATIENCE
        }
    }

    /// Whether somebody gains by the round's end: a node would start, or one has given all its
    /// answers and may be released. Others that are as slow have a moment more.
    fn somebody_gains(&self) -> bool {
        let Answers { own, own_views, streams, generations, .. } = &self.answers;
        let told = |id: &NodeId| {
            let rest = matches!((own_views.get(id), streams.get(id)), (Some(Ok(_)), Some(Ok(_))));
            own.contains_key(id) && self.answers.serves(*id) && rest && self.is_measured(*id)
        };
        self.request.subjects.iter().any(told) || generations.values().any(Result::is_ok)
    }

    fn is_measured(&self, node: NodeId) -> bool {
        let mut gauges = self.request.gauges.iter().filter(|(id, _)| *id == node);
        gauges.all(|gauge| self.answers.measured.contains_key(gauge))
    }

    /// Whether the round waits on for nodes' own answers, as long as nodetool may take for them.
    fn waits_on(&self) -> bool {
        let measures =
            self.asked.is_some() && self.answers.measured.len() < self.request.gauges.len();
        if *self.rounds.hurry.borrow() || self.request.patience.is_short() {
            return measures && self.request.patience == Patience::Long;
        }
        let RoundRequest { subjects, starters, .. } = &self.request;
        let generations = &self.answers.generations;
        let unread = |id: &NodeId| self.asked.is_some() && !generations.contains_key(id);
        measures || subjects.iter().any(|id| self.answers.lacks(*id)) || starters.iter().any(unread)
    }

    fn finish(mut self) -> Result<Round, String> {
        let (observers, given) = (self.request.observers.len(), self.answers.views.len());
        if self.asked.is_some() && observers > 0 && given * 2 <= observers {
            let first = self.answers.failures.into_iter().next();
            let first = first.map(|first| format!("; {first}")).unwrap_or_default();
            let silent = observers - given;
            return Err(format!("{silent} of {observers} nodes gave no view of it{first}"));
        }
        let ended = self.rounds.clock.now();
        // A subject whose gauges are late is late, as with any other answer of its own.
        for node in &self.request.subjects {
            if !self.is_measured(*node) {
                self.answers.streams.remove(node);
            }
        }
        let own = |node: &NodeId| {
            let lost = self.rounds.whereabouts.why_lost(*node);
            self.answers.own(*node, &self.rounds.topology, lost)
        };
        let selves = self.request.subjects.iter().map(own).collect();
        let Answers { mut views, schema, places, mut generations, measured, times, .. } =
            self.answers;
        let schema = schema.map(|(teller, told)| {
            // Where the teller shows a node counts, or else another: the map may have it where it
            // was.
            let shown = places.get(&teller).or_else(|| places.values().next());
            schema_view(&by_address(&self.rounds.topology, shown), &told)
        });
        let starters = self.request.starters.iter();
        let generations = starters.map(|node| (*node, in_time(generations.remove(node)))).collect();
        views.sort_by_key(|view| view.observer);
        let seen = times.get(observers / 2).copied().unwrap_or(ended);
        let asked = self.asked.unwrap_or(self.began);
        let mut round = Round {
            began: self.began,
            asked,
            ended,
            seen,
            views,
            schema,
            selves,
            generations,
            measured,
        };
        self.rounds.doubt_stopped(&mut round);
        Ok(round)
    }
}

impl Rounds {
    /// Where nodetool says that nothing runs on a node, and somebody shows it as up in the same
    /// round, one of them is wrong: its generation isn't known. A process taken for gone would be
    /// taken for a new one afterwards.
    fn doubt_stopped(&self, round: &mut Round) {
        let hosts = self.whereabouts.targets();
        let doubt = |node: NodeId| {
            let (observer, status) = round.shown_up(node)?;
            let key = &hosts[observer.index()].key.0;
            let why =
                format!("nodetool says that nothing runs there, and {key} shows it as {status}");
            Some((node, Err(why)))
        };
        let stopped = round.generations.iter().filter(|(_, read)| **read == Ok(None));
        let doubts: Vec<_> = stopped.filter_map(|(node, _)| doubt(*node)).collect();
        round.generations.extend(doubts);
    }

    /// Whether somebody shows a node that doesn't answer at another address than it was asked at.
    /// One that merely starts, as it seems, isn't looked for each time.
    async fn asks_elsewhere(&self, Asking { request, answers, .. }: &Asking) -> bool {
        let Some(observer) = request.observers.first() else { return false };
        // Who would start waits for the next round.
        if *self.hurry.borrow() || !self.whereabouts.asks_for(!answers.gone) {
            return false;
        }
        let elsewhere = |members: &[Member]| {
            request.subjects.iter().any(|id| shown_elsewhere(&self.topology, *id, members))
        };
        // One that hangs mustn't keep the others' recovery from being seen.
        let shown = timeout(PATIENCE, self.members(*observer)).await;
        shown.is_ok_and(|shown| shown.is_ok_and(|members| elsewhere(&members)))
    }

    async fn view(&self, observer: NodeId) -> Result<(RingView, Places), ClusterError> {
        let members = self.members(observer).await?;
        let statuses = statuses(&self.topology, &members);
        let view = RingView { observer, statuses, shape: RingShape::of(&members) };
        Ok((view, places(&self.topology, &members)))
    }

    async fn questions(&self, node: NodeId) -> Result<Questions<'_>, ClusterError> {
        let reached = self.whereabouts.reach(node).await?;
        Ok(Questions { cluster: &*self.cluster, topology: &self.topology, node, reached })
    }

    /// What a node tells of itself; who answers is who was meant.
    async fn own(&self, node: NodeId) -> Own {
        let questions = self.questions(node).await?;
        let own = questions.own().await?;
        self.whereabouts.is_meant(node, &questions.reached, &own.host_id)?;
        Ok(own)
    }

    /// The same, but while the lookout finds the node's port closed, nodetool is only asked now and
    /// then for the reason.
    async fn own_sparingly(&self, node: NodeId) -> Own {
        let Some(since) = self.signs.borrow().closed_since(node) else {
            return self.own(node).await;
        };
        let closed = || self.closed.lock().unwrap_or_else(PoisonError::into_inner);
        let (message, hint) = ("its CQL port is closed".into(), String::new());
        let starting = Err(ClusterError { fault: ClusterFault::Starting, message, hint });
        let known = closed().get(&node).filter(|(at, _)| *at >= since).cloned();
        let (at, own) = known.unwrap_or((since, starting));
        // An old answer may hold a node, and never helps to confirm one.
        if self.clock.now() < at + SPARED_MS && !own.as_ref().is_ok_and(|own| own.serving) {
            return own;
        }
        let own = self.own(node).await;
        closed().insert(node, (self.clock.now(), own.clone()));
        own
    }

    /// How the ring looks to a node.
    async fn members(&self, node: NodeId) -> Result<Vec<Member>, ClusterError> {
        self.cluster.view(&self.whereabouts.reach(node).await?).await
    }

    /// The streams of a node that change who owns what.
    async fn streams(&self, node: NodeId) -> Result<Vec<String>, ClusterError> {
        self.questions(node).await?.streams().await
    }

    /// A node's gossip generation; absent where it is said that no Cassandra runs there: the
    /// process is gone, and any later one is a new one. [`Self::doubt_stopped`] judges whether it
    /// is.
    async fn generation(&self, node: NodeId) -> Result<Option<u64>, ClusterError> {
        let reached = self.whereabouts.reach(node).await?;
        // Never over CQL, whose generation may be lower than the one that nodetool tells later.
        match self.cluster.own(&reached).await {
            Ok(own) => self
                .whereabouts
                .is_meant(node, &reached, &own.host_id)
                .map(|()| Some(own.generation)),
            Err(error) if error.fault == ClusterFault::Stopped => Ok(None),
            Err(error) => Err(error),
        }
    }
}
