//! The steps of `reboot`: drain, stop, reboot, wait for the file systems, start, wait until
//! healthy.
use crate::machine::{CommandEffect, MachineState, is_unreachable};
use quorate_sdk::{
    Args, Argument, ArgumentKind, CommandHelp, CommandRole, Failure, Healthy, HelpGroup, Host,
    Impact, Manifest, Node, NodeFactsExt, Nodetool, OnLost, Outcome, PlanContext, PlanDocument,
    STAYS_OUT, Script, ServiceControl, ServiceStep, Shell, WaitResult, argument,
};
use quorate_service::{Service, split};

const DEFAULT_REBOOT_COMMAND: &str = "systemctl reboot";
/// The first pause between probes of a machine that isn't ready. It doubles up to the maximum.
const FIRST_POLL_MS: u64 = 5_000;
const MAX_POLL_MS: u64 = 60_000;
/// Time limit of `sync`.
const SYNC_TIMEOUT_MS: u64 = 60_000;
/// If a node isn't healthy after this time, its machine may have gone down again.
const RECHECK_AFTER_MS: u64 = 180_000;
const STOPPED_MESSAGE: &str = "Cassandra is stopped on this node";

/// Returns the manifest of `reboot`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            Service::argument(),
            argument("no-drain", ArgumentKind::Flag, "Stop Cassandra without draining it first"),
            Argument {
                default: Some(DEFAULT_REBOOT_COMMAND.into()),
                program: true,
                value_name: Some("COMMAND".into()),
                ..argument("reboot-command", ArgumentKind::Text, "Command that reboots the machine")
            },
            argument(
                "ignore-mounts",
                ArgumentKind::Flag,
                "Start Cassandra even if mounts are missing after the reboot",
            ),
            argument(
                "await-mounts",
                ArgumentKind::Flag,
                "Accept mounts that are not in fstab or systemd; wait for them after the reboot",
            ),
        ],
        gates: vec!["new-process".into()],
        programs: vec!["service".into(), "sync".into(), "systemctl".into()],
        help: help(),
        roles: Some(vec![CommandRole::RebootsMachine]),
        ..quorate_sdk::manifest(
            "reboot",
            env!("CARGO_PKG_VERSION"),
            "Reboot the machine of every node",
            Impact::Down,
        )
    }
}

fn help() -> CommandHelp {
    let examples = ["-c prod --canary", "-c prod --dc dc1 -j 2"];
    CommandHelp::new(HelpGroup::Nodes, 20, &examples)
}

/// The argument `--reboot-command`, split into words.
fn reboot_command(args: &Args) -> Result<Vec<String>, Failure> {
    let line = args.text("reboot-command")?.unwrap_or(DEFAULT_REBOOT_COMMAND);
    let wrong = |what: &str| {
        Failure::usage(format!("--reboot-command '{line}': {what}")).for_argument("reboot-command")
    };
    let words = split(line).map_err(|what| wrong(&what))?;
    if words.first().is_none_or(String::is_empty) {
        return Err(wrong("the command is empty"));
    }
    Ok(words)
}

/// Validates the arguments and returns the default plan of one stage.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Service::read(&args)?;
    reboot_command(&args)?;
    Ok(PlanDocument::default())
}

/// Reboots one machine, even if its Cassandra is already down.
///
/// # Errors
/// The step that failed. Once Cassandra was stopped, the message says in which state it was left.
pub fn run<H: Host + Nodetool + ServiceControl + Shell + Script>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let service = Service::read(args)?;
    let reboot = reboot_command(args)?;
    node.check_may_start()?;
    let is_up = node.facts().is_up();
    node.progress("checking that the machine can be rebooted");
    let mut before = MachineState::probe(node, &reboot)?;
    before.set_expected_mounts(args, is_up)?;
    node.host().control_service(ServiceStep::Stop { drain: !args.flag("no-drain")? })?;
    let synced =
        node.shell(["sync"]).timeout_ms(Some(SYNC_TIMEOUT_MS)).on_lost(OnLost::Again).check();
    if let Err(failure) = synced {
        node.warn(&format!("recent writes may not be on disk yet: {failure}"));
    }

    node.progress("rebooting");
    let started_ms = node.host().now_ms();
    let reboot_result = before.run_in_boot(node, &reboot, CommandEffect::Stops, OnLost::Expected);
    if let Err(failure) = &reboot_result
        && failure.code != "exit"
    {
        return Err(failure.clone().because(STOPPED_MESSAGE));
    }
    let downtime_ms = node.host().now_ms().saturating_sub(started_ms);
    loop {
        let (machine, late) = wait_for_mounts(node, &service, &before)?;
        // Somebody else may have rebooted it meanwhile, and a command that fails may do it as well.
        let same_boot = machine.boot_id == before.boot_id;
        let refused = || match &reboot_result {
            Err(failure) => failure.clone(),
            Ok(_) => Failure::new("transport", "cannot reach the machine to reboot it"),
        };
        if same_boot && !is_up {
            return Err(refused());
        }
        match start(node, &service, &machine, late) {
            Ok(false) => continue,
            Ok(true) if same_boot => {
                let what = "the machine wasn't rebooted, and Cassandra was started again";
                return Err(refused().because(what));
            }
            Err(failure) if same_boot => {
                let what = format!("the machine wasn't rebooted, and {failure}");
                return Err(refused().because(what));
            }
            started => started?,
        };
        if let Some(healthy) = wait_until_healthy(node, &service, &machine, late)? {
            let version = healthy.node.version.map(|version| format!(", {version}"));
            let (seconds, version) = (downtime_ms.div_ceil(1000), version.unwrap_or_default());
            return Ok(Outcome::done(format!("rebooted, back after {seconds} s{version}")));
        }
        node.warn("the machine is unreachable, or has rebooted again");
    }
}

