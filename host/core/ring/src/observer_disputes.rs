//! Finds ring members on which observers disagree.
use crate::{
    Address, HostId, NodeMode, RingShape, ring_membership::ShapeMember,
    unknown_location::is_placeholder,
};
use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};
use serde::{Deserialize, Serialize};

/// Observers that are named in a line; the rest are counted.
const MAX_NAMED_OBSERVERS: usize = 3;

/// A member of the ring that observers show differently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RingDispute {
    /// Its address, as the first observer that shows it has it.
    pub member: Address,
    /// The differing accounts. Each observer is in exactly one.
    #[serde(rename = "says")]
    pub accounts: Vec<MemberAccount>,
    /// Whether some observer shows it joining, leaving or moving, which takes a while to spread.
    #[serde(rename = "changes")]
    pub is_ring_change: bool,
}

/// The account that some observers give of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct MemberAccount {
    /// The observers.
    pub observers: Vec<Address>,
    /// How they show it: `in rack r1 of dc1`, `not at all`.
    #[serde(rename = "how")]
    pub description: String,
    /// They don't show it, or don't know its place: what they know is incomplete.
    pub incomplete: bool,
}

impl RingDispute {
    /// Describes how each observer shows the member.
    pub fn describe(&self) -> String {
        let member = self.member.to_string();
        let mut parts = Vec::new();
        for (index, MemberAccount { observers, description, .. }) in
            self.accounts.iter().enumerate()
        {
            let show = if observers.len() == 1 { "shows" } else { "show" };
            let what = if index == 0 { member.as_str() } else { "it" };
            parts.push(format!("{} {show} {what} {description}", list_observers(observers)));
        }
        parts.join(", ")
    }

    /// Returns advice for the operator.
    pub fn hint(&self) -> String {
        if self.is_ring_change {
            return "the ring is changing: wait until all nodes agree".into();
        }
        let whom = match self.outlier() {
            Some(outlier) => list_observers(&outlier.observers),
            None => "one of them".into(),
        };
        format!(
            "gossip is incomplete on {whom}: wait a minute. If that does not help, run `nodetool \
             disablegossip` and `nodetool enablegossip` on {}, or restart Cassandra on {whom}",
            self.member
        )
    }

    /// Returns the only incomplete account, or else the one with the fewest observers. `None` on a
    /// tie.
    fn outlier(&self) -> Option<&MemberAccount> {
        let mut incomplete = self.accounts.iter().filter(|account| account.incomplete);
        if let (Some(outlier), None) = (incomplete.next(), incomplete.next()) {
            return Some(outlier);
        }
        let fewest = self.accounts.iter().map(|account| account.observers.len()).min()?;
        let mut outlier = self.accounts.iter().filter(|account| account.observers.len() == fewest);
        outlier.next().filter(|_| outlier.next().is_none())
    }
}

/// `10.0.0.1, 10.0.0.2 and 10.0.0.3`.
fn list_observers(observers: &[Address]) -> String {
    let names: Vec<String> = observers.iter().map(ToString::to_string).collect();
    match names.as_slice() {
        [one] => one.clone(),
        [first @ .., last] if names.len() <= MAX_NAMED_OBSERVERS => {
            format!("{} and {last}", first.join(", "))
        }
        _ => format!(
            "{} and {} more",
            names[..MAX_NAMED_OBSERVERS].join(", "),
            names.len() - MAX_NAMED_OBSERVERS
        ),
    }
}

/// Returns each member that these observers show differently; empty if all show the same ring.
pub fn find_disputes(views: &[(Address, &RingShape)]) -> Vec<RingDispute> {
    let members = || views.iter().flat_map(|(_, shape)| shape.members());
    let mut ids: BTreeMap<Address, &HostId> = BTreeMap::new();
    for member in members() {
        if let Some(id) = &member.host_id {
            ids.entry(member.address).or_insert(id);
        }
    }
    // One that has no host id in one view, and has one in another, is one member.
    let key = |member: &ShapeMember| {
        let id = member.host_id.as_ref().or_else(|| ids.get(&member.address).copied());
        id.map_or_else(|| Err(member.address), |id| Ok(id.clone()))
    };
    let unseen = || Vec::from_iter(views.iter().map(|(observer, _)| (*observer, None)));
    let mut sightings: BTreeMap<_, Vec<(Address, Option<&ShapeMember>)>> = BTreeMap::new();
    for (index, (_, shape)) in views.iter().enumerate() {
        for member in shape.members() {
            sightings.entry(key(member)).or_insert_with(unseen)[index].1.get_or_insert(member);
        }
    }
    let mut found: Vec<RingDispute> =
        sightings.values().filter_map(|observed| member_dispute(observed)).collect();
    found.sort_by_key(|dispute| dispute.member);
    found
}

