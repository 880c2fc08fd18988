//! Finds the options, arguments and parts of a plan that weaken a safety check. They need an admin,
//! or a second person.
use crate::request::{ArgumentInput, ContinueOptions, TaskRequest};
use quorate_contract::{Argument, ChangeKind, Manifest, RingChange};
use quorate_schedule::{Consistency, Impact};
use quorate_spec::{ClusterSpec, KeepLevel, LimitSettings, SettingValue, parse_duration};

/// The arguments that override a check of a topology change, and need an approval without a
/// declaration. Plugins from before `needs-approval` rely on that. Add no name here.
const TOPOLOGY_OVERRIDES: [&str; 8] = [
    "accept-data-loss",
    "accept-fewer-replicas",
    "accept-loss",
    "allow-clients",
    "allow-rack-change",
    "also-dead",
    "assume-stopped",
    "ignore-check",
];

/// Returns `true` if giving this argument overrides a safety check.
pub fn overrides_check(argument: &Argument) -> bool {
    argument.needs_approval || TOPOLOGY_OVERRIDES.contains(&argument.name.as_str())
}

fn given(flags: &[(&str, bool)]) -> Vec<String> {
    flags.iter().filter(|(_, is_given)| *is_given).map(|(flag, _)| (*flag).to_owned()).collect()
}

impl TaskRequest {
    fn sets(&self, argument: &str) -> bool {
        let value = self.arguments.get(argument);
        value.is_some_and(|value| *value == ArgumentInput::Flag(true) || !value.texts().is_empty())
    }

    /// Returns the flags of this request for which the command declares `needs-approval`.
    pub fn declared_risks(&self, command: &Manifest) -> Vec<String> {
        let is_given = |argument: &&Argument| {
            self.sets(&argument.name) || argument.trailing && !self.words.is_empty()
        };
        let declared = command.arguments.iter().filter(|argument| argument.needs_approval);
        declared.filter(is_given).map(|argument| format!("--{}", argument.name)).collect()
    }

    /// Returns the risks that a planned change accepts. Leaves out those that the request spells
    /// out in a weakening flag, or that an admin has saved for the cluster.
    ///
    /// `is_same_node` says whether a node's key in the plan and a typed name mean one node.
    pub fn planned_risks(
        &self,
        cluster: &ClusterSpec,
        change: &RingChange,
        is_same_node: impl Fn(&str, &str) -> bool,
    ) -> Vec<String> {
        // The pattern names every field, so that somebody decides about a new one.
        let RingChange {
            kind,
            dead,
            also_dead,
            accept_loss,
            allow_rack_change,
            whole_data_center: _,
            stall_ms: _,
        } = change;
        let saved = |flag: &str| cluster.arguments.get(&self.command)?.get(flag);
        let shown = |flag: &str| match self.arguments.get(flag) {
            Some(value) => value.texts().to_vec(),
            None => saved(flag).map(SettingValue::texts).unwrap_or_default(),
        };
        let shows_node = |flag, key: &str| shown(flag).iter().any(|name| is_same_node(key, name));
        let mut risks = Vec::new();
        for keyspace in accept_loss.iter().filter(|name| !shown("accept-loss").contains(name)) {
            risks.push(format!("accepting data loss in {keyspace}"));
        }
        for key in also_dead.iter().filter(|key| !shows_node("also-dead", key)) {
            risks.push(format!("ignoring that {key} is down"));
        }
        if let Some(key) = dead
            && *kind == ChangeKind::Assassinate
            && !shows_node("accept-data-loss", key)
        {
            risks.push(format!("removing {key} without streaming its data"));
        }
        if *allow_rack_change
            && !self.sets("allow-rack-change")
            && saved("allow-rack-change") != Some(&SettingValue::Switch(true))
        {
            risks.push("changing the number of racks".into());
        }
        risks
    }

    /// Returns the flags of this request that weaken the quorum check on a cluster.
    pub fn weakening_flags(&self, cluster: &ClusterSpec) -> Vec<String> {
        // The pattern names every field, so that somebody decides about a new one.
        let Self {
            command: _,
            arguments: _,
            words: _,
            host: _,
            dc_filter: _,
            without,
            strategy,
            strategy_arg: _,
            dc_parallel: _,
            max_concurrency: _,
            stop_after: _,
            yes_through: _,
            max_failures: _,
            node_done_pause: _,
            between,
            not_between: _,
            ignore_down_nodes: _,
            allow_long_down,
            keep,
            keyspace,
            rf,
            accept_outage,
            max_out,
            allow_topology_change,
            impact,
            gate: _,
            no_gate,
            timeout: _,
            stable,
            round_pause: _,
            force,
            steal_lease,
            accept_missing_leases,
        } = self;
        let is_lesser = |text: &String| {
            !text.parse().is_ok_and(|keep: KeepLevel| keep.level == Consistency::LocalQuorum)
        };
        let saved = cluster.settings.get("stable").and_then(|value| value.texts().pop());
        let to_ms = |text: &String| parse_duration(text).ok();
        let usual = saved.as_ref().and_then(to_ms).unwrap_or(LimitSettings::default().stable_ms);
        let mut flags = given(&[
            ("--force", *force),
            ("--impact", impact.is_some_and(|impact| impact != Impact::Down)),
            ("--no-gate", !no_gate.is_empty()),
            ("--strategy all", strategy.as_deref() == Some("all")),
            ("--keep", keep.iter().any(is_lesser)),
            ("--keyspace", !keyspace.is_empty()),
            ("--rf", !rf.is_empty()),
            ("--accept-outage", !accept_outage.is_empty()),
            ("--max-out", max_out.is_some()),
            ("--stable", stable.as_ref().and_then(to_ms).is_some_and(|ms| ms < usual)),
            // It replaces the saved windows, like `--without between`.
            ("--between", !between.is_empty() && cluster.settings.contains_key("between")),
            ("--allow-topology-change", *allow_topology_change),
            ("--allow-long-down", *allow_long_down),
            ("--steal-lease", steal_lease.is_some()),
            ("--accept-missing-leases", *accept_missing_leases),
            ("--without", !without.is_empty()),
        ]);
        let overrides = TOPOLOGY_OVERRIDES.iter().filter(|name| self.sets(name));
        flags.extend(overrides.map(|name| format!("--{name}")));
        flags
    }
}

impl ContinueOptions {
    /// Returns the flags that weaken the quorum check.
    pub fn weakening_flags(&self) -> Vec<String> {
        let Self {
            stop_after: _,
            yes_through: _,
            retry_failed: _,
            retry_lost: _,
            retry: _,
            reopen: _,
            allow_long_down,
            steal_lease,
            accept_missing_leases,
        } = self;
        given(&[
            ("--allow-long-down", *allow_long_down),
            ("--steal-lease", steal_lease.is_some()),
            ("--accept-missing-leases", *accept_missing_leases),
        ])
    }
}
