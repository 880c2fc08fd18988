//! Converts parsed flags into a `Spec`. Passwords from the command line are returned separately.
use crate::{
    args::{
        AddressingArgs, CqlArgs, HostArgs, JobArgs, KeepArgs, LeaseArgs, LimitArgs, NodeFilterArgs,
        NodetoolArgs, NodetoolCallArgs, NotifyArgs, OrderArgs, PasswordArgs, ProviderArgs, SshArgs,
        SurveyArgs, VariablesArgs,
    },
    manifest_flags,
    terminal_client::Passwords,
};
use clap::{ArgMatches, FromArgMatches, parser::ValueSource};
use quorate_contract::{ArgumentKind, ClusterChange, Manifest};
use quorate_engine::EngineError;
use quorate_ports::Secret;
use quorate_spec::{
    Addressing, ArgumentValue, ExecutionSite, GuaranteeSettings, JmxPassword, JmxSettings,
    LimitSettings, LoginSettings, NodetoolSettings, OrderSettings, PasswordSource, Spec,
    SudoSettings, Targets,
};

/// Builds the spec and passwords for a job of this command.
pub(crate) fn from_matches(
    manifest: &Manifest,
    matches: &ArgMatches,
) -> Result<(Spec, Passwords), EngineError> {
    fn parse_group<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, EngineError> {
        T::from_arg_matches(matches).map_err(EngineError::usage)
    }
    let order = parse_group::<OrderArgs>(matches)?.expand_shorthand();
    let ssh: SshArgs = parse_group(matches)?;
    let nodetool: NodetoolArgs = parse_group(matches)?;
    let job: JobArgs = parse_group(matches)?;
    let limits: LimitArgs = parse_group(matches)?;
    let passwords = passwords(&ssh.password, &nodetool.call);
    let mut hosts: HostArgs = parse_group(matches)?;
    if manifest.cluster_change == Some(ClusterChange::Create) {
        hosts.cluster.ignore_variable();
        // The engine would first advise to save a cluster of this name.
        if hosts.cluster.is_made() {
            let what = format!("`{}` takes no -c: the cluster does not exist yet", manifest.name);
            return Err(EngineError::usage(what).hint("name the new cluster with --name"));
        }
    }
    let mut spec = new_spec(&manifest.name, hosts);
    spec.provider = parse_group::<ProviderArgs>(matches)?.into_settings()?;
    parse_group::<NodeFilterArgs>(matches)?.apply(&mut spec.targets);
    spec.addressing = reach(parse_group(matches)?);
    spec.login = login(ssh);
    spec.nodetool = NodetoolSettings {
        timeout_ms: nodetool.nodetool_timeout,
        ..nodetool_options(&nodetool.call)
    };
    spec.cql = parse_group::<CqlArgs>(matches)?.into();
    spec.guarantee = GuaranteeSettings {
        max_out: order.guarantee.max_out.unwrap_or_default(),
        allow_topology_change: order.guarantee.allow_topology_change,
        strict: order.guarantee.strict,
        ..guarded(&order.guarantee.kept)
    };
    spec.impact = order.impact.map(Into::into);
    spec.set_gates(order.gate);
    spec.checks.given = order.health_check;
    spec.checks.prometheus_url = order.prometheus_url;
    spec.checks.prometheus_login = order.prometheus_login_from;
    spec.disabled_gates.clone_from(&order.no_gate);
    spec.limits = LimitSettings {
        timeout_ms: order.timeout,
        stable_ms: order.stable,
        plugin: limits.plugin_limit,
        ..LimitSettings::default()
    };
    spec.limits.set_round_pause(order.round_pause);
    spec.force = order.force;
    spec.confirm.clone_from(&order.confirm);
    spec.lease = parse_group::<LeaseArgs>(matches)?.into();
    spec.order = OrderSettings {
        dcs_in_parallel: (order.dc_parallel || order.dc_serial).then_some(order.dc_parallel),
        clusters_in_parallel: (order.cluster_parallel || order.cluster_serial)
            .then_some(order.cluster_parallel),
        strategy: order.strategy,
        strategy_args: order.strategy_arg,
        max_concurrency: order.max_concurrency,
        stop_after: order.stop_after.or(order.canary.then_some(1)),
        yes_through: order.yes_through,
        max_failures: order.max_failures,
        node_done_pause_ms: order.node_done_pause,
        windows: order.windows.into(),
        ignore_down_nodes: order.ignore_down_nodes,
        allow_long_down: order.allow_long_down,
    };
    spec.hosts_variables = parse_group::<VariablesArgs>(matches)?.hosts_variables;
    spec.job = job.enforced_job_id;
    spec.output_directory = job.output_directory;
    spec.notify = spec.notify.with_changes(parse_group::<NotifyArgs>(matches)?.into());
    read_command_arguments(&mut spec, manifest, matches);
    crate::upload_directories::expand(&mut spec, manifest)?;
    Ok((spec, passwords))
}

