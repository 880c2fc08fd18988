//! Jobs that change the ring. The tests play the commands, and what Cassandra does after them.
use super::plans::{key, keys, resolved_policy, topology_with};
use crate::world::{NodeBehaviour, World};
use quorate_fixtures::{ClusterFixture, replication};
use quorate_ring::{NodeId, NodeMode, NodeStatus, Topology};
use quorate_schedule::{
    ChangeViolation, FailureBudget, GateFailure, HoldReason, Instruction, Job, JobEnd, JobEvent,
    Outcome, Policy, Scheduler, StopCause, Strategy,
};
use serde_json::{Value, json};

pub(super) const MINUTE: u64 = 60_000;

/// Returns the members 0 to 4, and the spare hosts 5 and 6.
pub(super) fn ring() -> ClusterFixture {
    let cluster = ClusterFixture::new("dc1 r1 7").keyspace("shop", "dc1=3");
    ClusterFixture { left: [5, 6].into(), ..cluster }
}

pub(super) fn change(kind: &str, nodes: &[usize], dead: Option<usize>) -> Value {
    let change = json!({"kind": kind, "dead": dead.map(key)});
    json!({"name": kind, "impact": "load", "select": {"keys": keys(nodes)}, "change": change})
}

/// Returns a job with one stage, and with every limit lifted that an operator can lift.
pub(super) fn world(cluster: ClusterFixture, stage: Value) -> World {
    let base = Policy {
        strategy: Strategy::All,
        unguarded: true,
        max_failures: FailureBudget::Nodes(99),
        ..Policy::default()
    };
    let topology = topology_with(&cluster, &[5, 6]);
    staged_world(cluster, topology, base, json!([stage]))
}

/// Returns a job that starts from `topology`. Its runs end only when the test says so.
pub(super) fn staged_world(
    cluster: ClusterFixture,
    topology: Topology,
    base: Policy,
    stages: Value,
) -> World {
    let policy = resolved_policy(base, &topology, stages);
    let targets = (0..topology.nodes.len() as u32).map(NodeId).collect();
    let mut world = World::new(cluster.clone(), Policy::default());
    world.scheduler = Scheduler::new(Job::new(topology, &targets, policy).unwrap());
    for (n, node) in (0..).zip(&cluster.nodes) {
        world.set_behaviour(n, NodeBehaviour { duration_ms: 999 * MINUTE, ..Default::default() });
        world.forced_statuses.insert(NodeId(n), node.status);
        world.down.extend((node.status == NodeStatus::DOWN_NORMAL).then_some(NodeId(n)));
    }
    world
}

/// Returns a job whose first run, and no other, has started.
pub(super) fn started(cluster: ClusterFixture, stage: Value) -> World {
    let mut world = world(cluster, stage);
    assert_eq!((world.run(MINUTE), world.starts.len()), (None, 1));
    world
}

/// Makes all observers list the node with this status.
pub(super) fn show(world: &mut World, node: u32, letters: &str) {
    world.cluster.left.remove(&(node as usize));
    world.forced_statuses.insert(NodeId(node), NodeStatus::from_letters(letters).unwrap());
}

pub(super) fn succeed(world: &mut World, node: u32) {
    world.handle(JobEvent::Ended(NodeId(node), Outcome::Done(String::new())));
}

fn fail(world: &mut World, node: u32) {
    let outcome = Outcome::failed("exit", "a stream failed");
    world.handle(JobEvent::Ended(NodeId(node), outcome));
}

fn assert_held(world: &World, node: u32, violation: ChangeViolation) {
    assert_eq!(
        world.scheduler.holds().get(&NodeId(node)),
        Some(&HoldReason::RingChange(violation))
    );
}

pub(super) fn assert_refused(world: &World, text: &str) {
    let cause = world.job().end().and(world.job().stopping());
    assert!(matches!(cause, Some(StopCause::ChangeRefused(it)) if it.contains(text)), "{cause:?}");
}

