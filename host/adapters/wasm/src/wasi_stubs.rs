//! WASI stubs for guests, with repeatable results.
//!
//! Standard libraries import WASI's interfaces even if a program uses none of them. Clocks are
//! fixed at the run's start, and random sources are seeded by the run. There are no arguments,
//! environment, directories or sockets. Printed output becomes log lines.
use crate::{
    guest_error::GuestAbort,
    guest_log::{GuestLog, GuestStream},
    seeded_rng::SplitMix64,
};
use bytes::Bytes;
use std::{
    future::Future,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::io::AsyncWrite;
use wasmtime_wasi::{
    HostMonotonicClock, HostWallClock, WasiCtx,
    cli::{IsTerminal, StdoutStream},
    p2::{OutputStream, Pollable, StreamError, StreamResult},
};

/// More bytes than this from one call for random bytes trap.
const MAX_RANDOM_BYTES: u64 = 1 << 20;
/// What a guest may print in one write.
const MAX_WRITE_BYTES: usize = 64 << 10;

/// The context of one run.
pub(crate) fn context(seed: u64, now_ms: u64, log: &Arc<GuestLog>) -> WasiCtx {
    let mut seeds = SplitMix64::new(seed);
    let insecure_seed = (u128::from(seeds.next()) << 64) | u128::from(seeds.next());
    WasiCtx::builder()
        .wall_clock(StoppedClock { now_ms })
        .monotonic_clock(StoppedClock { now_ms })
        .secure_random(SplitMix64::new(seeds.next()))
        .insecure_random(SplitMix64::new(seeds.next()))
        .insecure_random_seed(insecure_seed)
        .max_random_size(MAX_RANDOM_BYTES)
        .allow_tcp(false)
        .allow_udp(false)
        .allow_ip_name_lookup(false)
        .stdout(GuestOutput { stream: GuestStream::Stdout, log: Arc::clone(log) })
        .stderr(GuestOutput { stream: GuestStream::Stderr, log: Arc::clone(log) })
        .build()
}

struct StoppedClock {
    now_ms: u64,
}

impl HostWallClock for StoppedClock {
    fn resolution(&self) -> Duration {
        Duration::from_millis(1)
    }

    fn now(&self) -> Duration {
        Duration::from_millis(self.now_ms)
    }
}

impl HostMonotonicClock for StoppedClock {
    fn resolution(&self) -> u64 {
        1_000_000
    }

    fn now(&self) -> u64 {
        self.now_ms.saturating_mul(1_000_000)
    }
}

/// Standard output or standard error of a guest.
struct GuestOutput {
    stream: GuestStream,
    log: Arc<GuestLog>,
}

impl IsTerminal for GuestOutput {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for GuestOutput {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(Self { stream: self.stream, log: Arc::clone(&self.log) })
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(Self { stream: self.stream, log: Arc::clone(&self.log) })
    }
}

impl OutputStream for GuestOutput {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.log
            .print(self.stream, &bytes)
            .map_err(|exceeded| StreamError::Trap(GuestAbort::Limit(exceeded).into()))
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(MAX_WRITE_BYTES)
    }
}

impl Pollable for GuestOutput {
    fn ready<'a, 'b>(&'a mut self) -> Pin<Box<dyn Future<Output = ()> + Send + 'b>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(std::future::ready(()))
    }
}

impl AsyncWrite for GuestOutput {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        let printed = self.log.print(self.stream, bytes);
        Poll::Ready(
            printed.map(|()| bytes.len()).map_err(|b| std::io::Error::other(GuestAbort::Limit(b))),
        )
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generator_matches_reference_values() {
        // The first values of the reference implementation for the seed 1234567.
        let mut random = SplitMix64::new(1_234_567);
        let first: Vec<u64> = (0..3).map(|_| random.next()).collect();
        assert_eq!(first, [6457827717110365317, 3203168211198807973, 9817491932198370423]);
    }
}
