//! Decides whether a change of the ring may start, by placing every keyspace before and after it.
use crate::{HeldRange, Member, MemberMode, Replication, place_replicas};
use std::collections::BTreeSet;

/// A change of the ring. Nodes are indexes into [`ClusterState::members`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A new host joins.
    Join(Member),
    /// A host takes the tokens of a dead node. Only its data center and rack count.
    Replace(usize, Member),
    /// A member is stopped, and streams all of its data again.
    Rebuild(usize),
    /// A member is decommissioned.
    Leave(usize),
    /// A dead node is removed, and other replicas stream its data.
    Remove(usize),
    /// A dead node is removed without streams. `None`: the endpoint is not in the ring.
    Assassinate(Option<usize>),
}

/// The exceptions that the operator has allowed.
#[derive(Clone, Debug, Default)]
pub struct Exceptions {
    /// Nodes that are no source of data, and that may be down.
    pub also_dead: BTreeSet<usize>,
    /// Keyspaces that need no live source.
    pub accept_loss: BTreeSet<String>,
    /// Keyspaces that may fall below their factor when a dead node is removed.
    pub accept_fewer_replicas: BTreeSet<String>,
    /// A rack may be added or removed.
    pub allow_rack_change: bool,
}

/// A reason why a change may not start.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Objection {
    /// This node joins, leaves or moves.
    OtherChange(usize),
    /// This node is down, and not named as dead.
    NodeDown(usize),
    /// The node that is replaced or removed is up.
    DeadIsUp,
    /// The live nodes have several schema versions.
    MixedSchemas,
    /// The live nodes have several releases.
    MixedReleases,
    /// A live node runs 5.1 or later.
    UnsupportedRelease,
    /// The new host's data center has no node.
    UnknownDataCenter,
    /// The replacement is not in the dead node's rack.
    WrongRack,
    /// A range of this keyspace would have fewer replicas than its factor.
    BelowFactor(String),
    /// The replicas of a range would spread over another number of racks.
    RackChange,
    /// A range of this keyspace has no live replica to stream from.
    NoSource(String),
    /// The same for a replacement, and a keyspace with several replicas. No exception helps.
    CannotBootstrap(String),
}

/// A cluster at one moment. Members without tokens are not in the ring.
#[derive(Clone, Debug, Default)]
pub struct ClusterState {
    /// The nodes.
    pub members: Vec<Member>,
    /// The nodes that are down.
    pub down: BTreeSet<usize>,
    /// Each node's release, as major, minor and patch number.
    pub releases: Vec<[u32; 3]>,
    /// Each node's schema version.
    pub schemas: Vec<u32>,
    /// The keyspaces with their names.
    pub keyspaces: Vec<(String, Replication)>,
}

impl Change {
    fn dead(&self) -> Option<usize> {
        match self {
            Self::Replace(dead, _) | Self::Remove(dead) => Some(*dead),
            Self::Assassinate(dead) => *dead,
            Self::Join(_) | Self::Rebuild(_) | Self::Leave(_) => None,
        }
    }

    /// Returns `true` if this change finishes what the node has begun.
    fn resumes(&self, node: usize, mode: MemberMode) -> bool {
        match self {
            Self::Leave(own) | Self::Remove(own) => *own == node && mode == MemberMode::Leaving,
            Self::Assassinate(own) => *own == Some(node),
            Self::Join(_) | Self::Replace(..) | Self::Rebuild(_) => false,
        }
    }
}

impl ClusterState {
    /// Returns everything that forbids the change now.
    pub fn objections(&self, change: &Change, exceptions: &Exceptions) -> BTreeSet<Objection> {
        let mut found = self.health_objections(change, exceptions);
        let (before, after) = (&self.members, &self.after(change).members);
        let owns = |it: &Member| !it.tokens.is_empty() && it.mode != MemberMode::Joining;
        if let Change::Join(new) = change
            && !before.iter().any(|it| owns(it) && it.dc == new.dc)
        {
            found.insert(Objection::UnknownDataCenter);
        }
        if let Change::Replace(dead, new) = change
            && (new.dc != before[*dead].dc || new.rack != before[*dead].rack)
        {
            found.insert(Objection::WrongRack);
        }
        let moved = (0..after.len()).find(|n| before.get(*n).is_some_and(owns) != owns(&after[*n]));
        for (name, replication) in &self.keyspaces {
            found.extend(self.source_objection(change, exceptions, (name, replication)));
            if name == "system_traces" || name == "system_distributed" {
                continue;
            }
            if let Some(node) = moved {
                let [old, new] = [before, after].map(|it| spread(it, replication, &after[node].dc));
                let is_accepted =
                    change.dead().is_some() && exceptions.accept_fewer_replicas.contains(name);
                if new.is_none() && !owns(&after[node]) && !is_accepted {
                    found.insert(Objection::BelowFactor(name.clone()));
                }
                if old.is_some() && new.is_some() && old != new && !exceptions.allow_rack_change {
                    found.insert(Objection::RackChange);
                }
            }
        }
        found
    }

