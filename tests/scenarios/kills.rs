//! SIGKILL in every stage of every procedure, then `continue`: the job ends, and by the simulator's
//! own record nothing was done twice.
//!
//! Each test shares one thread with its cluster. So no node answers while the test is kept from
//! running, and a busy machine can't let a stage end before its kill.
use crate::backup::{download_command, restore_flags, upload_command};
use crate::backup_store::{create_store, with_store};
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::{TestEnv, wait_for_exit, write_script};
use crate::upgrade::installer;
use quorate_sim::{SimRelease, SimSpec};
use serde_json::Value;
use std::{collections::BTreeSet, os::unix::process::ExitStatusExt, time::Duration};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::time::{Instant, sleep_until};

/// The places of each job's kills, in order. `STAGE` is the start of the stage's first node.
/// `STAGE:CALL` is the middle of the next such call of nodetool, `service` or `sstablescrub`.
const KILL_POINTS: &[(&str, &str)] = &[
    ("configure", "check canary:help canary:drain canary:start roll:help roll:stop"),
    (
        "upgrade",
        "check fetch:statusbackup snapshot:snapshot canary:drain canary:help canary:start \
         roll:stop settle scm-1 scm-2 sstables:upgradesstables",
    ),
    ("upgrade --back", "check back:help settle"),
    ("repair", "check repair:repair repair:repair"),
    ("backup", "snapshot:snapshot ring-2 upload:help upload:clearsnapshot"),
    ("restore", "check:snapshot download tables statements load:import clear"),
    ("backup --store", "begin snapshot:snapshot ring-2 upload:help"),
    (
        "restore --store",
        "check:snapshot download:help tables:snapshot statements load:import clear",
    ),
    (
        "restore --roll-back --store",
        "check download schema tables quiet transactions snapshot truncate load:import verify \
         clear repair",
    ),
    ("restore-node --store", "check download:help install:start install:repair clear"),
    ("scrub --mode online", "online:scrub"),
    ("scrub --mode offline", "check offline:sstablescrub"),
    ("scrub --mode delete", "check delete:stop delete:repair"),
    (
        "scrub --mode replace",
        "check seeds:reloadseeds replace:stop replace:start replace:repair seeds-again",
    ),
    ("grow", "check install configure join:start seeds cleanup:cleanup"),
    (
        "replace",
        "check seeds install configure block-old join:start join:repair seeds-again:reloadseeds",
    ),
    (
        "replace --yes-through join",
        "check seeds:reloadseeds configure join:start join:repair seeds-again:reloadseeds",
    ),
    ("flatten", "check flatten:stop flatten:help flatten:help flatten:start"),
    ("seeds", "check seeds:reloadseeds"),
    ("shrink", "check seeds:reloadseeds cleanup leave:decommission stop:stop"),
    ("remove-node", "check seeds:reloadseeds cleanup block-old remove:removenode repair:repair"),
    ("assassinate", "check assassinate:assassinate survey retry:assassinate verify"),
    ("assassinate --accept-data-loss", "check cleanup block-old assassinate:assassinate verify"),
    ("status", "main"),
    ("flush", "main:flush"),
    ("compact", "main:compact"),
    ("cleanup", "main:cleanup"),
    ("upgradesstables", "main:upgradesstables"),
    ("snapshot", "main:snapshot"),
    ("clear-snapshots", "main:clearsnapshot"),
    ("change-compaction", "main:compact"),
];

/// A hook with this call can be held and counted, also on a stopped node. No command makes it.
const MARK: &str = "nodetool help >/dev/null";

const ORDERS: &str = "--keyspace-name shop --table orders";

/// Returns the flags for two targets: one that the kills interrupt, and one that begins after them.
fn two_targets(env: &TestEnv) -> String {
    env.with_addresses("--host @0 --host @1")
}

/// Marks the moment at which a new yaml is written and hasn't taken the old one's place.
fn mark_yaml_writes(env: &TestEnv) {
    env.install_program(
        "mv",
        &format!("case $* in *cassandra.yaml) {MARK} ;; esac\nexec /bin/mv \"$@\""),
    );
}

