//! Derives a job's policy from the spec, the command's manifest and the cluster's topology.
use crate::{
    ComponentLoader, EngineError,
    prepare::ring_changes,
    prepare::{command_arguments, gate_selection, stage_validation::is_single_pass},
};
use quorate_contract::{Impact, Manifest, Stage};
use quorate_journal::{NodeHost, StrategyComponent};
use quorate_ports::StrategyHost;
use quorate_ring::{KeyspaceName, NodeId, Replication, Topology};
use quorate_schedule::{self as schedule, Guarantee, Policy, StageChange, StagePolicy, Strategy};
use quorate_spec::{GuaranteeSettings, Spec};
use std::sync::Arc;

/// The part of a policy that the spec and the manifest decide alone, without a topology.
pub(crate) struct PolicyDraft {
    pub(super) policy: Policy,
    component: Option<StrategyComponent>,
    host: Option<Arc<dyn StrategyHost>>,
}

impl PolicyDraft {
    /// See [`Policy::affects_clients`].
    pub(crate) fn affects_clients(&self) -> bool {
        self.policy.affects_clients()
    }

    /// See [`Policy::needs_lease`].
    pub(crate) fn needs_lease(&self) -> bool {
        self.policy.needs_lease()
    }
}

/// The final policy for one cluster, and the strategy's component if it has one.
pub(crate) struct ClusterPolicy {
    pub(crate) policy: Policy,
    pub(crate) component: Option<StrategyComponent>,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
}

/// Builds the draft of a policy, and refuses options that conflict on any cluster.
pub(crate) async fn draft_policy(
    components: &ComponentLoader,
    spec: &Spec,
    manifest: &Manifest,
    stages: &[Stage],
) -> Result<PolicyDraft, EngineError> {
    ring_changes::check_flags(spec, stages)?;
    let order = &spec.order;
    let is_read_only = |stage: &Stage| stage.read_only || stage.impact == Some(Impact::None);
    // Stages that only read put no node at risk, whatever the strategy is.
    let declared = if stages.iter().all(is_read_only) {
        Impact::None
    } else {
        heaviest_impact(manifest, stages)
    };
    let impact = spec.impact.unwrap_or(to_schedule_impact(declared));
    if order.strategy.is_some()
        && stages.iter().all(|stage| stage.strategy.is_some() || stage.change.is_some())
    {
        let what = format!(
            "--strategy cannot be used: each stage of `{}` has its own strategy",
            manifest.name
        );
        return Err(EngineError::usage(what).hint("use -j to limit how many nodes run at a time"));
    }
    let name = order.strategy.as_deref().or(manifest.strategy.as_deref());
    let name = name.unwrap_or_else(|| Policy::default().strategy.name());
    let strategy = Strategy::from_native_name(name).unwrap_or(Strategy::Component);
    let lowered = impact == schedule::Impact::None && declared != Impact::None;
    let is_user_defined = components.is_user_defined(&manifest.name);
    if lowered && !spec.force && !is_user_defined {
        let does = if declared == Impact::Down { "takes nodes down" } else { "puts load on nodes" };
        let what = format!("--impact none is unsafe: `{}` {does}", manifest.name);
        return Err(
            EngineError::usage(what).hint("remove --impact, or add --force to run it anyway")
        );
    }
    let explicit_all = order.strategy.as_deref() == Some("all");
    let unguarded = explicit_all && (spec.force || is_user_defined);
    if explicit_all
        && impact != schedule::Impact::None
        && !unguarded
        && orders_outages(spec, stages)
    {
        return Err(EngineError::usage(format!(
            "strategy all would take every node down at once with `{}`",
            manifest.name
        ))
        .hint("remove --strategy, or add --force to run it anyway"));
    }
    let (component, host) = match strategy {
        Strategy::Component => {
            let host =
                components.load_strategy(name, &spec.limits.plugin).await.map_err(|error| {
                    match order.strategy {
                        Some(_) => error,
                        None => error.at(format!("{}, which uses this strategy", manifest.name)),
                    }
                })?;
            let arguments = command_arguments::parse_strategy_arguments(
                &host.manifest().arguments,
                &order.strategy_args,
            )?;
            let component = StrategyComponent {
                name: host.manifest().name.clone(),
                version: host.manifest().version.clone(),
                digest: host.digest().to_owned(),
                arguments,
                seeds: None,
                loads: Default::default(),
            };
            (Some(component), Some(host))
        }
        Strategy::One | Strategy::Topology | Strategy::Quorum | Strategy::All
            if !order.strategy_args.is_empty() =>
        {
            return Err(EngineError::usage(format!("strategy {name} takes no arguments")));
        }
        Strategy::One | Strategy::Topology | Strategy::Quorum | Strategy::All => (None, None),
    };
    let base = Policy {
        strategy,
        strategy_is_dynamic: host.as_ref().is_some_and(|host| host.manifest().dynamic),
        unguarded,
        max_concurrency: order.max_concurrency,
        max_failures: order.max_failures,
        node_done_pause_ms: order.node_done_pause_ms,
        windows: order.windows.clone(),
        ignore_down_nodes: order.ignore_down_nodes,
        timeout_ms: spec.limits.timeout_ms,
        round_pause_ms: spec.limits.round_pause_ms,
        nodetool_timeout_ms: spec.nodetool.timeout_ms,
        ..Policy::default()
    };
    Ok(PolicyDraft { policy: with_stages(base, spec, manifest, stages)?, component, host })
}

