//! Folds the results of a job's runs: the values that later stages read, and the job's report.
use crate::CallError;
use quorate_contract::{NodeValue, ReportItem, RunResult, RunStatus};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, StageRun, Transition};
use std::{collections::BTreeMap, sync::Arc};

/// The result of each node's latest run in each stage.
#[derive(Clone, Debug, Default)]
pub struct RunResults {
    begun_stages: usize,
    /// By the index of the stage. Copies of a view share the results.
    of_runs: BTreeMap<(usize, NodeId), Arc<RunResult>>,
}

impl RunResults {
    /// Sets the result of a node in the current stage.
    pub fn set(&mut self, node: NodeId, result: RunResult) {
        self.of_runs.insert((self.stage_index(), node), Arc::new(result));
    }

    /// Adds a transition. A run that is repeated, on any node, loses its result.
    pub fn apply(&mut self, transition: &Transition) {
        self.begun_stages += usize::from(matches!(transition, Transition::StageStarted { .. }));
        if let Transition::Retried { node } | Transition::StageReassigned { node, .. } = transition
        {
            self.of_runs.remove(&(self.stage_index(), *node));
        }
    }

    fn stage_index(&self) -> usize {
        self.begun_stages.saturating_sub(1)
    }

    /// Returns the report's items with the index of their stage and their node, in that order.
    pub fn report(&self) -> impl Iterator<Item = (usize, NodeId, &ReportItem)> {
        self.of_runs.iter().flat_map(|(&(stage, node), result)| {
            result.report.iter().map(move |item| (stage, node, item))
        })
    }

    /// Returns the texts of the findings. They may hold control characters.
    pub fn findings(&self) -> impl Iterator<Item = &str> {
        self.report().filter_map(|(_, _, item)| match item {
            ReportItem::Finding(text) => Some(text.as_str()),
            ReportItem::Text(_) | ReportItem::Table { .. } => None,
        })
    }

    /// Returns what the runs of the current stage can read. `targets` has the key of each target,
    /// and `stages` the name and state of the stages from the first on.
    pub fn values<'a>(
        &self,
        targets: impl IntoIterator<Item = (NodeId, String)>,
        stages: impl IntoIterator<Item = (&'a str, &'a StageRun)>,
    ) -> JobValues {
        let earlier = stages.into_iter().take(self.stage_index());
        let targets = Vec::from_iter(targets);
        let mut results = self.clone();
        // A continued job already has results of the current stage.
        results.of_runs.retain(|(stage, _), _| *stage < self.stage_index());
        JobValues {
            places: targets.iter().map(|(_, key)| key.clone()).zip(0..).collect(),
            targets,
            stages: earlier.map(|(name, run)| (name.into(), run.nodes.clone())).collect(),
            results,
        }
    }
}

/// The targets of a job, and the values of the stages before the current one.
///
/// No node returns to an earlier stage, so every run and replay in a stage reads the same, and the
/// reads need no record. The runs share one instance.
#[derive(Debug, Default)]
pub struct JobValues {
    targets: Vec<(NodeId, String)>,
    /// The index in `targets` of each key.
    places: BTreeMap<String, usize>,
    stages: Vec<(String, BTreeMap<NodeId, NodePhase>)>,
    results: RunResults,
}

impl JobValues {
    /// Returns the keys of the job's targets.
    pub fn targets(&self) -> Vec<String> {
        self.targets.iter().map(|(_, key)| key.clone()).collect()
    }

    /// Returns the size of all values, as JSON text.
    pub fn size_bytes(&self) -> usize {
        self.results.of_runs.values().flat_map(|run| &run.value).map(String::len).sum()
    }

    /// Returns the result of each target in a stage.
    ///
    /// # Errors
    /// No earlier stage has this name.
    pub fn of_stage(&self, stage: &str) -> Result<Vec<NodeValue<String>>, CallError> {
        let stage = self.find_stage(stage)?;
        Ok(self.targets.iter().map(|target| self.node_value(stage, target)).collect())
    }

    /// Returns the result of one target in a stage.
    ///
    /// # Errors
    /// No earlier stage has this name, or no target has this key.
    pub fn of_node(&self, stage: &str, key: &str) -> Result<NodeValue<String>, CallError> {
        let place = self.places.get(key).ok_or_else(|| {
            CallError::Invalid(format!("cannot read the value of {key:?}: it is not a target"))
        })?;
        Ok(self.node_value(self.find_stage(stage)?, &self.targets[*place]))
    }

    fn find_stage(&self, name: &str) -> Result<usize, CallError> {
        self.stages.iter().position(|(known, _)| known == name).ok_or_else(|| {
            CallError::Invalid(format!("cannot read values: no earlier stage is named {name:?}"))
        })
    }

    fn node_value(&self, stage: usize, (node, key): &(NodeId, String)) -> NodeValue<String> {
        let status = match self.stages[stage].1.get(node) {
            None => RunStatus::NotSelected,
            Some(NodePhase::Done) => RunStatus::Done,
            Some(NodePhase::Skipped) => RunStatus::Skipped,
            // A stage that has ended has no unfinished node.
            Some(_) => RunStatus::Failed,
        };
        // A node can fail its health checks after its run has returned a value.
        let result =
            self.results.of_runs.get(&(stage, *node)).filter(|_| status != RunStatus::Failed);
        NodeValue { node: key.clone(), status, value: result.and_then(|run| run.value.clone()) }
    }
}
