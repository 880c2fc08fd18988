//! The link between a running `cql` or `stress` and its client.
use crate::SystemClock;
use quorate_ports::Clock;
use quorate_views::request_event_json;
use serde_json::Value;
use tokio::sync::{mpsc, watch};

/// One event, for programs and for people.
#[derive(Clone, Debug)]
pub struct CqlOutput {
    /// The object of `--output json`. It has `event`, and may have `warnings`.
    pub json: Value,
    /// The text for standard output, without the warnings.
    pub text: String,
}

/// The engine's end of the link.
pub struct CqlChannel {
    outputs: mpsc::Sender<CqlOutput>,
    stop: watch::Receiver<bool>,
}

impl CqlChannel {
    /// Creates a link, and returns its receiver too. The request ends early once `stop` is `true`
    /// or has no sender.
    pub fn new(stop: watch::Receiver<bool>) -> (Self, mpsc::Receiver<CqlOutput>) {
        let (outputs, receiver) = mpsc::channel(1);
        (Self { outputs, stop }, receiver)
    }

    /// Returns the wall time, in milliseconds since 1970.
    pub(super) fn now(&self) -> u64 {
        SystemClock::default().wall_now()
    }

    /// Sends an event with the keys of `details`, and waits for a slow client.
    pub(super) async fn send(&self, event: &str, details: Value, text: String) {
        let json = request_event_json(self.now(), event, details);
        // A client that has left also asks to stop.
        let _ = self.outputs.send(CqlOutput { json, text }).await;
    }

    pub(super) fn is_stopped(&self) -> bool {
        *self.stop.borrow() || self.stop.has_changed().is_err()
    }

    pub(super) async fn stopped(&self) {
        // Without a sender, nobody is left to wait for.
        let _ = self.stop.clone().wait_for(|stop| *stop).await;
    }
}
