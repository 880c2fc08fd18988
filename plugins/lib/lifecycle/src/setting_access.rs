//! The settings that a plugin without a shell may read and change.
//!
//! The lists come from the fields of `Config.java` in 3.11 to 5.0 that are no number, switch or
//! enum, and from their nested options. A key that `settings.txt` lacks is never taken as harmless.
use crate::{
    Release,
    settings::{all_names, has_all_keys_of, holds_secret, is_known, other_names, top},
};
use quorate_confedit::{Yaml, spelling};
use quorate_sdk::{Failure, Remedy, SettingValue};

/// Keys that name a class, a command or a path, have a child that does, or let clients run code.
const CODE_KEYS: &str = "allow_extra_insecure_udfs allow_insecure_udfs audit_logging_options \
    authenticator authorizer auto_repair back_pressure_strategy cdc_raw_directory cidr_authorizer \
    client_encryption_options commitlog_compression commitlog_directory crypto_provider \
    data_file_directories default_compaction default_secondary_index encryption_options \
    endpoint_snitch failure_detector full_query_logging_options heap_dump_path hints_compression \
    hints_directory internode_authenticator local_system_data_file_directory memtable \
    network_authorizer otc_coalescing_strategy partitioner request_scheduler role_manager \
    row_cache_class_name rpc_server_type saved_caches_directory \
    scripted_user_defined_functions_enabled seed_provider server_encryption_options sstable \
    startup_checks transparent_data_encryption_options user_defined_functions_enabled \
    user_defined_functions_threads_enabled";

/// Some of [`CODE_KEYS`], and their children that are plain values.
const PLAIN_CHILDREN: [(&str, &str); 4] = [
    (
        "client_encryption_options server_encryption_options",
        "accepted_protocols cipher_suites enable_legacy_ssl_storage_port enabled \
         internode_encryption legacy_ssl_storage_port_enabled optional protocol \
         require_client_auth require_endpoint_verification",
    ),
    (
        "audit_logging_options full_query_logging_options",
        "block max_archive_retries max_log_size max_queue_weight roll_cycle",
    ),
    (
        "audit_logging_options",
        "enabled excluded_categories excluded_keyspaces excluded_users included_categories \
         included_keyspaces included_users",
    ),
    ("auto_repair", "enabled repair_check_interval repair_task_min_duration"),
];

/// Nested keys that hold a path, an address, or the name of a class or a format.
const NAME_CHILDREN: &str = "algorithm audit_logs_dir class_name keystore log_dir \
    outbound_keystore seeds store_type truststore";

/// Parts of the names of nested and unknown keys whose values may be secret.
const SECRET_WORDS: [&str; 8] =
    ["pass", "pwd", "secret", "credential", "token", "private", "command", "parameters"];

fn has_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

/// Returns `true` if a change of the key could make Cassandra run code or use other files.
pub fn may_run_code(key: &str) -> bool {
    let (name, child) = key.split_once('.').unwrap_or((key, ""));
    let is_plain_child = PLAIN_CHILDREN
        .iter()
        .any(|(parents, children)| has_word(parents, name) && has_word(children, child));
    let is_code = |name: &str| has_word(CODE_KEYS, name);
    !is_plain_child
        && (!is_known(name) || is_code(name) || other_names(name).into_iter().any(is_code))
}

/// Returns `true` if the value has no character with which YAML makes tags, aliases or escapes.
/// Such a value is harmless even if Cassandra's parser reads it differently from ours.
pub fn is_plain_value(value: &str) -> bool {
    value.chars().all(|c| c.is_ascii_alphanumeric() || " _-+.,:/=[]'\"".contains(c))
}

/// Returns `true` if `listed` is the key, its parent, or an older or newer name of either.
pub fn covers(listed: &str, key: &str) -> bool {
    listed == key || listed == top(key) || other_names(listed).contains(&top(key))
}