/// Copies the given values of the command's own arguments into `spec`.
fn read_command_arguments(spec: &mut Spec, manifest: &Manifest, matches: &ArgMatches) {
    spec.words.extend(crate::positional_flags::bare_words(matches));
    for argument in &manifest.arguments {
        // A cluster saves an argument under its name.
        if let (Some(cluster), Some(shown)) = (&mut spec.cluster, &argument.shown_as)
            && cluster.without.remove(shown)
        {
            cluster.without.insert(argument.name.clone());
        }
        let id = crate::positional_flags::given_id(matches, manifest_flags::arg_id(&argument.name));
        if matches.value_source(&id) != Some(ValueSource::CommandLine) {
            continue;
        }
        if argument.kind == ArgumentKind::Flag {
            spec.arguments.insert(argument.name.clone(), ArgumentValue::Flag(true));
            continue;
        }
        let texts = matches.get_many::<String>(&id).into_iter().flatten().cloned();
        match argument.trailing {
            true => spec.words.extend(texts),
            false => drop(
                spec.arguments.insert(argument.name.clone(), ArgumentValue::Texts(texts.collect())),
            ),
        }
    }
}

/// Builds the spec and passwords for a verb that only inspects clusters.
pub(crate) fn for_survey(args: &SurveyArgs) -> (Spec, Passwords) {
    let mut spec = new_spec("", args.hosts.clone());
    spec.addressing = reach(args.reach.clone());
    spec.guarantee = guarded(&args.kept);
    spec.login = login(args.ssh.clone());
    spec.cql = args.cql.clone().into();
    let NodetoolArgs { nodetool_timeout: timeout_ms, call: given } = &args.nodetool;
    spec.nodetool = NodetoolSettings { timeout_ms: *timeout_ms, ..nodetool_options(given) };
    crate::hint_cluster::remember_request(&spec);
    (spec, passwords(&args.ssh.password, given))
}

fn new_spec(command: &str, hosts: HostArgs) -> Spec {
    let targets = Targets {
        seeds: hosts.seed_host,
        hosts: hosts.host,
        host_file: hosts.host_file,
        inventory: hosts.inventory,
        inventory_group: hosts.inventory_group,
        ..Targets::default()
    };
    Spec { cluster: hosts.cluster.into_selection(), ..Spec::new(command, targets) }
}

fn reach(reach: AddressingArgs) -> Addressing {
    Addressing { host_map: reach.host_map, resolve_hostnames: reach.resolve_hostnames }
}

fn guarded(args: &KeepArgs) -> GuaranteeSettings {
    GuaranteeSettings {
        keep: args.keep.clone(),
        keyspaces: args.keyspace.clone(),
        replications: args.rf.clone(),
        accept_outage: args.accept_outage.clone(),
        ..GuaranteeSettings::default()
    }
}

/// Combines `--sudo` and `--sudo-args`.
pub(crate) fn sudo(user: Option<Option<String>>, words: Option<&str>) -> Option<SudoSettings> {
    let args = words.into_iter().flat_map(str::split_whitespace).map(str::to_owned).collect();
    user.map(|user| SudoSettings { user, args })
}

