//! Tests of the upgrade and rollback of one node.
use crate::machine::MockNode;
use quorate_sdk::{Outcome, STAYS_OUT};
use serde_json::{Value, json};

const INSTALL: &str = "echo install $VERSION >>calls; echo $VERSION >installed";
const BREAK: &str = "echo 'unknown: 1' >>$CONF_DIR/cassandra.yaml";

/// Arguments whose install does something more for the new release.
pub(crate) fn upgrade_args(release: &str, more: &str) -> Value {
    let script = format!("{INSTALL}; [ $VERSION = {release} ] || exit 0; {more}");
    json!({"to": release, "install-script": script})
}

pub(crate) fn rollback_args(release: &str, from_snapshot: bool) -> Value {
    json!({"to": release, "install-script": INSTALL, "back": true, "from-snapshot": from_snapshot})
}

#[test]
fn stops_before_install_and_upgrades_once() {
    let (machine, args) = (MockNode::on("4.0.17"), upgrade_args("4.1.9", ""));
    machine.run("canary", &args).unwrap();
    assert_eq!(machine.run("canary", &args), Ok(Outcome::skipped("already runs 4.1.9")));
    assert_eq!(machine.calls(), "drain, stop, install 4.1.9, stop, start");
}

#[test]
fn failed_drain_never_stops_the_node() {
    let machine = MockNode::on("4.0.17");
    machine.sh("touch refuses-drain");
    for _ in 0..2 {
        machine.run("canary", &upgrade_args("4.1.9", "")).unwrap_err();
    }
    assert_eq!(machine.calls(), "");
}

#[test]
fn service_started_by_install_is_stopped_first() {
    let mut args = upgrade_args("4.1.9", "cp installed running");
    args["config-script"] = json!("[ ! -f running ] && echo configure $FROM_VERSION >>calls");
    let machine = MockNode::on("4.0.17");
    machine.run("roll", &args).unwrap();
    assert!(machine.calls().ends_with("stop, configure 4.0.17, start"));
}

#[test]
fn rollback_restores_configuration() {
    for (fault, told) in [
        ("rm -r conf; exit 7", "installing 5.0.4: exit status 7"),
        (BREAK, "ERROR Invalid yaml"),
        ("echo 5.0.3 >installed", "runs 5.0.3, not 5.0.4"),
        ("echo 'hints_directory: /h' >conf/cassandra.yaml", "directories have changed"),
        (
            "echo 'storage_compatibility_mode: NONE' >conf/cassandra.yaml",
            "CASSANDRA_4 for the first start",
        ),
    ] {
        let machine = MockNode::on("4.1.9");
        let failure = machine.run("canary", &upgrade_args("5.0.4", fault)).unwrap_err();
        assert!(failure.code == "rolled-back" && failure.message.contains(told), "{failure}");
        assert_eq!(machine.sh("cat running conf/cassandra.yaml"), "4.1.9, num_tokens: 16");
    }
}

#[test]
fn serving_node_is_not_rolled_back() {
    let machine = MockNode::on("4.0.17");
    machine.run("canary", &upgrade_args("4.1.9", "echo hints >not-healthy")).unwrap_err();
    assert_eq!(machine.running().unwrap(), "4.1.9");
}

#[test]
fn stopped_node_remembers_old_release() {
    let machine = MockNode::on("4.0.17");
    let broken = json!({"to": "4.1.9", "install-script": "rm -rf conf installed; exit 1"});
    let failure = machine.run("canary", &broken).unwrap_err();
    assert!(failure.message.starts_with("the node is stopped"), "{failure}");
    assert_eq!(
        machine.run("canary", &upgrade_args("4.1.9", BREAK)).unwrap_err().code,
        "rolled-back"
    );
    assert_eq!(machine.running().unwrap(), "4.0.17");
}

