//! The copy of `cassandra.yaml` that the script prints, so that most nodes need no second command.
//!
//! The journal keeps that copy. It therefore has a value only if that is a switch, an amount under
//! a name with one of [`AMOUNT_ENDINGS`], or a plain word under a listed name. Other members of
//! maps get a placeholder. A file with anything else, also any advanced YAML, is not printed at
//! all. It is then read as a file, which is slower and gives the same settings.
use quorate_confedit::Yaml;
use quorate_lifecycle::ScriptReport;

/// The last words of names of amounts. No map and no secret of Cassandra has such a name.
const AMOUNT_ENDINGS: &str = "builders bytes capacity compactors factor interval kb mb minutes ms \
    outbound period port reads sec seconds secs size space threads threshold throttle throughput \
    timeout ttl validations validity window writers writes";

/// Top-level keys of Cassandra whose values are names, addresses or paths.
const WORD_KEYS: &str = "authenticator authorizer broadcast_address broadcast_rpc_address \
    cdc_raw_directory cluster_name commit_failure_policy commitlog_directory \
    commitlog_disk_access_mode commitlog_sync data_file_directories disk_access_mode \
    disk_failure_policy disk_optimization_strategy endpoint_snitch hints_directory \
    internode_compression listen_address listen_interface local_system_data_file_directory \
    memtable_allocation_type network_authorizer num_tokens partitioner role_manager rpc_address \
    rpc_interface saved_caches_directory storage_compatibility_mode";

/// The members of maps that are read, so that a placeholder will not do.
const MEMBER_KEYS: &str = "accepted_protocols cached_rows_fail_threshold \
    cached_rows_warn_threshold cipher_suites class_name enabled internode_encryption optional \
    require_client_auth require_endpoint_verification seeds selected_format";

fn has_word(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

/// Returns `true` if the key is named like an amount.
pub(crate) fn is_amount_key(key: &str) -> bool {
    key.rsplit_once('_').is_some_and(|(_, ending)| has_word(AMOUNT_ENDINGS, ending))
}

/// Returns `true` if the key is known to hold a name, an address or a path.
pub(crate) fn is_word_key(key: &str) -> bool {
    has_word(WORD_KEYS, key)
}

/// Returns the part of the script that defines the copy.
pub(crate) fn script() -> String {
    let lists = format!(
        "amount_endings='{AMOUNT_ENDINGS}' word_keys='{WORD_KEYS}' member_keys='{MEMBER_KEYS}'\n"
    );
    lists + include_str!("yaml_copy.sh")
}

/// Returns the copy with the file's line numbers, or `None` if there is no valid one.
pub(crate) fn parse(report: &ScriptReport) -> Option<Yaml> {
    report.last_value("yaml-copy")?;
    let mut lines = Vec::new();
    for line in report.values("yaml-line") {
        let (number, text) = line.split_once(' ')?;
        lines.resize(number.parse::<usize>().ok()?.checked_sub(1)?, "");
        lines.push(text);
    }
    Yaml::parse(&(lines.join("\n") + "\n")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_lifecycle::settings::is_known;

    #[test]
    fn lists_cover_what_is_read() {
        assert!(WORD_KEYS.split(' ').all(is_known));
        for (key, _) in crate::yaml_settings::NESTED {
            assert!(has_word(MEMBER_KEYS, key.split_once('.').unwrap().1), "{key}");
        }
    }
}
