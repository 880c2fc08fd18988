//! Controls and verdicts for tests that change the ring. A stream is named by the node that joins,
//! rebuilds, leaves or is removed.
use std::collections::BTreeSet;
use std::time::Duration;

use super::node_membership::{NodeMembership, RingState};
use crate::cluster_state::ProcessPhase;
use crate::sim::Sim;

impl Sim {
    fn with_membership<T>(&self, node: usize, act: impl FnOnce(&mut NodeMembership) -> T) -> T {
        self.world.with_cluster(|cluster, _| act(&mut cluster.node_mut(node).ring))
    }

    /// Returns the address of a node or spare machine.
    #[must_use]
    pub fn address(&self, node: usize) -> String {
        self.world.machines[node].address.to_string()
    }

    /// Returns the nodes that own tokens.
    #[must_use]
    pub fn ring(&self) -> Vec<usize> {
        self.world.with_cluster(|cluster, _| cluster.nodes_in(RingState::owns_tokens))
    }

    /// Returns a machine's state in the ring.
    #[must_use]
    pub fn ring_state(&self, node: usize) -> RingState {
        self.with_membership(node, |ring| ring.state)
    }

    /// Returns the tokens that a node has, or had last.
    #[must_use]
    pub fn tokens(&self, node: usize) -> Vec<i64> {
        self.world.with_cluster(|cluster, _| cluster.members[node].tokens.clone())
    }

    /// Returns a node's data center and rack.
    #[must_use]
    pub fn location(&self, node: usize) -> (String, String) {
        let member = self.world.with_cluster(|cluster, _| cluster.members[node].clone());
        (member.dc, member.rack)
    }

    /// Returns the seeds that the last start or `reloadseeds` has loaded, without ports.
    #[must_use]
    pub fn seeds(&self, node: usize) -> Vec<String> {
        self.with_membership(node, |ring| ring.seeds.clone())
    }

    /// Returns `true` if the service starts with the machine.
    #[must_use]
    pub fn is_service_enabled(&self, node: usize) -> bool {
        self.world.with_cluster(|cluster, _| cluster.node(node).service_enabled)
    }

    /// Returns `true` while the node's change streams, stalled or not.
    #[must_use]
    pub fn is_streaming(&self, node: usize) -> bool {
        self.with_membership(node, |ring| ring.streams.is_some())
    }

    /// Returns `true` once [`Self::stall_streams`] has taken effect.
    #[must_use]
    pub fn is_stalled(&self, node: usize) -> bool {
        self.with_membership(node, |ring| ring.streams.is_some() && ring.step.is_none())
    }

    /// Makes the node's streams stop when they reach their half.
    pub fn stall_streams(&self, node: usize) {
        self.with_membership(node, |ring| ring.stalls = true);
    }

    /// Ends [`Self::stall_streams`].
    pub fn resume_streams(&self, node: usize) {
        self.world.with_cluster(|cluster, now| cluster.resume_streams(now, node));
    }

    /// Fails the node's running streams, or else its next ones at their half.
    pub fn fail_streams(&self, node: usize) {
        self.world.with_cluster(|cluster, now| match cluster.node(node).ring.streams {
            Some(_) => cluster.fail_streams(now, node),
            None => cluster.node_mut(node).ring.fails_once = true,
        });
    }

    /// Kills a node and empties its data directories. Needs an installation.
    pub fn wipe(&self, node: usize) {
        self.kill(node);
        self.world.with_cluster(|cluster, _| cluster.ledger().wipe(node));
        self.disk(node).wipe().expect("the simulation can't remove its own files");
    }

    /// Kills a node and its SSH server. [`Self::sshd_up`] brings the machine back.
    pub async fn power_off(&self, node: usize) {
        self.kill(node);
        self.sshd_down(node).await;
    }

    /// Makes `nc` time out from and to this machine. Gossip and streams are not affected.
    pub fn block_internode(&self, node: usize, blocked: bool) {
        self.world.with_access(node, |access| access.drops_probes = blocked);
    }

    /// Configures an installed spare for this cluster, with the current members as its seeds.
    pub fn configure_spare(&self, spare: usize, dc: &str, rack: &str) {
        let mut member = self.world.machines[spare].clone();
        (member.dc, member.rack) = (dc.into(), rack.into());
        let seeds: Vec<_> = self.ring().into_iter().map(|node| self.address(node)).collect();
        self.disk(spare)
            .configure(self.spec(), &member, &seeds.join(","))
            .expect("the simulation can't write its own files");
    }

