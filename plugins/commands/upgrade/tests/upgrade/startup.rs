//! Tests of the start-up checks that run before any node is stopped.
use crate::{machine::MockNode, nodes::upgrade_args};
use serde_json::{Value, json};

const YAML: &str = "conf/cassandra.yaml";
const REMOVED: &str = "commitlog_sync_batch_window_in_ms";
const AGENT: &str = "JVM_OPTS=\"$JVM_OPTS -javaagent:$CASSANDRA_HOME/lib/jamm-0.3.2.jar\"\n";

fn with(mut args: Value, name: &str, value: impl Into<Value>) -> Value {
    args[name] = value.into();
    args
}

/// Runs a stage that has to refuse the node, and returns its message.
fn refusal(machine: &MockNode, stage: &str, args: &Value) -> String {
    let failure = machine.run(stage, args).expect_err(stage);
    assert_eq!((&*failure.code, &*machine.calls()), ("not-ready", ""), "{failure}");
    failure.message
}

/// Runs a stage that has to pass, and returns its warnings.
fn warnings(machine: &MockNode, stage: &str, args: &Value) -> String {
    machine.take_messages();
    machine.run(stage, args).unwrap();
    machine.take_messages()
}

/// Without namespaces a config script isn't tried, and what remains is a warning.
fn can_isolate(machine: &MockNode) -> bool {
    let unshare = "unshare $([ $(id -u) = 0 ] || echo -r) -mnpf --mount-proc setpriv -d >&2";
    machine.sh(&format!("if {unshare}; then echo yes; fi")) == "yes"
}

/// Turns a node of 4.1 into one that runs from the link `c`, and returns the upgrade to 5.0.
fn tarball(machine: &MockNode) -> Value {
    let sha256 = machine.sh("mkdir -p old/lib new/lib new/conf; mv conf installed old; ln -s old c
         ln -s c/conf c/installed .; touch old/lib/jamm-0.3.2.jar; echo 5.0.4 >new/installed
         touch new/lib/apache-cassandra-5.0.4.jar new/lib/jamm-0.4.0.jar
         echo 'JVM_OPTS=\"$JVM_OPTS -javaagent:$CASSANDRA_HOME/lib/jamm-0.4.0.jar\"' \
           >new/conf/cassandra-env.sh
         tar -czf upload new; sha256sum upload | cut -c 1-64");
    let upload = json!({"name": "upload", "sha256": sha256, "size": 1});
    json!({"to": "5.0.4", "link": machine.path("c"), "tarball": upload})
}

#[test]
fn check_refuses_keys_that_the_release_lacks() {
    for (from, release, key) in [
        ("4.1.9", "5.0.4", REMOVED),
        ("4.0.17", "5.0.99", REMOVED),
        ("3.11.17", "4.1.9", "thrift_max_message_length_in_mb"),
    ] {
        let (machine, args) = (MockNode::ready(from, "11"), upgrade_args(release, ""));
        machine.write(YAML, &format!("\"{key}\": 2\n"));
        assert!(refusal(&machine, "check", &args).contains(key));
        assert!(
            warnings(&machine, "check", &with(args, "ignore-startup-check", true)).contains(key)
        );
        let converts = upgrade_args(release, "sed -i /_in_/d $CONF_DIR/cassandra.yaml");
        assert!(warnings(&machine, "check", &converts).contains(key));
    }
}

#[test]
fn config_script_is_tried_and_changes_nothing_live() {
    let machine = MockNode::ready("4.1.9", "11");
    let yaml = format!("{REMOVED}: 2\nnum_tokens: 16");
    machine.write(YAML, &yaml);
    let script = |text: &str| with(upgrade_args("5.0.4", ""), "config-script", text);
    let careless = script("touch ~/touched; echo 'a: 1' >~/conf/cassandra.yaml");
    assert!(warnings(&machine, "check", &careless).contains("cannot test"));
    if can_isolate(&machine) {
        let by_its_path = script("#!/bin/sh -e\nsed -i /window/d ~/conf/cassandra.yaml");
        assert_eq!(warnings(&machine, "check", &by_its_path), "");
        assert!(refusal(&machine, "check", &script("true")).contains(REMOVED));
        let breaks = script("echo 'a: [' >$CONF_DIR/cassandra.yaml");
        assert!(refusal(&machine, "check", &breaks).contains("after --config-script"));
    }
    machine.program("unshare", "echo 'Operation not permitted' >&2; exit 1");
    let said = warnings(&machine, "check", &careless);
    assert!(said.contains("not permitted") && said.contains(REMOVED), "{said}");
    assert_eq!(machine.sh(&format!("[ ! -e touched ]; cat {YAML}")), yaml.replace('\n', ", "));
}

#[test]
fn config_script_cannot_make_live_files_writable() {
    let machine = MockNode::ready("4.1.9", "11");
    let remounts = "mount -o remount,bind,rw $(findmnt -nT ~ -o TARGET | tail -n 1); touch ~/new";
    let args = with(upgrade_args("5.0.4", ""), "config-script", remounts);
    assert!(warnings(&machine, "check", &args).contains("cannot test"));
    machine.sh("[ ! -e new ]");
}

#[test]
fn rpm_with_absolute_names_leaves_live_files_alone() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    for release in ["4.1.9", "5.0.4"] {
        machine.write(&format!("var/cache/quorate/{release}/c.rpm"), release);
    }
    machine.write("usr/share/cassandra/cassandra.in.sh", "4.1.9");
    machine.program("dnf", "");
    machine.program("rpm2cpio", "cat $1");
    // As GNU cpio with a member whose name starts at the root.
    machine.program(
        "cpio",
        "case $* in *--no-absolute-filenames*) ;; *) cd ;; esac
         mkdir -p usr/share/cassandra; cat >usr/share/cassandra/cassandra.in.sh",
    );
    assert_eq!(warnings(&machine, "fetch", &json!({"to": "5.0.4", "install": "dnf"})), "");
    assert_eq!(machine.sh("cat usr/share/cassandra/cassandra.in.sh"), "4.1.9");
}

