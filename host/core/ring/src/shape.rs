//! Who is in the ring, as one observer shows it: what a map of replicas was made from.
use crate::{Address, DataCenter, HostId, Member, Mode, Rack};
use alloc::{collections::BTreeSet, string::String};
use serde::{Deserialize, Serialize};

/// The members of a ring with all that placement depends on, as far as `status` shows it. Two equal
/// shapes have one map; whether nodes are up is no part of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RingShape(BTreeSet<Place>);

/// What placement depends on of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) address: Address,
    pub(crate) host_id: Option<HostId>,
    pub(crate) data_center: DataCenter,
    pub(crate) rack: Rack,
    pub(crate) mode: Mode,
    pub(crate) tokens: Option<u32>,
    pub(crate) token: Option<String>,
}

impl RingShape {
    /// The shape that these members make.
    pub fn of(members: &[Member]) -> Self {
        let place = |member: &Member| Place {
            address: member.address,
            host_id: member.host_id.clone(),
            data_center: member.data_center.clone(),
            rack: member.rack.clone(),
            mode: member.status.mode,
            tokens: member.tokens,
            token: member.token.clone(),
        };
        Self(members.iter().map(place).collect())
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Place> + Clone {
        self.0.iter()
    }

    /// An address that the two show differently, if there is one.
    pub fn difference(&self, other: &Self) -> Option<Address> {
        self.0.symmetric_difference(&other.0).next().map(|member| member.address)
    }
}
