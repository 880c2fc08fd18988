//! Actions: each is on disk before it is sent, and again when it has ended.
use super::{
    access::NodeAccess,
    builder::ActionBuilder,
    call_log::CallLog,
    claims::ReplicaClaims,
    digest::summary,
    endings::ActionTerminator,
    handed_on::HandedOn,
    link::{DriverLink, Note},
    other,
    reboot::{Went, until_rebooted},
    state::{ActionCall, CallStep, RunState},
    way::{AdmissionControl, Delivery},
};
use crate::{
    captures::Watch,
    clock_wait::until,
    kept_outputs::Nowhere,
    uploads::{Payload, Uploads},
};
use quorate_journal::{ActionClose, Answer, PastAction, Record, Request, Sent};
use quorate_ports::{
    ActionEnd, ActionId, ActionOutcome, Boot, BoxFuture, CallError, Exit, FaultKind, NodeHost,
    NodeOutput, OnLost, TransportError, Work,
};
use quorate_schedule::{Event, NodeRun};
use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::task::JoinSet;

/// Of shorter actions it isn't written down that their nodes have them.
const A_WHILE: Duration = Duration::from_millis(200);

/// How long the end of an action may come after its node's time: a supervisor gives a program ten
/// seconds between the two signals.
pub(crate) const LAST_WORD: Duration = Duration::from_secs(15);

/// Removals on nodes under way: nobody waits for one, the runner waits for all at its end.
pub(crate) type Forgets = Arc<Mutex<JoinSet<()>>>;

/// The inputs of a component's call for an action, which are the same for each try.
struct CallInput<'a> {
    ordinal: u32,
    work: &'a Work,
    payload: Option<Payload>,
}

/// What became of one try of a call.
#[expect(clippy::large_enum_variant, reason = "there is one at a time, and nobody keeps it")]
enum Tried {
    /// There is no action.
    Not(CallError),
    /// There was one that never came to the node, and never will; why.
    Unsent(ActionId, String),
    /// It is over.
    Ended {
        action: ActionId,
        close: ActionClose,
        /// What the component is told, unless there is another try.
        end: Result<ActionOutcome, CallError>,
        /// Where it ran, if it did and its end is known.
        ran: Option<Ran>,
    },
}

impl Tried {
    fn unstarted(action: ActionId, error: &TransportError) -> Self {
        let told = match error.hint.as_str() {
            "" => error.to_string(),
            hint => format!("{error} ({hint})"),
        };
        let close = ActionClose::NotStarted(error.to_string());
        Self::Ended { action, close, end: Err(other("transport", told)), ran: None }
    }
}

/// An action that has ended, and where.
struct Ran {
    target: NodeHost,
    output: Arc<dyn NodeOutput>,
    id: ActionId,
    /// Where it ended by itself.
    exit: Option<Exit>,
}

/// Runs the actions of one run, each at most once. Their states are described in `state`.
pub(crate) struct ActionRunner {
    pub(super) state: Arc<RunState>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    pub(crate) builder: ActionBuilder,
    pub(super) admission: AdmissionControl,
    pub(super) terminator: ActionTerminator,
    pub(super) claims: Arc<ReplicaClaims>,
    pub(crate) handed_on: Arc<HandedOn>,
    pub(crate) uploads: Uploads,
    pub(super) forgets: Forgets,
}

impl ActionRunner {
    /// Ends what still runs of earlier attempts, where this one did nothing that would have ended
    /// it.
    pub(crate) async fn end_earlier(&self) {
        let is_left =
            self.handed_on.unended().iter().any(|past| past.id.attempt < self.builder.attempt);
        if is_left
            && self.admission.may_go_on().await.is_ok()
            && let Ok(target) = self.access.target().await
        {
            // Where it can't be ended, the node stays lost.
            let _ = self.terminator.end_lost(&target).await;
        }
    }

