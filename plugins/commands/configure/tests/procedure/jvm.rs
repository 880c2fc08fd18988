//! The order and the combinations of JVM options.
use crate::{assert_contains, count, file, machine, machine::MockNode};
use serde_json::json;

const MAIN: &str = "/c/jvm-server.options";
const JAVA_17: &str = "/c/jvm17-server.options";
const UNLOCK: &str = "-XX:+UnlockExperimentalVMOptions";
const YOUNG: &str = "-XX:G1NewSizePercent=40";
/// Tests the variables that the stock script tests.
const ENV: &str = "[ $DEFINED_XMX = $DEFINED_XMS ] || exit 1\n\
                   [ $DEFINED_XMN -ge $DEFINED_XMX ] || exit 1\n\
                   JVM_OPTS=\"$JVM_OPTS -Xms${MAX_HEAP_SIZE}\"\n";

fn machine_with(files: &[(&str, &str)]) -> MockNode {
    let node = machine();
    for (path, text) in [(JAVA_17, ""), ("/c/cassandra-env.sh", ENV)].iter().chain(files) {
        node.state().set(path, text);
    }
    node
}

/// Sets options, and returns those that a Java gets afterwards.
fn set(node: &MockNode, options: &[&str], java: u32) -> String {
    let end = node.run("roll", &json!({"jvm": options}));
    assert!(end.starts_with("done") || end.starts_with("skipped"), "{end}");
    let texts = node.state().texts();
    let both = texts[MAIN].clone() + &texts[&format!("/c/jvm{java}-server.options")];
    Vec::from_iter(both.lines().filter(|line| line.starts_with('-'))).join(" ")
}

#[test]
fn locked_option_stays_behind_its_unlock() {
    let unlock = "-XX:+UnlockDiagnosticVMOptions";
    let node = machine_with(&[("/c/jvm21-server.options", &format!("{unlock}\n-XX:Rare=1\n"))]);
    assert_contains(
        &node.run("check", &json!({"jvm": ["-XX:Rare=2"]})),
        "done: jvm21-server.options: -XX:Rare=2",
    );
    assert_contains(
        &node.state().warnings[0],
        "jvm17-server.options lacks -XX:+UnlockDiagnosticVMOptions",
    );
    assert_eq!(set(&node, &["-XX:Rare=2"], 21), format!("-ea {unlock} -XX:Rare=2"));
    assert_eq!(node.state().texts()[JAVA_17], "");
}

#[test]
fn new_option_follows_the_unlock_of_each_java() {
    for option in [YOUNG, "-XX:Rare=2"] {
        let text = format!("#{option}\n{UNLOCK}\n");
        let node = machine_with(&[(JAVA_17, &text), ("/c/jvm25-server.options", &text)]);
        for java in [17, 25] {
            assert_eq!(set(&node, &[option], java), format!("-ea {UNLOCK} {option}"));
        }
    }
}

#[test]
fn unlock_comes_first_in_any_order_of_flags() {
    let node = machine_with(&[(MAIN, &format!("#{YOUNG}\n-XX:+UseG1GC\n"))]);
    assert_eq!(set(&node, &[YOUNG, UNLOCK], 17), format!("{UNLOCK} -XX:+UseG1GC {YOUNG}"));
}

#[test]
fn file_of_any_java_loses_its_old_value() {
    let node = machine_with(&[("/c/jvm21-server.options", "-Da=1\n")]);
    assert_eq!(set(&node, &["-Da=2"], 21), "-ea -Da=2 -Da=2");
}

#[test]
fn options_that_prevent_a_start_are_refused() {
    let unlocked = format!("{UNLOCK}\n{YOUNG}\n");
    for (main, mut args, why) in [
        ("", json!({"jvm": ["-Xmx8G"]}), "-Xms and -Xmx together"),
        ("-Xms4G\n-Xmx4G\n", json!({"unset": ["-Xms"]}), "-Xms and -Xmx together"),
        ("", json!({"jvm": ["-Xmn1G"]}), "if -Xmn is set"),
        ("-Xms4G\n-Xmx4G\n", json!({"jvm": ["-Xmx2048m"]}), "-Xms4G is larger than -Xmx2048m"),
        ("-Xms4G\n-Xmx4G\n", json!({"jvm": ["-Xmx8GB"]}), "needs a size"),
        ("", json!({"jvm": ["-xss1M"]}), "doesn't know -xss1M"),
        ("-XX:+UseG1GC\n", json!({"jvm": ["-XX:+UseZGC"]}), "two garbage collectors"),
        ("", json!({"jvm": [YOUNG]}), "needs -XX:+UnlockExperimentalVMOptions"),
        (&unlocked, json!({"unset": [UNLOCK]}), "needs -XX:+UnlockExperimentalVMOptions"),
    ] {
        let node = machine_with(&[(MAIN, main)]);
        let end = node.run("check", &args);
        assert_contains(&end, "refused: Cassandra would not start");
        assert_contains(&end, why);
        args["skip-jvm-check"] = true.into();
        assert_contains(&node.run("check", &args), "done");
        assert_contains(&node.state().warnings.join("\n"), why);
    }
}

#[test]
fn fault_that_may_not_apply_only_warns() {
    let own_heap = format!("JVM_OPTS=\"$JVM_OPTS -Xms1G\"\n{ENV}");
    for file in
        [("/c/cassandra-env.sh", own_heap.as_str()), ("/c/jvm11-server.options", "-Xms1G\n")]
    {
        let node = machine_with(&[file]);
        assert_contains(&node.run("check", &json!({"jvm": ["-Xmx8G"]})), "done");
        assert_contains(&node.state().warnings[0], "Cassandra may not start");
    }
}

#[test]
fn sent_options_are_checked_before_the_drain() {
    let node = machine_with(&[]);
    assert_contains(
        &node.run("roll", &json!({"file": file("-Xmx8G\n", MAIN)})),
        "-Xms and -Xmx together",
    );
    assert_eq!(node.state().texts()[MAIN], "-ea\n");
    assert_eq!(count(&node, "drain"), 0);
}

#[test]
fn untouched_file_of_a_java_can_be_sent_too() {
    let args = json!({"jvm": ["-Da=1"], "file": file("-Db=1\n", JAVA_17)});
    assert_contains(&machine_with(&[]).run("roll", &args), "done");
    assert_contains(
        &machine_with(&[(JAVA_17, "-Da=1\n")]).run("roll", &args),
        "two arguments change",
    );
}

#[test]
fn indented_option_is_reported_with_file_and_line() {
    let node = machine_with(&[(JAVA_17, "# heap\n -Xss1M\n")]);
    assert_contains(&node.run("check", &json!({"jvm": ["-Da=1"]})), "done");
    assert_contains(
        &node.state().warnings[0],
        "/c/jvm17-server.options: line 2: Cassandra ignores the line",
    );
}