    /// Configures and launches a spare, as a second operator would.
    pub fn start_join(&self, spare: usize, dc: &str, rack: &str) {
        self.configure_spare(spare, dc, rack);
        self.start_node(spare);
    }

    /// Starts `nodetool decommission --force`, as a second operator would.
    ///
    /// # Panics
    /// If the node is not live, or refuses.
    pub fn start_decommission(&self, node: usize) {
        assert!(self.is_live(node), "node {node} is down");
        let version = self.version(node);
        self.world
            .with_cluster(|cluster, now| cluster.decommission(now, node, version, true))
            .expect("the node refuses to leave");
    }

    /// Moves a node's departure into the past. An expired entry stays in gossip, as a ghost does.
    pub fn age_gossip(&self, node: usize, by: Duration) {
        let by_ms = by.as_millis() as u64;
        self.with_membership(node, |ring| ring.expires_ms = ring.expires_ms.saturating_sub(by_ms));
    }

    /// Gives a spare's address a `LEFT` entry of this age, which `describecluster` lists as
    /// unreachable until it is assassinated.
    pub fn add_ghost(&self, spare: usize, age: Duration) {
        self.world.with_cluster(|cluster, now| {
            cluster.draw_identity(spare, self.spec().vnodes);
            cluster.depart(now, spare, RingState::Left);
            cluster.node_mut(spare).ring.lingers = true;
        });
        self.age_gossip(spare, age);
    }

    /// Makes the next assassinations of a node succeed without any effect.
    pub fn survive_assassinations(&self, node: usize, times: usize) {
        self.with_membership(node, |ring| ring.survives_assassinations = times);
    }

    /// Writes rows into every range. Nodes that are down miss them; there are no hints.
    pub fn write_rows(&self) {
        self.world.with_cluster(|cluster, _| cluster.write_rows());
    }

    /// Describes the rows that a running replica lacks, by node and range.
    #[must_use]
    pub fn missing_rows(&self) -> Vec<String> {
        let mut running = self.ring();
        running.retain(|node| self.phase(*node) != ProcessPhase::Down);
        self.report_rows(|replicas, holders| {
            let lack = replicas.iter().filter(|it| running.contains(it) && !holders.contains(it));
            lack.map(|node| format!("{} lacks", self.address(*node))).collect()
        })
    }

    /// Describes the rows that none of their replicas holds, by range.
    #[must_use]
    pub fn lost_rows(&self) -> Vec<String> {
        self.report_rows(|replicas, holders| {
            let is_lost = !replicas.iter().any(|node| holders.contains(node));
            is_lost.then(|| "no replica has".to_owned()).into_iter().collect()
        })
    }

    /// Describes the rows that a cleanup would drop from a member, by node and range.
    #[must_use]
    pub fn surplus_rows(&self) -> Vec<String> {
        let ring = self.ring();
        self.report_rows(|replicas, holders| {
            let keep = holders.iter().filter(|it| ring.contains(it) && !replicas.contains(it));
            keep.map(|node| format!("{} still has", self.address(*node))).collect()
        })
    }

    /// Gives a table a secondary index, which stands for all rows of the keyspace.
    pub fn add_index(&self, keyspace: &str, table: &str, name: &str) {
        let key = (keyspace.into(), table.into());
        self.world.schema().tables.entry(key).or_default().index = Some(name.into());
    }

    /// Returns the nodes that hold rows which the index of [`Self::add_index`] does not find.
    #[must_use]
    pub fn nodes_with_unindexed_rows(&self, keyspace: &str) -> Vec<usize> {
        self.world.with_cluster(|cluster, _| {
            Vec::from_iter(cluster.ledger().nodes_with_unindexed_rows(keyspace))
        })
    }

    fn report_rows(
        &self,
        findings: impl Fn(&[usize], &BTreeSet<usize>) -> Vec<String>,
    ) -> Vec<String> {
        self.world.with_cluster(|cluster, _| {
            let all = 0..cluster.nodes.len();
            let empty: BTreeSet<_> = all.filter(|it| cluster.node(*it).started_empty).collect();
            cluster.ledger().report(|replicas, holders| findings(replicas, &(holders - &empty)))
        })
    }

    /// Describes every change of the ring that began during another one.
    #[must_use]
    pub fn overlapping_changes(&self) -> Vec<String> {
        self.world.with_cluster(|cluster, _| cluster.overlapping_changes.clone())
    }
}
