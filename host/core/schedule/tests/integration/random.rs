//! Runs whole jobs on random clusters with random faults, in virtual time. According to the oracle,
//! no start and no later take-down may break the guarantee. A job without faults must run every
//! node and hold no run.

use crate::{
    topology_changes::topology_changes,
    world::{NodeBehaviour, World},
};
use quorate_fixtures::{
    ClusterFixture, TestRng, env_number, oracle_members, oracle_replication, test_seeds,
};
use quorate_oracle::{HeldRange, Member, place_replicas, unmet_demands};
use quorate_ring::{Liveness, NodeId, NodeMode};
use quorate_schedule::{
    Consistency, FailureBudget, Gate, Guarantee, JobEnd, MaxOut, NodeGroup, NodePhase, Outcome,
    Policy, StopCause, Strategy,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
};

/// Returns the seeds to try: `QUORATE_CASES` of them, or few enough for an unoptimised build.
/// `QUORATE_SEED` selects one, and prints the job's records.
fn seeds() -> std::ops::Range<u64> {
    test_seeds(env_number("QUORATE_CASES").unwrap_or(200))
}

/// Runs `case` for each seed. It continues after a failure, so that one long run finds several.
fn for_each_seed(mut case: impl FnMut(u64)) {
    let fails = |seed: &u64| catch_unwind(AssertUnwindSafe(|| case(*seed))).is_err();
    let failed: Vec<u64> = seeds().filter(fails).take(20).collect();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}

/// Returns the command that repeats a failing case.
fn repro_command(seed: u64) -> String {
    format!("QUORATE_SEED={seed} cargo test -p quorate-schedule random:: -- --nocapture")
}

/// Prints the job's records if `QUORATE_SEED` is set.
fn print_records(world: &World) {
    if std::env::var_os("QUORATE_SEED").is_some() {
        for (at, transition) in &world.record {
            let text = format!("{transition:?}");
            println!("{at} {}", text.chars().take(300).collect::<String>());
        }
    }
}

const HOUR: u64 = 3_600_000;

fn cluster(rng: &mut TestRng) -> ClusterFixture {
    let centers = 1 + rng.below(3);
    let mut racks = Vec::new();
    for dc in 1..=centers {
        for rack in 1..=1 + rng.below(4) {
            racks.push(format!("dc{dc} r{rack} {}", 1 + rng.below(3)));
        }
    }
    let mut cluster = ClusterFixture::new(&racks.join(", "));
    let tokens = 1 + rng.below(4) as usize;
    cluster.assign_random_tokens(tokens, rng);
    for name in ["shop", "system_of_record"] {
        let replication = replication(rng, centers);
        cluster = cluster.keyspace(name, &replication);
    }
    cluster.system_keyspaces()
}

fn replication(rng: &mut TestRng, centers: u64) -> String {
    if rng.one_in(6) {
        return format!("simple {}", 1 + rng.below(5));
    }
    let mut factors = Vec::new();
    for dc in 1..=centers {
        if !rng.one_in(5) {
            let all = 1 + rng.below(7);
            let transient = u64::from(all > 2 && rng.one_in(8));
            factors.push(format!("dc{dc}={all}/{transient}"));
        }
    }
    if rng.one_in(8) {
        factors.push("removed=3".into());
    }
    factors.join(" ")
}

fn policy(rng: &mut TestRng, with_faults: bool) -> Policy {
    use Strategy::{All, Component, One, Quorum, Topology};
    let strategy = [One, Topology, Quorum, All, Component][rng.below(5) as usize];
    let level =
        [Consistency::LocalQuorum, Consistency::Quorum, Consistency::LocalOne, Consistency::One];
    let guarantee = Guarantee {
        level: if rng.one_in(2) { Consistency::LocalQuorum } else { level[rng.below(4) as usize] },
        max_out: match rng.below(3) {
            0 => MaxOut::Default,
            1 => MaxOut::Nodes(1 + rng.below(4) as u32),
            _ => MaxOut::Percent(100),
        },
        ..Guarantee::default()
    };
    Policy {
        strategy,
        guarantee,
        strategy_is_dynamic: rng.one_in(3),
        dc_parallel: rng.one_in(2),
        max_concurrency: rng.one_in(3).then(|| 1 + rng.below(3) as u32),
        max_failures: FailureBudget::Percent(100),
        node_done_pause_ms: if rng.one_in(4) { rng.below(20_000) } else { 0 },
        ignore_down_nodes: with_faults && rng.one_in(4),
        timeout_ms: (with_faults && rng.one_in(2)).then_some(120_000),
        ..Policy::default()
    }
}

