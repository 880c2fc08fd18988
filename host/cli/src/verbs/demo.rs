//! `demo`: a simulated cluster in this process, and a rolling restart of it.
use crate::{
    args::{DemoArgs, DisplayArgs, OutputFormat},
    control::{
        detach,
        signals::{SignalReceiver, stop_requested},
    },
    error_output::ExitStatus,
    ui::stdout_stderr::{eprint_line, print_line},
};
use clap::ValueEnum;
use quorate_engine::EngineError;
use quorate_sim::{CqlSpec, KeyspaceSpec, Sim, SimSpec};
use quorate_views::counted;
use std::ffi::OsString;

/// Runs the demo. Returns the exit code.
pub(crate) async fn demo(args: DemoArgs) -> Result<u8, EngineError> {
    if args.rf > args.racks * args.nodes {
        return Err(EngineError::usage(format!(
            "--rf {} needs as many nodes in a data center; each has {}",
            args.rf,
            counted((args.racks * args.nodes).into(), "node")
        )));
    }
    let mut spec = SimSpec::uniform(args.dcs.into(), args.racks.into(), args.nodes.into());
    spec.cluster_name = args.name.clone();
    spec.seed = args
        .name
        .bytes()
        .fold(0, |seed: u64, byte| seed.wrapping_mul(31).wrapping_add(byte.into()));
    spec.cql = Some(CqlSpec::default());
    // Without files of their own, the nodes' shells would find a real Cassandra of this machine.
    spec.data_directories = if args.keep_running { 2 } else { 0 };
    spec.vnodes = args.vnodes.into();
    let names: Vec<String> = spec.data_centers.iter().map(|dc| dc.name.clone()).collect();
    let factors: Vec<_> = names.iter().map(|name| (name.as_str(), usize::from(args.rf))).collect();
    spec.keyspaces = KeyspaceSpec::stock();
    spec.keyspaces.push(KeyspaceSpec::network_topology("shop", &factors));
    // A successor process would find no cluster.
    detach::forbid_detach();
    // While the cluster is up, a stop signal must shut it down first.
    let mut signals = SignalReceiver::new();
    let sim = Sim::start(spec).await.map_err(EngineError::not_started)?;
    let config = sim.ssh_config().to_path_buf();
    // With JSON output, standard output belongs to the job.
    let say = if args.show.output == OutputFormat::Json { eprint_line } else { print_line };
    say(&format!(
        "A simulated cluster: {} x {} x {}, an SSH server each, in this process.",
        counted(args.dcs.into(), "data center"),
        counted(args.racks.into(), "rack"),
        counted(args.nodes.into(), "node")
    ));
    let mut line = vec!["restart".to_owned(), "--seed-host".into(), sim.seed(), "-F".into()];
    line.extend([
        config.display().to_string(),
        "--dc-parallel".into(),
        "--stable".into(),
        "2s".into(),
    ]);
    say(&format!("$ {} {}", invoked_path(), line.join(" ")));
    line.insert(0, "quorate".into());
    line.extend(display_flags(&args.show));
    // The demo never uses the cluster of `QUORATE_CLUSTER`.
    line.push(format!("--cluster={}", quorate_spec::NO_CLUSTER));
    // Run exactly the printed command line. While its job runs, signals go to that job and not to
    // this listener.
    let code = tokio::select! {
        code = Box::pin(crate::run(line.into_iter().map(OsString::from).collect())) => code?,
        _ = signals.next() => ExitStatus::Stopped as u8,
    };
    let losses = sim.quorum_losses();
    say(&verdict(&losses));
    if args.keep_running && !stop_requested() {
        print_suggestions(&sim, say);
        signals.next().await;
    }
    sim.stop().await.map_err(EngineError::lost)?;
    match (code, losses.is_empty()) {
        (0, false) => Ok(ExitStatus::NodeFailed as u8),
        _ => Ok(code),
    }
}

/// Returns the display flags to pass on.
fn display_flags(show: &DisplayArgs) -> Vec<String> {
    let mut flags = vec!["-v".to_owned(); usize::from(show.verbose)];
    if show.plain {
        flags.push("--plain".into());
    }
    let output = show.output.to_possible_value();
    flags.extend(output.map(|output| format!("--output={}", output.get_name())));
    let color = show.color.to_possible_value();
    flags.extend(color.map(|color| format!("--color={}", color.get_name())));
    flags
}

/// Describes the quorum losses that the simulator found with its own placement oracle.
fn verdict(losses: &[String]) -> String {
    match losses.first() {
        None => "The simulator watched every token range: none ever lost its LOCAL_QUORUM.".into(),
        Some(first) if losses.len() == 1 => {
            format!("The simulator saw a loss of a quorum: {first}")
        }
        Some(first) => format!("The simulator saw {} losses of a quorum: {first}", losses.len()),
    }
}

/// Returns the path that this program was invoked by.
fn invoked_path() -> String {
    std::env::args().next().unwrap_or_else(|| "quorate".into())
}

/// Prints example commands for a cluster that stays up.
fn print_suggestions(sim: &Sim, say: fn(&str)) {
    let (seed, config) = (sim.seed(), sim.ssh_config().display().to_string());
    let program = invoked_path();
    say("");
    say("The cluster stays up until Ctrl-C or SIGTERM. In another terminal, type for example:");
    for words in [
        "run HOSTS -v --impact none --command 'nodetool version'",
        "restart HOSTS --strategy one --stop-after 2",
        "configure HOSTS --set concurrent_reads=64 --canary",
        "repair HOSTS --keyspace-name shop --segments 1",
        "jobs",
    ] {
        let hosts = format!("--seed-host {seed} -F {config}");
        say(&format!("  {program} {}", words.replace("HOSTS", &hosts)));
    }
    say(&format!("  ssh -F {config} {seed} nodetool status"));
}
