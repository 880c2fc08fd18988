//! Keeps child processes from inheriting the signals that this process was started to ignore.
//!
//! An ignored signal stays ignored in every child. A shell without job control starts background
//! jobs with SIGINT and SIGQUIT ignored, and `nohup` ignores SIGHUP. A descendant would then
//! survive a signal that should end it, and no shell can undo that.
//!
//! A *caught* signal has its default disposition again in every child. So this crate catches the
//! ignored signals with a handler that does nothing. For this process nothing changes.
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use std::sync::{Arc, Once, OnceLock, atomic::AtomicBool};

/// Signals that end a program, those that our scripts on nodes send each other, and SIGCHLD,
/// without which no exit is reported. The standard library handles SIGPIPE. Job control signals are
/// left out, because catching them changes how a process stops.
const RESTORED_SIGNALS: [i32; 7] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGCHLD];

/// Whether this process was started with `signal` ignored. Returns `false` if there is no `/proc`.
///
/// The mask is read at the first call into this crate, which must happen before any signal is
/// caught.
pub fn was_ignored(signal: i32) -> bool {
    static IGNORED: OnceLock<u64> = OnceLock::new();
    let ignored = IGNORED.get_or_init(|| {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
        mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0)
    });
    ignored & 1 << (signal - 1) != 0
}

/// Gives children started from now on the default dispositions. This process keeps ignoring the
/// same signals. Later calls do nothing.
pub fn restore_defaults_for_children() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for signal in RESTORED_SIGNALS.into_iter().filter(|signal| was_ignored(*signal)) {
            // The flag is never read. If a handler cannot be installed, children ignore the signal
            // too.
            let _ = signal_hook::flag::register(signal, Arc::new(AtomicBool::new(false)));
        }
    });
}
