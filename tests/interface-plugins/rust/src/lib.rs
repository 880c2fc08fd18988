//! Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls.
use quorate_sdk::{
    Args, Argument, ArgumentKind, BackupChange, BackupReport, Backups, ChangeKind, Claim,
    ClusterChange, CommandHelp, Cql, CqlChange, CqlLogin, CqlOptions, Failure, Files, HelpGroup,
    Host, Impact, Jmx, JmxChange, JmxOperation, JmxOptions, JmxWrite, JobState, Machines, Manifest,
    NODETOOL_CALL, NewMachine, Node, Outcome, PeerFiles, PeerScript, Permission, PlanContext,
    PlanDocument, RANDOM_PASSWORD, Remedy, RepairQuery, RepairedRanges, Repairs, Replicas, Results,
    RingChange, Select, ServiceControl, ServiceStep, Settings, SettingsChange, SettingsSave, Shell,
    SimpleValue, Stage, TokenSpan, Tunables, WritableAttribute, WriteOptions, argument,
    bean_property,
    cql::{quote_name, quote_string},
};
use std::collections::BTreeMap;

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);

/// Describes the command.
pub fn manifest() -> Manifest {
    let rest = Argument { tunable: true, ..argument("rest", ArgumentKind::Duration, "Any") };
    let add = Argument { new_hosts: true, ..argument("add", ArgumentKind::File, "Any") };
    let password = Argument { secret: true, ..argument("password", ArgumentKind::Text, "Any") };
    let mode = Argument {
        value_name: Some("MODE".into()),
        heading: Some("More".into()),
        ..argument("mode", ArgumentKind::Text, "Any").with_choices(&["a", "b"])
    };
    Manifest {
        arguments: vec![argument("jar", ArgumentKind::Upload, "Any"), rest, add, password, mode],
        cluster_change: Some(ClusterChange::Delete),
        permissions: vec![
            Permission::ReportRepairs,
            Permission::ReportBackups,
            Permission::RemoteSecrets,
        ],
        beans: vec!["d:*".into()],
        jmx_operations: vec!["count-repairs".into()],
        writable_attributes: vec![WritableAttribute::new("org.apache.cassandra.db:*", "Value")],
        saved_settings: vec!["concurrent_reads".into(), "concurrent_writes".into()],
        settings: vec!["concurrent_reads".into(), "concurrent_writes".into()],
        help: CommandHelp {
            group: Some(HelpGroup::Data),
            suggest_for: vec!["any".into()],
            ..CommandHelp::default()
        },
        ..quorate_sdk::manifest("interfaces", "0.1.0", "Any", Impact::None)
    }
}

/// Returns one stage with replica locks, or stages that change the cluster.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    if context.cluster == "cloud" {
        let new_machines = vec![NewMachine { data_center: "dc2".into(), rack: "a".into() }];
        let change = RingChange { whole_data_center: true, ..RingChange::new(ChangeKind::Leave) };
        let stages = vec![
            Stage { new_machines, needs_provider: true, ..Stage::new("machines", "") },
            Stage { change: Some(change), without_clients: true, ..Stage::new("leave", "") },
            Stage { cluster_change: Some(ClusterChange::Delete), ..Stage::new("delete", "") },
        ];
        return Ok(PlanDocument { stages });
    }
    if !context.new_hosts.is_empty() {
        let join = Stage {
            select: Select { keys: Some(context.new_hosts.clone()), ..Select::default() },
            change: Some(RingChange { stall_ms: Some(5), ..RingChange::new(ChangeKind::Join) }),
            if_stopped: Some("shrink".into()),
            ..Stage::new("join", "")
        };
        let cleanup = Stage { needs_stable_ring: true, ..Stage::new("cleanup", "") };
        return Ok(PlanDocument { stages: vec![join, cleanup] });
    }
    Ok(PlanDocument { stages: vec![Stage { claims: true, ..Stage::new("work", "") }] })
}

/// Uses the interface that the stage, a new host or an upload selects, or else locks ranges.
pub fn run<
    H: Host
        + Backups
        + Files
        + PeerFiles
        + PeerScript
        + Cql
        + CqlChange
        + Jmx
        + JmxChange
        + JmxWrite
        + Machines
        + Repairs
        + Replicas
        + Results
        + ServiceControl
        + Settings
        + SettingsChange
        + SettingsSave
        + Shell
        + Tunables,
