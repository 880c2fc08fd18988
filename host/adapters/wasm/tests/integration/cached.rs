//! The cache of compiled components.

use crate::support::{self, FakeCalls, default_input, hostile, load, made, run};
use quorate_ports::CommandHost;
use quorate_wasm::{CacheUse, GuestLimits, WasmEngine, WasmEngineError, WasmEngineOptions};
use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::Mutex,
};

fn engine(path: &Path) -> WasmEngine {
    let options =
        WasmEngineOptions { cache_dir: Some(path.to_owned()), ..WasmEngineOptions::default() };
    WasmEngine::new(options).unwrap()
}

fn files(path: &Path, suffix: &str) -> Vec<PathBuf> {
    let all = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
    all.filter(|file| file.extension().is_some_and(|found| found == suffix)).collect()
}

async fn cache_use(path: &Path) -> CacheUse {
    let command = engine(path).load("minimal", hostile("minimal")).await.unwrap();
    assert_eq!(command.manifest().name, "minimal");
    command.cache_use().clone()
}

#[tokio::test]
async fn component_is_compiled_and_described_once() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("a/cache");
    assert_eq!(cache_use(&path).await, CacheUse::Stored);
    assert_eq!(cache_use(&path).await, CacheUse::Hit);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o700);
    let left: Vec<_> = fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(left.len(), 2, "{left:?}");
    for file in left {
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[tokio::test]
async fn only_a_compilation_is_announced() {
    static NAMES: Mutex<Vec<String>> = Mutex::new(Vec::new());
    fn record(name: &str) {
        NAMES.lock().unwrap().push(name.into());
    }
    let home = tempfile::tempdir().unwrap();
    for name in ["first", "second"] {
        let engine = engine(&home.path().join("cache")).with_compile_notice(Some(record));
        engine.load(name, hostile("minimal")).await.unwrap();
    }
    assert_eq!(*NAMES.lock().unwrap(), ["first"]);
}

#[tokio::test]
async fn a_component_from_the_cache_runs() {
    load(&support::engine(GuestLimits::default()), "behaves").await;
    let command = load(&support::engine(GuestLimits::default()), "behaves").await;
    assert_eq!(*command.cache_use(), CacheUse::Hit);
    let calls = FakeCalls::new();
    run(&command, default_input(), &calls).await;
    assert_eq!(calls.lines()[0], "log Info begin");
}

#[tokio::test]
async fn modified_entry_is_recompiled() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("cache");
    cache_use(&path).await;
    let replaced = async |what: &str, change: &dyn Fn()| {
        change();
        let CacheUse::Replaced(why) = cache_use(&path).await else { panic!("{what}: loaded") };
        assert!(why.contains(what), "{why}");
        assert_eq!(cache_use(&path).await, CacheUse::Hit);
    };
    let change = |suffix: &str, with: &dyn Fn(&mut Vec<u8>)| {
        let file = &files(&path, suffix)[0];
        let mut bytes = fs::read(file).unwrap();
        with(&mut bytes);
        fs::write(file, bytes).unwrap();
    };
    let edit_note = |from: &str, to: &str| {
        change("json", &|bytes| {
            let text = String::from_utf8(bytes.clone()).unwrap();
            assert!(text.contains(from), "{text}");
            *bytes = text.replace(from, to).into_bytes();
        });
    };
    replaced("checksum does not match", &|| {
        change("cwasm", &|bytes| {
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
        });
    })
    .await;
    replaced("checksum does not match", &|| change("cwasm", &|bytes| bytes.truncate(100))).await;
    replaced("was modified or is outdated", &|| edit_note("Does nothing", "Does harm")).await;
    replaced("was modified or is outdated", &|| edit_note("\"format\":3", "\"format\":2")).await;
    replaced(".json", &|| change("json", &|bytes| bytes.truncate(20))).await;
    replaced("No such file", &|| fs::remove_file(&files(&path, "cwasm")[0]).unwrap()).await;
    replaced("other users", &|| {
        let everybody = Permissions::from_mode(0o666);
        fs::set_permissions(&files(&path, "cwasm")[0], everybody).unwrap();
    })
    .await;
    replaced("regular file", &|| {
        let file = files(&path, "cwasm").remove(0);
        let elsewhere = home.path().join("elsewhere");
        fs::rename(&file, &elsewhere).unwrap();
        std::os::unix::fs::symlink(&elsewhere, &file).unwrap();
    })
    .await;
}

#[tokio::test]
async fn an_entry_of_another_component_is_not_loaded() {
    let home = tempfile::tempdir().unwrap();
    let (path, other) = (home.path().join("cache"), home.path().join("other"));
    cache_use(&path).await;
    let changed = made::with_module(&hostile("minimal"), &made::globals(1), 0);
    engine(&other).load("minimal", changed).await.unwrap();
    for suffix in ["json", "cwasm"] {
        fs::copy(&files(&other, suffix)[0], &files(&path, suffix)[0]).unwrap();
    }
    assert!(matches!(cache_use(&path).await, CacheUse::Replaced(_)));
}

#[test]
fn rejects_directory_open_to_others() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("cache");
    fs::create_dir(&path).unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
    let options = WasmEngineOptions { cache_dir: Some(path), ..WasmEngineOptions::default() };
    let Err(WasmEngineError::Cache(why)) = WasmEngine::new(options) else { panic!("accepted") };
    assert!(why.contains("mode 755") && why.contains("chmod 700"), "{why}");
}

#[tokio::test]
async fn unwritable_cache_is_reported_but_not_fatal() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("cache");
    let engine = engine(&path);
    fs::remove_dir(&path).unwrap();
    let command = engine.load("minimal", hostile("minimal")).await.unwrap();
    assert!(matches!(command.cache_use(), CacheUse::NotStored(_)), "{:?}", command.cache_use());
}

#[tokio::test]
async fn concurrent_loads_compile_once() {
    let home = tempfile::tempdir().unwrap();
    let engine = engine(&home.path().join("cache"));
    let mut loads = tokio::task::JoinSet::new();
    for _ in 0..64 {
        let engine = engine.with_limits(GuestLimits::default(), None);
        loads.spawn(async move { engine.load("minimal", hostile("minimal")).await.unwrap() });
    }
    let loaded = loads.join_all().await;
    let count = |wanted: CacheUse| loaded.iter().filter(|it| *it.cache_use() == wanted).count();
    assert_eq!((count(CacheUse::Stored), count(CacheUse::InMemory)), (1, 63));
}

#[tokio::test]
async fn loads_of_one_component_have_their_own_limits() {
    let engine = support::engine(GuestLimits::default());
    let usual = load(&engine, "behaves").await;
    let limits = GuestLimits { memory_bytes: 1, ..GuestLimits::default() };
    let tight = engine.with_limits(limits, None).load("behaves", hostile("behaves")).await.unwrap();
    assert_eq!(*tight.cache_use(), CacheUse::InMemory);
    for (command, begins) in [(tight, false), (usual, true)] {
        let calls = FakeCalls::new();
        run(&command, default_input(), &calls).await;
        assert_eq!(calls.lines().iter().any(|line| line == "log Info begin"), begins);
    }
}
