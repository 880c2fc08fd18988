//! A stream that fails when its owner is dropped or a write stalls, which ends the session that
//! runs over it.
use std::{
    convert::Infallible,
    future::Future,
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::oneshot,
    time::{Sleep, sleep},
};

/// A write that makes no progress for this long means that the peer is gone: keep-alives can't be
/// sent then.
const WRITE_STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// The stream under a session: TCP, a tunnel through a jump host, or a command's pipes.
pub(crate) trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> ByteStream for T {}

/// Held by the owner of a connection. Dropping it ends the stream for the session's task, in any
/// state, so a server that stops during a handshake cannot keep a task alive.
#[derive(Debug)]
pub(crate) struct StreamGuard(
    #[allow(dead_code, reason = "its drop is the message")] oneshot::Sender<Infallible>,
);

/// A stream that ends when its [`StreamGuard`] is dropped.
pub(crate) struct GuardedStream {
    stream: Box<dyn ByteStream>,
    /// `None` once the guard was dropped.
    cut: Option<oneshot::Receiver<Infallible>>,
    stalled: Option<Pin<Box<Sleep>>>,
}

/// Wraps a stream and returns it with its guard.
pub(crate) fn guard_stream(stream: Box<dyn ByteStream>) -> (StreamGuard, GuardedStream) {
    let (owner, cut) = oneshot::channel();
    (StreamGuard(owner), GuardedStream { stream, cut: Some(cut), stalled: None })
}

impl GuardedStream {
    fn is_cut(&mut self, cx: &mut Context<'_>) -> bool {
        if self.cut.as_mut().is_some_and(|cut| Pin::new(cut).poll(cx).is_ready()) {
            self.cut = None;
        }
        self.cut.is_none()
    }

    /// Bounds how long a write may be pending.
    fn limit_stall<T>(
        &mut self,
        cx: &mut Context<'_>,
        result: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if result.is_ready() {
            self.stalled = None;
            return result;
        }
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(WRITE_STALL_TIMEOUT)));
        ready!(stalled.as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for GuardedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for GuardedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.is_cut(cx) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        let result = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.limit_stall(cx, result)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
