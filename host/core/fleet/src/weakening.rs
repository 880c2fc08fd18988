//! Finds the options, arguments and parts of a plan that weaken a safety check. They need an admin,
//! or a second person.
use crate::{
    request::{ArgumentInput, ContinueOptions, TaskRequest},
    task::Needs,
};
use quorate_contract::{Argument, ArgumentRole, ChangeKind, Manifest, RingChange};
use quorate_schedule::{Consistency, Impact};
use quorate_spec::{
    ClusterSpec, CommandRoles, KeepLevel, LimitSettings, SettingValue, legacy_names, parse_duration,
};

fn given(flags: &[(&str, bool)]) -> Vec<String> {
    flags.iter().filter(|(_, is_given)| *is_given).map(|(flag, _)| (*flag).to_owned()).collect()
}

impl TaskRequest {
    fn sets(&self, argument: &str) -> bool {
        let value = self.arguments.get(argument);
        value.is_some_and(|value| *value == ArgumentInput::Flag(true) || !value.texts().is_empty())
    }

    /// Returns the flags of this request that override a check of the command.
    pub fn declared_risks(&self, command: &Manifest) -> Vec<String> {
        let is_given = |argument: &&Argument| {
            self.sets(&argument.name) || argument.trailing && !self.words.is_empty()
        };
        let roles = CommandRoles::of(command);
        let declared = command.arguments.iter().filter(|argument| roles.overrides_check(argument));
        declared.filter(is_given).map(|argument| format!("--{}", argument.name)).collect()
    }

    /// Returns the risks that a planned change accepts. Leaves out those that the request spells
    /// out in a weakening flag, or that an admin has saved for the cluster.
    ///
    /// `is_same_node` says whether a node's key in the plan and a typed name mean one node.
    pub fn planned_risks(
        &self,
        cluster: &ClusterSpec,
        roles: &CommandRoles,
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
        let saved = |role| roles.value(role, cluster.arguments.get(&self.command)?);
        let shown = |role| match roles.value(role, &self.arguments) {
            Some(value) => value.texts().to_vec(),
            None => saved(role).map(SettingValue::texts).unwrap_or_default(),
        };
        let shows_node = |role, key: &str| shown(role).iter().any(|name| is_same_node(key, name));
        let mut risks = Vec::new();
        for keyspace in
            accept_loss.iter().filter(|name| !shown(ArgumentRole::AcceptLoss).contains(name))
        {
            risks.push(format!("accepting data loss in {keyspace}"));
        }
        for key in also_dead.iter().filter(|key| !shows_node(ArgumentRole::AlsoDead, key)) {
            risks.push(format!("ignoring that {key} is down"));
        }
        if let Some(key) = dead
            && *kind == ChangeKind::Assassinate
            && !shows_node(ArgumentRole::AcceptDataLoss, key)
        {
            risks.push(format!("removing {key} without streaming its data"));
        }
        if *allow_rack_change
            && !roles.arguments(ArgumentRole::AllowRackChange).any(|flag| self.sets(flag))
            && saved(ArgumentRole::AllowRackChange) != Some(&SettingValue::Switch(true))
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
            rack: _,
            except: _,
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
            confirm: _,
            steal_lease,
            accept_missing_leases,
        } = self;
        let is_lesser = |text: &String| {
            !text.parse().is_ok_and(|keep: KeepLevel| keep.level == Consistency::LocalQuorum)
        };
        let saved = cluster.settings.get("stable").and_then(|value| value.texts().pop());
        let to_ms = |text: &String| parse_duration(text).ok();
        let usual = saved.as_ref().and_then(to_ms).unwrap_or(LimitSettings::default().stable_ms);
        given(&[
            ("--force", *force),
            ("--impact", impact.is_some_and(|impact| impact != Impact::Down)),
            ("--no-gate", !no_gate.is_empty()),
            ("--strategy all", strategy.as_deref() == Some("all")),
            ("--keep", keep.iter().any(is_lesser)),
            // Approvals store the released spelling, and the API returns it.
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
        ])
    }

    /// Returns the weakening flags of a task or a schedule. Those of released versions were stored
    /// without their risks, which only the arguments' names show.
    pub(crate) fn stored_weakenings(&self, cluster: &ClusterSpec, needs: Needs) -> Vec<String> {
        let by_name =
            legacy_names::OVERRIDES.iter().filter(|name| !needs.declares_roles && self.sets(name));
        self.weakening_flags(cluster)
            .into_iter()
            .chain(by_name.map(|name| format!("--{name}")))
            .collect()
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
