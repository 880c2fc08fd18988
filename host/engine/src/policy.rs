//! What a specification and the command's manifest decide about a job.
use crate::{Components, Error, arguments, gates, stages::is_plain};
use quorate_contract::{Impact, Manifest, Stage};
use quorate_journal::{Component, NodeHost};
use quorate_ports::StrategyHost;
use quorate_ring::{KeyspaceName, NodeId, Replication, Topology};
use quorate_schedule::{self as schedule, Guarantee, Policy, StagePolicy, Strategy};
use quorate_spec::{Guarded, Spec};
use std::sync::Arc;

/// What flags and manifest decide by themselves, before any ring is read.
pub(crate) struct Wished {
    policy: Policy,
    component: Option<Component>,
    host: Option<Arc<dyn StrategyHost>>,
}

/// A policy, and the strategy's component where it has one.
pub(crate) struct Chosen {
    pub(crate) policy: Policy,
    pub(crate) component: Option<Component>,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
}

/// Refuses what doesn't go together, whatever the cluster is.
pub(crate) async fn wished(
    components: &Components,
    spec: &Spec,
    manifest: &Manifest,
    stages: &[Stage],
) -> Result<Wished, Error> {
    let order = &spec.order;
    let is_read_only = |stage: &Stage| stage.read_only || stage.impact == Some(Impact::None);
    // Stages that only read put no node at risk, whatever the strategy is.
    let declared =
        if stages.iter().all(is_read_only) { Impact::None } else { heaviest(manifest, stages) };
    let impact = spec.impact.unwrap_or(scheduled(declared));
    if order.strategy.is_some() && stages.iter().all(|stage| stage.strategy.is_some()) {
        let what = format!("--strategy: each stage of `{}` has its own", manifest.name);
        return Err(Error::usage(what).hint("-j limits how many nodes run at a time"));
    }
    let name = order.strategy.as_deref().or(manifest.strategy.as_deref());
    let name = name.unwrap_or_else(|| Policy::default().strategy.name());
    let strategy = Strategy::native(name).unwrap_or(Strategy::Component);
    let lowered = impact == schedule::Impact::None && declared != Impact::None;
    let own_words = components.is_in_own_words(&manifest.name);
    if lowered && !spec.force && !own_words {
        let does = if declared == Impact::Down { "takes nodes down" } else { "loads its nodes" };
        let what = format!("`{}` {does}, whatever --impact says", manifest.name);
        return Err(
            Error::usage(what).hint("leave --impact out, or add --force if that is what you want")
        );
    }
    let by_hand = order.strategy.as_deref() == Some("all");
    let unguarded = by_hand && (spec.force || own_words);
    if by_hand && impact != schedule::Impact::None && !unguarded {
        return Err(Error::usage(format!(
            "strategy all would take every node down at once with `{}`",
            manifest.name
        ))
        .hint("leave --strategy out, or add --force if that is what you want"));
    }
    let (component, host) = match strategy {
        Strategy::Component => {
            let host =
                components.load_strategy(name, &spec.limits.plugin).await.map_err(|error| {
                    match order.strategy {
                        Some(_) => error,
                        None => error.at(format!("{}, which asks for it", manifest.name)),
                    }
                })?;
            let arguments =
                arguments::of_strategy(&host.manifest().arguments, &order.strategy_args)?;
            let component = Component {
                name: host.manifest().name.clone(),
                version: host.manifest().version.clone(),
                digest: host.digest().to_owned(),
                arguments,
            };
            (Some(component), Some(host))
        }
        Strategy::One | Strategy::Topology | Strategy::Quorum | Strategy::All
            if !order.strategy_args.is_empty() =>
        {
            return Err(Error::usage(format!("strategy {name} takes no arguments")));
        }
        Strategy::One | Strategy::Topology | Strategy::Quorum | Strategy::All => (None, None),
    };
    let usual = Policy {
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
    Ok(Wished { policy: with_stages(usual, spec, manifest, stages)?, component, host })
}

fn heaviest(manifest: &Manifest, stages: &[Stage]) -> Impact {
    let impacts = stages.iter().map(|stage| stage.impact.unwrap_or(manifest.impact));
    impacts.fold(Impact::None, Impact::max)
}

fn scheduled(impact: Impact) -> schedule::Impact {
    match impact {
        Impact::None => schedule::Impact::None,
        Impact::Load => schedule::Impact::Load,
        Impact::Down => schedule::Impact::Down,
    }
}

/// A policy with what bounds each stage, as it is in the heaviest one. `--impact` speaks of the
/// heaviest stages, `--strategy` of those that name none, and `--gate` of those with an impact.
/// With `--impact load` or `down`, a stage that keeps its node serving is guarded like any other.
pub(crate) fn with_stages(
    usual: Policy,
    spec: &Spec,
    manifest: &Manifest,
    stages: &[Stage],
) -> Result<Policy, Error> {
    let most = heaviest(manifest, stages);
    let all_gates = gates::chosen(spec, manifest, stages, spec.impact.unwrap_or(scheduled(most)))?;
    let bounded = |stage: &Stage| {
        let declared = stage.impact.unwrap_or(manifest.impact);
        let asked = spec.impact.filter(|_| declared == most);
        let mut gates = all_gates.of(spec, manifest, stage);
        let needs_no_rounds = stage.read_only && gates.is_empty();
        let impact =
            asked.unwrap_or(scheduled(if needs_no_rounds { Impact::None } else { declared }));
        let is_light = impact == schedule::Impact::None;
        let mut planned = stage.clone();
        if asked.is_some() && !is_light {
            (planned.keeps_serving, planned.read_only) = (false, false);
        }
        let own = stage.strategy.as_deref().and_then(Strategy::native);
        gates.retain(|_| !is_light);
        let at_once = is_light && own == Some(Strategy::All);
        StagePolicy {
            planned,
            named: None,
            impact,
            strategy: own.unwrap_or(usual.strategy),
            unguarded: usual.unguarded && own.is_none(),
            dc_parallel: spec.order.dcs_in_parallel.unwrap_or(manifest.dc_parallel || at_once),
            stable_ms: gates
                .iter()
                .map(|gate| gate.least_stable_ms())
                .fold(spec.limits.stable_ms, u64::max),
            gates,
        }
    };
    let all: Vec<StagePolicy> = stages.iter().map(bounded).collect();
    if all.iter().any(|stage| stage.planned.claims && stage.impact != schedule::Impact::None) {
        let what = format!("--impact: `{}` claims replicas, and takes no node out", manifest.name);
        return Err(Error::usage(what));
    }
    let weight = |place: &usize| (all[*place].impact, stages[*place].strategy.is_none());
    let main = (0..all.len()).max_by_key(weight).unwrap_or_default();
    let yes_through = spec.order.yes_through.clone();
    let mut policy = Policy { stages: all, no_gates: all_gates.less, yes_through, ..usual };
    policy.enter(main);
    if is_plain(stages) {
        policy.stages.clear();
    }
    Ok(policy)
}

/// Finds the nodes that stages select by key, and the stage that `--yes-through` names.
pub(crate) fn find_names(policy: &mut Policy, hosts: &[NodeHost]) -> Result<(), Error> {
    for stage in &mut policy.stages {
        let node = |key: &String| {
            let place = hosts.iter().position(|host| host.key.0 == *key);
            let name = &stage.planned.name;
            let unknown =
                || Error::not_started(format!("stage {name} selects {key}, which is no node"));
            place.map(|place| NodeId(place as u32)).ok_or_else(unknown)
        };
        let keys = stage.planned.select.keys.as_ref();
        stage.named = keys.map(|keys| keys.iter().map(node).collect()).transpose()?;
    }
    let Some(name) = &policy.yes_through else { return Ok(()) };
    let refused = |why| Err(Error::usage(format!("--yes-through {name}: {why}")));
    policy.lacks_stage(name).map_or(Ok(()), refused)
}

/// The policy for a cluster; refuses what it hasn't.
pub(crate) fn choose(
    wished: Wished,
    spec: &Spec,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Result<Chosen, Error> {
    let Wished { mut policy, component, host } = wished;
    policy.guarantee = Guarantee {
        max_out: spec.guarantee.max_out,
        allow_topology_change: spec.guarantee.allow_topology_change,
        ..guarantee(&spec.guarantee, topology)?
    };
    find_names(&mut policy, hosts)?;
    Ok(Chosen { policy, component, strategy: host })
}

/// The guarantee, its keyspaces held against those that there are.
pub(crate) fn guarantee(asked: &Guarded, topology: &Topology) -> Result<Guarantee, Error> {
    let known = |flag: &str, name: &str| {
        let found = topology.keyspaces.iter().find(|keyspace| keyspace.name.as_str() == name);
        found.ok_or_else(|| {
            Error::usage(format!("{flag}: there is no keyspace {name}"))
                .hint("`quorate topology` lists the keyspaces")
        })
    };
    let mut guarantee = Guarantee { replications: asked.replications(), ..Guarantee::default() };
    for keep in &asked.keep {
        let Some(name) = &keep.keyspace else {
            guarantee.level = keep.level;
            continue;
        };
        if known("--keep", name)?.replication == Replication::Local {
            return Err(Error::usage(format!(
                "--keep: every node has a {name} of its own (LocalStrategy), it has no level"
            )));
        }
        guarantee.keyspaces.insert(KeyspaceName::new(name), keep.level);
    }
    for keyspace in &asked.replications {
        known("--rf", keyspace.name.as_str())?;
    }
    for name in &asked.keyspaces {
        known("--keyspace", name)?;
        guarantee.only.insert(KeyspaceName::new(name));
    }
    for name in &asked.accept_outage {
        known("--accept-outage", name)?;
        guarantee.accepted.insert(KeyspaceName::new(name));
    }
    Ok(guarantee)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{Cluster, created};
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
    fn a_stage_has_its_own_gates_and_not_those_of_another() {
        let policy = policy(json!([{"name": "a", "gates": ["new-process"]}, {"name": "b"}]));
        assert_eq!(policy.stages[0].gates, [Gate::NewProcess].into());
        assert_eq!(policy.stages[1].gates, [].into());
    }

    fn transfer(read_only: bool, change: impl Fn(&mut Spec)) -> [bool; 3] {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "load"});
        let mut spec = Spec::new("a", Targets::default());
        change(&mut spec);
        let stage = Stage { keeps_serving: true, read_only, ..Stage::new("b", "") };
        let stages = [Stage::at_once("a", ""), stage];
        let policy = with_stages(Policy::default(), &spec, &from_value(manifest).unwrap(), &stages);
        let policy = policy.unwrap();
        [policy.observes(), policy.guards(), policy.needs_lease()]
    }

    #[test]
    fn read_only_stage_is_observed_only_for_gates() {
        assert_eq!(transfer(true, |_| ()), [false, false, false]);
        let gate = |spec: &mut Spec| spec.gates.extend([Gate::SchemaAgreed]);
        assert_eq!(transfer(true, gate), [true, false, false]);
    }

    #[test]
    fn serving_stage_that_writes_keeps_gates_and_lease() {
        assert_eq!(transfer(false, |_| ()), [true, false, true]);
    }

    #[test]
    fn impact_flag_brings_guard_and_lease_back() {
        let load = |spec: &mut Spec| spec.impact = Some(schedule::Impact::Load);
        assert_eq!([transfer(true, load), transfer(false, load)], [[true; 3]; 2]);
    }

    #[test]
    fn the_keys_of_a_selector_are_nodes_or_refused() {
        let hosts = created(Cluster::new("dc1 r1 3").topology(), Policy::default()).hosts;
        let named = |key: &str| {
            let mut policy = policy(json!([{"name": "a", "select": {"keys": [key]}}]));
            find_names(&mut policy, &hosts).map(|()| policy.stages.remove(0).named)
        };
        assert_eq!(named(&hosts[2].key.0).unwrap(), Some([NodeId(2)].into()));
        assert!(named("nobody").unwrap_err().what.contains("nobody, which is no node"));
    }
}
