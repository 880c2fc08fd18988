//! A cluster of the server, its suspension, and the limits on settings that arrive over REST.
use crate::{
    check::CheckAlarm,
    duty::{Duties, Duty},
    health::NodeHealth,
    lifecycle::state::ClusterLife,
    refusal::{Refusal, RefusalKind},
};
use quorate_ring::{ClusterName, HostId, MemberIdentity, RingIdentity};
use quorate_spec::{
    BUNDLED_PROVIDERS, ClusterSpec, PROVIDER_SETTING, SECRET_FLAGS, SecretReference, SettingKind,
    SettingValue, check_job_id, find_setting, is_production,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Settings that would run a program on the server, or ask for a password there.
const LOCAL_SETTINGS: [&str; 2] = ["notify", "ask-ssh-password"];

/// A node as it was last seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterNode {
    /// Its host id.
    pub host_id: String,
    /// Its address in gossip.
    pub address: String,
    /// Its lowest token. `None` if it has none, or an older quorate saved the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_token: Option<String>,
}

/// Returns the identity of a ring with this `cluster_name` and these nodes.
pub(crate) fn ring_identity(cassandra_name: Option<&str>, nodes: &[ClusterNode]) -> RingIdentity {
    let member = |node: &ClusterNode| MemberIdentity {
        host_id: HostId::new(&node.host_id),
        address: node.address.clone(),
        first_token: node.first_token.clone(),
    };
    let cluster = ClusterName::new(cassandra_name.unwrap_or_default());
    RingIdentity { cluster, members: nodes.iter().map(member).collect() }
}

/// A period in which a cluster's tasks do not begin. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    /// The operator's reason.
    pub reason: String,
    /// The operator.
    pub by: String,
    /// Its start.
    pub since: u64,
    /// Its end.
    pub until: u64,
    /// The commands that still run.
    pub allow: BTreeSet<String>,
    /// Running tasks finish. Otherwise they are parked.
    pub let_finish: bool,
}

/// The keyspaces of a cluster that need a repair. Each is in the set of its worst table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairAlarm {
    /// A table's `gc_grace_seconds` have passed.
    pub overdue: BTreeSet<String>,
    /// A table's `gc_grace_seconds` will soon have passed.
    pub due: BTreeSet<String>,
}

/// A cluster that the server manages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {
    /// Its name on this server.
    pub name: String,
    /// Its settings. Paths are relative to the directory of secrets.
    pub spec: ClusterSpec,
    /// A number that rises with each change of `spec`.
    pub version: u64,
    /// Cassandra's `cluster_name`; `None` if the cluster was never reached.
    pub cassandra_name: Option<String>,
    /// Its nodes as they were last seen.
    pub nodes: Vec<ClusterNode>,
    /// Its template, and the task that creates or deletes it.
    #[serde(default, skip_serializing_if = "crate::request::is_default")]
    pub life: ClusterLife,
    /// Its suspension, which may have expired a moment ago.
    pub suspension: Option<Suspension>,
    /// The state of each probed node, by address.
    pub health: BTreeMap<String, NodeHealth>,
    /// The nodes for which an alarm is raised.
    pub alarm: BTreeSet<String>,
    /// The keyspaces that were last reported as needing a repair.
    #[serde(default)]
    pub repair_alarm: RepairAlarm,
    /// Its backup was last reported as overdue.
    #[serde(default)]
    pub is_backup_overdue: bool,
    /// Its restore drill was last reported as failed or overdue.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub is_drill_overdue: bool,
    /// The checks whose latest result has findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub check_alarms: Vec<CheckAlarm>,
    /// Whether it has a backup and a repair on record, and the waivers of those warnings.
    #[serde(default, skip_serializing_if = "crate::request::is_default")]
    pub duties: Duties,
    /// The number of its tasks that have ended, by result.
    pub ended_tasks: BTreeMap<String, u64>,
}

impl Cluster {
    /// Returns the identity of its ring, as it was last seen.
    pub fn identity(&self) -> RingIdentity {
        ring_identity(self.cassandra_name.as_deref(), &self.nodes)
    }

    /// Returns `true` if the cluster has all these labels.
    pub fn has_labels(&self, labels: &BTreeMap<String, String>) -> bool {
        labels.iter().all(|(key, value)| self.spec.labels.get(key) == Some(value))
    }

    /// Returns the duties for which it has a warning. Only a protected or production cluster can.
    pub fn forgotten_duties(&self) -> impl Iterator<Item = Duty> {
        let is_important = self.spec.is_protected() || is_production(&self.spec.labels);
        let Duties { on_record, waivers } = &self.duties;
        Duty::ALL.into_iter().filter(move |duty| {
            is_important
                && self.life.is_ready()
                && !on_record.contains(duty)
                && !waivers.contains_key(duty)
        })
    }

    /// Returns the text of the warning for a duty, with its remedy.
    pub fn duty_warning(&self, duty: Duty) -> String {
        let name = &self.name;
        format!(
            "{name} has no {duty} on record; run or schedule one on this server, or let an admin \
             run `quorate cluster waive {name} {duty} --reason TEXT`"
        )
    }

