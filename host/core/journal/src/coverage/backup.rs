//! Decides whether a job made a complete backup.
use crate::JobView;
use quorate_schedule::{JobEnd, JobId, NodePhase};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The command whose jobs are backups.
pub const BACKUP_COMMAND: &str = "backup";

/// A backup of all keyspaces on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CompleteBackup {
    /// The time at which its job began. Later writes may be missing from it.
    pub began_at: u64,
    /// Its job.
    pub job: JobId,
}

impl CompleteBackup {
    /// Returns the backup that a job has made; `None` if it is no backup, or left something out.
    pub fn of(view: &JobView) -> Option<Self> {
        let (definition, job) = (&view.definition, &view.job);
        let is_given = |name: &&str| match definition.command.arguments.get(*name) {
            None | Some(Value::Null | Value::Bool(false)) => false,
            Some(Value::Array(values)) => !values.is_empty(),
            Some(_) => true,
        };
        // A node that joined or left meanwhile has moved data between the nodes' snapshots.
        let mut members = definition.topology.ids().chain(job.topology().ids());
        // A stage for one node skips that node if it fails, and takes another.
        let stages = job.stages().iter().zip(&job.policy().stages);
        let ended = stages.filter(|(run, stage)| run.ended_at.is_some() && !stage.planned.once);
        let phases = ended.flat_map(|(run, _)| run.nodes.values().copied());
        let mut phases = phases.chain(job.nodes().values().map(|run| run.phase));
        let is_complete = definition.command.name == BACKUP_COMMAND
            && job.end() == Some(&JobEnd::Completed)
            && !["keyspace-name", "table", "list"].iter().any(is_given)
            && members.all(|node| definition.targets.contains(&node))
            && phases.all(|phase| phase == NodePhase::Done);
        is_complete.then(|| Self { began_at: view.created_at, job: definition.job.clone() })
    }
}
