//! The filter of probes, alarms, and the server's blindness.
use crate::fixtures::*;
use quorate_fleet::{Fleet, NodeHealth, ProbeHistory, Record};
use quorate_schedule::CqlPortState::{self, Down, Error, Slow, Timeout, Unauthorised, Up};

/// Returns the state after each probe. A probe is a result, and whether it tried a login.
fn states<const N: usize>(
    mut state: CqlPortState,
    probes: [(CqlPortState, bool); N],
) -> [CqlPortState; N] {
    let mut history = ProbeHistory::default();
    probes.map(|(probe, tried_login)| {
        state = history.observe(probe, tried_login, Some(state)).unwrap_or(state);
        state
    })
}

fn without_login<const N: usize>(
    state: CqlPortState,
    probes: [CqlPortState; N],
) -> [CqlPortState; N] {
    states(state, probes.map(|probe| (probe, false)))
}

#[test]
fn change_needs_two_of_three_probes() {
    assert_eq!(without_login(Up, [Down, Up, Up, Down, Up]), [Up; 5]);
    assert_eq!(without_login(Up, [Down, Up, Down]), [Up, Up, Down]);
    assert_eq!(without_login(Up, [Slow, Slow, Up, Up]), [Up, Slow, Slow, Up]);
    assert_eq!(without_login(Up, [Slow, Timeout, Down]), [Up, Up, Down]);
}

#[test]
fn one_good_probe_does_not_end_an_outage() {
    assert_eq!(without_login(Down, [Timeout, Error, Up, Up]), [Down, Down, Down, Up]);
    assert_eq!(without_login(Down, [Timeout, Error, Slow]), [Down; 3]);
}

#[test]
fn verified_node_is_up_after_one_probe() {
    for (probe, expected) in [(Up, Some(Up)), (Down, None)] {
        let mut history = ProbeHistory::default();
        assert_eq!([Down; 2].map(|probe| history.observe(probe, false, Some(Down))), [None; 2]);
        history.note_verified();
        assert_eq!(history.observe(probe, false, Some(Down)), expected);
    }
}

#[test]
fn new_node_is_up_at_once_but_not_down() {
    assert_eq!(ProbeHistory::default().observe(Up, false, None), Some(Up));
    let mut history = ProbeHistory::default();
    assert_eq!([Down; 2].map(|probe| history.observe(probe, false, None)), [None, Some(Down)]);
}

#[test]
fn only_a_login_ends_a_refused_login() {
    let probes = [(Unauthorised, true), (Up, false), (Up, false), (Up, true), (Up, false)];
    assert_eq!(states(Up, probes), [Up, Unauthorised, Unauthorised, Unauthorised, Up]);
}

#[test]
fn refused_login_survives_a_server_restart() {
    assert_eq!(without_login(Unauthorised, [Up, Up]), [Unauthorised; 2]);
    assert_eq!(states(Unauthorised, [(Up, true), (Up, false)]), [Unauthorised, Up]);
}

fn set(fleet: &mut Fleet, (cluster, node): (&str, &str), state: CqlPortState, since: u64) {
    let health = NodeHealth {
        state,
        since,
        problem: None,
        maintenance: None,
        is_expected: node == "joining",
    };
    let record = Record::HealthChanged { cluster: cluster.into(), node: node.into(), health };
    fleet.apply(&from_json(serde_json::to_value(record).unwrap()), since);
}

fn tick(fleet: &mut Fleet, now: u64) -> Vec<Record> {
    commit(fleet, now, |it| it.tick(now, &LIMITS))
}

fn alarm(cluster: &str, nodes: &[&str]) -> Record {
    Record::Alarm { cluster: cluster.into(), nodes: nodes.iter().map(|it| (*it).into()).collect() }
}

#[test]
fn alarm_begins_after_delay_and_ends_at_once() {
    let mut fleet = fleet_of(&["a"]);
    for (node, state) in [("n1", Down), ("n2", Slow), ("n3", Up), ("joining", Down)] {
        set(&mut fleet, ("a", node), state, START);
    }
    assert_eq!(tick(&mut fleet, START + MINUTE - 1), []);
    let now = START + MINUTE;
    assert_eq!(tick(&mut fleet, now), [alarm("a", &["n1"])]);
    set(&mut fleet, ("a", "n1"), Timeout, now);
    assert_eq!(tick(&mut fleet, now), []);
    set(&mut fleet, ("a", "n1"), Up, now);
    assert_eq!(tick(&mut fleet, now), [alarm("a", &[])]);
}

#[test]
fn blind_server_raises_only_that_alarm() {
    let mut fleet = fleet_of(&["a", "b", "c", "d"]);
    for (cluster, state) in [("a", Timeout), ("b", Error), ("c", Down), ("d", Up)] {
        set(&mut fleet, (cluster, "n1"), state, START);
    }
    assert_eq!(tick(&mut fleet, START), [Record::Blind { is_blind: true, pool: None }]);
    let now = START + HOUR;
    assert_eq!(tick(&mut fleet, now), []);
    set(&mut fleet, ("a", "n1"), Up, now);
    assert_eq!(tick(&mut fleet, now), [Record::Blind { is_blind: false, pool: None }]);
    set(&mut fleet, ("b", "n1"), Up, now + 15_000);
    assert_eq!(tick(&mut fleet, now + 15_000), []);
    assert_eq!(tick(&mut fleet, now + MINUTE), [alarm("c", &["n1"])]);
}

#[test]
fn few_silent_clusters_are_not_blindness() {
    let names = ["a", "b", "c", "d", "e", "f"];
    for states in [&[Down, Down][..], &[Down, Down, Down, Up, Up, Up], &[Unauthorised; 3]] {
        let mut fleet = fleet_of(&names);
        names.iter().zip(states).for_each(|(name, it)| set(&mut fleet, (name, "n1"), *it, START));
        let bad = names.iter().zip(states).filter(|(_, state)| **state != Up);
        let alarms = Vec::from_iter(bad.map(|(name, _)| alarm(name, &["n1"])));
        assert_eq!(tick(&mut fleet, START + MINUTE), alarms);
    }
}
