//! Measures what a guest can make the host allocate. This test needs its own process.

use crate::support::{FakeCalls, engine, hostile, load, made, misbehaviour, passed_in_child, run};
use quorate_ports::Outcome;
use quorate_wasm::GuestLimits;

/// The most memory that this process had since the peak was forgotten, in bytes.
fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let kib: u64 = line.trim().trim_end_matches(" kB").parse().unwrap();
    kib << 10
}

/// Forgets the peak: it is what there is now.
fn reset_peak() -> u64 {
    std::fs::write("/proc/self/clear_refs", "5").unwrap();
    peak_bytes()
}

#[tokio::test]
async fn host_memory_stays_below_twice_guest_limit() {
    if passed_in_child() {
        return;
    }
    // On a busy machine anything may take its time.
    let limits = GuestLimits { cpu_ms: 60_000, ..GuestLimits::default() };
    let engine = engine(limits);
    for (name, end, max_bytes) in [
        // A request of 120 MiB that is one text, told many times.
        ("aliases", "request-bytes is 8388608 bytes", 40 << 20),
        ("requests", "request-bytes is 8388608 bytes", 100 << 20),
        ("allocates", "memory-bytes is 67108864 bytes", 2 * limits.memory_bytes),
        ("logs", "log-lines is 10000 lines", 40 << 20),
        ("prints", "log-bytes is 4194304 bytes", 40 << 20),
    ] {
        let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
        let before = reset_peak();
        let ended = run(&command, misbehaviour(name), &calls).await;
        let grown = peak_bytes() - before;
        let Outcome::Failed { message, .. } = ended else { panic!("{name}: {ended:?}") };
        assert!(message.contains(end), "{message}");
        assert_eq!(calls.calls(), [""; 0]);
        assert!(grown < max_bytes, "{name} took {grown} bytes of the host");
    }
    let minimal = hostile("minimal");
    for (name, module, instances) in [
        ("globals", made::globals(200_000), 900),
        ("memories", made::memories(100), 100),
        ("grows", made::grows_its_table(), 1),
    ] {
        let bytes = made::with_module(&minimal, &module, instances);
        let before = reset_peak();
        let error = engine.load(name, bytes).await.err().unwrap();
        let grown = peak_bytes() - before;
        assert!(error.message.contains("memory-bytes is"), "{error}");
        assert!(grown < 2 * limits.memory_bytes, "{name} took {grown} bytes of the host");
    }
}
