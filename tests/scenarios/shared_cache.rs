//! One cache of compiled components for all scenarios. Compiling a command takes longer than most
//! of them.
use quorate_bundled::Bundled;
use quorate_fixtures::{once_per_run, shared_cache};
use quorate_wasm::{WasmEngine, WasmEngineOptions};
use std::{
    fs,
    os::unix::fs::{DirBuilderExt, symlink},
    path::Path,
    thread,
};
use tempfile::TempDir;

/// Creates a home directory whose component cache is a link to the shared one.
pub fn home_with_shared_cache() -> TempDir {
    let home = TempDir::new().unwrap();
    create_state_dir(&home.path().join(".quorate"));
    home
}

/// Creates a directory for `QUORATE_HOME` that has nothing but a link to the shared cache.
pub fn create_state_dir(state: &Path) {
    fs::DirBuilder::new().mode(0o700).create(state).unwrap();
    symlink(shared_cache(), state.join("cache")).unwrap();
}

/// Compiles the bundled commands that a command line names. Tests that start together would
/// otherwise each compile them.
pub fn compile_commands_in(words: &[&str]) {
    for command in
        quorate_bundled::commands().iter().filter(|command| words.contains(&command.name))
    {
        once_per_run(env!("CARGO_TARGET_TMPDIR"), &format!("command-{}", command.name), || {
            // On a thread of its own, since the caller is inside a runtime.
            thread::scope(|scope| scope.spawn(|| compile(command)).join().unwrap());
        });
    }
}

#[tokio::main(flavor = "current_thread")]
async fn compile(command: &'static Bundled) {
    let cache_dir = Some(shared_cache());
    let engine = WasmEngine::new(WasmEngineOptions { cache_dir, ..Default::default() }).unwrap();
    engine.load(command.name, command.bytes()).await.unwrap();
}
