//! The operator's request: one command on the nodes of some clusters, with all its limits.
//!
//! A [`Spec`] is a value. It comes from a command line or from JSON, a job's first record holds it,
//! and [`Spec::to_command_line`] returns the command line again. It names the sources of secrets
//! and never holds one. The code that runs it checks whether its nodes, keyspaces and files exist.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod cluster;
mod cluster_settings;
mod consequence;
mod cql;
mod cql_plugin_rules;
mod cql_secrets;
mod cql_statements;
mod cql_tables;
mod cql_tokens;
mod duration;
mod execution_site;
mod flag_spellings;
mod follow_up_line;
mod healing;
mod healing_of_cluster;
mod health_checks;
mod jmx;
mod keyed_settings;
mod lease;
mod login;
mod notify;
mod order_and_limits;
mod prometheus_query;
mod provider;
mod roles;
mod saved_flag_hints;
mod secret_reference;
mod store_urls;
mod suggested_lines;
mod table_flags;
mod targets;
mod to_command_line;
mod validation;

pub use cluster::{ClusterSelection, ClusterSpec, NO_CLUSTER, check_cluster_name, is_production};
pub use cluster_settings::{
    JMX_SETTINGS, NO_REPAIR_ALARM, POOL_SETTING, PROTECT_SETTING, SECRET_FLAGS, SETTINGS,
    SHARED_ARGUMENTS, STORE_KEY_SETTING, Setting, SettingKind, SettingValue, WINDOW_SETTINGS,
    find_setting,
};
pub use consequence::Consequence;
pub use cql::{CqlSettings, QueryVia, TlsVerify};
pub use cql_plugin_rules::{check_plugin_cql, split_at_secret_handle};
pub use cql_secrets::{cql_has_secret, redact_cql};
pub use cql_statements::{
    CqlEnding, begins_with_cql_keyword, cql_applies_in_steps, cql_ending, cql_has_flag,
    cql_length_in_line, cql_statement_line, first_cql_keyword, is_read_only_cql,
    split_cql_statements,
};
pub use cql_tables::cql_tables;
pub use duration::{parse_duration, parse_long_duration};
pub use execution_site::ExecutionSite;
pub use flag_spellings::{FlagSpellings, RESPELLED_FLAGS, released_spelling};
pub use healing::{
    HEAL_COMMAND_SETTING, HEAL_SETTING, HEAL_WAIT_SETTING, HealMode, HealRule, HealSettings,
};
pub use health_checks::{
    CheckSettings, CheckSource, GateChoice, HEALTH_CHECK_SETTING, HealthCheck,
};
pub use jmx::{JmxMode, JmxSettings};
pub use keyed_settings::{KEYED_SETTINGS, UNSET_HINT, merge_entries, remove_entry};
pub use lease::LeaseOptions;
pub use login::{JmxPassword, LoginSettings, NodetoolSettings, PasswordSource, SudoSettings};
pub use notify::{NotifyChanges, NotifySettings, WebAddress};
pub use order_and_limits::{
    GuaranteeSettings, KeepLevel, LimitSettings, OrderSettings, parse_failure_budget, parse_max_out,
};
pub use prometheus_query::PrometheusQuery;
pub use provider::{BUNDLED_PROVIDERS, PROVIDER_SETTING, ProviderSettings, add_provider_setting};
pub use roles::effects::{PluginEffect, PluginEffects};
pub use roles::{CommandRoles, legacy_names, remove_ungranted_roles, rename_flags};
pub use secret_reference::SecretReference;
pub use store_urls::store_urls;
pub use suggested_lines::{with_cluster_flags, works_on_cluster};
pub use table_flags::{KEYSPACE_OR_TABLE, excludes_tables, narrows_tables, takes_tables};
pub use targets::{Addressing, Targets};
pub use to_command_line::{
    duration_text, failure_budget_text, keep_text, max_out_text, replication_text, shell_quote,
};
pub use validation::{SpecError, check_job_id};

use quorate_schedule::{Gate, Impact};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf};

/// The version of [`Spec`] that this crate writes and reads.
pub const SPEC_FORMAT: u32 = 1;

/// The value given for one of a command's own arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ArgumentValue {
    /// A flag, which takes no value.
    Flag(bool),
    /// One text per occurrence. For a file, its path.
    Texts(Vec<String>),
}

