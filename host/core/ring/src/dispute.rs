//! What observers of one ring show differently of its members.
use crate::{Address, HostId, Mode, RingShape, placeholder::is_placeholder, shape::Place};
use alloc::{
    borrow::ToOwned as _,
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString},
    vec::Vec,
};
use serde::{Deserialize, Serialize};

/// Observers that are named in a line; the rest are counted.
const NAMED: usize = 3;

/// A member of the ring that observers show differently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Dispute {
    /// Its address, as the first observer that shows it has it.
    pub member: Address,
    /// Who says what; each observer is in one of them.
    pub says: Vec<Saying>,
    /// Some show that it joins, leaves or moves: that takes a while to get around.
    pub changes: bool,
}

/// What some observers say of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Saying {
    /// The observers.
    pub observers: Vec<Address>,
    /// How they show it: `in rack r1 of dc1`, `not at all`.
    pub how: String,
    /// They don't show it, or don't know its place: what they know is incomplete.
    pub incomplete: bool,
}

impl Dispute {
    /// Who shows the member how.
    pub fn text(&self) -> String {
        let member = self.member.to_string();
        let mut parts = Vec::new();
        for (place, Saying { observers, how, .. }) in self.says.iter().enumerate() {
            let show = if observers.len() == 1 { "shows" } else { "show" };
            let what = if place == 0 { member.as_str() } else { "it" };
            parts.push(format!("{} {show} {what} {how}", named(observers)));
        }
        parts.join(", ")
    }

    /// What to do about it.
    pub fn cure(&self) -> String {
        if self.changes {
            return "the ring changes: wait until all show the same".into();
        }
        let whom = match self.odd() {
            Some(odd) => named(&odd.observers),
            None => "one of them".into(),
        };
        format!(
            "gossip isn't complete on {whom}: wait a minute; where it stays so, run `nodetool disablegossip` and \
             `nodetool enablegossip` on {}, which then tells everybody anew, or restart Cassandra on {whom}",
            self.member
        )
    }

    /// Those who say what can't be the whole truth, or else the fewest.
    fn odd(&self) -> Option<&Saying> {
        let mut incomplete = self.says.iter().filter(|saying| saying.incomplete);
        if let (Some(odd), None) = (incomplete.next(), incomplete.next()) {
            return Some(odd);
        }
        let fewest = self.says.iter().map(|saying| saying.observers.len()).min()?;
        let mut odd = self.says.iter().filter(|saying| saying.observers.len() == fewest);
        odd.next().filter(|_| odd.next().is_none())
    }
}

/// `10.0.0.1, 10.0.0.2 and 10.0.0.3`.
fn named(observers: &[Address]) -> String {
    let names: Vec<String> = observers.iter().map(ToString::to_string).collect();
    match names.as_slice() {
        [one] => one.clone(),
        [first @ .., last] if names.len() <= NAMED => format!("{} and {last}", first.join(", ")),
        _ => format!("{} and {} more", names[..NAMED].join(", "), names.len() - NAMED),
    }
}

/// The members that these observers show differently, each once; none where all show the same ring.
pub fn disputes(views: &[(Address, &RingShape)]) -> Vec<Dispute> {
    let members = || views.iter().flat_map(|(_, shape)| shape.members());
    let mut ids: BTreeMap<Address, &HostId> = BTreeMap::new();
    for member in members() {
        if let Some(id) = &member.host_id {
            ids.entry(member.address).or_insert(id);
        }
    }
    // One that has no host id in one view, and has one in another, is one member.
    let key = |member: &Place| {
        let id = member.host_id.as_ref().or_else(|| ids.get(&member.address).copied());
        id.map_or_else(|| Err(member.address), |id| Ok(id.clone()))
    };
    let keys: BTreeSet<Result<HostId, Address>> = members().map(key).collect();
    let mut found: Vec<Dispute> = Vec::new();
    for known in keys {
        let shown = views.iter().map(|(observer, shape)| {
            (*observer, shape.members().find(|member| key(member) == known))
        });
        found.extend(dispute(&shown.collect::<Vec<_>>()));
    }
    found.sort_by_key(|dispute| dispute.member);
    found
}

/// One member, as each observer shows it.
fn dispute(shown: &[(Address, Option<&Place>)]) -> Option<Dispute> {
    let first = shown.iter().find_map(|(_, member)| *member)?;
    if shown.iter().all(|(_, member)| *member == Some(first)) {
        return None;
    }
    let members = || shown.iter().filter_map(|(_, member)| *member);
    let differs = |of: &dyn Fn(&Place) -> bool| !members().all(of);
    let facets = Facets {
        address: differs(&|m| m.address == first.address),
        mode: differs(&|m| m.mode == first.mode),
        tokens: differs(&|m| (m.tokens, &m.token) == (first.tokens, &first.token)),
        id: differs(&|m| m.host_id == first.host_id),
        place: differs(&|m| (&m.data_center, &m.rack) == (&first.data_center, &first.rack)),
    };
    let mut says: Vec<Saying> = Vec::new();
    for (observer, member) in shown {
        let how = member.map_or_else(|| "not at all".to_owned(), |member| facets.of(member));
        match says.iter_mut().find(|saying| saying.how == how) {
            Some(saying) => saying.observers.push(*observer),
            None => says.push(Saying {
                observers: [*observer].into(),
                how,
                incomplete: member.is_none_or(|m| is_placeholder(&m.data_center, &m.rack)),
            }),
        }
    }
    let changes = members().any(|m| matches!(m.mode, Mode::Joining | Mode::Leaving | Mode::Moving));
    Some(Dispute { member: first.address, says, changes })
}