>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        "cql" => return lock_role(node.host(), args),
        "jmx" => return read_beans(node.host()),
        "jmx-change" => {
            let count = node.host().invoke(&JmxOperation::CountRepairs, &JmxOptions::default())?;
            return Ok(Outcome::done(count.to_string()));
        }
        "jmx-write" => return set_attributes(node.host()),
        "settings-save" => {
            let settings = [("concurrent_reads", "64"), ("concurrent_writes", "8")];
            let has_changed = node.host().save_settings(&settings)?;
            return Ok(if has_changed {
                Outcome::done("saved")
            } else {
                Outcome::skipped("unchanged")
            });
        }
        "machines" => return swap_machine(node.host()),
        "backups" => return report_backups(node.host()),
        "repairs" => return add_remaining(node.host()),
        "service" => return restart(node),
        "settings" => return edit_settings(node),
        "results" => return report(node),
        "secrets" => return send_secret(node, args),
        _ => {}
    }
    if let Some(peer) = node.context().new_hosts.first() {
        let bytes = node.host().read_peer(peer, "/conf", 1 << 32)?;
        let call = node.peer_script(peer, "df", [&*String::from_utf8_lossy(&bytes), NODETOOL_CALL]);
        return Ok(Outcome::done(call.timeout_ms(Some(5)).check()?.stdout.text()?));
    }
    let Some(jar) = args.upload("jar")? else { return lock_ranges(node) };
    let (files, plain) = (node.host(), WriteOptions::default);
    if files.stat("/conf")?.is_none() {
        return Ok(Outcome::skipped("no file"));
    }
    let old = files.read("/conf", 1 << 32)?;
    let replaces = old.facts.sha256.clone();
    let options = WriteOptions { replaces, backup: Some("/old".into()), ..plain() };
    let new = files.write_atomic("/conf", &[&old.bytes[..], &[0xff]].concat(), &options)?;
    let path = format!("{}/{}", jar.rest.unwrap_or_default(), jar.name);
    let options = WriteOptions { mode: Some("644".into()), render: true, ..plain() };
    files.put(&jar.sha256, &path, &options)?;
    files.copy("/conf", "/copy", &WriteOptions { dry_run: true, ..plain() })?;
    files.remove("/old", &old.facts.sha256.unwrap_or_default())?;
    let text = String::from_utf8_lossy(&old.bytes);
    Ok(Outcome::done(format!("{text} {} {} {}", new.size, new.mode, new.modified_ms)))
}

fn set_attributes(host: &impl JmxWrite) -> Result<Outcome, Failure> {
    let mut changes = Vec::new();
    for value in [SimpleValue::from("zä"), true.into(), i64::MIN.into(), (-0.5).into()] {
        let change = host.set_attribute("org.apache.cassandra.db:k=a", "Value", value)?;
        changes.push(format!("{}>{}", change.before, change.after));
    }
    Ok(Outcome::done(changes.join(" ")))
}

fn lock_role(cql: &(impl Cql + CqlChange), args: &Args) -> Result<Outcome, Failure> {
    let select = format!("SELECT * FROM {}", quote_name("A\"b"));
    let result = cql.query(&select, &CqlOptions::default())?;
    let row = &result.rows[0];
    let role = quote_string(row[0].as_str().unwrap_or_default());
    let password = args.text("password")?.unwrap_or_default().into();
    let options = CqlOptions {
        node: Some("n2".into()),
        consistency: Some("ALL".into()),
        login: Some(CqlLogin { user: "admin".into(), password }),
        loopback: true,
        timeout_ms: Some(5),
    };
    cql.execute(&format!("ALTER ROLE {role} WITH PASSWORD = {RANDOM_PASSWORD}"), &options)?;
    let factor = row[1]["eu-west"].as_str().unwrap_or_default();
    Ok(Outcome::done(format!("{} {factor} {} {}", result.columns[0], row[2], result.warnings[0])))
}

fn read_beans(jmx: &impl Jmx) -> Result<Outcome, Failure> {
    let beans = jmx.bean_names("d:*", &JmxOptions::default())?;
    let attributes = Vec::from_iter(beans.iter().map(|bean| (bean.as_str(), "Value")));
    let options = JmxOptions::default().with_node("n2").with_timeout_ms(5);
    let values = jmx.read_attributes(&attributes, &options)?;
    let [Err(failed), Ok(found)] = &values[..] else { return Ok(Outcome::skipped("other values")) };
    let key = bean_property(&beans[0], "k").unwrap_or_default();
    Ok(Outcome::done(format!("{key} {} {} {}", failed.code, failed.message, found["eu-west"])))
}

fn swap_machine(machines: &impl Machines) -> Result<Outcome, Failure> {
    let new = machines.create_machine()?;
    let Some(old) = machines.find_machine("n2")? else { return Ok(Outcome::skipped("no machine")) };
    machines.stop_machine("n2")?;
    machines.delete_machine("n2")?;
    Ok(Outcome::done(format!("{} {} {}", new.name, new.address, old.id)))
}

