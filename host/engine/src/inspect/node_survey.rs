//! Reads nodes for `node show` and `node log`. It needs neither a job nor a running Cassandra.
pub(crate) mod machine;
#[cfg(test)]
mod machine_tests;

use crate::{
    ClusterSurvey, EngineError,
    installation::RemoteShell,
    maintenance::{down_nodes, read_marks},
    node_condition::{ConditionReader, read_node_locks},
    preflight::lease_check::shared_directory,
};
use machine::{LogRequest, MachineReader};
use quorate_ports::{
    Cluster, ClusterErrorKind, ConditionRequest, Gauge, LoginTransport, NodeConditions as _,
    NodeHost, TransportError,
};
use quorate_ring::Topology;
use quorate_runner::Discovery;
use quorate_schedule::{GuardedStep, NodeCheck, NodeCondition, NodeIntent, Objection};
use quorate_spec::shell_quote;
use quorate_views::{NodeAnswer, NodeLog, NodeReading, NodeReport, objection_text};
use std::{collections::BTreeMap, sync::Arc};
use tokio::task::JoinSet;

/// The number of nodes that are read, and connected to, at a time.
const MAX_PARALLEL_READS: usize = 128;

impl ClusterSurvey {
    /// Reads the selected nodes, and returns one report for each cluster. `now` is milliseconds
    /// since 1970.
    ///
    /// # Errors
    /// A named node is unknown, or the host map cannot be applied.
    pub async fn node_reports(&self, now: u64) -> Result<Vec<NodeReport>, EngineError> {
        let (flags, saved_name) = (self.hint_flags.clone(), self.saved_name().map(String::from));
        let empty = NodeReport { flags, saved_name, at: now, ..NodeReport::default() };
        let mut reports = Vec::new();
        if let Some(ring) = &self.dead_ring {
            let nodes = ring.hosts.iter().map(|host| (host.clone(), NodeReading::default()));
            let nodes = Vec::from_iter(nodes);
            let note = format!("the ring and the maintenance marks are unknown: {}", ring.why);
            let (nodes, cluster) = (self.read_nodes(nodes, None, now).await, ring.cluster.clone());
            reports.push(NodeReport { cluster, nodes, notes: vec![note], ..empty.clone() });
        }
        for index in 0..self.clusters.len() {
            let Discovery { topology, seed, .. } = &self.clusters[index].discovered;
            let (hosts, selected) = self.selected_nodes(index).await?;
            let (loads, marks) = tokio::join!(
                self.cluster.loads(seed),
                read_marks(&self.logins, self.lease_dir.as_deref(), topology, &hosts)
            );
            let mut notes = Vec::new();
            notes.extend(loads.as_ref().err().map(|why| format!("the loads are unknown: {why}")));
            notes.extend(marks.as_ref().err().map(ToString::to_string));
            let (loads, mut marks) =
                (BTreeMap::from_iter(loads.unwrap_or_default()), marks.unwrap_or_default());
            let nodes = Vec::from_iter(selected.into_iter().map(|id| {
                let reading = NodeReading {
                    member: Some(topology.node(id).clone()),
                    load_bytes: loads.get(&topology.node(id).address).copied(),
                    condition: NodeCondition {
                        mark: marks.remove(&id),
                        ..NodeCondition::default()
                    },
                    ..NodeReading::default()
                };
                (hosts[id.index()].clone(), reading)
            }));
            let mut nodes = self.read_nodes(nodes, Some(topology), now).await;
            self.judge_downtimes(&mut nodes, (topology, &hosts), now).await;
            let cluster = Some(topology.cluster.to_string());
            reports.push(NodeReport { cluster, nodes, notes, ..empty.clone() });
        }
        Ok(reports)
    }

    /// Finds the nodes that no job would start, or take out of maintenance, after their downtime.
    async fn judge_downtimes(
        &self,
        nodes: &mut [NodeReading],
        (topology, hosts): (&Topology, &[NodeHost]),
        now: u64,
    ) {
        if nodes.iter().all(|node| node.is_seen_up() && node.condition.mark.is_none()) {
            return;
        }
        let reader = ConditionReader::new(&self.logins, &self.cluster, None);
        let gc_grace = reader.gc_grace(topology, hosts, &down_nodes(topology)).await;
        for node in nodes {
            let step = if node.is_seen_up() { GuardedStep::Unmark } else { GuardedStep::Start };
            let (condition, intent) = (&node.condition, NodeIntent::default());
            let check =
                NodeCheck { condition, intent, own_stop: None, gc_grace: Some(&gc_grace), now };
            let mut found = check.findings(step).into_iter().map(|finding| finding.objection);
            if let Some(objection) = found.find(|it| matches!(it, Objection::DownTooLong(..))) {
                node.notes.push(format!("it {}", objection_text(&objection, now)));
                node.was_down_too_long = true;
            }
        }
    }

