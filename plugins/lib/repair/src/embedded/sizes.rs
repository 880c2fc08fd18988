//! Chooses the number of segments from the size of the data.
use crate::{
    options::RepairScope,
    segments::{DEFAULT_SEGMENTS, Division, KeyspaceWork, SMALL_KEYSPACES},
    survey::TINY_BYTES,
    table_facts::{Table, Tables},
};
use quorate_sdk::{Failure, Host, Node, Nodetool, Repairs, Replicas, Script, Tunables};

/// By default, segments grow so that a node's data makes no more than these. A run may send 10,000
/// actions, and may have to repair its node twice.
const MAX_DEFAULT_SEGMENTS: f64 = 2000.0;

/// A host with the interfaces that measure and repair segments.
pub trait SegmentHost: Host + Nodetool + Repairs + Replicas + Script + Tunables {}

impl<H: Host + Nodetool + Repairs + Replicas + Script + Tunables> SegmentHost for H {}

/// The tables of each replica that was measured.
#[derive(Default)]
pub(super) struct DataSizes(Vec<Vec<Table>>);

impl DataSizes {
    /// Measures the replicas, unless the flags decide the number of segments.
    pub(super) fn read(
        node: &Node<impl Host>,
        scope: &RepairScope,
        measure: &dyn Fn() -> Vec<Tables>,
    ) -> Self {
        if scope.whole || scope.segments.is_some() {
            return Self::default();
        }
        let answers = measure();
        if let Some(Err(why)) = answers.first().filter(|_| answers.iter().all(Result::is_err)) {
            node.warn(&format!(
                "cannot read the size of the data, so each keyspace gets {DEFAULT_SEGMENTS} \
                 segments: {why}"
            ));
        }
        Self(answers.into_iter().flatten().collect())
    }

    /// Returns the size of one keyspace, or of all, on the replica that has most of it.
    fn bytes(&self, keyspace: Option<&str>) -> Option<f64> {
        let counts = |table: &&Table| keyspace.is_none_or(|name| name == table.keyspace);
        let sum = |tables: &Vec<Table>| tables.iter().filter(counts).map(|table| table.bytes).sum();
        self.0.iter().map(sum).max().map(|bytes: u64| bytes as f64)
    }

    /// Sets the division of `work`, which is one in `parts` of what its node holds.
    pub(super) fn divide(
        &self,
        work: &mut KeyspaceWork,
        scope: &RepairScope,
        parts: u32,
    ) -> Result<(), Failure> {
        let (name, parts) = (work.query.keyspace.as_str(), f64::from(parts.max(1)));
        let Some(bytes) = self.bytes(Some(name)) else {
            work.division = match scope.segments {
                _ if scope.whole => Division::Whole,
                _ if SMALL_KEYSPACES.contains(&name) => Division::Size(0.0),
                Some(count) => Division::Count(count),
                None => Division::Size(DEFAULT_SEGMENTS.into()),
            };
            return Ok(());
        };
        let mut size = scope.segment_bytes()? as f64;
        if scope.segment_size.is_none() {
            size = size.max(self.bytes(None).unwrap_or(bytes) / parts / MAX_DEFAULT_SEGMENTS);
        }
        work.division = Division::Size((bytes / parts / size).min(100_000.0));
        (work.is_small, work.is_tiny) = (bytes <= size, bytes <= TINY_BYTES);
        Ok(())
    }
}
