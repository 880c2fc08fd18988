//! What belongs to one guest.
use crate::{
    ended::{self, Ended},
    limits::{Breach, Limits},
    log::GuestLog,
    permissions::Rules,
    random::SplitMix64,
    ticker::TICK_MS,
    wasi,
};
use quorate_ports::HostCalls;
use std::sync::Arc;
use wasmtime::{Engine, ResourceLimiter, Store, UpdateDeadline, component::ResourceTable};
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};

/// Streams and the like that a guest may hold at a time; one more traps.
const WASI_RESOURCES: usize = 1_000;

/// Bytes that the host may hold for one call beyond those of a request's texts: of each text and
/// each pair where it is and how long, which a request of many short words needs.
const CALL_SLACK: u64 = 4 << 20;

/// What an instance or a table counts for at the least when they are counted, however small.
const SMALL_BYTES: u64 = 16 << 10;
/// The same for a memory: the kernel maps each by itself, and a process has so many maps.
const MAPPED_BYTES: u64 = 1 << 20;

/// Where the clocks of a sandbox stand. At 0, Go's runtime takes them for broken and ends.
const SANDBOX_MS: u64 = 1;

/// So many sleeps or readings of the clock count as an action.
const PAUSES: u64 = 1_000;

/// How many times the limit on processor time a run gets that repeats what it did before.
const REPEATED: u64 = 10;

/// What a guest is being asked for.
pub(crate) enum Purpose {
    /// An export that may ask for nothing: `describe`, `plan` or `propose`.
    Sandbox(&'static str),
    /// A run on a node. A bundled command has no `rules`.
    Run { seed: u64, now_ms: u64, rules: Option<Rules>, calls: Arc<dyn HostCalls> },
}

/// The data of a guest's store.
pub(crate) struct State {
    wasi: WasiCtx,
    table: ResourceTable,
    purpose: Purpose,
    limits: Limits,
    /// Ticks since the last journalled call.
    cpu_ticks: u64,
    actions: u64,
    /// Sleeps, and readings of the clock.
    pauses: u64,
    /// Bytes of all requests.
    requested: u64,
    memory: Memory,
    random: SplitMix64,
    pub(crate) log: Arc<GuestLog>,
}

/// A store for one guest, its limits in force. `instance_bytes`: what the host keeps for an
/// instance of its heaviest module.
pub(crate) fn store(
    engine: &Engine,
    purpose: Purpose,
    limits: Limits,
    instance_bytes: u64,
) -> Store<State> {
    let (seed, now_ms, calls) = match &purpose {
        Purpose::Sandbox(_) => (0, SANDBOX_MS, None),
        Purpose::Run { seed, now_ms, calls, .. } => (*seed, *now_ms, Some(Arc::clone(calls))),
    };
    let log = Arc::new(GuestLog::new(calls, &limits));
    let mut table = ResourceTable::new();
    table.set_max_capacity(WASI_RESOURCES);
    let state = State {
        wasi: wasi::context(seed, now_ms, &log),
        table,
        purpose,
        limits,
        cpu_ticks: 0,
        actions: 0,
        pauses: 0,
        requested: 0,
        memory: Memory::new(limits.memory_bytes, instance_bytes),
        // Another sequence than those of WASI's sources.
        random: SplitMix64::new(seed ^ 0x666c_6f77),
        log,
    };
    let mut store = Store::new(engine, state);
    store.limiter(|state| &mut state.memory);
    // What a call makes the host copy, before the request can be weighed: a guest may name one text
    // many times.
    let most = limits.request_bytes.saturating_add(CALL_SLACK);
    store.set_hostcall_fuel(usize::try_from(most).unwrap_or(usize::MAX));
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|mut context| {
        let state = context.data_mut();
        state.cpu_ticks += 1;
        if state.cpu_ticks.saturating_mul(TICK_MS) > state.cpu_ms() {
            return Err(Ended::Limit(Breach::Cpu).into());
        }
        // Other guests share the thread. The new deadline counts from the guest's next turn.
        Ok(UpdateDeadline::Yield(1))
    });
    store
}

impl State {
    /// The calls of a run, for a call that is journalled: it counts as an action, and the guest's
    /// processor time begins anew.
    pub(crate) fn journalled(
        &mut self,
        call: &'static str,
    ) -> wasmtime::Result<Arc<dyn HostCalls>> {
        let calls = match &self.purpose {
            Purpose::Run { calls, .. } => Arc::clone(calls),
            Purpose::Sandbox(export) => return Err(Ended::Forbidden { call, export }.into()),
        };
        self.actions += 1;
        if self.actions > self.limits.actions {
            return Err(Ended::Limit(Breach::Actions).into());
        }
        self.cpu_ticks = 0;
        Ok(calls)
    }

