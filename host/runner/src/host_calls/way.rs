//! Whether a run may touch its node, and how it gets there.
use super::{NodeCalls, Note};
use quorate_ports::{
    Boot, BoxFuture, CallError, ClusterError, FaultKind, NodeHost, ReadyNode, TransportError,
};
use quorate_schedule::Event;
use std::{sync::atomic::Ordering, time::Duration};

/// How long a node is waited for that isn't reached in the middle of its command, in milliseconds.
const PATIENCE_MS: u64 = 600_000;

/// The pause between two attempts to reach it.
const PAUSE: Duration = Duration::from_secs(5);

impl NodeCalls {
    /// What allowed the node's start is too old: it waits for another, and the run is ended here.
    async fn put_back(&self) -> ! {
        let _ = self.notes.send(Note::Event(Event::PutBack(self.node)));
        std::future::pending().await
    }

    /// What has happened since the node's start that puts the start back, as long as nothing has
    /// reached the node.
    pub(super) fn overtaken(&self) -> Option<&'static str> {
        if self.state.is_touched() {
            None
        } else if !self.windows.is_open(self.journal.clock.wall()) {
            Some("the window has closed meanwhile")
        } else {
            let is_new = self.suspects.borrow().has_changed() || self.must_ask();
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
        self.renew_claim().await;
        let slept = self.slept.load(Ordering::Relaxed);
        self.state.begin_admission();
        let is_allowed = self.state.is_admitted(slept) && !self.must_ask();
        if is_allowed || !self.observes {
            return Ok(false);
        }
        if !self.state.is_touched() {
            self.put_back().await;
        }
        let is_stopped = self.wait_for_guard().await?;
        match is_stopped {
            true => self.state.admit_as_down(slept),
            false => self.state.admit(slept),
        }
        // Its time doesn't pass while it is held.
        if let Some(limit) = self.limit {
            self.state.extend_deadline(self.journal.clock.now().saturating_add(limit));
        }
        Ok(!is_stopped)
    }

    /// The node where it is now. One that has moved must have told who it is: nothing runs on
    /// another in its place. The Cassandra of a node whose command was cut off may be stopped and
    /// tell nothing, but the machine tells its boot, and no two machines have the same.
    pub(super) async fn target(&self) -> Result<NodeHost, ClusterError> {
        // Where actions run here, the boot is that of this machine.
        let unknown = |_: &Boot| self.tells.is_none() && !self.whereabouts.is_known(self.node);
        if let Some(boot) = self.state.boot_before().filter(unknown) {
            let target = self.whereabouts.target(self.node);
            if self.ready(&target).await.is_ok_and(|ready| *ready.boot() == boot) {
                self.whereabouts.recognized(self.node);
            }
        }
        self.whereabouts.reach(self.node).await
    }

    /// The same; in the middle of its command, where nobody else would start the node, that is
    /// tried for a while.
    pub(super) async fn target_again(&self) -> Result<NodeHost, ClusterError> {
        let until = self.journal.clock.now().saturating_add(PATIENCE_MS);
        loop {
            let target = self.target().await;
            let waits = self.state.boot_before().is_some() && !self.is_over();
            if target.is_ok() || !waits || self.journal.clock.now() >= until {
                return target;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Opens the way for an action. In the middle of a command a node that isn't reached for a
    /// moment is waited for: it may be stopped, and nobody else would start it.
    pub(super) async fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> Result<Box<dyn ReadyNode + 'a>, TransportError> {
        self.insist(|| self.transport.ready(target)).await
    }

    /// Tries again what the way to the node hinders, where the node is in the middle of its
    /// command.
    pub(super) async fn insist<'a, T>(
        &self,
        once: impl Fn() -> BoxFuture<'a, Result<T, TransportError>>,
    ) -> Result<T, TransportError> {
        let began = self.journal.clock.now();
        let mut told = false;
        loop {
            let tried = once().await;
            let Err(error) = &tried else { return tried };
            // A node that boots, or has lost its directory service, lets nobody in for a while.
            let passes = matches!(
                error.kind,
                FaultKind::Unreachable
                    | FaultKind::Disconnected
                    | FaultKind::TimedOut
                    | FaultKind::Authentication
            );
            let waited = self.journal.clock.now().saturating_sub(began);
            if !passes || !self.state.may_be_touched() || waited > PATIENCE_MS || self.is_over() {
                return tried;
            }
            if !std::mem::replace(&mut told, true) {
                self.kept.waits(format!("{error}; trying again, in the middle of its command"));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// How long ago an action was allowed, in milliseconds, where what was seen then is too old by
    /// now.
    pub(super) fn too_late(&self, allowed_at: Option<u64>) -> Option<u64> {
        let (most, at) = (self.most_age?, allowed_at?);
        let took = self.journal.clock.now().saturating_sub(at);
        self.handed_on.note_delay(took, most).then_some(took)
    }
}
