//! Reads nodes, certificates and backup stores without a job, once for all who look at them.
use super::{clients::ServerClient, specs};
use crate::{
    live::{backup_list::BackupList, shared_reads::SharedRead},
    problem::Problem,
    state::State,
};
use quorate_contract::{ArgumentKind, ArgumentRole, Manifest, Offer, Purpose};
use quorate_engine::{ClusterSurvey, EngineError, JobPreview, LogRequest};
use quorate_fleet::{ArgumentInput, Cluster, Refusal, TaskRequest};
use quorate_journal::coverage::{ClusterHistory, JobStores, StoreListing};
use quorate_schedule::CqlPortState;
use quorate_spec::{CommandRoles, Consequence};
use quorate_views::{DryRunReport, NodeLog, NodeReport};
use std::{cmp::Reverse, sync::Arc, time::Duration};

const NODE_PAUSE: Duration = Duration::from_secs(30);
const PAUSE_PER_RING_NODE: Duration = Duration::from_millis(100);
/// A read of all nodes logs in to each, so it waits for this many pauses of one node.
const ALL_NODES_PAUSES: u32 = 10;
const COMMANDS_PAUSE: Duration = Duration::from_secs(60);
/// A cloud store charges for each request.
const STORE_PAUSE: Duration = Duration::from_secs(300);

const LOG_LINES: u64 = 200;

/// The code of the refusal to list the backups of a cluster without a saved store.
pub(crate) const NO_STORE: &str = "no-store";

/// Returns a key that changes with the cluster's settings.
fn key(cluster: &Cluster, subject: &str) -> (String, String) {
    (cluster.name.clone(), format!("{} {subject}", cluster.version))
}

/// Returns the pause between two reads of a node. Each needs the current ring, for the diagnosis
/// and the load. The pause grows with the ring, so that the cost per minute does not.
fn node_pause(ring_size: usize) -> Duration {
    NODE_PAUSE.max(PAUSE_PER_RING_NODE * u32::try_from(ring_size).unwrap_or(u32::MAX))
}

/// Returns the key and the pause for a subject on a node. If the pause is long, the key changes
/// with the node's health, so that a page does not wait minutes for the cause of an outage.
fn node_key(cluster: &Cluster, address: &str, subject: &str) -> ((String, String), Duration) {
    let pause = node_pause(cluster.nodes.len());
    let health = cluster.health.get(address).filter(|_| pause > NODE_PAUSE);
    let changed_at = health.map_or(0, |health| health.since);
    (key(cluster, &format!("{address} {changed_at} {subject}")), pause)
}

fn client(state: &Arc<State>, cluster: &Cluster) -> Result<ServerClient, Problem> {
    state.check_leads(&cluster.pool())?;
    ServerClient::new(state, "server", cluster)
}

/// Returns the installed commands as they were last read, for a page that is rendered often.
pub(crate) async fn commands(state: &Arc<State>) -> Result<Arc<[Manifest]>, Problem> {
    let read = state.live.commands.get(Default::default(), COMMANDS_PAUSE, state.now(), || {
        let state = state.clone();
        Box::pin(async move { state.commands().await.map(Arc::<[Manifest]>::from) })
    });
    Ok(read.finished().await?.0)
}

/// Returns a cluster's history. Only its leader has that in memory.
pub(crate) async fn history(
    state: &State,
    cluster: &Cluster,
) -> Result<Arc<ClusterHistory>, Problem> {
    Ok(match state.live.coverage(&cluster.name) {
        Some(coverage) => coverage.history.clone(),
        None => Arc::new(state.session.history(cluster.identity()).await?.unwrap_or_default()),
    })
}

async fn survey(
    state: &Arc<State>,
    cluster: &Cluster,
    host: Vec<String>,
) -> Result<ClusterSurvey, Problem> {
    let request = TaskRequest { command: "node".into(), host, ..TaskRequest::default() };
    let (spec, home) = (request.to_spec(&cluster.name)?, state.session.home.clone());
    let caller = client(state, cluster)?.into_caller();
    Ok(ClusterSurvey::read_even_if_down(&caller, spec, || Ok(home)).await?)
}

/// Runs `node show` for one of the cluster's nodes.
pub(crate) fn node(
    state: &Arc<State>,
    cluster: &Cluster,
    address: &str,
) -> SharedRead<Arc<NodeReport>> {
    let (key, pause) = node_key(cluster, address, "");
    state.live.node_reports.get(key, pause, state.now(), || {
        Box::pin(read_nodes(state.clone(), cluster.clone(), vec![address.into()]))
    })
}

/// Runs `node show` for all of the cluster's nodes.
pub(crate) fn all_nodes(state: &Arc<State>, cluster: &Cluster) -> SharedRead<Arc<NodeReport>> {
    let pause = ALL_NODES_PAUSES * node_pause(cluster.nodes.len());
    state.live.cluster_reports.get(key(cluster, ""), pause, state.now(), || {
        Box::pin(read_nodes(state.clone(), cluster.clone(), Vec::new()))
    })
}

