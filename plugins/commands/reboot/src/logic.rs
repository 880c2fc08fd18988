//! What `reboot` does: drain, stop, reboot, wait for the file systems, start, wait until healthy.
use crate::machine::{Machine, is_away};
use quorate_sdk::{
    Args, Argument, ArgumentKind, Failure, Healthy, Host, Impact, Manifest, Node, NodeFactsExt,
    Nodetool, OnLost, Outcome, PlanContext, PlanDocument, Script, Shell, WaitResult, argument,
};
use quorate_service::{Service, split};

const REBOOT: &str = "systemctl reboot";
/// The pause between the first two looks at a machine that isn't ready, in milliseconds; each
/// further one is twice as long, until it is the longest.
const PAUSE_MS: u64 = 5_000;
const LONGEST_PAUSE_MS: u64 = 60_000;
/// How long what is written may take to get to the disks, in milliseconds.
const SYNC_MS: u64 = 60_000;
/// Where a node isn't healthy for so long, in milliseconds, its machine may have gone down again.
const AGAIN_MS: u64 = 180_000;
const STOPPED: &str = "Cassandra is stopped on this node";

/// What `reboot` says of itself.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            Service::argument(),
            argument("no-drain", ArgumentKind::Flag, "Stop the node without any nodetool command"),
            Argument {
                default: Some(REBOOT.into()),
                program: true,
                ..argument(
                    "reboot-command",
                    ArgumentKind::Text,
                    "What reboots the machine. Quotes hold words together, nothing is expanded",
                )
            },
            argument(
                "ignore-mounts",
                ArgumentKind::Flag,
                "Start Cassandra although file systems are missing that were mounted before the \
                 reboot",
            ),
            argument(
                "await-mounts",
                ArgumentKind::Flag,
                "Wait for those as well that neither /etc/fstab nor systemd mounts",
            ),
        ],
        gates: vec!["new-process".into()],
        programs: vec!["service".into(), "sync".into(), "systemctl".into()],
        ..quorate_sdk::manifest(
            "reboot",
            env!("CARGO_PKG_VERSION"),
            "Reboot every machine: drain and stop Cassandra, reboot, wait for the file systems, \
             start, wait until healthy",
            Impact::Down,
        )
    }
}

/// The argument `--reboot-command`, split into words.
fn command(args: &Args) -> Result<Vec<String>, Failure> {
    let line = args.text("reboot-command")?.unwrap_or(REBOOT);
    let wrong = |what: &str| Failure::usage(format!("--reboot-command '{line}': {what}"));
    let words = split(line).map_err(|what| wrong(&what))?;
    if words.first().is_none_or(String::is_empty) {
        return Err(wrong("it names no program"));
    }
    Ok(words)
}

/// Refuses arguments that make no sense while nothing is touched yet; else one stage.
///
/// # Errors
/// With what is wrong with the arguments.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Service::read(&args)?;
    command(&args)?;
    Ok(PlanDocument::default())
}

/// Reboots one machine. One whose Cassandra is down already is rebooted all the same.
///
/// # Errors
/// The step that failed. From the stop of Cassandra on, the message says how that was left.
pub fn run<H: Host + Nodetool + Shell + Script>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let service = Service::read(args)?;
    let reboot = command(args)?;
    let is_up = node.facts().is_up();
    node.progress("looking whether it can be rebooted");
    let mut before = Machine::of(node, &reboot)?;
    before.expect(args, is_up)?;
    service.take_down(node, !args.flag("no-drain")?)?;
    let synced = node.shell(["sync"]).timeout_ms(Some(SYNC_MS)).on_lost(OnLost::Again).check();
    if let Err(failure) = synced {
        node.warn(&format!("what is written may not be on the disks yet: {failure}"));
    }

    node.progress("rebooting");
    let began = node.host().now_ms();
    let asked = before.run(node, &reboot, OnLost::Expected);
    if let Err(failure) = &asked
        && failure.code != "exit"
    {
        return Err(failure.clone().because(STOPPED));
    }
    let away_ms = node.host().now_ms().saturating_sub(began);
    loop {
        let (machine, late) = mounted(node, &before)?;
        // Somebody else may have rebooted it meanwhile, and a command that fails may do it as well.
        let stays = machine.boot == before.boot;
        let refused = || match &asked {
            Err(failure) => failure.clone(),
            Ok(_) => Failure::new("transport", "it couldn't be reached when it was to be rebooted"),
        };
        if stays && !is_up {
            return Err(refused());
        }
        match start(node, &service, &machine, late) {
            Ok(false) => continue,
            Ok(true) if stays => {
                let what = "the machine wasn't rebooted, and Cassandra was started again";
                return Err(refused().because(what));
            }
            Err(failure) if stays => {
                let what = format!("the machine wasn't rebooted, and {failure}");
                return Err(refused().because(what));
            }
            started => started?,
        };
        if let Some(healthy) = healthy(node, &service, &machine, late)? {
            let version = healthy.node.version.map(|version| format!(", {version}"));
            let (seconds, version) = (away_ms.div_ceil(1000), version.unwrap_or_default());
            return Ok(Outcome::done(format!("rebooted, back after {seconds} s{version}")));
        }
        node.warn("the machine is away, or was rebooted once more");
    }
}

