//! The real script runs on a directory that stands for a node. Its process has started 100
//! seconds before its files were written, unless a test moves that start.
use super::*;
use std::{fs, process::Command};

const NODE: &str = r#"mkdir -p conf proc/7 proc/etc/default; cd conf
printf '%s\n' 'cluster_name: prod' 'num_tokens: 4' 'endpoint_snitch: GossipingPropertyFileSnitch' \
    'partitioner: org.apache.cassandra.dht.Murmur3Partitioner' >cassandra.yaml
printf '%s\n' '# dc=other' 'dc = dc1' 'rack=r1 ' >cassandra-rackdc.properties
printf '%s\n' -ea '#-Dcassandra.replace_address=a' >jvm-server.options
touch jvm11-server.options jvm17-server.options
printf '%s\n' 'if [ $DEFINED_XMX -ne 0 ] || [ $DEFINED_XMS -ne 0 ]; then' \
    '  JVM_OPTS="$JVM_OPTS -Xms${MAX_HEAP_SIZE}"' fi >cassandra-env.sh
process() {
    printf '%s\0' java "$@" -cp "$PWD:a.jar" org.apache.cassandra.service.CassandraDaemon \
        >../proc/7/cmdline
}
process
echo '7 (java) S 1 1 1 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0' >../proc/7/stat
started() { echo "btime $(($(date +%s) + $1))" >../proc/stat; }
started -100
yaml() { echo "$1" >>cassandra.yaml; }
rackdc() { echo "$1" >>cassandra-rackdc.properties; }
option() { printf '%s\n' "$@" >>jvm-server.options; }
script() { printf '%s\n' "$@" >>cassandra-env.sh; }
"#;
/// Stands for a unit that has a command before its start.
const SYSTEMCTL: &str =
    r#"systemctl() { [ "$5" != pre.service ] || echo 'ExecStartPre={ path=/a }'; }"#;

/// Returns the script's output and cassandra.yaml after a change of the node.
fn report(change: &str) -> (String, String) {
    let root = tempfile::tempdir().unwrap();
    let look = r#"start_facts "$PWD" "$PWD/cassandra.yaml""#;
    let end = Command::new("sh")
        .args(["-euc", &format!("{NODE}{change}\n{SYSTEMCTL}\n{SCRIPT}{look}")])
        .env("QUORATE_TEST_PROC", root.path().join("proc"))
        .current_dir(&root)
        .output()
        .unwrap();
    assert!(end.status.success() && end.stderr.is_empty(), "{change}: {end:?}");
    let yaml = fs::read_to_string(root.path().join("conf/cassandra.yaml")).unwrap();
    (String::from_utf8(end.stdout).unwrap(), yaml)
}

fn identity(release: &str) -> NodeIdentity {
    NodeIdentity {
        release: Release::parse(release).ok(),
        cluster_name: Some("prod".into()),
        tokens: Some(4),
        data_center: Some("dc1".into()),
        rack: Some("r1".into()),
        partitioner: Some("Murmur3Partitioner".into()),
    }
}

/// Names each obstacle, with a `?` behind an uncertain one.
fn names(facts: &StartFacts) -> String {
    let name = |obstacle: StartObstacle| {
        let name = match obstacle.kind {
            ObstacleKind::UnknownKey(key) => key,
            ObstacleKind::Identity(key) => key.into(),
            kind => format!("{kind:?}"),
        };
        if obstacle.is_certain { name } else { name + "?" }
    };
    Vec::from_iter(facts.obstacles().into_iter().map(name)).join(" ")
}

#[track_caller]
fn assert_obstacles(release: &str, cases: &[(&str, &str)]) {
    for (change, expected) in cases {
        let (output, yaml) = report(change);
        let facts = StartFacts::from_report(&output, Some(&yaml), identity(release));
        assert_eq!(names(&facts), *expected, "{change}\n{output}");
    }
}

#[test]
fn changed_files_give_certain_obstacles() {
    assert_obstacles(
        "4.1.9",
        &[
            ("", ""),
            ("yaml 'concurent_reads: 1'", "concurent_reads"),
            ("yaml '  a: 1'", "InvalidYaml"),
            ("yaml 'num_tokens: 16'", "num_tokens"),
            ("sed -i /num_tokens/d cassandra.yaml", "num_tokens"),
            ("sed -i /cluster_name/d cassandra.yaml", "cluster_name"),
            ("yaml 'partitioner: RandomPartitioner'", "partitioner"),
            ("rackdc dc=dc2; rackdc rack:r2", "dc rack"),
            ("sed -i /^rack/d cassandra-rackdc.properties", "rack"),
            ("option -Xmx8G", "JvmOptions"),
            ("option -XX:+UseG1GC -XX:+UseZGC", "JvmOptions"),
            ("process -Dcassandra.config=file://$PWD/cassandra.yaml; yaml 'a: 1'", "a"),
            ("echo 0::/system.slice/plain.service >../proc/7/cgroup; yaml 'a: 1'", "a"),
        ],
    );
}

