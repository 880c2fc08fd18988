//! Sessions with a server in memory.
use super::{
    Endpoint, Login, Operation, ReadError, Reply, Request, Session, SessionError,
    test_server::{Answer, REGISTRY_PORT, SERVER_PORT, TestServer},
};
use crate::{
    serial::{Argument, Writer, tag},
    value::JavaValue,
};
use quorate_dial::DialError;
use quorate_ports::Secret;
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

const LIMIT: Duration = Duration::from_secs(10);

/// Returns a server that mostly echoes the argument, or else the attribute's name.
fn server() -> Arc<TestServer> {
    TestServer::new(|_, member, argument| match member {
        "" => Answer::Value(JavaValue::List(vec!["b".into(), "a".into()])),
        "Blocks" => Answer::Hang,
        "Throws" => Answer::Throw("java.lang.RuntimeException: not\x1b[2Jyet"),
        "Unserializable" => Answer::Raw(vec![tag::EXCEPTION, tag::NULL]),
        "Unknown" => Answer::Raw(Writer(vec![tag::OBJECT]).class("Own", 0, 0, &[]).0.clone()),
        "Asserts" => Answer::Throw("java.lang.AssertionError"),
        "Garbage" => Answer::Raw(vec![0]),
        _ => Answer::Value(argument.unwrap_or(member).into()),
    })
}

async fn connect() -> (Arc<TestServer>, Session) {
    let server = server();
    let session = Session::open(server.endpoint(), LIMIT).await.unwrap();
    (server, session)
}

async fn read(session: &Session, name: &str) -> Result<Reply, SessionError> {
    session.read(Request::Attribute { bean: "a:b=c", name }, LIMIT).await
}

#[tokio::test(start_paused = true)]
async fn uses_the_stubs_port_but_not_its_host() {
    let (server, session) = connect().await;
    let names = session.read(Request::Names { pattern: "*:*" }, LIMIT).await;
    assert_eq!(names, Ok(Ok(JavaValue::List(vec!["a".into(), "b".into()]))));
    assert_eq!(
        server.state().dials,
        [REGISTRY_PORT, SERVER_PORT].map(|port| ("127.0.0.1".to_owned(), port))
    );
}

#[tokio::test(start_paused = true)]
async fn single_call_runs_for_hours_beside_reads_and_is_not_repeated() {
    let (server, session) = connect().await;
    let arguments = [Argument::Text("a"), Argument::SetOfOne("b"), Argument::Flag(true)];
    let prepare = |name| session.prepare("a:b=c", name, &arguments, LIMIT);
    assert_eq!(prepare("Echoes").await.unwrap().send().await, Ok(Ok("a".into())));
    let call = prepare("Blocks").await.unwrap();
    let cut_later = async {
        sleep(Duration::from_secs(36_000)).await;
        assert_eq!(read(&session, "A").await, Ok(Ok("A".into())));
        server.state().connections.abort_all();
        server.state().dials.clear();
    };
    assert_eq!(tokio::join!(call.send(), cut_later).0, Err(SessionError::Closed));
    assert!(server.state().dials.is_empty());
}