#[test]
fn jar_beside_the_installation_is_not_missing() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    machine.write("agents/own.jar", "");
    machine.write("conf/cassandra-env.sh", &AGENT.replace("lib/jamm-0.3.2", "../agents/own"));
    let args = tarball(&machine);
    assert_eq!(warnings(&machine, "fetch", &args), "");
    machine.sh("ln -s ../../agents/own.jar c-5.0.4/lib");
    machine.write("conf/cassandra-env.sh", &AGENT.replace("jamm-0.3.2", "own"));
    assert_eq!(warnings(&machine, "fetch", &args), "");
}

#[test]
fn fetch_refuses_a_jar_that_the_tarball_lacks() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    machine.write("conf/cassandra-env.sh", AGENT);
    let args = tarball(&machine);
    assert!(refusal(&machine, "fetch", &args).contains("c/lib/jamm-0.3.2.jar"));
    if can_isolate(&machine) {
        let stock = "cp ~/c/conf.dist/cassandra-env.sh $CONF_DIR; touch ~/c/lib/own.jar";
        assert_eq!(warnings(&machine, "fetch", &with(args, "config-script", stock)), "");
        machine.sh("[ ! -e old/lib/own.jar ]; [ ! -e c-5.0.4/lib/own.jar ]; grep 0.3.2 conf/*.sh");
    }
}

#[test]
fn fetch_refuses_options_that_end_the_start() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    let args = tarball(&machine);
    machine.write("conf/jvm11-server.options", "-XX:+UseConcMarkSweepGC\n");
    assert_eq!(warnings(&machine, "fetch", &args), "");
    machine.sh("mv conf/jvm11-server.options conf/jvm-server.options");
    assert!(refusal(&machine, "fetch", &args).contains("UseConcMarkSweepGC"));
    let other_java = with(args.clone(), "any-java", true);
    assert!(warnings(&machine, "fetch", &other_java).contains("UseConcMarkSweepGC"));
    machine.write("conf/cassandra-env.sh", "echo set both sizes; exit 1");
    assert!(refusal(&machine, "fetch", &args).contains("set both sizes"));
}

