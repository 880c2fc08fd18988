//! From the command line to a specification. Passwords that stood on it go another way.
use crate::{
    args::{
        CallArgs, CqlArgs, HostSpec, JobArgs, KeepArgs, LeaseArgs, LimitArgs, NodetoolArgs,
        NotifyArgs, OrderArgs, PasswordArgs, ReachArgs, SshArgs, SurveyArgs, VariablesArgs,
    },
    plugin_args,
    terminal::Passwords,
};
use clap::{ArgMatches, FromArgMatches, parser::ValueSource};
use quorate_contract::{ArgumentKind, Manifest};
use quorate_engine::Error;
use quorate_ports::Secret;
use quorate_spec::{
    Given, Guarded, JmxPassword, Limits, Login, Nodetool, Order, PasswordFrom, Place, Reach, Spec,
    Sudo, Targets,
};

/// What a person gave for a job of this command.
pub(crate) fn read(manifest: &Manifest, matches: &ArgMatches) -> Result<(Spec, Passwords), Error> {
    fn of<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, Error> {
        T::from_arg_matches(matches).map_err(Error::usage)
    }
    let order = of::<OrderArgs>(matches)?.spelled_out();
    let ssh: SshArgs = of(matches)?;
    let nodetool: NodetoolArgs = of(matches)?;
    let job: JobArgs = of(matches)?;
    let limits: LimitArgs = of(matches)?;
    let passwords = passwords(&ssh.password, &nodetool.call);
    let mut spec = Spec::new(manifest.name.clone(), targets(of(matches)?));
    spec.targets.data_centers.clone_from(&order.dc_filter);
    spec.reach = reach(of(matches)?);
    spec.login = login(ssh);
    spec.nodetool = Nodetool { timeout_ms: nodetool.nodetool_timeout, ..call(&nodetool.call) };
    spec.cql = of::<CqlArgs>(matches)?.into();
    spec.guarantee = Guarded {
        max_out: order.guarantee.max_out.unwrap_or_default(),
        allow_topology_change: order.guarantee.allow_topology_change,
        strict: order.guarantee.strict,
        ..guarded(&order.guarantee.kept)
    };
    spec.impact = order.impact.map(Into::into);
    spec.gates.clone_from(&order.gate);
    spec.no_gates.clone_from(&order.no_gate);
    spec.limits = Limits {
        timeout_ms: order.timeout,
        stable_ms: order.stable,
        round_pause_ms: order.round_pause,
        plugin: limits.plugin_limit,
    };
    spec.force = order.force;
    spec.lease = of::<LeaseArgs>(matches)?.into();
    spec.order = Order {
        dcs_in_parallel: (order.dc_parallel || order.dc_serial).then_some(order.dc_parallel),
        clusters_in_parallel: (order.cluster_parallel || order.cluster_serial)
            .then_some(order.cluster_parallel),
        strategy: order.strategy,
        strategy_args: order.strategy_arg,
        max_concurrency: order.max_concurrency,
        stop_after: order.stop_after,
        yes_through: order.yes_through,
        max_failures: order.max_failures,
        node_done_pause_ms: order.node_done_pause,
        windows: order.windows.into(),
        ignore_down_nodes: order.ignore_down_nodes,
        allow_long_down: order.allow_long_down,
    };
    spec.hosts_variables = of::<VariablesArgs>(matches)?.hosts_variables;
    spec.job = job.enforced_job_id;
    spec.output_directory = job.output_directory;
    spec.notify = spec.notify.changed(of::<NotifyArgs>(matches)?.into());
    own_arguments(&mut spec, manifest, matches);
    Ok((spec, passwords))
}

/// What was given for the command's own arguments.
fn own_arguments(spec: &mut Spec, manifest: &Manifest, matches: &ArgMatches) {
    for argument in &manifest.arguments {
        let id = plugin_args::id(&argument.name);
        if matches.value_source(&id) != Some(ValueSource::CommandLine) {
            continue;
        }
        if argument.kind == ArgumentKind::Flag {
            spec.arguments.insert(argument.name.clone(), Given::Flag(true));
            continue;
        }
        let texts = matches.get_many::<String>(&id).into_iter().flatten().cloned();
        match argument.trailing {
            true => spec.words = texts.collect(),
            false => {
                drop(spec.arguments.insert(argument.name.clone(), Given::Texts(texts.collect())))
            }
        }
    }
}

