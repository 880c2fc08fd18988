//! `repair`, judged by the simulator's record of what ran on which replicas, and when.
use crate::procedures::words;
use crate::stage::{Lines, Stage, end_of, home_with_shared_cache, signal_process};
use quorate_sim::{NodetoolFault, Sim, SimSpec, Version};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash, Hasher},
};

/// One segment for each range of `shop`, without pauses.
const SHOP: &str = "--plain --keyspace-name shop --segments 1 --intensity 1";

/// Begins a job, and holds its first segment.
async fn in_a_segment(stage: &Stage) -> Lines {
    stage.sim.hold("repair");
    let mut job = Lines::of(stage.spawn("repair", &words(SHOP)));
    job.until(" job ").await;
    stage.until(|sim| sim.held() > 0).await;
    job
}

/// Fails unless so many segments have covered the ring, and no two of them a replica at once.
async fn end_repaired(stage: Stage, segments: usize) {
    assert_eq!(stage.sim.unrepaired("shop"), []);
    assert_eq!(stage.sim.repairs().len(), segments, "{:#?}", stage.sim.repairs());
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn segments_cover_the_ring_although_a_count_of_compactions_sticks_at_38() {
    let stage = Stage::installed(Version::V4_0_17).await;
    stage.sim.pending_compactions(1, 38);
    let busy = format!("{} has 38 pending compactions", stage.sim.nodes()[1].address);
    let strict = words("--max-wait 300ms --fail-when-busy");
    stage.job("repair", &strict).await.code(1).says(&busy);
    assert_eq!(stage.sim.repairs(), []);
    let patient = words("--max-wait 300ms --segments 3 --output json");
    let said = stage.job("repair", &patient).await.code(0).says(&busy);
    let events = said.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let mut parts = events.filter_map(|event| event["done"].as_u64().zip(event["total"].as_u64()));
    assert!(parts.any(|(done, total)| 0 < done && done < total), "{}", said.out);
    for keyspace in ["shop", "system_distributed"] {
        assert_eq!(stage.sim.unrepaired(keyspace), []);
    }
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_kill_the_job_waits_for_a_repair_that_has_outlived_its_nodetool() {
    let stage = Stage::installed(Version::V4_0_17).await;
    let mut first = in_a_segment(&stage).await;
    first.child.kill().await.unwrap();
    let is_nodetool = |pid: &u32| {
        let line = std::fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        line.contains("/bin/nodetool\0") && line.contains("\0repair\0")
    };
    signal_process(
        &stage.sim.processes().into_iter().find(is_nodetool).unwrap().to_string(),
        "KILL",
    );
    let mut second = Lines::of(stage.command(&["continue", &first.job()]).spawn().unwrap());
    second.until("waiting until Cassandra's repair is over").await;
    let coordinator = stage.sim.repairs()[0].coordinator;
    let looks = stage.sim.calls_of(coordinator, "tpstats").len();
    stage.until(|sim| sim.calls_of(coordinator, "tpstats").len() > looks + 2).await;
    assert_eq!(stage.sim.repairs().len(), 1);
    stage.sim.let_go();
    second.end().await.code(0);
    // Nobody has seen the first segment succeed, so that one runs again.
    end_repaired(stage, 6 + 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_intensity_counts_for_the_next_segment_and_a_stop_repeats_none() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let mut running = in_a_segment(&stage).await;
    let job = running.job();
    stage.call(&["set", &job, "intensity=0.25"]).await.code(0);
    running.until("intensity=0.25").await;
    stage.sim.let_pass();
    stage.until(|sim| sim.held() > 0).await;
    let repairs = stage.sim.repairs();
    let ended = repairs[0].ended.unwrap();
    assert!(repairs[1].began - ended >= (ended - repairs[0].began) * 3, "{repairs:#?}");

    stage.call(&["set", &job, "intensity=7"]).await.code(2).complains("from 0.01 to 1");
    stage.call(&["set", &job, "intensity=1"]).await.code(0);
    stage.call(&["stop", &job]).await.code(0);
    running.until("stop").await;
    stage.sim.let_go();
    running.end().await.code(4);
    assert_eq!(stage.sim.repairs().len(), 2);
    stage.call(&["continue", &job]).await.code(0);
    end_repaired(stage, 6).await;
}

/// A ring of nine ranges. Each has its owner and the next two nodes as replicas.
async fn nine_nodes() -> Stage {
    let data_centers = SimSpec::uniform(1, 1, 9).data_centers;
    Stage::with(SimSpec { data_centers, vnodes: 1, ..Stage::installation(Version::V4_0_17) }).await
}

/// How many nodes have repaired their range.
fn finished(sim: &Sim) -> usize {
    let good = sim.repairs().into_iter().filter(|repair| repair.succeeded);
    good.map(|repair| repair.coordinator).collect::<BTreeSet<_>>().len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hung_repair_blocks_only_segments_on_its_replicas() {
    let stage = nine_nodes().await;
    stage.sim.hold("repair");
    let flags = format!("{SHOP} --segment-timeout 3s --max-wait 300ms");
    let mut job = Lines::of(stage.spawn("repair", &words(&flags)));
    job.until(" job ").await;
    stage.until(|sim| sim.held() > 0).await;
    // The other segments begin only after the timeout.
    job.until("waiting until Cassandra's repair is over").await;
    stage.sim.hold_only_repairs_of(stage.sim.repairs()[0].coordinator);
    job.until("waiting up to --hung-after: another repair runs on").await;
    stage.until(|sim| finished(sim) == 4).await;
    stage.sim.let_go();
    job.end().await.code(0);
    assert_eq!(stage.sim.unrepaired("shop"), []);
    stage.end_unharmed().await;
}

/// The node is no target. Two ranges have no replica that shares a range with it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unmeasurable_node_blocks_only_segments_on_its_neighbours() {
    let stage = nine_nodes().await;
    let (command, stderr) = ("tpstats".into(), "error: Read timed out".into());
    stage.sim.break_nodetool(8, Some(NodetoolFault::Refuses { command, code: 2, stderr })).unwrap();
    let nodes = stage.sim.nodes();
    let hosts: String =
        nodes[1..8].iter().map(|node| format!(" --host {}", node.address)).collect();
    let flags = format!("{SHOP} --via nodetool --max-wait 300ms{hosts}");
    let mut job = Lines::of(stage.spawn_on_seed("repair", &words(&flags)));
    job.until_all(&["waiting up to --hung-after", "which cannot be asked"]).await;
    stage.until(|sim| finished(sim) == 2).await;
    stage.sim.break_nodetool(8, None).unwrap();
    job.end().await.code(0);
    assert_eq!(finished(&stage.sim), 8);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whole_repair_on_3_11_marks_nothing_as_repaired() {
    let stage = Stage::installed(Version::V3_11_17).await;
    stage.job("repair", &words("--keyspace-name shop --whole")).await.code(0);
    assert!(stage.sim.repairs().iter().all(|repair| !repair.marks_repaired));
    end_repaired(stage, 3).await;
}

/// Anna's job is stopped after some segments. Another operator's job then runs for some segments,
/// and in the middle of one Anna steals its lease. The seed picks ring, moments and kills.
async fn two_jobs(seed: u64) {
    let draw = |what: &str| {
        let mut hasher = DefaultHasher::new();
        (seed, what).hash(&mut hasher);
        hasher.finish() % 3
    };
    let data_centers = SimSpec::uniform(1, 1, 7).data_centers;
    let spec = SimSpec { seed, data_centers, ..Stage::installation(Version::V4_0_17) };
    let (stage, home) = (Stage::with(spec).await, home_with_shared_cache());
    let anna = |words: &[&str]| {
        stage.command(words).env("HOME", home.path()).env("USER", "anna").spawn().unwrap()
    };
    let advance = async |steps| {
        stage.until(|sim| sim.held() > 0).await;
        for _ in 0..steps {
            stage.sim.let_pass();
            stage.until(|sim| sim.held() > 0).await;
        }
    };

    stage.sim.hold("repair");
    let mut annas = Lines::of(anna(&words(&stage.words("repair", &words(SHOP)).join(" "))));
    annas.until(" job ").await;
    let hers = annas.job();
    advance(draw("first")).await;
    stage.job("repair", &words(SHOP)).await.code(3).complains(&hers);
    end_of(anna(&["stop", &hers])).await.code(0);
    annas.until("stop").await;
    stage.sim.let_go();
    annas.end().await.code(4);

    let mut robbed = in_a_segment(&stage).await;
    let (his, is_killed) = (robbed.job(), seed.is_multiple_of(2));
    advance(draw("second")).await;
    if is_killed {
        robbed.child.kill().await.unwrap();
    }
    let mut thief = Lines::of(anna(&["continue", &hers, "--steal-lease", &his]));
    thief.until_all(&["waits: ", "repair"]).await;
    advance(1 + draw("third") % 2).await;
    thief.child.kill().await.unwrap();
    let thief = Lines::of(anna(&["continue", &hers]));
    stage.sim.let_go();
    thief.end().await.code(0);
    robbed.end().await.code(if is_killed { -1 } else { 4 });
    stage.call(&["continue", &his]).await.code(0);
    end_repaired(stage, 2 * 14).await;
}

/// The clusters run side by side, since a thief waits for half a minute. `QUORATE_SEED` picks
/// others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_jobs_never_repair_on_one_replica_at_once() {
    let seed = std::env::var("QUORATE_SEED").map_or(1, |seed| seed.parse().unwrap());
    tokio::join!(two_jobs(seed), two_jobs(seed + 1));
}
