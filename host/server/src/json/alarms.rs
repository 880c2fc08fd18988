//! The alarms of all servers of a database, as JSON.
use crate::state::State;
use quorate_fleet::Token;
use quorate_rest::Alarm;

/// Returns the alarms that the caller may see, critical ones first. Those of other servers come
/// with their heartbeats, so a balancer may choose any server.
pub(crate) fn alarms_json(state: &State, caller: &Token) -> Vec<Alarm> {
    let name = state.server_name();
    let mut all = Vec::from_iter(state.alarms.current().values().map(|alarm| alarm.to_json(name)));
    let peers = state.membership.iter().flat_map(|own| own.peers());
    let others = peers.filter(|peer| peer.is_alive && peer.name != name);
    all.extend(others.flat_map(|peer| peer.report.alarms));
    all.sort_by_key(|alarm| !alarm.is_critical());
    // Subjects and texts may name the clusters of other scopes.
    if !caller.labels.is_empty() {
        all.retain(Alarm::is_critical);
        all.dedup_by(|one, other| one.kind == other.kind && one.server == other.server);
        for alarm in &mut all {
            alarm.subject.clear();
            alarm.text = "a fault of the server may delay your tasks; tell an admin".into();
        }
    }
    all
}
