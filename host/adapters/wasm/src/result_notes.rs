//! Reads the notes on the job's result from the outcome of a run.
use crate::guest_error::printable;
use quorate_contract::{Argument, ResultNote};
use serde_json::Value;

const MAX_NOTES: usize = 16;
const MAX_TEXT_CHARS: usize = 1_000;
const MAX_UNDO_BYTES: usize = 16 << 10;

/// Returns the notes of an outcome, each as one printable line.
///
/// The run's work is done, so a bad note does not fail the node. But it may have said that the
/// result is partial, so it must not vanish either.
pub(crate) fn parse_notes(outcome: &str, declared: &[Argument]) -> Vec<ResultNote> {
    let Ok(document) = serde_json::from_str::<Value>(outcome) else { return Vec::new() };
    let given = match &document["notes"] {
        Value::Null => &[][..],
        Value::Array(notes) => notes.as_slice(),
        other => std::slice::from_ref(other),
    };
    let readable = given.iter().filter_map(|note| serde_json::from_value(note.clone()).ok());
    let valid = readable.filter(|note| is_valid(note, declared));
    let mut notes: Vec<ResultNote> = valid.take(MAX_NOTES).collect();
    for ResultNote::Partial { text }
    | ResultNote::Share { of: text, .. }
    | ResultNote::Product { text }
    | ResultNote::NextStep { text }
    | ResultNote::Undo { text, .. } in &mut notes
    {
        *text = printable(&text.replace(['\n', '\t'], " "), MAX_TEXT_CHARS);
    }
    if notes.len() < given.len() {
        notes.push(ResultNote::partial("the plugin returned invalid or too many notes"));
    }
    notes
}

/// The operator pastes an undo, so it must not bring flags of the host, such as `--force`.
fn is_valid(note: &ResultNote, declared: &[Argument]) -> bool {
    let ResultNote::Undo { arguments, keep, .. } = note else { return true };
    arguments.keys().chain(keep).all(|name| declared.iter().any(|known| known.name == *name))
        && serde_json::to_vec(note).is_ok_and(|bytes| bytes.len() <= MAX_UNDO_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn undo_is_bounded_and_has_only_declared_arguments() {
        let declared = [quorate_sdk::argument("set", quorate_sdk::ArgumentKind::Text, "h")];
        let is_accepted = |arguments: Value| {
            let outcome = json!({"notes": [{"kind": "undo", "arguments": arguments}]});
            matches!(parse_notes(&outcome.to_string(), &declared)[..], [ResultNote::Undo { .. }])
        };
        assert!(is_accepted(json!({"set": ["a=1"]})));
        assert!(!is_accepted(json!({"force": []})));
        assert!(!is_accepted(json!({"set": ["x".repeat(MAX_UNDO_BYTES)]})));
    }

    #[test]
    fn notes_are_bounded_lines_and_never_vanish() {
        let parse =
            |notes: Value| parse_notes(&json!({"status": "done", "notes": notes}).to_string(), &[]);
        assert!(parse_notes(r#"{"status": "done"}"#, &[]).is_empty());
        let note = json!({"kind": "next-step", "text": "a\nb"});
        assert_eq!(parse(json!([note])), [ResultNote::next_step("a b")]);
        assert_eq!(parse(json!(vec![note; 99])).len(), MAX_NOTES + 1);
        assert!(matches!(parse(json!([{"kind": "odd"}]))[..], [ResultNote::Partial { .. }]));
    }
}
