//! Loading of components, with a log event that says whether they were compiled.
use quorate_ports::CommandError;
use quorate_wasm::{CacheUse, ComponentBytes, Permissions, WasmCommand, WasmEngine, WasmStrategy};
use std::{sync::Arc, time::Instant};

/// Loads a command, as [`WasmEngine::load_with_permissions`] does.
pub(super) async fn command(
    engine: &WasmEngine,
    name: &str,
    bytes: impl Into<ComponentBytes>,
    permissions: Permissions,
) -> Result<Arc<WasmCommand>, CommandError> {
    let started = Instant::now();
    engine
        .load_with_permissions(name, bytes, permissions)
        .await
        .inspect(|it| log(name, it.cache_use(), started))
}

/// Loads a strategy, as [`WasmEngine::load_strategy`] does.
pub(super) async fn strategy(
    engine: &WasmEngine,
    name: &str,
    bytes: impl Into<ComponentBytes>,
) -> Result<Arc<WasmStrategy>, CommandError> {
    let started = Instant::now();
    engine.load_strategy(name, bytes).await.inspect(|it| log(name, it.cache_use(), started))
}

fn log(name: &str, cache: &CacheUse, started: Instant) {
    let ms = started.elapsed().as_millis();
    match cache {
        CacheUse::Hit | CacheUse::InMemory => {
            tracing::debug!(%name, ms, "plugin loaded from the cache")
        }
        compiled => tracing::info!(%name, cache = ?compiled, ms, "plugin compiled"),
    }
}