/// Returns `false` if the nodes keep serving in every stage to which `--strategy` applies.
fn orders_outages(spec: &Spec, stages: &[Stage]) -> bool {
    let mut ordered = stages.iter().filter(|stage| stage.strategy.is_none());
    spec.impact.is_some()
        || ordered.any(|stage| !stage.keeps_serving && stage.impact != Some(Impact::None))
}

pub(super) fn heaviest_impact(manifest: &Manifest, stages: &[Stage]) -> Impact {
    let impacts = stages.iter().map(|stage| stage.impact.unwrap_or(manifest.impact));
    impacts.fold(Impact::None, Impact::max)
}

fn to_schedule_impact(impact: Impact) -> schedule::Impact {
    match impact {
        Impact::None => schedule::Impact::None,
        Impact::Load => schedule::Impact::Load,
        Impact::Down => schedule::Impact::Down,
    }
}

/// Adds the limits of each stage to a policy, whose own fields become those of the heaviest stage.
///
/// `--impact` applies to the heaviest stages, `--strategy` to those that name none, and `--gate` to
/// those with an impact. With `--impact load` or `down`, a stage that keeps its node serving is
/// guarded like any other.
pub(crate) fn with_stages(
    base: Policy,
    spec: &Spec,
    manifest: &Manifest,
    stages: &[Stage],
) -> Result<Policy, EngineError> {
    let max_impact = heaviest_impact(manifest, stages);
    let all_gates = gate_selection::select_gates(
        spec,
        manifest,
        stages,
        spec.impact.unwrap_or(to_schedule_impact(max_impact)),
    )?;
    let stage_policy = |stage: &Stage| {
        let declared = stage.impact.unwrap_or(manifest.impact);
        let requested = spec.impact.filter(|_| declared == max_impact);
        let mut gates = all_gates.for_stage(spec, manifest, stage);
        let needs_no_rounds = stage.read_only && gates.is_empty();
        let impact = requested.unwrap_or(to_schedule_impact(if needs_no_rounds {
            Impact::None
        } else {
            declared
        }));
        let is_light = impact == schedule::Impact::None;
        let mut planned = stage.clone();
        if requested.is_some() && !is_light {
            (planned.keeps_serving, planned.read_only) = (false, false);
        }
        let mut own = stage.strategy.as_deref().and_then(Strategy::from_native_name);
        if stage.change.is_some() {
            (own, planned.max_concurrency) = (Some(Strategy::One), Some(1));
        }
        gates.retain(|_| !is_light);
        let at_once = is_light && own == Some(Strategy::All);
        StagePolicy {
            planned,
            named_nodes: None,
            change: None,
            impact,
            strategy: own.unwrap_or(base.strategy),
            unguarded: base.unguarded && own.is_none(),
            dc_parallel: spec.order.dcs_in_parallel.unwrap_or(manifest.dc_parallel || at_once),
            stable_ms: gates
                .iter()
                .map(|gate| gate.min_stable_ms())
                .fold(spec.limits.stable_ms, u64::max),
            gates,
        }
    };
    let all: Vec<StagePolicy> = stages.iter().map(stage_policy).collect();
    if all.iter().any(|stage| stage.planned.claims && stage.impact != schedule::Impact::None) {
        let what = format!(
            "--impact cannot be used: `{}` locks replicas and takes no node down",
            manifest.name
        );
        return Err(EngineError::usage(what));
    }

    let yes_through = spec.order.yes_through.clone();
    let mut policy = Policy { stages: all, disabled_gates: all_gates.removed, yes_through, ..base };
    enter_heaviest_stage(&mut policy);
    if is_single_pass(stages) {
        policy.stages.clear();
        policy.needs_checked_joins = policy.needs_stable_ring && max_impact == Impact::Load;
        policy.needs_stable_ring &= policy.observes();
    }
    Ok(policy)
}

