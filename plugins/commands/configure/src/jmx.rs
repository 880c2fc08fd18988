//! Settings that nodetool changes in a running node.
use quorate_lifecycle::Line;
use quorate_sdk::Failure;

/// The first release line that accepts values with units.
pub(crate) const UNITS_SINCE: Line = Line(4, 1);

/// Each key, the unit that its value must have, and nodetool's words before the number.
const SETTERS: [(&str, &str, &str); 9] = [
    ("compaction_throughput", "MiB/s", "setcompactionthroughput"),
    ("compaction_throughput_mb_per_sec", "", "setcompactionthroughput"),
    ("concurrent_compactors", "", "setconcurrentcompactors"),
    ("hinted_handoff_throttle", "KiB", "sethintedhandoffthrottlekb"),
    ("hinted_handoff_throttle_in_kb", "", "sethintedhandoffthrottlekb"),
    ("inter_dc_stream_throughput_outbound", "MiB/s", "setinterdcstreamthroughput -m"),
    ("inter_dc_stream_throughput_outbound_megabits_per_sec", "", "setinterdcstreamthroughput"),
    ("stream_throughput_outbound", "MiB/s", "setstreamthroughput -m"),
    ("stream_throughput_outbound_megabits_per_sec", "", "setstreamthroughput"),
];

/// The nodetool call that changes one setting.
pub(crate) struct JmxSetter {
    pub(crate) key: &'static str,
    pub(crate) has_unit: bool,
    pub(crate) args: Vec<String>,
}

impl JmxSetter {
    /// Strict, because no restart shows whether Cassandra can read the value in its file.
    pub(crate) fn new(key: &str, value: &str) -> Result<Self, Failure> {
        let Some((key, unit, args)) = SETTERS.into_iter().find(|row| row.0 == key) else {
            let known = SETTERS.map(|row| row.0).join(", ");
            return Err(Failure::usage(format!(
                "--apply jmx cannot set {key}; it supports {known}"
            ))
            .for_argument("apply"));
        };
        // YAML would read 010 as 8.
        let is_decimal = |text: &&str| text.parse::<u32>().is_ok_and(|n| n.to_string() == *text);
        let number = value.strip_suffix(unit).filter(is_decimal).ok_or_else(|| {
            Failure::usage(format!("--apply jmx needs a whole number for {key}, like 64{unit}"))
                .for_argument("apply")
        })?;
        let args = args.split(' ').chain([number]).map(Into::into).collect();
        Ok(Self { key, has_unit: !unit.is_empty(), args })
    }
}
