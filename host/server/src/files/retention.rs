//! Removes old jobs and uploads every day. Tasks and the audit log stay.
use super::blobs;
use crate::{
    problem::Problem, requests::clients::ServerClient, state::State, supervisor::begin_round,
};
use quorate_engine::CleanupRequest;
use quorate_fleet::{Cluster, Phase, Task};
use quorate_ports::{JobId, JobPosition, Store};
use quorate_store::{JobLock, remove_outputs};
use std::{fs, sync::Arc, time::Duration};
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_secs(86_400);

/// The delay of the first round, so that it does not compete with the recovery of jobs.
const FIRST_DELAY: Duration = Duration::from_secs(600);

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    // A trial restore must not remove files from the nodes.
    crate::backup::review::wait_for_review(&state).await;
    let keep = state.options.keep_jobs;
    sleep(FIRST_DELAY.min(keep)).await;
    loop {
        // A round connects to the nodes of each old job, which may take hours.
        begin_round(2 * INTERVAL);
        if let Err(problem) = remove_old_jobs(&state).await {
            state.log(&format!("cannot remove old jobs: {}", problem.error.text));
        }
        if let Err(problem) = remove_shared_leftovers(&state).await {
            state.log(&format!("cannot remove the files of old jobs: {}", problem.error.text));
        }
        let (shared, margin) = (state.clone(), clock_margin(&state));
        let removed =
            tokio::task::spawn_blocking(move || blobs::remove_unused(&shared, margin)).await;
        if let Ok(Err(error)) = removed {
            state.log(&format!("cannot remove old uploads: {error}"));
        }
        sleep(INTERVAL.min(keep)).await;
    }
}

/// Returns the time by which a wrong clock may overstate an age. Files have the system's time.
fn clock_margin(state: &State) -> Duration {
    let (system, now) = (state.clock.system.wall_now(), state.now());
    Duration::from_millis(state.fleet().clock.doubtful_ms(now) + system.saturating_sub(now))
}

/// Removes the jobs of tasks that ended long ago. Other jobs in the store are not the server's.
async fn remove_old_jobs(state: &Arc<State>) -> Result<(), Problem> {
    let (store, now) = (&state.session.store, state.now());
    let max_age_ms = (state.options.keep_jobs + clock_margin(state)).as_millis() as u64;
    let oldest_kept = now.saturating_sub(max_age_ms);
    let mut has_removed = false;
    // A job that began later has not ended long ago, so its task need not be read.
    let first_kept = JobPosition { created_at: oldest_kept, job: JobId(String::new()) };
    let old = store.newest_jobs(Some(first_kept), usize::MAX).await?;
    let oldest_first = old.into_iter().rev().map(|position| position.job);
    for job in store.jobs_being_removed().await?.into_iter().chain(oldest_first) {
        let Some(task) = state.task(&job.0).await? else { continue };
        if task.phase == Phase::Ended && task.ended_at.is_some_and(|at| at < oldest_kept) {
            has_removed = true;
            // One cluster's missing key must not keep the jobs of all others.
            if let Err(problem) = remove_job(state, &task, max_age_ms).await {
                state.log(&format!("cannot remove old job {job}: {}", problem.error.text));
            }
        }
    }
    Ok(state.session.remove_unused_components(has_removed).await?)
}

/// Removes the shared files that nothing needs, and this server's files of jobs that another server
/// has removed.
async fn remove_shared_leftovers(state: &State) -> Result<(), Problem> {
    let (Some(store), home) = (state.session.shared_store(), &state.session.home) else {
        return Ok(());
    };
    let name = |digest: &String| blobs::shared_file(&state.directories.blobs, digest).name;
    let wanted = blobs::wanted(&state.fleet()).iter().map(name).collect();
    store.remove_unused_files(wanted, blobs::LIFETIME + clock_margin(state)).await?;
    for entry in fs::read_dir(home.jobs()).into_iter().flatten().flatten() {
        let job = JobId(entry.file_name().to_string_lossy().into());
        // A directory without a task belongs to the command line.
        if !store.contains(&job).await?
            && state.task(&job.0).await?.is_some_and(|task| task.phase == Phase::Ended)
            && let Ok(lock) = JobLock::take(home, &job)
        {
            remove_outputs(home, &job)?;
            lock.remove(home, &job)?;
        }
    }
    Ok(())
}

async fn remove_job(state: &Arc<State>, task: &Task, max_age_ms: u64) -> Result<(), Problem> {
    let cluster = state.fleet().clusters.get(&task.cluster).cloned();
    // Any leader may remove the job of a removed cluster.
    let any_pool = || state.membership.as_ref()?.led_pools().pop();
    let pool = cluster.as_ref().map(Cluster::pool).or_else(any_pool).unwrap_or_default();
    if state.check_leads(&pool).is_err() {
        return Ok(());
    }
    // The nodes of a removed cluster may be somebody else's by now.
    let request =
        CleanupRequest { max_age_ms, dry_run: false, local: cluster.is_none(), password: None };
    let client = ServerClient::new(state, "cleanup", &cluster.unwrap_or_default())?;
    let session = state.fenced(client.into_session(), &pool);
    let removed = session.remove_if_expired(JobId(task.id.clone()), &request).await?;
    if let Some(removed) = removed {
        let left = removed.leftovers.first();
        let left =
            left.map(|(node, why)| format!("; files remain on {node}: {why}")).unwrap_or_default();
        state.log(&format!("{}: removed the records of old job {}{left}", task.cluster, task.id));
    }
    Ok(())
}
