//! Finds the current addresses of a continued job's nodes; the journal has only their earlier ones.
use crate::{
    EngineError, Session,
    hosts::{ansible_inventory::connection_variables::LoginFlags, host_map::HostMap},
    recover::pending_records::PendingRecords,
};
use quorate_journal::{JobView, NodeHost, Record, RunHistory, update_hosts};
use quorate_ports::LoginTransport;
use quorate_ring::{NodeId, Topology};
use quorate_runner::{GossipAddresses, LocateError, read_gossip_addresses, verify_hosts};
use quorate_schedule::{NodePhase, NodeRun};
use quorate_spec::{Addressing, Targets};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

/// The inputs for locating the nodes of a continued job.
pub(crate) struct NodeSearch<'a> {
    pub(crate) session: &'a Session,
    pub(crate) logins: &'a Arc<dyn LoginTransport>,
    pub(crate) cluster: &'a Arc<dyn quorate_ports::Cluster>,
    pub(crate) host_map: Option<&'a Path>,
    /// Nodes that failed and are to run again.
    pub(crate) retried: &'a BTreeSet<NodeId>,
    /// Nodes that were interrupted in the middle of their command. They do not wait for other
    /// nodes.
    pub(crate) interrupted: &'a BTreeMap<NodeId, RunHistory>,
    /// This is a handover from a process that knew where its nodes are.
    pub(crate) same_run: bool,
}

/// The result of locating a job's nodes.
pub(crate) struct NodeSearchResult {
    /// The nodes that are down now; `None` if no node reported the ring.
    pub(crate) down: Option<BTreeSet<NodeId>>,
    /// No node may start until the operator says where a missing node is reached.
    pub(crate) blocks_starts: bool,
}

