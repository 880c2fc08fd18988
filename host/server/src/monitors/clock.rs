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
    state.clock.set(now);
    let decide = |fleet: &Fleet, now| {
        Vec::from_iter(fleet.clock.find_jump(None, now).map(Record::ClockJumped))
    };
    state.record(decide).await
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    loop {
        crate::supervisor::begin_round(INTERVAL);
        // A database that fails has its own alarm, and the next round tries again.
        let _ = follow_source(&state).await;
        state.set_alarm(AlarmKind::Clock, alarm_text(&state));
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

async fn follow_source(state: &Arc<State>) -> Result<(), Problem> {
    let system = state.clock.system.clone();
    let asked_at = system.now();
    let time = source_time(state).await?;
    let answered_at = system.now();
    if answered_at - asked_at > PRECISION_MS / 2 {
        return Ok(());
    }
    let now = move || time + (system.now() - answered_at);
    if state.fleet().clock.find_jump(Some(state.now()), now()).is_none() {
        state.clock.set(now());
        return Ok(());
    }
    // Each server sets its time when it applies the record, so only the first one writes it.
    let decide = move |fleet: &Fleet, expected| {
        Vec::from_iter(fleet.clock.find_jump(Some(expected), now()).map(Record::ClockJumped))
    };
    state.record(decide).await
}

fn alarm_text(state: &State) -> Option<String> {
    let (history, now) = (state.fleet().clock, state.now());
    let difference = now.abs_diff(state.clock.system.wall_now());
    let clock = if state.is_shared() { "the database's clock" } else { "the clock" };
    let problem = match history.problem(now) {
        Some(ClockProblem::Jumped(jump)) => format!(
            "{clock} has jumped from {} to {} UTC, and schedules count from the new time",
            date_time(jump.from),
            date_time(jump.to)
        ),
        Some(ClockProblem::Behind(latest)) => {
            format!("{clock} went back, so schedules may wait until {} UTC", date_time(latest))
        }
        None if state.is_shared() && difference > CLOCK_TOLERANCE_MS => format!(
            "this machine's clock differs by {} from {clock}, which the server uses",
            duration(difference)
        ),
        None => return None,
    };
    Some(format!("{problem}; check the time and its synchronisation with `timedatectl`"))
}
