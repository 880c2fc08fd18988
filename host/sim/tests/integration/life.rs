//! Tests of node lifecycles, driven over SSH as the product does.

use std::time::Duration;

use crate::ssh::{LIMIT, connect, fast, run};
use quorate_sim::SimEvent::{
    DrainStarted, Drained, Killed, Launched, MachineDown, SeenDown, SeenUp, Serving, StartFailed,
    StopStarted, Stopped, Up, ViewComplete,
};
use quorate_sim::{
    DataMount, NodetoolFault, ProcessPhase, RebootBehavior, Sim, SimEvent, SimSpec, Timings,
};

async fn three_nodes() -> Sim {
    Sim::start(fast(SimSpec::uniform(1, 3, 1))).await.unwrap()
}

/// Steps that take so long that only the test moves on.
fn frozen_timings() -> Timings {
    let long = Duration::from_secs(3600);
    Timings {
        drain: long,
        stop: long,
        start: long,
        gossip_down: long,
        announced_down: long,
        gossip_up: long,
        fresh_view: long,
        native_after_up: long,
        repair: long,
        ring_delay: long,
        stream: long,
        nodetool: Duration::ZERO,
    }
}

fn events_of(sim: &Sim, node: usize) -> Vec<SimEvent> {
    sim.history().into_iter().filter(|(_, of, _)| *of == node).map(|(_, _, what)| what).collect()
}

/// The two letters that `observer` shows of `node`.
async fn status_letters(sim: &Sim, observer: usize, node: usize) -> Option<String> {
    let address = sim.nodes()[node].address.to_string();
    let status = run(sim, observer, "nodetool status").await.text();
    let line = status.lines().find(|line| line.split_whitespace().nth(1) == Some(&address))?;
    line.split_whitespace().next().map(str::to_owned)
}

fn field(info: &str, name: &str) -> u64 {
    let line = info.lines().find(|line| line.starts_with(name)).unwrap();
    line.rsplit(' ').next().unwrap().parse().unwrap()
}

