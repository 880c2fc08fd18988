//! Raises alarms for unhealthy nodes, or a single one if the server itself is cut off.
use crate::{
    cluster::Cluster,
    fleet::{Fleet, Limits},
    health::NodeHealth,
    record::Record,
};
use std::collections::BTreeSet;

/// With fewer silent clusters, a fault of the clusters is as likely as one of the server.
const MIN_SILENT_CLUSTERS: usize = 3;

impl Fleet {
    /// Returns the records for alarms that begin or end.
    pub(crate) fn alarm_records(&self, now: u64, limits: &Limits) -> Vec<Record> {
        let probed = || self.clusters.values().filter(|cluster| !cluster.health.is_empty());
        let is_silent = |cluster: &&Cluster| !cluster.health.values().any(NodeHealth::answers);
        let silent = probed().filter(is_silent).count();
        let is_blind = silent >= MIN_SILENT_CLUSTERS && 2 * silent > probed().count();
        if is_blind != self.is_blind {
            return vec![Record::Blind { is_blind }];
        }
        if is_blind {
            return Vec::new();
        }
        let changed = |cluster: &Cluster| {
            // The delay lets the probes of all clusters arrive, which may show that the server is
            // blind, or that it no longer is.
            let is_due = |node: &String, since: u64| {
                cluster.alarm.contains(node)
                    || now >= since.max(self.sighted_since) + limits.alarm_delay_ms
            };
            let alarming = cluster.health.iter();
            let alarming = alarming.filter(|(node, it)| it.is_alarming() && is_due(node, it.since));
            let nodes: BTreeSet<String> = alarming.map(|(node, _)| node.clone()).collect();
            (nodes != cluster.alarm).then(|| Record::Alarm { cluster: cluster.name.clone(), nodes })
        };
        self.clusters.values().filter_map(changed).collect()
    }
}
