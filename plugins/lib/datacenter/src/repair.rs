//! Repairs the keyspaces that have replicas in one data center, and later proves that.
//!
//! Every node of the cluster repairs its primary ranges, so each range is repaired once.
use crate::{
    cluster::{Cluster, DataCenterHost, names},
    factors,
    record::{WorkRecord, keyspace_line},
    replication::Replication,
};
use quorate_repair::embedded::{PrimaryRepair, RunPart};
use quorate_sdk::{Failure, NodeFacts, Outcome};

/// The repair that fills a new data center, or the one that saves the writes of a leaving one.
pub(crate) struct RepairPass<'a, H> {
    pub(crate) cluster: &'a Cluster<'a, H>,
    pub(crate) center: &'a str,
    /// The pass's name in the nodes' records.
    pub(crate) step: &'a str,
    /// The advice for a job that can no longer repair all ranges.
    pub(crate) restart_hint: String,
}

impl<H: DataCenterHost> RepairPass<'_, H> {
    fn covers(&self, keyspace: &Replication) -> bool {
        keyspace.factor(self.center) > 0 && keyspace.keyspace != "system_traces"
    }

    /// Returns the record's line for the whole pass. A node that leaves the ring invalidates it,
    /// because its primary ranges may go unrepaired to nodes that have finished.
    fn pass_line(&self) -> String {
        format!("{} with {} nodes", self.step, self.cluster.members().len())
    }

    /// Repairs the keyspaces that the record of the run's node does not have yet.
    pub(crate) fn run(&self) -> Result<Outcome, Failure> {
        let (node, members) = (self.cluster.node, self.cluster.members());
        // The proof would fail too, but only after days of repair.
        self.require_selected(&members)?;
        let (record, sizes) = (WorkRecord::read(node, node.facts())?, factors::sizes(&members));
        let (keyspaces, known) = (self.cluster.keyspaces(self.center)?, node.host().keyspaces()?);
        let covered = Vec::from_iter(keyspaces.iter().filter(|it| self.covers(it)));
        let (pass, mut repaired) = (self.pass_line(), Vec::new());
        let repair = PrimaryRepair::new(node, self.old_replica(&members));
        for (&keyspace, index) in covered.iter().zip(0..) {
            let (name, line) = (&keyspace.keyspace, keyspace_line(&pass, keyspace));
            if record.has(&line) {
                continue;
            }
            // The host computes the ranges from the replication that it has read last.
            let replicas = factors::replicas(keyspace, &sizes);
            let Some(known) =
                known.iter().find(|it| it.name == *name && it.replicas as usize == replicas)
            else {
                node.warn(&format!("{name} has just changed, and is left to a later stage"));
                continue;
            };
            repair.run(known, &line, RunPart { index, count: covered.len() as u64 })?;
            WorkRecord::append(node, &line)?;
            repaired.push(keyspace);
        }
        if !record.has(&pass) {
            WorkRecord::append(node, &pass)?;
        }
        Ok(Outcome::done(format!("repaired {}", names(&repaired))))
    }

    /// Returns a node of another data center if the run's node is in this one, where data may be
    /// missing. The runs choose different nodes.
    fn old_replica<'m>(&self, members: &[&'m NodeFacts]) -> Option<&'m str> {
        let node = self.cluster.node;
        let others = members.iter().filter(|member| member.data_center != self.center);
        let other = others.cycle().nth(node.context().target_index as usize)?;
        (node.facts().data_center == self.center).then_some(other.key.as_str())
    }

    /// Fails if the present stage, which was planned for `nodes`, runs without one of them.
    pub(crate) fn require_selected(&self, nodes: &[&NodeFacts]) -> Result<(), Failure> {
        let left_out = self.cluster.node.context().left_out as usize;
        if left_out + nodes.len() > self.cluster.nodes.len() {
            return Err(self.incomplete("a node of the ring was skipped"));
        }
        Ok(())
    }

    /// Returns a keyspace that one of `members` has not repaired with its present replication.
    /// Fails if one of them has not finished the pass.
    pub(crate) fn find_unrepaired<'k>(
        &self,
        members: &[&NodeFacts],
        keyspaces: &'k [Replication],
    ) -> Result<Option<&'k Replication>, Failure> {
        let (pass, covered) = (self.pass_line(), keyspaces.iter().filter(|it| self.covers(it)));
        let lines: Vec<_> = covered.map(|it| (it, keyspace_line(&pass, it))).collect();
        for (member, done) in members.iter().zip(0..) {
            self.cluster.node.progress_of("checking the repairs", done, members.len() as u64);
            let record = WorkRecord::read(self.cluster.node, member)?;
            if !record.has(&pass) {
                let cause = format!("{} was skipped, or the ring has changed", member.address);
                return Err(self.incomplete(&cause));
            }
            if let Some((keyspace, _)) = lines.iter().find(|(_, line)| !record.has(line)) {
                return Ok(Some(keyspace));
            }
        }
        Ok(None)
    }

    pub(crate) fn incomplete(&self, cause: &str) -> Failure {
        let (center, hint) = (self.center, &self.restart_hint);
        let message = format!("{cause}, so this job cannot repair all of {center}. {hint}");
        Failure::new("incomplete", message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::testing::{Scripted, args, printed};

    #[test]
    fn removed_node_invalidates_the_repair() {
        // Returns the line of a pass in this ring, and the verdict on the record of `n2`.
        let check = |rows: &[&str], record: &str| {
            let job = Scripted::new([]).node("UN").context().job.clone();
            let read = &*format!("peer-script n2 [] {job},n2").leak();
            let (node, args) = (Scripted::new([(read, printed(record))]).node("UN"), args([]));
            let cluster = &Cluster { node: &node, args: &args, nodes: ring(rows) };
            let pass = RepairPass { cluster, center: "dc1", step: "s", restart_hint: "".into() };
            (pass.pass_line(), pass.find_unrepaired(&[&cluster.nodes[1]], &[]).map(drop))
        };
        let (record, _) = check(&["UN"; 3], "");
        assert_eq!(check(&["UN", "UN", "DN"], &record).1, Ok(()));
        assert_eq!(check(&["UN", "UN", "--"], &record).1.unwrap_err().code, "incomplete");
    }
}