#[test]
fn max_failures_allows_no_second_change() {
    for (kind, nodes) in [("leave", [3, 1]), ("join", [6, 5])] {
        let mut world = started(ring(), change(kind, &nodes, None));
        fail(&mut world, nodes[0] as u32);
        assert_eq!(world.advance(MINUTE), Some(JobEnd::Failed { failed: 1, left: 1 }));
        world.run(MINUTE);
        assert_refused(&world, "did not finish");
        assert_eq!(world.retry(MINUTE), None);
        assert_eq!(world.start_order(), [nodes[0] as u32; 2]);
    }
}

#[test]
fn skipped_change_holds_next_until_it_ends() {
    for (kind, [first, second], status) in [("leave", [3, 1], "UL"), ("join", [6, 5], "UJ")] {
        let mut world = started(ring(), change(kind, &[first as usize, second as usize], None));
        world.instruct(Instruction::Skip(NodeId(first)));
        assert_refused(&world, "did not finish");
        show(&mut world, first, status);
        world.now += 1;
        assert_eq!(world.run(5 * MINUTE), None);
        assert_held(&world, second, ChangeViolation::After(NodeId(first)));
        // The node does not serve, so only the observers can show that it has gone.
        assert!(world.scheduler.clone().begin_round(world.now).needs_views, "{kind}");
        world.cluster.left.insert(first as usize);
        world.advance(MINUTE);
        assert_eq!(world.start_order(), [first, second]);
    }
}

#[test]
fn skipped_join_gets_time_to_appear() {
    let mut world = started(ring(), change("join", &[5, 6], None));
    world.instruct(Instruction::Skip(NodeId(5)));
    world.now += 1;
    assert_eq!((world.run(MINUTE), world.start_order()), (None, vec![5]));
    world.advance(5 * MINUTE);
    assert_eq!(world.start_order(), [5, 6]);
}

#[test]
fn foreign_node_at_new_address_stops_job() {
    for status in ["UJ", "UN"] {
        let mut world = world(ring(), change("join", &[5], None));
        show(&mut world, 5, status);
        world.run(MINUTE);
        assert_refused(&world, "10.0.0.5 that this job did not start");
        assert_eq!(world.starts, []);
    }
}

#[test]
fn replacement_is_confirmed_only_with_old_tokens() {
    for has_old_tokens in [true, false] {
        let mut world = started(ring().status(2, "DN"), change("replace", &[5], Some(2)));
        if has_old_tokens {
            world.cluster.tokens.swap(2, 5);
        }
        world.cluster.left.insert(2);
        show(&mut world, 5, "UN");
        succeed(&mut world, 5);
        assert_eq!(world.advance(MINUTE).unwrap() == JobEnd::Completed, has_old_tokens);
        let gate = (!has_old_tokens).then_some(GateFailure::OtherTokens { dead: NodeId(2) });
        assert_eq!(world.job().nodes()[&NodeId(5)].gate, gate);
    }
}

#[test]
fn replaced_node_is_never_an_observer() {
    let mut world = started(ring().status(2, "DN"), change("replace", &[5], Some(2)));
    let request = world.scheduler.begin_round(world.now);
    let mut round = world.observe(world.now, &request);
    for view in &mut round.views {
        view.statuses = view.statuses.iter().filter(|(node, _)| *node != NodeId(2)).collect();
    }
    world.handle(JobEvent::RoundObserved(round));
    assert!(world.job().down().is_empty());
    assert!(!world.scheduler.begin_round(world.now).observers.contains(&NodeId(2)));
}

#[test]
fn replacement_of_removed_node_stops_job() {
    let mut world = world(ring().status(2, "DN"), change("replace", &[5], Some(2)));
    world.cluster.left.insert(2);
    world.run(MINUTE);
    assert_refused(&world, "10.0.0.2 has left the ring");
}

#[test]
fn leave_is_done_when_no_observer_lists_node() {
    let mut world = started(ring(), change("leave", &[4], None));
    succeed(&mut world, 4);
    assert_eq!(world.advance(MINUTE), None);
    world.other_ring = Some(ring().status(4, "UL"));
    world.cluster.left.insert(4);
    world.handle(JobEvent::TopologyRead(world.topology().into()));
    assert_eq!(world.advance(MINUTE), None);
    assert!(matches!(world.job().nodes()[&NodeId(4)].gate, Some(GateFailure::StillInRing { .. })));
    world.other_ring = None;
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Completed));
}

