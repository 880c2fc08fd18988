//! Host names and addresses: which node a name means, and at which host SSH reaches a node.

pub(crate) mod host_map;
pub(crate) mod inventory;
pub(crate) mod resolve;
pub(crate) mod reverse_dns;
pub(crate) mod strict_json;
pub(crate) mod unique_pairs;