    /// Checks that the cluster may be changed outside of its queue.
    ///
    /// # Errors
    /// It is suspended.
    pub fn check_not_suspended(&self, now: u64) -> Result<(), Refusal> {
        let Some(Suspension { by, reason, .. }) =
            self.suspension.as_ref().filter(|it| now < it.until)
        else {
            return Ok(());
        };
        let message = format!("cluster {} is suspended by {by}: {reason}", self.name);
        let hint = format!("wait, or run `quorate suspend -c {} --end`", self.name);
        Err(Refusal::conflict("suspended", message, &hint))
    }

    /// Returns the suspension that forbids a command at a time.
    pub(crate) fn suspension_for(&self, command: &str, at: u64) -> Option<&Suspension> {
        self.suspension.as_ref().filter(|it| at < it.until && !it.allow.contains(command))
    }
}

/// Checks the settings of a cluster that arrive over REST. They may name no variable of the server,
/// and no program or other file outside its directory of secrets.
///
/// # Errors
/// A setting is invalid, or not allowed. The error never quotes a value.
pub fn check_remote_settings(spec: &ClusterSpec) -> Result<(), Refusal> {
    for key in spec.settings.keys() {
        if let Some((_, instead)) = SECRET_FLAGS.iter().find(|(secret, _)| secret == key) {
            return Err(Refusal::invalid(key, "secrets cannot be saved")
                .with_hint(format!("put it into a file in the server's secrets; use {instead}")));
        }
        if LOCAL_SETTINGS.contains(&key.as_str()) {
            return Err(Refusal::invalid(
                key,
                "a server runs no local command and asks no password",
            )
            .with_hint("use notify-url-file or ssh-password-file"));
        }
    }
    if spec.texts("provider") == ["netns"] {
        return Err(Refusal::invalid("provider", "netns would run the nodes on the server itself")
            .with_hint("use ec2, nova, or a program in the server's secrets"));
    }
    spec.validate().map_err(|(key, why)| Refusal::invalid(key.unwrap_or("settings"), why))?;
    check_labels(&spec.labels)?;
    for command in spec.arguments.keys() {
        check_job_id(command).map_err(|why| Refusal::invalid("arguments", why))?;
    }
    resolve_paths(spec, |name| Ok(name.to_owned())).map(drop)
}

/// Checks the labels of a token or a cluster.
///
/// # Errors
/// There are too many, or one is invalid.
pub fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), Refusal> {
    const MAX_LABELS: usize = 100;
    if labels.len() > MAX_LABELS {
        return Err(Refusal::invalid("labels", format!("there are more than {MAX_LABELS}")));
    }
    let mut names = labels.keys().chain(labels.values());
    let checked = names.try_for_each(|name| check_job_id(name));
    checked.map_err(|why| Refusal::invalid("labels", why))
}

/// Returns the settings with each path replaced by `resolve`, which gets a relative path without
/// `..`.
///
/// # Errors
/// A path is not of that form, a password comes from no file, or `resolve` fails.
pub fn resolve_paths(
    spec: &ClusterSpec,
    resolve: impl Fn(&str) -> Result<String, String>,
) -> Result<ClusterSpec, Refusal> {
    let path = |text: &str| match text.split('/').any(|it| matches!(it, "" | ".." | "~" | "-")) {
        true => Err("expected the name of a file in the server's secrets directory".to_owned()),
        false => resolve(text),
    };
    let mut resolved = spec.clone();
    for (key, value) in &mut resolved.settings {
        let convert = |text: &str| match find_setting(key).map(|setting| setting.kind) {
            // The bundled providers read this file on the server.
            _ if key == PROVIDER_SETTING => match text.split_once('=') {
                Some((name, file)) if name.split('.').next() == Some("user-data") => {
                    Ok(format!("{name}={}", path(file)?))
                }
                _ => Ok(text.to_owned()),
            },
            _ if key == "ssh-config" && text == "none" => Ok(text.to_owned()),
            Some(SettingKind::Provider) if BUNDLED_PROVIDERS.contains(&text) => Ok(text.to_owned()),
            Some(SettingKind::Path | SettingKind::Paths | SettingKind::Provider) => path(text),
            Some(SettingKind::Secret) => match text.parse()? {
                SecretReference::File(file) => {
                    Ok(format!("file:{}", path(&file.to_string_lossy())?))
                }
                SecretReference::Env(_) | SecretReference::Exec(_) => {
                    Err("a server reads passwords only from files: use file:NAME".to_owned())
                }
            },
            Some(
                SettingKind::Switch
                | SettingKind::SwitchOrText
                | SettingKind::Number
                | SettingKind::Text
                | SettingKind::List,
            )
            | None => Ok(text.to_owned()),
        };
        let converted = match &*value {
            SettingValue::Switch(_) => continue,
            // A path may be written as a number.
            SettingValue::Number(number) => convert(&number.to_string()).map(|text| {
                if text == number.to_string() { value.clone() } else { SettingValue::Text(text) }
            }),
            SettingValue::Text(text) => convert(text).map(SettingValue::Text),
            SettingValue::List(texts) => {
                texts.iter().map(|it| convert(it)).collect::<Result<_, _>>().map(SettingValue::List)
            }
        };
        *value = converted.map_err(|why| {
            Refusal { kind: RefusalKind::InvalidPath, ..Refusal::invalid(key, why) }.with_hint(
                "copy the file into the directory `secrets` in the server's QUORATE_HOME, and give \
                 its name there",
            )
        })?;
    }
    Ok(resolved)
}
