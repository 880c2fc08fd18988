//! A channel of a session.
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use russh::Channel;
use russh::server::Msg;

/// One of the sessions that a connection may have open. Released when dropped.
pub(super) struct SessionSlot(pub(super) Arc<AtomicUsize>);

impl Drop for SessionSlot {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A channel that has not yet received its command.
pub(super) struct PendingChannel {
    pub(super) channel: Channel<Msg>,
    pub(super) environment: Vec<(String, String)>,
    pub(super) slot: SessionSlot,
}
