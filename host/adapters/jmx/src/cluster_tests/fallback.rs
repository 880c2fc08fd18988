//! The use of nodetool where JMX does not work.
use super::fixture::{Fixture, counter_id, host, host_id, own_state, pass_seconds, texts};
use crate::{Login, rmi::test_server::Answer, value::JavaValue};
use quorate_dial::DialError;
use quorate_ports::{Cluster, ClusterErrorKind, Jmx, JmxError, NodetoolCheck, OwnState, Secret};
use tokio::time::Instant;

fn login(password: &str) -> Login {
    Login { user: "ops".into(), password: Secret::new(password.as_bytes().to_vec()) }
}

fn with_password(password: &str) -> Fixture {
    let test = Fixture::with(|options| options.login = Some(login(password)));
    test.node.server.require_password("right");
    test
}

#[tokio::test(start_paused = true)]
async fn fallback_warns_once_and_ends() {
    let test = Fixture::new();
    test.node.server.fail_dials(Some(DialError::Prohibited));
    assert!(matches!(test.cluster.check(&test.host).await, Err(JmxError::Unavailable(_))));
    assert!(test.warnings().is_empty());
    for name in ["db1", "db2", "db1"] {
        assert_eq!(test.version(name).await, "from nodetool");
    }
    assert!(matches!(
        test.cluster.bean_names(&test.host, "a:*").await,
        Err(JmxError::Unavailable(_))
    ));
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (3, 1));
    assert!(test.warnings()[0].starts_with("using nodetool instead of JMX: db1: sshd refuses"));
    test.node.server.restart();
    pass_seconds(30).await;
    assert_eq!(test.version("db1").await, "from nodetool");
    pass_seconds(30).await;
    assert_eq!(test.version("db1").await, "5.0.4");
}

#[tokio::test(start_paused = true)]
async fn require_refuses_a_fallback_but_reports_a_stop() {
    let test = Fixture::with(|options| options.is_required = true);
    test.node.server.stop();
    let error = test.cluster.version(&test.host).await.unwrap_err();
    assert_eq!(
        error.message,
        "db1: --jmx require cannot be used: nothing listens on the JMX port 7199"
    );
    assert!(test.warnings().is_empty());
    // A command may go on with nodetool, so its failed read is reported.
    assert!(matches!(test.cluster.bean_names(&test.host, "a:*").await, Err(JmxError::Node(_))));
    pass_seconds(60).await;
    test.nodetool.set(Err(ClusterErrorKind::Stopped));
    assert_eq!((test.poll().await, test.warnings().len()), (Err(ClusterErrorKind::Stopped), 1));
}

#[tokio::test(start_paused = true)]
async fn wrong_password_is_sent_once() {
    let test = with_password("wrong");
    test.nodetool.set(Err(ClusterErrorKind::Failed));
    let fail = async |name: &str| assert!(test.cluster.version(&host(name)).await.is_err());
    for _ in 0..2 {
        tokio::join!(fail("db1"), fail("db2"), fail("db3"));
        pass_seconds(3600).await;
    }
    assert_eq!(test.node.server.logins(), 1);
}

#[tokio::test(start_paused = true)]
async fn refusal_by_another_jvm_affects_only_its_host() {
    let test = with_password("right");
    test.node.server.refuse_next_login("java.lang.SecurityException: Authentication failed!");
    assert_eq!([test.version("db1").await, test.version("db2").await], ["from nodetool", "5.0.4"]);
    pass_seconds(100).await;
    assert_eq!(test.version("db1").await, "from nodetool");
    assert_eq!(test.node.server.logins(), 2);
    assert!(test.warnings()[0].contains("--jmx-port"));
}

