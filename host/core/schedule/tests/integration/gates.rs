//! Tests of what confirms a node. Each gate has a test that fails without it.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_ring::{NodeId, NodeStatus, RingShape};
use quorate_schedule::{
    FailureBudget, Gate, GateFailure, Guarantee, JobEnd, JobEvent, MaxOut, NodePhase, NodeStatuses,
    Outcome, Policy, RingView, Round, SchemaView, Strategy, SubjectReport, SubjectState,
    Transition, check_gates,
};
use std::collections::{BTreeMap, BTreeSet};

const HOUR: u64 = 3_600_000;

fn two_nodes() -> World {
    World::new(meshed_cluster("dc1 r1 2"), Policy::default())
}

/// Runs two nodes that share a range and tells how long after the first one's end the second
/// started.
fn successor_delay(mut world: World) -> u64 {
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    world.started_at(1).unwrap() - world.ended[&NodeId(0)]
}

#[test]
fn healthy_node_is_confirmed_after_stable_time() {
    let delay = successor_delay(two_nodes());
    assert!((5_000..9_000).contains(&delay), "{delay}");
}

#[test]
fn up_gate_waits_for_every_observer() {
    let mut world = two_nodes();
    world.set_behaviour(0, NodeBehaviour { up_after_ms: 60_000, ..NodeBehaviour::default() });
    assert!(successor_delay(world) >= 65_000);
}

#[test]
fn sees_others_gate_waits_for_peers() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.set_behaviour(0, NodeBehaviour { sees_after_ms: 60_000, ..NodeBehaviour::default() });
    assert!(successor_delay(world) >= 65_000);
}

