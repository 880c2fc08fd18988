//! Splits a command line into words as a shell does, without expanding anything.

/// Splits `line` at blanks. Text in `'…'` is literal. Text in `"…"` is literal except for `\"` and
/// `\\`. Elsewhere, `\` escapes the next character. `$`, `*`, `~`, `;` and the like have no special
/// meaning.
///
/// # Errors
/// A quote is not closed, or the line ends with `\`.
pub fn split(line: &str) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            c if c.is_whitespace() => words.extend(word.take()),
            '\'' | '"' => quoted(c, &mut chars, word.get_or_insert_default())?,
            '\\' => {
                let next = chars.next().ok_or("it ends with a backslash")?;
                word.get_or_insert_default().push(next);
            }
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    Ok(words)
}

fn quoted(quote: char, chars: &mut core::str::Chars<'_>, word: &mut String) -> Result<(), String> {
    while let Some(c) = chars.next() {
        match c {
            c if c == quote => return Ok(()),
            '\\' if quote == '"' => match chars.next() {
                Some(next @ ('"' | '\\')) => word.push(next),
                Some(next) => word.extend(['\\', next]),
                None => break,
            },
            c => word.push(c),
        }
    }
    Err(format!("the quote {quote} isn't closed"))
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn splits_words_outside_quotes() {
        for (line, words) in [
            ("service cassandra {verb}", &["service", "cassandra", "{verb}"][..]),
            ("  a\t b ", &["a", "b"]),
            ("a 'b  c' \"d e\"f", &["a", "b  c", "d ef"]),
            (r#"'a\b' "c\"d\\e\f" g\ h"#, &[r"a\b", r#"c"d\e\f"#, "g h"]),
            ("'' \"\"", &["", ""]),
            ("$HOME * ~ ; `x`", &["$HOME", "*", "~", ";", "`x`"]),
            ("", &[]),
        ] {
            assert_eq!(split(line).unwrap(), words, "{line}");
        }
    }

    #[test]
    fn rejects_unclosed_quote_or_escape() {
        for line in ["'a", "\"a", "\"a\\", "a\\"] {
            assert!(split(line).is_err(), "{line}");
        }
    }
}
