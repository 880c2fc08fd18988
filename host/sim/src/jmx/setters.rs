//! The attributes that a client can set. Their values last until the process ends.
use std::collections::BTreeMap;

use super::bean_server::{PROXY, STORAGE};
use super::java_classes::NO_SUCH_ATTRIBUTE;
use super::java_value::{Answer, Exception, Java};
use super::metric_beans::TABLE_PREFIX;
use super::operations::begin;
use crate::shared_state::World;
use crate::sim_spec::SimRelease;

const PACKAGE: &str = "org.apache.cassandra.db.compaction.";
/// The options that every strategy takes.
const COMMON_OPTIONS: &str = "class enabled log_all max_threshold min_threshold \
    only_purge_repaired_tombstones provide_overlapping_tombstones tombstone_compaction_interval \
    tombstone_threshold unchecked_tombstone_compaction";
/// Each strategy, its first release, and its own options.
const STRATEGIES: [(&str, SimRelease, &str); 4] = [
    ("SizeTiered", SimRelease::V3_11_17, "bucket_high bucket_low min_sstable_size"),
    ("Leveled", SimRelease::V3_11_17, "fanout_size single_sstable_uplevel sstable_size_in_mb"),
    (
        "TimeWindow",
        SimRelease::V3_11_17,
        "bucket_high bucket_low compaction_window_size compaction_window_unit \
         expired_sstable_check_frequency_seconds min_sstable_size timestamp_resolution",
    ),
    (
        "Unified",
        SimRelease::V5_0_4,
        "base_shard_count min_sstable_size scaling_parameters sstable_growth target_sstable_size",
    ),
];

/// Sets an attribute that exists. A test can hold the step `set-attribute` before its effect, and
/// `attribute-set` after it.
pub(super) async fn set(world: &World, node: usize, bean: &str, name: &str, value: &str) -> Answer {
    begin(world, node, "set-attribute").await?;
    let version = world.version_of(node);
    world.with_cluster(|cluster, _| {
        let state = cluster.node_mut(node);
        match (bean, name) {
            (STORAGE, "CompactionThroughputMbPerSec") => {
                let negative =
                    |_| Exception::in_bean("Invalid data rate: value must be non-negative");
                state.compaction_throughput = Some(value.parse().map_err(negative)?);
            }
            (PROXY, "HintedHandoffEnabled") => state.handoff = Some(value == "true"),
            (_, "CompactionParametersJson") if bean.contains("type=Tables") => {
                let options = compaction_options(value, version).map_err(|why| {
                    Exception::in_bean(&format!(
                        "Could not set new local compaction strategy: {why}"
                    ))
                })?;
                state.compaction_options.insert(table_bean(bean), options);
            }
            _ => {
                return Err(Exception::new(
                    &NO_SUCH_ATTRIBUTE,
                    format!("Read-only attribute: {name}"),
                ));
            }
        }
        Ok(())
    })?;
    world.reach_step(node, "attribute-set").await;
    Ok(Java::Void)
}

/// Returns the name of a table's bean with its keys in the usual order.
fn table_bean(bean: &str) -> String {
    let key =
        |name| bean.split([':', ',']).find_map(|key| key.strip_prefix(name)).unwrap_or_default();
    format!("{TABLE_PREFIX}{},table={}", key("keyspace="), key("table="))
}

/// Returns the options as Cassandra shows them, or the reason why it refuses them.
fn compaction_options(json: &str, version: SimRelease) -> Result<String, String> {
    let mut options: BTreeMap<String, String> =
        serde_json::from_str(json).map_err(|error| error.to_string())?;
    let class =
        options.get("class").ok_or("Missing sub-option 'class' for the 'compaction' option")?;
    let class = if class.contains('.') { class.clone() } else { format!("{PACKAGE}{class}") };
    let known = STRATEGIES.into_iter().find(|(name, since, _)| {
        class == format!("{PACKAGE}{name}CompactionStrategy") && version >= *since
    });
    let (name, _, own) =
        known.ok_or(format!("Unable to find compaction strategy class '{class}'"))?;
    let is_known = |key: &str| COMMON_OPTIONS.split(' ').chain(own.split(' ')).any(|it| it == key);
    if let Some(key) = options.keys().find(|key| !is_known(key)) {
        return Err(format!(
            "Properties specified [{key}] are not understood by {name}CompactionStrategy"
        ));
    }
    options.insert("class".into(), class);
    for (key, default) in [("max_threshold", "32"), ("min_threshold", "4")] {
        options.entry(key.into()).or_insert_with(|| default.into());
    }
    serde_json::to_string(&options).map_err(|error| error.to_string())
}
