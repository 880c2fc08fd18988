//! Signal dispositions that children inherit from a process started with ignored signals.
#![allow(clippy::unwrap_used)]
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use std::process::Command;

/// Set where this test is its own child, which was started to ignore signals.
const INNER: &str = "QUORATE_SIGNALS_INNER";

/// Returns the mask of signals that a child of this process ignores.
fn ignored_by_a_child() -> u64 {
    let output = Command::new("grep").args(["SigIgn", "/proc/self/status"]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    u64::from_str_radix(text.trim().strip_prefix("SigIgn:").unwrap().trim(), 16).unwrap()
}

fn mask(signals: &[i32]) -> u64 {
    signals.iter().map(|signal| 1 << (signal - 1)).sum()
}

#[test]
fn children_get_default_signal_dispositions() {
    if std::env::var_os(INNER).is_some() {
        return inner();
    }
    // Dispositions are per process, so the test needs its own.
    let own = std::env::current_exe().unwrap();
    let script = "trap '' HUP INT QUIT TERM USR1 USR2 CHLD; exec \"$0\" --nocapture";
    let output = Command::new("sh").args(["-c", script]).arg(own).env(INNER, "").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

fn inner() {
    let ending = mask(&[SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2]);
    assert_eq!(ignored_by_a_child() & ending, ending, "they are ignored before");
    quorate_signals::restore_defaults_for_children();
    let restored = mask(&[SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGCHLD]);
    assert_eq!(ignored_by_a_child() & restored, 0);
    // This process still ignores them.
    let own = std::process::id().to_string();
    let script = "for signal in HUP INT QUIT TERM USR1 USR2; do kill -s $signal \"$0\"; done";
    assert!(Command::new("sh").args(["-c", script, &own]).status().unwrap().success());
    assert!(quorate_signals::was_ignored(SIGTERM) && quorate_signals::was_ignored(SIGHUP));
}