impl NodeSearch<'_> {
    /// Finds each moved node by its host id, and adds its new address to `pending`.
    ///
    /// # Errors
    /// A node that the job would touch has moved and cannot be found. The error names it, with the
    /// host map line that helps.
    pub(crate) async fn locate_nodes(
        &self,
        view: &mut JobView,
        pending: &mut PendingRecords,
    ) -> Result<NodeSearchResult, EngineError> {
        let mut new =
            view.job.topology().new_hosts.iter().filter_map(|id| view.job.machines().get(id));
        if let Some(deleted) = new.find(|machine| machine.is_deleted) {
            let name = &deleted.machine.name;
            let what =
                format!("the job's machine {name} was deleted, and its address may be reused");
            return Err(EngineError::not_started(what).hint("start a new job"));
        }
        // No Cassandra can report a host id, so the SSH host keys alone prove the machines.
        if !view.job.has_ring() {
            if self.host_map.is_some() {
                let what = "--host-map cannot be used while the job's cluster has no running node";
                return Err(EngineError::usage(what));
            }
            view.roster.unverified.clear();
            return Ok(NodeSearchResult { down: None, blocks_starts: false });
        }
        let mut records = Vec::new();
        let mut hosts = view.roster.hosts.clone();
        let mut addresses = view.definition.addresses.clone();
        let map = self.read_host_map()?;
        if let Some(map) = &map {
            map.apply(self.logins, view.job.topology(), &mut hosts).await?;
            addresses.extend(map.entries_to_store());
            records.push(Record::Addresses(map.entries_to_store()));
        }
        let mut before = (**view.job.topology()).clone();
        for (id, address) in &view.roster.moved_addresses {
            before.nodes[id.index()].address = *address;
        }
        self.cluster.expect_topology(&before, &hosts);
        let observed = self.observe_addresses(&before, &hosts).await?;
        let addresses_now = observed.as_ref().map(|observed| &observed.addresses);
        let mut now = before.clone();
        for (id, address) in addresses_now.into_iter().flatten() {
            now.nodes[id.index()].address = *address;
        }
        update_hosts(&mut hosts, &addresses, &before, &now);
        if let Some(map) = &map {
            map.apply(self.logins, &now, &mut hosts).await?;
            // The file may still list the nodes that have left during the job.
            match map.check_all_used() {
                Err(unused) if !now.gone.is_subset(&now.new_hosts) => {
                    self.session.caller.report(&format!("{}; ignoring it", unused.message))
                }
                checked => checked?,
            }
        }
        let mut sought: BTreeSet<NodeId> = now.readdressed_since(&before).collect();
        sought.extend(&view.roster.unverified);
        sought.extend(before.ids().filter(|id| hosts[id.index()] != view.roster.hosts[id.index()]));
        let mut runs = self.nodes_to_run(view);
        // A node that joins or leaves has no host id to show, so its SSH host key alone proves it.
        let is_listed = |id: &NodeId| addresses_now.is_some_and(|listed| listed.contains_key(id));
        let (policy, topology) = (view.job.policy(), view.job.topology());
        runs.retain(|id| is_listed(id) || !policy.expects_outside(topology, *id));
        match addresses_now {
            // A node that has left the ring may have passed its address on to another.
            Some(observed) => sought.extend(runs.iter().filter(|id| !observed.contains_key(id))),
            None if self.same_run => {}
            None => view.roster.unverified.extend(&runs),
        }
        let named: BTreeSet<NodeId> =
            before.ids().filter(|id| is_mapped_by_host_id(&now, &addresses, *id)).collect();
        let mut lost = BTreeMap::new();
        let up = observed.as_ref().map(|observed| observed.up.clone()).unwrap_or_default();
        let proved = verify_hosts(self.cluster, &now, &hosts, &sought, &named, &up).await;
        for (node, answer) in proved {
            match answer {
                Ok(host) => {
                    let address = now.node(node).address;
                    records.push(Record::NodeLocated { node, address, host });
                }
                Err(why) => drop(lost.insert(node, why)),
            }
        }
        pending.apply(self.session.clock.now(), view, records)?;
        let blocks_starts =
            self.handle_missing_nodes(view, &now, &hosts, &runs, observed.as_ref(), lost)?;
        let down =
            observed.map(|observed| now.ids().filter(|id| !observed.up.contains(id)).collect());
        Ok(NodeSearchResult { down, blocks_starts })
    }

    /// Returns the addresses that gossip shows now; `None` if no node answers.
    async fn observe_addresses(
        &self,
        before: &Topology,
        hosts: &[NodeHost],
    ) -> Result<Option<GossipAddresses>, EngineError> {
        match read_gossip_addresses(self.cluster, before, hosts).await {
            Ok(observed) => Ok(Some(observed)),
            Err(LocateError::NoAnswer(why)) => {
                self.session.caller.report(&format!(
                    "cannot read the nodes' current addresses: {why}. Each node must confirm its \
                     host id before anything runs on it. If addresses have changed or Cassandra \
                     is down, add --host-map FILE with lines `HOST_ID HOST`"
                ));
                Ok(None)
            }
            // A wrong password would be offered again and again, until the account is locked.
            Err(LocateError::LoginRefused(error)) => {
                Err(EngineError::not_started(&error.message).hint(&error.hint))
            }
            Err(error @ LocateError::NewHostIds(_)) => Err(EngineError::not_started(error)
                .hint("a job cannot continue across that upgrade; start a new job")),
            Err(other @ LocateError::OtherCluster(_)) => {
                let lines = before.nodes.iter().filter_map(|node| node.host_id.as_ref());
                let lines: Vec<String> = lines.map(|id| format!("{id} HOST")).collect();
                Err(EngineError::not_started(format!(
                    "{other}, and no node of the job's cluster answers"
                ))
                .hints(host_map_hints("give the nodes' new addresses", lines)))
            }
        }
    }

    /// Returns the nodes that the job still has to run or to confirm.
    fn nodes_to_run(&self, view: &JobView) -> BTreeSet<NodeId> {
        let runs = |(id, run): &(&NodeId, &NodeRun)| match run.phase {
            NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming => true,
            NodePhase::Failed => self.retried.contains(id),
            NodePhase::Done | NodePhase::Skipped => false,
        };
        view.job
            .nodes()
            .iter()
            .filter(runs)
            .map(|(id, _)| *id)
            .chain(view.job.targets_for_later_stages())
            .collect()
    }

    fn read_host_map(&self) -> Result<Option<HostMap>, EngineError> {
        let Some(path) = self.host_map else { return Ok(None) };
        let reach = Addressing { host_map: Some(path.to_owned()), ..Addressing::default() };
        let caller = &self.session.caller;
        HostMap::read(caller, &Targets::default(), &reach, LoginFlags::default()).map(Some)
    }

    /// Handles the nodes that were not found. One that would run refuses the job, unless it is
    /// down, and so cannot report its host id, or gossip no longer shows it. Such a node is
    /// verified later, before anything runs on it.
    ///
    /// If an interrupted node was found, the job is not refused: that node continues, no other
    /// starts, and this returns `true`.
    fn handle_missing_nodes(
        &self,
        view: &mut JobView,
        now: &Topology,
        hosts: &[NodeHost],
        runs: &BTreeSet<NodeId>,
        observed: Option<&GossipAddresses>,
        lost: BTreeMap<NodeId, String>,
    ) -> Result<bool, EngineError> {
        let observes = view.job.policy().observes();
        let left =
            |id: &NodeId| observed.is_some_and(|observed| !observed.addresses.contains_key(id));
        let up = |id: &NodeId| observed.is_some_and(|observed| observed.up.contains(id));
        let needed = |id: &NodeId| runs.contains(id) && (up(id) || !observes && !left(id));
        let (mut missing, mut lines) = (Vec::new(), Vec::new());
        for (id, why) in &lost {
            let (node, key) = (now.node(*id), view.key(*id));
            let place = match observed {
                _ if left(id) => "is no longer in gossip,".into(),
                Some(_) => format!("is at {} according to gossip,", node.address),
                None => "must confirm its host id before anything runs on it,".to_owned(),
            };
            let text = format!("{key} {place} and was not found: {why}");
            if !needed(id) {
                self.session.caller.report(&text);
                continue;
            }
            missing.push(text);
            lines.extend(node.host_id.as_ref().map(|host_id| format!("{host_id} HOST")));
        }
        let blocks_starts = !missing.is_empty();
        if blocks_starts {
            let hints = host_map_hints("give the node's new address", lines);
            let mut error =
                EngineError::not_started(missing.remove(0)).causes(missing).hints(hints);
            // An interrupted node that was found does not wait for the others.
            if self.interrupted.keys().all(|id| lost.contains_key(id)) {
                return Err(error);
            }
            error.message.insert_str(0, "work begins on no other node: ");
            self.session.caller.warn(&error);
        }
        for id in lost.into_keys() {
            // Later searches use the address that gossip shows now.
            if let Some(address) = observed.and_then(|observed| observed.addresses.get(&id)) {
                view.roster.moved_addresses.insert(id, *address);
            }
            view.roster.hosts[id.index()].host.clone_from(&hosts[id.index()].host);
            view.roster.unverified.insert(id);
        }
        Ok(blocks_starts)
    }
}