fn enter_heaviest_stage(policy: &mut Policy) {
    let weight = |index: &usize| {
        let StagePolicy { impact, planned, .. } = &policy.stages[*index];
        (*impact, planned.change.is_some(), planned.strategy.is_none())
    };
    policy.enter_stage((0..policy.stages.len()).max_by_key(weight).unwrap_or_default());
}

/// Resolves the nodes that stages select by key, and checks the stage that `--yes-through` names.
pub(crate) fn resolve_stage_names(
    policy: &mut Policy,
    hosts: &[NodeHost],
) -> Result<(), EngineError> {
    for stage in &mut policy.stages {
        let node = |key: &str| {
            let index = hosts.iter().position(|host| host.key.0 == *key);
            let name = &stage.planned.name;
            let unknown = || {
                EngineError::not_started(format!(
                    "stage {name} selects {key}, which is not a node of the cluster"
                ))
            };
            index.map(|index| NodeId(index as u32)).ok_or_else(unknown)
        };
        let keys = stage.planned.select.keys.as_ref();
        stage.named_nodes =
            keys.map(|keys| keys.iter().map(|key| node(key)).collect()).transpose()?;
        stage.change = StageChange::resolve(&stage.planned, node)?;
    }
    enter_heaviest_stage(policy);
    let Some(name) = &policy.yes_through else { return Ok(()) };
    let refused = |why| Err(EngineError::usage(format!("--yes-through {name}: {why}")));
    policy.unknown_stage_error(name).map_or(Ok(()), refused)
}

