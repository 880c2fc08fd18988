//! Errors as a person sees them: what, where, and what to type; and as the code that this process
//! ends with.
use quorate_engine::{Detail, Error, Kind};
use quorate_views::{ErrorView, error_json};
use std::fmt::Write;

/// Exit codes; `docs/commands.md` lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    /// Some node failed.
    NodeFailed = 1,
    /// The command line can't be understood.
    Usage = 2,
    /// It could not start; nothing was touched.
    NotStarted = 3,
    /// Stopped on request with nodes left.
    Stopped = 4,
    /// It began and can't tell how it ended.
    Lost = 5,
}

/// What this process ends with because of an error.
pub(crate) fn code(error: &Error) -> Code {
    match error.kind {
        Kind::Usage => Code::Usage,
        Kind::NotStarted | Kind::Unreadable => Code::NotStarted,
        Kind::OthersStarted => Code::NodeFailed,
        Kind::Lost => Code::Lost,
    }
}

/// Lines of a hint begin below each other.
const INDENT: &str = "\n       ";

/// Starts an entry of a list.
const ITEM_INDENT: &str = "\n  ";

/// Returns what happened, with each detail on an indented line.
fn message(error: &Error) -> String {
    let mut message = error.what.clone();
    for detail in &error.details {
        message.extend(match detail {
            Detail::Cause(text) => [INDENT, text],
            Detail::Item(text) => [ITEM_INDENT, text],
        });
    }
    message
}

/// Formats an error that does not end the request.
pub(crate) fn warning(error: &Error) -> String {
    let mut text = message(error);
    if !error.at.is_empty() {
        let _ = write!(text, "\nat {}", error.at);
    }
    if !error.hints.is_empty() {
        let _ = write!(text, "\n{}", error.hints.join(INDENT));
    }
    text
}

/// The error for a person.
pub(crate) fn text(error: &Error) -> String {
    let mut text = format!("error: {}", message(error));
    if !error.at.is_empty() {
        // A string takes everything.
        let _ = write!(text, "\n   at: {}", error.at.replace('\n', "\\n"));
    }
    if error.kind == Kind::NotStarted {
        text.push_str(INDENT);
        text.push_str("nothing was touched");
    }
    if !error.hints.is_empty() {
        let _ = write!(text, "\n hint: {}", error.hints.join(INDENT));
    }
    text
}

/// The error as a JSON object on one line.
pub(crate) fn json(error: &Error, now: u64) -> String {
    let code = code(error);
    let view = ErrorView {
        text: &message(error),
        at: &error.at,
        hint: &error.hints.join(INDENT),
        exit_code: code as u8,
        nothing_touched: matches!(code, Code::Usage | Code::NotStarted),
    };
    error_json(now, &view).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indents_causes_items_and_hints() {
        let error = Error::unreadable("w").causes(["a".into(), "b".into()]).hints(["h", "", "i"]);
        assert_eq!(text(&error), "error: w\n       a\n       b\n hint: h\n       i");
        assert_eq!(warning(&error), "w\n       a\n       b\nh\n       i");
        let event: serde_json::Value = serde_json::from_str(&json(&error, 0)).unwrap();
        assert_eq!(event["text"], "w\n       a\n       b");
        assert_eq!(event["hint"], "h\n       i");
        assert_eq!(text(&Error::unreadable("w:").items(["a".into()])), "error: w:\n  a");
    }
}
