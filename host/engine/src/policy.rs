//! What a specification and the command's manifest decide about a job.
use crate::{
    Components, Error, arguments,
    gates::{self, Gates},
};
use quorate_contract::{Impact, Manifest};
use quorate_journal::Component;
use quorate_ports::StrategyHost;
use quorate_ring::{KeyspaceName, Replication, Topology};
use quorate_schedule::{self as schedule, Guarantee, Policy, Strategy};
use quorate_spec::{Guarded, Spec};
use std::sync::Arc;

/// What flags and manifest decide by themselves, before any ring is read.
pub(crate) struct Wished {
    impact: schedule::Impact,
    strategy: Strategy,
    unguarded: bool,
    gates: Gates,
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
    declared: Impact,
) -> Result<Wished, Error> {
    let order = &spec.order;
    let impact = spec.impact.unwrap_or(match declared {
        Impact::None => schedule::Impact::None,
        Impact::Load => schedule::Impact::Load,
        Impact::Down => schedule::Impact::Down,
    });
    let name = order.strategy.as_deref().or(manifest.strategy.as_deref());
    let name = name.unwrap_or_else(|| Policy::default().strategy.name());
    let strategy = Strategy::native(name).unwrap_or(Strategy::Component);
    let lowered = impact == schedule::Impact::None && declared != Impact::None;
    let own_words = components.is_in_own_words(&manifest.name);
    if lowered && !spec.force && !own_words {
        let what = format!("`{}` takes nodes down, whatever --impact says", manifest.name);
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
    let gates = gates::chosen(spec, manifest, impact)?;
    Ok(Wished { impact, strategy, unguarded, gates, component, host })
}

/// The policy for a cluster; refuses what it hasn't.
pub(crate) fn choose(
    wished: Wished,
    spec: &Spec,
    manifest: &Manifest,
    topology: &Topology,
) -> Result<Chosen, Error> {
    let Wished { impact, strategy, unguarded, gates, component, host } = wished;
    let order = &spec.order;
    let least = gates.more.iter().map(|gate| gate.least_stable_ms());
    let stable_ms = least.fold(spec.limits.stable_ms, u64::max);
    let policy = Policy {
        strategy,
        strategy_is_dynamic: host.as_ref().is_some_and(|host| host.manifest().dynamic),
        unguarded,
        guarantee: Guarantee {
            max_out: spec.guarantee.max_out,
            allow_topology_change: spec.guarantee.allow_topology_change,
            ..guarantee(&spec.guarantee, topology)?
        },
        impact,
        gates: gates.more,
        no_gates: gates.less,
        dc_parallel: order.dcs_in_parallel.unwrap_or(manifest.dc_parallel),
        max_concurrency: order.max_concurrency,
        max_failures: order.max_failures,
        node_done_pause_ms: order.node_done_pause_ms,
        windows: order.windows.clone(),
        ignore_down_nodes: order.ignore_down_nodes,
        timeout_ms: spec.limits.timeout_ms,
        stable_ms,
        round_pause_ms: spec.limits.round_pause_ms,
        nodetool_timeout_ms: spec.nodetool.timeout_ms,
        ..Policy::default()
    };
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
