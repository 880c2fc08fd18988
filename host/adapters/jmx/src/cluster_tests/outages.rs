//! Nodes that drain, stop, start and freeze.
use super::fixture::{Fixture, NO_BEAN, TIMEOUT, pass_seconds};
use crate::value::JavaValue;
use quorate_dial::DialError;
use quorate_ports::{
    Cluster,
    ClusterErrorKind::{Failed, Starting, Stopped, Unreachable},
    Jmx, NodetoolCheck,
};
use tokio::time::Instant;

#[tokio::test(start_paused = true)]
async fn restart_starts_only_the_check_of_nodetool() {
    let test = Fixture::new();
    test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await.unwrap();
    // A drain may outlast the session.
    pass_seconds(200).await;
    test.node.server.stop();
    assert_eq!(test.poll().await, Err(Stopped));
    assert!(test.cluster.is_cheap(&test.host));
    pass_seconds(15).await;
    test.node.server.restart();
    test.node.throw("OperationMode", NO_BEAN);
    for _ in 0..3 {
        assert_eq!(test.poll().await, Err(Starting));
        pass_seconds(30).await;
    }
    test.node.reset();
    test.node.set("CurrentGenerationNumber", JavaValue::Int(200));
    assert_eq!(test.poll().await, Ok(200));
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn stop_keeps_its_message_when_nodetool_confirms_it() {
    let test = Fixture::new();
    test.poll().await.unwrap();
    test.node.server.stop();
    test.nodetool.set(Err(Stopped));
    let message = async || test.cluster.poll_own_state(&test.host).await.unwrap_err().message;
    let (first, starts) = (message().await, test.nodetool.starts());
    pass_seconds(30).await;
    assert_eq!((message().await, test.nodetool.starts()), (first, starts + 1));
}

#[tokio::test(start_paused = true)]
async fn failed_tunnel_is_not_a_stop() {
    let lost =
        DialError::SshLost { message: "lost".into(), hint: String::new(), is_refused: false };
    for error in
        [lost, DialError::Prohibited, DialError::Failed("no files".into()), DialError::TimedOut]
    {
        let test = Fixture::new();
        test.poll().await.unwrap();
        test.node.server.stop();
        test.node.server.fail_dials(Some(error.clone()));
        test.nodetool.set(Err(Failed));
        assert_ne!(test.poll().await, Err(Stopped), "{error}");
        // Anything may have happened while the node was out of sight.
        test.node.server.stop();
        assert_eq!(test.poll().await, Err(Failed), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn closed_port_proves_a_stop_only_to_recent_polls() {
    let test = Fixture::new();
    test.nodetool.set(Err(Stopped));
    test.node.server.stop();
    assert_eq!(test.poll().await, Err(Stopped));
    assert!(!test.cluster.is_cheap(&test.host));
    test.nodetool.set(Err(Failed));
    assert_eq!(test.poll().await, Err(Failed), "the node has never answered there");

    test.node.server.restart();
    test.poll().await.unwrap();
    test.node.server.stop();
    assert_eq!(test.cluster.own_state(&test.host).await.unwrap_err().kind, Failed);

    test.node.server.restart();
    test.poll().await.unwrap();
    test.node.server.stop();
    pass_seconds(601).await;
    assert_eq!(test.poll().await, Err(Failed));
}

#[tokio::test(start_paused = true)]
async fn start_at_another_port_or_address_is_found() {
    for is_in_reach in [true, false] {
        let test = Fixture::new();
        test.poll().await.unwrap();
        test.node.server.stop();
        assert_eq!(test.poll().await, Err(Stopped));
        if is_in_reach {
            test.outside.server.restart();
        }
        pass_seconds(20).await;
        assert_eq!([test.poll().await, test.poll().await], [Ok(100); 2]);
        assert_eq!(test.cluster.is_cheap(&test.host), is_in_reach);
        assert_eq!(test.warnings().is_empty(), is_in_reach);
    }
}

#[tokio::test(start_paused = true)]
async fn drained_node_has_generation_zero_from_3_11() {
    for (release, is_zero) in [("3.0.31", false), ("3.11.17", true), ("5.0.4", true)] {
        let test = Fixture::new();
        test.node.set("ReleaseVersion", release);
        test.node.set("OperationMode", "DRAINED");
        test.node.set("GossipRunning", JavaValue::Bool(false));
        assert_eq!(test.poll().await.unwrap() == 0, is_zero, "{release}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_form_of_starting_causes_a_fallback() {
    let test = Fixture::new();
    let node = &test.node;
    let forms: [&dyn Fn(); 7] = [
        &|| node.throw("OperationMode", NO_BEAN),
        &|| node.throw("OperationMode", "java.lang.SecurityException: Access Denied"),
        &|| node.throw("LocalHostId", "java.lang.NullPointerException"),
        &|| node.set("LocalHostId", JavaValue::Null),
        &|| node.set("LocalHostId", "UNKNOWN"),
        &|| node.throw("CurrentGenerationNumber", "java.lang.NullPointerException"),
        &|| {
            node.set("OperationMode", "STARTING");
            node.set("GossipRunning", JavaValue::Bool(false));
        },
    ];
    test.poll().await.unwrap();
    for begin in forms {
        node.server.restart();
        begin();
        assert_eq!(test.poll().await, Err(Starting));
        node.reset();
        assert_eq!(test.poll().await, Ok(100));
    }
    node.set("OperationMode", "STARTING");
    assert_eq!(test.cluster.schema_versions(&test.host).await.unwrap_err().kind, Starting);
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (0, 0));
}

/// Early releases of 5.0 have no `StorageService` bean until their bootstrap has ended.
#[tokio::test(start_paused = true)]
async fn long_start_of_a_new_host_is_confirmed_rarely() {
    let test = Fixture::new();
    test.node.throw("OperationMode", NO_BEAN);
    test.nodetool.set(Err(Starting));
    for _ in 0..20 {
        assert_eq!(test.poll().await, Err(Starting));
        pass_seconds(10).await;
    }
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn blocked_schema_read_delays_no_other() {
    let test = Fixture::new();
    test.node.hang("SchemaVersions");
    let began = Instant::now();
    let other = async {
        pass_seconds(1).await;
        (test.poll().await, began.elapsed().as_secs())
    };
    let (schema, other) = tokio::join!(test.cluster.schema_versions(&test.host), other);
    assert_eq!((schema.unwrap_err().kind, other), (Unreachable, (Ok(100), 1)));
}

#[tokio::test(start_paused = true)]
async fn frozen_node_takes_the_time_limit_once() {
    let test = Fixture::new();
    test.poll().await.unwrap();
    test.node.hang("GossipRunning");
    test.nodetool.set(Err(Unreachable));
    // On the session, at the known address, and after a short search.
    for (seconds, starts) in [(TIMEOUT.as_secs(), 0), (TIMEOUT.as_secs(), 0), (6, 2)] {
        let began = Instant::now();
        assert_eq!(tokio::join!(test.poll(), test.poll()), (Err(Unreachable), Err(Unreachable)));
        assert_eq!((began.elapsed().as_secs(), test.nodetool.starts()), (seconds, starts));
    }
    test.node.reset();
    assert_eq!((test.poll().await, test.warnings().len()), (Ok(100), 0));
}
