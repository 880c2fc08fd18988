//! Tests of a rollback's preconditions and of what it restores.
use crate::{
    installs::DNF,
    machine::MockNode,
    nodes::{rollback_args, upgrade_args},
};
use serde_json::json;

const SLOW: &str = "echo no-answer >not-healthy";

#[test]
fn slow_start_without_a_way_back_keeps_running() {
    let machine = MockNode::on("3.11.17");
    let flushes = format!("{SLOW}; touch data/data/system/local-1/nb-2-big-Data.db");
    let failure = machine.run("canary", &upgrade_args("4.0.17", &flushes)).unwrap_err();
    assert!(
        failure.code == "no-way-back" && failure.message.contains("wasn't stopped"),
        "{failure}"
    );
    assert_eq!(machine.calls(), "drain, stop, install 4.0.17, stop, start");
}

#[test]
fn node_restarts_if_its_drain_closes_the_way_back() {
    let machine = MockNode::on("3.11.17");
    let flushes = format!("{SLOW}; echo touch data/data/system/local-1/nb-2-big-Data.db >on-drain");
    let failure = machine.run("canary", &upgrade_args("4.0.17", &flushes)).unwrap_err();
    assert!(failure.message.contains("was started again"), "{failure}");
    assert_eq!(machine.running().unwrap(), "4.0.17");
}

#[test]
fn back_refuses_the_old_mode_on_new_sstables() {
    let machine = MockNode::on("5.0.3");
    machine.run("canary", &upgrade_args("5.0.4", "")).unwrap();
    machine.run("scm-1", &json!({"to": "5.0.4", "storage-mode": "NONE"})).unwrap();
    machine.sh("touch data/data/system/local-1/oa-2-big-Data.db; rm calls");
    for stage in ["check", "back"] {
        let failure = machine.run(stage, &rollback_args("5.0.3", false)).unwrap_err();
        assert!(failure.message.contains("mode CASSANDRA_4"), "{failure}");
    }
    assert_eq!(machine.calls(), "");
    machine.sh("echo 'storage_compatibility_mode: UPGRADING' | tee -a .quorate-upgrade/*/*/yaml");
    machine.run("back", &rollback_args("5.0.3", false)).unwrap();
    assert_eq!(machine.sh("grep -c UPGRADING conf/cassandra.yaml; cat running"), "1, 5.0.3");
}

/// A node of 4.1 on Java 8, and an install of 5.0 that brings Java 17. As with Debian's
/// alternatives, the newer Java becomes the default unless one was chosen.
fn on_java_8() -> (MockNode, serde_json::Value) {
    let machine = MockNode::on("4.1.9");
    for (name, version) in [("java8", "1.8.0_402"), ("java17", "17.0.2")] {
        machine.program(name, &format!("echo 'openjdk version \"{version}\"' >&2"));
    }
    machine.program(
        "update-alternatives",
        "if [ $1 = --set ]; then touch chosen; ln -sf $3 usr/bin/java
         else for java in $HOME/bin/java?*; do echo \"$java - priority 1\"; done; fi",
    );
    machine.sh("mkdir -p usr/bin etc/alternatives; ln -s $HOME/bin/java8 usr/bin/java");
    (machine, upgrade_args("5.0.4", "[ -f chosen ] || ln -sf $HOME/bin/java17 usr/bin/java"))
}

#[test]
fn default_java_follows_the_release_both_ways() {
    let (machine, forward) = on_java_8();
    let default = || machine.sh("basename $(readlink usr/bin/java)");
    for _ in 0..2 {
        machine.run("canary", &forward).unwrap();
        assert_eq!(default(), "java17");
        machine.run("back", &rollback_args("4.1.9", false)).unwrap();
        assert_eq!(default(), "java8");
    }
}

/// A node whose process is visible until the install, which leaves a nodetool that cannot run.
fn with_broken_nodetool(then: &str) -> (MockNode, serde_json::Value) {
    let machine = MockNode::on("4.1.9");
    let words = "java -Xmx1G -cp $HOME/conf:x org.apache.cassandra.service.CassandraDaemon";
    machine.sh(&format!("mkdir 7; printf '%s\\0' {words} >7/cmdline"));
    (machine, upgrade_args("5.0.4", &format!("echo no-answer >not-stopped; {then}")))
}

#[test]
fn broken_nodetool_blocks_neither_upgrade_nor_rollback() {
    let (machine, forward) = with_broken_nodetool("rm -rf 7");
    machine.run("canary", &forward).unwrap();
    assert_eq!(machine.running().unwrap(), "5.0.4");
    machine.sh("rm running");
    machine.run("back", &rollback_args("4.1.9", false)).unwrap();
    assert_eq!(machine.running().unwrap(), "4.1.9");

    let (machine, forward) = with_broken_nodetool("rm -rf 7; exit 1");
    assert_eq!(machine.run("canary", &forward).unwrap_err().code, "rolled-back");
}

#[test]
fn stop_is_not_assumed_if_the_process_remains_or_was_invisible() {
    let (remaining, forward) = with_broken_nodetool(":");
    for machine in [remaining, MockNode::on("4.1.9")] {
        let failure = machine.run("canary", &forward).unwrap_err();
        assert!(failure.message.contains("only partly upgraded"), "{failure}");
    }
}

#[test]
fn back_refuses_if_the_old_java_is_gone() {
    let (machine, forward) = on_java_8();
    machine.run("canary", &forward).unwrap();
    machine.sh("rm bin/java8 calls");
    let mut args = rollback_args("4.1.9", false);
    let failure = machine.run("back", &args).unwrap_err();
    assert!(failure.message.contains("needs Java 8") && machine.calls().is_empty(), "{failure}");
    args["any-java"] = json!(true);
    machine.run("back", &args).unwrap();
}

