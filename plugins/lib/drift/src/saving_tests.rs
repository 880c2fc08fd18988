use super::*;
use quorate_sdk::{
    NodeFacts,
    testing::{Reply, Scripted, attribute_values, facts},
};
use serde_json::json;

fn pairs(text: &str) -> Vec<(String, String)> {
    let pairs = text.split(';').filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| (key.into(), value.into())).collect()
}

fn save_on(host: &Scripted, version: &str, file: &str, wanted: &str) -> String {
    let facts = NodeFacts { version: Some(version.into()), ..facts("UN") };
    let node = Node::new(host.clone(), facts, host.node("UN").context().clone());
    let (yaml, wanted) = (Yaml::parse(file).unwrap(), pairs(wanted));
    match RunningSettings::read(&node, &wanted)
        .and_then(|running| running.edits_to_save(&yaml, &wanted))
    {
        Ok(edits) => Vec::from_iter(
            edits.iter().map(|(key, value)| format!("{key}={}", value.as_ref().unwrap())),
        )
        .join(";"),
        Err(failure) => failure.code,
    }
}

/// Returns the edits, or the error's code.
fn save(file: &str, wanted: &str, running: &str) -> String {
    let rows = pairs(running);
    let names = Vec::from_iter(rows.iter().map(|(name, _)| format!("'{name}'"))).join(", ");
    let query =
        format!("cql SELECT name, value FROM system_views.settings WHERE name IN ({names})");
    let reply = Reply::Json(json!({"columns": ["name", "value"], "rows": rows}));
    save_on(&Scripted::new([(&*query.leak(), reply)]), "5.0.4", file, wanted)
}

#[test]
fn file_gets_cassandras_spelling_of_the_running_value() {
    for (file, wanted, running, expected) in [
        (
            "",
            "read_request_timeout=7000000us",
            "read_request_timeout=7000ms",
            "read_request_timeout=7000ms",
        ),
        (
            "",
            "compaction_throughput_mb_per_sec=8",
            "compaction_throughput=8MiB/s",
            "compaction_throughput=8MiB/s",
        ),
        (
            "",
            "stream_throughput_outbound=24MiB/s",
            "stream_throughput_outbound=2.5E7B/s",
            "stream_throughput_outbound=24MiB/s",
        ),
        (
            "",
            "hinted_handoff_enabled=off",
            "hinted_handoff_enabled=false",
            "hinted_handoff_enabled=false",
        ),
        (
            "",
            "hinted_handoff_disabled_datacenters=[b,a]",
            "hinted_handoff_disabled_datacenters=[a, b]",
            "hinted_handoff_disabled_datacenters=[a, b]",
        ),
        (
            "read_request_timeout_in_ms: 7000",
            "read_request_timeout=7s",
            "read_request_timeout=7000ms",
            "",
        ),
        ("", "concurrent_reads=64", "concurrent_reads=32", "not-applied"),
        ("", "paxos_variant=a b", "paxos_variant=a b", "refused"),
    ] {
        assert_eq!(save(file, wanted, running), expected, "{wanted}");
    }
}

#[test]
fn value_that_would_prevent_a_start_is_refused() {
    for (file, running, is_saved) in [
        ("", "concurrent_reads=1", false),
        ("", "concurrent_reads=2", true),
        ("", "phi_convict_threshold=17.0", false),
        ("concurrent_validations: 4", "concurrent_compactors=3", false),
        ("concurrent_validations: 4", "concurrent_compactors=4", true),
        ("", "concurrent_validations=3", false),
        ("", "concurrent_validations=3;concurrent_compactors=3", true),
        ("", "tables_warn_threshold=100", true),
        ("table_count_warn_threshold: 100", "tables_warn_threshold=100", false),
        ("batch_size_fail_threshold: 50KiB", "batch_size_warn_threshold=9KiB", true),
        ("", "compaction_throughput=0.0MiB/s", false),
        ("tables_fail_threshold: 20", "tables_warn_threshold=100", false),
        ("tables_fail_threshold: 20", "tables_warn_threshold=100;tables_fail_threshold=200", true),
        ("", "minimum_replication_factor_fail_threshold=3", false),
    ] {
        assert_eq!(save(file, running, running), if is_saved { running } else { "refused" });
    }
}

#[test]
fn keys_that_only_a_restart_can_prove_are_not_savable() {
    let keys = "key_cache_size_in_mb disk_access_mode local_read_size_fail_threshold \
        native_transport_max_concurrent_requests_in_bytes_per_ip table_count_warn_threshold \
        sai_sstable_indexes_per_query_fail_threshold";
    assert_eq!(keys.split(' ').find(|key| is_savable(key)), None);
    assert!(is_savable("tables_warn_threshold") && is_savable("key_cache_save_period"));
}

#[test]
fn audit_log_is_read_over_jmx() {
    let read = "jmx read org.apache.cassandra.db:type=StorageService AuditLogEnabled";
    let wanted = "audit_logging_options.enabled=true";
    for (is_on, expected) in [(true, wanted), (false, "not-applied")] {
        let host = Scripted::new([(read, attribute_values(&[Ok(json!(is_on))]))]);
        assert_eq!(save_on(&host, "4.1.9", "", wanted), expected);
    }
    assert_eq!(save_on(&Scripted::new([]), "3.11.19", "", "concurrent_reads=8"), "refused");
}
