//! Dry runs of a component without a cluster. The nodes are simulated, and each call is recorded
//! and answered, but not carried out.
mod mock_cluster;
mod node_run;
mod simulated_disk;
mod simulated_nodes;
mod simulated_ring;
mod simulated_topology;
#[cfg(test)]
mod tests;

pub use mock_cluster::{MockAnswers, MockCluster, MockDefaults};
pub use node_run::DryRunEvent;

use crate::{
    EngineError,
    plugins::plan_permissions::check_plan,
    prepare::{command_arguments, policy, stage_validation, upload_arguments},
};
use mock_cluster::MockNode;
use node_run::run_node;
use quorate_contract::{
    AfterFailure, Impact, NodeFacts, Permission, PlanContext, Proposal, RunContext, StrategyFact,
    latest::{StrategyNode, StrategyView},
};
use quorate_journal::{LogLevel, RunResults};
use quorate_ports::{CommandHost, Outcome, RunInput, StrategyHost};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, Policy, StageChange, StageRun, Transition};
use quorate_spec::Spec;
use quorate_wasm::Permissions;
use serde_json::Value;
use simulated_nodes::SimulatedNodes;
use simulated_ring::SimulatedRing;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The start time of every run: 2001-09-09, in milliseconds since 1970.
const START_MS: u64 = 1_000_000_000_000;

/// The settings of a dry run.
#[derive(Clone, Debug)]
pub struct DryRun {
    /// The nodes and their answers.
    pub cluster: MockCluster,
    /// The permissions that a command's plan has besides those of its manifest.
    pub granted: Vec<Permission>,
    /// Crash and replay a command after its calls.
    pub crashes: bool,
}

/// The result of a command's dry run.
#[derive(Clone, Debug)]
pub struct CommandDryRun {
    /// The policy from the command's plan.
    pub policy: Policy,
    /// For each started stage, the command's events and outcome on each node.
    pub stages: Vec<Vec<(NodeFacts, Vec<DryRunEvent>, Outcome)>>,
    /// The values of the runs, and the report.
    pub results: RunResults,
    /// The number of crashes, each of which was followed by a replay.
    pub crashes: usize,
    /// The prefix of a given answer that matched no call, with the key of its node if it has one.
    pub unmatched_prefix: Option<(String, Option<String>)>,
}

/// The result of a strategy's dry run.
#[derive(Clone, Debug, PartialEq)]
pub struct StrategyDryRun {
    /// The targets, by their ids in the proposal.
    pub nodes: Vec<NodeFacts>,
    /// The strategy's proposal.
    pub proposal: Proposal,
    /// Its log lines.
    pub lines: Vec<(LogLevel, String)>,
}

