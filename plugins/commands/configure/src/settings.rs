//! The settings that `configure` treats with special care.
pub(crate) use quorate_lifecycle::setting_edits::{
    IDENTITY_KEYS, IRREVERSIBLE_KEYS, SSTABLE_UUIDS_KEY,
};

/// Properties behind `-Dcassandra.` that change the identity, or turn off Cassandra's check of it.
pub(crate) const IDENTITY_PROPERTIES: [&str; 8] = [
    "config",
    "storagedir",
    "partitioner",
    "initial_token",
    "ignore_dc",
    "ignore_rack",
    "replace_address",
    "replace_address_first_boot",
];
