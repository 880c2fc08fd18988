//! Makes the server's scheduled backups, and raises the alarms about them and about a restore.
//!
//! The store's listing says when the last backup was made. So a restart, a takeover and a store
//! that was emptied need no record.
use super::{create::ServerSite, options::BackupSchedule};
use crate::{alarms::AlarmKind, live::lock, state::State};
use quorate_engine::EngineError;
use quorate_views::date_time;
use std::{sync::Arc, thread, time::Duration};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

const TICK: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(600);

/// The longest time between two looks at the store, whatever the wall clock does.
const CHECK_INTERVAL: Duration = Duration::from_secs(3_600);

/// The time after which a running backup is overdue.
const OVERDUE_AFTER: Duration = Duration::from_secs(2 * 3_600);

/// Returns `true` if this is the first by name of the living servers that have a schedule.
fn is_responsible(state: &State) -> bool {
    state.membership.as_ref().is_none_or(|own| {
        let peers = own.peers();
        let mut able = peers.iter().filter(|peer| peer.is_alive && peer.report.makes_backups);
        able.all(|peer| peer.name >= own.name)
    })
}

/// Makes a backup if one is due, and then removes old ones. Returns the next slot. Blocks.
fn update_store(state: &State, schedule: &BackupSchedule) -> Result<Option<u64>, EngineError> {
    let BackupSchedule { request, timing, keep } = schedule;
    let site = ServerSite {
        home: state.session.home.clone(),
        database: state.options.shared.as_ref().map(|shared| shared.database.clone()),
        version: state.options.version.clone(),
        now: state.now(),
    };
    let series = format!("{:x}", state.fleet().first_started_at.unwrap_or_default());
    let own_backups = || {
        let mut all = request.to.list(site.home.root())?;
        // One from a clock that was ahead must neither delay nor displace the others.
        all.retain(|backup| backup.series == series && backup.at <= site.now);
        *lock(&state.live.server_backup_at) = all.last().map(|backup| backup.at);
        Ok::<_, EngineError>(all)
    };
    let mut stored = own_backups()?;
    let due = stored.last().map_or(Some(0), |last| timing.next_after(last.at));
    if due.is_some_and(|due| due <= site.now) {
        let report = site.back_up_in_series(request, &series)?;
        let left_out = match report.manifest.left_out.as_slice() {
            [] => String::new(),
            paths => format!("; left out: {}", paths.join(", ")),
        };
        state.log(&format!("backed up the server to {}{left_out}", report.file));
        stored = own_backups()?;
    }
    for old in stored.iter().rev().skip(*keep) {
        request.to.remove(site.home.root(), &old.name)?;
    }
    let last =
        stored.last().ok_or_else(|| EngineError::unreadable("the store does not list it"))?;
    Ok(timing.next_after(last.at))
}

/// Updates the store, and sets the alarm. Returns the next slot, and the longest wait for it.
async fn attempt(state: &Arc<State>, schedule: BackupSchedule) -> (Option<u64>, Duration) {
    let ((sender, mut done), shared) = (oneshot::channel(), state.clone());
    // No thread of the runtime, since a shutdown would wait for that.
    thread::spawn(move || drop(sender.send(update_store(&shared, &schedule))));
    let result = loop {
        if let Ok(result) = timeout(OVERDUE_AFTER, &mut done).await {
            break result.unwrap_or_else(|_| Err(EngineError::unreadable("internal error")));
        }
        let text = "the server's backup is overdue: it has run for over two hours; check the store";
        state.set_alarm(AlarmKind::ServerBackup, Some(text.into()));
    };
    let alarm = result.as_ref().err().map(|error| {
        let hints = String::from_iter(error.hints.iter().flat_map(|hint| ["; ", hint]));
        format!("the server's backup has failed: {}{hints}", error.message)
    });
    state.set_alarm(AlarmKind::ServerBackup, alarm);
    result.map_or((None, RETRY_PAUSE), |slot| (slot, CHECK_INTERVAL))
}

/// Keeps the alarm up until a restore is reviewed. No restore can happen while a server runs.
async fn wait_for_review(state: &State) {
    let mut head = state.head.subscribe();
    loop {
        let text = state.fleet().unreviewed_restore().map(|restore| {
            format!(
                "the server was restored from its backup of {} UTC, and runs nothing; run \
                 `quorate server review` with the new token in server/admin-token",
                date_time(restore.copied_at)
            )
        });
        state.set_alarm(AlarmKind::Restored, text.clone());
        if text.is_none() || head.changed().await.is_err() {
            return;
        }
    }
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    // A restore may be a trial, and must not displace the backups of the real server.
    wait_for_review(&state).await;
    let Some(schedule) = &state.options.backups else { return std::future::pending().await };
    let (mut slot, mut next_look) = (None::<u64>, Instant::now());
    loop {
        if !is_responsible(&state) {
            state.set_alarm(AlarmKind::ServerBackup, None);
            *lock(&state.live.server_backup_at) = None;
            next_look = Instant::now();
        } else if next_look <= Instant::now() || slot.is_some_and(|slot| slot <= state.now()) {
            let (next_slot, pause) = attempt(&state, schedule.clone()).await;
            (slot, next_look) = (next_slot, Instant::now() + pause);
        }
        sleep(TICK).await;
    }
}
