//! Finds the production clusters that a change reaches.
use super::{
    effect::Subject,
    lookup::{ClusterInfo, JobInfo, Lookup},
};
use crate::remote::requests::ClusterTarget;
use quorate_engine::EngineError;
use std::{collections::BTreeSet, net::IpAddr};

/// The part of a change that needs a confirmation.
#[derive(Debug, Default)]
pub(super) struct ProductionChange {
    /// The production clusters; none if the change needs no confirmation.
    pub(super) clusters: BTreeSet<String>,
    /// All protected clusters of the site. An older server has none, and refuses `--confirm`.
    pub(super) protected: BTreeSet<String>,
    /// Lines that describe the job or the schedule which the change names.
    pub(super) details: Vec<String>,
    /// The id of the job that the change names.
    pub(super) job: Option<String>,
}

/// Returns `true` if a subject may mean this cluster. `job` is the job that the subject names.
fn may_mean(
    subject: &Subject,
    job: Option<&JobInfo>,
    cluster: &ClusterInfo,
) -> Result<bool, EngineError> {
    let is_unreadable = cluster.labels.is_err();
    Ok(match (subject, job) {
        (_, Some(JobInfo { cluster: Some(name), .. })) => *name == cluster.name,
        (_, Some(job)) => {
            is_unreadable || cluster.cassandra_name.as_ref() == Some(&job.cassandra_name)
        }
        (Subject::Cluster(text), _) => match (ClusterTarget::parse(text)?, &cluster.labels) {
            (ClusterTarget::Named(name), _) => name == cluster.name,
            (ClusterTarget::Labelled(wanted), Ok(labels)) => {
                wanted.iter().all(|(key, value)| labels.get(key) == Some(value))
            }
            (ClusterTarget::Labelled(_), Err(_)) => true,
        },
        (Subject::Hosts(hosts), _) => hosts.iter().any(|host| {
            is_unreadable || cluster.nodes.contains(host) || cluster.seeds.contains(host)
        }),
        (Subject::AllClusters, _) => true,
        (Subject::HostFile | Subject::Job(_) | Subject::Schedule(_) | Subject::Finding(_), _) => {
            true
        }
    })
}

/// Returns `true` for a host that is neither an address nor saved, and so cannot be compared.
fn is_unknown_name(host: &String, clusters: &[ClusterInfo]) -> bool {
    let is_saved = |it: &ClusterInfo| it.nodes.contains(host) || it.seeds.contains(host);
    host.parse::<IpAddr>().is_err() && !clusters.iter().any(is_saved)
}

impl ProductionChange {
    /// Reads the current labels of the subjects' clusters.
    ///
    /// # Errors
    /// The labels of a cluster that may be meant cannot be read.
    pub(super) fn find(lookup: &Lookup, subjects: Vec<Subject>) -> Result<Self, EngineError> {
        let mut change = Self::default();
        if subjects.is_empty() {
            return Ok(change);
        }
        let clusters = lookup.clusters().map_err(refusal)?;
        let protected = clusters.iter().filter(|cluster| cluster.is_protected);
        change.protected.extend(protected.map(|cluster| cluster.name.clone()));
        for mut subject in subjects {
            let mut job = None;
            match &subject {
                Subject::Job(name) => {
                    let found = job.insert(lookup.job(name)?);
                    change.details.push(format!("job {}: {}", found.id, found.description));
                    change.job = Some(found.id.clone());
                }
                Subject::Schedule(name) => {
                    let Some([name, cluster, line]) = lookup.schedule(name)? else { continue };
                    change.details.push(format!("schedule {name}: {line}"));
                    subject = Subject::Cluster(cluster);
                }
                Subject::Finding(id) => {
                    let Some((cluster, description)) = lookup.finding(id)? else { continue };
                    change.details.push(format!("finding {id}: {description}"));
                    subject = Subject::Cluster(cluster);
                }
                Subject::HostFile => {
                    let text = "the hosts come from a file; use -c NAME to name their cluster";
                    change.details.push(text.into());
                }
                Subject::Hosts(hosts)
                    if hosts.iter().any(|host| is_unknown_name(host, &clusters)) =>
                {
                    let text = "a host name may belong to any cluster; use -c NAME to name it";
                    change.details.push(text.into());
                    subject = Subject::HostFile;
                }
                Subject::Cluster(_) | Subject::Hosts(_) | Subject::AllClusters => {}
            }
            for cluster in &clusters {
                if may_mean(&subject, job.as_ref(), cluster)?
                    && cluster.is_production().map_err(refusal)?
                {
                    change.clusters.insert(cluster.name.clone());
                }
            }
        }
        Ok(change)
    }
}

fn refusal(cause: EngineError) -> EngineError {
    EngineError::not_started("cannot check whether this changes a production cluster")
        .causes([cause.message])
        .at(cause.at)
        .hints(cause.hints)
}
