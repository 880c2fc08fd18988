//! Short digests by which stages and jobs compare a node's ranges.
use quorate_sdk::{Failure, Replicas};

/// Returns the FNV-1a hash of a text. Snapshots store it, so it must not change.
pub(crate) fn digest(text: &str) -> String {
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    format!("{:016x}", text.bytes().fold(0xcbf2_9ce4_8422_2325, step))
}

/// Returns `KEYSPACE DIGEST` for the node's primary ranges and their numbers of replicas.
pub(crate) fn ring_line(host: &impl Replicas, keyspace: &str) -> Result<String, Failure> {
    let ranges = host.ranges(keyspace)?.into_iter();
    let mut ranges = Vec::from_iter(
        ranges.map(|range| format!("{} {} {}", range.start, range.end, range.replicas.len())),
    );
    ranges.sort();
    Ok(format!("{keyspace} {}", digest(&ranges.join(","))))
}
