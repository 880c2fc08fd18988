//! The state of one guest: its WASI context, its counters, and the enforcement of its limits.
use crate::{
    action_permissions::ActionRules,
    blocks::RunBlocks,
    epoch_ticker::TICK_MS,
    guest_error::{self, GuestAbort},
    guest_limits::{ExceededLimit, GuestLimits},
    guest_log::GuestLog,
    own_dry_run,
    seeded_rng::SplitMix64,
    wasi_stubs,
};
use quorate_contract::ResultBuffer;
use quorate_ports::{CallError, DirectoryLimits, HostCalls};
use std::sync::Arc;
use wasmtime::{Engine, ResourceLimiter, Store, UpdateDeadline, component::ResourceTable};
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};

/// Streams and the like that a guest may hold at a time; one more traps.
const MAX_WASI_RESOURCES: usize = 1_000;

/// The bytes that the host may hold for one call in addition to the request's texts. They cover the
/// position and length of each text and pair, which add up in a request of many short words.
const CALL_OVERHEAD_BYTES: u64 = 4 << 20;

/// The minimum size that an instance or a table counts as, however small it is.
const MIN_PART_BYTES: u64 = 16 << 10;
/// The same for a memory. The kernel maps each one separately, and a process has a limited number
/// of mappings.
const MIN_MEMORY_BYTES: u64 = 1 << 20;

/// The time that a sandbox's clocks show. At 0, Go's runtime considers them broken and exits.
const SANDBOX_TIME_MS: u64 = 1;

/// This many sleeps or clock readings count as one action.
const PAUSES_PER_ACTION: u64 = 1_000;

/// The factor by which the processor time limit is raised during a replay.
const REPLAY_CPU_FACTOR: u64 = 10;

/// The export that a guest is instantiated for.
pub(crate) enum GuestPurpose {
    /// An export that may make no host calls: `describe`, `plan` or `propose`.
    Sandbox(&'static str),
    /// A run on a node. A bundled command has no `rules`.
    Run { seed: u64, now_ms: u64, rules: Option<ActionRules>, calls: Arc<dyn HostCalls> },
}

/// The data of a guest's store.
pub(crate) struct GuestState {
    /// The manifest promises that the stage changes nothing.
    pub(crate) is_dry_run_stage: bool,
    /// The job has the command's own `--dry-run`.
    pub(crate) is_own_dry_run: bool,
    /// The run has called `script.run`.
    pub(crate) has_run_script: bool,
    /// An action's error also has the start of a long output, where nodetool names its repair.
    /// Other plugins get the released text, on which their replays depend.
    pub(crate) gets_output_start: bool,
    wasi: WasiCtx,
    table: ResourceTable,
    purpose: GuestPurpose,
    limits: GuestLimits,
    /// Ticks since the last journalled call.
    cpu_ticks: u64,
    actions: u64,
    /// Sleeps, readings of the clock, and reads for which JMX was unavailable.
    pauses: u64,
    /// Bytes of all requests, of the output of peer scripts, and of CQL rows.
    requested_bytes: u64,
    memory: MemoryLimiter,
    random: SplitMix64,
    pub(crate) log: Arc<GuestLog>,
    /// `None` outside a run, and for a command that imports no block.
    pub(crate) blocks: Option<Box<RunBlocks>>,
    /// The run's value and report so far.
    pub(crate) result: ResultBuffer,
    /// The flags of the last action that the guest chose. Its failure may quote them.
    pub(crate) action_flags: Vec<String>,
}

/// Creates a store for one guest, with its limits in force. `instance_bytes` is the host memory for
/// an instance of its heaviest module.
pub(crate) fn new_store(
    engine: &Engine,
    purpose: GuestPurpose,
    limits: GuestLimits,
    instance_bytes: u64,
) -> Store<GuestState> {
    let (seed, now_ms, calls) = match &purpose {
        GuestPurpose::Sandbox(_) => (0, SANDBOX_TIME_MS, None),
        GuestPurpose::Run { seed, now_ms, calls, .. } => (*seed, *now_ms, Some(Arc::clone(calls))),
    };
    let log = Arc::new(GuestLog::new(calls, &limits));
    let mut table = ResourceTable::new();
    table.set_max_capacity(MAX_WASI_RESOURCES);
    let state = GuestState {
        wasi: wasi_stubs::context(seed, now_ms, &log),
        table,
        purpose,
        limits,
        cpu_ticks: 0,
        actions: 0,
        is_dry_run_stage: false,
        is_own_dry_run: false,
        has_run_script: false,
        gets_output_start: false,
        pauses: 0,
        requested_bytes: 0,
        memory: MemoryLimiter::new(limits.memory_bytes, instance_bytes),
        // Another sequence than those of WASI's sources.
        random: SplitMix64::new(seed ^ 0x666c_6f77),
        log,
        blocks: None,
        result: ResultBuffer::default(),
        action_flags: Vec::new(),
    };
    let mut store = Store::new(engine, state);
    store.limiter(|state| &mut state.memory);
    // Limit what a call makes the host copy before the request's size can be checked. A guest may
    // refer to one text many times.
    let max_bytes = limits.request_bytes.saturating_add(CALL_OVERHEAD_BYTES);
    store.set_hostcall_fuel(usize::try_from(max_bytes).unwrap_or(usize::MAX));
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|mut context| {
        let state = context.data_mut();
        state.cpu_ticks += 1;
        if state.cpu_ticks.saturating_mul(TICK_MS) > state.cpu_limit_ms() {
            return Err(GuestAbort::Limit(ExceededLimit::Cpu).into());
        }
        // Other guests share the thread. The new deadline counts from the guest's next turn.
        Ok(UpdateDeadline::Yield(1))
    });
    store
}

