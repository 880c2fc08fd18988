//! Converts a command line's [`Spec`] into a request for a server.
//!
//! The patterns here name every field, so that a new field of a spec cannot be dropped unnoticed.
use crate::request::{ArgumentInput, TaskRequest, is_default};
use quorate_spec::{
    ArgumentValue, GuaranteeSettings, LeaseOptions, LimitSettings, OrderSettings, Spec, Targets,
    duration_text, failure_budget_text, keep_text, max_out_text, replication_text,
};

fn texts<T: ToString>(values: &[T]) -> Vec<String> {
    values.iter().map(T::to_string).collect()
}

impl TaskRequest {
    /// Returns the request that a spec expresses. File arguments are still local paths.
    ///
    /// # Errors
    /// Names the flags that only a local run can have.
    pub fn from_spec(spec: &Spec) -> Result<Self, &'static str> {
        let Spec {
            format: _,
            command,
            arguments,
            words,
            local_command_line,
            site,
            cluster,
            new_cluster,
            targets,
            addressing,
            login,
            nodetool,
            cql,
            provider,
            order,
            guarantee,
            impact,
            gates: _,
            disabled_gates,
            checks,
            limits,
            force,
            confirm,
            lease: LeaseOptions { steal, accept_missing },
            hosts_variables,
            job,
            output_directory,
            notify,
        } = spec;
        let Targets {
            seeds,
            hosts,
            host_file,
            inventory,
            inventory_group,
            data_centers,
            racks,
            except,
        } = targets;
        let LimitSettings {
            timeout_ms,
            stable_ms,
            round_pause_ms: _,
            fixed_round_pause: _,
            plugin,
        } = limits;
        let local = [
            ("`par`", local_command_line.is_some() || !is_default(site)),
            ("--seed-host", !seeds.is_empty()),
            ("--node-file", host_file.is_some()),
            ("--inventory", inventory.is_some() || inventory_group.is_some()),
            ("--host-map and --resolve-hostnames", !is_default(addressing)),
            ("SSH and sudo options", !is_default(login)),
            ("nodetool and JMX options", !is_default(nodetool)),
            ("CQL options", !is_default(cql)),
            ("provider options", !is_default(provider)),
            ("--health-check", !checks.given.is_empty()),
            (
                "Prometheus options",
                checks.prometheus_url.is_some() || checks.prometheus_login.is_some(),
            ),
            ("`create`", new_cluster.is_some()),
            ("--plugin-limit", !plugin.is_empty()),
            ("--hosts-variables", hosts_variables.is_some()),
            ("--enforced-job-id", job.is_some()),
            ("--output-directory", output_directory.is_some()),
            ("--notify options", !is_default(notify)),
            ("--cluster-parallel and --cluster-serial", order.clusters_in_parallel.is_some()),
        ];
        if let Some((flags, _)) = local.iter().find(|(_, is_given)| *is_given) {
            return Err(flags);
        }
        let selection = cluster.clone().unwrap_or_default();
        let usual = LimitSettings::default();
        let given = |flag: &str, ms: u64, usual: u64| {
            (ms != usual || selection.overrides.contains(flag)).then(|| duration_text(ms))
        };
        let argument = |(name, value): (&String, &ArgumentValue)| {
            let input = match value {
                ArgumentValue::Flag(is_on) => ArgumentInput::Flag(*is_on),
                ArgumentValue::Texts(texts) => match &texts[..] {
                    [text] => ArgumentInput::Text(text.clone()),
                    texts => ArgumentInput::List(texts.to_vec()),
                },
            };
            (name.clone(), input)
        };
        let mut request = Self {
            command: command.clone(),
            arguments: arguments.iter().map(argument).collect(),
            words: words.clone(),
            host: hosts.clone(),
            dc_filter: data_centers.clone(),
            rack: racks.clone(),
            except: except.clone(),
            without: selection.without.iter().cloned().collect(),
            impact: *impact,
            gate: spec.gate_texts(),
            no_gate: disabled_gates.clone(),
            timeout: timeout_ms.map(duration_text),
            stable: given("stable", *stable_ms, usual.stable_ms),
            round_pause: limits.given_round_pause_ms().map(duration_text),
            force: *force,
            confirm: confirm.clone(),
            steal_lease: steal.clone(),
            accept_missing_leases: *accept_missing,
            ..Self::default()
        };
        request.copy_order(order);
        request.copy_guarantee(guarantee);
        Ok(request)
    }

    fn copy_order(&mut self, order: &OrderSettings) {
        let OrderSettings {
            strategy,
            strategy_args,
            clusters_in_parallel: _,
            dcs_in_parallel,
            max_concurrency,
            stop_after,
            yes_through,
            max_failures,
            node_done_pause_ms,
            windows,
            ignore_down_nodes,
            allow_long_down,
        } = order.clone();
        (self.strategy, self.strategy_arg) = (strategy, strategy_args);
        (self.dc_parallel, self.max_concurrency) = (dcs_in_parallel, max_concurrency);
        (self.stop_after, self.yes_through) = (stop_after, yes_through);
        self.max_failures = (max_failures != OrderSettings::default().max_failures)
            .then(|| failure_budget_text(max_failures));
        self.node_done_pause = (node_done_pause_ms > 0).then(|| duration_text(node_done_pause_ms));
        (self.between, self.not_between) = (texts(&windows.between), texts(&windows.not_between));
        (self.ignore_down_nodes, self.allow_long_down) = (ignore_down_nodes, allow_long_down);
    }

    fn copy_guarantee(&mut self, guarantee: &GuaranteeSettings) {
        // A server's jobs are always strict.
        let GuaranteeSettings {
            keep,
            keyspaces,
            replications,
            accept_outage,
            max_out,
            allow_topology_change,
            strict: _,
        } = guarantee.clone();
        self.keep = keep.iter().map(keep_text).collect();
        self.rf = replications.iter().map(replication_text).collect();
        (self.keyspace, self.accept_outage) = (keyspaces, accept_outage);
        (self.max_out, self.allow_topology_change) = (max_out_text(max_out), allow_topology_change);
    }
}
