//! Claims on replicas: never two runs on one, nobody waits for ever, and people have the last word.

use crate::world::{World, meshed};
use quorate_fixtures::{Chance, staged};
use quorate_ring::NodeId;
use quorate_schedule::{End, Event, Instruction, NoLease, Policy, Standing};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Twelve runs that have begun.
fn running() -> World {
    let stages = json!([{"name": "repair", "impact": "none", "strategy": "all", "claims": true}]);
    let mut world = World::new(meshed("dc1 r1 12"), staged(Policy::default(), stages));
    world.play_the_first_command();
    world
}

fn claim(world: &mut World, run: u32, replicas: &[u32]) {
    world.tell(Event::Claims(NodeId(run), replicas.iter().copied().map(NodeId).collect()));
}

fn granted(world: &mut World) -> Vec<u32> {
    world.gone_on.drain(..).map(|(_, run)| run.0).collect()
}

#[test]
fn random_claims_never_overlap_and_one_of_all_nodes_gets_its_turns() {
    let (mut world, mut chance) = (running(), Chance(7));
    let (mut wanted, mut holding) = (BTreeMap::new(), BTreeSet::new());
    let (mut turns, mut most) = ([0; 12], 0);
    for _ in 0..5_000 {
        let run = chance.below(12) as u32;
        if holding.remove(&run) {
            wanted.remove(&run);
            world.tell(Event::Releases(NodeId(run), 0));
        }
        wanted.entry(run).or_insert_with(|| {
            let three = [run, chance.below(12) as u32, chance.below(12) as u32];
            let replicas: Vec<u32> = if run == 0 { (0..12).collect() } else { three.into() };
            claim(&mut world, run, &replicas);
            BTreeSet::from_iter(replicas)
        });
        for run in granted(&mut world) {
            assert!(holding.iter().all(|other| wanted[other].is_disjoint(&wanted[&run])));
            holding.insert(run);
            turns[run as usize] += 1;
        }
        most = most.max(holding.len());
    }
    assert!(turns.iter().all(|turns| *turns > 20) && most >= 4, "{turns:?}, {most}");
}

#[test]
fn replicas_rest_before_the_next_run_gets_them() {
    let mut world = running();
    world.job.restore_claim(NodeId(0), &[NodeId(0), NodeId(1)].into());
    claim(&mut world, 1, &[1, 2]);
    world.tell(Event::Releases(NodeId(0), 9_000));
    let released = world.now;
    world.go_on(60_000);
    assert_eq!(world.gone_on, [(released + 9_000, NodeId(1))]);
}

#[test]
fn run_behind_a_hung_holder_reserves_no_replicas() {
    let mut world = running();
    claim(&mut world, 0, &[0, 1]);
    assert_eq!(granted(&mut world), [0]);
    let held_since = world.now;
    claim(&mut world, 1, &[1, 2]);
    claim(&mut world, 2, &[2, 3]);
    world.go_on(3_600_000);
    assert_eq!(world.gone_on, [(held_since + 600_000, NodeId(2))]);
}

#[test]
fn no_claim_is_granted_during_a_pause_or_without_the_lease() {
    let mut world = running();
    world.instruct(Instruction::Pause);
    claim(&mut world, 0, &[0]);
    assert!(granted(&mut world).is_empty());
    assert_eq!(world.job.explain(world.now)[&NodeId(0)].kind(), "paused");
    world.instruct(Instruction::Resume);
    assert_eq!(granted(&mut world), [0]);
    world.tell(Event::Lease(Standing::Missing(NoLease::Asking)));
    claim(&mut world, 0, &[0]);
    claim(&mut world, 1, &[1]);
    assert!(granted(&mut world).is_empty());
}

#[test]
fn a_job_that_is_stopped_ends_when_every_run_waits_for_a_claim() {
    let mut world = running();
    (0..12).for_each(|run| claim(&mut world, run, &[0]));
    world.instruct(Instruction::Stop);
    world.tell(Event::Releases(NodeId(0), 0));
    assert_eq!(world.end, None);
    claim(&mut world, 0, &[0]);
    assert_eq!((granted(&mut world), world.end), (vec![0], Some(End::Stopped { left: 12 })));
}