#[test]
fn back_leads_only_to_the_release_before() {
    let machine = MockNode::on("4.0.17");
    machine.run("canary", &upgrade_args("4.1.9", "echo 'a: 1' >>conf/cassandra.yaml")).unwrap();
    assert_eq!(machine.run("check", &rollback_args("4.0.1", false)).unwrap_err().code, "record");
    machine.run("back", &rollback_args("4.0.17", false)).unwrap();
    assert_eq!(machine.sh("cat running conf/cassandra.yaml"), "4.0.17, num_tokens: 16");
    assert_eq!(machine.sh("cat .quorate-upgrade/*/*/replaced/*"), "num_tokens: 16, a: 1");
}

#[test]
fn impossible_rollback_leaves_node_running() {
    let machine = MockNode::on("4.0.17");
    machine.run("canary", &upgrade_args("4.1.9", "")).unwrap();
    machine.sh("touch data/data/shop/t-1/nb-3fw2_0tj4_2w3ma2cpyegc8l3wdd-big-Data.db; rm calls");
    machine.sh("rm -r data/data/*/*/snapshots");
    assert!(
        machine
            .run("back", &rollback_args("4.0.17", false))
            .unwrap_err()
            .message
            .contains("nb+uuid")
    );
    assert!(
        machine
            .run("back", &rollback_args("4.0.17", true))
            .unwrap_err()
            .message
            .contains("no longer exists")
    );
    assert_eq!(machine.calls(), "");
}

#[test]
fn unsafe_rollback_leaves_node_running() {
    let uuids = "echo 'uuid_sstable_identifiers_enabled : true' >>conf/cassandra.yaml; \
                 touch data/data/shop/t-1/nb-3fw2_0tj4_2w3ma2cpyegc8l3wdd-big-Data.db";
    let disk = "echo \"data_file_directories: [$PWD/data/data, /new]\" >>conf/cassandra.yaml";
    for (change, why) in [(uuids, "UUIDs in their names"), (disk, "does not list /new")] {
        let machine = MockNode::on("4.1.8");
        machine.sh("echo 'uuid_sstable_identifiers_enabled: &off false' >>conf/cassandra.yaml");
        machine.run("canary", &upgrade_args("4.1.9", "")).unwrap();
        machine.sh(&format!("sed -i /^uuid_/d conf/cassandra.yaml; {change}; rm calls"));
        let failure = machine.run("back", &rollback_args("4.1.8", true)).unwrap_err();
        assert!(failure.message.contains(why) && machine.calls().is_empty(), "{failure}");
    }
    let machine = MockNode::on("4.1.8");
    machine.sh(uuids);
    machine.run("canary", &upgrade_args("4.1.9", "")).unwrap();
    machine.sh("echo 'saved_caches_directory: /caches' >>conf/cassandra.yaml");
    machine.run("back", &rollback_args("4.1.8", false)).unwrap();
}

#[test]
fn later_job_does_not_roll_back_down_node() {
    let (machine, args) = (MockNode::on("4.0.17"), upgrade_args("4.1.9", ""));
    machine.run("canary", &args).unwrap();
    machine.sh("rm running calls; echo later >job; echo 'unknown: 1' >>conf/cassandra.yaml");
    assert_eq!(machine.run("canary", &args).unwrap_err().code, "down");
    assert_eq!(machine.calls(), "");
}

#[test]
fn cleared_snapshot_is_taken_again() {
    let (machine, args) = (MockNode::on("4.0.17"), upgrade_args("4.1.9", ""));
    machine.run("snapshot", &args).unwrap();
    machine.sh("rm -r data/data/*/*/snapshots");
    machine.run("roll", &args).unwrap();
    assert_eq!(machine.sh("cat data/data/shop/t-1/snapshots/pre-*/*.db"), "old");
}

