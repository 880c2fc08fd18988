//! One cache of compiled components for all scenarios. Compiling a command takes longer than most
//! of them.
use quorate_wasm::{WasmEngine, WasmEngineOptions};
use std::{
    fs,
    os::unix::fs::{DirBuilderExt, symlink},
    path::{Path, PathBuf},
    sync::OnceLock,
    thread,
};
use tempfile::TempDir;

/// Creates a home directory whose component cache is a link to the shared one.
pub fn home_with_shared_cache() -> TempDir {
    let home = TempDir::new().unwrap();
    let state = home.path().join(".quorate");
    fs::DirBuilder::new().mode(0o700).create(&state).unwrap();
    symlink(shared_cache(), state.join("cache")).unwrap();
    home
}

/// Returns the shared directory. The first call compiles the bundled commands, which tests that
/// start together would otherwise each compile.
pub fn shared_cache() -> &'static Path {
    static DIRECTORY: OnceLock<PathBuf> = OnceLock::new();
    DIRECTORY.get_or_init(|| {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compiled");
        // On a thread of its own, since the caller is inside a runtime.
        thread::scope(|scope| scope.spawn(|| compile_bundled_commands(&directory)).join().unwrap());
        directory
    })
}

#[tokio::main]
async fn compile_bundled_commands(directory: &Path) {
    let cache_dir = Some(directory.to_owned());
    let engine = WasmEngine::new(WasmEngineOptions { cache_dir, ..Default::default() }).unwrap();
    for command in quorate_bundled::commands() {
        engine.load(command.name, command.bytes()).await.unwrap();
    }
}
