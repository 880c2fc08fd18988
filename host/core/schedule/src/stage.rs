//! The stages of a job: what became of those that have begun, and whom the next one selects.
use crate::{Phase, Policy};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    vec::Vec,
};
use quorate_contract::Select;
use quorate_ring::{NodeId, Topology};

/// A stage that has begun. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StageRun {
    /// The nodes that the stage selected, and where each was when the stage ended.
    pub nodes: BTreeMap<NodeId, Phase>,
    /// When the stage began.
    pub began_at: u64,
    /// When the stage ended.
    pub ended_at: Option<u64>,
}

impl Policy {
    /// Takes over what bounds the stage at this place.
    pub fn enter(&mut self, place: usize) {
        let Some(stage) = self.stages.get(place) else { return };
        self.impact = stage.impact;
        self.strategy = stage.strategy;
        self.unguarded = stage.unguarded;
        self.keeps_serving = stage.planned.keeps_serving;
        self.gates.clone_from(&stage.gates);
        self.dc_parallel = stage.dc_parallel;
        self.stable_ms = stage.stable_ms;
        self.stage_concurrency = stage.planned.max_concurrency;
    }

    /// The place of the stage with this name.
    pub fn place_of(&self, name: &str) -> Option<usize> {
        self.stages.iter().position(|stage| stage.planned.name == name)
    }

    /// Whether a person has said `--yes-through` of this stage or of a later one.
    pub fn is_allowed(&self, place: usize) -> bool {
        self.yes_through.as_deref().and_then(|name| self.place_of(name)) >= Some(place)
    }

    /// Why `--yes-through` can't name this stage, if so.
    pub fn lacks_stage(&self, name: &str) -> Option<String> {
        let names: Vec<&str> = self.stages.iter().map(|it| it.planned.name.as_str()).collect();
        self.place_of(name).is_none().then(|| match names.is_empty() {
            true => "the job has no stage to stop before".into(),
            false => alloc::format!("the job's stages are {}", names.join(", ")),
        })
    }

    /// Whom each stage would select, were every node done in every stage and the map to stay.
    pub fn foreseen(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> Vec<BTreeSet<NodeId>> {
        let mut begun = Vec::new();
        for _ in &self.stages {
            let nodes = self.selected(&begun, topology, targets);
            let nodes = nodes.into_iter().map(|id| (id, Phase::Done)).collect();
            begun.push(StageRun { nodes, ..StageRun::default() });
        }
        begun.into_iter().map(|run| run.nodes.into_keys().collect()).collect()
    }

    /// Whom the stage after these selects among these targets.
    pub fn selected(
        &self,
        before: &[StageRun],
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let Some(stage) = self.stages.get(before.len()) else { return BTreeSet::new() };
        let select = &stage.planned.select;
        let fits = |id: &NodeId| {
            targets.contains(id)
                && stage.named.as_ref().is_none_or(|named| named.contains(id))
                && fits_map(select, topology, *id)
                && self.fits_past(select, before, *id)
        };
        let mut nodes: Vec<NodeId> = topology.ids().filter(fits).collect();
        nodes.sort_by_key(|id| !topology.node(*id).status.is_up_normal());
        let most = if stage.planned.once { Some(1) } else { select.first };
        nodes.into_iter().take(most.map_or(usize::MAX, |most| most as usize)).collect()
    }

    fn fits_past(&self, select: &Select, before: &[StageRun], node: NodeId) -> bool {
        let phase = |name: &String| before.get(self.place_of(name)?)?.nodes.get(&node).copied();
        let has_failed = before.iter().any(|run| run.nodes.get(&node) == Some(&Phase::Failed));
        select.failed_of.as_ref().map_or(!has_failed, |name| phase(name) == Some(Phase::Failed))
            && select.done_of.as_ref().is_none_or(|name| phase(name) == Some(Phase::Done))
            && select.rest_of.as_ref().is_none_or(|name| phase(name).is_none())
    }
}

fn fits_map(select: &Select, topology: &Topology, node: NodeId) -> bool {
    let node = topology.node(node);
    let is = |wanted: &Option<String>, has: &str| wanted.as_ref().is_none_or(|it| it == has);
    let runs = |line: &String| {
        let rest = node.version.as_deref().and_then(|version| version.strip_prefix(line.as_str()));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-']))
    };
    is(&select.data_center, node.data_center.as_str())
        && is(&select.rack, node.rack.as_str())
        && is(&select.state, &node.status.to_string())
        && select.version.as_ref().is_none_or(runs)
}
