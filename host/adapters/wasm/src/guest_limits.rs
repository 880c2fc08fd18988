//! The resource limits of a guest.
use quorate_contract::ResultBuffer;

/// The limits of every component that an engine loads. Exceeding one traps the guest. It never sees
/// an error that it could act on, so a replay cannot depend on a machine's speed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GuestLimits {
    /// Milliseconds of processor time between two calls that are journalled. Time in which the
    /// guest is suspended, and time that it waits for a processor, doesn't count. Counted in ticks
    /// of 10 ms.
    pub cpu_ms: u64,
    /// Bytes of memory of one instance, its tables included.
    pub memory_bytes: u64,
    /// Calls per run: actions, waits and refreshed facts. A thousand sleeps or clock readings count
    /// as one.
    pub actions: u64,
    /// Bytes of one request (arguments, environment, standard input, script), of a plan and of a
    /// proposal.
    pub request_bytes: u64,
    /// Bytes of one run's requests, peer scripts' output and CQL rows, which the journal keeps.
    pub journal_bytes: u64,
    /// Bytes that the values of one stage's runs share.
    pub value_bytes: u64,
    /// Lines that one run may log, progress included.
    pub log_lines: u64,
    /// Bytes that one run may log.
    pub log_bytes: u64,
    /// Milliseconds of processor time for compiling an untrusted component. Counted in whole
    /// seconds.
    pub compile_ms: u64,
    /// Bytes of memory for compiling an untrusted component.
    pub compile_bytes: u64,
}

impl Default for GuestLimits {
    fn default() -> Self {
        Self {
            cpu_ms: 2_000,
            memory_bytes: 64 << 20,
            actions: 10_000,
            request_bytes: 8 << 20,
            journal_bytes: 256 << 20,
            value_bytes: ResultBuffer::VALUE_BUDGET as u64,
            log_lines: 10_000,
            log_bytes: 4 << 20,
            compile_ms: 120_000,
            compile_bytes: 2 << 30,
        }
    }
}

impl GuestLimits {
    /// The names that [`GuestLimits::set`] takes.
    pub const NAMES: [&'static str; 10] = [
        "cpu-ms",
        "memory-bytes",
        "actions",
        "request-bytes",
        "log-lines",
        "log-bytes",
        "compile-ms",
        "compile-bytes",
        "journal-bytes",
        "value-bytes",
    ];

    /// Sets a limit from an assignment such as `cpu-ms=5000`, the form that limit errors suggest.
    ///
    /// # Errors
    /// A message for the operator, if the assignment is invalid.
    pub fn set(&mut self, assignment: &str) -> Result<(), String> {
        let (name, value) = assignment
            .split_once('=')
            .ok_or_else(|| format!("invalid plugin limit '{assignment}': expected NAME=VALUE"))?;
        let limit = match name {
            "cpu-ms" => &mut self.cpu_ms,
            "memory-bytes" => &mut self.memory_bytes,
            "actions" => &mut self.actions,
            "request-bytes" => &mut self.request_bytes,
            "log-lines" => &mut self.log_lines,
            "log-bytes" => &mut self.log_bytes,
            "compile-ms" => &mut self.compile_ms,
            "compile-bytes" => &mut self.compile_bytes,
            "journal-bytes" => &mut self.journal_bytes,
            "value-bytes" => &mut self.value_bytes,
            _ => {
                let names = Self::NAMES.join(", ");
                return Err(format!("unknown plugin limit '{name}'; use one of: {names}"));
            }
        };
        *limit = value.parse().map_err(|_| {
            format!("invalid value '{value}' for a plugin limit: expected a whole number")
        })?;
        Ok(())
    }

    /// Returns the limits of a run that may have to parse this many bytes of values. Without the
    /// addition, a report that works on 30 nodes could fail on 3,000.
    pub(crate) fn with_room_for_values(self, bytes: usize) -> Self {
        /// Parsed maps and lists are many times larger than their JSON.
        const MEMORY_FACTOR: u64 = 16;
        const BYTES_PER_CPU_MS: u64 = 1 << 10;
        // A lower limit takes no room away, since each run may still set a value of 8 KiB.
        let bytes = (bytes as u64).min(self.value_bytes.max(Self::default().value_bytes));
        Self {
            memory_bytes: self.memory_bytes.saturating_add(bytes.saturating_mul(MEMORY_FACTOR)),
            cpu_ms: self.cpu_ms.saturating_add(bytes / BYTES_PER_CPU_MS),
            ..self
        }
    }

    /// Returns the limits of a run that works for this many targets, and may ask each of them.
    pub(crate) fn with_room_for_targets(self, count: usize) -> Self {
        const TARGETS_PER_LIMIT: usize = 250;
        let factor = count.div_ceil(TARGETS_PER_LIMIT).max(1) as u64;
        Self {
            actions: self.actions.saturating_mul(factor),
            journal_bytes: self.journal_bytes.saturating_mul(factor),
            ..self
        }
    }