#[test]
fn packages_keep_edited_files_and_may_bring_java() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    for (release, jamm) in [("4.1.9", "0.3.2"), ("5.0.4", "0.4.0")] {
        let root = format!("var/cache/quorate/{release}/c.deb");
        machine.write(&format!("{root}/usr/share/cassandra/lib/jamm-{jamm}.jar"), "");
        machine.write(&format!("{root}/usr/share/cassandra/cassandra.in.sh"), release);
        let env = AGENT.replace("0.3.2", jamm);
        machine.write(&format!("{root}/etc/cassandra/cassandra-env.sh"), &env);
    }
    machine.sh("cp -r var/cache/quorate/4.1.9/c.deb/* .; mv conf/* etc/cassandra; rmdir conf
         ln -s etc/cassandra conf; touch usr/share/cassandra/lib/own.jar
         echo -javaagent:$HOME/usr/share/cassandra/lib/own.jar=7070 >conf/jvm-server.options");
    machine.program("dpkg-deb", "cp -r $2/. $3");
    machine.program("apt-get", "");
    let args = json!({"to": "5.0.4", "install": "apt"});
    assert_eq!(warnings(&machine, "fetch", &args), "");

    machine.program("apt-get", "echo 'Inst openjdk-17-jre-headless (17.0.2 Debian [amd64])'");
    machine.sh("echo '# mine' | tee -a conf/cassandra-env.sh usr/share/cassandra/cassandra.in.sh");
    assert!(refusal(&machine, "fetch", &args).contains("jamm-0.3.2.jar"));
    let said = machine.take_messages();
    assert!(said.contains("openjdk-17-jre-headless") && said.contains("cassandra.in.sh"), "{said}");
}

#[test]
fn changed_heap_is_named_before_and_after() {
    let machine = MockNode::ready("3.11.17", "1.8.0_402");
    machine.write("conf/jvm.options", "-Xms31G\n-Xmx31G\n");
    let process = |heap| {
        let words = format!(
            "java -Xmx{heap} -cp $HOME/conf:x org.apache.cassandra.service.CassandraDaemon"
        );
        format!("mkdir -p 7; printf '%s\\0' {words} >7/cmdline")
    };
    let args = upgrade_args("4.0.17", &process("8G"));
    assert!(warnings(&machine, "check", &args).contains("from 31G to a default"));
    machine.write("conf/jvm-server.options", "-Xmx31744M\n");
    machine.sh(&process("31G"));
    assert_eq!(warnings(&machine, "check", &args), "");
    assert!(warnings(&machine, "canary", &args).contains("changed from 31G to 8G"));
}

#[test]
fn encrypted_peers_on_3_need_the_legacy_port() {
    let (machine, args) = (MockNode::ready("3.11.17", "1.8.0_402"), upgrade_args("4.0.17", ""));
    let encrypts = |scope, more| {
        let yaml = format!("server_encryption_options:\n  internode_encryption: {scope}\n{more}");
        machine.write(YAML, &yaml);
    };
    for (scope, more) in [
        ("dc", ""),
        ("all", "  enable_legacy_ssl_storage_port: true"),
        ("all", "ssl_storage_port: 7000"),
    ] {
        encrypts(scope, more);
        assert_eq!(warnings(&machine, "check", &args), "");
    }
    encrypts("all", "");
    assert!(refusal(&machine, "check", &args).contains("enable_legacy_ssl_storage_port"));

    // The last chance, for a config script that couldn't be tried: 4.0 is never started.
    machine.sh("echo 3.11.17 >neighbour");
    assert_eq!(machine.run("canary", &args).unwrap_err().code, "rolled-back");
    assert_eq!(machine.calls().matches("start").count(), 1);
    machine.sh("echo 4.0.17 >neighbour");
    machine.run("canary", &args).unwrap();
}

