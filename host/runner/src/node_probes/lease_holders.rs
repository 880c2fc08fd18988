//! Reads which jobs hold a cluster's lease, before a job starts. Acquires nothing.
use super::mark_store::newest_entries;
use quorate_ports::{
    LeaseIdentity, LeaseSurvey, Leases, MarkEntry, NodeHost, Nonce, PreemptedHolder, SharedDir,
    TransportError,
};
use quorate_schedule::{required_votes, votes_to_prove_free};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::{task::JoinSet, time::timeout};

/// A node that has not answered within this time is ignored.
const QUERY_TIMEOUT: Duration = Duration::from_secs(15);

/// How long to wait for the next answer once the lease is known to be free.
const WAIT_WHEN_FREE: Duration = Duration::from_secs(3);

type SurveyResult = Result<LeaseSurvey, TransportError>;

fn spawn_queries(
    leases: Arc<dyn Leases>,
    nodes: Vec<NodeHost>,
    shared_dir: SharedDir,
) -> JoinSet<Option<SurveyResult>> {
    let mut queries = JoinSet::new();
    for node in nodes {
        let (leases, shared_dir) = (leases.clone(), shared_dir.clone());
        queries.spawn(async move {
            timeout(QUERY_TIMEOUT, leases.survey(&node, &shared_dir)).await.ok()
        });
    }
    queries
}

/// What the lease nodes know of other jobs.
pub struct OtherHolders {
    /// The other jobs that hold the lease or recently held it.
    pub jobs: Vec<LeaseIdentity>,
    /// None of them holds the lease, but their entries may keep this job from getting it.
    pub is_free: bool,
    /// The holders that this job preempted earlier.
    pub preempted: Vec<PreemptedHolder>,
    /// The host ids whose present mark is only in another `--lease-dir`, each with that directory.
    pub marked_elsewhere: BTreeMap<String, String>,
    /// The reasons why jobs with different directories may not see each other.
    pub warnings: BTreeSet<String>,
}

/// Asks the lease nodes for other jobs. Stops waiting for slow nodes once enough nodes would grant
/// the lease, or soon after it is certain that no other job holds it.
pub async fn other_lease_holders(
    leases: Arc<dyn Leases>,
    nodes: Vec<NodeHost>,
    shared_dir: SharedDir,
    own_nonce: Nonce,
) -> OtherHolders {
    let (to_prove_free, to_grant) = (votes_to_prove_free(nodes.len()), required_votes(nodes.len()));
    let (mut clear, mut found) = (0, Vec::new());
    let (mut marks, mut warnings) = (Vec::new(), BTreeSet::new());
    let mut queries = spawn_queries(leases, nodes, shared_dir);
    loop {
        let patience = if clear >= to_prove_free { WAIT_WHEN_FREE } else { QUERY_TIMEOUT };
        let Ok(Some(response)) = timeout(patience, queries.join_next()).await else { break };
        let Ok(Some(Ok(survey))) = response else { continue };
        marks.extend(survey.marks);
        warnings.extend(survey.warnings);
        let holders = survey.holders;
        clear += usize::from(not_preempted(&holders).all(|identity| identity.nonce == own_nonce));
        found.extend(holders);
        if clear >= to_grant {
            found.retain(|identity| identity.nonce == own_nonce);
            break;
        }
    }
    let of_own = found.iter().filter(|identity| identity.nonce == own_nonce);
    let preempted = of_own.filter_map(|identity| identity.preempted).collect();
    let mut jobs = latest_run_per_job(&found);
    jobs.retain(|identity| identity.nonce != own_nonce);
    let marked_elsewhere = marked_elsewhere(&marks);
    OtherHolders { jobs, is_free: clear >= to_prove_free, preempted, marked_elsewhere, warnings }
}

fn marked_elsewhere(marks: &[(Option<String>, MarkEntry)]) -> BTreeMap<String, String> {
    let newest = newest_entries(marks.iter().map(|(_, entry)| entry.clone()).collect());
    let other_directory = |entry: MarkEntry| {
        let directories = marks.iter().filter(|(_, stored)| *stored == entry).map(|(dir, _)| dir);
        // `None` sorts first, so a copy in the job's own directory decides.
        let directory = directories.min()?.clone()?;
        Some((entry.host_id, directory))
    };
    newest.into_values().filter(|entry| entry.mark.is_some()).filter_map(other_directory).collect()
}

/// Returns the holders that nobody has preempted. The entry of a preempted job may remain for a
/// while.
fn not_preempted(identities: &[LeaseIdentity]) -> impl Iterator<Item = &LeaseIdentity> {
    let is_preempted = |identity: &LeaseIdentity| {
        let mut preempted = identities.iter().filter_map(|preemptor| preemptor.preempted);
        preempted.any(|preempted| preempted.matches(identity))
    };
    identities.iter().filter(move |identity| !is_preempted(identity))
}

/// Returns each job once, as its latest run, however many entries the nodes have for it.
fn latest_run_per_job(found: &[LeaseIdentity]) -> Vec<LeaseIdentity> {
    let mut all: Vec<LeaseIdentity> = Vec::new();
    for identity in not_preempted(found) {
        match all.iter_mut().find(|known| known.nonce == identity.nonce) {
            Some(known) if known.run < identity.run => known.clone_from(identity),
            // The job only reserves the lease if all its entries say so.
            Some(known) if known.run == identity.run => {
                match (&mut known.reservation, &identity.reservation) {
                    (Some(all), Some(one)) => all.incomplete_nodes.extend(&one.incomplete_nodes),
                    (all, _) => *all = None,
                }
            }
            Some(_) => {}
            None => all.push(identity.clone()),
        }
    }
    all
}

/// Returns the jobs that hold a lease on any of these nodes, and the errors of the nodes that
/// cannot grant one.
pub async fn lease_holders(
    leases: Arc<dyn Leases>,
    nodes: Vec<NodeHost>,
    shared_dir: SharedDir,
) -> (Vec<LeaseIdentity>, Vec<TransportError>) {
    let (mut found, mut faults) = (Vec::new(), Vec::new());
    let mut queries = spawn_queries(leases, nodes, shared_dir);
    while let Some(response) = queries.join_next().await {
        match response {
            Ok(Some(Ok(survey))) => found.extend(survey.holders),
            Ok(Some(Err(error))) => faults.push(error),
            Ok(None) | Err(_) => {}
        }
    }
    (latest_run_per_job(&found), faults)
}
