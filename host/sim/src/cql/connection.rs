//! The bytes of one connection: requests in, answers and events out, each at its time.
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;

use super::event::CqlEvent;
use super::fault::CqlFault;
use super::frame::Request;
use super::ports::Line;
use super::session::Session;

/// How long the end of a stream may take to be sent.
const FAREWELL: Duration = Duration::from_millis(100);

/// A connection that a node has accepted.
pub(crate) struct Connection {
    pub(super) session: Session,
    pub(super) line: Line,
    pub(super) tls: Option<TlsAcceptor>,
}

impl Connection {
    /// Serves the client until the client leaves or the node closes the connection.
    pub(crate) async fn serve<S: AsyncRead + AsyncWrite + Unpin>(self, mut stream: S) {
        let Self { session, line: Line { events, closed, .. }, tls } = self;
        let served = async {
            match tls {
                Some(tls) => {
                    let encrypted = tls.accept(&mut stream).await?;
                    talk(encrypted, session, events).await
                }
                None => talk(&mut stream, session, events).await,
            }
        };
        tokio::select! {
            biased;
            _ = closed => {}
            _ = served => {}
        }
        // The client may be gone already.
        let _ = timeout(FAREWELL, stream.shutdown()).await;
    }
}

async fn talk<S: AsyncRead + AsyncWrite + Unpin>(
    mut stream: S,
    mut session: Session,
    mut events: UnboundedReceiver<CqlEvent>,
) -> io::Result<()> {
    let mut received: Vec<u8> = Vec::with_capacity(4096);
    // Requests wait here in the order in which their answers are due.
    let mut waiting: VecDeque<(Instant, Request)> = VecDeque::new();
    loop {
        let next = waiting.front().map(|(due, _)| *due);
        let out = tokio::select! {
            biased;
            Some(event) = events.recv() => Some(session.event(&event)),
            () = reached(next) => {
                waiting.pop_front().and_then(|(_, request)| session.answer(&request))
            }
            count = stream.read_buf(&mut received) => {
                if count? == 0 {
                    return Ok(());
                }
                None
            }
        };
        while let Some(request) = Request::take(&mut received)? {
            let due = match session.fault() {
                Some(CqlFault::Slow(delay)) => Instant::now() + delay,
                _ => Instant::now(),
            };
            let place = waiting.partition_point(|(other, _)| *other <= due);
            waiting.insert(place, (due, request));
        }
        if let Some(frame) = out {
            stream.write_all(&frame).await?;
            stream.flush().await?;
        }
    }
}

/// A time in the past costs no tick of the timer.
async fn reached(due: Option<Instant>) {
    match due {
        Some(due) if due <= Instant::now() => {}
        Some(due) => sleep_until(due).await,
        None => std::future::pending().await,
    }
}
