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

use crate::{
    state::State,
    supervisor::{Supervisor, begin_round},
};
use std::{sync::Arc, time::Duration};

/// The interval at which the journal is checked for other servers' records.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(100);

/// Starts the loops. A server on SQLite only checks its secrets after a restore.
pub(crate) fn spawn(state: &Arc<State>, loops: &mut Supervisor) {
    let Some(membership) = &state.membership else {
        loops.spawn("check of secrets", state, shortages::run_after_restore);
        return;
    };
    // Busy jobs must not delay a heartbeat.
    loops.spawn_on(membership.options.database.runtime(), "heartbeat", state, heartbeat::run);
    loops.spawn("election", state, election::run);
    loops.spawn("check of secrets", state, shortages::run);
    loops.spawn("reader of the journal", state, |state| async move {
        loop {
            begin_round(FOLLOW_INTERVAL);
            // A failure is logged.
            let _ = state.follow().await;
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
    });
}