    /// Every limit as [`GuestLimits::set`] takes it.
    pub fn assignments(&self) -> Vec<String> {
        let Self { cpu_ms, memory_bytes, actions, request_bytes, .. } = *self;
        let Self { log_lines, log_bytes, compile_ms, compile_bytes, journal_bytes, .. } = *self;
        let run = [cpu_ms, memory_bytes, actions, request_bytes, log_lines, log_bytes];
        let values =
            run.into_iter().chain([compile_ms, compile_bytes, journal_bytes, self.value_bytes]);
        Self::NAMES.iter().zip(values).map(|(name, value)| format!("{name}={value}")).collect()
    }
}

/// A limit that a guest or its compiler exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExceededLimit {
    Cpu,
    Memory,
    Actions,
    Request,
    LogLines,
    LogBytes,
    CompileTime,
    CompileMemory,
    Journal,
}

impl ExceededLimit {
    /// Returns the failure code of the run.
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::Cpu => "cpu-limit",
            Self::Memory => "memory-limit",
            Self::Actions | Self::Request | Self::Journal => "action-limit",
            Self::LogLines | Self::LogBytes => "log-limit",
            Self::CompileTime | Self::CompileMemory => "compile-limit",
        }
    }

    /// Describes what the guest did, the limit and its value, and how to raise it. `component`
    /// names it, such as `command restart`.
    pub(crate) fn message(self, component: &str, limits: &GuestLimits) -> String {
        let (what, unit, name, value) = match self {
            Self::Cpu => {
                ("used too much CPU time between two calls to quorate", " ms", 0, limits.cpu_ms)
            }
            Self::Memory => ("used too much memory", " bytes", 1, limits.memory_bytes),
            Self::Actions => ("made too many calls in one run", " calls", 2, limits.actions),
            Self::Request => {
                ("sent a request that is too large", " bytes", 3, limits.request_bytes)
            }
            Self::LogLines => ("logged too much in one run", " lines", 4, limits.log_lines),
            Self::LogBytes => ("logged too much in one run", " bytes", 5, limits.log_bytes),
            Self::CompileTime => ("takes too long to compile", " ms", 6, limits.compile_ms),
            Self::CompileMemory => {
                ("needs too much memory to compile", " bytes", 7, limits.compile_bytes)
            }
            Self::Journal => {
                ("sent too much request data in one run", " bytes", 8, limits.journal_bytes)
            }
        };
        let name = GuestLimits::NAMES[name];
        format!(
            "{component} {what}: the limit {name} is {value}{unit} (raise it with --plugin-limit \
             {name}=VALUE)"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_limit_can_be_set_by_name() {
        let mut limits = GuestLimits::default();
        for name in GuestLimits::NAMES {
            limits.set(&format!("{name}=7")).unwrap();
        }
        let seven = GuestLimits {
            cpu_ms: 7,
            memory_bytes: 7,
            actions: 7,
            request_bytes: 7,
            log_lines: 7,
            log_bytes: 7,
            compile_ms: 7,
            compile_bytes: 7,
            journal_bytes: 7,
            value_bytes: 7,
        };
        assert_eq!(limits, seven);
        for wrong in ["cpu-ms", "cpu=1", "cpu-ms=2s", "cpu-ms=-1"] {
            assert!(limits.set(wrong).is_err(), "{wrong}");
        }
        assert_eq!(limits, seven);
    }

    #[test]
    fn limit_error_names_the_flag_to_raise() {
        for (exceeded, name) in [
            (ExceededLimit::Cpu, "cpu-ms"),
            (ExceededLimit::Memory, "memory-bytes"),
            (ExceededLimit::Actions, "actions"),
            (ExceededLimit::Request, "request-bytes"),
            (ExceededLimit::LogLines, "log-lines"),
            (ExceededLimit::LogBytes, "log-bytes"),
            (ExceededLimit::CompileTime, "compile-ms"),
            (ExceededLimit::CompileMemory, "compile-bytes"),
            (ExceededLimit::Journal, "journal-bytes"),
        ] {
            let message = exceeded.message("command restart", &GuestLimits::default());
            assert!(message.contains("command restart"), "{message}");
            assert!(message.contains(&format!("--plugin-limit {name}=VALUE")), "{message}");
        }
    }

    #[test]
    fn room_for_calls_grows_with_the_targets() {
        for (count, factor) in [(0, 1), (250, 1), (251, 2), (3_000, 12)] {
            let limits = GuestLimits::default().with_room_for_targets(count);
            assert_eq!((limits.actions, limits.journal_bytes), (10_000 * factor, factor << 28));
        }
    }

    #[test]
    fn room_for_values_grows_up_to_a_bound() {
        for (bytes, mib, cpu_ms) in
            [(0, 64, 2_000), (3_000 * 8_192, 439, 26_000), (usize::MAX, 1_088, 67_536)]
        {
            let limits = GuestLimits::default().with_room_for_values(bytes);
            assert_eq!((limits.memory_bytes >> 20, limits.cpu_ms), (mib, cpu_ms));
        }
    }
}
