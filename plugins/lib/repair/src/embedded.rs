//! Full repairs inside other commands, with the segments, pace and resumption of `repair`. Such a
//! command needs the permission `report-repairs`.
mod flags;
mod primary;
mod segment_limit;
mod sizes;
mod start_time;
#[cfg(test)]
mod tests;
mod whole_node;

pub use crate::repairer::RunPart;
pub use flags::{arguments, basic_arguments, check_arguments, check_plan};
pub use primary::{
    PrimaryRepair, all_primary_ranges, check_node, primary_ranges, primary_ranges_of,
};
pub use sizes::SegmentHost;
pub use start_time::forget_segments;
pub use whole_node::NodeRepair;