#[test]
fn service_with_its_own_java_leaves_the_default_alone() {
    let (machine, forward) = on_java_8();
    let words = "$HOME/bin/java17 -cp $HOME/conf:x org.apache.cassandra.service.CassandraDaemon";
    machine.sh(&format!("mkdir 7; printf '%s\\0' {words} >7/cmdline"));
    machine.run("canary", &forward).unwrap();
    machine.run("back", &rollback_args("4.1.9", false)).unwrap();
    machine.sh("[ ! -e chosen ]");
}

#[test]
fn dnf_keeps_the_settings_of_the_service() {
    let machine = MockNode::on("4.0.17");
    let files = "etc/default/cassandra etc/security/limits.d/cassandra.conf \
                 usr/share/cassandra/cassandra.in.sh";
    files.split(' ').for_each(|file| machine.write(file, "edited\n"));
    let overwrites = format!("case $* in *.rpm) echo stock | tee {files} ;; esac");
    machine.program("dnf", &format!("{DNF}\ncase $* in *only*) exit ;; esac\n{overwrites}"));
    for stage in ["fetch", "canary"] {
        machine.run(stage, &json!({"to": "4.1.9", "install": "dnf"})).unwrap();
    }
    assert_eq!(machine.sh(&format!("cat {files}")), "edited, edited, stock");
    machine.run("back", &json!({"to": "4.0.17", "install": "dnf", "back": true})).unwrap();
    assert_eq!(machine.sh(&format!("cat {files}")), "edited, edited, edited");
}

/// The files are those that quorate 0.1.0 leaves: no Java, no heap and no files of the service.
#[test]
fn back_works_with_a_record_of_0_1_0() {
    let (machine, _) = on_java_8();
    machine.program("dnf", DNF);
    machine.run("check", &rollback_args("4.1.9", false)).unwrap();
    machine.sh("echo 5.0.4 | tee installed >running; ln -sf $HOME/bin/java17 usr/bin/java
         mkdir -p var/cache/quorate/4.1.9; echo 4.1.9 >var/cache/quorate/4.1.9/c.rpm
         mkdir -p .quorate-upgrade/192.0.2.1
         cd .quorate-upgrade/*; mkdir -p pre/replaced; cp -r ~/conf pre; cp ~/conf/*.yaml pre/yaml
         echo 'concurrent_reads: 1' >~/conf/cassandra.yaml
         printf '%s\\n' 'from 4.1.9' 'to 5.0.4' 'tag pre' \"conf $HOME/conf\" \
           \"yaml $HOME/conf/cassandra.yaml\" \"storage $HOME/data\" \"data $HOME/data/data\" \
           \"other $HOME/data/commitlog\" 'phase new' >record");
    for stage in ["check", "back"] {
        machine.run(stage, &json!({"to": "4.1.9", "install": "dnf", "back": true})).unwrap();
    }
    let state = machine.sh("cat running conf/cassandra.yaml; basename $(readlink usr/bin/java)");
    assert_eq!(state, "4.1.9, num_tokens: 16, java8");
}

#[test]
fn another_spelling_of_a_directory_is_no_change() {
    let machine = MockNode::on("4.0.17");
    let respells =
        "ln -s data/data disk; echo \"data_file_directories: [$HOME//disk]\" >>conf/cassandra.yaml";
    machine.run("canary", &upgrade_args("4.1.9", respells)).unwrap();
    machine.run("back", &rollback_args("4.0.17", false)).unwrap();
}

#[test]
fn uncontrollable_service_refuses_before_any_drain() {
    let (machine, forward) = (MockNode::ready("4.0.17", "11"), upgrade_args("4.1.9", ""));
    let refuses = |stages: [&str; 2], args| {
        machine.sh("touch not-service-controllable; rm -f calls");
        for stage in stages {
            let failure = machine.run(stage, args).unwrap_err();
            assert_eq!(machine.calls(), "", "{stage}: {failure}");
        }
        machine.sh("rm not-service-controllable");
        for stage in stages {
            machine.run(stage, args).unwrap();
        }
    };
    let backward = rollback_args("4.0.17", false);
    refuses(["check", "canary"], &forward);
    refuses(["check", "back"], &backward);
}

#[test]
fn snapshot_rollback_keeps_links_and_foreign_files() {
    let machine = MockNode::on("3.11.17");
    machine.write("conf/cassandra-env.sh", "A=1\n");
    let forward = upgrade_args("4.0.17", "");
    machine.run("snapshot", &forward).unwrap();
    machine.sh("mv data/data/shop/t-1 ssd; ln -s $PWD/ssd data/data/shop/t-1; mkdir ssd/lost+found
        mv ssd/.index index; ln -s ../index ssd/.index
        mkdir -p nfs/www; echo page >nfs/www/a; ln -s $PWD/nfs data/data");
    machine.program(
        "df",
        "echo; case $2 in */t-1) echo a 9 9 9 1% / ;; *) echo a 9 9 9000000 1% / ;; esac",
    );
    let failure = machine.run("check", &forward).unwrap_err();
    assert!(failure.message.contains("shop/t-1"), "{failure}");
    machine.program("df", "echo; echo a 9 9 9000000 1% /");
    machine.run("canary", &forward).unwrap();
    machine.sh("echo new | tee ssd/nb-2-big-Data.db index/nb-2-big-Data.db");
    let failure = machine.run("back", &rollback_args("3.11.17", true)).unwrap_err();
    assert_eq!(failure.code, quorate_sdk::STAYS_OUT, "{failure}");
    let files = "test -L ssd/.index && ls ssd/lost+found && cat ssd/*.db index/* nfs/www/a";
    assert_eq!(machine.sh(files), "old, old, page");
}
