//! Runs the actions of a node's run. Each action is journalled before it is sent, and again when it
//! has ended.
//!
//! `ActionRunner::run` loops over `try_action`, which calls `start` for a new action or
//! `reattach_action` for an interrupted one.
use super::{
    action_admission::{AdmissionControl, DeliveryObserver},
    action_builder::ActionBuilder,
    action_command_line::uses_nodetool,
    action_digest::action_summary,
    call_error,
    call_log::CallLog,
    claim_calls::ReplicaClaims,
    cql_port,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    reboot_wait::{RebootOutcome, wait_for_reboot},
    state::{ActionCall, CallStep, RunState},
    step_checks::{CallTry, StepChecks},
    terminate_actions::ActionTerminator,
    transport_error,
    unsettled_actions::UnsettledActions,
};
use crate::{
    action_io::{
        output_capture::ActionObserver,
        output_storage::DiscardedOutput,
        upload_content::{Payload, Uploads},
    },
    clock_wait::sleep_until_ms,
};
use parking_lot::Mutex;
use quorate_journal::{ActionClose, ActionDetails, CallAnswer, CallRequest, PastAction, Record};
use quorate_ports::{
    ActionEnd, ActionId, ActionOutcome, ActionRequest, BootId, BoxFuture, CallError, Exit,
    NodeHost, NodeOutput, OnLost, TransportError, TransportErrorKind,
};
use quorate_schedule::{JobEvent, NodeRun};
use std::{sync::Arc, time::Duration};
use tokio::task::JoinSet;

/// The node's acknowledgement is journalled only for actions that run longer than this.
const CLAIM_RECORD_DELAY: Duration = Duration::from_millis(200);

/// How long after the node's time limit the end of an action is still awaited. The supervisor gives
/// a program ten seconds between its two signals.
pub(crate) const EXIT_GRACE: Duration = Duration::from_secs(15);

/// Background removals of action files from nodes. No run waits for them; the runner waits for all
/// of them before it ends.
pub(crate) type CleanupTasks = Arc<Mutex<JoinSet<()>>>;

/// The inputs of a component's call for an action, which are the same for each try.
struct CallInput<'a> {
    ordinal: u32,
    work: &'a ActionRequest,
    payload: Option<Payload>,
}

/// The outcome of one try of a call.
#[expect(clippy::large_enum_variant, reason = "there is one at a time, and nobody keeps it")]
enum TryOutcome {
    /// No action was created.
    NoAction(CallError),
    /// The action never reached the node, and never will. Holds the reason.
    Unsent(ActionId, String),
    /// The action has ended.
    Ended {
        action: ActionId,
        close: ActionClose,
        /// The component's answer, unless there is another try.
        end: Result<ActionOutcome, CallError>,
        /// Set if the action ran and its end is known.
        completed: Option<CompletedAction>,
    },
}

impl TryOutcome {
    fn not_started(action: ActionId, error: &TransportError) -> Self {
        let close = ActionClose::NotStarted(error.to_string());
        Self::Ended { action, close, end: Err(transport_error(error)), completed: None }
    }
}

/// An action that has ended, with the data needed to clean up after it.
struct CompletedAction {
    target: NodeHost,
    output: Arc<dyn NodeOutput>,
    id: ActionId,
    /// Set if the action exited by itself.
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
    pub(crate) checks: Option<StepChecks>,
    pub(super) terminator: ActionTerminator,
    pub(super) claims: Arc<ReplicaClaims>,
    pub(crate) handed_on: Arc<UnsettledActions>,
    pub(crate) uploads: Uploads,
    pub(super) forgets: CleanupTasks,
}

impl ActionRunner {
    /// Terminates the leftover actions of earlier attempts, if no action of this attempt has done
    /// so.
    pub(crate) async fn terminate_earlier_attempts(&self) {
        let is_left =
            self.handed_on.leftover().iter().any(|past| past.id.attempt < self.builder.attempt);
        if is_left
            && self.admission.ensure_admitted(None).await.is_ok()
            && let Ok(target) = self.access.target().await
        {
            // If termination fails, the node stays lost.
            let _ = self.terminator.terminate_leftovers(&target).await;
        }
    }

