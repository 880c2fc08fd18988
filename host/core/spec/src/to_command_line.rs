//! Prints a [`Spec`] as a command line.
use crate::{
    ArgumentValue, ExecutionSite, FlagSpellings, JmxMode, JmxPassword, KeepLevel, NotifySettings,
    PasswordSource, Spec, WebAddress,
};
use quorate_ring::{Keyspace, Replication, parse::is_unprintable};
use quorate_schedule::{FailureBudget, Impact, MaxOut};
use std::path::Path;

/// The words of a command line, and the spellings for the flags that are added next.
#[derive(Default)]
struct LineBuilder(Vec<String>, FlagSpellings);

impl LineBuilder {
    fn flag(&mut self, name: &str, given: bool) {
        if given {
            self.0.push(self.1.shared_flag(name));
        }
    }

    fn value(&mut self, name: &str, value: Option<String>) {
        if let Some(value) = value {
            let name = self.1.shared_flag(name);
            // One that begins with a dash would be taken for a flag.
            match value.starts_with('-') {
                true => self.0.push(format!("{name}={value}")),
                false => self.0.extend([name, value]),
            }
        }
    }

    fn values(&mut self, name: &str, values: impl IntoIterator<Item = String>) {
        values.into_iter().for_each(|value| self.value(name, Some(value)));
    }

    /// Adds the values as one comma-separated word.
    fn list(&mut self, name: &str, values: &[String]) {
        self.value(name, (!values.is_empty()).then(|| values.join(",")));
    }

    /// Adds the flag only if its value differs from the default.
    fn non_default<T: PartialEq>(
        &mut self,
        name: &str,
        value: T,
        default: T,
        text: fn(T) -> String,
    ) {
        if value != default {
            self.value(name, Some(text(value)));
        }
    }
}

fn path_text(path: impl AsRef<Path>) -> String {
    path.as_ref().display().to_string()
}

/// Formats milliseconds as they are typed.
pub fn duration_text(ms: u64) -> String {
    if ms.is_multiple_of(1000) { format!("{}s", ms / 1000) } else { format!("{ms}ms") }
}

/// Formats the value of `--max-failures`.
pub fn failure_budget_text(budget: FailureBudget) -> String {
    match budget {
        FailureBudget::Nodes(n) => n.to_string(),
        FailureBudget::Percent(n) => format!("{n}%"),
    }
}

/// Formats the value of `--max-out`; `None` for the default.
pub fn max_out_text(max_out: MaxOut) -> Option<String> {
    match max_out {
        MaxOut::Default => None,
        MaxOut::Nodes(n) => Some(n.to_string()),
        MaxOut::Percent(n) => Some(format!("{n}%")),
    }
}

/// Formats a value of `--keep`.
pub fn keep_text(keep: &KeepLevel) -> String {
    match &keep.keyspace {
        Some(keyspace) => format!("{keyspace}={}", keep.level),
        None => keep.level.to_string(),
    }
}

/// Formats a value of `--rf`.
pub fn replication_text(keyspace: &Keyspace) -> String {
    let name = &keyspace.name;
    match &keyspace.replication {
        Replication::NetworkTopology(factors) => {
            let factors: Vec<String> = factors.iter().map(|(dc, n)| format!("{dc}={n}")).collect();
            format!("{name}:{}", factors.join(","))
        }
        Replication::Simple(factor) => format!("{name}={factor}"),
        // The operator cannot give these strategies on a command line.
        other @ (Replication::Everywhere | Replication::Local | Replication::Meta(_)) => {
            format!("{name}:{other}")
        }
    }
}