    async fn read_nodes(
        &self,
        nodes: Vec<(NodeHost, NodeReading)>,
        topology: Option<&Topology>,
        now: u64,
    ) -> Vec<NodeReading> {
        let reader = Arc::new(NodeReader {
            logins: self.logins.clone(),
            // A CQL port that does not answer must not delay or spoil these queries.
            cluster: self.cql.as_ref().map_or(self.cluster.clone(), |cql| cql.fallback()),
            conf_dir: self.conf_dir.clone().unwrap_or_default(),
            conditions: ConditionReader::new(&self.logins, &self.cluster, self.conf_dir.as_deref()),
            topology: topology.cloned(),
            lease_dir: self.lease_dir.clone(),
            now,
            is_detailed: nodes.len() == 1,
        });
        let names = Vec::from_iter(nodes.iter().map(|(host, _)| host.host.clone()));
        self.logins.unlock_keys(&names).await;
        let read = |(host, mut node): (NodeHost, NodeReading)| {
            let reader = reader.clone();
            async move {
                node.name = shell_quote(&host.key.0);
                reader.read(&host, &mut node).await;
                reader.logins.release_connection(&host);
                node
            }
        };
        in_parallel(nodes.into_iter().map(read).collect()).await
    }

    /// Reads the logs of the selected nodes. One that cannot be read has a `problem`.
    ///
    /// # Errors
    /// A named node is unknown.
    pub async fn node_logs(&self, request: &LogRequest) -> Result<Vec<NodeLog>, EngineError> {
        let mut all = self.dead_ring.as_ref().map(|ring| ring.hosts.clone()).unwrap_or_default();
        for index in 0..self.clusters.len() {
            let (hosts, selected) = self.selected_nodes(index).await?;
            all.extend(selected.iter().map(|id| hosts[id.index()].clone()));
        }
        self.logins.unlock_keys(&Vec::from_iter(all.iter().map(|host| host.host.clone()))).await;
        let count = all.len();
        let read = |host: NodeHost| {
            let (logins, request) = (self.logins.clone(), request.clone());
            let conf_dir = self.conf_dir.clone().unwrap_or_default();
            async move {
                let log = read_log(RemoteShell(&*logins, &host), &conf_dir, &request, count).await;
                // `--follow` needs its connection again.
                if count > 1 {
                    logins.release_connection(&host);
                }
                NodeLog { format: 1, node: host.key.0.clone(), ..log }
            }
        };
        let mut logs = in_parallel(all.into_iter().map(read).collect()).await;
        if let Some(ring) = self.dead_ring.as_ref().filter(|ring| ring.may_lack_nodes) {
            let problem =
                Some(format!("the ring is unknown, so nodes may be missing: {}", ring.why));
            logs.push(NodeLog {
                format: 1,
                node: "other nodes".into(),
                problem,
                ..NodeLog::default()
            });
        }
        Ok(logs)
    }

    /// Reads the log of the one selected node.
    ///
    /// # Errors
    /// The node is unknown, or its name fits several.
    pub async fn node_log(&self, request: &LogRequest) -> Result<NodeLog, EngineError> {
        let only = <[NodeLog; 1]>::try_from(self.node_logs(request).await?);
        only.map(|[log]| log).map_err(|_| EngineError::usage("choose exactly one node"))
    }
}

async fn read_log(
    shell: RemoteShell<'_>,
    conf_dir: &str,
    request: &LogRequest,
    node_count: usize,
) -> NodeLog {
    let log = match MachineReader::open(shell, conf_dir).await {
        Ok(machine) => machine.log(request, node_count).await,
        Err(error) if error.kind.is_no_answer() => {
            Err(format!("its machine does not answer: {}", error.message))
        }
        Err(error) => Err(error.message),
    };
    log.unwrap_or_else(|why| NodeLog { problem: Some(why), ..NodeLog::default() })
}

/// Runs a limited number of reads at a time, and returns their results in order.
async fn in_parallel<T: Send + 'static>(
    reads: Vec<impl Future<Output = T> + Send + 'static>,
) -> Vec<T> {
    let (mut done, mut running) = (BTreeMap::new(), JoinSet::new());
    for (place, read) in reads.into_iter().enumerate() {
        if running.len() == MAX_PARALLEL_READS {
            match running.join_next().await {
                Some(Err(panic)) => std::panic::resume_unwind(panic.into_panic()),
                read => done.extend(read.and_then(Result::ok)),
            }
        }
        running.spawn(async move { (place, read.await) });
    }
    done.extend(running.join_all().await);
    done.into_values().collect()
}

