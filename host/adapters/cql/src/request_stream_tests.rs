//! Tests against a hostile server: every bad response fails quickly and with little memory.
use crate::{
    CqlCredentials, password_auth::Authenticator, ping::PingWire, query_session::CqlSession,
    request_stream::CqlWire, server_events::ServerEvent,
};
use quorate_ports::{CqlError, CqlErrorKind, Secret};
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

const ERROR: u8 = 0;
const STARTUP: u8 = 1;
const READY: u8 = 2;
const AUTHENTICATE: u8 = 3;
const OPTIONS: u8 = 5;
const SUPPORTED: u8 = 6;
const RESULT: u8 = 8;
const EVENT: u8 = 12;
const AUTH_CHALLENGE: u8 = 14;

fn frame(stream: i16, opcode: u8, body: &[u8]) -> Vec<u8> {
    [&[0x84, 0][..], &stream.to_be_bytes(), &[opcode], &ints(&[body.len() as i32]), body].concat()
}

fn ints(numbers: &[i32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

fn texts(texts: &[&str]) -> Vec<u8> {
    texts.iter().flat_map(|it| [&(it.len() as u16).to_be_bytes(), it.as_bytes()].concat()).collect()
}

/// Returns a wire whose server responds with the bytes that `answer` makes of a request's stream
/// and opcode.
fn mock_wire(answer: impl Fn(i16, u8) -> Vec<u8> + Send + 'static) -> CqlWire {
    let (here, mut there) = duplex(1 << 16);
    tokio::spawn(async move {
        let mut head = [0; 5];
        while there.read_exact(&mut head).await.is_ok() {
            let mut body = vec![0; there.read_u32().await.unwrap() as usize];
            there.read_exact(&mut body).await.unwrap();
            let _ = there.write_all(&answer(i16::from_be_bytes([head[2], head[3]]), head[4])).await;
        }
    });
    CqlWire::new(Box::new(here), Duration::from_secs(5))
}

#[tokio::test(start_paused = true)]
async fn malicious_frames_close_the_wire() {
    let mut bomb = frame(0, SUPPORTED, &ints(&[i32::MAX, 0]));
    bomb[1] = 1;
    let event = frame(-1, EVENT, &texts(&["NEWS", "X"]));
    for (bytes, expected) in [
        (vec![0x84, 0, 0, 0, SUPPORTED, 0x80, 0, 0, 0], "2147483648 bytes"),
        (bomb, "2147483647 bytes"),
        (frame(0, SUPPORTED, &[0; 99])[..50].to_vec(), "did not respond within 5000 ms"),
        (frame(7, SUPPORTED, &[0, 0]), "a different request"),
        (event.repeat(20_000), "events in one second"),
        (b"HTTP/1.1 400\r\n".to_vec(), "begins with 0x48"),
        (vec![0x15, 3, 1, 0, 2, 2, 70], "requires TLS"),
        (vec![0x85], "version 4"),
    ] {
        let wire = mock_wire(move |_, _| bytes.clone());
        let error = wire.options().await.unwrap_err();
        assert!(error.message.contains(expected), "{error}");
        assert!(!wire.is_open());
    }
}

async fn select_from_body(body: Vec<u8>) -> Result<Vec<Option<String>>, CqlError> {
    let wire = mock_wire(move |stream, _| frame(stream, RESULT, &body));
    let rows = CqlSession { wire, is_scylla: false }.select(["c"], "t").await?;
    Ok(rows.iter().map(|[cell]| cell.text().map(Into::into)).collect())
}

#[tokio::test(start_paused = true)]
async fn rows_are_bounded_and_reject_control_characters() {
    let page = |head: &[i32], kind: &[u8], rows: &[u8]| {
        [&ints(head), &texts(&["k", "t", "c"]), kind, rows].concat()
    };
    let rows = [&ints(&[3, 2])[..], b"ok", &ints(&[2]), b"\x1b[", &ints(&[1]), b"\xff"].concat();
    let read = select_from_body(page(&[2, 1, 1], &[0, 13], &rows)).await;
    assert_eq!(read, Ok(vec![Some("ok".into()), None, None]));
    for (body, expected) in [
        (page(&[2, 1, i32::MAX], &[0, 13], &rows), "do not match"),
        (page(&[2, 1, 1], &[0, 13], &ints(&[i32::MAX])), "do not match"),
        (page(&[2, 1, 1], &[0, 0x22].repeat(1 << 20), &rows), "do not match"),
        (page(&[2, 3, 1, 0], &[0, 13], &ints(&[0])), "too many pages"),
    ] {
        assert!(select_from_body(body).await.unwrap_err().message.contains(expected));
    }
}

/// Runs ten concurrent logins against nodes with this response. Returns how many sent the password,
/// and the last error.
async fn concurrent_logins(
    class: &'static str,
    opcode: u8,
    message: &'static str,
) -> (usize, CqlError) {
    let password = Secret::new("hunter2");
    let login = Authenticator::new(Some(CqlCredentials { user: "anna".into(), password }));
    let attempts = Arc::new(AtomicUsize::new(0));
    let mut all = tokio::task::JoinSet::new();
    for _ in 0..10 {
        let attempts = attempts.clone();
        all.spawn(login.clone().open_session(mock_wire(move |stream, request_opcode| {
            match request_opcode {
                OPTIONS => frame(stream, SUPPORTED, &[0, 0]),
                STARTUP => frame(stream, AUTHENTICATE, &texts(&[class])),
                _ => {
                    attempts.fetch_add(1, Ordering::Relaxed);
                    let stream = if opcode == EVENT { -1 } else { stream };
                    frame(stream, opcode, &[ints(&[0x100]), texts(&[message])].concat())
                }
            }
        })));
    }
    let error = all.join_all().await.pop().unwrap().err().unwrap();
    (attempts.load(Ordering::Relaxed), error)
}

#[tokio::test(start_paused = true)]
async fn wrong_password_is_sent_once_and_never_echoed() {
    for opcode in [ERROR, AUTH_CHALLENGE] {
        let (attempts, error) =
            concurrent_logins("PasswordAuthenticator", opcode, "hunter2 is wrong").await;
        assert_eq!((attempts, error.kind), (1, CqlErrorKind::Unauthorised));
        assert!(!format!("{error:?}").contains("hunter2"));
    }
    let (attempts, error) = concurrent_logins("KerberosAuthenticator", ERROR, "").await;
    assert!(attempts == 0 && error.message.contains("Kerberos"));
}

#[tokio::test(start_paused = true)]
async fn unavailable_auth_replica_is_not_a_wrong_password() {
    let message = "Unable to perform authentication: Cannot achieve consistency level LOCAL_QUORUM";
    let (attempts, error) = concurrent_logins("PasswordAuthenticator", ERROR, message).await;
    assert_eq!((attempts, error.kind), (10, CqlErrorKind::Refused));
}

#[tokio::test(start_paused = true)]
async fn unanswered_password_is_sent_three_times() {
    assert_eq!(concurrent_logins("PasswordAuthenticator", EVENT, "").await.0, 3);
}

#[tokio::test(start_paused = true)]
async fn ping_accepts_protocol_error_only_before_login() {
    const PROTOCOL: i32 = 0x000a;
    const OVERLOADED: i32 = 0x1001;
    for (greeting, code, is_alive) in [
        (AUTHENTICATE, PROTOCOL, true),
        (AUTHENTICATE, OVERLOADED, false),
        (READY, PROTOCOL, false),
    ] {
        let wire = mock_wire(move |stream, request_opcode| match request_opcode {
            STARTUP => frame(stream, greeting, &[]),
            OPTIONS => frame(stream, ERROR, &[ints(&[code]), texts(&["no"])].concat()),
            other => panic!("the held wire sent opcode {other}"),
        });
        let ping = PingWire::start(wire).await.unwrap().ping().await;
        assert_eq!(ping.is_ok(), is_alive, "{greeting} {code}");
    }
}

#[test]
fn only_relevant_events_are_decoded() {
    let read = |words: &[&str]| {
        ServerEvent::decode(&[texts(words), vec![4, 10, 0, 0, 1, 0, 0, 0, 9]].concat())
    };
    assert_eq!(read(&["STATUS_CHANGE", "DOWN"]), Some(ServerEvent::Down([10, 0, 0, 1].into())));
    assert!(read(&["TOPOLOGY_CHANGE", "MOVED_NODE"]).is_some());
    assert!(read(&["SCHEMA_CHANGE", "UPDATED", "KEYSPACE", "shop"]).is_some());
    assert_eq!(read(&["STATUS_CHANGE", "UP"]), None);
    assert_eq!(read(&["SCHEMA_CHANGE", "CREATED", "TABLE", "shop", "t"]), None);
}