/// Compares how the observers show one member. Returns `None` if they agree.
fn member_dispute(observed: &[(Address, Option<&ShapeMember>)]) -> Option<RingDispute> {
    let first = observed.iter().find_map(|(_, member)| *member)?;
    let members = || observed.iter().filter_map(|(_, member)| *member);
    // A count agrees with any token, so two different tokens are found only through one of them.
    let fullest = members().find(|member| member.token.is_some()).unwrap_or(first);
    if observed.iter().all(|(_, member)| member.is_some_and(|member| member.agrees_with(fullest))) {
        return None;
    }
    let differs = |of: &dyn Fn(&ShapeMember) -> bool| !members().all(of);
    let facets = DifferingFields {
        address: differs(&|m| m.address == first.address),
        mode: differs(&|m| m.mode == first.mode),
        tokens: differs(&|member| member.has_same_tokens(fullest)),
        id: differs(&|m| m.host_id == first.host_id),
        location: differs(&|m| (&m.data_center, &m.rack) == (&first.data_center, &first.rack)),
    };
    let mut accounts: Vec<MemberAccount> = Vec::new();
    for (observer, member) in observed {
        let description =
            member.map_or_else(|| "as absent".to_owned(), |member| facets.describe(member));
        match accounts.iter_mut().find(|account| account.description == description) {
            Some(account) => account.observers.push(*observer),
            None => accounts.push(MemberAccount {
                observers: [*observer].into(),
                description,
                incomplete: member.is_none_or(|m| is_placeholder(&m.data_center, &m.rack)),
            }),
        }
    }
    let is_ring_change = members()
        .any(|m| matches!(m.mode, NodeMode::Joining | NodeMode::Leaving | NodeMode::Moving));
    Some(RingDispute { member: first.address, accounts, is_ring_change })
}

/// The fields of a member on which observers disagree.
struct DifferingFields {
    address: bool,
    location: bool,
    mode: bool,
    tokens: bool,
    id: bool,
}

impl DifferingFields {
    fn describe(&self, member: &ShapeMember) -> String {
        let mut words = Vec::new();
        if self.address {
            words.push(format!("at {}", member.address));
        }
        if self.mode {
            let mode = match member.mode {
                NodeMode::Normal => "as a normal node",
                NodeMode::Leaving => "leaving",
                NodeMode::Joining => "joining",
                NodeMode::Moving => "moving",
                NodeMode::Stopped => "stopped",
                NodeMode::Unknown => "in an unknown state",
            };
            words.push(mode.into());
        }
        if self.tokens {
            words.push(match (&member.token, member.token_count) {
                (Some(token), _) => format!("with the token {token}"),
                (None, Some(1)) => "with 1 token".into(),
                (None, Some(count)) => format!("with {count} tokens"),
                (None, None) => "without tokens".into(),
            });
        }
        if self.id {
            words.push(match &member.host_id {
                Some(id) => format!("with the host id {id}"),
                None => "without a host id".into(),
            });
        }
        if self.location || words.is_empty() {
            words.push(format!("in rack {} of {}", member.rack, member.data_center));
        }
        words.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DataCenter, NodeStatus, Rack, RingMember};

    fn row(n: u8) -> RingMember {
        RingMember {
            status: NodeStatus::UP_NORMAL,
            address: at(n),
            token_count: Some(4),
            token: None,
            host_id: Some(HostId::new(format!("id-{n}"))),
            rack: Rack::new("r1"),
            data_center: DataCenter::new("dc1"),
        }
    }

    fn at(n: u8) -> Address {
        Address([10, 0, 0, n].into())
    }

