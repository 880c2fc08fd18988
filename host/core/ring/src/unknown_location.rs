//! Placeholder names that a snitch uses if it doesn't know a node's location.
//!
//! `GossipingPropertyFileSnitch` reports `UNKNOWN_DC` and `UNKNOWN_RACK` until gossip has the real
//! names. The cloud snitches (EC2, Google, CloudStack, Azure, Alibaba) write the same names with a
//! hyphen. `PropertyFileSnitch` has no placeholder: its file names a default.
use crate::{DataCenter, Node, Rack};

/// What a snitch calls a data center that it doesn't know.
const DATA_CENTERS: [&str; 2] = ["UNKNOWN_DC", "UNKNOWN-DC"];
/// What a snitch calls a rack that it doesn't know.
const RACKS: [&str; 2] = ["UNKNOWN_RACK", "UNKNOWN-RACK"];

/// Returns whether either name is a placeholder.
pub(crate) fn is_placeholder(data_center: &DataCenter, rack: &Rack) -> bool {
    DATA_CENTERS.contains(&data_center.as_str()) || RACKS.contains(&rack.as_str())
}

impl Node {
    /// Returns whether the observer doesn't know this node's data center or rack.
    pub fn has_unknown_location(&self) -> bool {
        is_placeholder(&self.data_center, &self.rack)
    }
}