fn may_be_secret(key: &str) -> bool {
    let name = key.to_ascii_lowercase();
    // No top-level key of Cassandra is a secret, although some have such words.
    !is_known(key) && (name.ends_with("key") || SECRET_WORDS.iter().any(|word| name.contains(word)))
}

/// Returns `true` only if the value is known to be no secret, so that a journal may store it.
///
/// A name cannot prove that: a class's parameters, an `archive_command` and a vendor's settings may
/// hold a secret under any name. No top-level value of Cassandra does, unless it is a map.
pub fn may_record(key: &str, value: &str) -> bool {
    let is_name = key
        .split_once('.')
        .is_some_and(|(name, child)| is_known(name) && has_word(NAME_CHILDREN, child));
    let is_map = value.contains('{') || value.contains(": ");
    let is_harmless = !may_run_code(key) || (is_known(key) || is_name) && !is_map;
    matches!(value, "true" | "false")
        || is_harmless && !may_be_secret(key) && !holds_secret(value) && !value.contains("://")
}

/// Returns a key's value, unless it is a map or may hold a secret.
pub fn public_value(yaml: &Yaml, key: &str) -> SettingValue {
    let is_public =
        |text: &str| !(holds_secret(text) || text.contains("://") && text.contains('@'));
    match (yaml.scalar(key), yaml.list(key)) {
        (Ok(None), _) => SettingValue::Unset,
        _ if may_be_secret(key) => SettingValue::Withheld,
        (Ok(Some(text)), _) if is_public(text) => SettingValue::Text(text.into()),
        (_, Ok(Some(items))) if items.iter().copied().all(is_public) => {
            SettingValue::Items(items.into_iter().map(Into::into).collect())
        }
        _ => SettingValue::Withheld,
    }
}

/// Checks that Cassandra's default really applies to each of these keys that the file lacks.
///
/// # Errors
/// Code `refused`: a key is misspelt, or the file sets it under a name that is not among `keys`.
pub fn check_absent_keys(
    yaml: &Yaml,
    keys: &[String],
    release: Option<&Release>,
) -> Result<(), Failure> {
    let is_table_complete = release.is_some_and(has_all_keys_of);
    let is_missed =
        |name: &&str| !matches!(yaml.scalar(name), Ok(None)) && !keys.iter().any(|key| key == name);
    let problem = keys.iter().filter(|key| !yaml.has(key)).find_map(|key| {
        match other_names(key).into_iter().find(is_missed) {
            Some(name) => Some(format!("cassandra.yaml sets {key} as {name}; read that key too")),
            None => describe_misspelling(yaml, key, is_table_complete),
        }
    });
    problem.map_or(Ok(()), |why| {
        Err(Failure::new("refused", why).with_remedy(Remedy::CorrectArgument))
    })
}