    /// Returns the disputes among three observers, after `other` has changed the third one's view.
    fn disputes_with(other: impl FnOnce(&mut Vec<RingMember>)) -> Vec<RingDispute> {
        let rows = [row(1), row(2), row(3)];
        let mut others = rows.to_vec();
        other(&mut others);
        let (shape, other) = (RingShape::from_members(&rows), RingShape::from_members(&others));
        find_disputes(&[(at(1), &shape), (at(2), &shape), (at(3), &other)])
    }

    #[test]
    fn describes_only_differing_fields() {
        assert_eq!(disputes_with(|_| {}), []);
        let text = |other: fn(&mut Vec<RingMember>)| disputes_with(other)[0].describe();
        let start = "10.0.0.1 and 10.0.0.2 show 10.0.0.2";
        assert_eq!(
            text(|rows| rows[1].rack = Rack::new("r2")),
            format!("{start} in rack r1 of dc1, 10.0.0.3 shows it in rack r2 of dc1")
        );
        assert_eq!(
            text(|rows| drop(rows.remove(1))),
            format!("{start} in rack r1 of dc1, 10.0.0.3 shows it as absent")
        );
        assert_eq!(
            text(|rows| rows[1].address = at(9)),
            format!("{start} at 10.0.0.2, 10.0.0.3 shows it at 10.0.0.9")
        );
        assert_eq!(
            text(|rows| rows[1].token_count = Some(5)),
            format!("{start} with 4 tokens, 10.0.0.3 shows it with 5 tokens")
        );
        assert_eq!(
            text(|rows| rows[1].token_count = Some(1)),
            format!("{start} with 4 tokens, 10.0.0.3 shows it with 1 token")
        );
        assert_eq!(
            text(|rows| rows[1].host_id = None),
            format!("{start} with the host id id-2, 10.0.0.3 shows it without a host id")
        );
        assert_eq!(
            text(|rows| rows[1].status.mode = NodeMode::Leaving),
            format!("{start} as a normal node, 10.0.0.3 shows it leaving")
        );
        let both = disputes_with(|rows| {
            rows[0].address = at(2);
            rows[1].address = at(1);
        });
        assert_eq!(both.len(), 2, "two that swapped addresses are two disputes: {both:?}");
    }

    #[test]
    fn single_token_agrees_with_count_of_one() {
        let shape = |token_count, token: Option<&str>| {
            let token = token.map(String::from);
            RingShape::from_members(&[RingMember { token_count, token, ..row(1) }])
        };
        let (counted, printed) = (shape(Some(1), None), shape(None, Some("7")));
        let forms = [&counted, &printed, &shape(Some(1), Some("7"))];
        for (one, other) in forms.into_iter().flat_map(|one| forms.map(|other| (one, other))) {
            assert_eq!(one.first_difference(other), None);
            assert_eq!(find_disputes(&[(at(1), one), (at(2), other)]), []);
        }
        for changed in [shape(None, Some("8")), shape(Some(2), None), RingShape::default()] {
            assert_eq!(printed.first_difference(&changed), Some(at(1)));
            assert_eq!(changed.first_difference(&printed), Some(at(1)));
            let views = [(at(1), &counted), (at(2), &printed), (at(3), &changed)];
            assert_eq!(find_disputes(&views).len(), 1);
        }
    }

    #[test]
    fn hint_names_least_informed_observer() {
        let hint = |other: fn(&mut Vec<RingMember>)| disputes_with(other)[0].hint();
        assert!(hint(|rows| rows[1].rack = Rack::new("r2")).contains("complete on 10.0.0.3"));
        assert!(
            hint(|rows| rows[1].status.mode = NodeMode::Joining).contains("the ring is changing")
        );
        // Two against one, and it is the two that don't know better.
        let (mut unknown, known) = ([row(1), row(2)], [row(1), row(2)]);
        unknown[1].rack = Rack::new("UNKNOWN-RACK");
        let (unknown, known) = (RingShape::from_members(&unknown), RingShape::from_members(&known));
        let found = find_disputes(&[(at(1), &unknown), (at(2), &known), (at(3), &unknown)]);
        assert!(found[0].hint().contains("complete on 10.0.0.1 and 10.0.0.3"), "{found:?}");
    }
}
