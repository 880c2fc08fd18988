//! Engines that share compiled components between tests, also in separate processes.
use quorate_fixtures::shared_cache;
use quorate_wasm::{GuestLimits, WasmEngine, WasmEngineOptions};
use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
};

fn shared_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// Takes a lock until the file is dropped. Tests hold one while they load a component that others
/// use too, so that only the first compiles it.
pub fn lock(name: &str) -> File {
    let directory = shared_path("guest-locks");
    fs::create_dir_all(&directory).unwrap();
    let file = File::create(directory.join(name)).unwrap();
    file.lock().unwrap();
    file
}

/// Creates an engine for the test components. Each build of the tests starts with an empty cache,
/// since an entry also holds what the host made of `describe`.
pub fn engine(limits: GuestLimits) -> WasmEngine {
    let built_at = env::current_exe().unwrap().metadata().unwrap().modified().unwrap();
    let builds = shared_path("compiled-guests");
    let cache =
        builds.join(built_at.duration_since(std::time::UNIX_EPOCH).unwrap().as_nanos().to_string());
    let _lock = lock("compiled-guests");
    if builds.exists() && !cache.exists() {
        fs::remove_dir_all(builds).unwrap();
    }
    WasmEngine::new(WasmEngineOptions { cache_dir: Some(cache), limits, compiler: None }).unwrap()
}

/// Creates an engine for the bundled components, with the cache of the scenarios.
pub fn bundled_engine() -> WasmEngine {
    let cache_dir = Some(shared_cache());
    WasmEngine::new(WasmEngineOptions { cache_dir, ..WasmEngineOptions::default() }).unwrap()
}

/// Creates an engine without a disk cache: it compiles each component and calls its `describe`.
pub fn uncached_engine() -> WasmEngine {
    WasmEngine::new(WasmEngineOptions::default()).unwrap()
}
