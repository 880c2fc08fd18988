//! The refusal of jobs that could start a node after `gc_grace_seconds`.
use super::{
    PreflightContext,
    measure_downtime::{Downtime, DowntimeVerdict, GcGrace},
};
use crate::{EngineError, installation::RemoteShell};
use quorate_journal::{ExecutionSite, JobDefinition};
use quorate_ports::CqlNode;
use quorate_ring::NodeId;
use quorate_schedule::pick_observers;
use std::collections::BTreeSet;
use tokio::task::JoinSet;

/// The number of live nodes that are queried for `gc_grace_seconds` before the default is assumed.
const MAX_WITNESSES: usize = 3;

impl PreflightContext<'_> {
    /// Checks how long those of `nodes` that are down have been down. Returns warnings.
    ///
    /// # Errors
    /// A node has been down longer than `gc_grace_seconds`, and `allowed` is false.
    pub(crate) async fn check_downtime(
        &self,
        created: &JobDefinition,
        nodes: &BTreeSet<NodeId>,
        allowed: bool,
    ) -> Result<Vec<String>, EngineError> {
        if created.policy.leaves_down {
            // The job starts no node.
            return Ok(Vec::new());
        }
        let mut first_refused = None;
        let logs_in =
            !matches!(created.execution_site, ExecutionSite::Local { nodetool: true, .. });
        let (mut warnings, mut refused) = (Vec::new(), Vec::new());
        for (key, verdict) in self.verdicts(nodes, logs_in).await {
            match verdict {
                DowntimeVerdict::Harmless => {}
                DowntimeVerdict::Warn(text) => {
                    let text = text.replace("--node NODE", &format!("--node {key}"));
                    warnings.push(format!("{key}: {text}"));
                }
                DowntimeVerdict::TooLong(text) if allowed => warnings.push(format!(
                    "{key}: {text}. --allow-long-down lets Cassandra start there: deleted rows \
                     may come back, and the node needs a repair (`quorate repair --node {key}`)"
                )),
                DowntimeVerdict::TooLong(text) => {
                    refused.push(format!("{key}: {text}"));
                    first_refused.get_or_insert(key);
                }
            }
        }
        let Some(key) = first_refused else { return Ok(warnings) };
        let what = "the job could start Cassandra on a node that would bring deleted rows back";
        Err(EngineError::not_started(what)
            .causes(refused)
            .hint(format!("replace the node: `quorate replace --node {key}`"))
            .hints((created.targets.len() > 1).then_some(
                "to skip it, add --ignore-down-nodes to a new job, or run `quorate skip JOB \
                 NODE` before `continue`",
            ))
            .hint("to start Cassandra there anyway, add --allow-long-down"))
    }

    /// Describes the downtime of those of `nodes` that are down, for `doctor`.
    pub(crate) async fn downtime_notes(&self, nodes: &BTreeSet<NodeId>) -> Vec<String> {
        let note = |(key, verdict)| match verdict {
            DowntimeVerdict::Harmless => None,
            DowntimeVerdict::Warn(text) => Some(format!("{key}: {text}")),
            DowntimeVerdict::TooLong(text) => Some(format!(
                "{key}: {text}. Replace the node. No job starts Cassandra there without \
                 --allow-long-down"
            )),
        };
        self.verdicts(nodes, true).await.into_iter().filter_map(note).collect()
    }

    pub(super) async fn verdicts(
        &self,
        nodes: &BTreeSet<NodeId>,
        logs_in: bool,
    ) -> Vec<(String, DowntimeVerdict)> {
        let down = self.down();
        let mut reads = JoinSet::new();
        for node in nodes.intersection(&down).copied() {
            let (transport, host) = (self.logins.clone(), self.hosts[node.index()].clone());
            let conf_dir = self.conf_dir.clone().unwrap_or_default();
            reads.spawn(async move {
                let downtime = match logs_in {
                    true => Downtime::read(&RemoteShell(&*transport, &host), &conf_dir).await,
                    false => Downtime::unknown("--local-nodetool does not log in to nodes"),
                };
                (node, host.key.0, downtime)
            });
        }
        if reads.is_empty() {
            return Vec::new();
        }
        let (mut found, gc_grace) = tokio::join!(reads.join_all(), self.gc_grace(&down));
        found.sort_by_key(|(node, ..)| *node);
        found.into_iter().map(|(_, key, downtime)| (key, downtime.verdict(&gc_grace))).collect()
    }

    async fn gc_grace(&self, down: &BTreeSet<NodeId>) -> GcGrace {
        let cql = self.cluster.cql().filter(|cql| cql.is_worth_trying())?;
        for id in pick_observers(self.topology, down, 0, MAX_WITNESSES) {
            let node = CqlNode::new(&self.hosts[id.index()], self.topology, id);
            if let Ok(grace) = async { cql.connect(&node).await?.smallest_gc_grace().await }.await {
                return grace;
            }
        }
        None
    }
}
