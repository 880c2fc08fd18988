//! Keeps the server's time in step with its source, records jumps, and raises the clock's alarm.
//!
//! Servers on PostgreSQL take the time from the database, so that their journal has only one clock.
use crate::{alarms::AlarmKind, clock::PRECISION_MS, problem::Problem, state::State};
use quorate_fleet::{CLOCK_TOLERANCE_MS, ClockProblem, Fleet, Record};
use quorate_sql::sql;
use quorate_views::{date_time, duration};
use std::{sync::Arc, time::Duration};

const INTERVAL: Duration = Duration::from_secs(1);

/// Sets the time of a server that starts. Call it before the first record.
pub(crate) async fn start(state: &Arc<State>) -> Result<(), Problem> {
    let now = source_time(state).await?;
    let history = state.fleet().clock;
    let ignored = history.find_jump(None, now).filter(|jump| !history.is_credible(*jump, 0));
    state.clock.set(ignored.map_or(now, |jump| jump.from));
    state.record(|fleet, now| jump_records(fleet, None, now, 0)).await
}

fn jump_records(fleet: &Fleet, expected: Option<u64>, now: u64, lasted_ms: u64) -> Vec<Record> {
    let jump = fleet.clock.find_jump(expected, now);
    let credible = jump.filter(|jump| fleet.clock.is_credible(*jump, lasted_ms));
    Vec::from_iter(credible.map(Record::ClockJumped))
}

/// A jump back that the server does not follow yet.
#[derive(Clone, Copy)]
struct Doubt {
    /// The monotonic time at which the jump was first seen.
    since: u64,
    /// The time that the clock shows.
    shown: u64,
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut doubt = None;
    loop {
        crate::supervisor::begin_round(INTERVAL);
        // A database that fails has its own alarm, and the next round tries again.
        let _ = follow_source(&state, &mut doubt).await;
        let texts = [alarm_text(&state, doubt), extended_suspensions_text(&state)];
        let text = texts.into_iter().flatten().reduce(|first, next| format!("{first}; {next}"));
        state.set_alarm(AlarmKind::Clock, text);
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn source_time(state: &State) -> Result<u64, Problem> {
    if !state.is_shared() {
        return Ok(state.clock.system.wall_now());
    }
    state.check_database()?;
    let query = sql!("SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint");
    Ok(state.reader.query(query).await?.value()?)
}

async fn follow_source(state: &Arc<State>, doubt: &mut Option<Doubt>) -> Result<(), Problem> {
    let system = state.clock.system.clone();
    let asked_at = system.now();
    let time = source_time(state).await?;
    let answered_at = system.now();
    if answered_at - asked_at > PRECISION_MS / 2 {
        return Ok(());
    }
    let now = move || time + (system.now() - answered_at);
    let (history, expected) = {
        let fleet = state.fleet();
        (fleet.clock, state.now())
    };
    let since = doubt.take().map_or(answered_at, |doubt| doubt.since);
    let Some(jump) = history.find_jump(Some(expected), now()) else {
        state.clock.set(now());
        return Ok(());
    };
    let lasted_ms = answered_at - since;
    if !history.is_credible(jump, lasted_ms) {
        *doubt = Some(Doubt { since, shown: jump.to });
        // Another server has written a record with a later time.
        if jump.from > expected {
            state.clock.set(jump.from);
        }
        return Ok(());
    }
    // Each server sets its time when it applies the record, so only the first one writes it.
    state.record(move |fleet, expected| jump_records(fleet, Some(expected), now(), lasted_ms)).await
}

fn extended_suspensions_text(state: &State) -> Option<String> {
    let clusters = state.fleet().clusters_with_extended_suspension().join(", ");
    (!clusters.is_empty()).then(|| {
        format!(
            "the server was down or its clock is ahead, so it has extended the suspension of \
             {clusters}; if the time is right, run `quorate suspend -c CLUSTER --end`"
        )
    })
}

fn alarm_text(state: &State, doubt: Option<Doubt>) -> Option<String> {
    let (history, now) = (state.fleet().clock, state.now());
    let difference = now.abs_diff(state.clock.system.wall_now());
    let clock = if state.is_shared() { "the database's clock" } else { "the clock" };
    let problem = match (doubt, history.problem(now)) {
        (Some(doubt), _) => format!(
            "{clock} went back to {} UTC, so for now the server keeps its own time, {} UTC",
            date_time(doubt.shown),
            date_time(now)
        ),
        (None, Some(ClockProblem::Jumped(jump))) => format!(
            "{clock} has jumped from {} to {} UTC, and schedules count from the new time",
            date_time(jump.from),
            date_time(jump.to)
        ),
        (None, Some(ClockProblem::Behind(latest))) => {
            format!("{clock} went back, so schedules may wait until {} UTC", date_time(latest))
        }
        (None, None) if state.is_shared() && difference > CLOCK_TOLERANCE_MS => format!(
            "this machine's clock differs by {} from {clock}, which the server uses",
            duration(difference)
        ),
        (None, None) => return None,
    };
    Some(format!("{problem}; check the time and its synchronisation with `timedatectl`"))
}
