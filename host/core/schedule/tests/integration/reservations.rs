//! When a job reserves the lease, and what other jobs may borrow it for.
use crate::world::{NodeBehaviour, World, racked_cluster};
use quorate_contract::STAYS_OUT;
use quorate_fixtures::{ClusterFixture, with_stages};
use quorate_ring::{Liveness, NodeId, Topology};
use quorate_schedule::{
    BorrowRefusal, FailureBudget, Instruction, JobEnd, JobEvent, LeaseNeed, LeaseState, Outcome,
    Policy, Reservation, StageChange, StopCause,
};
use serde_json::{Value, json};

/// Lets a minute pass, in which the job gets the lease only if it asks for it as `granted`.
pub(crate) fn grant_for_a_minute(world: &mut World, granted: &LeaseNeed) -> Option<JobEnd> {
    (0..60).find_map(|_| {
        if world.scheduler.lease_need() == *granted {
            let held = LeaseState::Held { queried_at: world.now, until: world.now + 600_000 };
            world.handle(JobEvent::Lease(held));
        }
        world.advance(1_000)
    })
}

/// Returns a job for nodes 0 and 1 that tolerates a failure. The first command takes 90 seconds.
fn leased_world(policy: Policy, first: NodeBehaviour) -> World {
    let cluster = racked_cluster("dc1 r1 3, dc1 r2 3, dc1 r3 3");
    let policy =
        Policy { max_failures: FailureBudget::Nodes(1), max_concurrency: Some(1), ..policy };
    let mut world = World::with_targets(cluster, [NodeId(0), NodeId(1)].into(), policy);
    world.set_behaviour(0, NodeBehaviour { duration_ms: 90_000, ..first });
    world.scheduler.require_lease();
    world
}

/// Returns a node whose command fails, and that then looks up but serves no clients.
fn failing(code: &str) -> NodeBehaviour {
    let outcome = Outcome::failed(code, "");
    NodeBehaviour { outcome, serves_after_ms: 86_400_000, ..NodeBehaviour::default() }
}