/// Runs a job of [`KILL_POINTS`] through all its kills to its end, and returns its id. `check`
/// inspects the nodes after each kill.
async fn run_with_kills_checked(
    env: &TestEnv,
    name: &str,
    flags: &[&str],
    check: impl Fn(),
) -> String {
    let places = split_args(KILL_POINTS.iter().find(|job| job.0 == name).unwrap().1);
    let places = Vec::from_iter(places.iter().map(|at| at.split_once(':').unwrap_or((at, ""))));
    let line = [&split_args(name), flags, &["--output", "json"]].concat();
    let hold_next = |from: usize| {
        env.sim.release_all();
        let calls = places[from..].iter().filter(|place| !place.1.is_empty());
        calls.take(1).for_each(|place| env.sim.hold(place.1));
    };
    hold_next(0);
    let mut child = env.spawn_job(line[0], &line[1..]);
    let (mut events, mut job) = (Vec::<Value>::new(), String::new());
    for next in 0..=places.len() {
        let place = places.get(next);
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        // The call of the last kill still runs when the next process recovers the job.
        let mut holds_last = next > 0 && !places[next - 1].1.is_empty();
        let deadline = Instant::now() + Duration::from_secs(240);
        let is_reached = loop {
            let is_due = place.is_some_and(|(name, call)| {
                !holds_last && !call.is_empty() && events.last().map(stage_of) == Some(name)
            });
            let line = tokio::select! {
                line = lines.next_line() => line.unwrap(),
                () = env.wait_until(|sim| sim.held_calls() > 0), if is_due => break true,
                () = sleep_until(deadline) => panic!("{place:?}: {}", last_events(&events)),
            };
            let Some(line) = line else { break false };
            events.push(serde_json::from_str(&line).unwrap());
            let event = &events[events.len() - 1];
            if std::mem::take(&mut holds_last) {
                hold_next(next);
            }
            if event["event"] == "started" && place == Some(&(stage_of(event), "")) {
                break true;
            }
        };
        if !is_reached {
            let output = wait_for_exit(child).await;
            assert_eq!((place, output.code), (None, 0), "{}\n{}", last_events(&events), output.err);
            break;
        }
        child.kill().await.unwrap();
        assert_eq!(child.wait().await.unwrap().signal(), Some(9));
        check();
        job = events[0]["job"].as_str().unwrap().to_owned();
        child = env.command(&["continue", &job, "--output", "json"]).spawn().unwrap();
    }
    let stages: BTreeSet<_> =
        events.iter().filter(|it| it["event"] == "started").map(stage_of).collect();
    assert_eq!(stages, places.iter().map(|place| place.0).collect(), "a stage had no kill");
    job
}

pub async fn run_with_kills(env: &TestEnv, name: &str, flags: &[&str]) -> String {
    run_with_kills_checked(env, name, flags, || ()).await
}

/// The events of a script name no stage.
fn stage_of(event: &Value) -> &str {
    event["stage"].as_str().unwrap_or("main")
}

/// The last events, for a test that fails.
fn last_events(events: &[Value]) -> String {
    let last = &events[events.len().saturating_sub(15)..];
    Vec::from_iter(last.iter().map(Value::to_string)).join("\n")
}

#[test]
fn has_at_least_forty_kill_points() {
    let distinct = KILL_POINTS.iter().map(|job| BTreeSet::from_iter(split_args(job.1)).len());
    assert!(distinct.sum::<usize>() >= 40);
}

#[tokio::test]
async fn configure_writes_atomically_and_restarts_once() {
    let env = TestEnv::installed(SimRelease::V5_0_4).await;
    mark_yaml_writes(&env);
    let old = env.yamls();
    let new = old.clone().map(|yaml| yaml.replace("s: 32", "s: 64"));
    let whole = || assert!(env.yamls().iter().all(|now| old.contains(now) || new.contains(now)));
    let flags = split_args("--set concurrent_reads=64 --set concurrent_writes=64");
    run_with_kills_checked(&env, "configure", &flags, whole).await;
    assert_eq!(env.yamls(), new);
    assert_eq!(
        [env.nodetool_counts("help"), env.nodetool_counts("drain"), env.launch_counts()],
        [[1; 3]; 3]
    );
    env.shutdown_unharmed().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn upgrade_installs_once_and_restarts_once_per_roll() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let rows = env.order_rows();
    let fetch = write_script(&env.home.path().join("fetch"), "nodetool statusbackup");
    let flags = format!(
        "{} --fetch-script {fetch} --to 5.0.4 --storage-mode NONE --sstables --soak-time 0s \
         --yes-through sstables",
        installer(&env, MARK)
    );
    run_with_kills(&env, "upgrade", &split_args(&flags)).await;
    for call in ["statusbackup", "help", "snapshot", "upgradesstables"] {
        assert_eq!(env.nodetool_counts(call), [1; 3], "{call}");
    }
    for node in 0..3 {
        assert_eq!(env.sim.disk(node).setting("storage_compatibility_mode").unwrap(), "NONE");
    }
    assert_eq!(
        (env.order_rows(), env.nodetool_counts("drain"), env.launch_counts()),
        (rows, [3; 3], [3; 3])
    );
    env.shutdown_unharmed().await;
}

