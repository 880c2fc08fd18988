//! The choice of the Cassandra that answers for a host.
use super::fixture::{Fixture, NO_BEAN, counter_id, host, host_id, own_state, texts};
use crate::value::JavaValue;
use quorate_ports::{ClusterErrorKind, Jmx, NodetoolCheck, OwnState};
use quorate_ring::{ClusterName, ExpectedNode};

#[tokio::test(start_paused = true)]
async fn unknown_host_costs_one_nodetool_in_all() {
    let test = Fixture::new();
    let (first, second) = tokio::join!(test.version("new"), test.version("new"));
    test.cluster.check_nodetool(&host("new"), NodetoolCheck::Works).await.unwrap();
    test.node.server.restart();
    assert_eq!([first, second, test.version("new").await], ["5.0.4"; 3]);
    assert_eq!((test.nodetool.starts(), test.node.server.logins()), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn other_cassandra_at_loopback_is_passed_over() {
    let test = Fixture::new();
    test.node.set("LocalHostId", &*host_id(2));
    test.outside.set("ReleaseVersion", "4.1.9");
    test.outside.server.restart();
    assert_eq!([test.version("db1").await, test.version("new").await], ["4.1.9"; 2]);
    test.node.hang("OperationMode");
    assert_eq!(test.version("db2").await, "4.1.9");
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn each_new_session_is_identified() {
    let test = Fixture::new();
    test.version("db1").await;
    test.node.set("LocalHostId", &*host_id(2));
    test.node.server.restart();
    assert_eq!(test.version("db1").await, "from nodetool");
    assert!(test.warnings()[0].contains("belongs to another Cassandra"));
}

#[tokio::test(start_paused = true)]
async fn new_host_id_is_accepted_from_nodetool() {
    let test = Fixture::new();
    test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap();
    test.node.set("LocalHostId", &*host_id(2));
    test.nodetool.set(Ok(own_state(&host_id(2))));
    test.node.server.restart();
    assert_eq!(test.version("db1").await, "5.0.4");
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn check_finds_a_nodetool_that_goes_elsewhere() {
    let test = Fixture::new();
    test.nodetool.set(Ok(own_state(&host_id(2))));
    for _ in 0..2 {
        let error =
            test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap_err();
        assert!(error.message.starts_with("db1: nodetool reaches another Cassandra"));
        assert_eq!(error.kind, ClusterErrorKind::Unusable);
    }
    test.nodetool.set(Err(ClusterErrorKind::Unusable));
    let garbled = test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap_err();
    assert_eq!(garbled.kind, ClusterErrorKind::Failed);
}

#[tokio::test(start_paused = true)]
async fn other_jvm_is_not_a_starting_node() {
    let test = Fixture::new();
    test.node.throw("OperationMode", NO_BEAN);
    assert_eq!([test.poll().await, test.poll().await], [Ok(100); 2]);
    assert!(test.warnings()[0].contains("no Cassandra is ready on the JMX port 7199"));
}

#[tokio::test(start_paused = true)]
async fn counter_host_id_alone_identifies_nothing() {
    for (name, cluster, token, generation, is_accepted) in [
        ("db1", "shop", "5", 200, true),
        ("db1", "staging", "5", 200, false),
        ("db1", "shop", "6", 100, false),
        ("new", "shop", "5", 100, true),
        ("new", "shop", "5", 200, false),
    ] {
        let test = Fixture::new();
        test.expect(&counter_id(1));
        test.nodetool.set(Ok(OwnState { tokens: vec!["5".into()], ..own_state(&counter_id(1)) }));
        test.node.set("LocalHostId", &*counter_id(1));
        test.node.set("ClusterName", cluster);
        test.node.set("Tokens", texts(&[token]));
        for generation in [generation, 300] {
            test.node.set("CurrentGenerationNumber", JavaValue::Int(generation));
            test.node.server.restart();
            assert_eq!(
                test.version(name).await == "5.0.4",
                is_accepted,
                "{name} {cluster} {token}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn checks_at_the_same_time_share_one_nodetool() {
    let test = Fixture::new();
    let check = || test.cluster.check_nodetool(&test.host, NodetoolCheck::Works);
    assert_eq!(tokio::join!(check(), check()), (Ok(()), Ok(())));
    assert_eq!(test.nodetool.starts(), 1);
}

#[tokio::test(start_paused = true)]
async fn check_remembers_a_node_that_no_longer_answers() {
    let test = Fixture::new();
    test.version("db1").await;
    test.node.throw("OperationMode", NO_BEAN);
    test.node.server.restart();
    test.nodetool.set(Ok(own_state(&host_id(2))));
    let error = test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap_err();
    assert!(error.message.starts_with("db1: nodetool reaches another Cassandra"));
}

/// Checks that nodetool at `db1` reaches node 1.
async fn check_target(test: &Fixture) -> Result<(), ClusterErrorKind> {
    let node = ExpectedNode::new(own_state(&host_id(1)).host_id, ClusterName::new("shop"), None);
    let checked = test.cluster.check_nodetool(&test.host, NodetoolCheck::Target(Some(&node))).await;
    checked.map_err(|error| error.kind)
}

#[tokio::test(start_paused = true)]
async fn same_endpoint_proves_only_the_target() {
    let test = Fixture::new();
    test.nodetool.set(Err(ClusterErrorKind::Failed));
    check_target(&test).await.unwrap();
    test.nodetool.set_target(None);
    check_target(&test).await.unwrap();
    assert_eq!(test.nodetool.starts(), 0);
    test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn other_endpoint_needs_the_right_host_id() {
    for target in [None, Some(("127.0.0.1", 7299)), Some(("db2", 7199))] {
        let test = Fixture::new();
        test.nodetool.set_target(target);
        test.nodetool.set(Ok(own_state(&host_id(2))));
        assert_eq!(check_target(&test).await, Err(ClusterErrorKind::Unusable));
        test.nodetool.set(Ok(own_state(&host_id(1))));
        assert_eq!([check_target(&test).await, check_target(&test).await], [Ok(()); 2]);
        assert_eq!(test.nodetool.starts(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn jmx_that_follows_a_wrong_nodetool_proves_nothing() {
    let test = Fixture::new();
    test.node.set("LocalHostId", &*host_id(2));
    test.nodetool.set(Ok(own_state(&host_id(2))));
    assert_eq!(check_target(&test).await, Err(ClusterErrorKind::Unusable));
}

#[tokio::test(start_paused = true)]
async fn only_a_node_that_is_down_excuses_nodetool() {
    let test = Fixture::new();
    test.nodetool.set_target(None);
    test.nodetool.set(Err(ClusterErrorKind::Stopped));
    assert_eq!(check_target(&test).await, Err(ClusterErrorKind::Stopped));
    test.node.server.stop();
    assert_eq!(check_target(&test).await, Ok(()));
    test.nodetool.set(Ok(own_state(&host_id(2))));
    assert_eq!(check_target(&test).await, Err(ClusterErrorKind::Unusable));
}

#[tokio::test(start_paused = true)]
async fn read_through_nodetool_serves_as_the_check() {
    for (node, expected, starts) in [(1, Ok(()), 1), (2, Err(ClusterErrorKind::Unusable), 2)] {
        let test = Fixture::new();
        test.node.server.stop();
        test.nodetool.set(Ok(own_state(&host_id(node))));
        test.poll().await.unwrap();
        assert_eq!((check_target(&test).await, test.nodetool.starts()), (expected, starts));
    }
}
