//! Reads the notes on the job's result from the outcome of a run.
use crate::guest_error::printable;
use quorate_contract::ResultNote;
use serde_json::Value;

const MAX_NOTES: usize = 16;
const MAX_TEXT_CHARS: usize = 1_000;

/// Returns the notes of an outcome, each as one printable line.
///
/// The run's work is done, so a bad note does not fail the node. But it may have said that the
/// result is partial, so it must not vanish either.
pub(crate) fn parse_notes(outcome: &str) -> Vec<ResultNote> {
    let Ok(document) = serde_json::from_str::<Value>(outcome) else { return Vec::new() };
    let given = match &document["notes"] {
        Value::Null => &[][..],
        Value::Array(notes) => notes.as_slice(),
        other => std::slice::from_ref(other),
    };
    let readable = given.iter().filter_map(|note| serde_json::from_value(note.clone()).ok());
    let mut notes: Vec<ResultNote> = readable.take(MAX_NOTES).collect();
    for ResultNote::Partial { text }
    | ResultNote::Share { of: text, .. }
    | ResultNote::Product { text }
    | ResultNote::NextStep { text } in &mut notes
    {
        *text = printable(&text.replace(['\n', '\t'], " "), MAX_TEXT_CHARS);
    }
    if notes.len() < given.len() {
        notes.push(ResultNote::partial("the plugin returned invalid or too many notes"));
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn notes_are_bounded_lines_and_never_vanish() {
        let parse =
            |notes: Value| parse_notes(&json!({"status": "done", "notes": notes}).to_string());
        assert!(parse_notes(r#"{"status": "done"}"#).is_empty());
        let note = json!({"kind": "next-step", "text": "a\nb"});
        assert_eq!(parse(json!([note])), [ResultNote::next_step("a b")]);
        assert_eq!(parse(json!(vec![note; 99])).len(), MAX_NOTES + 1);
        assert!(matches!(parse(json!([{"kind": "odd"}]))[..], [ResultNote::Partial { .. }]));
    }
}