#[test]
fn serving_gate_waits_for_cql() {
    let mut world = two_nodes();
    world.set_behaviour(0, NodeBehaviour { serves_after_ms: 60_000, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert!(world.started_at(1).unwrap() - world.ended[&NodeId(0)] >= 65_000);
    let expected = Transition::Unconfirmed { node: NodeId(0), gate: GateFailure::NotServing };
    assert!(world.record.iter().any(|(_, step)| *step == expected), "what it waits for is said");
}

#[test]
fn new_process_never_confirms_the_old_one() {
    let gates = [Gate::NewProcess].into();
    let policy = Policy { gates, timeout_ms: Some(120_000), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.set_behaviour(0, NodeBehaviour { new_process: false, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 1 }));
    let gate = Some(GateFailure::SameProcess);
    let timed_out = Transition::TimedOut { node: NodeId(0), limit_ms: 120_000, gate };
    assert!(world.record.iter().any(|(_, t)| *t == timed_out));
}

#[test]
fn new_process_is_waived_for_skipped_node() {
    let gates = [Gate::NewProcess].into();
    let mut world = World::new(meshed_cluster("dc1 r1 2"), Policy { gates, ..Policy::default() });
    let outcome = Outcome::Skipped("already there".into());
    world.set_behaviour(
        0,
        NodeBehaviour { new_process: false, outcome, ..NodeBehaviour::default() },
    );
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Skipped);
}

#[test]
fn flapping_node_restarts_stable_time() {
    let mut world = two_nodes();
    world.begin(None);
    world.advance(5_000); // Ended; seen healthy since a moment.
    assert!(world.confirmed_at(0).is_none());
    world.down.insert(NodeId(0));
    world.advance(4_000);
    world.down.clear();
    let back = world.now;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert!(world.confirmed_at(0).unwrap() >= back + 5_000);
}

/// How often the first node was seen to have become healthy.
fn times_healthy(world: &World) -> usize {
    let node = NodeId(0);
    world.record.iter().filter(|(_, step)| *step == Transition::Healthy { node }).count()
}

#[test]
fn round_kept_open_proves_no_stable_time() {
    let mut world = two_nodes();
    world.begin(None);
    while times_healthy(&world) == 0 {
        world.advance(100);
    }
    // The next one is asked two seconds later.
    (world.round_duration_ms, world.majority_after_ms) = (20_000, Some(100));
    let rounds = world.rounds;
    while world.rounds == rounds {
        world.advance(100);
    }
    assert!(world.confirmed_at(0).is_none());
    (world.round_duration_ms, world.majority_after_ms) = (200, None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn unobserved_time_is_not_stable_time() {
    let mut world = two_nodes();
    world.begin(None);
    while times_healthy(&world) == 0 || world.round.is_some() {
        world.advance(100);
    }
    // This process is stopped (Ctrl-Z) and goes on.
    world.now += 60_000;
    let rounds = world.rounds;
    while world.rounds == rounds {
        world.advance(100);
    }
    assert!(world.confirmed_at(0).is_none());
    assert_eq!(times_healthy(&world), 2);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn a_failed_round_proves_nothing() {
    let mut world = two_nodes();
    world.begin(None);
    world.advance(2_000);
    world.rounds_fail = true;
    world.advance(60_000);
    assert!(world.confirmed_at(0).is_none());
    world.rounds_fail = false;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn missing_node_holds_job_until_timeout() {
    let never = NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() };
    let mut patient = World::new(racked_cluster("dc1 r1 1, dc1 r2 1"), Policy::default());
    patient.set_behaviour(0, never.clone());
    assert_eq!(patient.run(HOUR), None);
    assert_eq!(patient.start_order(), [0]);
    let gate = patient.job().nodes()[&NodeId(0)].gate.clone().unwrap();
    assert_eq!(gate.text(patient.job().topology()), "10.0.0.1 shows it as DN");

    let policy = Policy { timeout_ms: Some(600_000), ..Policy::default() };
    let mut timed = World::new(racked_cluster("dc1 r1 1, dc1 r2 1"), policy);
    timed.set_behaviour(0, never);
    assert_eq!(timed.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 1 }));
    let run = &timed.job().nodes()[&NodeId(0)];
    assert!(run.out && run.stays_out);
    assert_eq!(timed.now - timed.started_at(0).unwrap(), 600_000);
}

#[test]
fn slow_command_is_cancelled() {
    let policy = Policy { timeout_ms: Some(10_000), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.set_behaviour(0, NodeBehaviour { duration_ms: u64::MAX / 2, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 1 }));
    assert!(world.running.is_empty(), "it was cancelled");
    // Its end comes too late to count.
    world.handle(JobEvent::Ended(NodeId(0), Outcome::Done("late".into())));
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Failed);
}

#[test]
fn command_wait_counts_towards_stable_time() {
    let mut world = two_nodes();
    world.run_until_first_start();
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    world.advance(8_000);
    assert!(world.confirmed_at(0).is_none(), "the command hasn't ended");
    world.handle(JobEvent::Ended(NodeId(0), Outcome::Done("up".into())));
    let ended = world.now;
    world.advance(HOUR);
    assert!(world.confirmed_at(0).unwrap() <= ended + 2_400, "only the next round was needed");
}

#[test]
fn action_after_wait_restarts_stable_time() {
    let mut world = two_nodes();
    world.run_until_first_start();
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    world.advance(8_000);
    world.handle(JobEvent::ActionStarting(NodeId(0)));
    world.handle(JobEvent::Ended(NodeId(0), Outcome::Done("up".into())));
    let ended = world.now;
    world.advance(HOUR);
    assert!(world.confirmed_at(0).unwrap() >= ended + 5_000);
}

#[test]
fn waiting_command_records_failing_gate() {
    let mut world = two_nodes();
    world.run_until_first_start();
    world.down.insert(NodeId(0));
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    world.advance(30_000);
    let gate = world.job().nodes()[&NodeId(0)].gate.clone();
    assert!(matches!(gate, Some(GateFailure::NotUp { .. })), "{gate:?}");
}

fn round(views: &[(u32, &[(u32, &str)])], own: &[(u32, &str)], serving: bool) -> Round {
    let statuses = |rows: &[(u32, &str)]| -> NodeStatuses {
        rows.iter().map(|(id, s)| (NodeId(*id), NodeStatus::from_letters(s).unwrap())).collect()
    };
    let answer = SubjectState {
        statuses: statuses(own),
        serving,
        generation: 7,
        shape: RingShape::default(),
        streams: Vec::new(),
    };
    Round {
        peer_generations: Default::default(),
        cost: Default::default(),
        measured: BTreeMap::new(),
        schema_error: None,
        started_at: 0,
        queried_at: 0,
        ended_at: 1,
        majority_answered_at: 1,
        views: views
            .iter()
            .map(|(id, rows)| RingView {
                observer: NodeId(*id),
                statuses: statuses(rows),
                shape: RingShape::default(),
            })
            .collect(),
        subjects: vec![SubjectReport { node: NodeId(0), state: Ok(answer), late: false }],
        generations: BTreeMap::new(),
        schema: Some(SchemaView {
            versions: [("v1".into(), [NodeId(0)].into())].into(),
            ..SchemaView::default()
        }),
    }
}

fn check_all_gates(round: &Round) -> Result<(), GateFailure> {
    check_all_gates_in_ring_of(3, round)
}

fn check_all_gates_in_ring_of(ring_size: usize, round: &Round) -> Result<(), GateFailure> {
    check_gates(
        round,
        NodeId(0),
        ring_size,
        &BTreeSet::new(),
        Gate::ALWAYS.into_iter().chain([Gate::NewProcess]),
        Some(6),
        &BTreeMap::new(),
    )
}

const ALL: &[(u32, &str)] = &[(0, "UN"), (1, "UN"), (2, "UN")];

#[test]
fn no_schema_version_is_no_agreement() {
    let empty =
        Round { schema: Some(SchemaView::default()), ..round(&[(1, ALL), (2, ALL)], ALL, true) };
    assert_eq!(check_all_gates(&empty), Err(GateFailure::NoSchema));
    assert!(!quorate_schedule::ClusterHealth::default().schema_is_agreed());
}

#[test]
fn one_dissenting_observer_is_enough() {
    assert_eq!(check_all_gates(&round(&[(1, ALL), (2, ALL)], ALL, true)), Ok(()));
    let dissent: &[(u32, &str)] = &[(0, "DN"), (1, "UN"), (2, "UN")];
    let status = Some(NodeStatus::DOWN_NORMAL);
    let expected = GateFailure::NotUp { observer: NodeId(2), status };
    assert_eq!(check_all_gates(&round(&[(1, ALL), (2, dissent)], ALL, true)), Err(expected));
    let unseen: &[(u32, &str)] = &[(1, "UN"), (2, "UN")];
    let expected = GateFailure::NotUp { observer: NodeId(1), status: None };
    assert_eq!(check_all_gates(&round(&[(1, unseen)], ALL, true)), Err(expected));
    let joining: &[(u32, &str)] = &[(0, "UJ"), (1, "UN"), (2, "UN")];
    assert!(check_all_gates(&round(&[(1, joining)], ALL, true)).is_err());
}

#[test]
fn node_must_see_only_peers_that_observers_see() {
    let half: &[(u32, &str)] = &[(0, "UN"), (1, "UN"), (2, "DN")];
    let blind =
        GateFailure::PeerNotSeen { other: NodeId(2), status: Some(NodeStatus::DOWN_NORMAL) };
    assert_eq!(check_all_gates(&round(&[(1, ALL)], half, true)), Err(blind));
    assert_eq!(check_all_gates(&round(&[(1, half)], half, true)), Ok(()));
    // What the job itself has out isn't asked for.
    let out = BTreeSet::from([NodeId(2)]);
    let gates = BTreeSet::new();
    assert_eq!(
        check_gates(
            &round(&[(1, ALL)], half, true),
            NodeId(0),
            3,
            &out,
            Gate::ALWAYS.into_iter().chain(gates),
            None,
            &BTreeMap::new()
        ),
        Ok(())
    );
}

#[test]
fn unqueried_or_silent_node_is_not_confirmed() {
    let mut round = round(&[(1, ALL)], ALL, true);
    round.subjects[0].state = Err("Connection refused".into());
    assert_eq!(check_all_gates(&round), Err(GateFailure::NoAnswer("Connection refused".into())));
    round.subjects.clear();
    assert_eq!(check_all_gates(&round), Err(GateFailure::NotQueried));
}

#[test]
fn a_failed_command_may_leave_the_old_process() {
    let gates = [Gate::NewProcess].into();
    let max_failures = FailureBudget::Nodes(9);
    let policy = Policy { gates, max_failures, ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    let outcome = Outcome::failed("stop", "not stopped");
    world.set_behaviour(
        0,
        NodeBehaviour { new_process: false, outcome, ..NodeBehaviour::default() },
    );
    world.run(HOUR);
    let run = &world.job().nodes()[&NodeId(0)];
    assert_eq!((run.phase, run.out), (NodePhase::Failed, false));
}

#[test]
fn own_view_alone_confirms_no_node() {
    for views in [&[][..], &[(0, ALL)]] {
        assert!(matches!(check_all_gates(&round(views, ALL, true)), Err(GateFailure::NoRound(_))));
    }
    // A cluster of one has no other.
    let one: &[(u32, &str)] = &[(0, "UN")];
    assert_eq!(check_all_gates_in_ring_of(1, &round(&[(0, one)], one, true)), Ok(()));
}

#[test]
fn node_that_lists_only_itself_needs_another_view() {
    let guarantee = Guarantee { max_out: MaxOut::Percent(100), ..Guarantee::default() };
    let policy =
        Policy { strategy: Strategy::All, unguarded: true, guarantee, ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.set_behaviour(0, NodeBehaviour { sees_after_ms: HOUR, ..NodeBehaviour::default() });
    world.set_behaviour(1, NodeBehaviour { duration_ms: HOUR, ..NodeBehaviour::default() });
    world.run(HOUR / 2);
    assert_eq!((world.starts.len(), world.confirmed_at(0)), (2, None));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn timed_out_run_cannot_confirm_node() {
    let policy = Policy { timeout_ms: Some(10_000), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.set_behaviour(0, NodeBehaviour { duration_ms: u64::MAX / 2, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 1 }));
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    world.advance(60_000);
    assert!(world.confirmed_at(0).is_none() && world.job().nodes()[&NodeId(0)].out);
}

#[test]
fn running_healthy_node_is_polled_with_pauses() {
    let mut world = two_nodes();
    world.run_until_first_start();
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    let before = world.rounds;
    world.advance(220_000);
    assert!(world.rounds - before <= 101, "{} rounds", world.rounds - before);
}

#[test]
fn late_answer_keeps_stable_time() {
    let mut world = two_nodes();
    world.begin(None);
    world.advance(4_000);
    assert!(world.job().nodes()[&NodeId(0)].healthy_at.is_some());
    let slow = Round {
        peer_generations: BTreeMap::new(),
        cost: Default::default(),
        schema_error: None,
        measured: BTreeMap::new(),
        started_at: world.now,
        queried_at: world.now,
        ended_at: world.now,
        majority_answered_at: world.now,
        views: vec![RingView {
            observer: NodeId(1),
            statuses: ALL[..2]
                .iter()
                .map(|(id, s)| (NodeId(*id), NodeStatus::from_letters(s).unwrap()))
                .collect(),
            shape: world.job().topology().shape.clone(),
        }],
        subjects: vec![SubjectReport {
            node: NodeId(0),
            state: Err("no answer in time".into()),
            late: true,
        }],
        generations: BTreeMap::new(),
        schema: None,
    };
    world.handle(JobEvent::RoundObserved(slow));
    assert!(world.job().nodes()[&NodeId(0)].healthy_at.is_some());
}