#[test]
fn snapshot_refuses_date_tiered_tables_for_5_0() {
    let (machine, args) = (MockNode::on("4.1.9"), upgrade_args("5.0.4", ""));
    let schema = |text| machine.write("data/data/shop/t-1/schema.cql", text);
    schema("AND comment = 'was {''class'': ''DateTieredCompactionStrategy''}'");
    machine.run("snapshot", &args).unwrap();
    machine.sh("rm -r data/data/*/*/snapshots");
    schema("{'class': 'org.apache.cassandra.db.compaction.DateTieredCompactionStrategy'}");
    assert!(refusal(&machine, "snapshot", &args).contains("change shop.t to"));
}

#[test]
fn tarball_carries_a_data_link_over() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    let args = tarball(&machine);
    machine.sh("ln -s ../data old/data
         echo \"data_file_directories: [$HOME/c/data/data]\" >conf/cassandra.yaml");
    for stage in ["check", "fetch", "canary"] {
        machine.run(stage, &args).unwrap();
    }
    assert_eq!(machine.sh("cat running c/data/data/shop/t-1/*.db"), "5.0.4, old");
}

#[test]
fn check_resolves_paths_into_the_installation() {
    let machine = MockNode::ready("4.1.9", "17.0.2");
    let args = tarball(&machine);
    machine
        .sh("mkdir old/hints; ln -s c/hints alias; ln -s ../data old/disk; ln -s hints old/data");
    for (path, is_refused) in [
        ("alias", true),
        ("./c//hints", true),
        ("data/../old/hints", true),
        ("c/disk/hints", true),
        ("c/data", true),
        ("c/../data/hints", false),
        ("cache", false),
    ] {
        machine.write(YAML, &format!("hints_directory: {}", machine.path(path)));
        let message = machine.run("check", &args).err().map(|failure| failure.message);
        let lies_inside = message.map(|text| text.contains("is inside the installation"));
        assert_eq!(lies_inside, is_refused.then_some(true), "{path}");
    }
}

#[test]
fn check_refuses_another_identity() {
    let (machine, args) = (MockNode::ready("3.11.17", "11"), upgrade_args("4.1.9", ""));
    let script = |text: &str| with(args.clone(), "config-script", format!("cd $CONF_DIR; {text}"));
    machine.write("tokens", "4");
    let why =
        "num_tokens is 16 according to cassandra.yaml, but 4 in the ring; set num_tokens to 4";
    assert!(refusal(&machine, "check", &args).contains(why));
    if can_isolate(&machine) {
        assert_eq!(warnings(&machine, "check", &script("sed -i s/16/4/ cassandra.yaml")), "");
        machine.write(YAML, "num_tokens: 4\nendpoint_snitch: GossipingPropertyFileSnitch\n");
        machine.write("conf/cassandra-rackdc.properties", "dc=dc1\nrack=r1\n");
        for (edit, why) in [
            ("sed -i s/4/16/ cassandra.yaml", why),
            ("echo 'cluster_name: b' >>cassandra.yaml", "cluster_name is b"),
            ("sed -i s/r1/rack1/ cassandra-rackdc.properties", "set rack to r1"),
        ] {
            assert!(refusal(&machine, "check", &script(edit)).contains(why), "{edit}");
        }
        // An install script that touches the configuration runs before the config script.
        let args = with(script("sed -i s/4/16/ cassandra.yaml"), "install-script", "mkdir -p conf");
        assert!(refusal(&machine, "check", &args).contains(why));
    }
}

/// The last chance, for a script that couldn't be tried.
#[test]
fn new_release_is_not_started_with_another_identity() {
    let machine = MockNode::on("3.11.17");
    let args = upgrade_args("4.1.9", "sed -i s/16/256/ conf/cassandra.yaml");
    let failure = machine.run("canary", &args).unwrap_err();
    assert!(failure.code == "rolled-back" && failure.message.contains("num_tokens is 256"));
    assert_eq!(machine.calls().matches("start").count(), 1);
}
