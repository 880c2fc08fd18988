//! The ring's membership as one observer shows it, from which a topology was built.
use crate::{Address, DataCenter, HostId, NodeMode, Rack, RingMember};
use alloc::{collections::BTreeSet, string::String};
use serde::{Deserialize, Serialize};

/// The members of a ring with everything that placement depends on, as far as `status` shows it.
/// Equal shapes have the same topology. Liveness is not included.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RingShape(BTreeSet<ShapeMember>);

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
        Self(members.iter().map(place).collect())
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
        self.0.symmetric_difference(&other.0).next().map(|member| member.address)
    }
}