impl GuestState {
    /// Returns `true` if the limits of a command's own `--dry-run` apply to the next call. A replay
    /// repeats what an earlier release allowed.
    pub(crate) fn spares_node(&self) -> bool {
        self.is_own_dry_run
            && matches!(&self.purpose, GuestPurpose::Run { calls, .. } if !calls.is_replaying())
    }

    /// Denies a change of the node in either kind of dry run. `what` begins with a verb.
    pub(crate) fn check_no_dry_run(&self, what: &str) -> Result<(), CallError> {
        if self.is_dry_run_stage {
            return Err(CallError::Denied(format!("a stage in `dry-run-stages` cannot {what}")));
        }
        if self.spares_node() { Err(own_dry_run::denial(what)) } else { Ok(()) }
    }

    /// Counts a journalled call as an action, resets the guest's processor time, and returns the
    /// host calls.
    pub(crate) fn begin_journalled_call(
        &mut self,
        call: &'static str,
    ) -> wasmtime::Result<Arc<dyn HostCalls>> {
        let calls = match &self.purpose {
            GuestPurpose::Run { calls, .. } => Arc::clone(calls),
            GuestPurpose::Sandbox(export) => {
                return Err(GuestAbort::Forbidden { call, export }.into());
            }
        };
        self.actions += 1;
        if self.actions > self.limits.actions {
            return Err(GuestAbort::Limit(ExceededLimit::Actions).into());
        }
        self.cpu_ticks = 0;
        Ok(calls)
    }

    /// Like [`Self::begin_journalled_call`], for a call that reaches no node, such as a sleep.
    /// These count far less, because a command may poll the clock for days.
    pub(crate) fn begin_light_call(
        &mut self,
        call: &'static str,
    ) -> wasmtime::Result<Arc<dyn HostCalls>> {
        let calls = self.begin_journalled_call(call)?;
        self.count_as_light()?;
        Ok(calls)
    }

    /// Counts the call that began last like a sleep, and no longer as an action.
    pub(crate) fn count_as_light(&mut self) -> wasmtime::Result<()> {
        self.actions -= 1;
        self.pauses += 1;
        if self.pauses / PAUSES_PER_ACTION > self.limits.actions {
            return Err(GuestAbort::Limit(ExceededLimit::Actions).into());
        }
        Ok(())
    }

    /// Returns how long the guest may compute until its next call. A replay gets more, because what
    /// succeeded once must succeed again on a busier machine.
    fn cpu_limit_ms(&self) -> u64 {
        let is_replaying = match &self.purpose {
            GuestPurpose::Run { calls, .. } => calls.is_replaying(),
            GuestPurpose::Sandbox(_) => false,
        };
        self.limits.cpu_ms.saturating_mul(if is_replaying { REPLAY_CPU_FACTOR } else { 1 })
    }

