//! Tests of claims on replicas: no overlap, no starvation, and the operator's instructions win.

use crate::world::{World, meshed_cluster};
use quorate_fixtures::{TestRng, with_stages};
use quorate_ring::NodeId;
use quorate_schedule::{Instruction, JobEnd, JobEvent, LeaseState, MissingLease, Policy};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Twelve runs that have begun.
fn running() -> World {
    let stages = json!([{"name": "repair", "impact": "none", "strategy": "all", "claims": true}]);
    let mut world = World::new(meshed_cluster("dc1 r1 12"), with_stages(Policy::default(), stages));
    world.run_until_first_start();
    world
}

fn claim(world: &mut World, run: u32, replicas: &[u32]) {
    world.handle(JobEvent::ClaimRequested(
        NodeId(run),
        replicas.iter().copied().map(NodeId).collect(),
    ));
}

fn granted(world: &mut World) -> Vec<u32> {
    world.continued.drain(..).map(|(_, run)| run.0).collect()
}

#[test]
fn random_claims_never_overlap_or_starve() {
    let (mut world, mut random) = (running(), TestRng(7));
    let (mut wanted, mut holding) = (BTreeMap::new(), BTreeSet::new());
    let (mut turns, mut max) = ([0; 12], 0);
    for _ in 0..5_000 {
        let run = random.below(12) as u32;
        if holding.remove(&run) {
            wanted.remove(&run);
            world.handle(JobEvent::ClaimReleased(NodeId(run), 0));
        }
        wanted.entry(run).or_insert_with(|| {
            let three = [run, random.below(12) as u32, random.below(12) as u32];
            let replicas: Vec<u32> = if run == 0 { (0..12).collect() } else { three.into() };
            claim(&mut world, run, &replicas);
            BTreeSet::from_iter(replicas)
        });
        for run in granted(&mut world) {
            assert!(holding.iter().all(|other| wanted[other].is_disjoint(&wanted[&run])));
            holding.insert(run);
            turns[run as usize] += 1;
        }
        max = max.max(holding.len());
    }
    assert!(turns.iter().all(|turns| *turns > 20) && max >= 4, "{turns:?}, {max}");
}

#[test]
fn ring_of_six_repairs_two_segments_at_once() {
    let mut world = running();
    for run in [0, 4, 1, 3, 2, 5] {
        claim(&mut world, run, &[run, (run + 1) % 6, (run + 2) % 6]);
    }
    for pair in [[0, 3], [4, 1], [2, 5]] {
        assert_eq!(granted(&mut world), pair);
        for run in pair {
            world.handle(JobEvent::ClaimReleased(NodeId(run), 0));
        }
    }
}

#[test]
fn replicas_rest_between_claims() {
    let mut world = running();
    world.scheduler.restore_claim(NodeId(0), &[NodeId(0), NodeId(1)].into());
    claim(&mut world, 1, &[1, 2]);
    world.handle(JobEvent::ClaimReleased(NodeId(0), 9_000));
    let released = world.now;
    world.advance(60_000);
    assert_eq!(world.continued, [(released + 9_000, NodeId(1))]);
}

#[test]
fn run_behind_a_hung_holder_reserves_no_replicas() {
    let mut world = running();
    claim(&mut world, 0, &[0, 1]);
    assert_eq!(granted(&mut world), [0]);
    let held_since = world.now;
    claim(&mut world, 1, &[1, 2]);
    claim(&mut world, 2, &[2, 3]);
    assert_eq!(granted(&mut world), [2]);
    world.handle(JobEvent::ClaimReleased(NodeId(2), 0));
    claim(&mut world, 2, &[2, 3]);
    world.advance(3_600_000);
    assert_eq!(world.continued, [(held_since + 600_000, NodeId(2))]);
}

#[test]
fn no_claim_while_paused_or_without_lease() {
    let mut world = running();
    world.instruct(Instruction::Pause);
    claim(&mut world, 0, &[0]);
    assert!(granted(&mut world).is_empty());
    assert_eq!(world.job().clone().explain(world.now)[&NodeId(0)].kind(), "paused");
    world.instruct(Instruction::Resume);
    assert_eq!(granted(&mut world), [0]);
    world.handle(JobEvent::Lease(LeaseState::Missing(MissingLease::Requesting)));
    claim(&mut world, 0, &[0]);
    claim(&mut world, 1, &[1]);
    assert!(granted(&mut world).is_empty());
}

#[test]
fn stopped_job_ends_once_all_runs_await_claims() {
    let mut world = running();
    (0..12).for_each(|run| claim(&mut world, run, &[0]));
    world.instruct(Instruction::Stop);
    world.handle(JobEvent::ClaimReleased(NodeId(0), 0));
    assert_eq!(world.end, None);
    claim(&mut world, 0, &[0]);
    assert_eq!((granted(&mut world), world.end), (vec![0], Some(JobEnd::Stopped { left: 12 })));
}

#[test]
fn limited_takeover_grants_no_claim() {
    let mut world = running();
    let (stop_after, same_run) = (Some(0), true);
    world.handle(JobEvent::RunnerStarted { stop_after, same_run, retry: [].into() });
    (0..12).for_each(|run| claim(&mut world, run, &[run]));
    assert_eq!((granted(&mut world), world.end), (vec![], Some(JobEnd::Stopped { left: 12 })));
}

#[test]
fn stop_before_the_run_starts_no_node() {
    let stages = json!([{"name": "all", "impact": "none", "strategy": "all"}]);
    let mut world = World::new(meshed_cluster("dc1 r1 12"), with_stages(Policy::default(), stages));
    world.scheduler.stop_at_start();
    world.begin(None);
    assert_eq!(world.advance(60_000), Some(JobEnd::Stopped { left: 12 }));
    assert!(world.starts.is_empty());
}
