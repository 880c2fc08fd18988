//! Compares the ranges from `describering` with those computed from the tokens.
use crate::{
    DescribedRing, KeyspaceName, MismatchedRange, NodeId, Partitioner, ReplicaMismatch,
    Replication, Topology, TopologyError,
    placement::{RangeBoundaries, for_each_range, placement_scopes},
};
use alloc::{collections::BTreeMap, format, string::String, vec::Vec};

impl ReplicaMismatch {
    /// Describes the mismatch for the operator.
    pub fn describe(&self, topology: &Topology) -> String {
        let Self { keyspace, ranges, .. } = self;
        let names = |ids: &[NodeId]| {
            let names: Vec<String> =
                ids.iter().map(|id| format!("{}", topology.node(*id).address)).collect();
            if names.is_empty() { "no node".into() } else { names.join(", ") }
        };
        let Some(first) = ranges.first() else { return String::new() };
        let token = |index: u32| &topology.ring.owned()[index as usize].0;
        let more = match ranges.len() {
            1 => String::new(),
            2 => " (and one more range)".into(),
            count => format!(" (and {} more ranges)", count - 1),
        };
        format!(
            "{keyspace}: nodetool describering puts the range ({}, {}] on {}, but the tokens put \
             it on {}{more}; the quorum check protects both",
            token(first.range.0),
            token(first.range.1),
            names(&first.described),
            names(&first.computed),
        )
    }
}

impl Topology {
    /// Compares what `describering` shows for a keyspace with what follows from the tokens.
    ///
    /// # Errors
    /// A node or a token that the ring doesn't have.
    pub(crate) fn find_mismatch(
        &self,
        keyspace: &KeyspaceName,
        replication: &Replication,
        described: &DescribedRing,
    ) -> Result<Option<ReplicaMismatch>, TopologyError> {
        let mut shown: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
        let addresses: BTreeMap<_, NodeId> =
            self.ids().map(|id| (self.node(id).address, id)).collect();
        for range in &described.ranges {
            let end = token_index(self, self.partitioner, &range.end).ok_or_else(|| {
                TopologyError::UnknownRange { keyspace: keyspace.clone(), end: range.end.clone() }
            })?;
            let mut set = Vec::with_capacity(range.endpoints.len());
            for endpoint in &range.endpoints {
                set.push(*addresses.get(endpoint).ok_or_else(|| {
                    TopologyError::UnknownEndpoint {
                        keyspace: keyspace.clone(),
                        endpoint: *endpoint,
                    }
                })?);
            }
            set.sort_unstable();
            shown.insert(end, set);
        }
        let mut ranges = Vec::new();
        // From the last range to the first. Joining nodes' tokens cut ranges here and not there:
        // such a piece belongs to the next token that is described; after the last comes the first.
        let mut next = shown.first_key_value().map(|(_, set)| set.clone()).unwrap_or_default();
        for_each_range(
            self,
            &placement_scopes(replication),
            RangeBoundaries::AllTokens,
            |placed| {
                if let Some(described) = shown.remove(&placed.range.1) {
                    next = described;
                }
                let mut computed = placed.natural.to_vec();
                computed.sort_unstable();
                if next != computed {
                    ranges.push(MismatchedRange {
                        range: placed.range,
                        described: next.clone(),
                        computed,
                    });
                }
            },
        );
        let rest = shown.into_iter().map(|(end, described)| {
            let count = self.ring.owned().len() as u32;
            let start = if end == 0 { count - 1 } else { end - 1 };
            MismatchedRange { range: (start, end), described, computed: Vec::new() }
        });
        ranges.extend(rest);
        ranges.sort_by_key(|range| range.range.1);
        Ok((!ranges.is_empty()).then(|| ReplicaMismatch {
            keyspace: keyspace.clone(),
            replication: replication.clone(),
            ranges,
        }))
    }
}

fn token_index(topology: &Topology, partitioner: Partitioner, text: &str) -> Option<u32> {
    topology.ring.index_of(&partitioner.parse_token(text)?)
}
