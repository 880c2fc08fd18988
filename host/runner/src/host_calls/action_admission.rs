//! Decides whether a run may send an action now. The states are `Contact` and `Admission`.
use super::{
    action_impact::{FIRST_DECLARING_FORMAT, may_stop_cassandra},
    claim_calls::ReplicaClaims,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    outage_hold::{OutageHold, failed_check},
    run_config::NodeRunConfig,
    state::RunState,
    unsettled_actions::UnsettledActions,
};
use crate::action_io::output_capture::ActionObserver;
use quorate_ports::{ActionListener, ActionRequest, CallError, OutputStream};
use quorate_schedule::JobEvent;
use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicU64, Ordering},
};

/// How long an admission lasts in a stage that must not run beside another change of the ring. No
/// round is made while a run prepares or sleeps, so nothing else would notice such a change.
const RING_ADMISSION_MS: u64 = 15_000;

/// The checks between a run and each of its actions: guard, windows, suspects and claim.
pub(super) struct AdmissionControl {
    pub(super) state: Arc<RunState>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) settings: Arc<NodeRunConfig>,
    pub(super) claims: Arc<ReplicaClaims>,
    pub(super) handed_on: Arc<UnsettledActions>,
    pub(super) hold: OutageHold,
    /// When the run was started or last readmitted.
    pub(super) admitted_at: AtomicU64,
}

impl AdmissionControl {
    /// Ends the run and makes the node wait again, because the admission of its start is out of
    /// date.
    async fn requeue(&self) -> ! {
        self.link.end_run(DriverMessage::Event(JobEvent::Requeued(self.access.node))).await
    }

