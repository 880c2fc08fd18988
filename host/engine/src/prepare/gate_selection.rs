//! Selects a job's gates, and checks that its cluster can satisfy them.
use crate::EngineError;
use quorate_contract::{Manifest, Stage};
use quorate_journal::JobDefinition;
use quorate_ports::Cluster;
use quorate_ring::{NodeId, is_release_before};
use quorate_runner::NodeQueries;
use quorate_schedule::{Gate, Gauge, Impact, SchemaView};
use quorate_spec::Spec;
use std::collections::BTreeSet;

/// The differences between a job's gates and [`Gate::ALWAYS`].
pub(crate) struct GateSelection {
    pub(crate) added: BTreeSet<Gate>,
    pub(crate) removed: BTreeSet<Gate>,
}

impl GateSelection {
    /// Returns the added gates that apply to `stage`.
    pub(crate) fn for_stage(
        &self,
        spec: &Spec,
        manifest: &Manifest,
        stage: &Stage,
    ) -> BTreeSet<Gate> {
        let declared = manifest.gates.iter().chain(&stage.gates).flat_map(|name| name.parse());
        declared
            .chain(spec.gates.iter().copied())
            .filter(|gate| self.added.contains(gate))
            .collect()
    }
}

/// Combines the command's gates with those of the spec. The operator's limit replaces the
/// command's.
pub(crate) fn select_gates(
    spec: &Spec,
    manifest: &Manifest,
    stages: &[Stage],
    impact: Impact,
) -> Result<GateSelection, EngineError> {
    if !spec.gates.is_empty() && impact == Impact::None {
        let what = "--gate cannot be used with --impact none, which turns off health checks";
        return Err(EngineError::usage(what).hint("remove one of the two flags"));
    }
    let declared = manifest.gates.iter().chain(stages.iter().flat_map(|stage| &stage.gates));
    let declared = declared.map(|name| name.parse());
    let declared = declared.collect::<Result<BTreeSet<Gate>, _>>();
    let unknown = |error| EngineError::not_started(format!("`{}`: {error}", manifest.name));
    let mut gates = GateSelection { added: declared.map_err(unknown)?, removed: BTreeSet::new() };
    let is_requested = |name: &str| {
        spec.gates.iter().any(|gate| gate.name() == name)
            || spec.checks.explicit_names().any(|own| own == name)
    };
    for name in &spec.disabled_gates {
        let refused = |why: &str| EngineError::usage(format!("--no-gate {name}: {why}"));
        let all = || Gate::ALWAYS.iter().chain(&gates.added);
        match all().find(|gate| gate.name() == name) {
            _ if is_requested(name) => return Err(refused("it is also given with --gate")),
            None if spec.checks.find(name).is_some() => {}
            None => {
                let saved = spec.checks.saved.iter().map(|check| check.name.as_str());
                let names: Vec<_> = all().map(|gate| gate.name() as &str).chain(saved).collect();
                return Err(refused(&format!("the job's health checks are {}", names.join(", "))));
            }
            Some(Gate::Up) => {
                return Err(refused(
                    "this health check cannot be turned off: a node must be up to count as healthy",
                ));
            }
            Some(gate) if !Gate::ALWAYS.contains(gate) => {}
            Some(gate) if spec.force => drop(gates.removed.insert(*gate)),
            Some(_) => {
                return Err(refused(
                    "without this health check, the next node may be taken down too early",
                )
                .hint("add --force to turn it off anyway"));
            }
        }
    }
    let is_left_out = |name: &str| spec.disabled_gates.iter().any(|other| other == name);
    gates.added.retain(|gate| !is_left_out(gate.name()) && !is_requested(gate.name()));
    gates.added.extend(&spec.gates);
    Ok(gates)
}

/// Refuses a gate that would keep the first node out for ever.
pub(crate) async fn check_satisfiable(
    cluster: &dyn Cluster,
    job: &JobDefinition,
) -> Result<(), EngineError> {
    let JobDefinition { topology, policy, hosts, .. } = job;
    let mut gates = policy.gates.clone();
    gates.extend(policy.stages.iter().flat_map(|stage| &stage.gates));
    let refused =
        |gate: Gate, why: &str| EngineError::not_started(format!("health check {gate}: {why}"));
    let disagree = || {
        SchemaView::from_topology(topology).versions_per_release().values().any(|count| *count > 1)
    };
    if gates.contains(&Gate::SchemaAgreed) && disagree() {
        return Err(refused(Gate::SchemaAgreed, "the nodes already disagree on the schema").hint(
            "run `quorate health` to see which nodes; a restart without this health check may \
                 fix it",
        ));
    }
    let releases = || topology.nodes.iter().filter_map(|node| node.version.as_deref());
    let is_up = |id: &NodeId| topology.node(*id).status.is_up_normal();
    for (gauge, limit) in gates.iter().filter_map(|gate| gate.limit()) {
        let gate = Gate::Below(gauge, limit);
        if gauge == Gauge::Hints && limit > 1 && releases().any(|it| is_release_before(it, (4, 1)))
        {
            return Err(refused(gate, "Cassandra before 4.1 does not report the number of hints")
                .hint("use --gate 'hints<1' to wait until no hints are being delivered"));
        }
        // A backlog shrinks over time, but the latency from here does not.
        let may_pass = |value: &u64| gauge != Gauge::Latency || *value < limit;
        // One unhealthy node does not show that the cluster cannot report the gauge.
        let mut measured = Ok(0);
        for node in topology.ids().filter(is_up).take(3) {
            let host = hosts[node.index()].clone();
            measured = NodeQueries { cluster, topology, node, host }.measure(gauge).await;
            if measured.as_ref().is_ok_and(may_pass) {
                break;
            }
        }
        let value = measured.map_err(|error| refused(gate, &error.message).hint(error.hint))?;
        if !may_pass(&value) {
            return Err(refused(gate, &format!("nodes already take {value} ms to respond")).hint(
                "run `quorate health` to see each node's latency, which includes the network \
                     from this machine",
            ));
        }
    }
    Ok(())
}