fn login(ssh: SshArgs) -> LoginSettings {
    LoginSettings {
        config: ssh.ssh_config,
        user: ssh.ssh_username,
        identity_files: ssh.ssh_identity_file,
        jump: ssh.ssh_jump,
        password: password_source(&ssh.password),
        max_handshakes: ssh.ssh_handshakes,
        remote_dir: ssh.remote_dir,
        lease_dir: ssh.lease_dir,
        sudo: sudo(ssh.sudo, ssh.sudo_args.as_deref()),
        pinned_keys: None,
    }
}

/// Returns the source of the SSH password. A password on the command line is requested from the
/// client like any other.
pub(crate) fn password_source(args: &PasswordArgs) -> Option<PasswordSource> {
    match (&args.ssh_password_file, &args.ssh_password_from) {
        (Some(path), _) => Some(PasswordSource::File(path.clone())),
        (None, Some(from)) => Some(PasswordSource::Reference(from.clone())),
        (None, None) => {
            (args.ask_ssh_password || args.ssh_password.is_some()).then_some(PasswordSource::Prompt)
        }
    }
}

/// Returns how nodetool is called, except for its timeout.
pub(crate) fn nodetool_options(args: &NodetoolCallArgs) -> NodetoolSettings {
    let in_file = args.jmx_password_file.clone().map(JmxPassword::File);
    let on_nodes = || args.jmx_passwordfile.clone().map(JmxPassword::OnNodes);
    let referenced = || args.jmx_password_from.clone().map(JmxPassword::Reference);
    let given = || args.jmx_password.as_ref().map(|_| JmxPassword::Prompt);
    NodetoolSettings {
        command: args.nodetool.clone(),
        port: args.jmx_port,
        user: args.jmx_username.clone(),
        password: in_file.or_else(on_nodes).or_else(referenced).or_else(given),
        args: args.jmx_args.clone(),
        jmx: JmxSettings {
            mode: args.jmx,
            ca: args.jmx_ca.clone(),
            cert: args.jmx_cert.clone(),
            key: args.jmx_key.clone(),
            verify: args.jmx_verify,
        },
        ..NodetoolSettings::default()
    }
}

/// Returns the passwords that were given on the command line.
pub(crate) fn passwords(ssh: &PasswordArgs, call: &NodetoolCallArgs) -> Passwords {
    let ssh = ssh.ssh_password.as_ref().map(|text| Secret::new(text.as_bytes()));
    Passwords { ssh, jmx: call.jmx_password.clone() }
}