    /// Returns why the node's start must be requeued, if something has happened since and nothing
    /// has reached the node yet.
    fn requeue_reason(&self) -> Option<&'static str> {
        if !self.state.may_requeue() {
            None
        } else if !self.settings.windows.is_open(self.access.clock.wall_now()) {
            Some("the window has closed")
        } else {
            let is_revoked =
                self.link.is_start_revoked(self.access.node, self.settings.excludes_other_changes);
            is_revoked.then_some("another node is now suspected down")
        }
    }

    /// Returns `true` if the ring must be checked again before this action. Internal actions are
    /// exempt, so that a run can follow its streams whatever happens meanwhile.
    fn needs_ring_check(&self, work: &ActionRequest) -> bool {
        let expires_at = self.admitted_at.load(Ordering::Relaxed) + RING_ADMISSION_MS;
        self.settings.excludes_other_changes
            && !work.internal
            && self.access.clock.now() > expires_at
    }

    /// An older job keeps its plugin, which declares nothing. Counting all of its steps as stops
    /// would hold the repair of a node that already serves old data.
    fn may_stop_again(&self, work: &ActionRequest) -> bool {
        self.settings.journal_format >= FIRST_DECLARING_FORMAT && may_stop_cassandra(work)
    }

    /// Returns `true` if the run's node has replaced itself and is back. The rest of the run, such
    /// as its repair, no longer changes the ring.
    fn follows_change(&self, work: &ActionRequest) -> bool {
        self.settings.changes_ring
            && self.state.follows_restart(&work.kind)
            && !self.may_stop_again(work)
    }

    /// Asks the guard again before an action if the run was interrupted, this machine was
    /// suspended, another node has gone out, or this node was down and may be back. A node that is
    /// drained or stopped continues at once if the policy exempts it: waiting would keep it down.
    /// `work` is `None` if the run sends a CQL or JMX change, or only terminates earlier actions.
    ///
    /// Returns `true` if the guard was asked; its answer expires.
    pub(super) async fn ensure_admitted(
        &self,
        work: Option<&ActionRequest>,
    ) -> Result<bool, CallError> {
        if self.requeue_reason().is_some() {
            self.requeue().await;
        }
        self.claims.renew_claim().await;
        if work.is_some_and(|work| self.follows_change(work)) {
            return Ok(false);
        }
        let slept = self.link.suspends();
        self.state.begin_admission();
        let is_allowed = self.state.is_admitted(slept) && !self.link.must_ask(self.access.node);
        let was_down = self.link.was_admitted_down(self.access.node) || self.state.was_found_down();
        let kind = work.map(|work| &work.kind);
        let is_recent = !work.is_some_and(|work| self.needs_ring_check(work));
        let takes_down =
            self.state.may_take_down(kind) || work.is_some_and(|work| self.may_stop_again(work));
        let may_be_back = was_down && !self.settings.changes_ring && takes_down;
        if is_recent && is_allowed && !may_be_back || !self.settings.observes {
            return Ok(false);
        }
        // A requeue would only admit a node that is still down again.
        if !is_allowed && self.state.may_requeue() {
            self.requeue().await;
        }
        let is_stopped = self.hold.wait_for_guard(&self.settings).await?;
        self.admitted_at.store(self.access.clock.now(), Ordering::Relaxed);
        match is_stopped {
            true => self.state.admit_as_down(slept),
            false => self.state.admit(slept),
        }
        // Restart the time limit, so that the time spent on hold does not count against it.
        let has_waited = !is_allowed || !is_stopped;
        if let Some(limit) = self.settings.limit.filter(|_| has_waited) {
            self.state.extend_deadline(self.access.clock.now().saturating_add(limit));
        }
        Ok(!is_stopped)
    }

    /// Returns why an action that was allowed a while ago must not be sent now.
    pub(super) fn withhold_reason(&self, work: &ActionRequest) -> Option<&'static str> {
        let is_exempt = self.state.is_never_held(&work.kind) || self.state.is_admitted_as_down();
        let is_held = self.link.must_ask(self.access.node) && !is_exempt;
        let is_held = is_held && !self.follows_change(work);
        self.requeue_reason().or(is_held.then_some(failed_check(self.settings.changes_ring)))
    }

    /// Returns the age of an action's admission if the observation behind it is now too old.
    /// Returns `None` if the admission is fresh enough, or does not expire.
    pub(super) fn stale_admission_ms(&self, allowed_at: Option<u64>) -> Option<u64> {
        let (max_age_ms, at) = (self.settings.max_round_age_ms?, allowed_at?);
        let took = self.access.clock.now().saturating_sub(at);
        self.handed_on.note_delay(took, max_age_ms).then_some(took)
    }
}

/// Watches an action, and stops its redelivery once the action is withheld.
pub(super) struct DeliveryObserver<'a> {
    admission: &'a AdmissionControl,
    work: &'a ActionRequest,
    watch: &'a ActionObserver<'a>,
    withheld_reason: OnceLock<&'static str>,
}

impl<'a> DeliveryObserver<'a> {
    pub(super) fn new(
        admission: &'a AdmissionControl,
        work: &'a ActionRequest,
        watch: &'a ActionObserver<'a>,
    ) -> Self {
        Self { admission, work, watch, withheld_reason: OnceLock::new() }
    }

    /// Returns why a redelivery was stopped, if one was.
    pub(super) fn withheld_reason(&self) -> Option<&'static str> {
        self.withheld_reason.get().copied()
    }
}

impl ActionListener for DeliveryObserver<'_> {
    fn on_output(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), String> {
        self.watch.on_output(stream, bytes)
    }

    fn on_claimed(&self) {
        self.watch.on_claimed();
    }

    fn on_disconnected(&self, text: &str) {
        self.watch.on_disconnected(text);
    }

    fn on_attached(&self, text: &str) {
        self.watch.on_attached(text);
    }

    fn may_deliver(&self) -> bool {
        self.admission.withhold_reason(self.work).map(|why| self.withheld_reason.set(why)).is_none()
    }

    fn expects_disconnect(&self) -> bool {
        self.watch.expects_disconnect()
    }
}
