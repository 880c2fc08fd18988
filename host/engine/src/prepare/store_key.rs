//! The rules for the key of a backup store.
use quorate_ports::Secret;
use std::collections::BTreeSet;

/// A shorter key could be guessed. It could also occur in a record, which masking would corrupt.
const MIN_LENGTH: usize = 32;
const MAX_LENGTH: usize = 1024;
const MIN_DIFFERENT_CHARACTERS: usize = 8;

/// Returns the key without the byte order mark and the white space that editors put around it.
///
/// # Errors
/// The reason why it is no key, which quotes nothing.
pub(super) fn normalize(value: &Secret) -> Result<Secret, String> {
    let bytes = value.expose();
    let key = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes).trim_ascii();
    // This also refuses a comment or a PEM header on the first line, which is no secret.
    if !key.iter().all(u8::is_ascii_graphic) || key.starts_with(b"#") {
        Err("the key must be the first line, in ASCII, without spaces or a leading #".into())
    } else if key.is_empty() {
        Err("the key must be the first line, but that line is blank".into())
    } else if !(MIN_LENGTH..=MAX_LENGTH).contains(&key.len()) {
        Err(format!("the key must have {MIN_LENGTH} to {MAX_LENGTH} characters"))
    } else if matches!(key, [b'"', .., b'"'] | [b'\'', .., b'\'']) {
        Err("the key is in quotes; remove them".into())
    } else if BTreeSet::from_iter(key).len() < MIN_DIFFERENT_CHARACTERS {
        Err("the key has too few different characters to be random".into())
    } else {
        Ok(Secret::new(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "9f3c1b7e5a2d4068c7e1f09b3a5d2c84";

    #[test]
    fn saved_forms_give_the_same_key() {
        for form in ["KEY", "KEY\r\n", "\u{feff}KEY\n", " KEY \t", "KEY\r"] {
            let key = normalize(&Secret::new(form.replace("KEY", KEY))).unwrap();
            assert_eq!(key.expose(), KEY.as_bytes(), "{form:?}");
        }
    }

    #[test]
    fn refuses_weak_and_ambiguous_keys() {
        for (form, why) in [
            (&KEY[1..], "32 to 1024"),
            ("-----BEGIN OPENSSH PRIVATE KEY-----", "without spaces"),
            (" \t", "blank"),
            ("KEY\nKEY", "first line"),
            ("KEY\u{a0}", "ASCII"),
            ("\"KEY\"", "quotes"),
            ("12341234123412341234123412341234", "too few"),
        ] {
            let error = normalize(&Secret::new(form.replace("KEY", KEY))).unwrap_err();
            assert!(error.contains(why) && !error.contains(&KEY[1..]), "{error}");
        }
    }
}
