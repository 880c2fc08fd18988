//! What this process was started to ignore.
//!
//! A signal that is ignored stays ignored in every program that is started: a shell without job
//! control starts what it puts into the background with SIGINT and SIGQUIT ignored, `nohup` with
//! SIGHUP. A program deep below would then outlive what should end it, and no shell can undo that.
//! A signal that is *caught* has its default disposition again in every program that is started. So
//! whoever starts programs catches what was ignored, and does nothing then: for this process
//! nothing changes.
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use std::sync::{Arc, Once, OnceLock, atomic::AtomicBool};

/// Those that end a program, those that our scripts for nodes send each other, and SIGCHLD, without
/// which no end is told. SIGPIPE isn't among them: the standard library sees to it. Those of job
/// control aren't: who catches them stops differently.
const RESTORED: [i32; 7] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGCHLD];

/// Whether this process was started to ignore a signal. Where the system doesn't tell (no `/proc`),
/// it wasn't.
///
/// The answer is that of the first call of anything here, which must come before a signal is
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

/// Programs that are started from now on have the default dispositions, whatever this process was
/// started to ignore. It goes on ignoring that itself. Later calls change nothing.
pub fn default_for_children() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for signal in RESTORED.into_iter().filter(|signal| was_ignored(*signal)) {
            // Nobody looks at the flag. Where a handler can't be installed, children ignore what
            // this process does.
            let _ = signal_hook::flag::register(signal, Arc::new(AtomicBool::new(false)));
        }
    });
}