/// What a person gave to look at clusters.
pub(crate) fn survey(args: &SurveyArgs) -> (Spec, Passwords) {
    let mut spec = Spec::new("", targets(args.hosts.clone()));
    spec.reach = reach(args.reach.clone());
    spec.guarantee = guarded(&args.kept);
    spec.login = login(args.ssh.clone());
    spec.cql = args.cql.clone().into();
    let NodetoolArgs { nodetool_timeout: timeout_ms, call: given } = &args.nodetool;
    spec.nodetool = Nodetool { timeout_ms: *timeout_ms, ..call(given) };
    (spec, passwords(&args.ssh.password, given))
}

fn targets(hosts: HostSpec) -> Targets {
    Targets {
        seeds: hosts.seed_host,
        hosts: hosts.host,
        host_file: hosts.host_file,
        inventory: hosts.inventory,
        inventory_group: hosts.inventory_group,
        data_centers: Vec::new(),
    }
}

fn reach(reach: ReachArgs) -> Reach {
    Reach { host_map: reach.host_map, resolve_hostnames: reach.resolve_hostnames }
}

fn guarded(kept: &KeepArgs) -> Guarded {
    Guarded {
        keep: kept.keep.clone(),
        keyspaces: kept.keyspace.clone(),
        replications: kept.rf.clone(),
        accept_outage: kept.accept_outage.clone(),
        ..Guarded::default()
    }
}

/// Combines `--sudo` and `--sudo-args`.
pub(crate) fn sudo(user: Option<Option<String>>, words: Option<&str>) -> Option<Sudo> {
    let args = words.into_iter().flat_map(str::split_whitespace).map(str::to_owned).collect();
    user.map(|user| Sudo { user, args })
}

fn login(ssh: SshArgs) -> Login {
    Login {
        config: ssh.ssh_config,
        user: ssh.ssh_username,
        identity_files: ssh.ssh_identity_file,
        jump: ssh.ssh_jump,
        password: password(&ssh.password),
        handshakes: ssh.ssh_handshakes,
        remote_dir: ssh.remote_dir,
        lease_dir: ssh.lease_dir,
        sudo: sudo(ssh.sudo, ssh.sudo_args.as_deref()),
    }
}

/// Where the password to log in with comes from; one that stood on the command line is asked for
/// like any other.
pub(crate) fn password(args: &PasswordArgs) -> Option<PasswordFrom> {
    match &args.ssh_password_file {
        Some(path) => Some(PasswordFrom::File(path.clone())),
        None => {
            (args.ask_ssh_password || args.ssh_password.is_some()).then_some(PasswordFrom::Asked)
        }
    }
}

/// How nodetool is called, but for its time limit.
pub(crate) fn call(args: &CallArgs) -> Nodetool {
    let in_file = args.jmx_password_file.clone().map(JmxPassword::File);
    let on_nodes = || args.jmx_passwordfile.clone().map(JmxPassword::OnNodes);
    let given = || args.jmx_password.as_ref().map(|_| JmxPassword::Asked);
    Nodetool {
        command: args.nodetool.clone(),
        port: args.jmx_port,
        user: args.jmx_username.clone(),
        password: in_file.or_else(on_nodes).or_else(given),
        args: args.jmx_args.clone(),
        ..Nodetool::default()
    }
}

/// The passwords that stood on the command line.
pub(crate) fn passwords(ssh: &PasswordArgs, call: &CallArgs) -> Passwords {
    let ssh = ssh.ssh_password.as_ref().map(|text| Secret::new(text.as_bytes()));
    Passwords { ssh, jmx: call.jmx_password.clone() }
}

