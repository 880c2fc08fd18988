//! SIGKILL in every stage of every procedure, then `continue`: the job ends, and by the simulator's
//! own record nothing was done twice.
//!
//! Each test shares one thread with its cluster. So no node answers while the test is kept from
//! running, and a busy machine can't let a stage end before its kill.
use crate::backup::{download, restoring, upload};
use crate::procedures::{each, words};
use crate::stage::{Stage, end_of, script};
use crate::upgrade::installer;
use quorate_sim::{SimSpec, Version};
use serde_json::Value;
use std::{collections::BTreeSet, os::unix::process::ExitStatusExt, time::Duration};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::time::{Instant, sleep_until};

/// The places of each job's kills, in order. `STAGE` is the start of the stage's first node.
/// `STAGE:CALL` is the middle of the next such call of nodetool, `service` or `sstablescrub`.
const PLACES: [(&str, &str); 18] = [
    ("configure", "check canary:help canary:drain canary:start roll:help roll:stop"),
    (
        "upgrade",
        "check fetch:statusbackup snapshot:snapshot canary:drain canary:help canary:start \
         roll:stop settle scm-1 scm-2 sstables:upgradesstables",
    ),
    ("upgrade --back", "check back:help settle"),
    ("repair", "check repair:repair repair:repair"),
    ("backup", "snapshot:snapshot upload:help upload:clearsnapshot"),
    ("restore", "check download tables:snapshot load:import clear"),
    ("scrub --mode online", "online:scrub"),
    ("scrub --mode offline", "check offline:sstablescrub"),
    ("scrub --mode delete", "check delete:stop delete:repair"),
    ("flatten", "check flatten:stop flatten:help flatten:help flatten:start"),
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

/// Marks the moment at which a new yaml is written and hasn't taken the old one's place.
fn mark_yaml_writes(stage: &Stage) {
    stage
        .program("mv", &format!("case $* in *cassandra.yaml) {MARK} ;; esac\nexec /bin/mv \"$@\""));
}

/// Runs a job of [`PLACES`] through all its kills to its end, and gives its id. `check` looks at
/// the nodes after each kill.
async fn killed_and(stage: &Stage, name: &str, flags: &[&str], check: impl Fn()) -> String {
    let places = words(PLACES.iter().find(|job| job.0 == name).unwrap().1);
    let places = Vec::from_iter(places.iter().map(|at| at.split_once(':').unwrap_or((at, ""))));
    let line = [&words(name), flags, &["--output", "json"]].concat();
    let hold_next = |from: usize| {
        stage.sim.let_go();
        let calls = places[from..].iter().filter(|place| !place.1.is_empty());
        calls.take(1).for_each(|place| stage.sim.hold(place.1));
    };
    hold_next(0);
    let mut child = stage.spawn(line[0], &line[1..]);
    let (mut events, mut job) = (Vec::<Value>::new(), String::new());
    for next in 0..=places.len() {
        let place = places.get(next);
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        // The call of the last kill still runs when the next process takes the job up.
        let mut holds_last = next > 0 && !places[next - 1].1.is_empty();
        let deadline = Instant::now() + Duration::from_secs(240);
        let is_reached = loop {
            let is_due = place.is_some_and(|(name, call)| {
                !holds_last && !call.is_empty() && events.last().map(stage_of) == Some(name)
            });
            let line = tokio::select! {
                line = lines.next_line() => line.unwrap(),
                () = stage.until(|sim| sim.held() > 0), if is_due => break true,
                () = sleep_until(deadline) => panic!("{place:?}: {}", told(&events)),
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
            let said = end_of(child).await;
            assert_eq!((place, said.code), (None, 0), "{}\n{}", told(&events), said.err);
            break;
        }
        child.kill().await.unwrap();
        assert_eq!(child.wait().await.unwrap().signal(), Some(9));
        check();
        job = events[0]["job"].as_str().unwrap().to_owned();
        child = stage.command(&["continue", &job, "--output", "json"]).spawn().unwrap();
    }
    let stages: BTreeSet<_> =
        events.iter().filter(|it| it["event"] == "started").map(stage_of).collect();
    assert_eq!(stages, places.iter().map(|place| place.0).collect(), "a stage had no kill");
    job
}

async fn killed(stage: &Stage, name: &str, flags: &[&str]) -> String {
    killed_and(stage, name, flags, || ()).await
}

/// The events of a script name no stage.
fn stage_of(event: &Value) -> &str {
    event["stage"].as_str().unwrap_or("main")
}

/// The last events, for a test that fails.
fn told(events: &[Value]) -> String {
    let last = &events[events.len().saturating_sub(15)..];
    Vec::from_iter(last.iter().map(Value::to_string)).join("\n")
}

#[test]
fn the_places_are_at_least_forty() {
    let distinct = PLACES.iter().map(|job| BTreeSet::from_iter(words(job.1)).len());
    assert!(distinct.sum::<usize>() >= 40);
}

#[tokio::test]
async fn configure_writes_and_restarts_once_and_every_yaml_is_the_old_or_the_new() {
    let stage = Stage::installed(Version::V5_0_4).await;
    mark_yaml_writes(&stage);
    let old = stage.yamls();
    let new = old.clone().map(|yaml| yaml.replace("s: 32", "s: 64"));
    let whole = || assert!(stage.yamls().iter().all(|now| old.contains(now) || new.contains(now)));
    let flags = words("--set concurrent_reads=64 --set concurrent_writes=64");
    killed_and(&stage, "configure", &flags, whole).await;
    assert_eq!(stage.yamls(), new);
    assert_eq!([stage.ran("help"), stage.ran("drain"), stage.launches()], [[1; 3]; 3]);
    stage.end_unharmed().await;
}

#[tokio::test]
async fn upgrade_installs_once_and_restarts_once_in_each_roll() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let rows = stage.orders();
    let fetch = script(&stage.home.path().join("fetch"), "nodetool statusbackup");
    let flags = format!(
        "{} --fetch-script {fetch} --to 5.0.4 --storage-mode NONE --sstables --soak-time 0s \
         --yes-through sstables",
        installer(&stage, MARK)
    );
    killed(&stage, "upgrade", &words(&flags)).await;
    for call in ["statusbackup", "help", "snapshot", "upgradesstables"] {
        assert_eq!(stage.ran(call), [1; 3], "{call}");
    }
    for node in 0..3 {
        assert_eq!(stage.sim.disk(node).setting("storage_compatibility_mode").unwrap(), "NONE");
    }
    assert_eq!((stage.orders(), stage.ran("drain"), stage.launches()), (rows, [3; 3], [3; 3]));
    stage.end_unharmed().await;
}

#[tokio::test]
async fn a_canary_is_taken_back_once() {
    let stage = Stage::installed(Version::V4_0_17).await;
    let to = |release| format!("{} --to {release}", installer(&stage, MARK));
    let paused = stage.spawn("upgrade", &words(&to("4.1.9"))).wait_with_output().await.unwrap();
    assert_eq!(paused.status.code(), Some(4), "{paused:?}");
    killed(&stage, "upgrade --back", &words(&to("4.0.17"))).await;
    assert_eq!(stage.ran("help").iter().sum::<usize>(), 2);
    assert!((0..3).all(|node| stage.sim.version(node) == Version::V4_0_17));
    stage.end_unharmed().await;
}

#[tokio::test]
async fn repair_runs_each_segment_once() {
    let stage = Stage::installed(Version::V4_1_9).await;
    killed(&stage, "repair", &words("--keyspace-name shop --segments 1")).await;
    assert_eq!((stage.ran("repair"), stage.sim.unrepaired("shop")), ([2; 3], vec![]));
    stage.end_unharmed().await;
}

#[tokio::test]
async fn backup_uploads_once_and_restore_loads_once() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let rows = stage.orders();
    let job = killed(&stage, "backup", &["--upload", &format!("{MARK}; {}", upload(&stage))]).await;
    // Each node uploads its data, and then its manifest.
    assert_eq!((stage.ran("snapshot"), stage.ran("help")), ([1; 3], [2; 3]));
    stage.lose_orders();
    let (tag, download) = (format!("backup-{job}"), download(&stage));
    killed(&stage, "restore", &[restoring(&tag, &download), words("--yes-through load")].concat())
        .await;
    assert_eq!((stage.orders(), stage.ran("import")), (rows, [1; 3]));
    assert_eq!(each(|node| stage.sim.disk(node).snapshots().len()), [0; 3]);
    stage.end_unharmed().await;
}