/// Makes the command run on this machine, once for each node.
///
/// # Errors
/// The current directory is unknown or not UTF-8.
pub(crate) fn run_locally(spec: &mut Spec, nodetool: bool) -> Result<(), EngineError> {
    let directory = std::env::current_dir().map_err(|error| {
        EngineError::usage(format!("cannot read the current directory: {error}"))
    })?;
    let directory = directory.into_os_string().into_string().map_err(|path| {
        EngineError::usage(format!(
            "cannot run commands in {}: its name is not UTF-8",
            path.display()
        ))
    })?;
    spec.site = ExecutionSite::Local { directory, nodetool };
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verbs::par;
    use quorate_contract::{Argument, Impact};
    use std::collections::BTreeSet;

    /// Flags that a spec does not hold: display options, ignored cstar flags, aliases, passwords
    /// and defaults.
    const FLAGS_NOT_IN_SPEC: [&str; 22] = [
        manifest_flags::REASON_ID,
        "dry_run",
        "canary",
        "verbose",
        "plain",
        "detach",
        "output",
        "color",
        "ssh_pause_time",
        "ssh_lib",
        "one",
        "one_per_dc",
        "topology",
        "topology_per_dc",
        "all",
        "ssh_password",
        "jmx_password",
        "cluster_serial",
        "help",
        "version",
        "dc_serial",
        "local-nodetool",
    ];

    fn manifest() -> Manifest {
        let argument = |name: &str, kind: ArgumentKind| Argument {
            name: name.into(),
            kind,
            required: false,
            default: None,
            help: "x".into(),
            repeated: name == "tag",
            secret: false,
            positional: false,
            tunable: false,
            program: false,
            new_hosts: false,
            needs_approval: false,
            heading: None,
            value_name: None,
            roles: Vec::new(),
            choices: Vec::new(),
            scheduled_default: None,
            reading_values: Vec::new(),
            irreversible_values: Vec::new(),
            drill_values: Vec::new(),
            shown_as: None,
            hidden: false,
            trailing: name == "argv",
            conflicts: Vec::new(),
        };
        Manifest {
            name: "run".into(),
            version: "1".into(),
            summary: "x".into(),
            arguments: vec![
                argument("command", ArgumentKind::Text),
                argument("script", ArgumentKind::File),
                argument("tag", ArgumentKind::Text),
                argument("quick", ArgumentKind::Flag),
                argument("argv", ArgumentKind::Text),
            ],
            strategy: None,
            cluster_parallel: false,
            dc_parallel: false,
            impact: Impact::Down,
            gates: Vec::new(),
            programs: Vec::new(),
            variables: Vec::new(),
            minimum_host: None,
            cluster_change: None,
            optional_cql: false,
            optional_ring: false,
            roles: None,
            heal_through: None,
            dry_run_stages: Vec::new(),
            settings: Vec::new(),
            help: Default::default(),
            no_canary: None,
            report: false,
            permissions: Vec::new(),
            lighter_stages: Vec::new(),
            nodetool_commands: Vec::new(),
            tables: Vec::new(),
            writable_tables: Vec::new(),
            directories: Vec::new(),
            writable_directories: Vec::new(),
            beans: Vec::new(),
            jmx_operations: Vec::new(),
            writable_attributes: Vec::new(),
            saved_settings: Vec::new(),
        }
    }

    fn parsed(words: &[String]) -> (Spec, BTreeSet<String>) {
        let command = match words[0].as_str() {
            par::NAME => par::subcommand(&manifest()),
            _ => manifest_flags::subcommand(&manifest()),
        };
        let matches = command
            .try_get_matches_from(words)
            .unwrap_or_else(|error| panic!("{words:?}: {error}"));
        let (mut spec, _) = from_matches(&manifest(), &matches).unwrap();
        if words[0] == par::NAME {
            par::apply_par_args(&mut spec, &matches).unwrap();
        }
        let is_given =
            |id: &&clap::Id| matches.value_source(id.as_str()) == Some(ValueSource::CommandLine);
        let given = matches.ids().filter(is_given).map(ToString::to_string).collect();
        (spec, given)
    }

    #[test]
    fn every_flag_round_trips_through_spec() {
        let lines = [
            "run --seed-host a,b --host c --host-file /hosts --inventory /inv --inventory-group db --dc-filter dc1 \
             --host-map /map -r --hosts-variables /vars --command 'nodetool version' --tag x --tag=-y --quick",
            "run --host a --strategy rack --strategy-arg pause --strategy-arg a=b --cluster-parallel --dc-parallel -j 4 \
             --stop-after 2 --yes-through roll --allow-long-down \
             --max-failures 10% --node-done-pause 90s --ignore-down-nodes --keep QUORUM,shop=ONE \
             --keyspace shop --rf shop:dc1=3,dc2=3/1 --rf old=2 --accept-outage tmp --max-out 40% \
             --allow-topology-change --strict --impact none --gate new-process --gate 'hints<3' --no-gate streams \
             --via cql --cql-direct --cql-port 9142 --cql-timeout 2s --cql-username ann --cql-password-file /c \
             --cqlshrc /rc --cql-tls --cql-ca /ca --cql-cert /cert --cql-key /key --cql-verify ca \
             --force --steal-lease k3f9 --accept-missing-leases --timeout 1.5s --stable 0 \
             --round-pause 500ms --plugin-limit cpu-ms=5000 --script /x.sh -- one 'two three' --four",
            "run --seed-host a --round-pause 2s --cluster-serial --dc-serial -F none --ssh-username ann --ssh-identity-file /k --ssh-identity-file /l \
             -J 'a,ann@b:22' --ssh-password-file /pw --ssh-handshakes 7 --remote-dir .q --lease-dir /run/lock --sudo=cassandra \
             --sudo-args '-g ops' --nodetool 'docker exec c nodetool' --jmx-port 7299 --jmx-username ops \
             --jmx-password-file /jmx --jmx-args '--ssl -Dx=y' --nodetool-timeout 2m --enforced-job-id OPS-1 \
             --output-directory /out",
            "run --seed-host a --gate mine --health-check 'disk=run -- df \"a b\"' --prometheus-url http://p \
             --prometheus-login-from env:P",
            "run --seed-host a --ask-ssh-password --sudo --jmx-username ops --jmx-passwordfile /on/nodes --max-out 3",
            "run --seed-host a --notify 'mail -s \"$QUORATE_TEXT\" ops' --notify=-x --notify-url https://hooks.example \
             --notify-url-file /url --notify-after 30m",
            "run --seed-host a --between 'Sat,Sun UTC' --between '22:00-06:00 Asia/Kolkata' \
             --not-between '2031-12-24..2031-12-26 Europe/Berlin'",
            "run -c prod --without sudo --jmx-username ops --jmx-password-from env:J --ssh-password-from 'exec:pass db' \
             --cql-password-from file:/c",
            "run --seed-host a --provider /p --provider-setting a=b,c=d --provider-setting e= --provider-tag t",
            "run --seed-host a --jmx require --jmx-ca /ca --jmx-cert /c --jmx-key /k --jmx-verify full",
            "run -c prod --jmx auto",
            "run -c prod --node a,b --dc dc1 --rack r1,r2 --except b --except c",
            "par 'ssh {} reboot' --seed-host a --local-nodetool",
            "par --seed-host a -- ssh {} reboot",
        ];
        let mut all = BTreeSet::new();
        for line in lines {
            let words = shlex::split(line).unwrap();
            let (spec, given) = parsed(&words);
            let (again, _) = parsed(&spec.to_words());
            assert_eq!(again, spec, "{line}");
            let spellings = quorate_spec::FlagSpellings::of(&manifest());
            let typed = shlex::split(&spec.to_command_line(&spellings)).unwrap();
            assert_eq!(typed[1..], spec.to_words_for(&spellings));
            assert_eq!(parsed(&typed[1..]).0, spec, "{line}");
            let json = serde_json::to_string(&spec).unwrap();
            assert_eq!(serde_json::from_str::<Spec>(&json).unwrap(), spec, "{json}");
            all.extend(given);
        }
        // Consent is for one request, so it is neither printed nor stored.
        let (spec, given) = parsed(&shlex::split("run -c prod --confirm prod").unwrap());
        assert_eq!(spec.confirm, ["prod"]);
        assert!(parsed(&spec.to_words()).0.confirm.is_empty());
        assert!(!serde_json::to_string(&spec).unwrap().contains("confirm"));
        all.extend(given);
        let command = manifest_flags::subcommand(&manifest());
        let known = command.get_arguments().map(|arg| arg.get_id().to_string());
        let missing: Vec<String> = known
            .filter(|id| !all.contains(id) && !FLAGS_NOT_IN_SPEC.contains(&id.as_str()))
            .collect();
        assert_eq!(missing, [""; 0], "a flag that no line here has");
    }

    #[test]
    fn line_without_flags_gives_default_spec() {
        let (spec, _) = parsed(&["run".into(), "--seed-host".into(), "a".into()]);
        let targets = Targets { seeds: vec!["a".into()], ..Targets::default() };
        assert_eq!(spec, Spec::new("run", targets));
    }
}