/// Waits until what was mounted before the reboot is mounted again, as long as the node's time
/// lasts: sshd may be back before it, and a Cassandra without its data ends, or isn't the same
/// node. Whether something was missing in this boot when it was looked at first. A machine that is
/// still in the boot before has lost nothing.
fn mounted<H: Host + Script>(node: &Node<H>, before: &Machine) -> Result<(Machine, bool), Failure> {
    let (mut told, mut late, mut pause) = (String::new(), String::new(), PAUSE_MS);
    loop {
        let waits = match Machine::of(node, &[]) {
            Ok(now) => {
                let missing = now.lacks(before).join(", ");
                if missing.is_empty() || now.boot == before.boot {
                    let was_late = late == now.boot;
                    return Ok((now, was_late));
                }
                late = now.boot;
                format!("waiting until {missing} is mounted; Cassandra starts then")
            }
            // Nobody else would start its Cassandra.
            Err(failure) if is_away(&failure) => format!("waiting for its machine: {failure}"),
            Err(failure) => return Err(failure.because(STOPPED)),
        };
        if told != waits {
            node.progress(&waits);
            told = waits;
        }
        node.sleep_ms(pause);
        pause = (pause * 2).min(LONGEST_PAUSE_MS);
    }
}

/// Starts Cassandra in this boot of the machine. Whether the machine still is in it, and there.
///
/// `anew` stops it before: what began without its data mustn't go on, and the service of an init
/// script counts as started until it is stopped, although its process has ended.
fn start<H: Host + Script>(
    node: &Node<H>,
    service: &Service,
    machine: &Machine,
    anew: bool,
) -> Result<bool, Failure> {
    node.progress("starting");
    if anew {
        // It may fail where nothing runs. What is in the way of both shows at the start.
        let _ = machine.run(node, &service.argv("stop"), OnLost::Again);
    }
    let started = machine.run(node, &service.argv("start"), OnLost::Again);
    started.map_err(|failure| failure.because(STOPPED))
}

/// Waits until the node is healthy. Where no Cassandra runs after a while, its start has failed
/// when the machine came up, and it is started `anew`, once. None: the machine is away, or in
/// another boot.
fn healthy<H: Host + Nodetool + Script>(
    node: &Node<H>,
    service: &Service,
    machine: &Machine,
    mut anew: bool,
) -> Result<Option<WaitResult>, Failure> {
    loop {
        node.progress("waiting until healthy");
        match node.wait(Healthy, Some(AGAIN_MS)) {
            Err(failure) if failure.code == "timed-out" => {}
            ended => return ended.map(Some),
        }
        if !machine.run(node, &["true".into()], OnLost::Again)? {
            return Ok(None);
        }
        if !anew && nothing_listens(node) {
            node.warn("no Cassandra runs: its service is stopped and started once more");
            anew = true;
            if !start(node, service, machine, anew)? {
                return Ok(None);
            }
        }
    }
}

/// Whether nodetool says that no Cassandra runs. One that replays its commit log listens.
fn nothing_listens<H: Host + Nodetool>(node: &Node<H>) -> bool {
    let told = node.nodetool(["version"]).finish();
    told.is_ok_and(|told| {
        let text = [told.stderr.head, told.stderr.tail].concat();
        let is_refusal =
            |line: &str| line.contains("Failed to connect") && line.contains("Connection refused");
        String::from_utf8_lossy(&text).lines().any(is_refusal)
    })
}

#[cfg(test)]
#[path = "logic_tests.rs"]
mod tests;
