//! Posts the server's own alarms to a webhook, from memory.
//!
//! It posts the difference between the alarms and what the receiver has been told. So no queue
//! grows while the receiver is down, and the receiver always ends up with the present state.
use super::{open_alarms, webhook::Webhook};
use crate::{
    alarms::{Alarm, AlarmKind, AlarmSet, change_line},
    files::directories::OPEN_ALARMS,
    options::WebhookFiles,
    state::State,
    store::Head,
};
use quorate_rest as rest;
use quorate_store::sha256_hex;
use quorate_views::Timestamp;
use serde_json::json;
use std::{path::Path, time::Duration};
use tokio::{
    sync::watch,
    task::spawn_blocking,
    time::{Instant, sleep},
};

const EVENT_KIND: &str = "server-alarm";

const TICK: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// The probe intervals, three minutes in all, in which a new process finds a lasting fault again.
const INTERVALS_TO_RECUR: u32 = 12;

/// The same time for `task-waiting`, which needs ten minutes of watching.
const WAIT_RECURS_WITHIN: Duration = Duration::from_secs(720);

/// Returns `true` if this server announces the alarms that all servers have.
fn is_speaker(state: &State) -> bool {
    let mut peers = state.membership.iter().flat_map(|own| own.peers());
    peers.find(|peer| peer.is_alive).is_none_or(|first| first.name == state.server_name())
}

/// Returns `true` if a webhook's limits let an alarm through. `has_labels` tells whether a cluster
/// has the webhook's labels.
fn fits_limits(files: &WebhookFiles, alarm: &Alarm, has_labels: impl Fn(&str) -> bool) -> bool {
    use AlarmKind::{BackupStore, NodeCertificate, TaskWaiting};
    let names_cluster = matches!(alarm.kind, BackupStore | NodeCertificate | TaskWaiting)
        && !alarm.subject.is_empty();
    let fits = names_cluster.then(|| files.labels.is_empty() || has_labels(&alarm.subject));
    files.wants(EVENT_KIND, fits)
}

/// Returns `true` if the webhook gets the alarm's beginning.
fn is_for_webhook(Webhook { state, name, files, .. }: &Webhook, alarm: &Alarm) -> bool {
    let has_labels = |cluster: &str| {
        state.fleet().clusters.get(cluster).is_some_and(|found| found.has_labels(&files.labels))
    };
    // The posts of its own alarm find out when it works again.
    alarm.kind == AlarmKind::Webhook && alarm.subject == *name
        || fits_limits(files, alarm, has_labels)
}

/// Moves `told` one step towards `current`. Returns that alarm, and `true` if it has begun. An end
/// is returned even if its alarm is no longer wanted.
fn next_change(
    told: &mut AlarmSet,
    current: &AlarmSet,
    is_speaker: bool,
    is_wanted: impl Fn(&Alarm) -> bool,
) -> Option<(Alarm, bool)> {
    let mut own = current.iter().filter(|(_, alarm)| is_speaker || !alarm.kind.is_fleet_wide());
    if let Some((key, alarm)) =
        own.find(|(key, alarm)| !told.contains_key(*key) && is_wanted(alarm))
    {
        told.insert(key.clone(), alarm.clone());
        return Some((alarm.clone(), true));
    }
    let ended = told.keys().find(|key| !current.contains_key(*key))?.clone();
    Some((told.remove(&ended)?, false))
}

/// Returns an alarm of an earlier process that has not come back in the time `watched`.
fn ended_in_restart(
    open: &[rest::Alarm],
    current: &AlarmSet,
    watched: Duration,
    probe_interval: Duration,
) -> Option<rest::Alarm> {
    let has_ended = |old: &&rest::Alarm| {
        let patience = match old.kind.as_str() {
            kind if kind == AlarmKind::TaskWaiting.as_str() => WAIT_RECURS_WITHIN,
            kind if kind == AlarmKind::NodeCertificate.as_str() => {
                crate::monitors::node_certificates::RECURS_WITHIN
            }
            _ => probe_interval * INTERVALS_TO_RECUR,
        };
        let is_same = |new: &Alarm| new.kind.as_str() == old.kind && new.subject == old.subject;
        watched >= patience && !current.values().any(is_same)
    };
    open.iter().find(has_ended).cloned()
}

/// Has every key of the journal's events, since a receiver may rely on them.
fn payload(state: &State, alarm: &rest::Alarm, is_raised: bool) -> String {
    let (Head { seq, hash, .. }, server) = (state.head.borrow().clone(), state.server_name());
    let event = json!({
        "event": EVENT_KIND,
        // With a record's number, a receiver could take that record's event for a repeat.
        "seq": 0,
        "audit_head": format!("{seq}:{hash}"),
        "time": Timestamp::new(state.now()),
        "by": null,
        "cluster": null,
        "text": format!("server {server}: {}", change_line(&alarm.kind, &alarm.text, is_raised)),
        "change": if is_raised { "raised" } else { "cleared" },
        "alarm": alarm,
    });
    event.to_string()
}

/// Runs until it is dropped.
pub(crate) async fn run(webhook: Webhook) {
    let name = format!("{:.16}.json", sha256_hex(webhook.name.as_bytes()));
    let path = webhook.state.directories.server.join(OPEN_ALARMS).join(name);
    let file = path.clone();
    let read = spawn_blocking(move || open_alarms::read(&file)).await;
    let earlier = read.unwrap_or_else(|panic| Err(panic.into())).unwrap_or_else(|error| {
        let result = "so the webhook gets no end for earlier alarms";
        webhook.state.log(&format!("cannot read {}, {result}: {error}", path.display()));
        Vec::new()
    });
    // A post never waits for the disk, which may be what has failed.
    let (open, changes) = watch::channel(earlier);
    tokio::join!(save_changes(&webhook.state, &path, changes), post_changes(&webhook, open));
}

