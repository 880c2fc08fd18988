//! The values that Cassandra uses for keys that `cassandra.yaml` lacks.
use quorate_lifecycle::Line;

/// The name since 4.1, the earlier name if it differs, and the default from 4.0 to 5.0. These are
/// the settings that nodetool can change, and some whose removal from the file does harm.
const DEFAULTS: [(&str, &str, &str); 31] = [
    ("authenticator", "", "AllowAllAuthenticator"),
    ("authorizer", "", "AllowAllAuthorizer"),
    ("auto_snapshot", "", "true"),
    ("batch_size_fail_threshold", "batch_size_fail_threshold_in_kb", "50KiB"),
    ("batch_size_warn_threshold", "batch_size_warn_threshold_in_kb", "5KiB"),
    ("batchlog_replay_throttle", "batchlog_replay_throttle_in_kb", "1MiB"),
    ("client_encryption_options.enabled", "", "false"),
    ("commit_failure_policy", "", "stop"),
    ("compaction_throughput", "compaction_throughput_mb_per_sec", "64MiB/s"),
    ("concurrent_counter_writes", "", "32"),
    ("concurrent_materialized_view_builders", "", "1"),
    ("concurrent_reads", "", "32"),
    ("concurrent_writes", "", "32"),
    ("counter_write_request_timeout", "counter_write_request_timeout_in_ms", "5s"),
    ("disk_failure_policy", "", "ignore"),
    ("hinted_handoff_disabled_datacenters", "", "[]"),
    ("hinted_handoff_enabled", "", "true"),
    ("hinted_handoff_throttle", "hinted_handoff_throttle_in_kb", "1MiB"),
    ("incremental_backups", "", "false"),
    (
        "inter_dc_stream_throughput_outbound",
        "inter_dc_stream_throughput_outbound_megabits_per_sec",
        "24MiB/s",
    ),
    ("max_hint_window", "max_hint_window_in_ms", "3h"),
    ("phi_convict_threshold", "", "8"),
    ("range_request_timeout", "range_request_timeout_in_ms", "10s"),
    ("read_request_timeout", "read_request_timeout_in_ms", "5s"),
    ("request_timeout", "request_timeout_in_ms", "10s"),
    ("server_encryption_options.internode_encryption", "", "none"),
    ("stream_throughput_outbound", "stream_throughput_outbound_megabits_per_sec", "24MiB/s"),
    ("tombstone_failure_threshold", "", "100000"),
    ("tombstone_warn_threshold", "", "1000"),
    ("truncate_request_timeout", "truncate_request_timeout_in_ms", "1m"),
    ("write_request_timeout", "write_request_timeout_in_ms", "2s"),
];

/// Parts of the names of settings that Cassandra computes if they are 0, negative or `auto`.
const COMPUTED: [&str; 12] = [
    "_cache_size",
    "cdc_total_space",
    "commitlog_total_space",
    "concurrent_validations",
    "index_summary_capacity",
    "in_flight",
    "concurrent_requests_in_bytes",
    "max_message_size",
    "memtable_",
    "paxos_repair_parallelism",
    "repair_command_pool_size",
    "repair_session_",
];

/// Returns the names that a release line uses, with their defaults. Of a line before 4.0 or after
/// 5.0, only the defaults that are no amounts are known.
pub(crate) fn defaults(line: Line) -> impl Iterator<Item = (&'static str, &'static str)> {
    let has_amounts = (Line(4, 0)..=Line(5, 0)).contains(&line);
    let known = DEFAULTS
        .into_iter()
        .filter(move |(.., value)| has_amounts || !value.starts_with(|c: char| c.is_ascii_digit()));
    known.map(move |(new, old, value)| {
        (if line < Line(4, 1) && !old.is_empty() { old } else { new }, value)
    })
}

/// Returns `true` if the process shows another value than this one of the file, without any change.
pub(crate) fn is_replaced_at_start(key: &str, value: &str) -> bool {
    let asks_for_computation = value == "0" || value == "auto" || value.starts_with('-');
    key.ends_with("disk_access_mode")
        || asks_for_computation && COMPUTED.iter().any(|part| key.contains(part))
}

/// Returns `true` if Cassandra can have chosen this number of compactors: that of the data
/// directories or of the processors, whichever is lower, but from 2 to 8.
pub(crate) fn is_default_compactors(running: &str, data_directories: usize) -> bool {
    running.parse().is_ok_and(|count| (2..=data_directories.clamp(2, 8)).contains(&count))
}
