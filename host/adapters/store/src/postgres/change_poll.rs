//! Wakes this process's waiters after the writes of other servers.
//!
//! `LISTEN` would need a session, which a pooler does not give. One query serves all waiters.
use crate::waiters::{Topic, Waiters};
use quorate_ports::JobId;
use quorate_sql::{Postgres, sql};
use std::{collections::BTreeMap, sync::Weak, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs until the waiters' store is dropped.
pub(super) async fn run(database: Postgres, waiters: Weak<Waiters>) {
    let mut known = BTreeMap::<String, (u64, u64)>::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(waiters) = waiters.upgrade() else { return };
        if !waiters.prune() {
            continue;
        }
        let jobs = Vec::from_iter(waiters.jobs().into_iter().map(|job| job.0));
        let query = sql!("SELECT id, length, last_instruction FROM job WHERE id = ANY($1)", jobs);
        // The writers report an outage, and the next poll sees all that has changed meanwhile.
        let Ok(rows) = database.query(query).await.and_then(|rows| rows.all()) else { continue };
        let earlier = std::mem::take(&mut known);
        for (id, length, instruction) in rows {
            let (old_length, old_instruction) = earlier.get(&id).copied().unzip();
            let job = JobId(id);
            if old_length != Some(length) {
                waiters.wake(&job, Topic::Records);
            }
            if old_instruction != Some(instruction) {
                waiters.wake(&job, Topic::Instructions);
            }
            known.insert(job.0, (length, instruction));
        }
    }
}