    /// Traps if a guest's text is larger than a request may be.
    pub(crate) fn check_size(&self, bytes: usize) -> wasmtime::Result<()> {
        match bytes as u64 > self.limits.request_bytes {
            true => Err(GuestAbort::Limit(ExceededLimit::Request).into()),
            false => Ok(()),
        }
    }

    /// Like [`Self::check_size`], and also counts the request against the run's journal limit.
    pub(crate) fn count_request(&mut self, bytes: usize) -> wasmtime::Result<()> {
        self.check_size(bytes)?;
        self.count_journalled(bytes)
    }

    /// Counts bytes against the run's journal limit, and traps above it.
    pub(crate) fn count_journalled(&mut self, bytes: usize) -> wasmtime::Result<()> {
        self.requested_bytes = self.requested_bytes.saturating_add(bytes as u64);
        match self.requested_bytes > self.limits.journal_bytes {
            true => Err(GuestAbort::Limit(ExceededLimit::Journal).into()),
            false => Ok(()),
        }
    }

    /// Describes for the operator why a call other than a run failed, with the guest's last
    /// warning.
    pub(crate) fn describe_failure(&self, error: &wasmtime::Error) -> String {
        self.log.with_last_warning(guest_error::describe_failure(error, "it", &self.limits).1)
    }

    /// Returns the rules that the guest's next action has to pass; `None` if there are none.
    pub(crate) fn rules(&self) -> Option<&ActionRules> {
        match &self.purpose {
            // A replay may only repeat the journalled actions. They passed the rules of their
            // time, and denying one now would leave its node in the middle of the command.
            GuestPurpose::Run { rules, calls, .. } => {
                rules.as_ref().filter(|_| !calls.is_replaying())
            }
            GuestPurpose::Sandbox(_) => None,
        }
    }

    /// Like [`Self::rules`], for the manifest's lists that become a part of the journalled call.
    pub(crate) fn rules_even_in_replay(&self) -> Option<&ActionRules> {
        match &self.purpose {
            GuestPurpose::Run { rules, .. } => rules.as_ref(),
            GuestPurpose::Sandbox(_) => None,
        }
    }

    /// Returns the directories to which nodes confine the guest.
    pub(crate) fn directory_limits(&self) -> DirectoryLimits {
        self.rules_even_in_replay().map(ActionRules::directory_limits).unwrap_or_default()
    }

    /// The guest's next random number. It isn't journalled: the seed repeats it.
    pub(crate) fn random(&mut self) -> u64 {
        self.random.next()
    }

    /// When the run began.
    pub(crate) fn now_ms(&self) -> u64 {
        match self.purpose {
            GuestPurpose::Sandbox(_) => SANDBOX_TIME_MS,
            GuestPurpose::Run { now_ms, .. } => now_ms,
        }
    }
}

impl WasiView for GuestState {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.wasi, table: &mut self.table }
    }
}

/// Adds up the memories and tables of a guest, and bounds the number of its parts.
struct MemoryLimiter {
    used: u64,
    limit: u64,
    instance_bytes: u64,
    /// The guest exceeded a maximum that it set itself. Only the guest needs to see that.
    refused: bool,
}

impl MemoryLimiter {
    fn new(limit: u64, instance_bytes: u64) -> Self {
        Self { used: 0, limit, instance_bytes, refused: false }
    }

    /// Returns how many parts of this size fit the limit.
    fn max_parts(&self, bytes: u64) -> usize {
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
            return Err(GuestAbort::Limit(ExceededLimit::Memory).into());
        }
        Ok(true)
    }

    /// Traps unless the guest's own maximum refused the growth. A guest's behaviour must not depend
    /// on this machine's free memory.
    fn on_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        if std::mem::take(&mut self.refused) { Ok(()) } else { Err(error) }
    }
}

impl ResourceLimiter for MemoryLimiter {
    fn instances(&self) -> usize {
        self.max_parts(self.instance_bytes.max(MIN_PART_BYTES))
    }

    fn tables(&self) -> usize {
        self.max_parts(MIN_PART_BYTES)
    }

    fn memories(&self) -> usize {
        self.max_parts(MIN_MEMORY_BYTES)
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
        self.on_grow_failed(error)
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
        self.on_grow_failed(error)
    }
}