#[tokio::test(start_paused = true)]
async fn single_port_needs_one_connection() {
    let server = server();
    let session = Session::open(Endpoint { port: SERVER_PORT, ..server.endpoint() }, LIMIT).await;
    assert_eq!(read(&session.unwrap(), "A").await, Ok(Ok("A".into())));
    assert_eq!(server.state().dials.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn password_is_sent_once() {
    let server = server();
    server.require_password("pä\u{1f600}");
    let open = |password: &str| {
        let login = Some(Login { user: "ann".into(), password: Secret::new(password) });
        Session::open(Endpoint { login, ..server.endpoint() }, LIMIT)
    };
    assert!(matches!(open("wrong").await, Err(SessionError::LoginRefused(_))));
    assert_eq!(server.logins(), 1);
    assert!(open("pä\u{1f600}").await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn empty_or_silent_registry_gets_no_login() {
    for (lookup, error) in [
        (Answer::Value(JavaValue::Null), SessionError::NotReady),
        (Answer::Throw("java.rmi.NotBoundException"), SessionError::NotReady),
        (Answer::Hang, SessionError::TimedOut),
    ] {
        let server = server();
        server.state().lookup = Some(lookup);
        assert_eq!(Session::open(server.endpoint(), LIMIT).await.err(), Some(error));
        assert_eq!(server.logins(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn batch_beyond_the_buffers_does_not_deadlock() {
    let (_server, session) = connect().await;
    let addresses = Vec::from_iter((0..500).map(|number| format!("node{number}")));
    let requests = addresses.iter().map(|address| Request::Invoke(Operation::Rack(address)));
    let replies = session.batch(&Vec::from_iter(requests), LIMIT).await.unwrap();
    assert_eq!(
        replies,
        Vec::from_iter(addresses.iter().map(|address| Ok(address.as_str().into())))
    );
}

#[tokio::test(start_paused = true)]
async fn each_attribute_fails_by_itself() {
    let (_server, session) = connect().await;
    let [thrown, unknown, good] =
        session.attributes("a:b=c", ["Throws", "Unknown", "A"], LIMIT).await.unwrap();
    assert_eq!(thrown.unwrap_err().to_string(), "java.lang.RuntimeException: not [2Jyet");
    assert_eq!((unknown, good), (Err(ReadError::UnknownClass("Own".into())), Ok("A".into())));
    let replies = session.attributes("a:b=c", ["A", "Unserializable", "B"], LIMIT).await.unwrap();
    let aborted = Err(ReadError::Unreadable("the node cannot serialize the value"));
    assert_eq!(replies, [Ok("A".into()), aborted, Ok("B".into())]);
    let replies = session.attributes("a:b=c", ["Asserts", "A"], LIMIT).await.unwrap();
    assert!(matches!(replies, [Err(ReadError::Thrown(_)), Ok(_)]), "{replies:?}");
}

#[tokio::test(start_paused = true)]
async fn ping_releases_a_stalled_reply() {
    let (server, session) = connect().await;
    server.state().uses_nagle = true;
    for name in ["A", "B"] {
        assert_eq!(read(&session, name).await, Ok(Ok(name.into())));
    }
    assert_eq!(server.state().dials.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn blocked_call_delays_no_other() {
    let ((server, session), started) = (connect().await, Instant::now());
    let quick = async { (read(&session, "A").await, started.elapsed()) };
    let (blocked, quick) = tokio::join!(read(&session, "Blocks"), quick);
    assert_eq!(blocked, Err(SessionError::TimedOut));
    assert_eq!(quick, (Ok(Ok("A".into())), Duration::ZERO));
    assert_eq!(server.logins(), 1);
}

#[tokio::test(start_paused = true)]
async fn abandoned_reply_reaches_no_later_call() {
    let (_server, session) = connect().await;
    tokio::select! {
        biased;
        _ = read(&session, "Cancelled") => panic!("the server has not run yet"),
        () = async {} => {}
    }
    assert_eq!(read(&session, "A").await, Ok(Ok("A".into())));
    assert!(matches!(read(&session, "Garbage").await, Err(SessionError::Protocol(_))));
    assert_eq!(read(&session, "B").await, Ok(Ok("B".into())));
}

#[tokio::test(start_paused = true)]
async fn session_outlives_its_channel_but_not_its_jvm() {
    let (server, session) = connect().await;
    server.state().connections.abort_all();
    assert_eq!(read(&session, "A").await, Ok(Ok("A".into())));
    server.stop();
    let refused = SessionError::Server { port: SERVER_PORT, cause: DialError::Refused };
    assert_eq!(read(&session, "A").await, Err(refused));
    server.restart();
    assert_eq!(read(&session, "A").await, Err(SessionError::Expired));
    assert_eq!(server.logins(), 1);
}

#[tokio::test(start_paused = true)]
async fn dropped_session_logs_out() {
    let (server, session) = connect().await;
    drop(session);
    sleep(LIMIT).await;
    assert_eq!(server.state().logouts, 1);
}
