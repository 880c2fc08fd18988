//! The words that people read for the code of a failure. JSON and journals keep the code.

/// Describes a failure. Omits the code if it adds nothing to the message.
pub(crate) fn failure_text(code: &str, message: &str) -> String {
    let words = label(code).map_or_else(|| code.replace('-', " "), str::to_owned);
    let is_in_message = matches!(code, "exit" | "left" | "taken");
    match is_in_message || message.starts_with(code) || message.starts_with(&words) {
        true => message.to_owned(),
        false => format!("{words}: {message}"),
    }
}

/// Returns the words for a code of the host or of a bundled plugin; `None` if the code is plain
/// English already, or unknown.
fn label(code: &str) -> Option<&'static str> {
    Some(match code {
        "absent" => "file not found",
        "action-limit" => "remote command limit",
        "changed" => "file changed",
        "contract" => "plugin protocol error",
        "copy-gone" => "saved copy missing",
        "diverged" => "replay mismatch",
        "exception" => "plugin error",
        "given-up" => "skipped",
        "lost" => "result unknown",
        "mixed" => "nodes differ",
        "moved" => "node not found",
        "no-reboot" => "not rebooted",
        "no-way-back" => "cannot roll back",
        "not-back" => "not back after reboot",
        "other-release" => "wrong version",
        "pending" => "pending ranges",
        "record" => "upgrade record",
        "release" => "version",
        "stays-out" => "data may be missing",
        "time-over" => "timed out",
        "transport" => "connection failed",
        "trap" => "plugin crashed",
        "truncated" => "output too long",
        "usage" => "wrong argument",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::failure_text;

    #[test]
    fn codes_are_shown_in_plain_words() {
        for (code, message, shown) in [
            ("stays-out", "why", "data may be missing: why"),
            ("no-way-back", "why", "cannot roll back: why"),
            ("other-release", "why", "wrong version: why"),
            ("time-over", "why", "timed out: why"),
            ("given-up", "skipped by ann", "skipped by ann"),
            ("exit", "exit status 3", "exit status 3"),
            ("disk-full", "why", "disk full: why"),
        ] {
            assert_eq!(failure_text(code, message), shown);
        }
    }
}
