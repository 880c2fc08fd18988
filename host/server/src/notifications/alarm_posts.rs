//! Posts the server's own alarms to a webhook, from memory.
//!
//! It posts the difference between the alarms and what the receiver has been told. So no queue
//! grows while the receiver is down, and the receiver always ends up with the present state.
use super::webhook::Webhook;
use crate::{
    alarms::{Alarm, AlarmSet},
    state::State,
    store::{Head, digest::sha256_hex},
};
use quorate_views::Timestamp;
use serde_json::json;
use std::time::Duration;
use tokio::time::sleep;

const TICK: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// Returns `true` if this server announces the alarms that all servers have.
fn is_speaker(state: &State) -> bool {
    let mut peers = state.membership.iter().flat_map(|own| own.peers());
    peers.find(|peer| peer.is_alive).is_none_or(|first| first.name == state.server_name())
}

/// Moves `told` one step towards `current`. Returns that alarm, and `true` if it has begun.
fn next_change(told: &mut AlarmSet, current: &AlarmSet, is_speaker: bool) -> Option<(Alarm, bool)> {
    let mut own = current.iter().filter(|(_, alarm)| is_speaker || !alarm.kind.is_fleet_wide());
    if let Some((key, alarm)) = own.find(|(key, _)| !told.contains_key(*key)) {
        told.insert(key.clone(), alarm.clone());
        return Some((alarm.clone(), true));
    }
    let ended = told.keys().find(|key| !current.contains_key(*key))?.clone();
    Some((told.remove(&ended)?, false))
}

/// Has every key of the journal's events, since a receiver may rely on them.
fn payload(state: &State, alarm: &Alarm, is_raised: bool) -> String {
    let (Head { seq, hash, .. }, server) = (state.head.borrow().clone(), state.server_name());
    let event = json!({
        "event": "server-alarm",
        // With a record's number, a receiver could take that record's event for a repeat.
        "seq": 0,
        "audit_head": format!("{seq}:{hash}"),
        "time": Timestamp::new(state.now()),
        "by": null,
        "cluster": null,
        "text": format!("server {server}: {}", alarm.line(is_raised)),
        "change": if is_raised { "raised" } else { "cleared" },
        "alarm": alarm.to_json(server),
    });
    event.to_string()
}

/// Runs until it is dropped.
pub(crate) async fn run(webhook: Webhook) {
    let (state, mut told) = (&webhook.state, AlarmSet::new());
    loop {
        let change = next_change(&mut told, &state.alarms.current(), is_speaker(state));
        let Some((alarm, is_raised)) = change else {
            sleep(TICK).await;
            continue;
        };
        let payload = payload(state, &alarm, is_raised);
        let (id, mut pause) = (format!("alarm-{:.16}", sha256_hex(payload.as_bytes())), TICK);
        while !webhook.post("an alarm", &id, &payload).await {
            sleep(pause).await;
            pause = MAX_PAUSE.min(2 * pause);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alarms::{
        AlarmKind::{self, Disk, Token},
        Alarms,
    };

    #[test]
    fn one_server_announces_a_fleet_wide_alarm_and_its_end() {
        let mut told = AlarmSet::new();
        let mut posts = |kinds: &[AlarmKind], is_speaker| {
            let alarms = Alarms::default();
            for kind in kinds {
                alarms.replace((*kind, None), vec![Default::default()], 0);
            }
            let all = std::iter::from_fn(|| next_change(&mut told, &alarms.current(), is_speaker));
            Vec::from_iter(all.map(|(alarm, is_raised)| (alarm.kind, is_raised)))
        };
        assert_eq!(posts(&[Disk, Token], false), [(Disk, true)]);
        assert_eq!(posts(&[Disk, Token], true), [(Token, true)]);
        assert_eq!(posts(&[Token], false), [(Disk, false)]);
        assert_eq!(posts(&[], false), [(Token, false)]);
    }
}
