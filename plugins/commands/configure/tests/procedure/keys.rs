//! Keys that the node's release doesn't accept.
use crate::{OLD, YAML, assert_contains, count, file, machine, settled};
use serde_json::json;

#[test]
fn rejected_key_is_refused_with_a_hint() {
    for (version, set, hint) in [
        ("4.1.9", "concurent_reads=32", "did you mean concurrent_reads?"),
        ("5.0.99", "concurent_reads=32", "did you mean concurrent_reads?"),
        ("3.11.19", "read_request_timeout=6000ms", "3.11 calls it read_request_timeout_in_ms"),
        ("3.0.31", "read_request_timeout=6000ms", "3.0 calls it read_request_timeout_in_ms"),
        ("4.0.17", "start_rpc=false", "it was removed after 3.11"),
    ] {
        for stage in ["check", "roll"] {
            let node = machine();
            node.state().version = version;
            let end = node.run(stage, &json!({"set": [set]}));
            assert_contains(&end, &format!("refused: Cassandra {version} does not accept"));
            let cure = "start a new job with the corrected setting, or with";
            assert_contains(&end, &format!("{hint} ({cure} --allow-unknown-settings)"));
            assert_eq!(count(&node, "write"), 0);
        }
    }
}

#[test]
fn refused_identity_names_the_next_steps() {
    let mended = json!({"unset": ["num_tokns"], "set": ["num_tokens=16"]});
    for arguments in [mended, json!({"file": file("num_tokens: 4\n", YAML)})] {
        let end = machine().run("roll", &arguments);
        assert_contains(&end, "Then run `quorate node start NODE`");
        assert_contains(&end, "`quorate move-dc --help`");
    }
}

#[test]
fn key_that_may_work_only_warns() {
    let node = machine();
    node.state().version = "4.1.99";
    assert_contains(&node.run("check", &json!({"set": ["a_later_key=1"]})), "done");
    assert_contains(&node.state().warnings[0], "unknown setting a_later_key: Cassandra 4.1");

    let node = machine();
    node.state().set(YAML, &format!("{OLD}patched_in: 1\n"));
    node.state().start();
    assert_contains(&node.run("check", &json!({"set": ["patched_in=2"]})), "done");
    assert_contains(
        &node.state().warnings[0],
        "cassandra.yaml: line 4: unknown setting patched_in",
    );
}

#[test]
fn misspelt_unset_is_reported() {
    let node = machine();
    assert_contains(
        &node.run("check", &json!({"unset": ["concurent_reads"]})),
        "already up to date",
    );
    assert_contains(&node.state().warnings[0], "did you mean concurrent_reads?");
}

#[test]
fn sent_yaml_with_rejected_key_is_taken_back() {
    let (node, sent) = (machine(), file(&format!("{OLD}concurent_writes: 1\n"), YAML));
    assert_contains(&node.run("roll", &json!({"file": sent})), "did you mean concurrent_writes?");
    assert_eq!((settled(&node), count(&node, "drain")), (settled(&machine()), 0));
}

#[test]
fn sent_properties_report_a_near_miss() {
    let (node, sent) =
        (machine(), file("dc=a\nPrefer_Local=true\n", "cassandra-rackdc.properties"));
    assert_contains(&node.run("roll", &json!({"file": sent})), "done");
    assert_contains(
        &node.state().warnings[0],
        "cassandra-rackdc.properties: line 2: Cassandra ignores",
    );
}

#[test]
fn check_refuses_an_earlier_edit_unless_the_job_mends_it() {
    let (node, set) = (machine(), "concurrent_reads=64");
    node.state().set(YAML, &format!("{OLD}concurent_writes: 1\n"));
    let end = node.run("check", &json!({"set": [set]}));
    assert_contains(&end, "refused: Cassandra would not start again");
    assert_contains(&end, "did you mean concurrent_writes?");
    for arguments in [
        json!({"unset": ["concurent_writes"]}),
        json!({"file": file(OLD, YAML)}),
        json!({"set": [set], "allow-unknown-settings": true}),
    ] {
        assert_contains(&node.run("check", &arguments), "done");
    }
    node.state().set(YAML, &format!("{OLD}cluster_name: other\n"));
    assert_contains(&node.run("check", &json!({"set": [set]})), "set cluster_name to Test Cluster");
}

#[test]
fn unreadable_start_facts_only_warn() {
    let node = machine();
    node.state().failing_call = "facts";
    assert_contains(&node.run("check", &json!({"set": ["concurrent_reads=64"]})), "done");
    assert_contains(&node.state().warnings[0], "cannot check that Cassandra starts again");
}
