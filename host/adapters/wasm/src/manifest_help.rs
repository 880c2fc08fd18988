//! Validates the parts of a manifest that shape the command's help.
use crate::guest_error::printable;
use quorate_contract::{CommandHelp, Manifest};

const MAX_LIST_ENTRIES: usize = 20;
const MAX_LABEL_CHARS: usize = 64;

/// Checks that all texts are short printable lines. The error is a message for the operator.
pub(crate) fn check_help(manifest: &Manifest) -> Result<(), String> {
    let (help, max_chars) = (&manifest.help, CommandHelp::MAX_TEXT_CHARS);
    check_texts("examples", &help.examples, CommandHelp::MAX_EXAMPLES, max_chars)?;
    check_texts("suggest-for", &help.suggest_for, MAX_LIST_ENTRIES, MAX_LABEL_CHARS)?;
    check_texts("hints", help.hints.iter().map(|hint| &hint.text), MAX_LIST_ENTRIES, max_chars)?;
    for hint in &help.hints {
        check_texts("words", &hint.words, MAX_LIST_ENTRIES, MAX_LABEL_CHARS)?;
    }
    for argument in &manifest.arguments {
        check_texts("heading", &argument.heading, 1, MAX_LABEL_CHARS)?;
        check_texts("value-name", &argument.value_name, 1, MAX_LABEL_CHARS)?;
        if argument.heading.is_some() && (argument.positional || argument.trailing) {
            let name = &argument.name;
            return Err(format!("the argument '{name}' has no flag, so it cannot have a heading"));
        }
    }
    check_texts("no-canary", &manifest.no_canary, 1, max_chars)
}

fn check_texts<'a>(
    member: &str,
    texts: impl IntoIterator<Item = &'a String>,
    max_entries: usize,
    max_chars: usize,
) -> Result<(), String> {
    for (index, text) in texts.into_iter().enumerate() {
        if index == max_entries {
            return Err(format!("`{member}` has too many entries (limit {max_entries})"));
        }
        if text.is_empty() || text.contains(['\t', '\n']) || printable(text, max_chars) != *text {
            return Err(format!(
                "a text in `{member}` must be one printable line of 1 to {max_chars} characters"
            ));
        }
    }
    Ok(())
}
