//! Actions that take their node down: another boot of the node is their end, and nothing else.
use super::access::NodeAccess;
use crate::{
    captures::{GOES, Watch},
    clock_wait::until,
};
use quorate_journal::AWAY;
use quorate_ports::{ActionEnd, Boot, Exit, FaultKind, OnLost, TransportError, Work};
use std::{collections::BTreeMap, time::Duration};

/// How long a node may run on once such an action has ended, in milliseconds, where the action has
/// no limit of its own: services may take their time to stop.
const GOES_MS: u64 = 300_000;

/// The same of an action that failed: the machine may have been told all the same, as systemd says
/// of one that it asked and whose answer came too late.
const FAILED_GOES_MS: u64 = 45_000;

/// The pause between the first two looks at the node; each further one is twice as long, until it
/// is the longest.
const PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// So many looks that fail for the same reason, a minute of them, aren't a machine that starts.
const LASTS: u32 = 12;

/// What a shell makes of a program that SIGHUP, SIGKILL or SIGTERM ended: a machine that goes down
/// sends these to all.
const ENDED_BY_SIGNAL: [i32; 3] = [129, 137, 143];

/// What became of a node that was to go down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Went {
    /// It has started anew.
    Rebooted,
    /// Its time is over, and it can't be reached.
    Away,
    /// It runs on, so many milliseconds after the action's end.
    Stays(u64),
}

/// Waits until the node has started anew since this boot, where the action is one that takes it
/// down. None: the action's own end counts, since it is no such one or never began.
///
/// A node that can't be reached is waited for as long as its time lasts.
pub(super) async fn until_rebooted(
    access: &NodeAccess,
    work: &Work,
    boot: &Boot,
    end: &Result<ActionEnd, TransportError>,
    watch: &Watch<'_>,
) -> Option<Went> {
    let fails = |code: i32| code != 0 && !ENDED_BY_SIGNAL.contains(&code);
    match end {
        _ if work.on_lost != OnLost::Expected || boot.0.is_empty() => return None,
        Err(_) => return None,
        // It was followed until then.
        Ok(ActionEnd::Lost(_)) if access.is_over() => return Some(Went::Away),
        Ok(ActionEnd::Exited(_) | ActionEnd::TimedOut { .. } | ActionEnd::Lost(_)) => {}
    }
    let most = match end {
        Ok(ActionEnd::Exited(Exit::Code(code))) if fails(*code) => FAILED_GOES_MS,
        _ => work.timeout_ms.unwrap_or(GOES_MS),
    };
    let clock = &*access.clock;
    let began = clock.now();
    let mut does = match end {
        Ok(ActionEnd::Exited(_)) => GOES,
        _ => AWAY,
    };
    let (mut pause, mut reasons) = (PAUSE, BTreeMap::new());
    loop {
        watch.goes(does);
        let over = async {
            match access.state.deadline() {
                Some(deadline) => until(clock, deadline).await,
                None => std::future::pending().await,
            }
        };
        let now = tokio::select! {
            biased;
            now = boot_now(access, &mut reasons) => now,
            () = over => None,
        };
        let waited = clock.now().saturating_sub(began);
        does = match now {
            Some(now) if now != *boot => return Some(Went::Rebooted),
            Some(_) if waited >= most || access.is_over() => return Some(Went::Stays(waited)),
            Some(_) => GOES,
            None if access.is_over() => return Some(Went::Away),
            None => AWAY,
        };
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(LONGEST_PAUSE);
    }
}

/// Which boot the node is in; none where it can't be reached or doesn't tell, for whatever
/// reason: one that starts lets nobody in for a while. A reason that lasts is told, once, but
/// not that nobody answers: so does a machine that is down.
async fn boot_now(access: &NodeAccess, reasons: &mut BTreeMap<String, u32>) -> Option<Boot> {
    let looked = match access.whereabouts.reach(access.node).await {
        Ok(target) => match access.transport.ready(&target).await {
            Ok(ready) => Ok(ready.boot().clone()),
            Err(error) => match error.kind {
                FaultKind::Unreachable | FaultKind::Disconnected | FaultKind::TimedOut => {
                    return None;
                }
                _ => Err(format!("{error}; {}", error.hint)),
            },
        },
        Err(error) => Err(error.told()),
    };
    let looked = looked.map_err(|why| {
        let why = format!("it isn't known whether it is back: {}", why.trim_end_matches("; "));
        let times = reasons.entry(why.clone()).or_default();
        *times += 1;
        if *times == LASTS {
            access.kept.waits(why);
        }
    });
    looked.ok().filter(|boot| !boot.0.is_empty())
}
