//! The size and the expected time of a stage with a `transfer`.
use crate::{stream_progress::bytes_text, time_format::duration};
use quorate_ring::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The rate that an estimate assumes without a limit.
const ASSUMED_BYTES_PER_SECOND: u64 = 100 << 20;

/// The bytes that each node may have to transfer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransferSizes {
    /// The bytes of each node.
    pub bytes: BTreeMap<NodeId, u64>,
    /// The command's checks have measured them. Otherwise they are the nodes' loads.
    pub is_measured: bool,
}

/// The estimate for one stage.
pub(crate) struct TransferEstimate {
    /// The bytes of all nodes, and the sum of each wave's largest node; `None` if unknown.
    bytes: Option<(u64, u64)>,
    waves: u64,
    limit: Option<u64>,
    is_measured: bool,
}

impl TransferEstimate {
    pub(crate) fn new(
        waves: &[Vec<NodeId>],
        sizes: Option<&TransferSizes>,
        limit: Option<u64>,
    ) -> Self {
        let size = |node: &NodeId| sizes?.bytes.get(node).copied();
        let total = waves.iter().flatten().filter_map(size).reduce(u64::saturating_add);
        let largest = waves.iter().filter_map(|wave| wave.iter().filter_map(size).max());
        Self {
            bytes: total.zip(largest.reduce(u64::saturating_add)),
            waves: waves.len().max(1) as u64,
            limit: limit.filter(|limit| *limit > 0),
            is_measured: sizes.is_some_and(|sizes| sizes.is_measured),
        }
    }

    fn rate(&self) -> u64 {
        self.limit.unwrap_or(ASSUMED_BYTES_PER_SECOND)
    }

    fn time_ms(&self, bytes: u64) -> u64 {
        bytes.div_ceil(self.rate()).saturating_mul(1000)
    }

    pub(crate) fn text(&self) -> String {
        let assumed = if self.limit.is_some() { "" } else { "an assumed " };
        let rate = format!("at {assumed}{}/s on each node", bytes_text(self.rate()));
        let Some((total, in_sequence)) = self.bytes else {
            let time = duration(self.time_ms(self.waves << 40));
            return format!("size unknown; 1 TiB on each node takes about {time} {rate}");
        };
        let (total, time) = (bytes_text(total), duration(self.time_ms(in_sequence)));
        match self.is_measured {
            true => format!("up to {total}, which takes about {time} {rate}"),
            false => format!("the nodes now hold {total}; that much takes about {time} {rate}"),
        }
    }

    pub(crate) fn json(&self, stage: &str) -> Value {
        json!({
            "stage": stage,
            "bytes": self.bytes.map(|(total, _)| total),
            "expected_ms": self.bytes.map(|(_, in_sequence)| self.time_ms(in_sequence)),
            "bytes_per_second": self.limit,
            "measured": self.is_measured,
            "text": self.text(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_wave_takes_as_long_as_its_largest_node() {
        let [a, b, c] = [0, 1, 2].map(NodeId);
        let waves = [vec![a, b], vec![c]];
        let bytes = [(a, 10 << 20), (b, 40 << 20), (c, 20 << 20)].into();
        let sizes = TransferSizes { bytes, is_measured: true };
        assert_eq!(
            TransferEstimate::new(&waves, Some(&sizes), Some(2 << 20)).text(),
            "up to 70.0 MiB, which takes about 30s at 2.0 MiB/s on each node"
        );
        let unknown = TransferEstimate::new(&waves, None, None);
        assert!(unknown.json("a")["expected_ms"].is_null());
        assert!(unknown.text().ends_with("at an assumed 100.0 MiB/s on each node"));
    }
}
