//! Decides whether a run may send an action now. The states are `Contact` and `Admission`.
use super::{
    access::NodeAccess,
    claims::ReplicaClaims,
    handed_on::HandedOn,
    link::{DriverLink, Note},
    outage::OutageHold,
    settings::RunSettings,
    state::RunState,
};
use crate::captures::Watch;
use quorate_ports::{ActionWatch, CallError, Stream, Work};
use quorate_schedule::Event;
use std::sync::{Arc, OnceLock};

/// The checks between a run and each of its actions: guard, windows, suspects and claim.
pub(super) struct AdmissionControl {
    pub(super) state: Arc<RunState>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) settings: Arc<RunSettings>,
    pub(super) claims: Arc<ReplicaClaims>,
    pub(super) handed_on: Arc<HandedOn>,
    pub(super) hold: OutageHold,
}

impl AdmissionControl {
    /// What allowed the node's start is too old: it waits for another, and the run is ended here.
    async fn put_back(&self) -> ! {
        self.link.end_run(Note::Event(Event::PutBack(self.access.node))).await
    }

    /// What has happened since the node's start that puts the start back, as long as nothing has
    /// reached the node.
    fn overtaken(&self) -> Option<&'static str> {
        if self.state.is_touched() {
            None
        } else if !self.settings.windows.is_open(self.access.clock.wall()) {
            Some("the window has closed meanwhile")
        } else {
            let is_new = self.link.has_new_suspect() || self.link.must_ask(self.access.node);
            is_new.then_some("a node has come under suspicion meanwhile")
        }
    }

    /// Asks the guard again before an action if the run was cut off, its machine slept, or another
    /// node has gone out. A node that is drained or stopped goes on at once: waiting would keep it
    /// down. Returns `true` if the guard was asked; its answer expires.
    pub(super) async fn may_go_on(&self) -> Result<bool, CallError> {
        if self.overtaken().is_some() {
            self.put_back().await;
        }
        self.claims.renew_claim().await;
        let slept = self.link.suspends();
        self.state.begin_admission();
        let is_allowed = self.state.is_admitted(slept) && !self.link.must_ask(self.access.node);
        if is_allowed || !self.settings.observes {
            return Ok(false);
        }
        if !self.state.is_touched() {
            self.put_back().await;
        }
        let is_stopped = self.hold.wait_for_guard().await?;
        match is_stopped {
            true => self.state.admit_as_down(slept),
            false => self.state.admit(slept),
        }
        // Its time doesn't pass while it is held.
        if let Some(limit) = self.settings.limit {
            self.state.extend_deadline(self.access.clock.now().saturating_add(limit));
        }
        Ok(!is_stopped)
    }

    /// Returns why an action that was allowed a while ago must not be sent now.
    pub(super) fn withheld(&self, work: &Work) -> Option<&'static str> {
        let is_exempt = self.state.is_never_held(&work.kind) || self.state.is_admitted_as_down();
        let is_held = self.link.must_ask(self.access.node) && !is_exempt;
        self.overtaken().or(is_held.then_some("another node has gone out meanwhile"))
    }

    /// How long ago an action was allowed, in milliseconds, where what was seen then is too old by
    /// now.
    pub(super) fn too_late(&self, allowed_at: Option<u64>) -> Option<u64> {
        let (most, at) = (self.settings.most_age?, allowed_at?);
        let took = self.access.clock.now().saturating_sub(at);
        self.handed_on.note_delay(took, most).then_some(took)
    }
}

/// Watches an action, and stops its redelivery once the action is withheld.
pub(super) struct Delivery<'a> {
    admission: &'a AdmissionControl,
    work: &'a Work,
    watch: &'a Watch<'a>,
    withheld: OnceLock<&'static str>,
}

impl<'a> Delivery<'a> {
    pub(super) fn new(
        admission: &'a AdmissionControl,
        work: &'a Work,
        watch: &'a Watch<'a>,
    ) -> Self {
        Self { admission, work, watch, withheld: OnceLock::new() }
    }

    /// Returns why a redelivery was stopped, if one was.
    pub(super) fn withheld(&self) -> Option<&'static str> {
        self.withheld.get().copied()
    }
}

impl ActionWatch for Delivery<'_> {
    fn output(&self, stream: Stream, bytes: &[u8]) -> Result<(), String> {
        self.watch.output(stream, bytes)
    }

    fn claimed(&self) {
        self.watch.claimed();
    }

    fn connection(&self, text: &str) {
        self.watch.connection(text);
    }

    fn attached(&self, text: &str) {
        self.watch.attached(text);
    }

    fn may_deliver(&self) -> bool {
        self.admission.withheld(self.work).map(|why| self.withheld.set(why)).is_none()
    }

    fn goes_down(&self) -> bool {
        self.watch.goes_down()
    }
}