impl DryRun {
    /// Plans a command with the arguments of `spec`, and runs its stages.
    ///
    /// # Errors
    /// An argument is invalid, or the command refuses to plan.
    pub async fn run_command(
        &self,
        command: &dyn CommandHost,
        spec: &Spec,
    ) -> Result<CommandDryRun, EngineError> {
        let arguments = command_arguments::parse_command_arguments(command.manifest(), spec)?;
        let nodes = self.cluster.facts();
        let context = PlanContext {
            cluster: "test".into(),
            arguments: arguments.clone(),
            nodes: nodes.clone(),
            targets: self.cluster.targets().map(|(_, node)| node.facts.key.clone()).collect(),
            new_hosts: Vec::new(),
            replication: Default::default(),
            dry_run: false,
        };
        let plan = command
            .plan(context)
            .await
            .map_err(|refusal| EngineError::plan_refused(command.manifest(), refusal))?;
        let uploads = upload_arguments::open(command.manifest(), spec, &arguments)?;
        let stages = stage_validation::validate_plan(command.manifest(), plan)
            .map_err(EngineError::usage)?;
        let permissions = Permissions::with_grants(&self.granted);
        check_plan(&permissions, command.manifest(), spec, &nodes, &stages)?;
        let mut policy = policy::with_stages(Policy::default(), spec, command.manifest(), &stages)?;
        let topology = Arc::new(simulated_topology::build_topology(&self.cluster)?);
        let targets = BTreeSet::from_iter(self.cluster.targets().map(|(id, _)| NodeId(id)));
        let ring = SimulatedRing::new(&topology, &targets);
        let simulated = Arc::new(SimulatedNodes::new(&self.cluster, ring, &uploads));
        policy::resolve_stage_names(&mut policy, &simulated.hosts)?;
        let (mut started, mut all, mut crashes) = (Vec::new(), Vec::new(), 0);
        let mut results = RunResults::default();
        for stage in &stages {
            let change = policy.stages.get(started.len()).and_then(|stage| stage.change.as_ref());
            let counts_as_out = stage.impact.unwrap_or(command.manifest().impact) == Impact::Down
                && change.is_none_or(StageChange::stops_live_node);
            simulated.ring.set_all_ranges(stage.all_ranges);
            let selected = policy.select_stage_nodes(&started, &topology, &targets);
            let (mut run, mut runs) = (StageRun::default(), Vec::new());
            let selected = if policy.stages.is_empty() { &targets } else { &selected };
            results.apply(&Transition::StageStarted { nodes: selected.clone() });
            let keys =
                Vec::from_iter(targets.iter().map(|id| (*id, nodes[id.index()].key.clone())));
            let names = Vec::from_iter(stages.iter().map(|stage| stage.name.as_str()));
            let values = Arc::new(results.values(keys, names.into_iter().zip(&started)));
            for (index, id) in (0..).zip(selected) {
                let node = &nodes[id.index()];
                let mut input = self.run_input(node, &stage.name, &arguments, spec);
                input.counts_as_out = counts_as_out;
                input.context.left_out = (targets.len() - selected.len()) as u32;
                input.context.target_index = index;
                input.context.target_count = selected.len() as u32;
                input.context.targets = stage.once.then(|| values.targets());
                let (record, outcome) =
                    run_node(command, input, *id, &simulated, &values, self.crashes).await;
                crashes += record.crashes;
                results.set(*id, record.result);
                run.nodes.insert(*id, outcome.phase());
                runs.push((node.clone(), record.events, outcome));
            }
            let has_failed = run.nodes.values().any(|phase| *phase == NodePhase::Failed);
            started.push(run);
            all.push(runs);
            if has_failed && stage.after_failure == AfterFailure::Stop {
                break;
            }
        }
        let unmatched_prefix = simulated.unmatched_prefix();
        Ok(CommandDryRun { policy, stages: all, results, crashes, unmatched_prefix })
    }

    fn run_input(
        &self,
        node: &NodeFacts,
        stage: &str,
        arguments: &BTreeMap<String, Value>,
        spec: &Spec,
    ) -> RunInput {
        let context = RunContext {
            job: "test".into(),
            stage: stage.into(),
            attempt: 1,
            cluster: "test".into(),
            arguments: arguments.clone(),
            timeout_ms: spec.limits.timeout_ms,
            left_out: 0,
            target_index: 0,
            target_count: 1,
            created_ms: 0,
            targets: None,
            health_check: None,
            new_hosts: Vec::new(),
        };
        RunInput { seed: 1, counts_as_out: false, now_ms: START_MS, node: node.clone(), context }
    }

    /// Asks a strategy for one proposal, with arguments given as `NAME=VALUE`.
    ///
    /// # Errors
    /// An argument is invalid, or the strategy fails to propose.
    pub async fn run_strategy(
        &self,
        strategy: &dyn StrategyHost,
        given: &[String],
    ) -> Result<StrategyDryRun, EngineError> {
        let arguments =
            command_arguments::parse_strategy_arguments(&strategy.manifest().arguments, given)?;
        // Refuses invalid states and addresses.
        simulated_topology::build_topology(&self.cluster)?;
        let targets = Vec::from_iter(self.cluster.targets().map(|(_, node)| node));
        let needs = |fact| strategy.manifest().needs.contains(&fact);
        let node =
            |(id, MockNode { facts, is_seed, load_bytes, .. }): (usize, &MockNode)| StrategyNode {
                id: id as u32,
                key: facts.key.clone(),
                data_center: facts.data_center.clone(),
                rack: facts.rack.clone(),
                state: facts.state.clone(),
                phase: "waiting".into(),
                past_duration_ms: None,
                slack: Some(1),
                version: facts.version.clone(),
                seed: needs(StrategyFact::Seeds).then_some(*is_seed),
                load_bytes: load_bytes.filter(|_| needs(StrategyFact::Load)),
            };
        let view = StrategyView {
            cluster: "test".into(),
            arguments,
            nodes: targets.iter().copied().enumerate().map(node).collect(),
        };
        let answer = strategy.propose(view).await;
        Ok(StrategyDryRun {
            nodes: targets.iter().map(|node| node.facts.clone()).collect(),
            proposal: answer.proposal.map_err(EngineError::usage)?,
            lines: answer.lines,
        })
    }
}