#[test]
fn only_live_node_coordinates_and_confirms_removal() {
    let cluster = ClusterFixture::new("dc1 r1 2").system_keyspaces().status(1, "DN");
    let mut world = started(cluster, change("remove", &[0], Some(1)));
    show(&mut world, 1, "DL");
    fail(&mut world, 0);
    assert_eq!((world.retry(MINUTE), world.start_order()), (None, vec![0, 0]));
    succeed(&mut world, 0);
    assert_eq!(world.advance(MINUTE), None);
    world.cluster.left.insert(1);
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Completed));
}

#[test]
fn differing_views_hold_change() {
    let mut world = world(ring(), change("leave", &[4], None));
    world.other_ring = Some(ring().joining("dc1", "r1", 1));
    assert_eq!(world.run(MINUTE), None);
    assert!(matches!(world.scheduler.holds()[&NodeId(4)], HoldReason::ViewsDiffer { .. }));
    world.other_ring = None;
    world.advance(MINUTE);
    assert_eq!(world.start_order(), [4]);
}

#[test]
fn dead_node_must_be_down_for_every_observer() {
    let mut world = world(ring(), change("remove", &[0], Some(2)));
    world.down_for_one_observer.insert(NodeId(2));
    assert_eq!(world.run(MINUTE), None);
    assert_held(&world, 0, ChangeViolation::NotDown(NodeId(2)));
    world.down_for_one_observer.clear();
    world.advance(MINUTE);
    assert_refused(&world, "10.0.0.2 is up");
}

#[test]
fn unguarded_start_and_readmission_wait_for_other_change() {
    let restart = json!({"name": "down", "select": {"keys": [key(4)]}, "needs-stable-ring": true});
    for stage in [change("leave", &[4], None), cleanup_on(&[4]), restart] {
        let mut world = world(ring(), stage);
        for readmissions in [0, 1] {
            show(&mut world, 1, "UL");
            world.begin(None);
            world.handle(JobEvent::ReadmitRequested(NodeId(4)));
            assert_eq!(world.advance(MINUTE), None);
            assert_held(&world, 4, ChangeViolation::OtherChange(NodeId(1), NodeMode::Leaving));
            show(&mut world, 1, "UN");
            world.advance(MINUTE);
            assert_eq!((world.starts.len(), world.continued.len()), (1, readmissions));
        }
    }
}

#[test]
fn refused_readmission_ends_run_and_job() {
    let mut world = started(ring(), change("leave", &[4], None));
    world.cluster.keyspaces[0].replication = replication("dc1=5");
    world.cluster.schema_version = "v2".into();
    world.handle(JobEvent::ReadmitRequested(NodeId(4)));
    world.handle(JobEvent::SafeToInterrupt(NodeId(4)));
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_refused(&world, "keyspace shop has replication factor 5");
    assert_eq!(world.continued, []);
}

#[test]
fn patch_releases_do_not_stop_a_change() {
    let mut world = world(ring(), change("leave", &[4], None));
    world.cluster.nodes[0].version = Some("5.0.3".into());
    assert_eq!((world.run(MINUTE), world.start_order()), (None, vec![4]));
}

#[test]
fn continued_job_reads_releases_again() {
    let mut world = world(ring(), change("leave", &[4], None));
    world.cluster.nodes[0].version = Some("4.1.9".into());
    let mut job = world.job().clone();
    world.run(MINUTE);
    assert_refused(&world, "finish the upgrade first");
    world.record.iter().for_each(|(at, transition)| job.apply(transition, *at).unwrap());
    world.cluster = ring();
    world.scheduler = Scheduler::new(job);
    assert_eq!((world.run(MINUTE), world.start_order()), (None, vec![4]));
}