async fn read_nodes(
    state: Arc<State>,
    cluster: Cluster,
    addresses: Vec<String>,
) -> Result<Arc<NodeReport>, Problem> {
    let report = survey(&state, &cluster, addresses).await?.node_reports(state.now()).await?.pop();
    Ok(Arc::new(report.ok_or_else(|| EngineError::not_started("no seed host answered"))?))
}

/// Runs `node log` for one of the cluster's nodes.
pub(crate) fn node_log(
    state: &Arc<State>,
    cluster: &Cluster,
    address: &str,
    only_warnings: bool,
) -> SharedRead<Arc<NodeLog>> {
    let (key, pause) = node_key(cluster, address, if only_warnings { "warnings" } else { "all" });
    state.live.node_logs.get(key, pause, state.now(), || {
        let (state, cluster, address) = (state.clone(), cluster.clone(), address.to_owned());
        Box::pin(async move {
            let request =
                LogRequest { lines: LOG_LINES, only_warnings, since_s: None, after: None };
            let log = survey(&state, &cluster, vec![address]).await?.node_log(&request).await?;
            match &log.problem {
                Some(why) => Err(EngineError::not_started(why.clone()).into()),
                None => Ok(Arc::new(log)),
            }
        })
    })
}

/// Lists the cluster's saved store, by a dry run of the command that offers this. Each list
/// corrects the cluster's history.
pub(crate) fn backups(state: &Arc<State>, cluster: &Cluster) -> SharedRead<Arc<BackupList>> {
    state.live.backup_lists.get(key(cluster, ""), STORE_PAUSE, state.now(), || {
        Box::pin(read_store(state.clone(), cluster.clone()))
    })
}

/// Checks the nodes' certificates, by a dry run of the command that offers this.
pub(crate) async fn certificates(
    state: &Arc<State>,
    cluster: &Cluster,
) -> Result<DryRunReport, Problem> {
    let offered = |command| reading_request(cluster, command, Purpose::CheckCertificates);
    let request = commands(state).await?.iter().find_map(offered);
    let request = request
        .ok_or_else(|| EngineError::not_started("no installed command offers this check"))?;
    Ok(dry_run(state, cluster, &request).await?.checks.unwrap_or_default())
}

async fn dry_run(
    state: &Arc<State>,
    cluster: &Cluster,
    request: &TaskRequest,
) -> Result<JobPreview, Problem> {
    let session = client(state, cluster)?.into_session();
    let spec = specs::build(state, None, cluster, request).await?;
    Box::pin(specs::preview(&session, spec, true)).await
}

fn offer_value(offer: &Offer, name: &str) -> Option<String> {
    offer.values().find(|(own, _)| *own == name).map(|(_, text)| text.to_owned())
}

/// Returns `true` if the command has this offer, and only reads with the offer's arguments.
pub(crate) fn offer_only_reads(command: &Manifest, purpose: Purpose) -> bool {
    command.help.offer(purpose).is_some_and(|offer| {
        Consequence::before_plan(command, |name| offer_value(offer, name)).is_read_only()
    })
}

/// Returns `None` unless the command has this offer, only reads for it, and has its store.
fn reading_request(cluster: &Cluster, command: &Manifest, purpose: Purpose) -> Option<TaskRequest> {
    let (offer, roles) = (command.help.offer(purpose)?, CommandRoles::of(command));
    if let Some(store) = roles.argument(ArgumentRole::Store) {
        cluster.spec.saved_argument(&command.name, &roles, store)?;
    }
    let value = |name: &str| offer_value(offer, name);
    let arguments = command.arguments.iter().filter_map(|argument| {
        let text = value(&argument.name)?;
        let input = match argument.kind == ArgumentKind::Flag {
            true => ArgumentInput::Flag(text == "true"),
            false => ArgumentInput::Text(text),
        };
        Some((argument.name.clone(), input))
    });
    let (name, arguments) = (command.name.clone(), arguments.collect());
    // A saved label, or the saved name of another cluster, would hide some of the backups.
    let filters = [ArgumentRole::Identifier, ArgumentRole::ClusterName, ArgumentRole::NarrowsScope];
    let saved = cluster.spec.arguments.get(&name).into_iter().flat_map(|saved| saved.keys());
    let without = saved.filter(|key| filters.iter().any(|role| roles.argument_has(key, *role)));
    let without = without.filter(|key| value(key).is_none()).cloned().collect();
    let request = TaskRequest { command: name, arguments, without, ..TaskRequest::default() };
    offer_only_reads(command, purpose).then_some(request)
}

