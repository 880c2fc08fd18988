//! The allocator of the static binary. musl's own has one lock for all threads, which makes
//! compiling plugins slow.
//!
//! `cargo xtask dist` builds mimalloc with `MI_DEFAULT_ARENA_EAGER_COMMIT=0`. Otherwise it maps
//! 1 GiB as writable at the start, which counts against the memory limit of `compile-component`.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