/// One command on the nodes of some clusters. Durations are milliseconds. Whatever JSON leaves out
/// is as on a command line without that flag.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Spec {
    /// The format version: [`SPEC_FORMAT`].
    pub format: u32,
    /// The command's name.
    pub command: String,
    /// Its own arguments, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: BTreeMap<String, ArgumentValue>,
    /// The words after `--`: a program and its arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub words: Vec<String>,
    /// A command line in one word, for a command that runs locally. It is split as a shell would
    /// split it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "line")]
    pub local_command_line: Option<String>,
    /// Where its actions run.
    #[serde(default, skip_serializing_if = "ExecutionSite::is_node")]
    #[serde(rename = "place")]
    pub site: ExecutionSite,
    /// The named cluster whose saved settings fill in what the request leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterSelection>,
    /// The name under which the cluster that the job creates is saved. The engine sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_cluster: Option<String>,
    /// Which clusters, and which of their nodes.
    #[serde(default)]
    pub targets: Targets,
    /// How nodes are addressed and named.
    #[serde(default, skip_serializing_if = "is_default")]
    #[serde(rename = "reach")]
    pub addressing: Addressing,
    /// How nodes are logged in to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub login: LoginSettings,
    /// How nodetool is called.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nodetool: NodetoolSettings,
    /// Whether and how nodes are queried over CQL.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cql: CqlSettings,
    /// The provider of the cluster's machines.
    #[serde(default, skip_serializing_if = "is_default")]
    pub provider: ProviderSettings,
    /// In which order, and how many at a time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub order: OrderSettings,
    /// What must go on working meanwhile.
    #[serde(default, skip_serializing_if = "is_default")]
    pub guarantee: GuaranteeSettings,
    /// What the command does to its node. `None` uses the command's own value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
    /// What else must hold before a node counts as back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gates: Vec<Gate>,
    /// The names of gates that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "no-gates")]
    pub disabled_gates: Vec<String>,
    /// The operator's own health checks.
    #[serde(default, skip_serializing_if = "is_default")]
    pub checks: CheckSettings,
    /// How long things may take.
    #[serde(default, skip_serializing_if = "is_default")]
    pub limits: LimitSettings,
    /// The operator accepts what would otherwise be refused (`--force`).
    #[serde(default, skip_serializing_if = "is_default")]
    pub force: bool,
    /// The protected clusters for which the operator consents (`--confirm`). Consent is for one
    /// request, so neither a journal nor [`Spec::to_command_line`] repeats it.
    #[serde(skip)]
    pub confirm: Vec<String>,
    /// Options for the cluster lease.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lease: LeaseOptions,
    /// A file with variables for single hosts. Its values may be secret, so it is read again each
    /// time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosts_variables: Option<PathBuf>,
    /// The job's id, if the operator chose it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<String>,
    /// Where outputs go, if not below the home directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output_directory: Option<PathBuf>,
    /// The receivers of the job's notices.
    #[serde(default, skip_serializing_if = "is_default")]
    pub notify: NotifySettings,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Spec {
    /// Creates a spec for a command on these targets, with defaults for everything else.
    pub fn new(command: impl Into<String>, targets: Targets) -> Self {
        Self {
            format: SPEC_FORMAT,
            command: command.into(),
            arguments: BTreeMap::new(),
            words: Vec::new(),
            local_command_line: None,
            site: ExecutionSite::Node,
            cluster: None,
            new_cluster: None,
            targets,
            addressing: Addressing::default(),
            login: LoginSettings::default(),
            nodetool: NodetoolSettings::default(),
            cql: CqlSettings::default(),
            provider: ProviderSettings::default(),
            order: OrderSettings::default(),
            guarantee: GuaranteeSettings::default(),
            impact: None,
            gates: Vec::new(),
            disabled_gates: Vec::new(),
            checks: CheckSettings::default(),
            limits: LimitSettings::default(),
            force: false,
            confirm: Vec::new(),
            lease: LeaseOptions::default(),
            hosts_variables: None,
            job: None,
            output_directory: None,
            notify: NotifySettings::default(),
        }
    }
}

impl Spec {
    /// Returns the local commands that print its passwords. Only the manifest knows which
    /// arguments are secret, so every argument of the form `exec:COMMAND` counts.
    pub fn password_commands(&self) -> Vec<&str> {
        let ssh = match &self.login.password {
            Some(PasswordSource::Reference(from)) => Some(from),
            Some(PasswordSource::Prompt | PasswordSource::File(_)) | None => None,
        };
        let jmx = match &self.nodetool.password {
            Some(JmxPassword::Reference(from)) => Some(from),
            Some(JmxPassword::Prompt | JmxPassword::File(_) | JmxPassword::OnNodes(_)) | None => {
                None
            }
        };
        let others = [&self.cql.password_from, &self.checks.prometheus_login].map(Option::as_ref);
        let all = [ssh, jmx].into_iter().chain(others).flatten();
        let arguments = self.arguments.values().filter_map(|value| match value {
            ArgumentValue::Texts(texts) => texts.first()?.strip_prefix("exec:"),
            ArgumentValue::Flag(_) => None,
        });
        all.filter_map(SecretReference::command).chain(arguments).collect()
    }

    /// Every path that it names, but for those in arguments of the command.
    pub fn paths_mut(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let targets = [&mut self.targets.host_file, &mut self.targets.inventory];
        let others = [
            &mut self.addressing.host_map,
            &mut self.login.config,
            &mut self.hosts_variables,
            &mut self.output_directory,
        ];
        let password = match &mut self.login.password {
            Some(PasswordSource::File(path)) => Some(path),
            Some(PasswordSource::Reference(reference)) => reference.path_mut(),
            Some(PasswordSource::Prompt) | None => None,
        };
        let jmx = match &mut self.nodetool.password {
            Some(JmxPassword::File(path)) => Some(path),
            Some(JmxPassword::Reference(reference)) => reference.path_mut(),
            Some(JmxPassword::Prompt | JmxPassword::OnNodes(_)) | None => None,
        };
        let named = targets.into_iter().chain(others).flatten();
        let several = self.login.identity_files.iter_mut().chain(&mut self.notify.url_files);
        let of_clients = self.nodetool.jmx.paths_mut().chain(self.cql.paths_mut());
        let prometheus = self.checks.prometheus_login.as_mut().and_then(SecretReference::path_mut);
        named.chain(password).chain(jmx).chain(prometheus).chain(several).chain(of_clients)
    }
}
