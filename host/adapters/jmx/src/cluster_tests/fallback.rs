//! The use of nodetool where JMX does not work.
use super::fixture::{Fixture, host, host_id, pass_seconds};
use crate::{Login, rmi::test_server::Answer, value::JavaValue};
use quorate_dial::DialError;
use quorate_ports::{Cluster, ClusterErrorKind, Jmx, JmxError, Secret};
use quorate_ring::{ClusterName, ExpectedNode, HostId};

fn with_password(password: &str) -> Fixture {
    let login = Login { user: "ops".into(), password: Secret::new(password.as_bytes().to_vec()) };
    let test = Fixture::with(|options| options.login = Some(login));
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
    assert!(matches!(test.cluster.bean_names(&test.host, "a:*").await, Err(JmxError::Node(_))));
    pass_seconds(60).await;
    test.nodetool.set(Err(ClusterErrorKind::Stopped));
    assert_eq!((test.poll().await, test.warnings().len()), (Err(ClusterErrorKind::Stopped), 0));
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
async fn plain_password_goes_only_to_own_addresses() {
    for (name, logins) in
        [("alias-gateway", 0), ("alias-10.0.0.9", 0), ("alias-10.0.0.1", 1), ("10.0.0.2", 1)]
    {
        let test = with_password("right");
        let node = ExpectedNode::new(HostId::new(&*host_id(1)), ClusterName::new("shop"), None);
        test.cluster.expect_nodes(vec![(name.into(), node.clone()), ("10.0.0.1".into(), node)]);
        test.node.server.stop();
        test.outside.server.restart();
        test.version(name).await;
        assert_eq!(test.outside.server.logins(), logins, "{name}");
    }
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
