//! Servers at which a login never succeeds.

use crate::server;
use quorate_ports::TransportErrorKind;
use russh::{
    MethodKind, MethodSet,
    server::{Auth, Handler, Response},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};
use tokio::time::timeout;

/// Takes the password each time and wants it again; asks one question without a prompt after the
/// other.
struct EndlessLoginServer;

impl Handler for EndlessLoginServer {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, _: &str) -> Result<Auth, russh::Error> {
        let again = Some(MethodSet::from(&[MethodKind::Password][..]));
        Ok(Auth::Reject { proceed_with_methods: again, partial_success: true })
    }

    async fn auth_keyboard_interactive<'a>(
        &'a mut self,
        _: &str,
        _: &str,
        _: Option<Response<'a>>,
    ) -> Result<Auth, russh::Error> {
        Ok(Auth::Partial { name: "".into(), instructions: "".into(), prompts: vec![].into() })
    }
}

/// Refuses each password, and counts them.
struct RejectingServer(Arc<AtomicU32>);

impl Handler for RejectingServer {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, _: &str) -> Result<Auth, russh::Error> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(Auth::reject())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_password_is_not_retried_at_once() {
    let offered = Arc::new(AtomicU32::new(0));
    let counts = offered.clone();
    let port = server::start(MethodKind::Password, move || RejectingServer(counts.clone())).await;
    let (connections, _home) = server::client(port);
    let first = connections.get("127.0.0.1").await.err().unwrap();
    let times = offered.load(Ordering::Relaxed);
    assert!(times > 0, "{first:?}");
    assert_eq!(connections.get("127.0.0.1").await.err().unwrap(), first);
    assert_eq!(offered.load(Ordering::Relaxed), times);
}

#[tokio::test(flavor = "multi_thread")]
async fn login_ends_despite_endless_requests() {
    for method in [MethodKind::Password, MethodKind::KeyboardInteractive] {
        let port = server::start(method, || EndlessLoginServer).await;
        let (connections, _home) = server::client(port);
        let asked = timeout(Duration::from_secs(60), connections.get("127.0.0.1")).await;
        let fault = asked.expect("it never ends").err().unwrap();
        assert_eq!(fault.kind, TransportErrorKind::Authentication, "{fault:?}");
    }
}