#[tokio::test]
async fn service_restart_passes_every_step() {
    let sim = three_nodes().await;
    let node = connect(&sim, 0).await.unwrap();
    let before = node.run("nodetool info").await.text();
    let restart = node.run("nodetool drain && sudo service cassandra stop && service cassandra status; sudo -u cassandra service cassandra start").await;
    assert_eq!((restart.code, restart.text().as_str()), (Some(0), " * Cassandra is not running\n"));
    sim.wait_until(LIMIT, |sim| sim.serves_clients(0) && events_of(sim, 0).contains(&ViewComplete))
        .await
        .unwrap();
    let mut passed = events_of(&sim, 0);
    // How long the shell takes decides when the peers notice.
    passed.retain(|what| !matches!(what, SeenDown | ViewComplete));
    assert_eq!(
        passed,
        [DrainStarted, Drained, StopStarted, Stopped, Launched, Up, SeenUp, Serving]
    );
    let after = node.run("nodetool info").await.text();
    assert!(field(&after, "Generation No") > field(&before, "Generation No"));
    assert!(field(&after, "Uptime (seconds)") < field(&before, "Uptime (seconds)"));
    assert_eq!(node.run("nodetool statusbinary").await.text(), "running\n");
    assert_eq!((sim.quorum_losses(), sim.max_down("dc1")), (Vec::new(), 1));
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn systemctl_restarts_too_and_waits_for_the_stop() {
    let sim = three_nodes().await;
    let node = connect(&sim, 1).await.unwrap();
    assert_eq!(node.run("systemctl is-active cassandra.service").await.text(), "active\n");
    assert_eq!(node.run("systemctl stop cassandra").await.code, Some(0));
    assert_eq!(sim.phase(1), ProcessPhase::Down);
    let inactive = node.run("systemctl is-active cassandra").await;
    assert_eq!((inactive.code, inactive.text().as_str()), (Some(3), "inactive\n"));
    assert_eq!(node.run("systemctl restart cassandra").await.code, Some(0));
    sim.wait_until(LIMIT, |sim| sim.serves_clients(1)).await.unwrap();
    assert_eq!(node.run("systemctl start nosuch").await.code, Some(5));
    assert_eq!(node.run("service nosuch start").await.code, Some(1));
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn nodetool_answer_depends_on_phase() {
    let sim = Sim::start(SimSpec { timings: frozen_timings(), ..SimSpec::uniform(1, 3, 1) })
        .await
        .unwrap();
    let node = connect(&sim, 0).await.unwrap();
    sim.kill(0);
    let down = node.run("nodetool status").await;
    let refused = format!(
        "nodetool: Failed to connect to '{}:7199' - ConnectException: 'Connection refused'.\n",
        sim.seed()
    );
    assert_eq!(
        (down.code, down.error_text(), down.text().as_str()),
        (Some(1), refused.clone(), "")
    );
    sim.start_node(0);
    assert_eq!(sim.phase(0), ProcessPhase::Starting);
    assert_eq!(node.run("nodetool info").await.error_text(), refused, "the port isn't open yet");
    // Let it be in the middle of its start: its port opens after a quarter of it.
    sim.slow_start(1, Some(Duration::from_secs(2)));
    sim.kill(1);
    sim.start_node(1);
    let other = connect(&sim, 1).await.unwrap();
    let early = loop {
        let ran = other.run("nodetool info").await;
        if ran.code == Some(0) || ran.error_text().contains("not initialized") {
            break ran;
        }
    };
    assert_eq!(early.code, Some(1), "{}", early.text());
    assert!(early.error_text().contains("Server is not initialized yet, cannot run nodetool."));
    sim.wait_until(LIMIT, |sim| sim.phase(1) == ProcessPhase::Up).await.unwrap();
    assert_eq!(
        other.run("nodetool statusbinary").await.text(),
        "not running\n",
        "up, but not serving yet"
    );
    let _draining = other.start("nodetool drain").await;
    sim.wait_until(LIMIT, |sim| sim.phase(1) == ProcessPhase::Draining).await.unwrap();
    assert_eq!(other.run("nodetool netstats").await.text().lines().next(), Some("Mode: DRAINING"));
    assert_eq!(other.run("nodetool statusgossip").await.text(), "not running\n");
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn peers_keep_showing_a_killed_node_as_up() {
    let timings = Timings { gossip_down: Duration::from_secs(3600), ..Timings::fast() };
    let sim = Sim::start(SimSpec { timings, ..SimSpec::uniform(1, 3, 1) }).await.unwrap();
    sim.kill(0);
    assert_eq!(status_letters(&sim, 1, 0).await.as_deref(), Some("UN"));
    assert!(!sim.is_live(0));
    sim.stop_node(2);
    sim.wait_until(LIMIT, |sim| events_of(sim, 2).contains(&SeenDown)).await.unwrap();
    assert_eq!(
        status_letters(&sim, 1, 2).await.as_deref(),
        Some("DN"),
        "an announced stop is seen at once"
    );
    assert_eq!(events_of(&sim, 0), [Killed]);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn peers_notice_kill_after_gossip_delay() {
    let sim = three_nodes().await;
    sim.kill(0);
    sim.wait_until(LIMIT, |sim| sim.observed_up(1, 0) == Some(false)).await.unwrap();
    assert_eq!(status_letters(&sim, 1, 0).await.as_deref(), Some("DN"));
    let history = sim.history();
    assert_eq!(history[1].0 - history[0].0, Timings::fast().gossip_down);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn a_fresh_node_shows_only_its_own_data_center() {
    let timings = Timings { fresh_view: Duration::from_secs(3600), ..Timings::fast() };
    let sim = Sim::start(SimSpec { timings, ..SimSpec::uniform(2, 3, 1) }).await.unwrap();
    run(&sim, 0, "service cassandra restart").await;
    sim.wait_until(LIMIT, |sim| sim.serves_clients(0)).await.unwrap();
    let status = run(&sim, 0, "nodetool status").await.text();
    assert!(status.contains("Datacenter: dc1") && !status.contains("Datacenter: dc2"), "{status}");
    assert_eq!(status.matches("UN  ").count(), 3);
    assert_eq!(run(&sim, 5, "nodetool status").await.text().matches("UN  ").count(), 6);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn failing_node_stays_down_until_fixed() {
    let sim = three_nodes().await;
    sim.never_comes_back(0, true);
    assert_eq!(run(&sim, 0, "service cassandra restart").await.code, Some(0));
    sim.wait_until(LIMIT, |sim| events_of(sim, 0).contains(&StartFailed)).await.unwrap();
    assert_eq!(sim.phase(0), ProcessPhase::Down);
    sim.never_comes_back(0, false);
    run(&sim, 0, "service cassandra start").await;
    sim.wait_until(LIMIT, |sim| sim.serves_clients(0)).await.unwrap();
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn judge_detects_two_racks_out() {
    let sim = Sim::start(fast(SimSpec::uniform(2, 3, 2))).await.unwrap();
    for node in [0, 1, 6] {
        run(&sim, node, "service cassandra stop").await;
    }
    assert_eq!(
        sim.quorum_losses(),
        Vec::<String>::new(),
        "one rack, and one node of another data center"
    );
    run(&sim, 2, "service cassandra stop").await;
    let losses = sim.quorum_losses();
    assert!(
        losses[0].contains("of shop had 1 of 3 live replicas in dc1 where 2 are needed"),
        "{losses:?}"
    );
    assert!(losses.iter().all(|loss| loss.contains("in dc1")));
    assert_eq!((sim.max_down("dc1"), sim.max_down("dc2")), (3, 1));
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn nodetool_breaks_on_demand() {
    let sim = three_nodes().await;
    let node = connect(&sim, 0).await.unwrap();
    sim.break_nodetool(
        0,
        Some(NodetoolFault::Fails { code: 5, stderr: "out of memory\n".to_owned() }),
    )
    .unwrap();
    let ran = node.run("nodetool status").await;
    assert_eq!(
        (ran.code, ran.error_text().as_str(), ran.out.len()),
        (Some(5), "out of memory\n", 0)
    );
    sim.break_nodetool(0, Some(NodetoolFault::Silent)).unwrap();
    assert_eq!(node.run("nodetool status").await.out, b"");
    sim.break_nodetool(0, Some(NodetoolFault::Garbage)).unwrap();
    assert!(String::from_utf8(node.run("nodetool status").await.out).is_err());
    sim.break_nodetool(0, Some(NodetoolFault::Huge { bytes: 10 << 20 })).unwrap();
    assert_eq!(node.run("nodetool status").await.out.len(), 10 << 20);
    sim.break_nodetool(0, Some(NodetoolFault::MissingFromPath)).unwrap();
    assert_eq!(node.run("nodetool status").await.code, Some(127));
    assert_eq!(run(&sim, 1, "nodetool version").await.code, Some(0), "the others are well");
    sim.break_nodetool(0, None).unwrap();
    assert_eq!(node.run("nodetool version").await.text(), "ReleaseVersion: 5.0.4\n");
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn settings_and_faults_show_in_the_outputs() {
    let sim = three_nodes().await;
    let node = connect(&sim, 0).await.unwrap();
    assert_eq!(
        node.run("nodetool setcompactionthroughput 16 && nodetool getcompactionthroughput")
            .await
            .text(),
        "Current compaction throughput: 16 MB/s\n"
    );
    sim.native_transport_off(0, true);
    assert_eq!(node.run("nodetool statusbinary").await.text(), "not running\n");
    sim.native_transport_off(0, false);
    assert_eq!(node.run("nodetool statusbinary").await.text(), "running\n");
    let again = "nodetool disablebinary --force && nodetool statusbinary && nodetool enablebinary";
    assert_eq!(node.run(again).await.text(), "not running\n");
    assert_eq!(node.run("nodetool statusbinary").await.text(), "running\n");
    sim.disagree_on_schema(2, true);
    let description = node.run("nodetool describecluster").await.text();
    assert_eq!(
        description.lines().filter(|line| line.starts_with("\t\t")).count(),
        2,
        "{description}"
    );
    sim.pending_compactions(0, 7);
    assert!(
        node.run("nodetool compactionstats")
            .await
            .text()
            .contains("pending tasks                        7")
    );
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn arguments_and_odd_words_reach_nodetool_unchanged() {
    let sim = three_nodes().await;
    let node = connect(&sim, 0).await.unwrap();
    let ran = node
        .run(
            "nodetool \"it's
 two lines\" 'and $HOME'",
        )
        .await;
    assert_eq!(ran.text().lines().next(), Some("nodetool: Found unexpected parameters: [it's"));
    assert!(node.run("nodetool").await.text().starts_with("usage: nodetool"));
    let elsewhere = node.run(&format!("nodetool -h {} status", sim.nodes()[1].address)).await;
    assert_eq!(
        elsewhere.code,
        Some(1),
        "the management port listens on the node's own address only"
    );
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn drain_continues_after_disconnect() {
    let timings = Timings { drain: Duration::from_millis(300), ..Timings::fast() };
    let sim = Sim::start(SimSpec { timings, ..SimSpec::uniform(1, 3, 1) }).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let _channel = node.start("nodetool drain").await;
    sim.wait_until(LIMIT, |sim| sim.phase(0) == ProcessPhase::Draining).await.unwrap();
    sim.drop_connections(0);
    sim.wait_until(LIMIT, |sim| sim.phase(0) == ProcessPhase::Drained).await.unwrap();
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn subscribers_receive_the_history() {
    let sim = three_nodes().await;
    let mut events = sim.subscribe();
    sim.kill(1);
    sim.start_node(1);
    let mut heard = Vec::new();
    while heard.last().is_none_or(|(_, _, what)| *what != Serving) {
        heard.push(tokio::time::timeout(LIMIT, events.recv()).await.unwrap().unwrap());
    }
    assert_eq!(heard, sim.history()[..heard.len()]);
    let late = sim.wait_until(Duration::from_millis(20), |_| false).await.unwrap_err().to_string();
    assert!(late.contains("serving"), "{late}");
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn a_hundred_nodes_answer() {
    let sim = Sim::start(fast(SimSpec::uniform(2, 5, 10))).await.unwrap();
    let node = connect(&sim, 99).await.unwrap();
    assert_eq!(node.run("nodetool status").await.text().matches("UN  ").count(), 100);
    let ranges = node.run("nodetool describering shop").await.text();
    assert_eq!(ranges.lines().filter(|line| line.starts_with("\tTokenRange(")).count(), 1600);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn cluster_can_span_address_blocks() {
    let sim = Sim::start(fast(SimSpec { vnodes: 1, ..SimSpec::uniform(1, 3, 90) })).await.unwrap();
    let (first, last) = (sim.nodes()[0].address.octets(), sim.nodes()[269].address.octets());
    assert_eq!(last[2], first[2] + 1);
    assert_eq!(run(&sim, 269, "nodetool status").await.text().matches("UN  ").count(), 270);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn drained_node_needs_restart_to_enable_transport() {
    let sim = three_nodes().await;
    let node = connect(&sim, 0).await.unwrap();
    let refused =
        node.run("nodetool disablebinary && nodetool drain && nodetool enablebinary").await;
    assert_eq!(refused.code, Some(2), "{}", refused.text());
    node.run("service cassandra stop; service cassandra start").await;
    sim.wait_until(LIMIT, |sim| sim.serves_clients(0)).await.unwrap();
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn force_needs_5_0_and_refusal_is_per_command() {
    let mut spec = fast(SimSpec::uniform(1, 2, 1));
    spec.other_versions = vec![(1, quorate_sim::SimRelease::V4_1_9)];
    let sim = Sim::start(spec).await.unwrap();
    let older = connect(&sim, 1).await.unwrap();
    let unknown = older.run("nodetool disablebinary --force").await;
    assert!(unknown.code == Some(1) && unknown.text().contains("[--force]"), "{}", unknown.text());
    assert!(sim.serves_clients(1));
    let fault = NodetoolFault::Refuses { command: "drain".into(), code: 2, stderr: String::new() };
    sim.break_nodetool(1, Some(fault)).unwrap();
    assert_eq!(older.run("nodetool drain").await.code, Some(2));
    assert_eq!(older.run("nodetool statusbinary").await.text(), "running\n");
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn reboot_kills_processes_and_changes_boot_id() {
    let sim = three_nodes().await;
    let look = "cat $QUORATE_TEST_PROC/sys/kernel/random/boot_id $QUORATE_TEST_PROC/mounts; nodetool info | head -1; ls";
    let before = run(&sim, 1, look).await.text();
    assert!(before.contains("/dev/vdb1 /var/lib/cassandra"), "{before}");
    let data = DataMount::After(Duration::from_millis(300));
    sim.set_reboot_behavior(
        1,
        RebootBehavior { keeps_home: false, data, ..RebootBehavior::default() },
    );
    let asks = "touch kept; (setsid sleep 600 &) >/dev/null 2>&1; sudo systemctl reboot; echo told";
    assert_eq!(run(&sim, 1, asks).await.text(), "told\n");
    sim.wait_until(LIMIT, |sim| events_of(sim, 1).contains(&MachineDown)).await.unwrap();
    assert!(connect(&sim, 1).await.is_err());
    assert_eq!(sim.processes(), [0; 0]);
    sim.wait_until(LIMIT, |sim| sim.serves_clients(1)).await.unwrap();
    let after = run(&sim, 1, look).await.text();
    let line =
        |text: &str, begin: &str| text.lines().find(|l| l.starts_with(begin)).unwrap().to_owned();
    assert_ne!(before.lines().next(), after.lines().next());
    assert_ne!(line(&before, "ID"), line(&after, "ID"), "it started before its data was there");
    assert!(!after.contains("kept"), "{after}");
    // The others go on.
    assert_eq!(events_of(&sim, 0), []);
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn start_takes_the_compaction_throughput_from_the_yaml() {
    let sim =
        Sim::start(fast(SimSpec { data_directories: 1, ..SimSpec::default() })).await.unwrap();
    let node = connect(&sim, 0).await.unwrap();
    let read = async || node.run("nodetool getcompactionthroughput").await.text();
    node.run("nodetool setcompactionthroughput 5").await;
    let path = sim.disk(0).yaml();
    let yaml = std::fs::read_to_string(&path).unwrap();
    std::fs::write(path, yaml + "compaction_throughput_mb_per_sec: 32\n").unwrap();
    assert!(read().await.contains(" 5 MB/s"));
    sim.kill(0);
    sim.start_node(0);
    sim.wait_until(LIMIT, |sim| sim.phase(0) == ProcessPhase::Up).await.unwrap();
    assert!(read().await.contains(" 32 MB/s"));
    sim.stop().await.unwrap();
}
