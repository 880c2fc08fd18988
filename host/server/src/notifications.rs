//! Writes events to the server's log, and the head of the audit chain every hour.
//!
//! Whoever owns the database could rewrite a chain that nobody has seen.
pub(crate) mod alarm_posts;
mod open_alarms;
pub(crate) mod webhook;
pub(crate) mod webhook_list;
mod webhook_scope;

use crate::{
    json::{Audience, Event},
    state::State,
    store::Head,
};
use std::{sync::Arc, time::Duration};

const HEAD_INTERVAL: Duration = Duration::from_secs(3_600);

pub(crate) fn log_head(state: &State) {
    let Head { seq, hash, .. } = state.head.borrow().clone();
    state.log(&format!("audit head {seq}:{hash}"));
}

/// Logs the entries after a number, until it is dropped.
pub(crate) async fn run(state: Arc<State>, mut after: u64) {
    let (mut head, mut hours) = (state.head.subscribe(), tokio::time::interval(HEAD_INTERVAL));
    let mut rewound = state.rewound.subscribe();
    loop {
        if rewound.has_changed().unwrap_or_default() {
            after = rewound.borrow_and_update().unwrap_or(after);
        }
        // An unreadable journal fails requests, which report it.
        let entries = state.entries_after(after).await.unwrap_or_default();
        for body in entries.iter().filter_map(|entry| entry.parse().ok()) {
            let event = Event::new(&body.record);
            if event.audience <= Audience::Log {
                state.log(&event.line(&body));
            }
        }
        match entries.last() {
            Some(last) => after = last.seq,
            None => tokio::select! {
                _ = head.changed() => {}
                _ = hours.tick() => log_head(&state),
            },
        }
    }
}
