//! The cluster as one run sees it, and the steps that adding and removing share.
use crate::{
    factors,
    replication::{self, Replication},
};
use quorate_bootstrap::{BootstrapHost, Installation};
use quorate_lifecycle::Paths;
use quorate_membership::nodes;
use quorate_sdk::{
    Args, Cql, CqlChange, CqlOptions, Failure, Machines, Node, NodeFacts, Outcome, Repairs,
    Tunables,
};

/// The setting that opens the CQL port at a start.
pub(crate) const START_CQL: &str = "start_native_transport";

/// A host with the interfaces that all three commands use.
pub trait DataCenterHost: BootstrapHost + Cql + CqlChange + Machines + Repairs + Tunables {}

impl<H: BootstrapHost + Cql + CqlChange + Machines + Repairs + Tunables> DataCenterHost for H {}

/// A rule that returns a keyspace's next replication, or the reason to refuse it.
pub(crate) type Rule<'a> = &'a dyn Fn(&Replication) -> Result<Replication, String>;

pub(crate) struct Cluster<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) args: &'a Args,
    /// The members, the new hosts, and the nodes that have left.
    pub(crate) nodes: Vec<NodeFacts>,
}

impl<'a, H: DataCenterHost> Cluster<'a, H> {
    pub(crate) fn read(node: &'a Node<H>, args: &'a Args) -> Result<Self, Failure> {
        Ok(Self { node, args, nodes: node.host().topology()?.nodes })
    }

    pub(crate) fn members(&self) -> Vec<&NodeFacts> {
        self.nodes.iter().filter(|node| nodes::is_member(node)).collect()
    }

    pub(crate) fn members_of(&self, center: &str) -> Vec<&NodeFacts> {
        self.members().into_iter().filter(|node| node.data_center == center).collect()
    }

    pub(crate) fn installation(&self) -> Result<Installation, Failure> {
        Installation::read(self.node, Paths::find(self.node, self.args)?)
    }

    /// Reads the keyspaces through a node outside the data center whose CQL ports are `closed`.
    pub(crate) fn keyspaces(&self, closed: &str) -> Result<Vec<Replication>, Failure> {
        let mut via = CqlOptions::default();
        if self.node.facts().data_center == closed {
            let mut open = self.members();
            open.retain(|node| node.data_center != closed && nodes::is_normal(node));
            // Many nodes ask at once, and a retry should not meet the same broken node.
            let index = (self.node.host().random() as usize).checked_rem(open.len());
            let none = || Failure::new("refused", format!("no node outside {closed} is up"));
            via.node = Some(open[index.ok_or_else(none)?].key.clone());
        }
        replication::read(self.node, &via)
    }

    /// Proves that the login may alter the keyspaces that will change, and names them.
    pub(crate) fn check_alterable(&self, changing: &[&Replication]) -> Result<Outcome, Failure> {
        for keyspace in changing {
            replication::check_alterable(self.node, &CqlOptions::default(), keyspace)?;
        }
        replication::await_schema(self.node)?;
        Ok(Outcome::done(format!("will alter {}", names(changing))))
    }

    /// Applies a rule through the run's node. If it refuses one keyspace, none is altered.
    pub(crate) fn alter(&self, keyspaces: &[Replication], rule: Rule) -> Result<Outcome, Failure> {
        let mut altered = Vec::new();
        for (old, new) in keyspaces.iter().zip(factors::decide(keyspaces, rule)?) {
            if *old == new {
                continue;
            }
            let mut is_stale = false;
            replication::alter(self.node, &CqlOptions::default(), &old.keyspace, |now| {
                is_stale = now != *old && now != new;
                if is_stale { now } else { new }
            })?;
            if is_stale {
                let message = format!("somebody has just altered keyspace {}", old.keyspace);
                return Err(Failure::new("changed", message));
            }
            altered.push(old);
        }
        // An earlier attempt may have altered all of them, and failed in this wait.
        if altered.is_empty() {
            replication::await_schema(self.node)?;
        }
        Ok(Outcome::done(format!("altered {}", names(&altered))))
    }

    /// Returns `true` if a node accepts CQL clients now.
    pub(crate) fn serves(&self, peer: &NodeFacts) -> Result<bool, Failure> {
        let unknown = format!("cannot tell whether {} accepts clients", peer.address);
        let facts = self.node.host().refresh(&peer.key);
        let live = facts.map_err(|error| Failure::from(error).because(&unknown))?.live;
        live.and_then(|live| live.serving).ok_or_else(|| Failure::new("nodetool", unknown))
    }
}

/// Returns a setting of cassandra.yaml, or an empty text if it is absent or not a plain value.
pub(crate) fn setting<'a>(own: &'a Installation, key: &str) -> &'a str {
    own.yaml.scalar(key).ok().flatten().unwrap_or_default()
}

/// Refuses a node that serves Thrift, whose clients quorate can neither see nor keep out.
pub(crate) fn check_no_thrift(own: &Installation) -> Result<(), Failure> {
    if !quorate_confedit::is_true(setting(own, "start_rpc")) {
        return Ok(());
    }
    let message = "start_rpc is on, and quorate cannot keep Thrift clients away from a data \
                   center: switch it off with `quorate configure`";
    Err(Failure::new("refused", message))
}

/// Names the first keyspaces, and counts the others.
pub(crate) fn names(keyspaces: &[&Replication]) -> String {
    let first: Vec<_> = keyspaces.iter().take(8).map(|it| it.keyspace.as_str()).collect();
    match keyspaces.len() - first.len() {
        _ if first.is_empty() => "no keyspace".into(),
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