fn world(rng: &mut TestRng, with_faults: bool) -> World {
    let cluster = cluster(rng);
    let count = cluster.nodes.len() as u64;
    let mut policy = policy(rng, with_faults);
    // With a gauge gate, the liveness monitor confirms no node.
    let wanted = |gate: &Gate| rng.one_in(if gate.limit().is_some() { 16 } else { 2 });
    policy.gates = Gate::OPTIONAL.into_iter().filter(wanted).collect();
    let mut world = World::new(cluster, policy);
    world.monitor = rng.one_in(2).then(Default::default);
    world.round_duration_ms = 50 + rng.below(3_000);
    // Whatever a component proposes: all nodes in groups at random, one named twice, one that isn't
    // there.
    let mut groups: Vec<NodeGroup> = vec![NodeGroup::default(); 1 + rng.below(3) as usize];
    for node in 0..count as u32 {
        let group = rng.below(groups.len() as u64) as usize;
        groups[group].nodes.push(NodeId(node));
    }
    groups[0].nodes.extend([NodeId(0), NodeId(9_999)]);
    groups[0].max_out = rng.one_in(3).then_some(2);
    world.groups = Ok(groups);
    for node in 0..count as u32 {
        let failed = Outcome::failed("exit", "exit status 1");
        let outcome = if with_faults && rng.one_in(6) { failed } else { Outcome::Done("".into()) };
        let never = with_faults && rng.one_in(10);
        world.set_behaviour(
            node,
            NodeBehaviour {
                prepare_ms: rng.below(2) * rng.below(60_000),
                duration_ms: rng.below(20_000),
                outcome,
                up_after_ms: if never { u64::MAX } else { rng.below(30_000) },
                sees_after_ms: rng.below(30_000),
                serves_after_ms: rng.below(30_000),
                new_process: true,
            },
        );
        if with_faults && rng.one_in(12) {
            world.down.insert(NodeId(node));
        }
        if rng.one_in(5) {
            world.slow.insert(NodeId(node));
        }
    }
    world
}

/// The oracle's view of the cluster as it was last shown to the job.
struct Judge {
    members: Vec<Member>,
    keyspaces: Vec<(quorate_oracle::Replication, Vec<HeldRange>)>,
    level: quorate_oracle::ConsistencyLevel,
    caps: BTreeMap<String, usize>,
}

impl Judge {
    fn new(cluster: &ClusterFixture, guarantee: &Guarantee) -> Self {
        let members = oracle_members(cluster);
        let guarded = |name: &str| ["shop", "system_of_record", "late"].contains(&name);
        let keyspaces = cluster
            .keyspaces
            .iter()
            .filter(|keyspace| guarded(keyspace.name.as_str()))
            .filter_map(|keyspace| {
                let replication = oracle_replication(&keyspace.replication)?;
                let ranges = place_replicas(&members, &replication);
                Some((replication, ranges))
            })
            .collect();
        let level = match guarantee.level {
            Consistency::One => quorate_oracle::ConsistencyLevel::One,
            Consistency::LocalOne => quorate_oracle::ConsistencyLevel::LocalOne,
            Consistency::LocalQuorum => quorate_oracle::ConsistencyLevel::LocalQuorum,
            Consistency::Quorum => quorate_oracle::ConsistencyLevel::Quorum,
        };
        let mut racks: BTreeMap<String, BTreeMap<&str, usize>> = BTreeMap::new();
        for member in &members {
            *racks.entry(member.dc.clone()).or_default().entry(&member.rack).or_default() += 1;
        }
        let cap = |racks: &BTreeMap<&str, usize>| {
            let nodes: usize = racks.values().sum();
            match guarantee.max_out {
                MaxOut::Default => (*racks.values().max().unwrap()).max((nodes * 4).div_ceil(10)),
                MaxOut::Nodes(n) => n as usize,
                MaxOut::Percent(_) => nodes,
            }
        };
        let caps = racks.iter().map(|(dc, racks)| (dc.clone(), cap(racks))).collect();
        Self { members, keyspaces, level, caps }
    }

