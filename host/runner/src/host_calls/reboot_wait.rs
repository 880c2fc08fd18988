//! Waits for reboots. An action that takes its node down has ended only when the node reports a new
//! boot id.
use super::node_access::NodeAccess;
use crate::{
    action_io::output_capture::{ActionObserver, REBOOT_REQUESTED_STATUS},
    clock_wait::sleep_until_ms,
};
use quorate_journal::REBOOTING_STATUS;
use quorate_ports::{ActionEnd, ActionRequest, BootId, Exit, OnLost, TransportError};
use std::{collections::BTreeMap, time::Duration};

/// How long a node may stay up after its reboot action has ended, if the action has no limit of its
/// own. Services may take their time to stop.
const SHUTDOWN_TIMEOUT_MS: u64 = 300_000;

/// The same limit after a failed action. The reboot may still happen: systemd reports a failure if
/// the answer to its request comes too late.
const FAILED_SHUTDOWN_TIMEOUT_MS: u64 = 45_000;

/// The pause between the first two probes of the node. It doubles up to `MAX_PAUSE`.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// This many probes that fail for the same reason, about a minute's worth, are more than a booting
/// machine explains.
const REPORT_AFTER_FAILURES: u32 = 12;

/// The statuses that a shell reports for SIGHUP, SIGKILL and SIGTERM. A machine that shuts down
/// sends these to all processes.
const ENDED_BY_SIGNAL: [i32; 3] = [129, 137, 143];

/// The outcome of waiting for a reboot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RebootOutcome {
    /// The node has a new boot id.
    Rebooted,
    /// The node is unreachable, and its time limit has passed.
    NotBack,
    /// The node is still up this many milliseconds after the action's end.
    StillUp(u64),
}

/// Waits until the node has another boot id than `boot`. Returns `None` if the action's own end
/// counts, because it is no reboot or never started.
///
/// An unreachable node is awaited until its time limit passes.
pub(super) async fn wait_for_reboot(
    access: &NodeAccess,
    work: &ActionRequest,
    boot: &BootId,
    end: &Result<ActionEnd, TransportError>,
    observer: &ActionObserver<'_>,
) -> Option<RebootOutcome> {
    let fails = |code: i32| code != 0 && !ENDED_BY_SIGNAL.contains(&code);
    match end {
        _ if work.on_lost != OnLost::Expected || boot.0.is_empty() => return None,
        Err(_) => return None,
        // The action was followed until the time limit.
        Ok(ActionEnd::Lost(_)) if access.is_timed_out() => return Some(RebootOutcome::NotBack),
        Ok(ActionEnd::Exited(_) | ActionEnd::TimedOut { .. } | ActionEnd::Lost(_)) => {}
    }
    let limit_ms = match end {
        Ok(ActionEnd::Exited(Exit::Code(code))) if fails(*code) => FAILED_SHUTDOWN_TIMEOUT_MS,
        _ => work.timeout_ms.unwrap_or(SHUTDOWN_TIMEOUT_MS),
    };
    let clock = &*access.clock;
    let started_at = clock.now();
    let mut status = match end {
        Ok(ActionEnd::Exited(_)) => REBOOT_REQUESTED_STATUS,
        _ => REBOOTING_STATUS,
    };
    let (mut pause, mut reasons) = (FIRST_PAUSE, BTreeMap::new());
    loop {
        observer.set_reboot_status(status);
        let timed_out = async {
            match access.state.deadline() {
                Some(deadline) => sleep_until_ms(clock, deadline).await,
                None => std::future::pending().await,
            }
        };
        let current_boot = tokio::select! {
            biased;
            current_boot = probe_boot_id(access, &mut reasons) => current_boot,
            () = timed_out => None,
        };
        let waited = clock.now().saturating_sub(started_at);
        status = match current_boot {
            Some(current_boot) if current_boot != *boot => return Some(RebootOutcome::Rebooted),
            Some(_) if waited >= limit_ms || access.is_timed_out() => {
                return Some(RebootOutcome::StillUp(waited));
            }
            Some(_) => REBOOT_REQUESTED_STATUS,
            None if access.is_timed_out() => return Some(RebootOutcome::NotBack),
            None => REBOOTING_STATUS,
        };
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(MAX_PAUSE);
    }
}

/// Returns the node's boot id, or `None` if it cannot be read for any reason: a booting machine
/// refuses logins for a while. A lasting error is reported once, unless it only says that the node
/// is unreachable, as expected of a machine that is down.
async fn probe_boot_id(access: &NodeAccess, reasons: &mut BTreeMap<String, u32>) -> Option<BootId> {
    let probed = match access.locator.locate(access.node).await {
        Ok(target) => match access.transport.prepare_action(&target).await {
            Ok(ready) => Ok(ready.boot().clone()),
            Err(error) if error.kind.is_no_answer() => return None,
            Err(error) => Err(format!("{error}; {}", error.hint)),
        },
        Err(error) => Err(error.waiting_text()),
    };
    let probed = probed.map_err(|why| {
        let why = format!("cannot tell if the node is back: {}", why.trim_end_matches("; "));
        let times = reasons.entry(why.clone()).or_default();
        *times += 1;
        if *times == REPORT_AFTER_FAILURES {
            access.outputs.report_stalled(why);
        }
    });
    probed.ok().filter(|boot| !boot.0.is_empty())
}
