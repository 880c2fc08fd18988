//! Reads the commands, clusters and jobs of a site. Nothing here reaches a node or prompts.
use super::servers::Site;
use crate::{
    args::DisplayArgs,
    command_catalog::{CommandCatalog, load_commands},
    remote::{
        api_client::{ApiClient, encoded},
        commands::fetch_commands,
        received::Received,
    },
    terminal_client::{Passwords, home, open_session},
};
use quorate_engine::{ClusterManager, EngineError, Session};
use quorate_journal::JobView;
use quorate_rest::{Cluster, Finding, Health, Machine, NodeHealth, Schedule, Task, Token};
use quorate_store::JobLock;
use quorate_views::JobSummary;
use std::{collections::BTreeMap, time::Duration};
use tokio::runtime::Handle;

/// The time that a server has to answer.
const TIME_LIMIT: Duration = Duration::from_secs(30);

/// The number of jobs that are offered, and that are searched for a cluster's keyspaces.
const MAX_JOBS: usize = 50;

/// A named cluster.
#[derive(Clone, Debug)]
pub(super) struct ClusterInfo {
    pub(super) name: String,
    /// Its labels, or the reason why they cannot be read.
    pub(super) labels: Result<BTreeMap<String, String>, EngineError>,
    /// Cassandra's name of it, if it was ever reached.
    pub(super) cassandra_name: Option<String>,
    /// Its nodes as they were last seen.
    pub(super) nodes: Vec<String>,
    pub(super) seeds: Vec<String>,
    pub(super) is_protected: bool,
}

impl ClusterInfo {
    /// Returns `true` if its labels mark it as a production cluster.
    pub(super) fn is_production(&self) -> Result<bool, EngineError> {
        self.labels.as_ref().map(quorate_spec::is_production).map_err(Clone::clone)
    }
}

/// A job, or a task of a server.
#[derive(Clone, Debug, Default)]
pub(super) struct JobInfo {
    pub(super) id: String,
    /// The named cluster; `None` if the job was started without one.
    pub(super) cluster: Option<String>,
    /// Cassandra's name of the cluster. Empty on a server.
    pub(super) cassandra_name: String,
    /// Its command and its state.
    pub(super) description: String,
}

/// The part of a cluster's coverage that names its tables.
#[derive(serde::Deserialize)]
struct CoveredTables {
    tables: Vec<TableName>,
}

#[derive(serde::Deserialize)]
struct TableName {
    keyspace: String,
    table: String,
}

/// Reads the name of a cluster, which the check for production depends on.
fn cluster_name(name: &str) -> Result<String, EngineError> {
    (!name.is_empty()).then(|| name.to_owned()).ok_or_else(|| unreadable("cluster"))
}

fn schedule_info(schedule: &Received<Schedule>) -> Result<[String; 3], EngineError> {
    Ok([schedule.name.clone(), cluster_name(&schedule.definition.cluster)?, schedule.line.clone()])
}

fn unreadable(what: &str) -> EngineError {
    EngineError::unreadable(format!("the server's answer has no {what}"))
        .hint("use the same version of quorate as the server")
}

fn task_info(task: &Received<Task>) -> Result<JobInfo, EngineError> {
    Ok(JobInfo {
        id: task.id.clone(),
        cluster: Some(cluster_name(&task.cluster)?),
        cassandra_name: String::new(),
        description: format!("{}, {}", task.line, task.listed_state()),
    })
}

fn job_info(session: &Session, summary: JobSummary) -> Result<JobInfo, EngineError> {
    let state = summary.listed_state(JobLock::is_held(&session.home, &summary.job)?);
    let description = format!("{}, {state}", summary.command_summary);
    let JobSummary { job, saved_cluster: cluster, cluster: cassandra_name, .. } = summary;
    Ok(JobInfo { id: job.0, cluster, cassandra_name, description })
}

fn session() -> Result<Session, EngineError> {
    open_session(DisplayArgs::default(), Passwords::default())
}

/// Returns the newest local jobs that can be read, newest first.
async fn newest_jobs(session: &Session) -> Result<Vec<JobSummary>, EngineError> {
    let newest = session.store.newest_jobs(None, MAX_JOBS).await?;
    let ids = Vec::from_iter(newest.into_iter().map(|position| position.job));
    Ok(session.job_statuses(&ids).await?.into_iter().flatten().map(|it| it.summary).collect())
}

/// The reads of one site. They block, so they must not run on a thread of the runtime.
pub(super) struct Lookup {
    /// `None` for this machine.
    client: Option<ApiClient>,
    runtime: Handle,
}

