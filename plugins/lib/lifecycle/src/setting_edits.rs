//! Edits of cassandra.yaml and their checks, for `configure` and the interface `settings-change`.
use crate::{
    Release,
    setting_access::may_record,
    settings::{self, Support, top},
    start_obstacles::{NodeIdentity, ObstacleKind, StartFacts},
};
use quorate_confedit::{Refusal, Yaml};
use quorate_sdk::{Failure, Remedy};

/// Keys that say who a node is and which data it has. With another value a node refuses to start,
/// or joins as a new and empty node, which no roll-back undoes.
pub const IDENTITY_KEYS: [&str; 13] = [
    "cluster_name",
    "num_tokens",
    "initial_token",
    "partitioner",
    "endpoint_snitch",
    "dc",
    "dc_suffix",
    "rack",
    "listen_address",
    "listen_interface",
    "broadcast_address",
    "data_file_directories",
    "local_system_data_file_directory",
];

/// The key that puts UUIDs into the names of SSTables.
pub const SSTABLE_UUIDS_KEY: &str = "uuid_sstable_identifiers_enabled";

/// Keys with which a node writes data that the old configuration may not find or read.
pub const IRREVERSIBLE_KEYS: [&str; 4] = [
    "storage_compatibility_mode",
    "commitlog_directory",
    "transparent_data_encryption_options",
    SSTABLE_UUIDS_KEY,
];

/// A key and its new value, as one line of YAML. `None` removes the key.
pub type SettingEdit = (String, Option<String>);

/// The treatment of a new key that the node's release rejects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnknownKeys {
    /// It is refused.
    Refused,
    /// It is refused, and this flag would allow it.
    NeedFlag(&'static str),
    /// It only gets a warning.
    Allowed,
}

/// Checks the edits without a file.
///
/// # Errors
/// Code `usage`: an edit is malformed, or two concern the same setting.
pub fn validate(edits: &[SettingEdit]) -> Result<(), Failure> {
    for (at, (key, value)) in edits.iter().enumerate() {
        let tried = Yaml::parse("").and_then(|mut yaml| match value {
            Some(value) => yaml.set(key, value),
            None => yaml.unset(key),
        });
        tried.map_err(|refusal| Failure::usage(refusal.why))?;
        if top(key) == "seed_provider" && key.contains('.') {
            return Err(Failure::usage("seed_provider is a list: set it as a whole"));
        }
        let names = settings::other_names(key);
        // To set one name and unset the other is no contradiction.
        let same = edits[..at].iter().map(|(other, _)| other.as_str()).find(|other| {
            [key.as_str(), top(key)].contains(other)
                || top(other) == key
                || (value.is_some() && names.contains(other))
        });
        if let Some(other) = same {
            return Err(Failure::usage(format!("{other} and {key} name the same setting")));
        }
    }
    Ok(())
}

/// Applies the edits. Returns the changes, without secrets.
///
/// # Errors
/// An edit would change more than its key.
pub fn apply(yaml: &mut Yaml, edits: &[SettingEdit]) -> Result<Vec<String>, Refusal> {
    let mut differences = Vec::new();
    let is_set = |name: &str| edits.iter().any(|(key, new)| key == name && new.is_some());
    for (key, value) in edits {
        if let Some(value) = value {
            let before = yaml.clone();
            yaml.set(key, value)?;
            if yaml.text() != before.text() {
                let old = match before.scalar(key) {
                    Ok(None) => "(unset)",
                    Ok(Some(old)) if may_record(key, old) => old,
                    Ok(Some(_)) | Err(_) => "(other)",
                };
                differences.push(format!("{key} {old} -> {value}"));
            }
        }
        // Cassandra refuses a file that has two names of one setting.
        for name in [key.as_str()].into_iter().chain(settings::other_names(key)) {
            if yaml.has(name) && !is_set(name) {
                yaml.unset(name)?;
                differences.push(format!("{name} removed"));
            }
        }
    }
    Ok(differences)
}

/// Refuses a new key that the release rejects. Returns warnings about the other unknown keys.
///
/// A key of the old file is never refused: the node may be a patched build that runs with it.
///
/// # Errors
/// Code `refused`.
pub fn check_release(
    path: &str,
    (old, new): (&Yaml, &Yaml),
    release: &Release,
    edits: &[SettingEdit],
    unknown: UnknownKeys,
) -> Result<Vec<String>, Failure> {
    let line = release.line();
    let is_unknown = |key: &str| {
        matches!(settings::support(key, release), Support::Rejected | Support::Doubtful)
    };
    let (mut warnings, mut refusals) = (Vec::new(), Vec::new());
    let identity = NodeIdentity { release: Some(release.clone()), ..NodeIdentity::default() };
    let facts = StartFacts { identity, earlier_yaml: Some(old.clone()), ..StartFacts::default() };
    for obstacle in facts.key_obstacles(path, new) {
        let ObstacleKind::UnknownKey(key) = &obstacle.kind else { continue };
        let advice = settings::advice(key, line);
        let doubt = format!("unknown setting {key}: Cassandra {line} may not start{advice}");
        if let Some(at) = old.line(key) {
            warnings.push(format!("{path}: line {at}: {doubt}"));
        } else if IRREVERSIBLE_KEYS.contains(&key.as_str()) {
            let why = format!(
                "Cassandra {release} does not accept the setting {key}, and it cannot be rolled \
                 back (start a new job without it)"
            );
            return Err(Failure::new("refused", why).with_remedy(Remedy::CorrectArgument));
        } else if obstacle.is_certain && unknown != UnknownKeys::Allowed {
            refusals.push(format!("Cassandra {release} does not accept the setting {key}{advice}"));
        } else {
            warnings.push(doubt);
        }
    }
    if !refusals.is_empty() {
        let mut hint = "start a new job with the corrected setting".to_owned();
        if let UnknownKeys::NeedFlag(flag) = unknown {
            hint += &format!(", or with --{flag}");
        }
        let why = format!("{} ({hint})", refusals.join("; "));
        return Err(Failure::new("refused", why).with_remedy(Remedy::CorrectArgument));
    }
    for (key, _) in edits.iter().filter(|(_, value)| value.is_none()) {
        if !old.has(key) && is_unknown(key) && settings::name_in(key, line).is_none() {
            let advice = settings::advice(key, line);
            warnings.push(format!("{path} has no {key} to remove{advice}"));
        }
    }
    Ok(warnings)
}
