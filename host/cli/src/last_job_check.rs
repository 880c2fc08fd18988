//! Keeps `last` from changing a job on another cluster than that of `QUORATE_CLUSTER`.
use crate::{
    args::{DisplayArgs, cluster_of_variable},
    terminal_client::{Passwords, open_session},
};
use clap::ArgMatches;
use quorate_engine::EngineError;

/// The verbs that change a job.
const CHANGING_VERBS: [&str; 7] = ["cancel", "continue", "pause", "resume", "set", "skip", "stop"];

/// Refuses a verb that would change the job `last`, if the variable selects another cluster.
pub(crate) async fn check_last_job(matches: &ArgMatches) -> Result<(), EngineError> {
    let Some((verb, matches)) = matches.subcommand().filter(|it| CHANGING_VERBS.contains(&it.0))
    else {
        return Ok(());
    };
    let job = matches.get_one::<String>("job").filter(|job| *job == "last");
    let Some(job) = job.filter(|_| cluster_of_variable().is_some()) else { return Ok(()) };
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let summary = session.job_status(&session.store.find(job).await?).await?.summary;
    check_is_selected(verb, &summary.job.0, summary.saved_cluster.as_deref(), &summary.cluster)
}

/// Checks the cluster of the last job: its saved name, if it has one, and Cassandra's name.
pub(crate) fn check_is_selected(
    verb: &str,
    id: &str,
    saved_cluster: Option<&str>,
    cluster: &str,
) -> Result<(), EngineError> {
    let Some(selected) = cluster_of_variable().filter(|it| saved_cluster != Some(it)) else {
        return Ok(());
    };
    let cluster = saved_cluster.unwrap_or(cluster);
    Err(EngineError::usage(format!(
        "the last job, {id}, is on cluster {cluster}, but QUORATE_CLUSTER is {selected}"
    ))
    .hint(format!("to list the jobs on {selected}: quorate jobs -c {selected}"))
    .hint(format!("if you mean that job, use its id: quorate {verb} {id}")))
}