#[tokio::test(start_paused = true)]
async fn plain_password_goes_only_where_nodetool_connects() {
    for (target, logins, hint) in [
        (Some(("127.0.0.1", 7199)), [1, 0], None),
        (Some(("10.0.0.1", 7199)), [0, 1], None),
        (Some(("127.0.0.1", 7299)), [0, 0], Some("--jmx-port 7299")),
        (None, [0, 0], Some("--jmx-port")),
    ] {
        let test = with_password("right");
        test.nodetool.set_target(target);
        test.outside.server.restart();
        assert_eq!(test.version("db1").await == "5.0.4", hint.is_none(), "{target:?}");
        assert_eq!([test.node.server.logins(), test.outside.server.logins()], logins);
        assert!(hint.is_none_or(|hint| test.warnings()[0].contains(hint)), "{target:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn plain_password_follows_a_changed_nodetool_target() {
    let test = with_password("right");
    assert_eq!(test.version("db1").await, "5.0.4");
    test.node.server.stop();
    test.outside.server.restart();
    test.nodetool.set_target(Some(("10.0.0.1", 7199)));
    assert_eq!(test.version("db1").await, "5.0.4");
    assert_eq!(test.outside.server.logins(), 1);
}

#[tokio::test(start_paused = true)]
async fn given_port_gets_a_plain_password_only_on_loopback() {
    let test = Fixture::with(|options| {
        options.login = Some(login("right"));
        options.is_port_given = true;
    });
    test.nodetool.set_target(None);
    assert_eq!(test.version("db1").await, "5.0.4");
    test.node.server.stop();
    test.outside.server.restart();
    for gateway in ["alias-gateway", "alias-10.0.0.9", "10.0.0.9"] {
        assert_eq!(test.version(gateway).await, "from nodetool");
    }
    assert_eq!(test.outside.server.logins(), 0);
}

#[tokio::test(start_paused = true)]
async fn nodetool_that_is_installed_later_causes_no_fallback() {
    let test = with_password("right");
    test.nodetool.set_target(None);
    test.nodetool.set(Err(ClusterErrorKind::Failed));
    assert_eq!(test.poll().await, Err(ClusterErrorKind::Failed));
    test.nodetool.set_target(Some(("127.0.0.1", 7199)));
    test.nodetool.set(Ok(own_state(&host_id(1))));
    assert_eq!(test.version("db1").await, "5.0.4");
    assert!(test.warnings().is_empty());
}

/// With `jmxremote.host`, the registry may listen everywhere and the server at one address.
#[tokio::test(start_paused = true)]
async fn tls_failure_outranks_a_closed_second_port() {
    let test = Fixture::new();
    test.node.server.close_second_port();
    test.outside.server.restart();
    test.outside.server.announce_tls();
    assert_eq!(test.version("db1").await, "from nodetool");
    assert!(test.warnings()[0].contains("--jmx-ca"), "{:?}", test.warnings());
}

#[tokio::test(start_paused = true)]
async fn silent_port_delays_a_read_only_briefly() {
    let test = Fixture::new();
    test.node.server.fall_silent();
    test.outside.server.fall_silent();
    // nodetool takes one of these seconds.
    for seconds in [11, 1, 5] {
        let began = Instant::now();
        assert_eq!(test.version("db1").await, "from nodetool");
        assert_eq!(began.elapsed().as_secs(), seconds);
        pass_seconds(30).await;
    }
    assert!(test.warnings()[0].contains("nothing answers in time"));
}

#[tokio::test(start_paused = true)]
async fn slow_node_keeps_jmx_and_shares_one_nodetool_with_its_check() {
    for (name, reached, expected, starts) in [
        ("db1", 1, Ok(()), 1),
        ("new", 1, Ok(()), 1),
        ("db1", 2, Err(ClusterErrorKind::Unusable), 2),
    ] {
        let (test, node) = (Fixture::new(), host(name));
        test.node.server.slow_down(1);
        test.nodetool.set(Ok(own_state(&host_id(reached))));
        assert!(test.cluster.check(&node).await.is_ok(), "{name}");
        let checked = test.cluster.check_nodetool(&node, NodetoolCheck::Works).await;
        assert_eq!(checked.map_err(|error| error.kind), expected, "{name}");
        assert_eq!(test.nodetool.starts(), starts, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn slow_node_with_counter_id_shares_one_nodetool() {
    for (generation, expected, starts) in
        [(100, Ok(()), 1), (200, Err(ClusterErrorKind::Unusable), 2)]
    {
        let (test, id) = (Fixture::new(), counter_id(1));
        test.expect(&id);
        test.node.set("LocalHostId", &*id);
        test.node.set("Tokens", texts(&["5"]));
        test.node.server.slow_down(1);
        test.nodetool.set(Ok(OwnState { generation, tokens: vec!["5".into()], ..own_state(&id) }));
        assert!(test.cluster.check(&test.host).await.is_ok());
        let checked = test.cluster.check_nodetool(&test.host, NodetoolCheck::Works).await;
        assert_eq!(checked.map_err(|error| error.kind), expected);
        assert_eq!(test.nodetool.starts(), starts);
    }
}

#[tokio::test(start_paused = true)]
async fn late_nodetool_gives_the_login_more_time() {
    let test = Fixture::new();
    test.node.server.slow_down(3);
    test.nodetool.slow_down(30);
    assert_eq!(test.version("db1").await, "5.0.4");
    assert_eq!((test.nodetool.starts(), test.warnings().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn denied_bean_of_a_command_is_reported() {
    let test = Fixture::new();
    test.node.throw("Value", "java.lang.SecurityException: Access Denied");
    let attributes = [("a:b=c".to_owned(), "Value".to_owned())];
    assert!(test.cluster.read_attributes(&test.host, &attributes).await.unwrap()[0].is_err());
    assert!(test.warnings()[0].contains("may not read a bean"));
}

#[tokio::test(start_paused = true)]
async fn refusal_after_a_success_is_not_repeated() {
    let test = with_password("right");
    assert_eq!(test.version("db1").await, "5.0.4");
    test.node.server.require_password("other");
    test.version("db2").await;
    test.node.server.require_password("right");
    pass_seconds(100).await;
    assert_eq!([test.version("db2").await, test.version("db1").await], ["from nodetool", "5.0.4"]);
    assert_eq!(test.node.server.logins(), 3);
    test.node.server.require_password("changed");
    for name in ["db3", "db4", "db5", "db6"] {
        test.version(name).await;
    }
    assert_eq!(test.node.server.logins(), 5);
}

#[tokio::test(start_paused = true)]
async fn early_login_is_not_a_wrong_password() {
    let test = with_password("right");
    test.poll().await.unwrap();
    test.node.server.restart();
    test.node.server.answer_next_lookup(Answer::Value(JavaValue::Null));
    test.node.server.refuse_next_login(
        "java.lang.SecurityException: Cannot login as server authentication setup is not yet \
         completed",
    );
    assert_eq!([test.poll().await, test.poll().await], [Err(ClusterErrorKind::Starting); 2]);
    assert_eq!((test.poll().await, test.nodetool.starts()), (Ok(100), 0));
}

#[tokio::test(start_paused = true)]
async fn malformed_reply_affects_only_its_read() {
    let test = Fixture::new();
    test.node.answer("CurrentStreams", || Answer::Raw(vec![0xff]));
    assert_eq!(test.cluster.net_stats(&test.host).await.unwrap_err().message, "netstats");
    assert_eq!(test.version("db1").await, "5.0.4");
}