/// Waits, within the node's time limit, until everything that was mounted before the reboot is
/// mounted again. sshd may be back earlier, and a Cassandra without its data exits or becomes
/// another node. If it has only some of its data, it gives wrong answers, so it is stopped.
///
/// Returns the machine's state, and whether a mount was seen missing in this boot. A machine that
/// is still in its previous boot has lost nothing.
fn wait_for_mounts<H: Host + Script>(
    node: &Node<H>,
    service: &Service,
    before: &MachineState,
) -> Result<(MachineState, bool), Failure> {
    let (mut told, mut late, mut pause) = (String::new(), String::new(), FIRST_POLL_MS);
    loop {
        let waits = match MachineState::probe(node, &[]) {
            Ok(now) => {
                let missing = now.missing_mounts(before).join(", ");
                if missing.is_empty() || now.boot_id == before.boot_id {
                    let was_late = late == now.boot_id;
                    return Ok((now, was_late));
                }
                if late != now.boot_id {
                    stop_broken_process(node, service, &now);
                }
                late = now.boot_id;
                format!("waiting until {missing} is mounted before starting Cassandra")
            }
            // Nobody else would start its Cassandra.
            Err(failure) if is_unreachable(&failure) => {
                format!("waiting for the machine: {failure}")
            }
            Err(failure) => return Err(failure.because(STOPPED_MESSAGE)),
        };
        if told != waits {
            node.progress(&waits);
            told = waits;
        }
        node.sleep_ms(pause);
        pause = (pause * 2).min(MAX_POLL_MS);
    }
}

/// Starts Cassandra in this boot of the machine. Returns `false` if the machine is unreachable or
/// in another boot.
///
/// `stop_first` stops the service before: a process that started without its data must not
/// continue, and an init script's service counts as started until it is stopped, even if its
/// process has ended.
fn start<H: Host + Script>(
    node: &Node<H>,
    service: &Service,
    machine: &MachineState,
    stop_first: bool,
) -> Result<bool, Failure> {
    node.progress("starting");
    if stop_first {
        stop_broken_process(node, service, machine);
    }
    let started = machine.run_in_boot(
        node,
        &service.argv("start"),
        CommandEffect::LeavesRunning,
        OnLost::Again,
    );
    started.map_err(|failure| {
        // quorate can refuse this start, but not the one at boot.
        let is_stopped = match failure.code.as_str() {
            STAYS_OUT => stop_broken_process(node, service, machine),
            code => code != "refused",
        };
        if is_stopped { failure.because(STOPPED_MESSAGE) } else { failure }
    })
}

/// Stops a Cassandra that may lack data. Returns `false` if that fails, as it may if nothing runs.
fn stop_broken_process<H: Host + Script>(
    node: &Node<H>,
    service: &Service,
    machine: &MachineState,
) -> bool {
    let effect = CommandEffect::StopsBrokenProcess;
    machine.run_in_boot(node, &service.argv("stop"), effect, OnLost::Again) == Ok(true)
}

/// Waits until the node is healthy. If no Cassandra runs after a while, its start at boot has
/// failed, and it is stopped and started once more. Returns `None` if the machine is unreachable or
/// in another boot.
fn wait_until_healthy<H: Host + Nodetool + Script>(
    node: &Node<H>,
    service: &Service,
    machine: &MachineState,
    mut stop_first: bool,
) -> Result<Option<WaitResult>, Failure> {
    loop {
        node.progress("waiting until healthy");
        let exit = match node.wait(Healthy, Some(RECHECK_AFTER_MS)) {
            Err(failure) if failure.code == "timed-out" => None,
            Err(failure) if failure.code == "exit" => Some(failure),
            ended => return ended.map(Some),
        };
        if !machine.run_in_boot(
            node,
            &["true".into()],
            CommandEffect::LeavesRunning,
            OnLost::Again,
        )? {
            return Ok(None);
        }
        let has_exited = exit.is_some();
        if let Some(failure) = exit.filter(|_| stop_first) {
            return Err(failure);
        }
        if has_exited || !stop_first && nothing_listens(node) {
            node.warn("Cassandra is not running: stopping and starting its service again");
            stop_first = true;
            if !start(node, service, machine, stop_first)? {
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
