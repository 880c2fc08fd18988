//! Links WASI to a guest: the stubs of [`crate::wasi_stubs`], and a monotonic clock that cannot be
//! waited on.
use crate::{guest_error::GuestAbort, guest_state::GuestState};
use wasmtime::component::{HasSelf, Linker, Resource};
use wasmtime_wasi::p2::{DynPollable, bindings::clocks::monotonic_clock};

/// Adds the stubs.
pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    wasmtime_wasi::p2::add_to_linker_async(linker)?;
    // WASI's own clock would sleep in host time, without the journal seeing it.
    linker.allow_shadowing(true);
    monotonic_clock::add_to_linker::<GuestState, HasSelf<GuestState>>(linker, |state| state)?;
    linker.allow_shadowing(false);
    Ok(())
}

impl monotonic_clock::Host for GuestState {
    fn now(&mut self) -> wasmtime::Result<u64> {
        Ok(self.now_ms().saturating_mul(1_000_000))
    }

    fn resolution(&mut self) -> wasmtime::Result<u64> {
        Ok(1_000_000)
    }

    fn subscribe_instant(&mut self, _when: u64) -> wasmtime::Result<Resource<DynPollable>> {
        Err(GuestAbort::WasiSleep.into())
    }

    fn subscribe_duration(&mut self, _duration: u64) -> wasmtime::Result<Resource<DynPollable>> {
        Err(GuestAbort::WasiSleep.into())
    }
}