    /// Runs an action; again, as a new one, where it was lost and may be repeated. `past` is what
    /// became of the call before the run was cut off.
    pub(crate) async fn run(
        &self,
        work: Work,
        past: Vec<PastAction>,
        payload: Option<Payload>,
    ) -> Result<ActionOutcome, CallError> {
        let mut call = ActionCall::begin(&self.state, work.on_lost, past);
        // Nothing says that these were ended before the run was cut off.
        for lost in call.tries().iter().filter(|past| past.is_lost()) {
            self.handed_on.must_end(lost.clone());
        }
        let input = CallInput { ordinal: self.log.next_call(), work: &work, payload };
        loop {
            let tried = match self.builder.refused(&work, &*self.access.cluster) {
                Some(what) => Tried::Not(CallError::Invalid(what.into())),
                None => self.once(&input, &mut call).await?,
            };
            let (mut records, mut after) = (Vec::new(), None);
            let end = match tried {
                Tried::Unsent(action, why) => {
                    call.withdraw();
                    self.handed_on.settled(&action);
                    let close = ActionClose::NotStarted(why);
                    self.log
                        .write(vec![Record::Finished { action, node: self.access.node, close }])
                        .await?;
                    continue;
                }
                Tried::Not(error) => Err(error),
                Tried::Ended { action, close, end, ran } => {
                    call.close(close.clone());
                    if !matches!(close, ActionClose::Lost(_)) {
                        self.handed_on.settled(&action);
                    }
                    records.push(Record::Finished { action, node: self.access.node, close });
                    after = ran;
                    end
                }
            };
            if call.conclude(&end) == CallStep::Retry {
                self.log.write(records).await?;
                // The next try doesn't begin beside it.
                if let Some(lost) = call.tries().last() {
                    self.handed_on.must_end(lost.clone());
                }
                continue;
            }
            self.claims.mind_claim(&end);
            let request = call.tries().is_empty().then(|| Request::Act(work.clone()));
            self.log.answered(input.ordinal, request, Answer::Act(end.clone()), &mut records)?;
            self.log.write(records).await?;
            if let Some(ran) = after {
                self.clean_up(ran).await;
            }
            return end;
        }
    }

    /// One try of a call: goes on with the last one where it has no known end.
    async fn once(
        &self,
        input: &CallInput<'_>,
        call: &mut ActionCall<'_>,
    ) -> Result<Tried, CallError> {
        let (work, open) = (input.work, call.open_try().cloned());
        // An action that was sent may still run, whatever keeps this process from looking.
        let not = |code: &str, why: String| match &open {
            None => Tried::Not(other(code, why)),
            Some(past) => {
                self.state.touch();
                let (action, close) = (past.id.clone(), ActionClose::Lost(why.clone()));
                Tried::Ended { action, close, end: Err(CallError::Lost(why)), ran: None }
            }
        };
        let allowed = open.is_none()
            && !self.state.is_never_held(&work.kind)
            && self.admission.may_go_on().await?;
        // A run whose node's time is over starts nothing more.
        let asked = self.access.clock.now();
        if self.access.is_over() {
            return Ok(not("time-over", "the node's time is over".into()));
        }
        let target = match self.access.target_again().await {
            Ok(target) => target,
            Err(error) => return Ok(not("moved", error.to_string())),
        };
        // What allows an action, if anything had to, was seen before that moment.
        let counts = allowed || !self.state.is_touched();
        let allowed_at = (open.is_none() && counts).then_some(asked);
        if self.handed_on.has_unended() {
            // To end a program may take the node down, as an action may: the way there comes first,
            // and whoever can't go it can't end anything.
            let _ = self.access.ready(&target).await;
            if self.admission.too_late(allowed_at).is_some() {
                self.state.expire_admission();
                return Box::pin(self.once(input, call)).await;
            }
            if let Err(error) = self.terminator.end_lost(&target).await {
                return Ok(Tried::Not(error));
            }
        }
        let nowhere: Arc<dyn NodeOutput> = Arc::new(Nowhere);
        let output = if work.internal { &nowhere } else { self.access.kept.open().await };
        match open {
            Some(past) => self.take_up(&target, output, past, work).await,
            None => self.start(&target, output, input, call, allowed_at).await,
        }
    }

    /// Goes on with an action that was written down before this run was cut off.
    async fn take_up(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        past: PastAction,
        work: &Work,
    ) -> Result<Tried, CallError> {
        // Whoever has the job by now may write these outputs: a process that was deposed ends here.
        self.log.journal.write(Vec::new()).await.map_err(|error| self.log.unwritable(error))?;
        self.access.kept.cut(&**output, past.outputs).await;
        self.handed_on.begins(past.clone());
        let watch = self.watch(output, work);
        let end = self.access.transport.take_up(target, &past, &watch);
        let end = self.until_late(end, &past.id, &watch).await;
        if let Err(error) = &end
            && error.kind == FaultKind::Foreign
        {
            self.taken(past.id, error).await;
        }
        if end.is_err() {
            return Ok(Tried::Unsent(past.id, "quorate was gone before it was sent".into()));
        }
        let went = until_rebooted(&self.access, work, &past.boot, &end, &watch).await;
        Ok(self.ended(target, output, past.id, (end, went), watch, work))
    }

    fn watch<'a>(&'a self, output: &'a Arc<dyn NodeOutput>, work: &Work) -> Watch<'a> {
        Watch::new(self.access.node, &self.access.kept, &self.log.journal.live, &**output, work)
    }