    /// Returns what these starts violate. `before` was out already, and `down` is the part of it
    /// that really did not serve.
    fn start_violation(
        &self,
        starts: &BTreeSet<usize>,
        before: &BTreeSet<usize>,
        down: &BTreeSet<usize>,
    ) -> Option<String> {
        let new: BTreeSet<usize> = starts.difference(down).copied().collect();
        let then: BTreeSet<usize> = before.union(&new).copied().collect();
        for (replication, ranges) in &self.keyspaces {
            for range in unmet_demands(&self.members, ranges, replication, self.level, &then) {
                if range.members.is_disjoint(&new) {
                    continue;
                }
                let tolerates_none =
                    range.members == range.natural && range.natural.len() <= range.required;
                if !tolerates_none || range.members.intersection(&then).count() > 1 {
                    return Some(format!("{replication:?} {range:?}, out {then:?}"));
                }
            }
        }
        for node in &new {
            let dc = &self.members[*node].dc;
            let out = then.iter().filter(|other| self.members[**other].dc == *dc).count();
            if out > self.caps[dc] {
                return Some(format!("{out} of {dc} are out"));
            }
            if self.members[*node].mode != quorate_oracle::MemberMode::Normal {
                return Some(format!("{node} isn't a normal node"));
            }
        }
        None
    }

    /// What a node breaks by going down after `news` went out. `before` includes `news`.
    fn take_down_violation(
        &self,
        node: usize,
        before: &BTreeSet<usize>,
        news: &BTreeSet<usize>,
    ) -> Option<String> {
        let then = before | &[node].into();
        self.keyspaces.iter().find_map(|(replication, ranges)| {
            let broken = unmet_demands(&self.members, ranges, replication, self.level, &then);
            let mut own = broken.into_iter().filter(|range| range.members.contains(&node));
            let range = own.find(|range| !range.members.is_disjoint(news))?;
            Some(format!("{replication:?} {range:?}, out {then:?}"))
        })
    }
}

fn numbers(ids: &BTreeSet<NodeId>) -> BTreeSet<usize> {
    ids.iter().map(|id| id.index()).collect()
}

/// Checks every start in the world against the oracle.
struct StartChecker {
    judged: usize,
    /// Of the cluster as it was at the round before.
    judge: Judge,
    cluster: ClusterFixture,
    guarantee: Guarantee,
}

impl StartChecker {
    fn new(world: &World) -> Self {
        let guarantee = world.job().policy().guarantee.clone();
        let judge = Judge::new(&world.cluster, &guarantee);
        Self { judged: 0, judge, cluster: world.cluster.clone(), guarantee }
    }

    fn check(&mut self, world: &World, seed: u64) {
        for batch in &world.batches[self.judged..] {
            if batch.observed_cluster != self.cluster {
                self.judge = Judge::new(&batch.observed_cluster, &self.guarantee);
                self.cluster = batch.observed_cluster.clone();
            }
            let wrong = self.judge.start_violation(
                &numbers(&batch.starts),
                &numbers(&batch.out_before),
                &numbers(&batch.down_before),
            );
            if let Some(wrong) = wrong {
                print_records(world);
                let (starts, before, down) = (&batch.starts, &batch.out_before, &batch.down_before);
                panic!(
                    "{}\n{starts:?} started, out before {before:?}, down {down:?}: {wrong}\n{:#?}",
                    repro_command(seed),
                    self.cluster
                );
            }
        }
        self.judged = world.batches.len();
    }

    /// Judges the take-downs that followed news of an outage, by the ring that the job has read.
    fn check_take_downs(&self, world: &mut World, seed: u64) {
        for batch in std::mem::take(&mut world.take_downs) {
            let is_known = self.cluster.topology().ring == world.job().topology().ring;
            let (node, news) = (batch.starts.first().unwrap(), numbers(&batch.new_outages));
            if batch.observed_cluster != self.cluster
                || !is_known
                || batch.down_before.contains(node)
            {
                continue;
            }
            let before = numbers(&batch.out_before);
            if let Some(wrong) = self.judge.take_down_violation(node.index(), &before, &news) {
                print_records(world);
                panic!(
                    "{}\n{node:?} went down after news of {news:?}: {wrong}",
                    repro_command(seed)
                );
            }
        }
    }
}