#[test]
fn snapshot_rollback_stays_out_until_repaired() {
    let machine = MockNode::on("3.11.17");
    machine.write("conf/cassandra-env.sh", "A=1\n");
    let writes =
        "cd data; echo log >commitlog/1; cd data/shop/t-1; rm me-*; echo new >nb-2-big-Data.db";
    let args = upgrade_args("4.0.17", &format!("{BREAK}; {writes}"));
    machine.run("snapshot", &args).unwrap();
    assert_eq!(machine.run("canary", &args).unwrap_err().code, "no-way-back");
    assert!(machine.running().is_none() && !machine.calls().contains("install 3"));

    let args = rollback_args("3.11.17", true);
    let failure = machine.run("back", &args).unwrap_err();
    assert_eq!(failure.code, STAYS_OUT);
    assert!(failure.message.contains("`quorate continue job --retry-failed`"), "{failure}");
    let files = "cd data; cat commitlog/after*/1; cd data/shop/t-1; cat *.db .index/* s*/after*/*";
    assert_eq!(machine.sh(files), "log, old, old, new");
    for obstacle in
        ["echo 4.0.17 >neighbour", "mv neighbour refuses-repair", "mv refuses-repair loses-server"]
    {
        machine.sh("grep -q start_native_transport=false conf/cassandra-env.sh");
        machine.sh(obstacle);
        assert_eq!(machine.run("back", &args).unwrap_err().code, STAYS_OUT);
    }
    machine.sh("rm loses-server");
    machine.run("back", &args).unwrap();
    // Before 4.0, a repair that names no range would mark the data as repaired.
    assert!(machine.calls().ends_with("start, repair -full -st 0 -et 9 shop, enablebinary"));
    assert_eq!(machine.sh("cat conf/cassandra-env.sh"), "A=1");
}

#[test]
fn the_check_names_every_obstacle() {
    let (machine, args) = (MockNode::on("3.11.17"), upgrade_args("4.1.9", ""));
    machine.program("java", "echo 'openjdk version \"1.8.0_402\"' >&2");
    machine.program("df", "echo; echo 'disk 9 9 9000000 1% /'");
    machine.sh("mkdir -p data/data/system_auth/users-1/snapshots");
    machine.run("check", &args).unwrap();
    machine.sh("touch data/data/system_auth/users-1/me-1-big-Data.db");
    machine.program("java", "echo 'openjdk version \"17.0.2\"' >&2");
    machine.program("df", "echo; echo 'disk 9 9 9 1% /'");
    machine.sh("touch not-no-repair data/data/shop/t-1/shop-t-ka-1-Data.db");
    machine.sh("echo 'rpc_port: 1' >conf/cassandra.yaml");
    let failure = machine.run("check", &args).unwrap_err();
    for obstacle in
        ["1 GiB", "format ka", "has Java 17", "rpc_port", "system_auth.users", "no-repair"]
    {
        assert!(failure.message.contains(obstacle), "{obstacle}: {failure}");
    }
}

/// Reported on the dev list: 4.x to 5.0 takes three restarts, and their order was unclear.
#[test]
fn storage_modes_need_order_and_one_release() {
    let (machine, args) = (MockNode::on("5.0.4"), json!({"to": "5.0.4", "storage-mode": "NONE"}));
    assert!(machine.run("scm-2", &args).unwrap_err().message.contains("cannot change the mode"));
    for stage in ["settle", "scm-1", "scm-1", "scm-2", "scm-1"] {
        machine.run(stage, &args).unwrap();
    }
    assert_eq!(machine.calls().matches("drain, stop, start").count(), 2);
    assert!(machine.sh("cat conf/cassandra.yaml").ends_with("storage_compatibility_mode: NONE"));
    machine.sh("echo 4.1.9 >neighbour");
    assert_eq!(machine.run("settle", &args).unwrap_err().code, "mixed");
    machine.sh("rm neighbour; echo DN >neighbour-state");
    assert!(machine.run("settle", &args).unwrap_err().message.contains("is DN"));
}

