//! Decides whether two rings are one cluster, and whether a host is a given node.
//!
//! Before Cassandra 6, host ids are random, so a host id proves both. From 6 on they are counters
//! that repeat in every cluster, so the cluster's name and the tokens must match too. Clusters that
//! agree in name, host ids and tokens cannot be told apart.
use crate::{Address, ClusterName, HostId, NodeId, RingMember, Topology};
use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    vec::Vec,
};

/// The start of every host id that Cassandra 6 makes from a node's number (`NodeId.toUUID`).
const COUNTER_PREFIX: &str = "6d194555-f6eb-41d0-c000-";

impl HostId {
    /// Returns `true` if other clusters have this host id too, so that it proves nothing alone.
    pub fn is_counter(&self) -> bool {
        let start = self.as_str().get(..COUNTER_PREFIX.len());
        start.is_some_and(|start| start.eq_ignore_ascii_case(COUNTER_PREFIX))
    }
}

/// The facts by which a cluster is recognised.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingIdentity {
    /// The cluster's name.
    pub cluster: ClusterName,
    /// The nodes that have a host id.
    pub members: Vec<MemberIdentity>,
}

/// A node of a [`RingIdentity`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberIdentity {
    /// Its host id.
    pub host_id: HostId,
    /// Its address in gossip.
    pub address: String,
    /// Its lowest token. `None` if it has none, or an older quorate saved the node.
    pub first_token: Option<String>,
}

/// The relation of two rings. A member is one of the first ring that the second has too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RingMatch<'a> {
    /// They are one cluster, and host ids mean the same nodes in both.
    Same(&'a MemberIdentity),
    /// They are one cluster before and after its upgrade to Cassandra 6, which replaces all host
    /// ids.
    Upgraded(&'a MemberIdentity),
    /// They are different clusters.
    Other,
}

impl<'a> RingMatch<'a> {
    /// Returns a node that both rings have; `None` if they are different clusters.
    pub fn shared_member(self) -> Option<&'a MemberIdentity> {
        match self {
            Self::Same(member) | Self::Upgraded(member) => Some(member),
            Self::Other => None,
        }
    }
}

impl RingIdentity {
    /// Compares two rings.
    ///
    /// One shared random host id makes them one cluster. Otherwise they need the same name, and
    /// more than half of the nodes that both list must have the same first token. One token would
    /// not do: rings with computed `initial_token`s begin at the same token. All would be too many:
    /// nodes move.
    pub fn compare(&self, other: &Self) -> RingMatch<'_> {
        let by_id: BTreeMap<_, _> = other.members.iter().map(|it| (&it.host_id, it)).collect();
        let same_id = || self.members.iter().filter_map(|it| Some((it, *by_id.get(&it.host_id)?)));
        if let Some((member, _)) = same_id().find(|(it, _)| !it.host_id.is_counter()) {
            return RingMatch::Same(member);
        }
        if self.cluster != other.cluster {
            return RingMatch::Other;
        }
        if let Some(member) = member_if_tokens_agree(same_id()) {
            return RingMatch::Same(member);
        }
        let by_address: BTreeMap<_, _> = other.members.iter().map(|it| (&it.address, it)).collect();
        let upgraded = (self.members.iter())
            .filter_map(|it| Some((it, *by_address.get(&it.address)?)))
            .filter(|(own, other)| own.host_id.is_counter() != other.host_id.is_counter());
        member_if_tokens_agree(upgraded).map_or(RingMatch::Other, RingMatch::Upgraded)
    }
}

/// Returns the first member whose partner has the same token, if more than half of the pairs with
/// known tokens agree.
fn member_if_tokens_agree<'a, 'b>(
    pairs: impl Iterator<Item = (&'a MemberIdentity, &'b MemberIdentity)>,
) -> Option<&'a MemberIdentity> {
    let (agreeing, differing): (Vec<_>, Vec<_>) = pairs
        .filter(|(own, other)| own.first_token.is_some() && other.first_token.is_some())
        .partition(|(own, other)| own.first_token == other.first_token);
    agreeing.first().map(|(own, _)| *own).filter(|_| agreeing.len() > differing.len())
}

/// The facts that a host must report to count as a given node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExpectedNode {
    /// The node's host id.
    pub host_id: HostId,
    cluster: ClusterName,
    /// Looked up only if the host id is a counter.
    first_token: Option<String>,
}

/// The relation of a host to an [`ExpectedNode`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeMatch {
    /// The host is the node.
    Same,
    /// The host is another node.
    Other(NodeMismatch),
    /// The host has the node's host id, and its tokens do not decide: a single token may have
    /// moved, and a node that joins, moves or leaves reports none. The host is the node if its
    /// ring is the node's cluster.
    DependsOnRing,
}