    /// Objects if the change discards the last live copy of a range.
    fn source_objection(
        &self,
        change: &Change,
        exceptions: &Exceptions,
        (name, replication): (&String, &Replication),
    ) -> Option<Objection> {
        let (node, bootstraps) = match change {
            Change::Replace(node, _) | Change::Rebuild(node) => (node, true),
            Change::Remove(node) | Change::Assassinate(Some(node)) => (node, false),
            Change::Join(_) | Change::Leave(_) | Change::Assassinate(None) => return None,
        };
        place_replicas(&self.members, replication).into_iter().find(|range| {
            let mut full = &BTreeSet::from_iter(range.replicas.clone()) - &range.transient;
            full.remove(node) && full.is_subset(&exceptions.also_dead)
        })?;
        let factor: usize = match replication {
            Replication::NetworkTopology(factors) => factors.iter().map(|it| it.1.all).sum(),
            Replication::Simple(factor) => factor.all,
            Replication::Everywhere | Replication::Local => 0,
        };
        if bootstraps && factor > 1 {
            return Some(Objection::CannotBootstrap(name.clone()));
        }
        let may_be_lost = exceptions.accept_loss.contains(name)
            || ["system_traces", "system_distributed"].contains(&name.as_str())
            || name == "system_auth" && change.dead().is_some();
        (!may_be_lost).then(|| Objection::NoSource(name.clone()))
    }

    /// Returns the cluster with the change's node added or removed. A replacement changes nothing.
    pub fn after(&self, change: &Change) -> Self {
        let mut after = self.clone();
        match change {
            Change::Join(new) => {
                after.members.push(Member { mode: MemberMode::Normal, ..new.clone() });
                after.releases.push(self.releases[0]);
                after.schemas.push(self.schemas[0]);
            }
            Change::Leave(node) | Change::Remove(node) | Change::Assassinate(Some(node)) => {
                after.members[*node].tokens.clear();
            }
            Change::Replace(..) | Change::Rebuild(_) | Change::Assassinate(None) => {}
        }
        after
    }

    fn health_objections(&self, change: &Change, exceptions: &Exceptions) -> BTreeSet<Objection> {
        let mut found = BTreeSet::new();
        let (mut releases, mut schemas) = (BTreeSet::new(), BTreeSet::new());
        for (node, member) in self.members.iter().enumerate() {
            if member.tokens.is_empty() {
                continue;
            }
            if member.mode != MemberMode::Normal && !change.resumes(node, member.mode) {
                found.insert(Objection::OtherChange(node));
            }
            let is_down = self.down.contains(&node);
            if change.dead() == Some(node) {
                found.extend((!is_down).then_some(Objection::DeadIsUp));
            } else if !(is_down && exceptions.also_dead.contains(&node)) {
                if is_down && *change != Change::Rebuild(node) {
                    found.insert(Objection::NodeDown(node));
                }
                releases.insert(self.releases[node]);
                schemas.extend((!is_down).then_some(self.schemas[node]));
            }
        }
        let is_too_new = releases.iter().any(|release| *release >= [5, 1, 0]);
        found.extend(is_too_new.then_some(Objection::UnsupportedRelease));
        let lines = BTreeSet::from_iter(releases.iter().map(|release| &release[..2]));
        found.extend((lines.len() > 1).then_some(Objection::MixedReleases));
        found.extend((schemas.len() > 1).then_some(Objection::MixedSchemas));
        found
    }
}

/// Returns the fewest racks that the replicas of a range have in `dc`, or 0 if the strategy
/// ignores racks. Returns `None` if a range has fewer replicas than the factor that applies there.
fn spread(members: &[Member], replication: &Replication, dc: &str) -> Option<usize> {
    let ranges = place_replicas(members, replication);
    match replication {
        Replication::NetworkTopology(factors) => {
            let Some((_, factor)) = factors.iter().find(|it| it.0 == dc) else { return Some(0) };
            let count_racks = |range: &HeldRange| {
                let local = range.replicas.iter().map(|n| &members[*n]).filter(|it| it.dc == dc);
                let racks = Vec::from_iter(local.map(|it| &it.rack));
                (racks.len() == factor.all).then(|| BTreeSet::from_iter(racks).len())
            };
            ranges.iter().map(count_racks).min()?
        }
        Replication::Simple(factor) => {
            ranges.iter().map(|range| (range.replicas.len() == factor.all).then_some(0)).min()?
        }
        Replication::Everywhere | Replication::Local => Some(0),
    }
}