async fn save_changes(state: &State, path: &Path, mut open: watch::Receiver<Vec<rest::Alarm>>) {
    loop {
        let (file, alarms) = (path.to_owned(), open.borrow_and_update().clone());
        let written = spawn_blocking(move || open_alarms::write(&file, &alarms)).await;
        if let Err(error) = written.unwrap_or_else(|panic| Err(panic.into())) {
            state.log(&format!("cannot write {}: {error}", path.display()));
            sleep(MAX_PAUSE).await;
        } else if open.changed().await.is_err() {
            return;
        }
    }
}

/// Keeps an alarm in `open` from before the post of its beginning until after that of its end.
async fn post_changes(webhook: &Webhook, open: watch::Sender<Vec<rest::Alarm>>) {
    let (state, mut told, mut watched_since) = (&webhook.state, AlarmSet::new(), Instant::now());
    loop {
        // Some checks do not run during a stall.
        if state.stall().is_some() {
            watched_since = Instant::now();
        }
        let (current, interval) = (state.alarms.current(), state.options.probe_interval);
        let is_wanted = |alarm: &Alarm| is_for_webhook(webhook, alarm);
        let change = match next_change(&mut told, &current, is_speaker(state), is_wanted) {
            Some((alarm, is_raised)) => Some((alarm.to_json(state.server_name()), is_raised)),
            None => ended_in_restart(&open.borrow(), &current, watched_since.elapsed(), interval)
                .map(|alarm| (alarm, false)),
        };
        let Some((alarm, is_raised)) = change else {
            sleep(TICK).await;
            continue;
        };
        let is_other = |old: &rest::Alarm| {
            (&old.server, &old.kind, &old.subject) != (&alarm.server, &alarm.kind, &alarm.subject)
        };
        if is_raised {
            open.send_modify(|all| {
                all.retain(is_other);
                all.push(alarm.clone());
            });
        }
        let payload = payload(state, &alarm, is_raised);
        let (id, mut pause) = (format!("alarm-{:.16}", sha256_hex(payload.as_bytes())), TICK);
        while !webhook.post("an alarm", &id, &payload).await {
            sleep(pause).await;
            pause = MAX_PAUSE.min(2 * pause);
        }
        if !is_raised {
            open.send_modify(|all| all.retain(is_other));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alarms::{
        AlarmKind::{Disk, TaskWaiting, Token},
        Alarms,
    };

    #[test]
    fn earlier_alarm_ends_unless_it_comes_back_in_time() {
        let alarms = Alarms::default();
        alarms.replace((Disk, None), vec![("a".into(), "fuller".into())], 9);
        let ends = |kind, subject: &str| {
            let old = Alarm { kind, subject: subject.into(), text: "full".into(), since: 0 };
            let (open, interval) = ([old.to_json("one")], Duration::from_secs(15));
            let times = [170, 620, 720].map(Duration::from_secs);
            times.map(|time| ended_in_restart(&open, &alarms.current(), time, interval).is_some())
        };
        assert_eq!(ends(Disk, "a"), [false; 3]);
        assert_eq!(ends(Disk, "b"), [false, true, true]);
        assert_eq!(ends(TaskWaiting, "a"), [false, false, true]);
    }

    #[test]
    fn labelled_webhook_gets_its_clusters_alarms_and_their_ends() {
        let labels = [("team".to_owned(), "a".to_owned())].into();
        let files = WebhookFiles { labels, ..WebhookFiles::default() };
        let (alarms, mut told) = (Alarms::default(), AlarmSet::new());
        let found = ["", "other", "own"].map(|subject| (subject.to_owned(), String::new()));
        alarms.replace((Disk, None), found.to_vec(), 0);
        alarms.replace((TaskWaiting, None), found.to_vec(), 0);
        let mut next = |labelled: &str| {
            let is_wanted = |alarm: &Alarm| fits_limits(&files, alarm, |name| name == labelled);
            let change = next_change(&mut told, &alarms.current(), true, is_wanted);
            change.map(|(alarm, is_raised)| (alarm.kind, alarm.subject, is_raised))
        };
        assert_eq!(next("own"), Some((TaskWaiting, "own".to_owned(), true)));
        assert_eq!((next("own"), next("nobody")), (None, None));
        alarms.replace((TaskWaiting, None), Vec::new(), 1);
        assert_eq!(next("nobody"), Some((TaskWaiting, "own".to_owned(), false)));
    }

    #[test]
    fn one_server_announces_a_fleet_wide_alarm_and_its_end() {
        let mut told = AlarmSet::new();
        let mut posts = |kinds: &[AlarmKind], is_speaker| {
            let alarms = Alarms::default();
            for kind in kinds {
                alarms.replace((*kind, None), vec![Default::default()], 0);
            }
            let all = std::iter::from_fn(|| {
                next_change(&mut told, &alarms.current(), is_speaker, |_| true)
            });
            Vec::from_iter(all.map(|(alarm, is_raised)| (alarm.kind, is_raised)))
        };
        assert_eq!(posts(&[Disk, Token], false), [(Disk, true)]);
        assert_eq!(posts(&[Disk, Token], true), [(Token, true)]);
        assert_eq!(posts(&[Token], false), [(Disk, false)]);
        assert_eq!(posts(&[], false), [(Token, false)]);
    }
}