impl Lookup {
    pub(super) fn new(site: &Site, runtime: &Handle) -> Result<Self, EngineError> {
        let client = site.server.as_ref().map(|server| server.client()).transpose()?;
        let client = client.map(|client| client.with_time_limit(TIME_LIMIT));
        Ok(Self { client, runtime: runtime.clone() })
    }

    /// Checks that the server answers in time and accepts the token. Returns the token's owner and
    /// role; `None` for this machine.
    pub(super) fn probe(&self, limit: Duration) -> Result<Option<String>, EngineError> {
        let Some(client) = &self.client else { return Ok(None) };
        let me = client.clone().with_time_limit(limit).get::<Token>("/me")?;
        let role = me.groups.first().map_or(&me.role, |strongest| &strongest.role);
        Ok(Some(format!("{} ({role})", me.name)))
    }

    pub(super) fn commands(&self) -> Result<CommandCatalog, EngineError> {
        self.client.as_ref().map_or_else(|| load_commands(&[]), fetch_commands)
    }

    pub(super) fn clusters(&self) -> Result<Vec<ClusterInfo>, EngineError> {
        let Some(client) = &self.client else { return local_clusters() };
        let read = |cluster: &Received<Cluster>| {
            Ok(ClusterInfo {
                name: cluster_name(&cluster.name)?,
                labels: cluster.labels.clone().ok_or_else(|| unreadable("labels")),
                cassandra_name: cluster.cluster_name.clone(),
                nodes: cluster.nodes.iter().map(|node| node.address.clone()).collect(),
                seeds: Vec::new(),
                is_protected: cluster.settings[quorate_spec::PROTECT_SETTING] == true,
            })
        };
        client.list("/clusters")?.iter().map(read).collect()
    }

    /// Finds a job by its id, a prefix of it, or `last`.
    pub(super) fn job(&self, name: &str) -> Result<JobInfo, EngineError> {
        match &self.client {
            Some(client) => task_info(&client.get(&format!("/tasks/{}", encoded(name)))?),
            None => self.runtime.block_on(async {
                let session = session()?;
                let job = session.store.find(name).await?;
                job_info(&session, session.job_status(&job).await?.summary)
            }),
        }
    }

    /// Returns the newest jobs, newest first.
    pub(super) fn jobs(&self) -> Result<Vec<JobInfo>, EngineError> {
        match &self.client {
            Some(client) => {
                let (tasks, _) = client.page(&format!("/tasks?limit={MAX_JOBS}"))?;
                tasks.iter().map(task_info).collect()
            }
            None => self.runtime.block_on(async {
                let session = session()?;
                let summaries = newest_jobs(&session).await?;
                summaries.into_iter().map(|summary| job_info(&session, summary)).collect()
            }),
        }
    }

    /// Returns the name, the cluster and the command of each schedule.
    pub(super) fn schedules(&self) -> Result<Vec<[String; 3]>, EngineError> {
        let Some(client) = &self.client else { return Ok(Vec::new()) };
        client.list("/schedules")?.iter().map(schedule_info).collect()
    }

    /// Returns the same for one schedule, even if it is a member that the list leaves out.
    pub(super) fn schedule(&self, name: &str) -> Result<Option<[String; 3]>, EngineError> {
        let Some(client) = &self.client else { return Ok(None) };
        match client.get(&format!("/schedules/{}", encoded(name))) {
            Err(failure) if failure.code.as_deref() == Some("unknown-schedule") => Ok(None),
            answer => schedule_info(&answer?).map(Some),
        }
    }

    /// Returns the id and the fault of each finding that has not ended.
    pub(super) fn findings(&self) -> Result<Vec<(String, String)>, EngineError> {
        let Some(client) = &self.client else { return Ok(Vec::new()) };
        let describe = |finding: &Received<Finding>| {
            (finding.id.clone(), format!("{}: {}", finding.cluster, finding.summary))
        };
        let findings = client.list("/findings?state=open&state=declined&state=acting")?;
        Ok(findings.iter().map(describe).collect())
    }

    /// Returns the cluster of a finding, and its fault with its command.
    pub(super) fn finding(&self, id: &str) -> Result<Option<(String, String)>, EngineError> {
        let Some(client) = &self.client else { return Ok(None) };
        let finding = client.get::<Finding>(&format!("/findings/{}", encoded(id)))?;
        let line = finding.line.as_deref().unwrap_or("no command");
        let description = format!("{}: {line}", finding.summary);
        Ok(Some((cluster_name(&finding.cluster)?, description)))
    }

    /// Returns the id, the cluster and the address of each machine that has checked in.
    pub(super) fn machines(&self) -> Result<Vec<(String, String)>, EngineError> {
        let Some(client) = &self.client else { return Ok(Vec::new()) };
        let describe = |machine: &Received<Machine>| {
            (machine.id.clone(), format!("{}: {}", machine.cluster, machine.address))
        };
        Ok(client.list("/check-ins")?.iter().map(describe).collect())
    }

