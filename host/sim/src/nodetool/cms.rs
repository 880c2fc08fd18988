//! `nodetool cms describe`, from 6.0 on.
use super::CallContext;

impl CallContext<'_> {
    pub(super) fn cms_describe(&self) -> String {
        let lines = self.cms_facts().map(|(_, label, value)| format!("{label}: {value}\n"));
        format!("Cluster Metadata Service:\n{}", lines.concat())
    }

    /// Returns each fact's key in JMX, its label in nodetool, and its value.
    pub(crate) fn cms_facts(&self) -> [(&'static str, &'static str, String); 10] {
        let members = &self.cluster.metadata_members;
        let endpoint = |node: &usize| format!("/{}:7000", self.cluster.members[*node].address);
        let is_member = members.contains(&self.node);
        let (class, factors) =
            ("org.apache.cassandra.locator.MetaStrategy", self.metadata_factors());
        let replication = format!("ReplicationParams{{class={class}, {factors}}}");
        [
            ("CMS_ID", "CMS Identifier", "2147000153".into()),
            ("MEMBERS", "Members", members.iter().map(endpoint).collect::<Vec<_>>().join(",")),
            ("NEEDS_RECONFIGURATION", "Needs reconfiguration", (members.len() == 1).to_string()),
            ("IS_MEMBER", "Is Member", is_member.to_string()),
            ("SERVICE_STATE", "Service State", if is_member { "LOCAL" } else { "REMOTE" }.into()),
            ("IS_MIGRATING", "Is Migrating", "false".into()),
            ("EPOCH", "Epoch", "9".into()),
            ("LOCAL_PENDING", "Local Pending Count", "0".into()),
            ("COMMITS_PAUSED", "Commits Paused", "false".into()),
            ("REPLICATION_FACTOR", "Replication factor", replication),
        ]
    }

    /// The options of the service's keyspace: `dc1=3`.
    pub(super) fn metadata_factors(&self) -> String {
        let factors = self.cluster.metadata_factors();
        factors.iter().map(|(dc, count)| format!("{dc}={count}")).collect::<Vec<_>>().join(", ")
    }
}