#[tokio::test]
async fn scrub_works_once_in_each_mode() {
    let stage = Stage::installed(Version::V4_0_17).await;
    // Every scrub leaves a snapshot of its own.
    let scrubs = || each(|node| stage.sim.disk(node).snapshots().len());
    killed(&stage, "scrub --mode online", &words(ORDERS)).await;
    assert_eq!((scrubs(), stage.launches()), ([1; 3], [0; 3]));
    killed(&stage, "scrub --mode offline", &words(ORDERS)).await;
    assert_eq!((scrubs(), stage.launches()), ([2; 3], [1; 3]));
    let flags = format!("{ORDERS} --all-sstables --yes-through delete");
    killed(&stage, "scrub --mode delete", &words(&flags)).await;
    assert_eq!((stage.ran("repair"), stage.launches()), ([1; 3], [2; 3]));
    stage.end_unharmed().await;
}

#[tokio::test]
async fn flatten_moves_each_row_once() {
    let spec = SimSpec { data_directories: 2, ..Stage::installation(Version::V4_1_9) };
    let stage = Stage::with(spec).await;
    mark_yaml_writes(&stage);
    let rows = stage.orders();
    killed(&stage, "flatten", &[]).await;
    assert_eq!(each(|node| stage.sim.disk(node).data_directories().len()), [1; 3]);
    // One write locks the yaml, and one names the directory.
    assert_eq!((stage.orders(), stage.ran("help"), stage.launches()), (rows, [2; 3], [1; 3]));
    stage.end_unharmed().await;
}

#[tokio::test]
async fn each_script_runs_once() {
    let stage = Stage::installed(Version::V4_1_9).await;
    (0..3).for_each(|node| stage.sim.disk(node).take_snapshot("old", Duration::from_hours(720)));
    let class = r#"{"class":"Leveled"}"#;
    stage.program("java", &format!("cat >/dev/null; echo '{class}'"));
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
        let once_more = stage.ran(call).map(|calls| calls + 1);
        killed(&stage, name, &words(flags)).await;
        assert_eq!(stage.ran(call), once_more, "{name}");
    }
    killed(&stage, "status", &words("--keyspace-name shop")).await;
    // quorate's own calls of `status` name no keyspace.
    let asked = |node| stage.sim.calls_of(node, "status").concat().concat().matches("shop").count();
    assert_eq!(each(asked), [1; 3]);
    stage.end_unharmed().await;
}
