//! Reads the facts that a strategy's manifest asks for. One node is asked, once for each job.
use crate::{
    EngineError, access::open_adapters::ClusterAccess,
    inspect::fault_evidence::node_facts::read_seeds, installation::RemoteShell,
};
use quorate_contract::StrategyFact;
use quorate_journal::{JobDefinition, NodeHost};
use std::collections::{BTreeMap, BTreeSet};

/// Adds the needed facts to the job's strategy, as `observer` knows them.
///
/// # Errors
/// A fact cannot be read. The strategy would then choose an order that the operator did not mean.
pub(super) async fn read_strategy_facts(
    access: &ClusterAccess,
    observer: &NodeHost,
    needs: &[StrategyFact],
    created: &mut JobDefinition,
) -> Result<(), EngineError> {
    let conf_dir = created.conf_dir().unwrap_or_default().to_owned();
    let JobDefinition { strategy: Some(strategy), topology, .. } = created else { return Ok(()) };
    // A cluster that is still to be created has neither seeds nor data.
    if topology.nodes.len() == topology.new_hosts.len() {
        return Ok(());
    }
    let unreadable = |fact: &str, why: String| {
        let what =
            format!("cannot read the {fact}, which the strategy {} needs: {why}", strategy.name);
        EngineError::not_started(what).at(&observer.host)
    };
    if needs.contains(&StrategyFact::Seeds) {
        let entries = read_seeds(&RemoteShell(&*access.logins, observer), &conf_dir).await;
        let entries = entries.map_err(|why| unreadable("seeds", why))?;
        if let Some(entry) = entries.iter().find(|entry| entry.addresses.is_empty()) {
            return Err(unreadable("seeds", format!("the name {} has no address", entry.host)));
        }
        let addresses = BTreeSet::from_iter(entries.into_iter().flat_map(|entry| entry.addresses));
        let seeds = topology
            .ids()
            .filter(|id| addresses.contains(&topology.node(*id).address.0.to_string()));
        strategy.seeds = Some(seeds.collect());
    }
    if needs.contains(&StrategyFact::Load) {
        let loads = access.cluster.loads(observer).await;
        let loads = BTreeMap::from_iter(
            loads.map_err(|error| unreadable("loads", error.with_hint_text()))?,
        );
        let load = |id| Some((id, *loads.get(&topology.node(id).address)?));
        strategy.loads = topology.ids().filter_map(load).collect();
    }
    Ok(())
}
