//! What holds a job that has CQL, each with its reason.
use crate::stage::{Lines, Stage, script};
use quorate_sim::{CqlEvent, CqlFault, CqlSpec, Sim, SimSpec, Version};
use std::time::Duration;

const LONG: Duration = Duration::from_secs(100);

async fn three() -> Stage {
    Stage::with(Stage::cql(1, CqlSpec::default())).await
}

/// A job whose first node is in its command until the file `go` is there, with the lookout posted.
async fn in_the_first_command(stage: &Stage, flags: &[&str]) -> Lines {
    let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", stage.home.path().display());
    let mut job = Lines::of(stage.spawn("run", &[&["--command", &waits], flags].concat()));
    job.until("started").await;
    let listen = |sim: &Sim| (1..3).all(|node| sim.cql_subscriptions(node) > 0);
    stage.sim.wait_until(LONG, listen).await.unwrap();
    job
}

fn let_go(stage: &Stage) {
    std::fs::write(stage.home.path().join("go"), "").unwrap();
}

async fn ends_well(stage: Stage, job: Lines) {
    job.end().await.code(0);
    assert_eq!(stage.sim.quorum_losses(), [""; 0]);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_runs_no_nodetool_to_ask_but_status_and_info() {
    let stage = three().await;
    stage.job("restart", &["--cql-timeout", "30s"]).await.code(0);
    for words in (0..3).flat_map(|node| stage.sim.nodetool_arguments(node)) {
        assert!(
            ["status", "info", "drain", "disablebinary"].contains(&words[0].as_str()),
            "{words:?}"
        );
    }
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_node_holds_the_job_though_observers_and_events_call_it_up() {
    let stage = Stage::with(Stage::cql(2, CqlSpec::default())).await;
    let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", stage.home.path().display());
    let mut job = Lines::of(stage.spawn("run", &["--command", &waits]));
    job.until("started").await;
    for observer in 0..6 {
        stage.sim.misreport(observer, 2, Some(true));
        stage.sim.cql_fault(observer, (observer != 1).then_some(CqlFault::NoEvents));
    }
    stage.sim.kill(2);
    job.until("lost its CQL connection and counts as out").await;
    stage.sim.push_event(1, CqlEvent::Up(2));
    let_go(&stage);
    job.until_all(&["needs 2 of 3", "lost its CQL connection"]).await;
    stage.sim.start_node(2);
    ends_well(stage, job).await;
}

/// The process lives on, as after `nodetool disablebinary`. quorate is given no login.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closed_cql_port_makes_a_suspect() {
    let check = async |login| {
        let stage = Stage::with(Stage::cql(1, CqlSpec { login, ..CqlSpec::default() })).await;
        let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", stage.home.path().display());
        let mut job = Lines::of(stage.spawn("run", &["--command", &waits]));
        job.until("started").await;
        stage.sim.wait_until(LONG, |sim| sim.cql_pings(2) >= 3).await.unwrap();
        stage.sim.native_transport_off(2, true);
        job.until_all(&[&stage.sim.nodes()[2].address.to_string(), "lost its CQL connection"])
            .await;
        stage.sim.native_transport_off(2, false);
        let_go(&stage);
        assert_eq!(stage.sim.cql_logins(), 0);
        ends_well(stage, job).await;
    };
    tokio::join!(check(None), check(Some(("anna".into(), "secret".into()))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_event_that_lies_holds_until_the_next_round() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &[]).await;
    stage.sim.push_event(1, CqlEvent::Down(2));
    job.until("was reported down by an event and counts as out").await;
    let_go(&stage);
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_of_changes_hold_for_as_long_as_no_round_is_newer() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &[]).await;
    let_go(&stage);
    let pushes = async {
        loop {
            stage.sim.push_event(2, CqlEvent::KeyspaceChanged("shop".into()));
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::select! {
        _ = job.until("reports that keyspace shop changed") => {}
        () = pushes => {}
    }
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_heartbeat_that_stands_still_holds_where_no_event_comes() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &[]).await;
    stage.sim.freeze_heartbeat(2, true);
    job.until("stands still and counts as out").await;
    let_go(&stage);
    job.until_all(&["needs 2 of 3", "stands still"]).await;
    stage.sim.freeze_heartbeat(2, false);
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_up_and_mute_on_cql_is_not_confirmed() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &[]).await;
    stage.sim.cql_fault(0, Some(CqlFault::Mute));
    let_go(&stage);
    job.until("accepts no CQL clients").await;
    stage.sim.cql_fault(0, None);
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_up_for_itself_only_or_for_all_but_one_is_not_confirmed() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &[]).await;
    (1..3).for_each(|observer| stage.sim.misreport(observer, 0, Some(false)));
    let_go(&stage);
    for observer in 1..3 {
        job.until(&format!("{} shows it as DN", stage.sim.nodes()[observer].address)).await;
        stage.sim.misreport(observer, 0, None);
    }
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_that_restarts_nothing_is_found_out_over_cql() {
    let stage = three().await;
    let flags = ["--command", "true", "--gate", "new-process", "--via", "cql"];
    Lines::of(stage.spawn("run", &flags)).until("the same process as before").await;
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_work_of_a_neighbour_holds_a_start_by_both_ways() {
    for via in ["cql", "nodetool"] {
        let stage = three().await;
        stage.sim.pending_hints(2, 1, 3);
        stage.sim.repairing(2, true);
        stage.sim.streaming(2, Some("Bulk Load"));
        let gates = ["--gate=hints<3", "--gate=no-repair", "--gate=no-streams"];
        let flags = [&["--command", "true", "--via", via][..], &gates].concat();
        let mut job = Lines::of(stage.spawn("run", &flags));
        job.until("of hints to deliver (hints<3)").await;
        stage.sim.pending_hints(2, 1, 1);
        job.until("takes part in a repair").await;
        stage.sim.repairing(2, false);
        job.until("has 1 stream (no-streams)").await;
        stage.sim.streaming(2, None);
        job.until("started").await;
        stage.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_node_is_not_confirmed() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &["--gate", "latency<500ms"]).await;
    stage.sim.cql_fault(0, Some(CqlFault::Slow(Duration::from_millis(500))));
    let_go(&stage);
    job.until("ms (latency<500ms)").await;
    stage.sim.cql_fault(0, None);
    ends_well(stage, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wait_that_times_out_tells_its_command_the_gate() {
    let stage = three().await;
    stage.sim.pending_compactions(0, 38);
    let flags = ["--gate", "pending-compactions<20", "--wait-timeout", "8s"];
    let said = stage.job("restart", &flags).await.code(1);
    said.says("timed out after 8 s: it has 38 pending compactions");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gates_that_can_not_hold_or_be_left_out_are_refused_before_the_first_node() {
    let spec = SimSpec { version: Version::V4_0_17, ..Stage::cql(1, CqlSpec::default()) };
    let stage = Stage::with(spec).await;
    stage.sim.disagree_on_schema(1, true);
    let slow = || Some(CqlFault::Slow(Duration::from_millis(5)));
    (0..3).for_each(|node| stage.sim.cql_fault(node, slow()));
    for (flags, code, told) in [
        ("--gate latency<1s --via nodetool", 3, "only CQL tells"),
        ("--gate latency<5ms", 3, "ms already"),
        ("--gate hints<5", 3, "before 4.1"),
        ("--gate schema-agreed", 3, "disagree on the schema already"),
        ("--no-gate serving", 2, "--force"),
        ("--no-gate up --force", 2, "never back"),
        ("--no-gate hints", 2, "streams, new-process"),
    ] {
        let flags: Vec<&str> = flags.split(' ').collect();
        stage.job("restart", &flags).await.code(code).complains(told);
    }
    assert_eq!(stage.sim.max_down("dc1"), 0);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_take_no_clients_are_confirmed_without_the_gate_serving() {
    let stage = three().await;
    (0..3).for_each(|node| stage.sim.native_transport_off(node, true));
    stage.job("run", &["--command", "true", "--no-gate", "serving", "--force"]).await.code(0);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_dies_while_a_start_is_written_down_puts_the_start_back() {
    let stage = three().await;
    let mut job = in_the_first_command(&stage, &["--node-done-pause", "2s"]).await;
    let_go(&stage);
    job.until("pause after").await;
    let journal = rusqlite::Connection::open(stage.home.path().join(".quorate/state.db")).unwrap();
    journal.execute_batch("BEGIN IMMEDIATE").unwrap();
    // Nothing shows that a start waits for the journal; after 5 s it would be put back anyway.
    tokio::time::sleep(Duration::from_secs(3)).await;
    stage.kill(2).await;
    journal.execute_batch("ROLLBACK").unwrap();
    // Where the machine is too slow for that, the start isn't decided, and the node waits as well.
    job.until(&format!("{} waits", stage.sim.nodes()[1].address)).await;
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gauge_that_is_slower_than_rounds_wait_gets_its_time() {
    let stage = three().await;
    let slow = r#"case "$*" in *netstats) sleep 14 ;; esac; exec nodetool "$@""#;
    let slow = script(&stage.home.path().join("slow"), slow);
    let flags = ["--via", "nodetool", "--gate", "no-streams", "--nodetool", &slow];
    Lines::of(stage.spawn("restart", &flags)).until("started").await;
    stage.end().await;
}