/// Quotes a word for a shell, on one line and without terminal control characters.
pub fn shell_quote(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:=,@%+".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_owned()
    } else if text.contains(is_unprintable) {
        let escaped = text.chars().map(|c| match c {
            '\n' => "\\n".to_owned(),
            '\'' | '\\' => format!("\\{c}"),
            c if c.is_ascii_control() => format!("\\x{:02x}", u32::from(c)),
            c if is_unprintable(c) => format!("\\u{:04x}", u32::from(c)),
            c => c.into(),
        });
        // As bash, ksh and zsh read it; POSIX has it since 2024.
        format!("$'{}'", escaped.collect::<String>())
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

impl Spec {
    /// Returns the texts given for an argument of the command, each quoted for a shell.
    pub fn quoted_texts(&self, argument: &str) -> Vec<String> {
        let Some(ArgumentValue::Texts(texts)) = self.arguments.get(argument) else {
            return Vec::new();
        };
        texts.iter().map(|text| shell_quote(text)).collect()
    }

    /// Returns the arguments, without the program's name, that request the same spec. Web addresses
    /// appear in full, although they may be secret. Flags have their released spellings.
    pub fn to_words(&self) -> Vec<String> {
        self.to_words_for(&FlagSpellings::released())
    }

    /// Like [`Self::to_words`], with the spellings that the command's help shows.
    pub fn to_words_for(&self, spellings: &FlagSpellings) -> Vec<String> {
        self.words_with(spellings, |address| address.expose().to_owned())
    }

    fn words_with(
        &self,
        spellings: &FlagSpellings,
        address: fn(&WebAddress) -> String,
    ) -> Vec<String> {
        let mut line = LineBuilder::default();
        let local = match &self.site {
            ExecutionSite::Node => None,
            ExecutionSite::Local { nodetool, .. } => Some(*nodetool),
        };
        line.0.push(if local.is_some() { "par".into() } else { self.command.clone() });
        // First, so that no flag takes it.
        line.0.extend(self.local_command_line.clone());
        for (name, given) in &self.arguments {
            let is_positional = spellings.positional.as_ref() == Some(name);
            let name = format!("--{}", spellings.own_flag(name));
            match given {
                ArgumentValue::Texts(texts) if is_positional => {
                    line.0.splice(1..1, texts.iter().cloned());
                }
                ArgumentValue::Flag(given) => line.flag(&name, *given),
                ArgumentValue::Texts(texts) => line.values(&name, texts.iter().cloned()),
            }
        }
        line.1 = spellings.clone();
        self.add_target_flags(&mut line);
        self.add_scheduling_flags(&mut line);
        self.add_login_flags(&mut line);
        self.add_jmx_flags(&mut line);
        self.add_cql_flags(&mut line);
        line.value("--provider", self.provider.program.clone());
        let settings = self.provider.merged_settings().into_iter();
        line.values("--provider-setting", settings.map(|(key, value)| format!("{key}={value}")));
        line.value("--provider-tag", self.provider.tag.clone());
        line.flag("--local-nodetool", local == Some(true));
        line.value("--enforced-job-id", self.job.clone());
        line.value("--output-directory", self.output_directory.as_ref().map(path_text));
        line.value("--hosts-variables", self.hosts_variables.as_ref().map(path_text));
        line.values("--notify", self.notify.commands.iter().cloned());
        line.values("--notify-url", self.notify.urls.iter().map(address));
        line.values("--notify-url-file", self.notify.url_files.iter().map(path_text));
        line.non_default(
            "--notify-after",
            self.notify.after_ms,
            NotifySettings::default().after_ms,
            duration_text,
        );
        if !self.words.is_empty() {
            line.0.push("--".into());
            line.0.extend(self.words.iter().cloned());
        }
        line.0
    }

    /// Returns the equivalent command line for display. Web addresses show only scheme and host.
    pub fn to_command_line(&self, spellings: &FlagSpellings) -> String {
        let words = self.words_with(spellings, WebAddress::to_string);
        let words: Vec<String> = words.iter().map(|word| shell_quote(word)).collect();
        format!("quorate {}", words.join(" "))
    }

    fn add_target_flags(&self, line: &mut LineBuilder) {
        let (targets, reach) = (&self.targets, &self.addressing);
        if let Some(cluster) = &self.cluster {
            line.value("--cluster", Some(cluster.name.clone()));
            line.values("--without", cluster.without.iter().cloned());
        }
        line.list("--seed-host", &targets.seeds);
        line.list("--node", &targets.hosts);
        line.value("--node-file", targets.host_file.as_ref().map(path_text));
        line.value("--inventory", targets.inventory.as_ref().map(path_text));
        line.value("--inventory-group", targets.inventory_group.clone());
        line.list("--dc", &targets.data_centers);
        line.list("--rack", &targets.racks);
        line.list("--except", &targets.except);
        line.value("--host-map", reach.host_map.as_ref().map(path_text));
        line.flag("--resolve-hostnames", reach.resolve_hostnames);
    }

    fn add_scheduling_flags(&self, line: &mut LineBuilder) {
        let (order, guarantee, limits) = (&self.order, &self.guarantee, &self.limits);
        let default = Self::new("", crate::Targets::default());
        line.value("--strategy", order.strategy.clone());
        line.values("--strategy-arg", order.strategy_args.iter().cloned());
        line.flag("--cluster-parallel", order.clusters_in_parallel == Some(true));
        line.flag("--cluster-serial", order.clusters_in_parallel == Some(false));
        line.flag("--dc-parallel", order.dcs_in_parallel == Some(true));
        line.flag("--dc-serial", order.dcs_in_parallel == Some(false));
        line.value("--max-concurrency", order.max_concurrency.map(|n| n.to_string()));
        line.value("--stop-after", order.stop_after.map(|n| n.to_string()));
        line.value("--yes-through", order.yes_through.clone());
        line.non_default(
            "--max-failures",
            order.max_failures,
            default.order.max_failures,
            failure_budget_text,
        );
        line.non_default("--node-done-pause", order.node_done_pause_ms, 0, duration_text);
        line.values("--between", order.windows.between.iter().map(ToString::to_string));
        line.values("--not-between", order.windows.not_between.iter().map(ToString::to_string));
        line.flag("--ignore-down-nodes", order.ignore_down_nodes);
        line.flag("--allow-long-down", order.allow_long_down);
        line.values("--keep", guarantee.keep.iter().map(keep_text));
        line.values("--quorum-keyspace", guarantee.keyspaces.iter().cloned());
        line.values("--rf", guarantee.replications.iter().map(replication_text));
        line.values("--accept-outage", guarantee.accept_outage.iter().cloned());
        line.value("--max-out", max_out_text(guarantee.max_out));
        line.flag("--allow-topology-change", guarantee.allow_topology_change);
        line.flag("--strict", guarantee.strict);
        let impact = self.impact.map(|impact| match impact {
            Impact::None => "none",
            Impact::Load => "load",
            Impact::Down => "down",
        });
        line.value("--impact", impact.map(str::to_owned));
        line.values("--gate", self.gate_texts());
        line.values("--health-check", self.checks.given.iter().map(ToString::to_string));
        line.value("--prometheus-url", self.checks.prometheus_url.clone());
        let login = self.checks.prometheus_login.as_ref();
        line.value("--prometheus-login-from", login.map(ToString::to_string));
        line.values("--no-gate", self.disabled_gates.iter().cloned());
        line.flag("--force", self.force);
        line.value("--steal-lease", self.lease.steal.clone());
        line.flag("--accept-missing-leases", self.lease.accept_missing);
        line.value("--timeout", limits.timeout_ms.map(duration_text));
        line.non_default("--stable", limits.stable_ms, default.limits.stable_ms, duration_text);
        line.value("--round-pause", limits.given_round_pause_ms().map(duration_text));
        line.values("--plugin-limit", limits.plugin.iter().cloned());
    }

    fn add_jmx_flags(&self, line: &mut LineBuilder) {
        let jmx = &self.nodetool.jmx;
        // Every job stores a mode. The default matters only where it overrides a saved one.
        let overrides = self.cluster.iter().any(|cluster| cluster.overrides.contains("jmx"));
        let mode = jmx.mode.filter(|mode| *mode != JmxMode::Auto || overrides);
        line.value("--jmx", mode.map(|mode| mode.name().into()));
        line.value("--jmx-ca", jmx.ca.as_ref().map(path_text));
        line.value("--jmx-cert", jmx.cert.as_ref().map(path_text));
        line.value("--jmx-key", jmx.key.as_ref().map(path_text));
        line.value("--jmx-verify", jmx.verify.map(|verify| verify.name().into()));
    }

    fn add_cql_flags(&self, line: &mut LineBuilder) {
        let cql = &self.cql;
        line.value("--via", cql.via.map(|via| via.name().into()));
        line.flag("--cql-direct", cql.direct);
        line.value("--cql-port", cql.port.map(|port| port.to_string()));
        line.value("--cql-timeout", cql.timeout_ms.map(duration_text));
        line.value("--cql-username", cql.user.clone());
        line.value("--cql-password-file", cql.password_file.as_ref().map(path_text));
        line.value("--cql-password-from", cql.password_from.clone().map(String::from));
        line.value("--cqlshrc", cql.cqlshrc.as_ref().map(path_text));
        line.flag("--cql-tls", cql.tls);
        line.value("--cql-ca", cql.ca.as_ref().map(path_text));
        line.value("--cql-cert", cql.cert.as_ref().map(path_text));
        line.value("--cql-key", cql.key.as_ref().map(path_text));
        line.value("--cql-verify", cql.verify.map(|verify| verify.name().into()));
    }

    fn add_login_flags(&self, line: &mut LineBuilder) {
        let (login, nodetool) = (&self.login, &self.nodetool);
        let default = Self::new("", crate::Targets::default());
        line.value("--ssh-config", login.config.as_ref().map(path_text));
        line.value("--ssh-username", login.user.clone());
        line.values("--ssh-identity-file", login.identity_files.iter().map(path_text));
        line.value("--ssh-jump", login.jump.clone());
        match &login.password {
            None => {}
            Some(PasswordSource::Prompt) => line.flag("--ask-ssh-password", true),
            Some(PasswordSource::Reference(from)) => {
                line.value("--ssh-password-from", Some(from.to_string()))
            }
            Some(PasswordSource::File(file)) => {
                line.value("--ssh-password-file", Some(path_text(file)))
            }
        }
        line.non_default(
            "--ssh-handshakes",
            login.max_handshakes,
            default.login.max_handshakes,
            |n| n.to_string(),
        );
        line.value("--remote-dir", login.remote_dir.clone());
        line.value("--lease-dir", login.lease_dir.clone());
        if let Some(sudo) = &login.sudo {
            line.0
                .push(sudo.user.as_ref().map_or("--sudo".into(), |user| format!("--sudo={user}")));
            line.value("--sudo-args", (!sudo.args.is_empty()).then(|| sudo.args.join(" ")));
        }
        line.value("--nodetool", nodetool.command.clone());
        line.value("--jmx-port", nodetool.port.map(|port| port.to_string()));
        line.value("--jmx-username", nodetool.user.clone());
        match &nodetool.password {
            None | Some(JmxPassword::Prompt) => {}
            Some(JmxPassword::Reference(from)) => {
                line.value("--jmx-password-from", Some(from.to_string()))
            }
            Some(JmxPassword::File(file)) => {
                line.value("--jmx-password-file", Some(path_text(file)))
            }
            Some(JmxPassword::OnNodes(file)) => {
                line.value("--jmx-remote-password-file", Some(file.clone()))
            }
        }
        line.value("--jmx-args", nodetool.args.clone());
        line.non_default(
            "--nodetool-timeout",
            nodetool.timeout_ms,
            default.nodetool.timeout_ms,
            duration_text,
        );
    }
}
