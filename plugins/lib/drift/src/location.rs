//! The settings of `cassandra-rackdc.properties`.
use crate::{Setting, Value};
use quorate_confedit::{Yaml, properties};
use quorate_lifecycle::{
    ScriptReport,
    start_obstacles::{RACKDC, reads_rackdc},
};
use quorate_sdk::NodeFacts;

/// Returns the file's settings. Only `GossipingPropertyFileSnitch` takes the node's data center and
/// rack from there, so only then must they be those that the ring shows.
pub(crate) fn settings(
    report: &ScriptReport,
    facts: &NodeFacts,
    yaml: &Yaml,
) -> Vec<(String, Setting)> {
    let text = Vec::from_iter(report.values("rackdc")).join("\n");
    let is_used = reads_rackdc(yaml);
    let keys = [("dc", &*facts.data_center), ("rack", &facts.rack)];
    let keys = keys.into_iter().chain([("dc_suffix", ""), ("prefer_local", "")]);
    let setting = |(key, in_ring): (&str, &str)| {
        let file = match properties::get(&text, key) {
            Ok(value) => value?.trim().to_owned(),
            Err(_) => return Some((key.to_owned(), new(Value::Hidden, Value::Unknown, false))),
        };
        let is_known = is_used && !in_ring.is_empty();
        let running = if is_known { Value::Text(in_ring.into()) } else { Value::Unknown };
        let is_pending = is_known && file != in_ring;
        Some((key.to_owned(), new(Value::Text(file), running, is_pending)))
    };
    keys.filter_map(setting).collect()
}

fn new(file: Value, running: Value, is_pending: bool) -> Setting {
    Setting { source: RACKDC.into(), file, running, is_pending }
}
