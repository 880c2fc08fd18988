//! Names that a snitch gives where it doesn't know a node's place.
//!
//! `GossipingPropertyFileSnitch` says `UNKNOWN_DC` and `UNKNOWN_RACK` of a node of which gossip
//! hasn't told it more; the snitches of clouds (EC2, Google, CloudStack, Azure, Alibaba) write the
//! same names with a hyphen. `PropertyFileSnitch` has none of its own: its file names a default.
use crate::{DataCenter, Node, Rack};

/// What a snitch calls a data center that it doesn't know.
const DATA_CENTERS: [&str; 2] = ["UNKNOWN_DC", "UNKNOWN-DC"];
/// What a snitch calls a rack that it doesn't know.
const RACKS: [&str; 2] = ["UNKNOWN_RACK", "UNKNOWN-RACK"];

/// Whether these are names of no place.
pub(crate) fn is_placeholder(data_center: &DataCenter, rack: &Rack) -> bool {
    DATA_CENTERS.contains(&data_center.as_str()) || RACKS.contains(&rack.as_str())
}

impl Node {
    /// Whether the observer that shows it so doesn't know its data center or its rack.
    pub fn is_nowhere(&self) -> bool {
        is_placeholder(&self.data_center, &self.rack)
    }
}