#[tokio::test]
async fn canary_is_rolled_back_once() {
    let env = TestEnv::installed(SimRelease::V4_0_17).await.without_jmx();
    let to = |release| format!("{} --to {release}", installer(&env, MARK));
    let paused =
        env.spawn_job("upgrade", &split_args(&to("4.1.9"))).wait_with_output().await.unwrap();
    assert_eq!(paused.status.code(), Some(4), "{paused:?}");
    run_with_kills(&env, "upgrade --back", &split_args(&to("4.0.17"))).await;
    assert_eq!(env.nodetool_counts("help").iter().sum::<usize>(), 2);
    assert!((0..3).all(|node| env.sim.version(node) == SimRelease::V4_0_17));
    env.shutdown_unharmed().await;
}

#[tokio::test]
async fn repair_runs_each_segment_once() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    run_with_kills(&env, "repair", &split_args("--keyspace-name shop --segments 2")).await;
    assert_eq!((env.nodetool_counts("repair"), env.sim.unrepaired("shop")), ([2; 3], vec![]));
    env.shutdown_unharmed().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_uploads_once_and_restore_loads_once() {
    let env = TestEnv::small(SimRelease::V5_0_4, 2).await;
    let rows = env.order_rows();
    let job =
        run_with_kills(&env, "backup", &["--upload", &format!("{MARK}; {}", upload_command(&env))])
            .await;
    env.assert_each_ran("snapshot", 1);
    // Each node uploads its data, and then its manifest.
    env.assert_each_ran("help", 2);
    env.delete_order_sstables();
    let (tag, download) = (format!("backup-{job}"), download_command(&env));
    run_with_kills(
        &env,
        "restore",
        &[restore_flags(&tag, &download), split_args("--yes-through load")].concat(),
    )
    .await;
    assert_eq!(env.order_rows(), rows);
    assert_only_lost_imports_repeat(&env);
    assert_eq!(env.snapshot_counts(), [0; 2]);
    env.shutdown_unharmed().await;
}

/// Over JMX, the plugin repeats an import whose answer the kill has lost, and that takes only the
/// files that are left. A nodetool outlives the kill, so it runs once.
fn assert_only_lost_imports_repeat(env: &TestEnv) {
    if !env.jmx_flags.is_empty() {
        return env.assert_each_ran("import", 1);
    }
    env.assert_each_ran("import", 0);
    let imports = [0, 1].map(|node| env.sim.reads_of(node, "import"));
    assert!(matches!(imports, [2, 1 | 2] | [1, 2]), "{imports:?}");
}

/// Marks each transfer of SSTables.
fn mark_transfers(env: &TestEnv) {
    let script = r#"PATH=${PATH#*/bin:} exec rclone "$@""#;
    env.install_program("rclone", &format!("case $* in *--size-only*) {MARK} ;; esac\n{script}"));
}

#[tokio::test]
#[ignore = "needs rclone"]
async fn backup_to_the_store_uploads_once_and_restore_loads_once() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    let store = create_store(&env);
    mark_transfers(&env);
    let rows = env.order_rows();
    let tag = format!("backup-{}", run_with_kills(&env, "backup --store", &[&store]).await);
    env.assert_each_ran("snapshot", 1);
    env.assert_each_ran("help", 1);
    env.delete_order_sstables();
    let flags = format!("{store} --tag {tag} {ORDERS} --yes-through load");
    run_with_kills(&env, "restore --store", &split_args(&flags)).await;
    assert_eq!(env.order_rows(), rows);
    assert_only_lost_imports_repeat(&env);
    assert_eq!(env.snapshot_counts(), [0; 2]);
    env.shutdown_unharmed().await;
}

/// One node's list is damaged, so that node gets its rows from the repair.
#[tokio::test]
#[ignore = "needs rclone"]
async fn roll_back_from_a_damaged_backup_fills_all_nodes() {
    let (small, cql) = (TestEnv::small_spec(SimRelease::V5_0_4, 1, 2), Some(Default::default()));
    let env = TestEnv::from_spec(SimSpec { stores_rows: true, cql, ..small }).await;
    let (store, rows) = (create_store(&env), env.order_rows());
    env.run_job("backup", &["--store", &store, "--enforced-job-id", "2rwq63lq"]).await.code(0);
    let damage = r#"set -- "${0#file://}"/*/lists/*/*.txt; sed -i 1d "$1""#;
    assert!(
        std::process::Command::new("sh").args(["-c", damage, &store]).status().unwrap().success()
    );
    let delete = ["DELETE FROM shop.orders WHERE id = 2"];
    env.inspect("cql", &delete).await.code(0);
    assert_ne!(env.order_rows(), rows);
    let flags = format!(
        "{store} --tag backup-2rwq63lq {ORDERS} --accept-incomplete --quiet-time 1ms --segments 1 \
         --yes-through load"
    );
    run_with_kills(&env, "restore --roll-back --store", &split_args(&flags)).await;
    // The simulated repair also writes the rows that a node has.
    let mut restored = env.order_rows();
    restored.iter_mut().for_each(Vec::dedup);
    assert_eq!(restored, rows);
    env.shutdown_unharmed().await;
}

