//! `nodetool cms describe`, from 6.0 on.
use super::CallContext;

impl CallContext<'_> {
    pub(super) fn cms_describe(&self) -> String {
        let members = &self.cluster.metadata_members;
        let endpoint = |node: &usize| format!("/{}:7000", self.cluster.members[*node].address);
        let is_member = members.contains(&self.node);
        format!(
            "Cluster Metadata Service:\nCMS Identifier: 2147000153\nMembers: {}\nNeeds reconfiguration: {}\nIs Member: {is_member}\nService State: {}\nIs Migrating: false\nEpoch: 9\nLocal Pending Count: 0\nCommits Paused: false\nReplication factor: ReplicationParams{{class=org.apache.cassandra.locator.MetaStrategy, {}}}\n",
            members.iter().map(endpoint).collect::<Vec<_>>().join(","),
            members.len() == 1,
            if is_member { "LOCAL" } else { "REMOTE" },
            self.metadata_factors()
        )
    }

    /// The options of the service's keyspace: `dc1=3`.
    pub(super) fn metadata_factors(&self) -> String {
        let factors = self.cluster.metadata_factors();
        factors.iter().map(|(dc, count)| format!("{dc}={count}")).collect::<Vec<_>>().join(", ")
    }
}
