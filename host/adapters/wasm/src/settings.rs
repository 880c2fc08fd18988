//! How components are compiled and run.
use wasmtime::Config;

/// Bytes of addresses that a guest's memory begins with. Small, for there may be thousands of
/// guests; a memory that outgrows them is moved.
const RESERVED_BYTES: u64 = 2 << 20;
const GUARD_BYTES: u64 = 64 << 10;

/// The settings. Whatever changes what a guest computes changes the meaning of a replay.
pub(crate) fn config() -> Config {
    let mut config = Config::new();
    config
        .epoch_interruption(true)
        // Without component-model-async, which wasmtime calls incomplete.
        .concurrency_support(false)
        // The same results on every processor.
        .cranelift_nan_canonicalization(true)
        .relaxed_simd_deterministic(true)
        // Thousands of guests, most of them waiting: little address space for each.
        .memory_reservation(RESERVED_BYTES)
        .memory_reservation_for_growth(RESERVED_BYTES)
        .memory_guard_size(GUARD_BYTES);
    config
}