/// Returns `None` if the key may exist. Newer releases and vendors have keys that no list here has.
fn describe_misspelling(yaml: &Yaml, key: &str, is_table_complete: bool) -> Option<String> {
    let (name, child) = key.split_once('.').unwrap_or((key, ""));
    if is_known(name) || yaml.has(name) {
        let lists = PLAIN_CHILDREN.iter().filter(|(parents, _)| has_word(parents, name));
        let meant = spelling::closest(child, lists.flat_map(|(_, children)| children.split(' ')))?;
        return (meant != child)
            .then(|| format!("Cassandra has no setting {key}; did you mean {name}.{meant}?"));
    }
    let meant = spelling::closest(name, all_names());
    let is_typo = meant.is_some_and(|meant| spelling::distance(name, meant) <= 1);
    let hint = meant.map(|meant| format!("; did you mean {meant}?")).unwrap_or_default();
    (is_typo || is_table_complete).then(|| format!("Cassandra has no setting {name}{hint}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_keys_exist() {
        for key in CODE_KEYS.split(' ') {
            assert!(is_known(key), "{key}");
        }
    }

    #[test]
    fn code_is_found_in_parents_children_and_old_names() {
        let code = "authenticator authenticator.class_name authenticator.enabled \
            audit_logging_options audit_logging_options.archive_command \
            audit_logging_options.logger full_query_logging_options.log_dir \
            full_query_logging_options.allow_nodetool_archive_command \
            client_encryption_options.ssl_context_factory encryption_options.keystore \
            auto_repair.global_settings memtable.configurations enable_user_defined_functions \
            enable_scripted_user_defined_functions enable_user_defined_functions_threads \
            Authenticator role-manager a_future_key";
        for key in code.split(' ') {
            assert!(may_run_code(key), "{key}");
        }
        for key in ["concurrent_reads", "repair_command_pool_size", "audit_logging_options.enabled"]
        {
            assert!(!may_run_code(key), "{key}");
        }
    }

    #[test]
    fn child_covers_neither_parent_nor_sibling() {
        assert!(covers("a", "a.b") && covers("read_request_timeout", "read_request_timeout_in_ms"));
        assert!(!covers("a.b", "a") && !covers("a.b", "a.c") && !covers("a", "ab"));
    }

    #[test]
    fn misspelt_or_renamed_key_is_not_unset() {
        let yaml = Yaml::parse("read_request_timeout_in_ms: 5\npatched: {a: 1}\n").unwrap();
        let check = |keys: &str, version| {
            let keys = Vec::from_iter(keys.split(' ').map(String::from));
            check_absent_keys(&yaml, &keys, Some(&Release::parse(version).unwrap()))
        };
        for (key, version, expected) in [
            ("concurent_reads", "6.0.1", "did you mean concurrent_reads?"),
            ("nonsense", "5.0.4", "no setting nonsense"),
            ("audit_logging_options.enabeld", "5.0.4", "mean audit_logging_options.enabled?"),
            ("read_request_timeout", "5.0.4", "as read_request_timeout_in_ms"),
        ] {
            assert!(check(key, version).unwrap_err().message.contains(expected), "{key}");
        }
        let valid = "start_rpc patched.b read_request_timeout read_request_timeout_in_ms \
            audit_logging_options audit_logging_options.enabled audit_logging_options.logger";
        check(valid, "5.0.4").unwrap();
        check("a_future_key", "5.0.99").unwrap();
    }

    #[test]
    fn only_known_values_are_recorded() {
        for (key, value, expected) in [
            ("credentials_validity", "2s", true),
            ("authenticator", "PasswordAuthenticator", true),
            ("client_encryption_options.keystore", "/etc/store", true),
            ("client_encryption_options.cipher_suites", "[a, b]", true),
            ("vendor.enabled", "true", true),
            ("authenticator", "{class_name: a, parameters: {bind: s}}", false),
            ("seed_provider", "[parameters: [login: s]]", false),
            ("audit_logging_options.archive_command", "curl -u a:s", false),
            ("server_encryption_options.outbound_keystore_password", "s", false),
            ("server_encryption_options.ssl_context_factory", "s", false),
            ("transparent_data_encryption_options.key_provider", "s", false),
            ("vendor_licence", "1234", false),
        ] {
            assert_eq!(may_record(key, value), expected, "{key}");
        }
    }

    #[test]
    fn secrets_and_maps_are_withheld() {
        let text = "num_tokens: 4\ntls: {keystore_password: s, api_key: s, enabled: true}\n\
            tde: {key_provider: [{key_password: s}]}\nlog.archive_command: s\n\
            url: ldap://u:s@h\nflags: [a, password=s]\n";
        let yaml = Yaml::parse(text).unwrap();
        let withheld = "tls tls.keystore_password tls.api_key tde.key_provider \
            log.archive_command url flags";
        for key in withheld.split(' ') {
            assert_eq!(public_value(&yaml, key), SettingValue::Withheld, "{key}");
        }
        let shown = ["num_tokens", "tls.enabled", "other"];
        assert_eq!(shown.map(|key| public_value(&yaml, key).to_string()), ["4", "true", "(unset)"]);
    }
}