async fn read_store(state: Arc<State>, cluster: Cluster) -> Result<Arc<BackupList>, Problem> {
    let commands = commands(&state).await?;
    let offered = |command| reading_request(&cluster, command, Purpose::ListBackups);
    let Some(request) = commands.iter().find_map(offered) else {
        let text = format!("cluster {} has no saved store for backups", cluster.name);
        let hint =
            format!("an admin saves one with `quorate cluster set {} --store URL`", cluster.name);
        return Err(Refusal::conflict(NO_STORE, text, &hint).into());
    };
    // Without a named node, the checks would log in to all of them.
    let mut nodes = Vec::from_iter(cluster.nodes.iter().map(|node| node.address.clone()));
    nodes.sort_by_key(|address| {
        cluster.health.get(address).is_none_or(|health| health.state != CqlPortState::Up)
    });
    let history = history(&state, &cluster).await?;
    let read = |index| list_on(&state, &cluster, &request, nodes.get(index));
    let list = best_list(&history, nodes.len(), read).await?;
    let listing = listing(&history, &list, state.now());
    if !listing.expected.is_empty() {
        correct_history(&state, &cluster, listing).await;
    }
    Ok(list)
}

fn listing(history: &ClusterHistory, list: &BackupList, at: u64) -> StoreListing {
    let (stores, backups) = (list.stores.clone(), list.backups.clone());
    StoreListing { expected: history.expected_backups(), stores, backups, at }
}

/// Lists the store on the first node. Asks a second one if that fails or lacks the newest backup,
/// because a node that has lost its mount sees an empty store. One node alone proves no loss.
async fn best_list<F: Future<Output = Result<Arc<BackupList>, Problem>>>(
    history: &ClusterHistory,
    node_count: usize,
    read: impl Fn(usize) -> F,
) -> Result<Arc<BackupList>, Problem> {
    let last_backup = |list: &BackupList| history.last_backup_after(&listing(history, list, 0));
    let newest = history.missing_backup().or_else(|| history.last_backup.clone());
    let first = read(0).await;
    if node_count < 2 || first.as_ref().is_ok_and(|list| last_backup(list) >= newest) {
        return first;
    }
    match (first, read(1).await) {
        (Ok(first), Ok(second)) if last_backup(&second) > last_backup(&first) => Ok(second),
        (Ok(first), Ok(_)) => Ok(first),
        (_, second) => second,
    }
}

/// Only logs a failure, since an operator may need the list for a restore.
async fn correct_history(state: &State, cluster: &Cluster, listing: StoreListing) {
    let name = &cluster.name;
    if let Some(tag) = listing.unidentified().map(|backup| &backup.tag) {
        state.log(&format!("{name}: cannot check for deleted backups while {tag} is unreadable"));
    }
    match state.session.save_listing(cluster.identity(), listing).await {
        Ok(()) => state.live.reload_history(name, None),
        Err(error) => {
            state.log(&format!("{name}: cannot record the list of backups: {}", error.summary()));
        }
    }
}

async fn list_on(
    state: &Arc<State>,
    cluster: &Cluster,
    request: &TaskRequest,
    node: Option<&String>,
) -> Result<Arc<BackupList>, Problem> {
    let request = TaskRequest { host: Vec::from_iter(node.cloned()), ..request.clone() };
    let preview = dry_run(state, cluster, &request).await?;
    let checks = preview.checks.unwrap_or_default();
    if let Some(problem) = checks.problems.first() {
        let error = EngineError::not_started(format!("cannot list the backups: {}", problem.text));
        return Err(error.at(problem.nodes.join(", ")).into());
    }
    let mut backups = checks.backups.ok_or_else(|| {
        EngineError::not_started(format!("{} has reported no list of backups", request.command))
    })?;
    backups.sort_by_key(|backup| Reverse(backup.created_ms));
    Ok(Arc::new(BackupList { stores: JobStores::of(&preview.created), backups }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::{ListedBackup, ListedState};
    use quorate_journal::coverage::CompleteBackup;
    use quorate_ports::JobId;

    #[test]
    fn node_pause_grows_with_a_large_ring() {
        let seconds = [0, 3, 300, 600, 3000].map(|size| node_pause(size).as_secs());
        assert_eq!(seconds, [30, 30, 30, 60, 300]);
    }

    #[tokio::test]
    async fn second_node_must_confirm_a_lost_backup() {
        let (mut history, stores) = (ClusterHistory::default(), JobStores::parse("/mnt", true));
        history.add_backup(CompleteBackup { began_at: 5, job: JobId("a".into()) }, &stores);
        let backup =
            ListedBackup { created_ms: 5, state: ListedState::Complete, ..Default::default() };
        // Each node sees so many backups. A read of a node without a number fails the test.
        for (seen, listed) in [(&[1][..], 1), (&[0, 1], 1), (&[0, 0], 0)] {
            let read = |index: usize| {
                let backups = vec![backup.clone(); seen[index]];
                std::future::ready(Ok(Arc::new(BackupList { stores: stores.clone(), backups })))
            };
            let list = best_list(&history, 3, read).await.ok().unwrap();
            assert_eq!(list.backups.len(), listed, "{seen:?}");
        }
        let second_fails = |index: usize| {
            std::future::ready(match index {
                0 => Ok(Arc::new(BackupList { stores: stores.clone(), backups: Vec::new() })),
                _ => Err(EngineError::not_started("no answer").into()),
            })
        };
        assert!(best_list(&history, 3, second_fails).await.is_err());
    }
}