#[test]
fn file_that_the_process_has_read_is_not_certain() {
    assert_obstacles(
        "4.1.9",
        &[
            ("yaml 'a: 1'; option -Xmx8G; started 100", ""),
            ("yaml '  a: 1'; started 100", ""),
            ("yaml 'num_tokens: 16'; rackdc dc=dc2; started 100", "num_tokens? dc?"),
            ("yaml 'a: 1'; touch -t 200101010000 cassandra.yaml", "a?"),
            ("yaml 'a: 1'; rm ../proc/7/cmdline", "a?"),
            ("yaml 'a: 1'; cp -r ../proc/7 ../proc/8", "a?"),
        ],
    );
}

#[test]
fn way_around_a_check_makes_it_uncertain() {
    assert_obstacles(
        "4.1.9",
        &[
            ("rackdc dc=dc2; rackdc rack=r2; option -Dcassandra.ignore_dc=true", "dc? rack"),
            ("rackdc rack=r2; process -Dcassandra.ignore_rack=true", "rack?"),
            ("rackdc dc=dc2; yaml 'startup_checks: {check_dc: {enabled: false}}'", "dc?"),
            ("rackdc dc=dc2; process -Dcassandra-rackdc.properties=file:///a", "dc?"),
            ("rackdc dc=dc2; yaml 'endpoint_snitch: Ec2Snitch'", ""),
            (r"printf 'a=\\\ndc=dc2\n' >>cassandra-rackdc.properties", ""),
            ("yaml 'a: 1'; process -Dcassandra.config.loader=Own", "a?"),
            ("yaml 'a: 1'; option -Dcassandra.config=file:///b", "a?"),
            ("yaml 'a: 1'; script 'render >$CASSANDRA_CONF/cassandra.yaml'", "a?"),
            ("yaml 'a: 1'; echo 'NSpid: 7 1' >../proc/7/status", "a?"),
            ("yaml 'a: 1'; echo 0::/system.slice/pre.service >../proc/7/cgroup", "a?"),
            ("yaml 'a: [1'", "InvalidYaml?"),
            ("yaml 'num_tokens: 04'", ""),
            ("yaml 'key_cache_size: 1MiB'; yaml 'key_cache_size_in_mb: 1'", "TwoNames?"),
            ("echo -Xmx8G >jvm17-server.options", "JvmOptions?"),
            ("option -Xmx8G; echo JVM_OPTS=-Xms8G >../proc/etc/default/cassandra", "JvmOptions?"),
            ("option -Xmx8G; printf 'JVM_EXTRA_OPTS=-Xms8G\\0' >../proc/7/environ", "JvmOptions?"),
        ],
    );
}

#[test]
fn release_decides_which_checks_apply() {
    let moved = "yaml 'a_key: 1'; yaml 'num_tokens: 16'; rackdc dc=dc2";
    assert_obstacles("6.0-alpha2", &[(moved, ""), ("yaml 'cluster_name: b'", "cluster_name")]);
    assert_obstacles("4.0.0.2284", &[(moved, "a_key? num_tokens dc")]);
    let heap = "echo -Xmx8G >jvm.options";
    assert_obstacles("3.11.17", &[("option -Xmx8G", ""), (heap, "JvmOptions")]);
}

/// The replacing process has started with the option, and the next one will not.
#[test]
fn left_over_replace_address_is_certain_in_an_old_file() {
    let line = r#"'JVM_OPTS="$JVM_OPTS -Dcassandra.replace_address=a"'"#;
    assert_obstacles(
        "4.1.9",
        &[
            ("option -Dcassandra.replace_address=a; started 100", "ReplaceAddress"),
            (&format!("script {line}; started 100"), "ReplaceAddress"),
            (&format!("script 'if is_new; then' {line} fi"), "ReplaceAddress?"),
            (&format!("script 'is_new &&' {line}"), "ReplaceAddress?"),
            (&format!("script {line}; option -Dcassandra.replace_address_first_boot=a"), ""),
            ("process -Dcassandra.replace_address=a", ""),
        ],
    );
}

#[test]
fn missing_facts_give_no_obstacle() {
    assert_eq!(names(&StartFacts::default()), "");
    let (output, yaml) = report("yaml 'a: 1'; yaml 'num_tokens: 16'; rackdc dc=dc2");
    assert_eq!(names(&StartFacts::from_report(&output, Some(&yaml), NodeIdentity::default())), "");
}

#[test]
fn report_has_no_secret() {
    let (output, _) = report(
        r#"option -Dcassandra.jmx.password=hunter2 '-Xmx8G hunter2' -XX:OnError=hunter2
        script 'KEY=hunter2' 'JVM_OPTS="$JVM_OPTS -Da=hunter2 -Xms$hunter2"'; rackdc key=hunter2
        process -Dcassandra.key=hunter2; printf 'JVM_OPTS=-da=hunter2\0' >../proc/7/environ"#,
    );
    assert!(output.contains("-Xmx8G") && !output.contains("hunter2"), "{output}");
}
