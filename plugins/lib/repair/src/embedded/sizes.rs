//! Chooses the number of segments from the size of the data.
use crate::{
    options::RepairScope,
    segments::{DEFAULT_SEGMENTS, Division, KeyspaceWork, SMALL_KEYSPACES},
    survey::{TINY_BYTES, UNGROUPED},
    table_facts::{Table, Tables, has_names},
    table_groups,
};
use quorate_sdk::{Failure, Host, Node, Nodetool, Repairs, Replicas, Script, Tunables};

/// By default, segments grow so that a node's data makes no more than these.
const MAX_DEFAULT_SEGMENTS: f64 = 2000.0;

/// A host with the interfaces that measure and repair segments.
pub trait SegmentHost: Host + Nodetool + Repairs + Replicas + Script + Tunables {}

impl<H: Host + Nodetool + Repairs + Replicas + Script + Tunables> SegmentHost for H {}

/// The tables of each replica that was measured.
#[derive(Default)]
pub(super) struct DataSizes {
    replicas: Vec<Vec<Table>>,
    /// All sizes are those of single tables, and no table of the run's node is missing.
    has_all_names: bool,
}

impl DataSizes {
    /// Measures the replicas, unless the flags decide the number of segments. `measure` answers
    /// for the run's node first. With `true`, it must list single tables.
    pub(super) fn read(
        node: &Node<impl Host>,
        scope: &RepairScope,
        measure: &dyn Fn(bool) -> Vec<Tables>,
    ) -> Self {
        if scope.whole || scope.segments.is_some() {
            return Self::default();
        }
        let answers = measure(false);
        if let Some(Err(why)) = answers.first().filter(|_| answers.iter().all(Result::is_err)) {
            node.warn(&format!(
                "cannot read the size of the data, so each keyspace gets {DEFAULT_SEGMENTS} \
                 segments: {why}"
            ));
        }
        let sizes = Self::new(answers);
        let two_segments = scope.segment_bytes().ok().map(|size| 2.0 * size as f64);
        if sizes.has_all_names || sizes.bytes(None) <= two_segments {
            return sizes;
        }
        let named = Self::new(measure(true));
        if named.has_all_names && named.replicas.len() >= sizes.replicas.len() {
            return named;
        }
        node.warn(&format!("{UNGROUPED}: a replica did not list its tables"));
        sizes
    }

    fn new(answers: Vec<Tables>) -> Self {
        let has_all_names = answers.first().is_some_and(Result::is_ok)
            && answers.iter().flatten().all(|tables| has_names(tables));
        Self { replicas: answers.into_iter().flatten().collect(), has_all_names }
    }

    /// Forgets the tables that the scope leaves out of their keyspaces.
    pub(super) fn keep_chosen(&mut self, scope: &RepairScope) {
        for tables in &mut self.replicas {
            tables.retain(|table| {
                let chosen = scope.tables_of(&table.keyspace);
                table.name.is_empty() || chosen.is_empty() || chosen.contains(&table.name)
            });
        }
    }

    /// Returns the size of one keyspace, or of all, on the replica that has most of it.
    fn bytes(&self, keyspace: Option<&str>) -> Option<f64> {
        let counts = |table: &&Table| keyspace.is_none_or(|name| name == table.keyspace);
        let sum = |tables: &Vec<Table>| tables.iter().filter(counts).map(|table| table.bytes).sum();
        self.replicas.iter().map(sum).max().map(|bytes: u64| bytes as f64)
    }

    /// Returns a keyspace's share of the segments of `count` keyspaces. Half of those are divided
    /// by size, and half equally, because even an empty keyspace needs some.
    pub(super) fn share(&self, keyspace: &str, count: u64) -> f64 {
        let equal = 1.0 / count.max(1) as f64;
        let sizes = self.bytes(Some(keyspace)).zip(self.bytes(None).filter(|all| *all > 0.0));
        sizes.map_or(equal, |(own, all)| (own / all + equal) / 2.0)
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
        if self.has_all_names {
            table_groups::set_tables(work, self.replicas.iter().flatten());
        }
        Ok(())
    }
}
