//! The wasmtime configuration for compiling and running components.
use wasmtime::{Config, OptLevel};

/// The address space initially reserved for a guest's memory. It is small, because there may be
/// thousands of guests. A memory that outgrows it is moved.
const RESERVED_BYTES: u64 = 2 << 20;
const GUARD_BYTES: u64 = 64 << 10;

/// Returns the configuration. Any change to what a guest computes also changes what a replay does.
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
    if cfg!(debug_assertions) {
        // A debug build's Cranelift is slow, and spends over half of its time in the optimiser.
        config.cranelift_opt_level(OptLevel::None);
    }
    config
}
