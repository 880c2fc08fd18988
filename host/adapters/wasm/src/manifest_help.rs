//! Validates the parts of a manifest that shape the command's help.
use crate::guest_error::printable;
use quorate_contract::{CommandHelp, Manifest};

const MAX_LIST_ENTRIES: usize = 20;
const MAX_FIELDS: usize = 100;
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
    check_form(help)?;
    check_texts("no-canary", &manifest.no_canary, 1, max_chars)
}

/// A form may name arguments that the command lacks, since it may come from a library.
fn check_form(help: &CommandHelp) -> Result<(), String> {
    check_texts("form", help.form.iter().map(|field| &field.label), MAX_FIELDS, MAX_LABEL_CHARS)?;
    for field in &help.form {
        check_texts("menu", &field.menu, MAX_LIST_ENTRIES, MAX_LABEL_CHARS)?;
    }
    let conditions = help.form.iter().map(|field| ("when", &field.when));
    let offers = help.offers.iter().map(|offer| ("offers", &offer.arguments));
    for (member, pairs) in conditions.chain(offers) {
        check_texts(member, pairs, MAX_LIST_ENTRIES, MAX_LABEL_CHARS)?;
        if let Some(pair) = pairs.iter().find(|pair| !pair.contains('=')) {
            return Err(format!("'{pair}' in `{member}` must be ARGUMENT=VALUE"));
        }
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::{FormField, Purpose};

    #[test]
    fn form_needs_labels_and_whole_pairs() {
        let field = FormField::new("tag", "Backup").when("action", &["pin"]);
        let help = CommandHelp::default().with_fields([field]);
        assert_eq!(check_form(&help), Ok(()));
        let unnamed = help.clone().with_labels(&[("store", "")]);
        assert!(check_form(&unnamed).unwrap_err().contains("`form`"));
        let halved = help.with_offer(Purpose::PinBackup, &["pin"]);
        assert_eq!(check_form(&halved).unwrap_err(), "'pin' in `offers` must be ARGUMENT=VALUE");
    }
}