    /// Returns the address of each node of a cluster, with what else is known about it.
    pub(super) fn nodes(&self, cluster: &str) -> Result<Vec<(String, String)>, EngineError> {
        let Some(client) = &self.client else {
            let ring = ClusterManager::new(&home()?).get(cluster)?.ring;
            let nodes = ring.into_iter().flat_map(|ring| ring.nodes);
            return Ok(nodes.map(|it| (it.address, format!("host id {}", it.host_id))).collect());
        };
        let describe = |node: &NodeHealth| {
            let known = [&node.data_center, &node.rack, &node.state].map(Option::as_deref);
            (node.address.clone(), Vec::from_iter(known.into_iter().flatten()).join(", "))
        };
        Ok(health(client, cluster)?.nodes.iter().map(describe).collect())
    }

    /// Returns a cluster's keyspaces. On this machine they are those that its newest job saw.
    pub(super) fn keyspaces(&self, cluster: &str) -> Result<Vec<String>, EngineError> {
        if let Some(client) = &self.client {
            return Ok(health(client, cluster)?.into_object().keyspaces);
        }
        let keyspaces = self.newest_topology(cluster)?.into_iter().flat_map(|ring| ring.keyspaces);
        Ok(keyspaces.map(|keyspace| keyspace.name.as_str().to_owned()).collect())
    }

    /// Returns a cluster's replicated tables, as the server or `repairs status` last read them.
    pub(super) fn tables(&self, cluster: &str) -> Result<Vec<String>, EngineError> {
        let mut names = Vec::new();
        if let Some(client) = &self.client {
            let path = format!("/clusters/{}/coverage", encoded(cluster));
            let rows = client.get::<CoveredTables>(&path)?.into_object().tables;
            names.extend(rows.iter().map(|row| format!("{}.{}", row.keyspace, row.table)));
        } else if let Some(ring) = self.newest_topology(cluster)? {
            let history =
                self.runtime.block_on(async { session()?.history(ring.identity()).await })?;
            let rows = history.iter().flat_map(|history| history.table_statuses(&[], 0));
            names.extend(rows.map(|row| format!("{}.{}", row.keyspace, row.table)));
        }
        // Without CQL, one row stands for all tables of a keyspace.
        names.retain(|name| !name.ends_with('*'));
        names.sort();
        Ok(names)
    }

    /// Returns the data center and the rack of each node, from the same sources as the keyspaces.
    pub(super) fn racks(&self, cluster: &str) -> Result<Vec<(String, String)>, EngineError> {
        if let Some(client) = &self.client {
            let nodes = health(client, cluster)?.into_object().nodes.into_iter();
            return Ok(nodes.filter_map(|node| node.data_center.zip(node.rack)).collect());
        }
        let nodes = self.newest_topology(cluster)?.into_iter().flat_map(|ring| ring.nodes);
        Ok(nodes.map(|node| (node.data_center.to_string(), node.rack.to_string())).collect())
    }

    fn newest_topology(
        &self,
        cluster: &str,
    ) -> Result<Option<quorate_ring::Topology>, EngineError> {
        self.runtime.block_on(async {
            let session = session()?;
            let jobs = newest_jobs(&session).await?;
            let found = jobs.iter().find(|it| it.saved_cluster.as_deref() == Some(cluster));
            let Some(summary) = found else { return Ok(None) };
            let view = JobView::fold(&session.store.read_from(&summary.job, 0, 1).await?)?;
            Ok(Some(view.definition.topology.clone()))
        })
    }
}

fn health(client: &ApiClient, cluster: &str) -> Result<Received<Health>, EngineError> {
    Ok(client.get(&format!("/clusters/{}/health", encoded(cluster)))?)
}

fn local_clusters() -> Result<Vec<ClusterInfo>, EngineError> {
    let manager = ClusterManager::new(&home()?);
    let read = |name: String| {
        let saved = manager.get(&name);
        let ring = saved.as_ref().ok().and_then(|it| it.ring.as_ref());
        let seeds = saved.as_ref().ok().and_then(|it| it.spec.settings.get("seed-host"));
        ClusterInfo {
            name,
            cassandra_name: ring.map(|ring| ring.cluster_name.clone()),
            nodes: ring.iter().flat_map(|it| &it.nodes).map(|it| it.address.clone()).collect(),
            seeds: seeds.map(|seeds| seeds.texts()).unwrap_or_default(),
            is_protected: saved.as_ref().is_ok_and(|saved| saved.spec.is_protected()),
            labels: saved.map(|it| it.spec.labels),
        }
    };
    Ok(manager.names()?.into_iter().map(read).collect())
}