/// The difference between a host and the expected node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeMismatch {
    /// The host has this other host id.
    #[error("host id {0}")]
    HostId(HostId),
    /// The host belongs to a cluster with this other name.
    #[error("the same host id in cluster {0}")]
    Cluster(ClusterName),
    /// The host belongs to a cluster with other tokens.
    #[error("the same host id but other tokens")]
    Tokens,
}

impl ExpectedNode {
    /// Describes a node of `cluster` by its host id and its lowest token.
    pub fn new(host_id: HostId, cluster: ClusterName, first_token: Option<String>) -> Self {
        let first_token = first_token.filter(|_| host_id.is_counter());
        Self { host_id, cluster, first_token }
    }

    /// Compares the node with what a host reports about itself. `cluster` is `None` if the host was
    /// not asked for it.
    pub fn compare(
        &self,
        host_id: &HostId,
        cluster: Option<&ClusterName>,
        tokens: &[String],
    ) -> NodeMatch {
        if *host_id != self.host_id {
            return NodeMatch::Other(NodeMismatch::HostId(host_id.clone()));
        }
        if !host_id.is_counter() {
            return NodeMatch::Same;
        }
        if let Some(other) = cluster.filter(|name| **name != self.cluster) {
            return NodeMatch::Other(NodeMismatch::Cluster(other.clone()));
        }
        match &self.first_token {
            Some(token) if tokens.contains(token) => NodeMatch::Same,
            Some(_) if tokens.len() > 1 => NodeMatch::Other(NodeMismatch::Tokens),
            Some(_) | None => NodeMatch::DependsOnRing,
        }
    }
}

impl Topology {
    /// Returns `true` if the host ids of this cluster repeat in other clusters.
    pub fn has_counter_host_ids(&self) -> bool {
        self.nodes.iter().filter_map(|node| node.host_id.as_ref()).any(HostId::is_counter)
    }

    /// Returns the identity of the ring, including the nodes that are gone.
    pub fn identity(&self) -> RingIdentity {
        self.identity_of((0..self.nodes.len() as u32).map(NodeId))
    }

    /// Returns the identity of the ring with these nodes, in this order.
    pub fn identity_of(&self, nodes: impl Iterator<Item = NodeId>) -> RingIdentity {
        let mut first_tokens = alloc::vec![None; self.nodes.len()];
        for (token, owner) in self.ring.owned() {
            first_tokens[owner.index()].get_or_insert(token);
        }
        let member = |id: NodeId| {
            Some(MemberIdentity {
                host_id: self.node(id).host_id.clone()?,
                address: self.node(id).address.to_string(),
                first_token: first_tokens[id.index()].map(|token| token.to_string()),
            })
        };
        RingIdentity { cluster: self.cluster.clone(), members: nodes.filter_map(member).collect() }
    }

    /// Returns `true` if `other` is this cluster under the same name, and its host ids mean the
    /// same nodes.
    pub fn is_same_cluster(&self, other: &Self) -> bool {
        self.cluster == other.cluster
            && matches!(self.identity().compare(&other.identity()), RingMatch::Same(_))
    }

    /// Returns what a host must report to count as this node; `None` if the node has no lasting
    /// host id.
    pub fn expected_node(&self, id: NodeId) -> Option<ExpectedNode> {
        let host_id = self.node(id).host_id.clone().filter(|_| !self.new_hosts.contains(&id))?;
        let find_token = || self.ring.owned().iter().find(|(_, owner)| *owner == id);
        let first = host_id.is_counter().then(find_token).flatten();
        let first_token = first.map(|(token, _)| token.to_string());
        Some(ExpectedNode { host_id, cluster: self.cluster.clone(), first_token })
    }

    /// Returns [`Topology::expected_node`] for all nodes in the ring, in one pass over the tokens.
    pub fn expected_nodes(&self) -> Vec<(NodeId, ExpectedNode)> {
        let is_known =
            |id: &NodeId| self.node(*id).host_id.is_some() && !self.new_hosts.contains(id);
        let ids = || self.ids().filter(is_known);
        let expected = |member: MemberIdentity| {
            ExpectedNode::new(member.host_id, self.cluster.clone(), member.first_token)
        };
        ids().zip(self.identity_of(ids()).members.into_iter().map(expected)).collect()
    }