#[tokio::test]
#[ignore = "needs rclone"]
async fn node_is_restored_from_the_store_and_joins_once() {
    let (env, store) = with_store().await;
    let rows = env.order_rows();
    let job = env.spawn_job("backup", &["--store", &store]).wait_with_output().await.unwrap();
    let output = String::from_utf8(job.stdout).unwrap();
    let tag = output.rsplit_once("backed up as ").unwrap().1.trim();
    mark_transfers(&env);
    env.sim.kill(1);
    let host = env.sim.nodes()[1].address;
    let flags =
        format!("{store} --tag {tag} --host {host} --allow-old-backup --yes-through install");
    run_with_kills(&env, "restore-node --store", &split_args(&flags)).await;
    // It starts once outside the ring, and once to join.
    assert_eq!((env.nodetool_counts("help"), env.launch_counts()), ([0, 1, 0], [0, 0, 2]));
    assert_eq!(env.order_rows(), rows);
    env.shutdown().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn scrub_works_once_in_each_mode() {
    let env = TestEnv::installed(SimRelease::V4_0_17).await;
    let flags = format!("{ORDERS} {}", two_targets(&env));
    // Every scrub leaves a snapshot of its own.
    let scrubs = || per_node(|node| env.sim.disk(node).snapshots().len());
    run_with_kills(&env, "scrub --mode online", &split_args(&flags)).await;
    assert_eq!((scrubs(), env.launch_counts()), ([1, 1, 0], [0; 3]));
    run_with_kills(&env, "scrub --mode offline", &split_args(&flags)).await;
    assert_eq!((scrubs(), env.launch_counts()), ([2, 2, 0], [0, 1, 1]));
    let flags = format!("{flags} --all-sstables --yes-through delete");
    run_with_kills(&env, "scrub --mode delete", &split_args(&flags)).await;
    assert_eq!((env.nodetool_counts("repair"), env.launch_counts()), ([1, 1, 0], [0, 2, 2]));
    env.shutdown_unharmed().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn flatten_moves_each_row_once() {
    let spec = SimSpec { data_directories: 2, ..TestEnv::installed_spec(SimRelease::V4_1_9) };
    let env = TestEnv::from_spec(spec).await;
    mark_yaml_writes(&env);
    let rows = env.order_rows();
    run_with_kills(&env, "flatten", &split_args(&two_targets(&env))).await;
    assert_eq!(per_node(|node| env.sim.disk(node).data_directories().len()), [1, 1, 2]);
    // One write locks the yaml, and one names the directory.
    assert_eq!(
        (env.order_rows(), env.nodetool_counts("help"), env.launch_counts()),
        (rows, [2, 2, 0], [0, 1, 1])
    );
    env.shutdown_unharmed().await;
}

#[tokio::test]
async fn each_script_runs_once() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    (0..2).for_each(|node| env.sim.disk(node).take_snapshot("old", Duration::from_hours(720)));
    let class = r#"{"class":"Leveled"}"#;
    env.install_program("java", &format!("cat >/dev/null; echo '{class}'"));
    let change =
        format!("{ORDERS} --jmxterm-jar-location /dev/null --compaction-parameters-json {class}");
    for (name, flags, call) in [
        ("flush", "", "flush"),
        ("compact", ORDERS, "compact"),
        ("cleanup", "", "cleanup"),
        ("upgradesstables", "", "upgradesstables"),
        ("snapshot", "--tag new", "snapshot"),
        ("clear-snapshots", "", "clearsnapshot"),
        ("change-compaction", &change, "compact"),
    ] {
        let once_more = env.sim.calls_of(0, call).len() + 1;
        run_with_kills(&env, name, &split_args(flags)).await;
        env.assert_each_ran(call, once_more);
    }
    run_with_kills(&env, "status", &split_args("--keyspace-name shop")).await;
    // quorate's own calls of `status` name no keyspace.
    let asked = |node| env.sim.calls_of(node, "status").concat().concat().matches("shop").count();
    assert_eq!([0, 1].map(asked), [1; 2]);
    env.shutdown_unharmed().await;
}