/// Has the command run on this machine, once for each node.
///
/// # Errors
/// The directory that it would start in can't be named.
pub(crate) fn here(spec: &mut Spec, nodetool: bool) -> Result<(), Error> {
    let directory = std::env::current_dir().map_err(|error| {
        Error::usage(format!("the directory that commands would start in can't be named: {error}"))
    })?;
    let directory = directory.into_os_string().into_string().map_err(|path| {
        Error::usage(format!("commands can't start in {}: it isn't UTF-8", path.display()))
    })?;
    spec.place = Place::Here { directory, nodetool };
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verbs::par;
    use quorate_contract::{Argument, Impact};
    use std::collections::BTreeSet;

    /// Flags that a specification has nothing of: how things are shown, what cstar has and means
    /// nothing here, other names of flags that it has, passwords, and what is so without them.
    const OTHERS: [&str; 19] = [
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
            tunable: false,
            program: false,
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
            lighter_stages: Vec::new(),
        }
    }

    fn parsed(words: &[String]) -> (Spec, BTreeSet<String>) {
        let command = match words[0].as_str() {
            par::NAME => par::subcommand(&manifest()),
            _ => plugin_args::subcommand(&manifest()),
        };
        let matches = command
            .try_get_matches_from(words)
            .unwrap_or_else(|error| panic!("{words:?}: {error}"));
        let (mut spec, _) = read(&manifest(), &matches).unwrap();
        if words[0] == par::NAME {
            par::here(&mut spec, &matches).unwrap();
        }
        let is_given =
            |id: &&clap::Id| matches.value_source(id.as_str()) == Some(ValueSource::CommandLine);
        let given = matches.ids().filter(is_given).map(ToString::to_string).collect();
        (spec, given)
    }

    #[test]
    fn every_flag_comes_back_as_it_was_typed() {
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
            "run --seed-host a --cluster-serial --dc-serial -F none --ssh-username ann --ssh-identity-file /k --ssh-identity-file /l \
             -J 'a,ann@b:22' --ssh-password-file /pw --ssh-handshakes 7 --remote-dir .q --lease-dir /run/lock --sudo=cassandra \
             --sudo-args '-g ops' --nodetool 'docker exec c nodetool' --jmx-port 7299 --jmx-username ops \
             --jmx-password-file /jmx --jmx-args '--ssl -Dx=y' --nodetool-timeout 2m --enforced-job-id OPS-1 \
             --output-directory /out",
            "run --seed-host a --ask-ssh-password --sudo --jmx-username ops --jmx-passwordfile /on/nodes --max-out 3",
            "run --seed-host a --notify 'mail -s \"$QUORATE_TEXT\" ops' --notify=-x --notify-url https://hooks.example \
             --notify-url-file /url --notify-after 30m",
            "run --seed-host a --between 'Sat,Sun UTC' --between '22:00-06:00 Asia/Kolkata' \
             --not-between '2031-12-24..2031-12-26 Europe/Berlin'",
            "par 'ssh {} reboot' --seed-host a --local-nodetool",
            "par --seed-host a -- ssh {} reboot",
        ];
        let mut all = BTreeSet::new();
        for line in lines {
            let words = shlex::split(line).unwrap();
            let (spec, given) = parsed(&words);
            let (again, _) = parsed(&spec.to_words());
            assert_eq!(again, spec, "{}", spec.to_line());
            let typed = shlex::split(&spec.to_line()).unwrap();
            assert_eq!(typed[1..], spec.to_words());
            let json = serde_json::to_string(&spec).unwrap();
            assert_eq!(serde_json::from_str::<Spec>(&json).unwrap(), spec, "{json}");
            all.extend(given);
        }
        let command = plugin_args::subcommand(&manifest());
        let known = command.get_arguments().map(|arg| arg.get_id().to_string());
        let missing: Vec<String> =
            known.filter(|id| !all.contains(id) && !OTHERS.contains(&id.as_str())).collect();
        assert_eq!(missing, [""; 0], "a flag that no line here has");
    }

    #[test]
    fn a_line_without_flags_is_as_a_specification_that_says_nothing_more() {
        let (spec, _) = parsed(&["run".into(), "--seed-host".into(), "a".into()]);
        let targets = Targets { seeds: vec!["a".into()], ..Targets::default() };
        assert_eq!(spec, Spec::new("run", targets));
    }
}
