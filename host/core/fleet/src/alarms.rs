//! Raises alarms for unhealthy nodes, or a single one if the server itself is cut off.
use crate::{
    cluster::Cluster,
    fleet::{Fleet, Limits},
    health::NodeHealth,
    pool_state::DEFAULT_POOL,
    record::Record,
};
use std::collections::{BTreeMap, BTreeSet};

/// With fewer silent clusters, a fault of the clusters is as likely as one of the server.
const MIN_SILENT_CLUSTERS: usize = 3;

impl Fleet {
    /// Returns the records for alarms that begin or end.
    pub(crate) fn alarm_records(&self, now: u64, limits: &Limits) -> Vec<Record> {
        let mut by_pool: BTreeMap<String, Vec<&Cluster>> =
            self.pools.keys().map(|pool| (pool.clone(), Vec::new())).collect();
        self.clusters.values().for_each(|it| by_pool.entry(it.pool()).or_default().push(it));
        let led = by_pool.iter().filter(|(pool, _)| self.leads(limits.instance, pool));
        led.flat_map(|(pool, clusters)| self.pool_alarms(pool, clusters, now, limits)).collect()
    }

    fn pool_alarms(
        &self,
        pool: &str,
        clusters: &[&Cluster],
        now: u64,
        limits: &Limits,
    ) -> Vec<Record> {
        let probed = || clusters.iter().copied().filter(|cluster| !cluster.health.is_empty());
        let is_silent = |cluster: &&Cluster| !cluster.health.values().any(NodeHealth::answers);
        let silent = probed().filter(is_silent).count();
        let is_blind = silent >= MIN_SILENT_CLUSTERS && 2 * silent > probed().count();
        if is_blind != self.is_blind(pool) {
            let pool = (pool != DEFAULT_POOL).then(|| pool.to_owned());
            return vec![Record::Blind { is_blind, pool }];
        }
        if is_blind {
            return Vec::new();
        }
        let sighted_since = self.pools.get(pool).map_or(0, |it| it.sighted_since);
        let changed = |cluster: &Cluster| {
            // The delay lets the probes of all clusters arrive, which may show that the server is
            // blind, or that it no longer is.
            let is_due = |node: &String, since: u64| {
                cluster.alarm.contains(node)
                    || now >= since.max(sighted_since) + limits.alarm_delay_ms
            };
            let alarming = cluster.health.iter();
            let alarming = alarming.filter(|(node, it)| it.is_alarming() && is_due(node, it.since));
            let nodes: BTreeSet<String> = alarming.map(|(node, _)| node.clone()).collect();
            (nodes != cluster.alarm).then(|| Record::Alarm { cluster: cluster.name.clone(), nodes })
        };
        clusters.iter().copied().filter_map(changed).collect()
    }
}
