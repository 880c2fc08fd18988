//! A server that means harm: every answer ends in an error, soon, with little memory.
use crate::{
    Credentials, events::Event, held::HeldWire, login::Login, session::Session, wire::Wire,
};
use quorate_ports::{CqlError, CqlFault, Secret};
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

/// A wire whose server gives these bytes for a request's stream and opcode.
fn served(answer: impl Fn(i16, u8) -> Vec<u8> + Send + 'static) -> Wire {
    let (here, mut there) = duplex(1 << 16);
    tokio::spawn(async move {
        let mut head = [0; 5];
        while there.read_exact(&mut head).await.is_ok() {
            let mut body = vec![0; there.read_u32().await.unwrap() as usize];
            there.read_exact(&mut body).await.unwrap();
            let _ = there.write_all(&answer(i16::from_be_bytes([head[2], head[3]]), head[4])).await;
        }
    });
    Wire::new(Box::new(here), Duration::from_secs(5))
}

#[tokio::test(start_paused = true)]
async fn frames_that_mean_harm_end_the_wire() {
    let mut bomb = frame(0, SUPPORTED, &ints(&[i32::MAX, 0]));
    bomb[1] = 1;
    let event = frame(-1, EVENT, &texts(&["NEWS", "X"]));
    for (bytes, told) in [
        (vec![0x84, 0, 0, 0, SUPPORTED, 0x80, 0, 0, 0], "2147483648 bytes"),
        (bomb, "2147483647 bytes"),
        (frame(0, SUPPORTED, &[0; 99])[..50].to_vec(), "no answer within 5000 ms"),
        (frame(7, SUPPORTED, &[0, 0]), "another request"),
        (event.repeat(20_000), "events came in a second"),
        (b"HTTP/1.1 400\r\n".to_vec(), "begins with 0x48"),
        (vec![0x15, 3, 1, 0, 2, 2, 70], "wants TLS"),
        (vec![0x85], "version 4"),
    ] {
        let wire = served(move |_, _| bytes.clone());
        let error = wire.options().await.unwrap_err();
        assert!(error.message.contains(told), "{error}");
        assert!(!wire.is_open());
    }
}

async fn selected(body: Vec<u8>) -> Result<Vec<Option<String>>, CqlError> {
    let wire = served(move |stream, _| frame(stream, RESULT, &body));
    let rows = Session { wire, is_scylla: false }.select(["c"], "t").await?;
    Ok(rows.iter().map(|[cell]| cell.text().map(Into::into)).collect())
}

#[tokio::test(start_paused = true)]
async fn rows_are_bounded_and_hold_no_text_that_drives_a_terminal() {
    let page = |head: &[i32], kind: &[u8], rows: &[u8]| {
        [&ints(head), &texts(&["k", "t", "c"]), kind, rows].concat()
    };
    let rows = [&ints(&[3, 2])[..], b"ok", &ints(&[2]), b"\x1b[", &ints(&[1]), b"\xff"].concat();
    let read = selected(page(&[2, 1, 1], &[0, 13], &rows)).await;
    assert_eq!(read, Ok(vec![Some("ok".into()), None, None]));
    for (body, told) in [
        (page(&[2, 1, i32::MAX], &[0, 13], &rows), "aren't those"),
        (page(&[2, 1, 1], &[0, 13], &ints(&[i32::MAX])), "aren't those"),
        (page(&[2, 1, 1], &[0, 0x22].repeat(1 << 20), &rows), "aren't those"),
        (page(&[2, 3, 1, 0], &[0, 13], &ints(&[0])), "don't end"),
    ] {
        assert!(selected(body).await.unwrap_err().message.contains(told));
    }
}

/// Ten logins at once to nodes that answer a password so: how many sent it, and the last error.
async fn logins(class: &'static str, opcode: u8, said: &'static str) -> (usize, CqlError) {
    let password = Secret::new("hunter2");
    let login = Login::new(Some(Credentials { user: "anna".into(), password }));
    let attempts = Arc::new(AtomicUsize::new(0));
    let mut all = tokio::task::JoinSet::new();
    for _ in 0..10 {
        let attempts = attempts.clone();
        all.spawn(login.clone().start(served(move |stream, asked| match asked {
            OPTIONS => frame(stream, SUPPORTED, &[0, 0]),
            STARTUP => frame(stream, AUTHENTICATE, &texts(&[class])),
            _ => {
                attempts.fetch_add(1, Ordering::Relaxed);
                let stream = if opcode == EVENT { -1 } else { stream };
                frame(stream, opcode, &[ints(&[0x100]), texts(&[said])].concat())
            }
        })));
    }
    let error = all.join_all().await.pop().unwrap().err().unwrap();
    (attempts.load(Ordering::Relaxed), error)
}

#[tokio::test(start_paused = true)]
async fn a_wrong_password_is_sent_once_and_never_repeated_in_an_error() {
    for opcode in [ERROR, AUTH_CHALLENGE] {
        let (attempts, error) = logins("PasswordAuthenticator", opcode, "hunter2 is wrong").await;
        assert_eq!((attempts, error.fault), (1, CqlFault::Unauthorised));
        assert!(!format!("{error:?}").contains("hunter2"));
    }
    let (attempts, error) = logins("KerberosAuthenticator", ERROR, "").await;
    assert!(attempts == 0 && error.message.contains("Kerberos"));
}

#[tokio::test(start_paused = true)]
async fn a_role_whose_replica_is_down_has_no_wrong_password() {
    let said = "Unable to perform authentication: Cannot achieve consistency level LOCAL_QUORUM";
    let (attempts, error) = logins("PasswordAuthenticator", ERROR, said).await;
    assert_eq!((attempts, error.fault), (10, CqlFault::Refused));
}

#[tokio::test(start_paused = true)]
async fn a_password_that_gets_no_answer_is_sent_three_times() {
    assert_eq!(logins("PasswordAuthenticator", EVENT, "").await.0, 3);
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
        let wire = served(move |stream, asked| match asked {
            STARTUP => frame(stream, greeting, &[]),
            OPTIONS => frame(stream, ERROR, &[ints(&[code]), texts(&["no"])].concat()),
            other => panic!("the held wire sent opcode {other}"),
        });
        let ping = HeldWire::start(wire).await.unwrap().ping().await;
        assert_eq!(ping.is_ok(), is_alive, "{greeting} {code}");
    }
}

#[test]
fn only_events_that_may_hold_something_are_passed_on() {
    let read =
        |words: &[&str]| Event::read(&[texts(words), vec![4, 10, 0, 0, 1, 0, 0, 0, 9]].concat());
    assert_eq!(read(&["STATUS_CHANGE", "DOWN"]), Some(Event::Down([10, 0, 0, 1].into())));
    assert!(read(&["TOPOLOGY_CHANGE", "MOVED_NODE"]).is_some());
    assert!(read(&["SCHEMA_CHANGE", "UPDATED", "KEYSPACE", "shop"]).is_some());
    assert_eq!(read(&["STATUS_CHANGE", "UP"]), None);
    assert_eq!(read(&["SCHEMA_CHANGE", "CREATED", "TABLE", "shop", "t"]), None);
}