/// Completes a draft for one cluster. Refuses keyspaces and nodes that the cluster lacks.
pub(crate) fn finalize_policy(
    draft: PolicyDraft,
    spec: &Spec,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Result<ClusterPolicy, EngineError> {
    let PolicyDraft { mut policy, component, host } = draft;
    policy.guarantee = Guarantee {
        max_out: spec.guarantee.max_out,
        allow_topology_change: spec.guarantee.allow_topology_change,
        ..build_guarantee(&spec.guarantee, topology)?
    };
    resolve_stage_names(&mut policy, hosts)?;
    Ok(ClusterPolicy { policy, component, strategy: host })
}

/// Builds the guarantee, and checks that the keyspaces it names exist.
pub(crate) fn build_guarantee(
    requested: &GuaranteeSettings,
    topology: &Topology,
) -> Result<Guarantee, EngineError> {
    let known = |flag: &str, name: &str| {
        let found = topology.keyspaces.iter().find(|keyspace| keyspace.name.as_str() == name);
        found.ok_or_else(|| {
            EngineError::usage(format!("{flag}: there is no keyspace {name}"))
                .hint("run `quorate topology` to list the keyspaces")
        })
    };
    let mut guarantee =
        Guarantee { replications: requested.replications(), ..Guarantee::default() };
    for keep in &requested.keep {
        let Some(name) = &keep.keyspace else {
            guarantee.level = keep.level;
            continue;
        };
        if known("--keep", name)?.replication == Replication::Local {
            return Err(EngineError::usage(format!(
                "--keep: keyspace {name} uses LocalStrategy, so no consistency level applies to it"
            )));
        }
        if matches!(known("--keep", name)?.replication, Replication::Meta(_)) {
            let what = format!("--keep: {name} always needs a majority of the metadata service");
            return Err(EngineError::usage(what));
        }
        guarantee.keyspaces.insert(KeyspaceName::new(name), keep.level);
    }
    for keyspace in &requested.replications {
        known("--rf", keyspace.name.as_str())?;
    }
    for name in &requested.keyspaces {
        known("--quorum-keyspace", name)?;
        guarantee.only_keyspaces.insert(KeyspaceName::new(name));
    }
    for name in &requested.accept_outage {
        known("--accept-outage", name)?;
        guarantee.accepted_outages.insert(KeyspaceName::new(name));
    }
    Ok(guarantee)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record};
    use quorate_schedule::Gate;
    use quorate_spec::Targets;
    use serde_json::{Value, from_value, json};

    fn policy(stages: Value) -> Policy {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "down"});
        let (manifest, spec) = (from_value(manifest).unwrap(), Spec::new("a", Targets::default()));
        let stages: Vec<Stage> = from_value(stages).unwrap();
        with_stages(Policy::default(), &spec, &manifest, &stages).unwrap()
    }

    #[test]
    fn stage_has_only_its_own_gates() {
        let policy = policy(json!([{"name": "a", "gates": ["new-process"]}, {"name": "b"}]));
        assert_eq!(policy.stages[0].gates, [Gate::NewProcess].into());
        assert_eq!(policy.stages[1].gates, [].into());
    }

    #[test]
    fn only_declared_load_needs_checked_joins() {
        let stages = [Stage { needs_stable_ring: true, ..Stage::new("main", "") }];
        for declared in ["load", "down"] {
            let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": declared});
            let manifest: Manifest = from_value(manifest).unwrap();
            for flag in [None, Some(Impact::None), Some(Impact::Load), Some(Impact::Down)] {
                let mut spec = Spec::new("a", Targets::default());
                spec.impact = flag.map(to_schedule_impact);
                let policy = with_stages(Policy::default(), &spec, &manifest, &stages).unwrap();
                assert_eq!(policy.needs_checked_joins, declared == "load", "{flag:?}");
            }
        }
    }

    fn transfer_stage_flags(read_only: bool, change: impl Fn(&mut Spec)) -> [bool; 3] {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "load"});
        let mut spec = Spec::new("a", Targets::default());
        change(&mut spec);
        let stage = Stage { keeps_serving: true, read_only, ..Stage::new("b", "") };
        let stages = [Stage::at_once("a", ""), stage];
        let policy = with_stages(Policy::default(), &spec, &from_value(manifest).unwrap(), &stages);
        let policy = policy.unwrap();
        [policy.observes(), policy.is_guarded(), policy.needs_lease()]
    }

    #[test]
    fn read_only_stage_is_observed_only_for_gates() {
        assert_eq!(transfer_stage_flags(true, |_| ()), [false, false, false]);
        let gate = |spec: &mut Spec| spec.gates.extend([Gate::SchemaAgreed]);
        assert_eq!(transfer_stage_flags(true, gate), [true, false, false]);
    }

    #[test]
    fn serving_stage_that_writes_keeps_gates_and_lease() {
        assert_eq!(transfer_stage_flags(false, |_| ()), [true, false, true]);
    }

    #[test]
    fn impact_flag_restores_guard_and_lease() {
        let load = |spec: &mut Spec| spec.impact = Some(schedule::Impact::Load);
        assert_eq!(
            [transfer_stage_flags(true, load), transfer_stage_flags(false, load)],
            [[true; 3]; 2]
        );
    }

    #[test]
    fn strategy_orders_no_outage_while_nodes_keep_serving() {
        let mut spec = Spec::new("a", Targets::default());
        let serving = Stage { keeps_serving: true, ..Stage::new("b", "") };
        let stages = [Stage::at_once("a", ""), serving, Stage::new("c", "")];
        assert!(!orders_outages(&spec, &stages[..2]) && orders_outages(&spec, &stages));
        spec.impact = Some(schedule::Impact::Load);
        assert!(orders_outages(&spec, &stages[..2]));
    }

    #[test]
    fn selector_keys_must_be_nodes() {
        let hosts =
            created_record(ClusterFixture::new("dc1 r1 3").topology(), Policy::default()).hosts;
        let named = |key: &str| {
            let mut policy = policy(json!([{"name": "a", "select": {"keys": [key]}}]));
            resolve_stage_names(&mut policy, &hosts).map(|()| policy.stages.remove(0).named_nodes)
        };
        assert_eq!(named(&hosts[2].key.0).unwrap(), Some([NodeId(2)].into()));
        assert!(named("nobody").unwrap_err().message.contains("nobody, which is not a node"));
    }
}
