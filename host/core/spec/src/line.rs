//! A specification as a command line.
use crate::{Given, JmxPassword, Notify, PasswordFrom, Place, Spec, WebAddress};
use quorate_ring::{Keyspace, Replication, parse::is_unprintable};
use quorate_schedule::{FailureBudget, Impact, MaxOut};
use std::path::Path;

/// The words of a command line.
#[derive(Default)]
struct Line(Vec<String>);

impl Line {
    fn flag(&mut self, name: &str, given: bool) {
        if given {
            self.0.push(name.into());
        }
    }

    fn value(&mut self, name: &str, value: Option<String>) {
        if let Some(value) = value {
            // One that begins with a dash would be taken for a flag.
            match value.starts_with('-') {
                true => self.0.push(format!("{name}={value}")),
                false => self.0.extend([name.into(), value]),
            }
        }
    }

    fn values(&mut self, name: &str, values: impl IntoIterator<Item = String>) {
        values.into_iter().for_each(|value| self.value(name, Some(value)));
    }

    /// Values that may stand in one word.
    fn list(&mut self, name: &str, values: &[String]) {
        self.value(name, (!values.is_empty()).then(|| values.join(",")));
    }

    /// Where it differs from what is taken without it.
    fn changed<T: PartialEq>(&mut self, name: &str, value: T, usual: T, text: fn(T) -> String) {
        if value != usual {
            self.value(name, Some(text(value)));
        }
    }
}

fn path(path: impl AsRef<Path>) -> String {
    path.as_ref().display().to_string()
}

fn duration(ms: u64) -> String {
    if ms.is_multiple_of(1000) { format!("{}s", ms / 1000) } else { format!("{ms}ms") }
}

fn failures(budget: FailureBudget) -> String {
    match budget {
        FailureBudget::Nodes(n) => n.to_string(),
        FailureBudget::Percent(n) => format!("{n}%"),
    }
}

fn replication(keyspace: &Keyspace) -> String {
    let name = &keyspace.name;
    match &keyspace.replication {
        Replication::NetworkTopology(factors) => {
            let factors: Vec<String> = factors.iter().map(|(dc, n)| format!("{dc}={n}")).collect();
            format!("{name}:{}", factors.join(","))
        }
        Replication::Simple(factor) => format!("{name}={factor}"),
        // Nobody can say these by hand.
        other @ (Replication::Everywhere | Replication::Local | Replication::Meta(_)) => {
            format!("{name}:{other}")
        }
    }
}