/// What of a member isn't the same for all.
struct Facets {
    address: bool,
    place: bool,
    mode: bool,
    tokens: bool,
    id: bool,
}

impl Facets {
    fn of(&self, member: &Place) -> String {
        let mut words = Vec::new();
        if self.address {
            words.push(format!("at {}", member.address));
        }
        if self.mode {
            let mode = match member.mode {
                Mode::Normal => "as a normal node",
                Mode::Leaving => "leaving",
                Mode::Joining => "joining",
                Mode::Moving => "moving",
                Mode::Stopped => "stopped",
                Mode::Unknown => "in an unknown state",
            };
            words.push(mode.into());
        }
        if self.tokens {
            words.push(match (&member.token, member.tokens) {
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
        if self.place || words.is_empty() {
            words.push(format!("in rack {} of {}", member.rack, member.data_center));
        }
        words.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DataCenter, Member, NodeStatus, Rack};

    fn row(n: u8) -> Member {
        Member {
            status: NodeStatus::UP_NORMAL,
            address: at(n),
            tokens: Some(4),
            token: None,
            host_id: Some(HostId::new(format!("id-{n}"))),
            rack: Rack::new("r1"),
            data_center: DataCenter::new("dc1"),
        }
    }

    fn at(n: u8) -> Address {
        Address([10, 0, 0, n].into())
    }

    /// What three observers of three nodes say, where the third shows the second otherwise.
    fn said(other: impl FnOnce(&mut Vec<Member>)) -> Vec<Dispute> {
        let rows = [row(1), row(2), row(3)];
        let mut others = rows.to_vec();
        other(&mut others);
        let (shape, other) = (RingShape::of(&rows), RingShape::of(&others));
        disputes(&[(at(1), &shape), (at(2), &shape), (at(3), &other)])
    }

    #[test]
    fn who_says_what_is_told_with_no_more_than_what_differs() {
        assert_eq!(said(|_| {}), []);
        let text = |other: fn(&mut Vec<Member>)| said(other)[0].text();
        let start = "10.0.0.1 and 10.0.0.2 show 10.0.0.2";
        assert_eq!(
            text(|rows| rows[1].rack = Rack::new("r2")),
            format!("{start} in rack r1 of dc1, 10.0.0.3 shows it in rack r2 of dc1")
        );
        assert_eq!(
            text(|rows| drop(rows.remove(1))),
            format!("{start} in rack r1 of dc1, 10.0.0.3 shows it not at all")
        );
        assert_eq!(
            text(|rows| rows[1].address = at(9)),
            format!("{start} at 10.0.0.2, 10.0.0.3 shows it at 10.0.0.9")
        );
        assert_eq!(
            text(|rows| rows[1].tokens = Some(5)),
            format!("{start} with 4 tokens, 10.0.0.3 shows it with 5 tokens")
        );
        assert_eq!(
            text(|rows| rows[1].tokens = Some(1)),
            format!("{start} with 4 tokens, 10.0.0.3 shows it with 1 token")
        );
        assert_eq!(
            text(|rows| rows[1].host_id = None),
            format!("{start} with the host id id-2, 10.0.0.3 shows it without a host id")
        );
        assert_eq!(
            text(|rows| rows[1].status.mode = Mode::Leaving),
            format!("{start} as a normal node, 10.0.0.3 shows it leaving")
        );
        let both = said(|rows| {
            rows[0].address = at(2);
            rows[1].address = at(1);
        });
        assert_eq!(both.len(), 2, "two that swapped addresses are two disputes: {both:?}");
    }

    #[test]
    fn the_cure_names_whoever_knows_least() {
        let cure = |other: fn(&mut Vec<Member>)| said(other)[0].cure();
        assert!(cure(|rows| rows[1].rack = Rack::new("r2")).contains("complete on 10.0.0.3"));
        assert!(cure(|rows| rows[1].status.mode = Mode::Joining).contains("the ring changes"));
        // Two against one, and it is the two that don't know better.
        let (mut unknown, known) = ([row(1), row(2)], [row(1), row(2)]);
        unknown[1].rack = Rack::new("UNKNOWN-RACK");
        let (unknown, known) = (RingShape::of(&unknown), RingShape::of(&known));
        let found = disputes(&[(at(1), &unknown), (at(2), &known), (at(3), &unknown)]);
        assert!(found[0].cure().contains("complete on 10.0.0.1 and 10.0.0.3"), "{found:?}");
    }
}