    /// The same for a call that asks nobody for anything, such as a sleep: a command may look at
    /// the clock for days.
    pub(crate) fn passes_time(
        &mut self,
        call: &'static str,
    ) -> wasmtime::Result<Arc<dyn HostCalls>> {
        let calls = self.journalled(call)?;
        self.actions -= 1;
        self.pauses += 1;
        if self.pauses / PAUSES > self.limits.actions {
            return Err(Ended::Limit(Breach::Actions).into());
        }
        Ok(calls)
    }

    /// What the guest may compute until its next call. What it did before once it may do again,
    /// also where the machine is busier now.
    fn cpu_ms(&self) -> u64 {
        let repeats = match &self.purpose {
            Purpose::Run { calls, .. } => calls.is_repeating(),
            Purpose::Sandbox(_) => false,
        };
        self.limits.cpu_ms.saturating_mul(if repeats { REPEATED } else { 1 })
    }

    /// Traps where a text of the guest's is larger than a request may be.
    pub(crate) fn fits(&self, bytes: usize) -> wasmtime::Result<()> {
        match bytes as u64 > self.limits.request_bytes {
            true => Err(Ended::Limit(Breach::Request).into()),
            false => Ok(()),
        }
    }

    /// The same for a request of a run, which is written down.
    pub(crate) fn request(&mut self, bytes: usize) -> wasmtime::Result<()> {
        self.fits(bytes)?;
        self.requested = self.requested.saturating_add(bytes as u64);
        match self.requested > self.limits.journal_bytes {
            true => Err(Ended::Limit(Breach::Journal).into()),
            false => Ok(()),
        }
    }

    /// Why a call of the guest that isn't a run failed, for people: with what it said last.
    pub(crate) fn why_ended(&self, error: &wasmtime::Error) -> String {
        self.log.with_last_words(ended::describe(error, "it", &self.limits).1)
    }

    /// Returns the rules that the guest's next action has to pass; `None` if there are none.
    pub(crate) fn rules(&self) -> Option<&Rules> {
        match &self.purpose {
            // A replay may only repeat the journalled actions. They passed the rules of their
            // time, and denying one now would leave its node in the middle of the command.
            Purpose::Run { rules, calls, .. } => rules.as_ref().filter(|_| !calls.is_repeating()),
            Purpose::Sandbox(_) => None,
        }
    }

    /// The guest's next random number. It isn't journalled: the seed repeats it.
    pub(crate) fn random(&mut self) -> u64 {
        self.random.next()
    }

    /// When the run began.
    pub(crate) fn now_ms(&self) -> u64 {
        match self.purpose {
            Purpose::Sandbox(_) => SANDBOX_MS,
            Purpose::Run { now_ms, .. } => now_ms,
        }
    }
}

impl WasiView for State {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.wasi, table: &mut self.table }
    }
}

/// Adds up the memories and tables of a guest, and bounds the number of its parts.
struct Memory {
    used: u64,
    limit: u64,
    instance_bytes: u64,
    /// The guest passed a bound that it set itself; it sees that, and no one else needs to.
    refused: bool,
}

impl Memory {
    fn new(limit: u64, instance_bytes: u64) -> Self {
        Self { used: 0, limit, instance_bytes, refused: false }
    }

    /// So many things of this size fit the limit.
    fn parts(&self, bytes: u64) -> usize {
        usize::try_from(self.limit / bytes).unwrap_or(usize::MAX)
    }

    fn grow(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
        unit: usize,
    ) -> wasmtime::Result<bool> {
        if maximum.is_some_and(|maximum| desired > maximum) {
            self.refused = true;
            return Ok(false);
        }
        let more = desired.saturating_sub(current).saturating_mul(unit) as u64;
        self.used = self.used.saturating_add(more);
        if self.used > self.limit {
            return Err(Ended::Limit(Breach::Memory).into());
        }
        Ok(true)
    }

    /// Whether memory is short on this machine must not show in what a guest does.
    fn failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        if std::mem::take(&mut self.refused) { Ok(()) } else { Err(error) }
    }
}

impl ResourceLimiter for Memory {
    fn instances(&self) -> usize {
        self.parts(self.instance_bytes.max(SMALL_BYTES))
    }

    fn tables(&self) -> usize {
        self.parts(SMALL_BYTES)
    }

    fn memories(&self) -> usize {
        self.parts(MAPPED_BYTES)
    }

    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        self.grow(current, desired, maximum, 1)
    }

    fn memory_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        self.failed(error)
    }

    fn table_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        self.grow(current, desired, maximum, size_of::<usize>())
    }

    fn table_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        self.failed(error)
    }
}