#[test]
fn settle_warns_only_if_versions_are_mixed() {
    let (machine, args) = (MockNode::on("5.0.4"), json!({"to": "5.0.4"}));
    machine.run("settle", &args).unwrap();
    assert!(!machine.take_messages().contains("mixed versions"));
    machine.sh("echo 4.1.9 >neighbour");
    machine.run("settle", &args).unwrap();
    assert!(machine.take_messages().contains("mixed versions"));
}

/// CASSANDRA-20048: auto repair keeps running during an upgrade.
#[test]
fn the_check_warns_of_reaper_and_of_auto_repair() {
    let machine = MockNode::on("5.0.8");
    machine.program("df", "echo; echo 'disk 9 9 9000000 1% /'");
    machine.sh("echo reaper_db >keyspace");
    machine.run("check", &upgrade_args("5.0.9", "")).unwrap();
    assert_eq!(machine.sh("grep -oE 'Reaper|auto repair' said"), "Reaper, auto repair");
}

#[test]
fn retry_keeps_configuration_after_failed_drain() {
    let (machine, args) = (MockNode::on("4.0.17"), upgrade_args("4.1.9", ""));
    machine.sh("touch refuses-drain");
    machine.run("canary", &args).unwrap_err();
    machine.sh("rm refuses-drain; echo 'a: 1' >conf/cassandra.yaml");
    machine.run("canary", &args).unwrap();
    assert_eq!(machine.sh("cat running conf/cassandra.yaml"), "4.1.9, a: 1");
}

#[test]
fn rollback_reports_later_changes_and_omits_markers() {
    let machine = MockNode::on("4.0.17");
    machine.sh("touch conf/keys conf/keys.quorate-was");
    machine.run("canary", &upgrade_args("4.1.9", "echo 'a: 1' >>conf/cassandra.yaml")).unwrap();
    machine.sh("rm conf/*-was; echo new >conf/keys; touch -d tomorrow conf/keys");
    for stage in ["check", "back"] {
        machine.run(stage, &rollback_args("4.0.17", false)).unwrap();
    }
    assert!(machine.sh("cat said").ends_with("later changes to keys"));
    assert_eq!(machine.sh("ls conf"), "cassandra.yaml, keys");
}

#[test]
fn storage_mode_counts_only_after_restart() {
    let (machine, args) = (MockNode::on("5.0.4"), json!({"to": "5.0.4", "storage-mode": "NONE"}));
    machine.sh("echo 'storage_compatibility_mode: NONE' | tee conf/*.yaml >edited-since-start");
    assert!(machine.run("scm-1", &args).unwrap_err().message.contains("may not have loaded"));
    machine.sh("sed -i s/NONE/UPGRADING/ conf/cassandra.yaml");
    machine.run("scm-1", &args).unwrap();
    assert!(machine.calls().ends_with("drain, stop, start"));
}

#[test]
fn failed_mode_write_leaves_node_running() {
    let machine = MockNode::on("5.0.4");
    machine.sh("touch full");
    machine.run("scm-1", &json!({"to": "5.0.4", "storage-mode": "NONE"})).unwrap_err();
    assert!(machine.calls().ends_with("stop, start"));
}

#[test]
fn skipped_node_blocks_irreversible_stages() {
    let machine = MockNode::on("5.0.4");
    machine.sh("touch skipped");
    for stage in ["scm-1", "scm-2", "sstables"] {
        let failure = machine.run(stage, &json!({"to": "5.0.4"})).unwrap_err();
        assert!(failure.message.contains("skipped some"), "{failure}");
    }
    assert_eq!(machine.calls(), "");
}

#[test]
fn unrepaired_node_is_not_upgraded() {
    let machine = MockNode::on("4.1.9");
    machine.sh("echo 'JVM_OPTS=\"-Da=b\" # quorate until-repaired' >conf/cassandra-env.sh");
    let failure = machine.run("check", &upgrade_args("5.0.4", "")).unwrap_err();
    assert!(failure.message.contains("not repaired yet"), "{failure}");
}
