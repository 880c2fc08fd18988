//! Journals the result of each run together with the run's end, and hands values to later stages.
//!
//! So a crash leaves either both records or neither, and a run that has timed out or was replaced
//! cannot add a result later.
use quorate_journal::{JobDefinition, JobValues, Record, RunResult, RunResults};
use quorate_ring::NodeId;
use quorate_schedule::{Job, Outcome, Transition};
use std::{collections::BTreeMap, sync::Arc};

pub(super) struct JobResults {
    journalled: RunResults,
    /// The results of the runs whose end is not journalled yet.
    pending: BTreeMap<NodeId, RunResult>,
    /// Set by the first run of each stage.
    values: Option<Arc<JobValues>>,
}

impl JobResults {
    pub(super) fn new(journalled: RunResults) -> Self {
        Self { journalled, pending: BTreeMap::new(), values: None }
    }

    /// Keeps the result of a run until the job accepts the run's end.
    pub(super) fn hold(&mut self, node: NodeId, result: Option<RunResult>) {
        self.pending.extend(result.map(|result| (node, result)));
    }

    /// Adds a transition. Returns the record that must be journalled together with it, if any.
    pub(super) fn apply(&mut self, transition: &Transition) -> Option<Record> {
        self.journalled.apply(transition);
        if let Transition::StageStarted { .. } = transition {
            self.values = None;
        }
        if let Transition::Started { node, .. } = transition {
            self.pending.remove(node);
        }
        let Transition::Ended { node, outcome } = transition else { return None };
        let mut result = self.pending.remove(node)?;
        if matches!(outcome, Outcome::Failed { .. }) {
            result.value = None;
        }
        // No run reads the report.
        self.journalled.set(*node, RunResult { value: result.value.clone(), report: Vec::new() });
        Some(Record::Returned { node: *node, result: Box::new(result) })
    }

    /// Returns what the runs of the current stage can read.
    pub(super) fn values(&mut self, job: &Job, definition: &JobDefinition) -> Arc<JobValues> {
        let values = self.values.get_or_insert_with(|| {
            let with_key = |node: &NodeId| (*node, definition.hosts[node.index()].key.0.clone());
            let targets = definition.targets.iter().map(with_key);
            let names = job.policy().stages.iter().map(|stage| stage.planned.name.as_str());
            Arc::new(self.journalled.values(targets, names.zip(job.stages())))
        });
        values.clone()
    }
}