    /// Starts an action. It is on disk before anything is sent that could start it.
    async fn start(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        input: &CallInput<'_>,
        call: &mut ActionCall<'_>,
        allowed_at: Option<u64>,
    ) -> Result<Tried, CallError> {
        let work = input.work;
        let mut action =
            self.builder.build(work.clone(), self.state.next_action(), &self.access, target);
        // What was observed of the node before this action counts no more.
        self.link.event(Event::Acting(self.access.node));
        let outputs = self.access.kept.lengths(&**output).await;
        let ready = self.access.ready(target).await;
        let boot = ready.as_ref().map_or_else(|_| Boot::default(), |ready| ready.boot().clone());
        let mut records = Vec::new();
        let request = self.log.note(Request::Act(work.clone()), &mut records)?;
        records.push(Record::Intended {
            action: action.id.clone(),
            node: self.access.node,
            digest: action.digest.clone(),
            summary: summary(&work.kind),
            first_try: call.tries().first().map(|past| past.id.seq),
            sent: Some(Box::new(Sent {
                call: input.ordinal,
                request,
                boot: boot.clone(),
                outputs,
                goes_down: work.on_lost == OnLost::Expected,
            })),
        });
        let past = PastAction {
            id: action.id.clone(),
            digest: action.digest.clone(),
            boot: boot.clone(),
            outputs,
            claimed: false,
            close: None,
        };
        self.handed_on.begins(past.clone());
        self.log.write(records).await?;
        call.intend(past);
        let ready = match ready {
            Ok(ready) => ready,
            Err(error) => return Ok(Tried::unstarted(action.id, &error)),
        };
        let not = |code: &str, what: String| {
            let (close, end) = (ActionClose::NotStarted(what.clone()), other(code, what));
            Ok(Tried::Ended { action: action.id.clone(), close, end: Err(end), ran: None })
        };
        if work.on_lost == OnLost::Expected && boot.0.is_empty() {
            let what =
                "the node doesn't tell one boot from another, so that its reboot wouldn't be seen";
            return not("no-boot-id", what.into());
        }
        let _room = match self.uploads.load(input.payload.as_ref(), &mut action.stdin).await {
            Ok(room) => room,
            Err(why) => return not("file", why),
        };
        // Until an action is written down, and its node reached, long may pass.
        if self.access.is_over() {
            return not("time-over", "the node's time is over".into());
        }
        if let Some(what) = self.admission.withheld(work) {
            return Ok(Tried::Unsent(action.id, what.into()));
        }
        if let Some(took) = self.admission.too_late(allowed_at) {
            let what =
                format!("it could be sent after {took} ms only, and what was seen is too old");
            self.state.expire_admission();
            return Ok(Tried::Unsent(action.id, what));
        }
        // The node's supervisor ends what the host no longer waits for.
        action.timeout_ms = work.timeout_ms.into_iter().chain(self.access.left()).min();
        let watch = self.watch(output, work);
        let delivery = Delivery::new(&self.admission, work, &watch);
        let end = self.until_late(ready.act(&action, &delivery), &action.id, &watch).await;
        if end.is_ok() {
            self.state.action_started(action.id.seq);
        }
        if let Some(why) = end.as_ref().err().and_then(|error| self.sends_anew(error, &delivery)) {
            return Ok(Tried::Unsent(action.id, why));
        }
        match &end {
            Err(error) if error.kind == FaultKind::Foreign => self.taken(action.id, error).await,
            Err(error) if error.kind == FaultKind::Fenced => self.fenced(action.id, error).await,
            _ => {}
        }
        let went = until_rebooted(&self.access, work, &boot, &end, &watch).await;
        Ok(self.ended(target, output, action.id, (end, went), watch, work))
    }

    /// Returns why an action that never started is asked for again under a new id, if it is.
    fn sends_anew(&self, error: &TransportError, delivery: &Delivery<'_>) -> Option<String> {
        match error.kind == FaultKind::Foreign {
            true => self.state.overrides_copy().then(|| error.to_string()),
            false => delivery.withheld().map(String::from),
        }
    }

    /// Another copy of the job has been at this point of its command on the node, or is there now:
    /// nothing of this run may follow. It ends here.
    async fn taken(&self, action: ActionId, error: &TransportError) -> ! {
        let text = format!(
            "another copy of this job got there first, and this one starts nothing there: {error}"
        );
        let close = ActionClose::NotStarted(error.to_string());
        // Where it can't be written, the job ends anyway.
        let _ =
            self.log.write(vec![Record::Finished { action, node: self.access.node, close }]).await;
        self.link.end_run(Note::CutShort(self.access.node, NodeRun::TAKEN, text)).await
    }