    /// Runs an action. If it is lost and may be repeated, retries it as a new action. `past` holds
    /// the call's tries from before an interruption.
    pub(crate) async fn run(
        &self,
        work: ActionRequest,
        past: Vec<PastAction>,
        payload: Option<Payload>,
    ) -> Result<ActionOutcome, CallError> {
        let mut call = ActionCall::begin(&self.state, work.on_lost, past);
        // No record says that these were terminated before the interruption.
        for lost in call.tries().iter().filter(|past| past.is_lost()) {
            self.handed_on.must_end(lost.clone());
        }
        let input = CallInput { ordinal: self.log.next_call(), work: &work, payload };
        loop {
            let refusal = match self.builder.refusal_reason(&work, &*self.access.cluster) {
                Some(what) => Some(CallError::Invalid(what.into())),
                None if call.tries().is_empty() && self.state.reopens_port(&work.kind) => {
                    let checked = cql_port::require_was_open(&self.access).await;
                    checked.err().map(|why| call_error("refused", why))
                }
                None => None,
            };
            let outcome = match refusal {
                Some(error) => TryOutcome::NoAction(error),
                None => self.try_action(&input, &mut call).await?,
            };
            let (mut records, mut after) = (Vec::new(), None);
            let end = match outcome {
                TryOutcome::Unsent(action, why) => {
                    call.withdraw();
                    self.handed_on.settle(&action);
                    let close = ActionClose::NotStarted(why);
                    self.log
                        .write(vec![Record::Finished { action, node: self.access.node, close }])
                        .await?;
                    continue;
                }
                TryOutcome::NoAction(error) => Err(error),
                TryOutcome::Ended { action, close, end, completed } => {
                    call.close(close.clone());
                    if !matches!(close, ActionClose::Lost(_)) {
                        self.handed_on.settle(&action);
                    }
                    records.push(Record::Finished { action, node: self.access.node, close });
                    after = completed;
                    end
                }
            };
            if call.conclude(&end) == CallStep::Retry {
                self.log.write(records).await?;
                // The lost try is terminated before the next one starts.
                if let Some(lost) = call.tries().last() {
                    self.handed_on.must_end(lost.clone());
                }
                continue;
            }
            self.claims.note_claim_action_end(&end);
            let request = call.tries().is_empty().then(|| CallRequest::Act(work.clone()));
            self.log.push_answer(
                input.ordinal,
                request,
                CallAnswer::Act(end.clone()),
                &mut records,
            )?;
            self.log.write(records).await?;
            if let Some(completed) = after {
                self.clean_up(completed).await;
            }
            return end;
        }
    }

    /// Makes one try of a call. Reattaches to the last try if that has no journalled end.
    async fn try_action(
        &self,
        input: &CallInput<'_>,
        call: &mut ActionCall<'_>,
    ) -> Result<TryOutcome, CallError> {
        let (work, open) = (input.work, call.open_try().cloned());
        // An action that was sent may still run, even if this process cannot check on it.
        let fail = |code: &str, why: String| match &open {
            None => TryOutcome::NoAction(call_error(code, why)),
            Some(past) => {
                self.state.touch();
                let (action, close) = (past.id.clone(), ActionClose::Lost(why.clone()));
                TryOutcome::Ended { action, close, end: Err(CallError::Lost(why)), completed: None }
            }
        };
        let allowed = open.is_none()
            && !self.state.is_never_held(&work.kind)
            && self.admission.ensure_admitted(Some(work)).await?;
        // A run that has timed out starts nothing more.
        let checked_at = self.access.clock.now();
        if self.access.is_timed_out() {
            return Ok(fail("time-over", "the node reached its time limit (--timeout)".into()));
        }
        let target = match self.access.relocate_target().await {
            Ok(target) => target,
            Err(error) => return Ok(fail("moved", error.to_string())),
        };
        // If the action needed admission, the observation behind it predates `checked_at`.
        let counts = allowed || !self.state.is_touched();
        let allowed_at = (open.is_none() && counts).then_some(checked_at);
        if self.handed_on.has_leftover() {
            // Terminating a program may take the node down, as an action may. So connect first, and
            // then check that the admission is still fresh. Without a connection nothing is
            // terminated anyway.
            let _ = self.access.connect(&target).await;
            if self.admission.stale_admission_ms(allowed_at).is_some() {
                self.state.expire_admission();
                return Box::pin(self.try_action(input, call)).await;
            }
            if let Err(error) = self.terminator.terminate_leftovers(&target).await {
                return Ok(TryOutcome::NoAction(error));
            }
        }
        let this_try = CallTry { call: input.ordinal, earlier_tries: call.tries().len() };
        if let Some(checks) = self.checks.as_ref().filter(|_| open.is_none())
            && let Err(refusal) = Box::pin(checks.before_action(this_try, work, &target)).await
        {
            return Ok(TryOutcome::NoAction(refusal));
        }
        let discard: Arc<dyn NodeOutput> = Arc::new(DiscardedOutput);
        let output = if work.internal { &discard } else { self.access.outputs.open().await };
        match open {
            Some(past) => self.reattach_action(&target, output, past, work).await,
            None => self.start(&target, output, input, call, allowed_at).await,
        }
    }

