//! Describes in one line why a guest was ended, and makes a guest's text safe to print.
use crate::guest_limits::{ExceededLimit, GuestLimits};
use wasmtime::{FrameInfo, Trap, WasmBacktrace};
use wasmtime_wasi::I32Exit;

/// The reason why the host ended a guest. It travels through wasmtime as the error of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum GuestAbort {
    #[error("it exceeded a limit")]
    Limit(ExceededLimit),
    #[error("it called {call} in `{export}`, but only `run` may make this call")]
    Forbidden { call: &'static str, export: &'static str },
    #[error(
        "it called its language's own sleep, which does not work in a plugin; use `sleep` from \
         the quorate SDK"
    )]
    WasiSleep,
}

/// wasmtime's message for a call that copies too much. The error has no type of its own.
const FUEL_EXHAUSTED_TEXT: &str = "fuel allocated for hostcalls has been exhausted";

/// wasmtime's message for a guest with too many instances, memories or tables. It has no type
/// either.
const RESOURCE_LIMIT_TEXT: &str = "resource limit exceeded";

/// Returns the code and the message for a call from which the guest did not return. `component`
/// names it, such as `command restart`.
pub(crate) fn describe_failure(
    error: &wasmtime::Error,
    component: &str,
    limits: &GuestLimits,
) -> (&'static str, String) {
    if let Some(abort) = error.downcast_ref::<GuestAbort>() {
        return match abort {
            GuestAbort::Limit(breach) => (breach.code(), breach.message(component, limits)),
            other => ("plugin", format!("{component} was stopped: {other}")),
        };
    }
    let cause = error.root_cause().to_string();
    for (text, breach) in [
        (FUEL_EXHAUSTED_TEXT, ExceededLimit::Request),
        (RESOURCE_LIMIT_TEXT, ExceededLimit::Memory),
    ] {
        if cause.contains(text) {
            return (breach.code(), breach.message(component, limits));
        }
    }
    if let Some(I32Exit(status)) = error.downcast_ref::<I32Exit>() {
        return (
            "plugin",
            format!("{component} called exit({status}) instead of returning a result"),
        );
    }
    let location = error
        .downcast_ref::<WasmBacktrace>()
        .and_then(|trace| innermost_user_function(trace.frames()))
        .map(|name| format!(" in {name}"))
        .unwrap_or_default();
    let reason = match error.downcast_ref::<Trap>() {
        // Rust, Go and C compile a panic or an abort to this instruction.
        Some(Trap::UnreachableCodeReached) => "panic or abort".to_owned(),
        Some(trap) => trap.to_string(),
        None => cause,
    };
    let reason = reason.lines().next().unwrap_or_default().trim_start_matches("wasm trap: ");
    ("trap", printable(&format!("{component} crashed{location}: {reason}"), 400))
}

/// Returns the first line of an error's root cause.
pub(crate) fn first_line(error: &wasmtime::Error) -> String {
    let text = error.root_cause().to_string();
    printable(text.lines().next().unwrap_or_default(), 400)
}

/// Describes why a component cannot be linked.
pub(crate) fn describe_link_error(error: &wasmtime::Error) -> String {
    // The outer text names the import or export, the inner one what is wrong with it.
    let inner = error.root_cause().to_string();
    printable(&format!("it does not match quorate's plugin interface: {error}: {inner}"), 400)
}

/// The innermost function that isn't a part of its language's runtime.
fn innermost_user_function(frames: &[FrameInfo]) -> Option<String> {
    const RUNTIME: [&str; 8] =
        ["std::", "core::", "alloc::", "rust_", "__", "_R", "abort", "panic"];
    let names: Vec<String> = frames
        .iter()
        .filter_map(FrameInfo::func_name)
        .map(|name| format!("{:#}", rustc_demangle::demangle(name)))
        .collect();
    let own = names.iter().find(|name| {
        let name = name.trim_start_matches(['<', '&']);
        !RUNTIME.iter().any(|prefix| name.starts_with(prefix))
    });
    own.or(names.first()).cloned()
}

/// Makes a guest's text safe for a terminal. Replaces control characters other than tabs, and marks
/// that reverse the text's direction. Truncates it to `max_chars`.
pub(crate) fn printable(text: &str, max_chars: usize) -> String {
    let mut sanitised: String = text
        .chars()
        .take(max_chars)
        .map(|c| match c {
            '\t' => c,
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => char::REPLACEMENT_CHARACTER,
            c if c.is_control() => char::REPLACEMENT_CHARACTER,
            c => c,
        })
        .collect();
    if text.chars().nth(max_chars).is_some() {
        sanitised.push('…');
    }
    sanitised
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printable_removes_terminal_controls() {
        assert_eq!(printable("a\tb\x1b[2Jc\u{202e}d", 100), "a\tb\u{fffd}[2Jc\u{fffd}d");
        assert_eq!(printable("abcdef", 3), "abc…");
        assert_eq!(printable("abc", 3), "abc");
    }
}