struct NodeReader {
    logins: Arc<dyn LoginTransport>,
    cluster: Arc<dyn Cluster>,
    conf_dir: String,
    conditions: ConditionReader,
    topology: Option<Topology>,
    lease_dir: Option<String>,
    now: u64,
    /// Also ask a Cassandra that the ring shows as up, and read its activity.
    is_detailed: bool,
}

impl NodeReader {
    async fn add_condition(
        &self,
        host: &NodeHost,
        node: &mut NodeReading,
        with_history: bool,
    ) -> Result<(), TransportError> {
        let ring = self.topology.as_ref().zip(node.member.as_ref());
        let member = ring.and_then(|(ring, member)| Some((ring, ring.by_address(member.address)?)));
        let request =
            ConditionRequest { host, member, with_history, with_obstacles: true, own_stop: None };
        let condition = self.conditions.read(request).await?;
        node.condition = NodeCondition { mark: node.condition.mark.take(), ..condition };
        node.lost_directories = node.condition.lost_directories(None, self.now);
        if let Some(member) = member {
            let directory = shared_directory(member.0, self.lease_dir.as_deref());
            let locks = read_node_locks(&*self.logins, &directory, member, host).await?;
            node.condition.locked_by = locks.into_iter().map(|lock| lock.holder).collect();
        }
        Ok(())
    }

    async fn read(&self, host: &NodeHost, node: &mut NodeReading) {
        let shell = RemoteShell(&*self.logins, host);
        let machine = match MachineReader::open(shell, &self.conf_dir).await {
            Ok(machine) => machine,
            Err(error) => {
                node.answer = match error.kind.is_no_answer() {
                    true => NodeAnswer::Unreachable(error.message),
                    false => NodeAnswer::NoLogin(error.message),
                };
                return;
            }
        };
        let stored = machine.add_storage(node).await;
        node.notes.extend(stored.err());
        let is_seen_up = node.member.as_ref().is_some_and(|member| member.status.is_up_normal());
        let is_away = !is_seen_up || node.condition.mark.is_some();
        if is_away || self.is_detailed {
            let read = self.add_condition(host, node, is_away).await;
            node.notes
                .extend(read.err().map(|why| format!("its condition is unknown: {}", why.message)));
        }
        if is_seen_up && !self.is_detailed {
            return;
        }
        let sample = machine.sample().await;
        node.notes.extend(sample.as_ref().err().cloned());
        let sample = sample.unwrap_or_default();
        // A wrong JMX port refuses connections too.
        let shows_life = is_seen_up || !sample.pids.is_empty();
        node.answer = match self.cluster.own_state(host).await {
            Ok(own) if own.serving => NodeAnswer::Serving,
            Ok(_) => NodeAnswer::NoClients,
            Err(error) if error.kind == ClusterErrorKind::Starting => NodeAnswer::Starting,
            // A broken configuration can break nodetool too.
            Err(_) if sample.is_absent => NodeAnswer::Stopped,
            Err(error) if error.kind == ClusterErrorKind::Stopped && !shows_life => {
                NodeAnswer::Stopped
            }
            Err(error) => NodeAnswer::Silent(error.waiting_text()),
        };
        if sample.is_pending && node.answer == NodeAnswer::Stopped {
            node.notes.push("systemd is about to start Cassandra again".into());
        }
        let why =
            node.condition.why_data_is_unknown().filter(|_| node.answer == NodeAnswer::Stopped);
        node.notes.extend(why.map(|why| format!("cannot check that it has its data: {why}")));
        if !is_seen_up || node.answer != NodeAnswer::Serving {
            match machine.traces(&sample).await {
                Ok(traces) => node.traces = traces,
                Err(why) => node.notes.push(why),
            }
        }
        if self.is_detailed && [NodeAnswer::Serving, NodeAnswer::NoClients].contains(&node.answer) {
            let compactions = self.cluster.measure(host, Gauge::Compactions).await;
            if compactions.is_ok() {
                match self.cluster.running_compactions(host).await {
                    Ok(running) => node.running_compactions = running,
                    Err(error) => node.notes.push(error.waiting_text()),
                }
            }
            let streams = self.cluster.net_stats(host).await;
            let errors = compactions.as_ref().err().into_iter().chain(streams.as_ref().err());
            node.notes.extend(errors.map(|error| error.waiting_text()));
            (node.compactions, node.streams) = (compactions.ok(), streams.ok());
            match self.cluster.jvm_stats(host).await {
                Ok(jvm) => node.jvm = jvm,
                Err(error) => node.notes.push(error.waiting_text()),
            }
        }
    }
}