fn report_backups(host: &impl Backups) -> Result<Outcome, Failure> {
    let context = host.backup_context()?;
    let groups = host.group_rings(&[context.ring])?;
    let complete = host.job_state("j1")? == JobState::Closed && context.has_approvals;
    host.report_backups(&BackupReport::Made { complete })?;
    let (backups, to) = (vec![1_767_225_600_000], BackupChange::Removed);
    host.report_backups(&BackupReport::Changed { backups, ring: None, to })?;
    Ok(Outcome::done(groups[0].to_string()))
}

fn add_remaining(repairs: &impl Repairs) -> Result<Outcome, Failure> {
    let ring = repairs.ring(true)?;
    let left = repairs.remaining(&RepairQuery {
        keyspace: "shop".into(),
        data_center: Some("dc1".into()),
        since_ms: 5,
        ..RepairQuery::default()
    })?;
    repairs.add_repaired(&RepairedRanges {
        keyspace: "shop".into(),
        excluded_tables: vec!["log".into()],
        began_ms: 7,
        ranges: left.ranges.iter().map(TokenSpan::from).collect(),
        ..RepairedRanges::default()
    })?;
    Ok(Outcome::done(format!("{} {}", ring.id, left.stranded.len())))
}

fn lock_ranges<H: Host + Replicas + Tunables>(node: &Node<H>) -> Result<Outcome, Failure> {
    let replicas = node.host();
    for keyspace in replicas.keyspaces()? {
        for range in replicas.ranges(&keyspace.name)? {
            let gates = vec!["no-repair".into()];
            let claimed =
                replicas.claim(&Claim { nodes: range.replicas, gates, patience_ms: 5 })?;
            if let Some(down) = claimed.down.first() {
                return Err(Failure::new("down", down));
            }
            for unmet in claimed.unmet {
                let value = unmet.value.unwrap_or_default();
                node.info(&format!("{} {} {} {value}", range.start, range.end, unmet.node));
            }
            replicas.release(node.tuned()?.duration_ms("rest")?.unwrap_or_default())?;
        }
    }
    let boot = node.refresh()?.live.and_then(|live| live.boot).unwrap_or_default();
    Ok(Outcome::done(format!("boot {boot}")))
}

fn restart<H: Host + ServiceControl>(node: &Node<H>) -> Result<Outcome, Failure> {
    node.check_may_start()?;
    node.host().control_service(ServiceStep::Stop { drain: false })?;
    node.start_cassandra()?;
    Ok(Outcome::done("restarted"))
}

fn edit_settings<H: Host + ServiceControl + Settings + SettingsChange>(
    node: &Node<H>,
) -> Result<Outcome, Failure> {
    let host = node.host();
    let paths = host.cassandra_paths()?;
    let mut parts = vec![paths.conf_dir, paths.yaml];
    let optional = [paths.home, paths.log, paths.commitlog, paths.hints, paths.saved_caches];
    parts.extend(optional.map(Option::unwrap_or_default));
    parts.extend(paths.data.unwrap_or_default());
    let keys =
        ["concurrent_reads", "data_file_directories", "num_tokens", "client_encryption_options"];
    parts.extend(host.read_settings(&keys)?.iter().map(ToString::to_string));
    match host.edit_settings(&[("concurrent_reads", Some("64")), ("concurrent_writes", None)])? {
        true => restart(node).map(|_| Outcome::done(parts.join("|"))),
        false => Ok(Outcome::skipped(parts.join("|"))),
    }
}

fn report<H: Host + Results>(node: &Node<H>) -> Result<Outcome, Failure> {
    type Disk = BTreeMap<String, String>;
    node.print(node.targets().join(" "))?;
    let rows = node.values::<Disk>("read")?.into_iter().map(|result| {
        let free = result.value.map(|disk| disk["free-bytes"].clone());
        [result.node, result.status.to_string().replace(' ', "-"), free.unwrap_or_default()]
    });
    node.print_table(["NODE", "STATUS", "FREE"], rows)?;
    node.set_value(&node.value_of::<Disk>("read", "n1")?.value)?;
    node.add_finding("low")?;
    Ok(Outcome::done(node.value_of::<Disk>("read", "n0")?.node))
}

fn send_secret<H: Host + Shell>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let handle = args.text("password")?.unwrap_or_default();
    node.shell(["login"]).secret_env("MY_KEY", handle).secret_stdin(handle).check()?;
    Err(Failure::new("login", "no").with_remedy(Remedy::NewJob).for_argument("password"))
}
