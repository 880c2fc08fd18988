//! `suspend`: begins or ends the suspension of a cluster.
use super::{
    api_client::{ApiClient, encoded},
    listing::{cell, joined, print_text, time_cell},
};
use crate::args::{SuspendArgs, cluster_of_variable};
use quorate_engine::EngineError;
use quorate_rest::{NewSuspension, Suspension};

pub(super) fn run(args: SuspendArgs, client: &ApiClient) -> Result<(), EngineError> {
    let SuspendArgs { cluster, duration, reason, allow, let_finish, end } = args;
    let cluster = cluster.or_else(cluster_of_variable).ok_or_else(|| {
        EngineError::usage("no cluster is given").hint("add -c NAME; see `quorate cluster list`")
    })?;
    let path = format!("/clusters/{}/suspension", encoded(&cluster));
    if end {
        client.call("DELETE", &path, &[], None)?;
        print_text(&format!("{cluster} is no longer suspended; see `quorate queue -c {cluster}`"));
        return Ok(());
    }
    // Without --end, the parser requires both.
    let (reason, duration) = reason.zip(duration).unwrap_or_default();
    let body = NewSuspension { reason, duration, allow: allow.into_iter().collect(), let_finish };
    let suspension = client.put::<Suspension>(&path, &[], &body)?;
    print_text(&suspension_line(&cluster, &suspension));
    let running = match let_finish {
        true => "running tasks finish",
        false => "running tasks finish their current nodes, and begin no others",
    };
    print_text(&format!("{running}; see `quorate queue -c {cluster}`"));
    print_text(&format!("to end it early, run `quorate suspend -c {cluster} --end`"));
    Ok(())
}

/// Describes a suspension in one line.
pub(super) fn suspension_line(cluster: &str, suspension: &Suspension) -> String {
    let allowed = joined(&suspension.allow).map(|list| format!(" (allowed: {list})"));
    format!(
        "{cluster} is suspended until {} UTC by {}: {}{}",
        time_cell(&suspension.until),
        cell(&suspension.by),
        cell(&suspension.reason),
        allowed.unwrap_or_default()
    )
}
