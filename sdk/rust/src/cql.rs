//! Quoting of text for CQL statements.

/// Returns `text` as a string literal.
///
/// ```
/// assert_eq!(quorate_sdk::cql::quote_string("it's"), "'it''s'");
/// ```
pub fn quote_string(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Returns `name` as a quoted identifier, which keeps its case.
///
/// ```
/// assert_eq!(quorate_sdk::cql::quote_name(r#"A"b"#), r#""A""b""#);
/// ```
pub fn quote_name(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