/// Copies into `view` the node locations that were found while another process still ran the job.
/// `before` has them, and the journal does not.
///
/// # Errors
/// The records are inconsistent with `view`.
pub(crate) fn carry_over_locations(
    before: &JobView,
    found: &PendingRecords,
    view: &mut JobView,
    pending: &mut PendingRecords,
) -> Result<(), EngineError> {
    // If the topology was read again since, it has the newer addresses.
    if before.roster.topology == view.roster.topology {
        for it in found.0.iter().filter(|it| matches!(it.record, Record::NodeLocated { .. })) {
            pending.apply(it.at, view, vec![it.record.clone()])?;
        }
    }
    view.roster.unverified.extend(&before.roster.unverified);
    Ok(())
}

/// Formats a hint with the lines that the host map needs.
fn host_map_hints(what: &str, lines: Vec<String>) -> impl Iterator<Item = String> {
    [format!("{what}: add --host-map FILE, and put this in the file:")].into_iter().chain(lines)
}

/// Returns `true` if the operator mapped this node by its host id.
fn is_mapped_by_host_id(
    topology: &Topology,
    addresses: &BTreeMap<String, String>,
    id: NodeId,
) -> bool {
    topology.node(id).host_id.as_ref().is_some_and(|host| addresses.contains_key(host.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record, view_of};
    use quorate_schedule::Policy;

    #[test]
    fn handover_keeps_located_nodes() {
        let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut view = view_of(created_record(topology, Policy::default()), 0);
        let (mut before, mut found, mut pending) =
            (view.clone(), PendingRecords::default(), PendingRecords::default());
        let (node, address) = (NodeId(1), view.roster.address(NodeId(2)));
        let record = Record::NodeLocated { node, address, host: "moved".into() };
        found.apply(5, &mut before, vec![record]).unwrap();
        before.roster.unverified.insert(NodeId(2));
        carry_over_locations(&before, &found, &mut view, &mut pending).unwrap();
        assert_eq!(view.roster, before.roster);
        assert_eq!(pending.0, found.0);
    }
}
