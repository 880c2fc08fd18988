//! The keys that need care when their running values are saved.
//!
//! For most of them, the checks of a start are stricter than the setters. See Cassandra's
//! `DatabaseDescriptor` and `GuardrailsOptions`.

/// `nodetool enableauditlog` does not change the row of this key, so JMX has to show it.
pub(crate) const AUDIT_LOG: &str = "audit_logging_options.enabled";
pub(crate) const COMPACTORS: &str = "concurrent_compactors";
pub(crate) const VALIDATIONS: &str = "concurrent_validations";
/// The fewest compactors that a node has if its file sets none.
pub(crate) const MIN_DEFAULT_COMPACTORS: f64 = 2.0;

/// The lowest and the highest value with which Cassandra starts.
pub(crate) const RANGES: [(&str, f64, f64); 6] = [
    (COMPACTORS, 1.0, f64::MAX),
    ("concurrent_counter_writes", 2.0, f64::MAX),
    ("concurrent_reads", 2.0, f64::MAX),
    ("concurrent_writes", 2.0, f64::MAX),
    ("max_space_usable_for_compactions_in_percentage", 0.0, 1.0),
    ("phi_convict_threshold", 5.0, 16.0),
];

/// The keys that a start compares with each other, besides the thresholds of one guardrail.
pub(crate) const LINKED_KEYS: [[&str; 2]; 3] = [
    ["default_keyspace_rf", "minimum_replication_factor_fail_threshold"],
    ["default_keyspace_rf", "maximum_replication_factor_fail_threshold"],
    [
        "native_transport_min_backoff_on_queue_overload",
        "native_transport_max_backoff_on_queue_overload",
    ],
];

/// The beginnings of the keys that only a restart can prove.
pub(crate) const UNSAVABLE: [&str; 11] = [
    // Their rows do not follow their setters, or show another value than the file had.
    "counter_cache_size",
    "disk_access_mode",
    "key_cache_size",
    "row_cache_size",
    // A start compares them with other settings or with defaults, which their setters do not.
    "coordinator_read_size_",
    "local_read_size_",
    "native_transport_max_request_data_in_flight",
    "row_index_read_size_",
    "sai_sstable_indexes_per_query_",
    INEXACT_NAMES[0],
    INEXACT_NAMES[1],
];

/// Older names that count the system's keyspaces and tables too, unlike the newer ones.
pub(crate) const INEXACT_NAMES: [&str; 2] =
    ["keyspace_count_warn_threshold", "table_count_warn_threshold"];
