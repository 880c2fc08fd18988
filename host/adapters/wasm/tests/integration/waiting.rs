//! Measures the cost of waiting guests. This test needs its own process, because it counts threads
//! and memory.

use crate::support::{FakeCalls, default_input, engine, load, passed_in_child, resident_bytes};
use quorate_ports::CommandHost;
use quorate_wasm::GuestLimits;
use std::sync::Arc;

const GUESTS: usize = 1_000;

fn threads() -> usize {
    std::fs::read_dir("/proc/self/task").unwrap().count()
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_guests_need_no_threads_and_little_memory() {
    if passed_in_child() {
        return;
    }
    let engine = engine(GuestLimits::default());
    let command = load(&engine, "waits").await;
    let calls = FakeCalls::sleeping();
    let start = |count: usize| {
        (0..count)
            .map(|_| {
                let (command, calls) = (Arc::clone(&command), Arc::<FakeCalls>::clone(&calls));
                tokio::spawn(async move { command.run(default_input(), calls).await })
            })
            .collect::<Vec<_>>()
    };
    let mut tasks = start(1);
    calls.until_asleep(1).await;
    let (threads_before, bytes_before) = (threads(), resident_bytes());

    tasks.extend(start(GUESTS));
    calls.until_asleep(GUESTS + 1).await;
    let per_guest = (resident_bytes() - bytes_before) / GUESTS;
    println!("{per_guest} bytes per waiting guest, {} threads", threads());
    assert!(threads() <= threads_before, "{} threads, {threads_before} before", threads());
    assert!(per_guest < 256 << 10, "{per_guest} bytes per waiting guest");

    // Half of them wake and end; the others are dropped where they wait.
    calls.wake.add_permits(GUESTS / 2);
    let mut ended = 0;
    for task in tasks.drain(..GUESTS / 2 + 1) {
        task.abort();
        ended += usize::from(task.await.is_ok());
    }
    for task in &tasks {
        task.abort();
    }
    for task in tasks {
        ended += usize::from(task.await.is_ok());
    }
    assert!(ended <= GUESTS / 2, "{ended} ended");
    // Nothing of a guest is left: its store held the calls.
    assert_eq!(Arc::strong_count(&calls), 1);
    assert_eq!(calls.asleep.load(std::sync::atomic::Ordering::SeqCst), 0);
}