    /// Returns `true` if these rows of `status` may be of another cluster with the same host ids.
    /// Rows have neither a cluster's name nor tokens, so most nodes must be at their known
    /// addresses.
    pub fn may_be_foreign_view(&self, rows: &[RingMember]) -> bool {
        let known: BTreeMap<&HostId, Address> = (self.ids().map(|id| self.node(id)))
            .filter_map(|node| Some((node.host_id.as_ref()?, node.address)))
            .filter(|(host_id, _)| host_id.is_counter())
            .collect();
        let (in_place, elsewhere): (Vec<bool>, Vec<bool>) = (rows.iter())
            .filter_map(|row| Some(*known.get(row.host_id.as_ref()?)? == row.address))
            .partition(|is_in_place| *is_in_place);
        elsewhere.len() > in_place.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    fn counter(number: u8) -> HostId {
        HostId::new(format!("{COUNTER_PREFIX}{number:012x}"))
    }

    /// Returns a ring of Cassandra 6 from each node's number and first token.
    fn ring(name: &str, nodes: &[(u8, i64)]) -> RingIdentity {
        let member = |(number, token): &(u8, i64)| MemberIdentity {
            host_id: counter(*number),
            address: format!("10.0.0.{number}"),
            first_token: Some(token.to_string()),
        };
        RingIdentity {
            cluster: ClusterName::new(name),
            members: nodes.iter().map(member).collect(),
        }
    }

    fn with_random_ids(mut ring: RingIdentity, prefix: &str) -> RingIdentity {
        for member in &mut ring.members {
            member.host_id = HostId::new(format!("{prefix}-{}", member.address));
        }
        ring
    }

    const NODES: [(u8, i64); 3] = [(1, -90), (2, -30), (3, 30)];

    #[test]
    fn equal_counters_do_not_make_one_cluster() {
        let own = ring("shop", &NODES);
        for other in [
            ring("shop", &[(1, 1), (2, 2), (3, 3)]),
            ring("staging", &NODES),
            ring("shop", &[(1, -90), (2, 0)]),
            ring("shop", &[(1, -90), (2, -60), (3, -30), (4, 0), (5, 30), (6, 60)]),
        ] {
            assert_eq!(own.compare(&other), RingMatch::Other, "{other:?}");
            assert_eq!(other.compare(&own), RingMatch::Other, "{other:?}");
        }
    }

    #[test]
    fn cluster_is_recognised_after_ring_changes() {
        let own = ring("shop", &NODES);
        let mut readdressed = own.clone();
        readdressed.members.iter_mut().for_each(|member| member.address.insert(0, '1'));
        for later in [
            ring("shop", &[(1, -90), (2, -30), (3, 30), (4, 60)]),
            ring("shop", &[(3, 30)]),
            ring("shop", &[(1, -90), (2, 0), (3, 30)]),
            ring("shop", &[(1, -90), (4, -30), (5, 30)]),
            readdressed,
        ] {
            assert!(matches!(own.compare(&later), RingMatch::Same(_)), "{later:?}");
        }
    }

    #[test]
    fn random_host_ids_decide_alone() {
        let own = with_random_ids(ring("shop", &NODES), "a");
        let renamed = with_random_ids(ring("other", &[(2, 7)]), "a");
        assert_eq!(own.compare(&renamed), RingMatch::Same(&own.members[1]));
        assert_eq!(own.compare(&with_random_ids(ring("shop", &NODES), "b")), RingMatch::Other);
    }

    #[test]
    fn upgrade_is_recognised_by_addresses_and_tokens() {
        let after = ring("shop", &NODES);
        let mut before = with_random_ids(after.clone(), "a");
        assert_eq!(before.compare(&after), RingMatch::Upgraded(&before.members[0]));
        assert_eq!(after.compare(&before), RingMatch::Upgraded(&after.members[0]));
        assert_eq!(before.compare(&ring("shop", &[(1, 1), (2, 2), (3, 3)])), RingMatch::Other);
        before.members.iter_mut().for_each(|member| member.first_token = None);
        assert_eq!(before.compare(&after), RingMatch::Other);
    }

    #[test]
    fn host_with_a_counter_must_show_name_and_token() {
        let (shop, staging) = (ClusterName::new("shop"), ClusterName::new("staging"));
        let node =
            ExpectedNode { host_id: counter(1), cluster: shop, first_token: Some("-5".into()) };
        let compare = |number, cluster, tokens: &[&str]| {
            let tokens: Vec<String> = tokens.iter().map(|token| (*token).into()).collect();
            node.compare(&counter(number), cluster, &tokens)
        };
        let other = NodeMatch::Other;
        assert_eq!(compare(1, Some(&node.cluster), &["7", "-5"]), NodeMatch::Same);
        assert_eq!(compare(2, None, &["-5"]), other(NodeMismatch::HostId(counter(2))));
        assert_eq!(compare(1, None, &["7", "8"]), other(NodeMismatch::Tokens));
        let renamed = other(NodeMismatch::Cluster(staging.clone()));
        assert_eq!(compare(1, Some(&staging), &["-5"]), renamed);
        assert_eq!(compare(1, None, &["7"]), NodeMatch::DependsOnRing);
        assert_eq!(compare(1, None, &[]), NodeMatch::DependsOnRing);
    }
}