/// Nodes 0 and 1 are dead; 2 shares their rack.
fn reserved_ring(stages: Value, incomplete: &[u32]) -> (Reservation, Topology, Policy) {
    let cluster = ClusterFixture::new("dc1 r1 3, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    let mut topology = cluster.topology();
    topology.nodes[..2].iter_mut().for_each(|node| node.status.liveness = Liveness::Down);
    let mut policy = with_stages(Policy::default(), stages);
    for stage in &mut policy.stages {
        stage.change = StageChange::resolve(&stage.planned, |key| key.parse().map(NodeId)).unwrap();
    }
    let incomplete_nodes =
        incomplete.iter().map(|node| topology.node(NodeId(*node)).address.0).collect();
    (Reservation { incomplete_nodes }, topology, policy)
}

fn check(stages: Value, target: u32, incomplete: &[u32]) -> Result<(), BorrowRefusal> {
    let (reservation, topology, policy) = reserved_ring(stages, incomplete);
    reservation.check_borrower(&topology, &policy, &[NodeId(target)].into())
}

#[test]
fn only_dead_nodes_with_their_data_may_start() {
    for stages in [json!([]), json!([{"name": "roll"}])] {
        assert_eq!(check(stages.clone(), 0, &[3]), Ok(()));
        assert_eq!(check(stages.clone(), 2, &[]), Err(BorrowRefusal::OtherWork));
        assert_eq!(check(stages, 0, &[0]), Err(BorrowRefusal::IncompleteTarget(NodeId(0))));
    }
}

#[test]
fn other_work_on_dead_nodes_is_refused() {
    for stage in [
        json!({"name": "a", "risks-data": true}),
        json!({"name": "a", "impact": "none", "claims": true}),
        json!({"name": "a", "change": {"kind": "remove", "dead": "0"}}),
        json!({"name": "a", "change": {"kind": "replace"}}),
    ] {
        assert_eq!(check(json!([stage]), 0, &[]), Err(BorrowRefusal::OtherWork));
    }
}

#[test]
fn replacement_needs_complete_sources() {
    let replace =
        json!([{"name": "a", "risks-data": true, "change": {"kind": "replace", "dead": "0"}}]);
    assert_eq!(check(replace.clone(), 0, &[0, 1, 2]), Ok(()));
    assert_eq!(check(replace, 0, &[3]), Err(BorrowRefusal::IncompleteSource(NodeId(3))));
}

/// The second target comes back during the first one's command, so the job needs the whole lease.
#[test]
fn borrower_stops_if_it_needs_its_own_reservation() {
    for (first, stops) in
        [(failing(STAYS_OUT), true), (failing("exit"), true), (NodeBehaviour::default(), false)]
    {
        let mut world = leased_world(Policy::default(), first);
        world.down.extend([NodeId(0), NodeId(1)]);
        world.scheduler.borrow_lease();
        world.begin(None);
        grant_for_a_minute(&mut world, &LeaseNeed::Borrowed);
        world.down.clear();
        let end = (0..30).find_map(|_| grant_for_a_minute(&mut world, &LeaseNeed::Borrowed));
        assert_eq!(world.start_order(), [0]);
        let outcome = world.behaviour_of(NodeId(0)).outcome;
        assert_eq!(world.job().stopping(), stops.then_some(&StopCause::Stuck), "{outcome:?}");
        assert_eq!(end, stops.then_some(JobEnd::Failed { failed: 1, left: 1 }), "{outcome:?}");
    }
}

/// The world begins at 00:16:40. The pause shows the reservation while the window is still open.
#[test]
fn closed_window_keeps_reservation_only_for_missing_data() {
    for (code, lacks_data) in [(STAYS_OUT, true), ("exit", false)] {
        let mut policy = Policy::default();
        policy.windows.between = vec!["00:00-00:20 UTC".parse().unwrap()];
        let mut world = leased_world(policy, failing(code));
        world.begin(None);
        grant_for_a_minute(&mut world, &LeaseNeed::Exclusive);
        world.instruct(Instruction::Pause);
        grant_for_a_minute(&mut world, &LeaseNeed::Exclusive);
        let address = world.job().topology().node(NodeId(0)).address.0;
        let incomplete_nodes = lacks_data.then_some(address).into_iter().collect();
        let reserved = LeaseNeed::Reserved(Reservation { incomplete_nodes });
        assert_eq!(world.scheduler.lease_need(), reserved);

        world.advance(120_000);
        world.instruct(Instruction::Resume);
        assert_eq!(world.advance(60_000), None);
        assert_eq!(
            world.scheduler.lease_need(),
            if lacks_data { reserved } else { LeaseNeed::Released }
        );
    }
}

#[test]
fn stage_after_soak_waits_for_lease() {
    let stages = json!([{"name": "first"}, {"name": "second", "soak-ms": 600_000}]);
    let mut world = leased_world(with_stages(Policy::default(), stages), NodeBehaviour::default());
    world.begin(None);
    assert_eq!((0..5).find_map(|_| grant_for_a_minute(&mut world, &LeaseNeed::Exclusive)), None);
    assert_eq!(world.scheduler.lease_need(), LeaseNeed::Released);

    // Late answers keep coming during the soak, and must not count after it.
    assert_eq!((0..15).find_map(|_| grant_for_a_minute(&mut world, &LeaseNeed::Released)), None);
    assert_eq!((world.scheduler.lease_need(), world.starts.len()), (LeaseNeed::Exclusive, 2));
    let end = (0..5).find_map(|_| grant_for_a_minute(&mut world, &LeaseNeed::Exclusive));
    assert_eq!((end, world.starts.len()), (Some(JobEnd::Completed), 4));
}

/// The journal's topology may be old, and a job notices only the return of a node that it names.
#[test]
fn incomplete_source_must_be_named_as_dead() {
    let replace = |also_dead: &[&str]| json!([{"name": "a", "change": {"kind": "replace", "dead": "3", "also-dead": also_dead}}]);
    assert_eq!(check(replace(&["1"]), 3, &[1]), Ok(()));
    assert_eq!(check(replace(&[]), 3, &[1]), Err(BorrowRefusal::IncompleteSource(NodeId(1))));
}

#[test]
fn continued_replacement_trusts_no_old_placement() {
    let check = |incomplete: &[u32]| {
        let change = json!({"kind": "replace", "dead": "0", "also-dead": ["1"]});
        let (reservation, topology, policy) =
            reserved_ring(json!([{"name": "a", "change": change}]), incomplete);
        reservation.check_continued_borrower(&topology, &policy, &[NodeId(0)].into())
    };
    assert_eq!(check(&[0, 1]), Ok(()));
    assert_eq!(check(&[2]), Err(BorrowRefusal::PossibleSource([10, 0, 0, 2].into())));
}
