//! The command `tune`: sets an attribute of each Java type, and saves the running values.
use quorate_sdk::*;

quorate_sdk::export_command!(manifest: manifest, run: run);

const STORAGE: &str = "org.apache.cassandra.db:type=StorageService";
const PROXY: &str = "org.apache.cassandra.db:type=StorageProxy";
const DETECTOR: &str = "org.apache.cassandra.net:type=FailureDetector";
const SAVED: [(&str, &str); 6] = [
    ("compaction_throughput", "17MiB/s"),
    ("stream_throughput_outbound", "12MiB/s"),
    ("range_request_timeout", "12s"),
    ("phi_convict_threshold", "9.5"),
    ("hinted_handoff_enabled", "false"),
    ("audit_logging_options.enabled", "true"),
];

fn attributes() -> [(&'static str, &'static str, SimpleValue); 6] {
    [
        (STORAGE, "CompactionThroughputMbPerSec", 17.into()),
        (STORAGE, "StreamThroughputMbitPerSec", 100.into()),
        (STORAGE, "TruncateRpcTimeout", (1_i64 << 32).into()),
        // Its setter takes a `Long`, and no `Integer`.
        (PROXY, "RangeRpcTimeout", 12_000.into()),
        (DETECTOR, "PhiConvictThreshold", 9.5.into()),
        (PROXY, "HintedHandoffEnabled", false.into()),
    ]
}

/// Lists all that it changes, and an attribute without a setter.
pub fn manifest() -> Manifest {
    let pairs = attributes().map(|(bean, name, _)| (bean, name));
    let pairs = pairs.into_iter().chain([(STORAGE, "ClusterName")]);
    Manifest {
        writable_attributes: pairs.map(|(bean, name)| WritableAttribute::new(bean, name)).collect(),
        saved_settings: SAVED.map(|(key, _)| key.into()).into(),
        nodetool_commands: vec!["enableauditlog".into()],
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("tune", "0.1.0", "Set and save", Impact::Load)
    }
}

/// Logs the code of each call that must fail.
pub fn run<H>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure>
where
    H: Host + JmxWrite + Nodetool + SettingsSave,
{
    let host = node.host();
    let codes = [
        host.set_attribute(STORAGE, "ClusterName", "other").err().map(|error| error.code),
        host.set_attribute(STORAGE, "CompactionThroughputMbPerSec", -1)
            .err()
            .map(|error| error.code),
        host.save_settings(&SAVED[..1]).err().map(|failure| failure.code),
        host.save_settings(&SAVED[5..]).err().map(|failure| failure.code),
    ];
    node.info(&format!("refused: {}", codes.map(Option::unwrap_or_default).join(" ")));
    for (bean, name, value) in attributes() {
        host.set_attribute(bean, name, value)?;
    }
    node.nodetool(["enableauditlog"]).check()?;
    host.save_settings(&SAVED)?;
    Ok(Outcome::done("tuned"))
}
