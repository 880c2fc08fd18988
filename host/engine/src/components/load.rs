//! Loading of components, with a log event that says whether they were compiled.
use quorate_ports::CommandError;
use quorate_wasm::{CacheUse, Command, Engine, Permissions, Strategy};
use std::{sync::Arc, time::Instant};

/// Loads a command, as [`Engine::load_with`] does.
pub(super) async fn command(
    engine: &Engine,
    name: &str,
    bytes: impl Into<Vec<u8>>,
    permissions: Permissions,
) -> Result<Arc<Command>, CommandError> {
    let started = Instant::now();
    engine.load_with(name, bytes, permissions).await.inspect(|it| log(name, it.cache(), started))
}

/// Loads a strategy, as [`Engine::load_strategy`] does.
pub(super) async fn strategy(
    engine: &Engine,
    name: &str,
    bytes: impl Into<Vec<u8>>,
) -> Result<Arc<Strategy>, CommandError> {
    let started = Instant::now();
    engine.load_strategy(name, bytes).await.inspect(|it| log(name, it.cache(), started))
}

fn log(name: &str, cache: &CacheUse, started: Instant) {
    let ms = started.elapsed().as_millis();
    match cache {
        CacheUse::Hit => tracing::debug!(%name, ms, "component loaded from the cache"),
        compiled => tracing::info!(%name, cache = ?compiled, ms, "component compiled"),
    }
}