    /// Reattaches to an action that was journalled before this run was interrupted.
    async fn reattach_action(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        past: PastAction,
        work: &ActionRequest,
    ) -> Result<TryOutcome, CallError> {
        // The job's new owner may be writing these outputs. The empty write ends a deposed process
        // here.
        self.log.journal.write(Vec::new()).await.map_err(|error| self.log.journal_failed(error))?;
        self.access.outputs.truncate(&**output, past.output_lengths).await;
        self.handed_on.track(past.clone());
        let observer = self.action_observer(output, work);
        let end = self.access.transport.reattach(target, &past, &observer);
        let end = self.await_action_end(end, &past.id, &observer).await;
        if let Err(error) = &end
            && error.kind == TransportErrorKind::Foreign
        {
            self.abort_for_other_copy(past.id, error).await;
        }
        if end.is_err() {
            return Ok(TryOutcome::Unsent(
                past.id,
                "quorate was interrupted before it sent the command".into(),
            ));
        }
        let reboot = wait_for_reboot(&self.access, work, &past.boot, &end, &observer).await;
        Ok(self.try_outcome(target, output, past.id, (end, reboot), observer, work))
    }

    fn action_observer<'a>(
        &'a self,
        output: &'a Arc<dyn NodeOutput>,
        work: &ActionRequest,
    ) -> ActionObserver<'a> {
        ActionObserver::new(
            self.access.node,
            &self.access.outputs,
            &self.log.journal.events,
            &**output,
            work,
            self.builder.secrets.mask(&work.secrets),
        )
    }

    /// Starts an action. Journals it before sending anything that could start it.
    async fn start(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        input: &CallInput<'_>,
        call: &mut ActionCall<'_>,
        allowed_at: Option<u64>,
    ) -> Result<TryOutcome, CallError> {
        let work = input.work;
        let mut action =
            self.builder.build(work.clone(), self.state.next_action(), &self.access, target);
        // Observations of the node from before this action no longer count.
        self.link.event(JobEvent::ActionStarting(self.access.node));
        let output_lengths = self.access.outputs.lengths(&**output).await;
        let ready = self.access.connect(target).await;
        let boot = ready.as_ref().map_or_else(|_| BootId::default(), |ready| ready.boot().clone());
        let mut records = Vec::new();
        let request = self.log.record_value(CallRequest::Act(work.clone()), &mut records)?;
        records.push(Record::Intended {
            action: action.id.clone(),
            node: self.access.node,
            digest: action.digest.clone(),
            summary: action_summary(&work.kind),
            first_try: call.tries().first().map(|past| past.id.seq),
            details: Some(Box::new(ActionDetails {
                call: input.ordinal,
                request,
                boot: boot.clone(),
                output_lengths,
                takes_node_down: work.on_lost == OnLost::Expected,
                before_stop: self.checks.as_ref().and_then(|checks| checks.stop_record(work)),
            })),
        });
        let past = PastAction {
            id: action.id.clone(),
            digest: action.digest.clone(),
            boot: boot.clone(),
            output_lengths,
            claimed: false,
            close: None,
        };
        self.handed_on.track(past.clone());
        self.log.write(records).await?;
        call.intend(past);
        let ready = match ready {
            Ok(ready) => ready,
            Err(error) => return Ok(TryOutcome::not_started(action.id, &error)),
        };
        let fail = |code: &str, what: String| {
            let (close, end) = (ActionClose::NotStarted(what.clone()), call_error(code, what));
            Ok(TryOutcome::Ended {
                action: action.id.clone(),
                close,
                end: Err(end),
                completed: None,
            })
        };
        if work.on_lost == OnLost::Expected && boot.0.is_empty() {
            let what = "cannot detect a reboot: the node has no boot id";
            return fail("no-boot-id", what.into());
        }
        if uses_nodetool(&work.kind) {
            let expected = self.access.expected_node(self.admission.settings.changes_ring);
            if let Err(error) = self.access.check_nodetool(target, expected).await {
                return fail("nodetool", error.with_hint_text());
            }
        }
        let _permit = match self.uploads.load(input.payload.as_ref(), &mut action.stdin).await {
            Ok(permit) => permit,
            Err(why) => return fail("file", why),
        };
        // Journalling the action and reaching the node may have taken long.
        if self.access.is_timed_out() {
            return fail("time-over", "the node reached its time limit (--timeout)".into());
        }
        if let Some(what) = self.admission.withhold_reason(work) {
            return Ok(TryOutcome::Unsent(action.id, what.into()));
        }
        if let Some(took) = self.admission.stale_admission_ms(allowed_at) {
            let what = format!(
                "the last quorum check is too old: it took {took} ms to get ready to send the \
                     command"
            );
            self.state.expire_admission();
            return Ok(TryOutcome::Unsent(action.id, what));
        }
        // Pass the limit on, so that the node's supervisor terminates an action that the host no
        // longer waits for.
        action.timeout_ms = work.timeout_ms.into_iter().chain(self.access.remaining_ms()).min();
        let observer = self.action_observer(output, work);
        let delivery = DeliveryObserver::new(&self.admission, work, &observer);
        let end = self
            .await_action_end(ready.run_action(&action, &delivery), &action.id, &observer)
            .await;
        if end.is_ok() {
            self.state.action_started(action.id.seq);
        }
        if let Some(why) = end.as_ref().err().and_then(|error| self.resend_reason(error, &delivery))
        {
            return Ok(TryOutcome::Unsent(action.id, why));
        }
        match &end {
            Err(error) if error.kind == TransportErrorKind::Foreign => {
                self.abort_for_other_copy(action.id, error).await
            }
            Err(error) if error.kind == TransportErrorKind::Fenced => {
                self.abort_for_fence(action.id, error).await
            }
            _ => {}
        }
        let reboot = wait_for_reboot(&self.access, work, &boot, &end, &observer).await;
        Ok(self.try_outcome(target, output, action.id, (end, reboot), observer, work))
    }

    /// Returns why an action that never started is to be sent again under a new id, if it is.
    fn resend_reason(
        &self,
        error: &TransportError,
        delivery: &DeliveryObserver<'_>,
    ) -> Option<String> {
        match error.kind == TransportErrorKind::Foreign {
            true => self.state.overrides_copy().then(|| error.to_string()),
            false => delivery.withheld_reason().map(String::from),
        }
    }

    /// Ends the run because another copy of the job has reached this point of the command on the
    /// node. Nothing more of this run may execute.
    async fn abort_for_other_copy(&self, action: ActionId, error: &TransportError) -> ! {
        let text = format!(
            "another copy of this job has already worked on this node, so this copy runs nothing \
             there: {error}"
        );
        let close = ActionClose::NotStarted(error.to_string());
        // If the write fails, the job ends anyway.
        let _ =
            self.log.write(vec![Record::Finished { action, node: self.access.node, close }]).await;
        self.admission.hold.restore_port().await;
        self.link.end_run(DriverMessage::AbortRun(self.access.node, NodeRun::TAKEN, text)).await
    }

    /// Ends the run because another job works on the node, on which this one has started nothing.
    /// The node waits again.
    async fn abort_for_fence(&self, action: ActionId, error: &TransportError) -> ! {
        self.handed_on.settle(&action);
        let close = ActionClose::NotStarted(error.message.clone());
        let record = Record::Finished { action, node: self.access.node, close };
        // If the write fails, the job ends anyway.
        let _ = self.log.write(vec![record]).await;
        self.link
            .end_run(DriverMessage::Event(JobEvent::Fenced(
                self.access.node,
                error.message.clone(),
            )))
            .await
    }

    /// Derives the outcome of a try from the action's end and, for a reboot, from what the node
    /// did.
    fn try_outcome(
        &self,
        target: &NodeHost,
        output: &Arc<dyn NodeOutput>,
        action: ActionId,
        (end, reboot): (Result<ActionEnd, TransportError>, Option<RebootOutcome>),
        observer: ActionObserver<'_>,
        work: &ActionRequest,
    ) -> TryOutcome {
        let [stdout, stderr] = observer.finish();
        let end = match end {
            Ok(end) => end,
            Err(error) => return TryOutcome::not_started(action, &error),
        };
        self.state.touch();
        let id = action.clone();
        let completed = |exit| {
            Some(CompletedAction { target: target.clone(), output: output.clone(), id, exit })
        };
        let (close, end, completed) = match end {
            _ if reboot == Some(RebootOutcome::Rebooted) => {
                (ActionClose::TookNodeDown, Ok(Exit::Code(0)), completed(None))
            }
            _ if reboot == Some(RebootOutcome::NotBack) => {
                let what = "the node went down and did not come back within the time limit";
                (ActionClose::TookNodeDown, Err(call_error("not-back", what.into())), None)
            }
            ActionEnd::Exited(exit @ Exit::Code(0))
                if let Some(RebootOutcome::StillUp(ms)) = reboot =>
            {
                let what = format!(
                    "the command succeeded, but the node did not reboot within {} s",
                    ms.div_ceil(1000)
                );
                (
                    ActionClose::Exited(exit),
                    Err(call_error("no-reboot", what)),
                    completed(Some(exit)),
                )
            }
            ActionEnd::Exited(exit) => (ActionClose::Exited(exit), Ok(exit), completed(Some(exit))),
            ActionEnd::TimedOut { limit_ms } => {
                let own = work.timeout_ms.unwrap_or(limit_ms);
                (ActionClose::TimedOut(limit_ms), Err(CallError::TimedOut(own)), completed(None))
            }
            // The action's files stay on the node, for inspection.
            ActionEnd::Lost(why) => {
                (ActionClose::Lost(why.clone()), Err(CallError::Lost(why)), None)
            }
        };
        let end = match end {
            Ok(exit) => Ok(ActionOutcome { exit, stdout, stderr }),
            Err(error) => Err(error.with_output(stdout, stderr)),
        };
        TryOutcome::Ended { action, close, end, completed }
    }

    /// Cleans up after an action whose end is journalled. Stores its status next to its outputs.
    /// Then, in the background, syncs the outputs to disk and removes the action's files from the
    /// node.
    async fn clean_up(&self, completed: CompletedAction) {
        let CompletedAction { target, output, id, exit } = completed;
        if let Some(exit) = exit {
            self.access.outputs.write_status(&*output, exit).await;
        }
        let (transport, release) = (self.access.transport.clone(), self.access.release.clone());
        let mut cleanup_tasks = self.forgets.lock();
        cleanup_tasks.spawn(async move {
            let synced = tokio::task::spawn_blocking(move || output.sync()).await;
            if let Ok(Ok(())) = synced {
                // Files that stay behind are small, and name their job.
                let _ = transport.remove_action(&target, &id).await;
            }
            drop(release);
        });
        while cleanup_tasks.try_join_next().is_some() {}
    }

    /// Awaits an action. If it runs for long, journals meanwhile that the node has acknowledged it.
    async fn journal_claim_while(
        &self,
        mut act: BoxFuture<'_, Result<ActionEnd, TransportError>>,
        action: &ActionId,
        observer: &ActionObserver<'_>,
    ) -> Result<ActionEnd, TransportError> {
        let claimed = async {
            observer.claimed.notified().await;
            tokio::time::sleep(CLAIM_RECORD_DELAY).await;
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

    /// Awaits the end of an action. After the node's time limit, the supervisor terminates the
    /// action and reports that. If no report arrives within the grace time, the action is lost.
    async fn await_action_end(
        &self,
        act: BoxFuture<'_, Result<ActionEnd, TransportError>>,
        action: &ActionId,
        observer: &ActionObserver<'_>,
    ) -> Result<ActionEnd, TransportError> {
        let act = self.journal_claim_while(act, action, observer);
        let Some(deadline) = self.state.deadline() else {
            return act.await;
        };
        // A machine that was suspended at the deadline still gets the full grace time. The output
        // precedes the end, so if it cannot be stored, the grace time starts once it can.
        let timed_out = async {
            sleep_until_ms(&*self.access.clock, deadline).await;
            self.access.outputs.wait_unblocked_for(EXIT_GRACE).await;
        };
        tokio::select! {
            biased;
            end = act => end,
            () = timed_out => {
                Ok(ActionEnd::Lost("the node reached its time limit (--timeout) before it reported a result".into()))
            }
        }
    }
}