    /// Another job is at work on the node, and this one has begun nothing there: the run is ended
    /// here, and the node waits.
    async fn fenced(&self, action: ActionId, error: &TransportError) -> ! {
        self.handed_on.settled(&action);
        let close = ActionClose::NotStarted(error.message.clone());
        let record = Record::Finished { action, node: self.access.node, close };
        // Where it can't be written, the job ends anyway.
        let _ = self.log.write(vec![record]).await;
        self.link.end_run(Note::Event(Event::Fenced(self.access.node, error.message.clone()))).await
    }

    /// What the end of an action means, and of a node that it was to take down.
    fn ended(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        action: ActionId,
        (end, went): (Result<ActionEnd, TransportError>, Option<Went>),
        watch: Watch<'_>,
        work: &Work,
    ) -> Tried {
        let [stdout, stderr] = watch.finish();
        let end = match end {
            Ok(end) => end,
            Err(error) => return Tried::unstarted(action, &error),
        };
        self.state.touch();
        let id = action.clone();
        let ran = |exit| Some(Ran { target: target.clone(), output: output.clone(), id, exit });
        let (close, end, ran) = match end {
            _ if went == Some(Went::Rebooted) => {
                (ActionClose::TookDown, Ok(Exit::Code(0)), ran(None))
            }
            _ if went == Some(Went::Away) => {
                let what = "the node went down, and wasn't back when its time was over";
                (ActionClose::TookDown, Err(other("not-back", what.into())), None)
            }
            ActionEnd::Exited(exit @ Exit::Code(0)) if let Some(Went::Stays(ms)) = went => {
                let what = format!(
                    "it ended well, and the node wasn't started anew in {} s",
                    ms.div_ceil(1000)
                );
                (ActionClose::Exited(exit), Err(other("no-reboot", what)), ran(Some(exit)))
            }
            ActionEnd::Exited(exit) => (ActionClose::Exited(exit), Ok(exit), ran(Some(exit))),
            ActionEnd::TimedOut { limit_ms } => {
                let own = work.timeout_ms.unwrap_or(limit_ms);
                (ActionClose::TimedOut(limit_ms), Err(CallError::TimedOut(own)), ran(None))
            }
            // It stays there, for whoever looks at the node.
            ActionEnd::Lost(why) => {
                (ActionClose::Lost(why.clone()), Err(CallError::Lost(why)), None)
            }
        };
        let end = match end {
            Ok(exit) => Ok(ActionOutcome { exit, stdout, stderr }),
            Err(error) => Err(error.after(stdout, stderr)),
        };
        Tried::Ended { action, close, end, ran }
    }

    /// An action's end is on disk: its status is written down beside its outputs, and what lies on
    /// the node is removed beside everything else, once the outputs here would outlast a power cut.
    async fn clean_up(&self, ran: Ran) {
        let Ran { target, output, id, exit } = ran;
        if let Some(exit) = exit {
            self.access.kept.write_status(&*output, exit).await;
        }
        let transport = self.access.transport.clone();
        let mut forgets = self.forgets.lock().unwrap_or_else(PoisonError::into_inner);
        forgets.spawn(async move {
            let synced = tokio::task::spawn_blocking(move || output.sync()).await;
            if let Ok(Ok(())) = synced {
                // What stays behind is small, and says which job it is of.
                let _ = transport.forget(&target, &id).await;
            }
        });
        while forgets.try_join_next().is_some() {}
    }

    /// Of an action that takes a while it is written down that its node has it, beside it.
    async fn told_claimed(
        &self,
        mut act: BoxFuture<'_, Result<ActionEnd, TransportError>>,
        action: &ActionId,
        watch: &Watch<'_>,
    ) -> Result<ActionEnd, TransportError> {
        let claimed = async {
            watch.claimed.notified().await;
            tokio::time::sleep(A_WHILE).await;
        };
        tokio::select! {
            biased;
            end = &mut act => return end,
            () = claimed => {}
        }
        let (action, node) = (action.clone(), self.access.node);
        self.log.journal.write_later(Record::Claimed { action, node });
        act.await
    }

    /// An action whose node's time is over is ended by its supervisor, which then says so; one from
    /// which no such word comes is lost.
    async fn until_late(
        &self,
        act: BoxFuture<'_, Result<ActionEnd, TransportError>>,
        action: &ActionId,
        watch: &Watch<'_>,
    ) -> Result<ActionEnd, TransportError> {
        let act = self.told_claimed(act, action, watch);
        let Some(deadline) = self.state.deadline() else {
            return act.await;
        };
        // A machine that slept when it was over still has that long to hear of it; and one that
        // can't keep what the node prints, which comes before the end, has it from when it can.
        let over = async {
            until(&*self.access.clock, deadline).await;
            self.access.kept.quiet(LAST_WORD).await;
        };
        tokio::select! {
            biased;
            end = act => end,
            () = over => {
                Ok(ActionEnd::Lost("the node's time is over, and no word came of its end".into()))
            }
        }
    }
}
