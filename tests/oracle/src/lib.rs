//! The oracle that the product is tested against. It computes replica placement, and whether a
//! consistency level holds, in the most literal way.
//!
//! It shares no code and no algorithm with the product, and is slow: every range walks the ring
//! again. The simulator uses it to place its keyspaces and to judge jobs.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod guarantee;
mod placement;
mod ring_change;

pub use guarantee::{ConsistencyLevel, Demand, demands, unmet_demands, worsened_demands};
pub use placement::{HeldRange, Member, MemberMode, OracleFactor, Replication, place_replicas};
pub use ring_change::{Change, ClusterState, Exceptions, Objection};
