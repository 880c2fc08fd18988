//! The loops of a server that shares its database with others.
//!
//! `heartbeat` says that this server lives, and finds the leaders that do not. `election` takes and
//! gives up pools. No action's safety rests on either: the fence in each write provides that.
mod election;
mod heartbeat;
pub(crate) mod membership;
pub(crate) mod routing;
mod shortages;

pub(crate) use election::{give_up_pools, hand_over, take_free_pools};
pub(crate) use heartbeat::{announce_leaving, join, leave};

use crate::state::State;
use std::{sync::Arc, time::Duration};
use tokio::task::JoinSet;

/// The interval at which the journal is checked for other servers' records.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(100);

/// Starts the loops, unless the server runs on SQLite.
pub(crate) fn spawn(state: &Arc<State>, loops: &mut JoinSet<()>) {
    let Some(membership) = &state.membership else { return };
    // Busy jobs must not delay a heartbeat.
    loops.spawn_on(heartbeat::run(state.clone()), membership.options.database.runtime());
    loops.spawn(election::run(state.clone()));
    loops.spawn(shortages::run(state.clone()));
    let state = state.clone();
    loops.spawn(async move {
        loop {
            // A failure is logged.
            let _ = state.follow().await;
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
    });
}