#[test]
fn other_tokens_fail_run_that_waits_for_health() {
    let mut world = started(ring().status(2, "DN"), change("replace", &[5], Some(2)));
    show(&mut world, 5, "UN");
    world.handle(JobEvent::WaitHealthy(NodeId(5)));
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(format!("{:?}", world.job().nodes()).contains("without the tokens of 10.0.0.2"));
}

#[test]
fn skip_never_completes_job_with_dead_node_left() {
    for (kind, node) in [("replace", 5), ("replace", 2), ("remove", 0), ("assassinate", 0)] {
        // The stage begins after 500 ms, and its node waits for the second dead one.
        for skipped_after_ms in [0, MINUTE] {
            let cluster = ring().status(2, "DN").status(3, "DN");
            let mut world = world(cluster, change(kind, &[node], Some(2)));
            world.run(skipped_after_ms);
            world.instruct(Instruction::Skip(NodeId(node as u32)));
            assert_eq!(world.advance(MINUTE), Some(JobEnd::Stopped { left: 0 }));
            assert_refused(&world, "replace or remove 10.0.0.2 was skipped");
        }
    }
}

#[test]
fn cleanup_ends_if_its_last_node_leaves() {
    let stage = json!({"name": "cleanup", "select": {"keys": [key(4)]}, "needs-stable-ring": true});
    let mut world = world(ring().status(4, "UL"), stage);
    assert_eq!(world.run(MINUTE), None);
    world.cluster.left.insert(4);
    assert_eq!((world.advance(MINUTE), world.starts.len()), (Some(JobEnd::Completed), 0));
}

#[test]
fn join_in_progress_is_listed_as_unchecked() {
    assert_eq!(started(ring(), change("join", &[5], None)).job().joins(), [(NodeId(5), false)]);
    assert_eq!(started(ring(), change("leave", &[4], None)).job().joins(), []);
}

#[test]
fn long_join_is_polled_every_30_seconds() {
    let mut world = started(ring(), change("join", &[5], None));
    world.now += 60 * MINUTE;
    world.scheduler.handle(JobEvent::WaitHealthy(NodeId(5)), world.now);
    world.scheduler.handle(JobEvent::RoundFailed("no answer".into()), world.now);
    assert_eq!(world.scheduler.next_round_at(world.now), Some(world.now + 30_000));
}

#[test]
fn departure_reads_topology_before_its_round() {
    let mut world = started(ring(), change("leave", &[4], None));
    world.cluster.left.insert(4);
    world.scheduler.handle(JobEvent::Ended(NodeId(4), Outcome::Done(String::new())), world.now);
    assert_eq!(world.scheduler.next_round_at(world.now), None);
    world.scheduler.handle(JobEvent::TopologyRead(world.topology().into()), world.now);
    assert!(world.scheduler.next_round_at(world.now).is_some());
}

fn cleanup_on(nodes: &[usize]) -> Value {
    json!({
        "name": "cleanup",
        "impact": "load",
        "select": {"keys": keys(nodes)},
        "keeps-serving": true,
        "needs-stable-ring": true,
    })
}

#[test]
fn cleanup_on_down_node_waits_for_cluster_lock() {
    let mut world = started(ring(), cleanup_on(&[4]));
    show(&mut world, 4, "DN");
    world.down.insert(NodeId(4));
    world.scheduler.require_lease();
    world.handle(JobEvent::ReadmitRequested(NodeId(4)));
    assert_eq!((world.advance(MINUTE), world.continued.len()), (None, 0));
}

#[test]
fn cleanup_on_all_nodes_at_once_sees_other_change() {
    let mut world = world(ring(), cleanup_on(&[0, 1, 2, 3, 4]));
    assert_eq!((world.run(MINUTE), world.starts.len()), (None, 5));
    show(&mut world, 1, "UL");
    world.now += MINUTE;
    world.handle(JobEvent::ReadmitRequested(NodeId(4)));
    assert_eq!((world.advance(MINUTE), world.continued.len()), (None, 0));
    assert_held(&world, 4, ChangeViolation::OtherChange(NodeId(1), NodeMode::Leaving));
    show(&mut world, 1, "UN");
    assert_eq!((world.advance(MINUTE), world.continued.len()), (None, 1));
}
