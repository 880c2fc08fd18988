//! The ring's membership as one observer shows it, from which a topology was built.
use crate::{Address, DataCenter, HostId, NodeMode, Rack, RingMember};
use alloc::{collections::BTreeSet, string::String, sync::Arc};
use serde::{Deserialize, Serialize};

/// The members of a ring with everything that placement depends on, as far as `status` shows it.
/// Equal shapes have the same topology. Liveness is not included.
///
/// Compare two observers with [`Self::first_difference`]: `==` also compares how they print tokens.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RingShape(Arc<BTreeSet<ShapeMember>>);

/// The fields of a member that placement depends on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ShapeMember {
    pub(crate) address: Address,
    pub(crate) host_id: Option<HostId>,
    pub(crate) data_center: DataCenter,
    pub(crate) rack: Rack,
    pub(crate) mode: NodeMode,
    #[serde(rename = "tokens")]
    pub(crate) token_count: Option<u32>,
    pub(crate) token: Option<String>,
}

impl ShapeMember {
    /// Returns `true` unless the two contradict each other in their tokens.
    ///
    /// For a node with one token, `status` prints that token or the count 1, depending on the
    /// release. So a token counts as 1, and tokens are compared only if both sides show one.
    pub(crate) fn has_same_tokens(&self, other: &Self) -> bool {
        let count = |member: &Self| member.token_count.or(member.token.as_ref().map(|_| 1));
        let tokens = self.token.as_ref().zip(other.token.as_ref());
        count(self) == count(other) && tokens.is_none_or(|(own, others)| own == others)
    }

    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        let Self { address, host_id, data_center, rack, mode, token_count: _, token: _ } = self;
        (address, host_id, mode) == (&other.address, &other.host_id, &other.mode)
            && (data_center, rack) == (&other.data_center, &other.rack)
            && self.has_same_tokens(other)
    }
}

impl RingShape {
    /// Returns the shape of these members.
    pub fn from_members(members: &[RingMember]) -> Self {
        let place = |member: &RingMember| ShapeMember {
            address: member.address,
            host_id: member.host_id.clone(),
            data_center: member.data_center.clone(),
            rack: member.rack.clone(),
            mode: member.status.mode,
            token_count: member.token_count,
            token: member.token.clone(),
        };
        Self(Arc::new(members.iter().map(place).collect()))
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &ShapeMember> + Clone {
        self.0.iter()
    }

    /// Returns `true` if a member has this address.
    pub fn contains(&self, address: Address) -> bool {
        self.members().any(|member| member.address == address)
    }

    /// Returns an address that the two shapes show differently, if there is one.
    pub fn first_difference(&self, other: &Self) -> Option<Address> {
        if Arc::ptr_eq(&self.0, &other.0) {
            return None;
        }
        let mut others = other.members();
        for member in self.members() {
            match others.next() {
                Some(counterpart) if member.agrees_with(counterpart) => {}
                Some(counterpart) => return Some(member.address.min(counterpart.address)),
                None => return Some(member.address),
            }
        }
        others.next().map(|member| member.address)
    }
}