/// A word as it would be typed, on one line and without what could drive the terminal.
pub fn quoted(text: &str) -> String {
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
    /// The words after the program's own name that ask for the same. A web address may be secret,
    /// and stands there as a whole.
    pub fn to_words(&self) -> Vec<String> {
        self.words_with(|address| address.secret().to_owned())
    }

    fn words_with(&self, address: fn(&WebAddress) -> String) -> Vec<String> {
        let mut line = Line::default();
        let local = match &self.place {
            Place::Node => None,
            Place::Here { nodetool, .. } => Some(*nodetool),
        };
        line.0.push(if local.is_some() { "par".into() } else { self.command.clone() });
        // First, so that no flag takes it.
        line.0.extend(self.line.clone());
        for (name, given) in &self.arguments {
            let name = format!("--{name}");
            match given {
                Given::Flag(given) => line.flag(&name, *given),
                Given::Texts(texts) => line.values(&name, texts.iter().cloned()),
            }
        }
        self.where_to(&mut line);
        self.in_which_order(&mut line);
        self.how_to_reach(&mut line);
        self.over_cql(&mut line);
        line.flag("--local-nodetool", local == Some(true));
        line.value("--enforced-job-id", self.job.clone());
        line.value("--output-directory", self.output_directory.as_ref().map(path));
        line.value("--hosts-variables", self.hosts_variables.as_ref().map(path));
        line.values("--notify", self.notify.commands.iter().cloned());
        line.values("--notify-url", self.notify.urls.iter().map(address));
        line.values("--notify-url-file", self.notify.url_files.iter().map(path));
        line.changed("--notify-after", self.notify.after_ms, Notify::default().after_ms, duration);
        if !self.words.is_empty() {
            line.0.push("--".into());
            line.0.extend(self.words.iter().cloned());
        }
        line.0
    }

    /// The command line that asks for the same, as it would be typed, for people: of a web address
    /// it has scheme and host only.
    pub fn to_line(&self) -> String {
        let words = self.words_with(WebAddress::to_string);
        let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
        format!("quorate {}", words.join(" "))
    }

    fn where_to(&self, line: &mut Line) {
        let (targets, reach) = (&self.targets, &self.reach);
        line.list("--seed-host", &targets.seeds);
        line.list("--host", &targets.hosts);
        line.value("--host-file", targets.host_file.as_ref().map(path));
        line.value("--inventory", targets.inventory.as_ref().map(path));
        line.value("--inventory-group", targets.inventory_group.clone());
        line.list("--dc-filter", &targets.data_centers);
        line.value("--host-map", reach.host_map.as_ref().map(path));
        line.flag("--resolve-hostnames", reach.resolve_hostnames);
    }

    fn in_which_order(&self, line: &mut Line) {
        let (order, guarantee, limits) = (&self.order, &self.guarantee, &self.limits);
        let usual = Self::new("", crate::Targets::default());
        line.value("--strategy", order.strategy.clone());
        line.values("--strategy-arg", order.strategy_args.iter().cloned());
        line.flag("--cluster-parallel", order.clusters_in_parallel == Some(true));
        line.flag("--cluster-serial", order.clusters_in_parallel == Some(false));
        line.flag("--dc-parallel", order.dcs_in_parallel == Some(true));
        line.flag("--dc-serial", order.dcs_in_parallel == Some(false));
        line.value("--max-concurrency", order.max_concurrency.map(|n| n.to_string()));
        line.value("--stop-after", order.stop_after.map(|n| n.to_string()));
        line.value("--yes-through", order.yes_through.clone());
        line.changed("--max-failures", order.max_failures, usual.order.max_failures, failures);
        line.changed("--node-done-pause", order.node_done_pause_ms, 0, duration);
        line.values("--between", order.windows.between.iter().map(ToString::to_string));
        line.values("--not-between", order.windows.not_between.iter().map(ToString::to_string));
        line.flag("--ignore-down-nodes", order.ignore_down_nodes);
        line.flag("--allow-long-down", order.allow_long_down);
        line.values(
            "--keep",
            guarantee.keep.iter().map(|keep| match &keep.keyspace {
                Some(keyspace) => format!("{keyspace}={}", keep.level),
                None => keep.level.to_string(),
            }),
        );
        line.values("--keyspace", guarantee.keyspaces.iter().cloned());
        line.values("--rf", guarantee.replications.iter().map(replication));
        line.values("--accept-outage", guarantee.accept_outage.iter().cloned());
        line.value(
            "--max-out",
            match guarantee.max_out {
                MaxOut::Usual => None,
                MaxOut::Nodes(n) => Some(n.to_string()),
                MaxOut::Percent(n) => Some(format!("{n}%")),
            },
        );
        line.flag("--allow-topology-change", guarantee.allow_topology_change);
        line.flag("--strict", guarantee.strict);
        let impact = self.impact.map(|impact| match impact {
            Impact::None => "none",
            Impact::Load => "load",
            Impact::Down => "down",
        });
        line.value("--impact", impact.map(str::to_owned));
        line.values("--gate", self.gates.iter().map(ToString::to_string));
        line.values("--no-gate", self.no_gates.iter().cloned());
        line.flag("--force", self.force);
        line.value("--steal-lease", self.lease.steal.clone());
        line.flag("--accept-missing-leases", self.lease.accept_missing);
        line.value("--timeout", limits.timeout_ms.map(duration));
        line.changed("--stable", limits.stable_ms, usual.limits.stable_ms, duration);
        line.changed("--round-pause", limits.round_pause_ms, usual.limits.round_pause_ms, duration);
        line.values("--plugin-limit", limits.plugin.iter().cloned());
    }

    fn over_cql(&self, line: &mut Line) {
        let cql = &self.cql;
        line.value("--via", cql.via.map(|via| via.name().into()));
        line.flag("--cql-direct", cql.direct);
        line.value("--cql-port", cql.port.map(|port| port.to_string()));
        line.value("--cql-timeout", cql.timeout_ms.map(duration));
        line.value("--cql-username", cql.user.clone());
        line.value("--cql-password-file", cql.password_file.as_ref().map(path));
        line.value("--cqlshrc", cql.cqlshrc.as_ref().map(path));
        line.flag("--cql-tls", cql.tls);
        line.value("--cql-ca", cql.ca.as_ref().map(path));
        line.value("--cql-cert", cql.cert.as_ref().map(path));
        line.value("--cql-key", cql.key.as_ref().map(path));
        line.value("--cql-verify", cql.verify.map(|verify| verify.name().into()));
    }

    fn how_to_reach(&self, line: &mut Line) {
        let (login, nodetool) = (&self.login, &self.nodetool);
        let usual = Self::new("", crate::Targets::default());
        line.value("--ssh-config", login.config.as_ref().map(path));
        line.value("--ssh-username", login.user.clone());
        line.values("--ssh-identity-file", login.identity_files.iter().map(path));
        line.value("--ssh-jump", login.jump.clone());
        match &login.password {
            None => {}
            Some(PasswordFrom::Asked) => line.flag("--ask-ssh-password", true),
            Some(PasswordFrom::File(file)) => line.value("--ssh-password-file", Some(path(file))),
        }
        line.changed("--ssh-handshakes", login.handshakes, usual.login.handshakes, |n| {
            n.to_string()
        });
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
            None | Some(JmxPassword::Asked) => {}
            Some(JmxPassword::File(file)) => line.value("--jmx-password-file", Some(path(file))),
            Some(JmxPassword::OnNodes(file)) => {
                line.value("--jmx-passwordfile", Some(file.clone()))
            }
        }
        line.value("--jmx-args", nodetool.args.clone());
        line.changed(
            "--nodetool-timeout",
            nodetool.timeout_ms,
            usual.nodetool.timeout_ms,
            duration,
        );
    }
}