/// Something happens to the cluster.
fn inject_fault(world: &mut World, rng: &mut TestRng) {
    let node = NodeId(rng.below(world.cluster.nodes.len() as u64) as u32);
    match rng.below(60) {
        0 | 1 if !world.running.contains_key(&node) => {
            world.down.insert(node);
        }
        2 | 3 => world.rounds_fail = !world.rounds_fail,
        4 => {
            world.down_for_one_observer.insert(node);
        }
        5 => world.down_for_one_observer.clear(),
        6 => {
            let dc = world.cluster.nodes[node.index()].data_center.as_str().to_owned();
            let rack = format!("r{}", 1 + rng.below(4));
            let joined = world.cluster.clone().joining(&dc, &rack, 1 + rng.below(3) as usize);
            world.cluster = joined;
        }
        7 => {
            // Who joins has joined, who leaves has left.
            for index in 0..world.cluster.nodes.len() {
                match world.cluster.nodes[index].status.mode {
                    NodeMode::Joining => {
                        world.cluster.nodes[index].status.mode = NodeMode::Normal;
                    }
                    NodeMode::Leaving => {
                        world.cluster.left.insert(index);
                    }
                    _ => {}
                }
            }
        }
        8 if !world.running.contains_key(&node) => {
            world.cluster.nodes[node.index()].status.mode = NodeMode::Leaving;
        }
        9 => {
            let centers = 1 + rng.below(3);
            let replication = replication(rng, centers);
            world.cluster.keyspaces.retain(|keyspace| keyspace.name.as_str() != "late");
            world.cluster = world.cluster.clone().keyspace("late", &replication);
            world.cluster.schema_version.push('x');
        }
        10 => world.liveness.record_down_event(NodeId(0), world.now),
        11 => world.liveness.alarm("something".into(), world.now),
        12 | 13 if node.index() < world.job().topology().nodes.len() => {
            let is_own = world.job().nodes().get(&node).is_some_and(|run| run.out);
            world.occupy([node].into_iter().filter(|_| !is_own).collect());
        }
        14..=16 => world.occupy(BTreeSet::new()),
        _ => {}
    }
}

#[test]
fn no_start_breaks_the_guarantee() {
    let (mut starts, mut again_started, mut held) = (0, 0, 0);
    for_each_seed(|seed| {
        let mut rng = TestRng(seed);
        let mut world = world(&mut rng, true);
        let mut checker = StartChecker::new(&world);
        world.begin(None);
        let mut retries = 3;
        for _ in 0..150 {
            if world.end.is_some() {
                if retries == 0 {
                    break;
                }
                // Somebody runs again what failed.
                retries -= 1;
                world.begin_retry();
            }
            world.advance(10_000);
            checker.check(&world, seed);
            checker.check_take_downs(&mut world, seed);
            held += world.held.len();
            inject_fault(&mut world, &mut rng);
        }
        starts += world.starts.len();
        let attempts = world.job().nodes().values().filter(|run| run.attempt > 1);
        again_started += attempts.count();
    });
    // A single seed need not reach every situation.
    if seeds().count() > 1 {
        assert!(again_started > 0, "no node ran again");
        assert!(held > 0, "no run was held by an outage");
        assert!(starts > seeds().count(), "{starts} starts only");
    }
}

/// A job of this seed without mishaps, to its end.
fn run_without_faults(seed: u64) -> World {
    let mut rng = TestRng(seed);
    let mut world = world(&mut rng, false);
    let mut checker = StartChecker::new(&world);
    world.begin(None);
    world.advance(20_000 + rng.below(100_000));
    // What isn't a mishap: a node that joins and has joined, a new keyspace.
    if world.end.is_none() && rng.one_in(3) {
        world.cluster = world.cluster.clone().joining("dc1", "r1", 2);
        world.advance(60_000);
        let last = world.cluster.nodes.last_mut().unwrap();
        last.status.mode = NodeMode::Normal;
        assert_eq!(last.status.liveness, Liveness::Up);
    }
    if world.end.is_none() && rng.one_in(3) {
        world.cluster = world.cluster.clone().keyspace("late", "dc1=2");
        world.cluster.schema_version.push('x');
    }
    world.advance(4 * HOUR);
    // Nobody was told that the new keyspace bears no node out; now they are, and go on.
    if let Some(StopCause::KeyspaceExposed(_)) = world.job().stopping() {
        world.begin(None);
        world.advance(4 * HOUR);
    }
    checker.check(&world, seed);
    world
}

#[test]
fn job_without_faults_runs_every_node_once() {
    for_each_seed(|seed| {
        let world = run_without_faults(seed);
        if world.end != Some(JobEnd::Completed) {
            print_records(&world);
            panic!(
                "{}\nit ends as {:?}: {:#?}",
                repro_command(seed),
                world.end,
                world.scheduler.holds()
            );
        }
        assert_eq!(world.starts.len(), world.job().nodes().len(), "{}", repro_command(seed));
        // A new node or keyspace may hold a run.
        let has_new_topology = topology_changes(&world) > 0;
        print_records(&world);
        assert!(world.continued.is_empty() || has_new_topology, "{}", repro_command(seed));
        assert!(world.job().nodes().values().all(|r| r.phase == NodePhase::Done && !r.out));
    });
}
