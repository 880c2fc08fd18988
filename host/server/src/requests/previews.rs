//! Tells an approver what a task would do: its plan for the present ring, and the cluster's health.
use super::{clients::ServerClient, specs};
use crate::{problem::Problem, state::State};
use quorate_fleet::{Cluster, Task};
use quorate_rest as rest;
use quorate_schedule::CqlPortState;
use quorate_views::counted;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The pause between two plans of one task, while somebody looks at it.
const PLAN_PAUSE: Duration = Duration::from_secs(30);

/// The number of nodes that a sentence names.
const MAX_NAMED: usize = 8;

fn some_names(names: &[&str]) -> String {
    let named = names[..names.len().min(MAX_NAMED)].join(", ");
    match names.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// Describes the nodes' states, as the latest probes found them.
fn health_text(state: &State, cluster: &Cluster) -> String {
    let mut by_state = BTreeMap::<&str, Vec<&str>>::new();
    for node in &cluster.nodes {
        let health = cluster.health.get(&node.address);
        let name = health.map_or("not probed yet", |health| health.state.as_str());
        by_state.entry(name).or_default().push(&node.address);
    }
    let describe = |(name, nodes): (&&str, &Vec<&str>)| match () {
        () if *name == CqlPortState::Up.as_str() => {
            format!("{} of {} up", nodes.len(), counted(cluster.nodes.len(), "node"))
        }
        () => format!("{name}: {}", some_names(nodes)),
    };
    let mut parts = Vec::from_iter(by_state.iter().map(describe));
    if let Some(problem) = state.live.ring_errors.lock().get(&cluster.name) {
        parts.push(format!("the ring cannot be read: {problem}"));
    }
    if parts.is_empty() { "the server has not read the ring yet".into() } else { parts.join("; ") }
}

async fn plan(state: Arc<State>, cluster: Cluster, task: Task) -> Result<rest::Preview, Problem> {
    state.check_leads(&cluster.pool())?;
    let spec = specs::build(&state, None, &cluster, &task.request).await?;
    let session = ServerClient::new(&state, "server", &cluster)?.into_session();
    let planned = specs::preview(&session, spec, false).await?;
    let (job, json) = (&planned.created, specs::plan_view(&planned, false, state.now()).json());
    let names =
        Vec::from_iter(job.targets.iter().map(|node| job.hosts[node.index()].key.0.as_str()));
    let mut targets = format!("{}: {}", counted(names.len(), "node"), some_names(&names));
    let mut warnings = planned.warnings.clone();
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for stage in list(&json["stages"]) {
        let (name, impact) = (text(&stage["name"]), text(&stage["impact"]));
        if let Some(widest) = list(&stage["waves"]).iter().map(|wave| list(wave).len()).max() {
            targets += &format!("; stage {name} ({impact}): up to {widest} at a time");
        }
        if let Some(loss) = stage["no_way_back"].as_str() {
            warnings.push(format!("stage {name} cannot be undone: {loss}"));
        }
        if let held @ [first, ..] = &list(&stage["held"])[..] {
            let (nodes, why) = (counted(held.len(), "node"), text(&first["reason"]["text"]));
            warnings.push(format!("in stage {name}, {nodes} cannot begin now: {why}"));
        }
    }
    Ok(rest::Preview { targets: Some(targets), warnings, ..rest::Preview::default() })
}

/// Returns the preview of a task. Waits at most for `patience` if its plan is still being made.
pub(crate) async fn read(
    state: &Arc<State>,
    cluster: &Cluster,
    task: &Task,
    patience: Duration,
) -> rest::Preview {
    let planned = if task.has_job {
        Err("its job has begun, and would continue with the nodes that are left".to_owned())
    } else {
        let key = (cluster.name.clone(), format!("{} {}", cluster.version, task.id));
        let read = state.live.previews.get(key, PLAN_PAUSE, state.now(), || {
            Box::pin(plan(state.clone(), cluster.clone(), task.clone()))
        });
        let earlier = read.latest().value.map(|(preview, _)| preview);
        match tokio::time::timeout(patience, read.finished()).await {
            Ok(result) => result.map(|(preview, _)| preview).map_err(|why| why.error.text),
            Err(_) => earlier.ok_or_else(|| "the server is still reading the cluster".to_owned()),
        }
    };
    let preview = planned
        .unwrap_or_else(|why| rest::Preview { problem: Some(why), ..rest::Preview::default() });
    rest::Preview { health: health_text(state, cluster), ..preview }
}
