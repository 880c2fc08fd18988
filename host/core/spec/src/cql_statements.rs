//! Splits CQL text into statements, and tells reads from changes.
use crate::cql_tokens::{Token, TokenKind, tokens};
use std::ops::Range;

/// The words with which a statement of Cassandra begins.
const KEYWORDS: &str = "SELECT INSERT UPDATE DELETE BEGIN USE TRUNCATE CREATE ALTER DROP GRANT \
                        REVOKE LIST DESCRIBE DESC ADD COMMENT SECURITY";

/// Splits `text` at the semicolons that end statements. A batch is one statement. The statements
/// come without their semicolon and without the comments around them; the last needs no semicolon.
///
/// # Errors
/// A quote, a comment or a batch is not closed. The message has its line and none of its text,
/// which may be a password.
pub fn split_cql_statements(text: &str) -> Result<Vec<String>, String> {
    Ok(statement_ranges(text)?.into_iter().map(|range| text[range].to_owned()).collect())
}

/// Returns the line on which a statement of [`split_cql_statements`] begins, counted from 1.
pub fn cql_statement_line(text: &str, index: usize) -> Option<usize> {
    Some(line_at(text, statement_ranges(text).ok()?.get(index)?.start))
}

fn line_at(text: &str, offset: usize) -> usize {
    text[..offset].matches('\n').count() + 1
}

fn statement_ranges(text: &str) -> Result<Vec<Range<usize>>, String> {
    let unclosed =
        |token: &Token<'_>, what: &str| format!("line {}: {what}", line_at(text, token.start));
    let joined = |statement: &[Token<'_>]| {
        let (first, last) = (statement.first()?, statement.last()?);
        Some(first.start..last.start + last.text.len())
    };
    let (mut statements, mut current) = (Vec::new(), Vec::new());
    for token in tokens(text).filter(Token::is_code) {
        if token.kind == TokenKind::Unclosed {
            let what = if token.text.starts_with('/') { "comment" } else { "quote" };
            return Err(unclosed(&token, &format!("a {what} is not closed")));
        }
        if token.text == ";" && !is_open_batch(&current) {
            statements.extend(joined(&current));
            current.clear();
        } else {
            current.push(token);
        }
    }
    if is_open_batch(&current) {
        return Err(unclosed(&current[0], "BEGIN BATCH has no APPLY BATCH"));
    }
    statements.extend(joined(&current));
    Ok(statements)
}

fn is_open_batch(statement: &[Token<'_>]) -> bool {
    let begins = statement.first().is_some_and(|first| first.is_any(&["BEGIN"]))
        && statement.iter().take(3).any(|token| token.is_any(&["BATCH"]));
    let ends = matches!(statement, [.., apply, batch] if apply.is_any(&["APPLY"]) && batch.is_any(&["BATCH"]));
    begins && !ends
}

/// Returns the keyword with which a statement begins, in upper case; empty if it begins otherwise.
pub fn first_cql_keyword(statement: &str) -> String {
    let first = tokens(statement).find(Token::is_code).filter(|it| it.kind == TokenKind::Word);
    first.map(|first| first.text.to_ascii_uppercase()).unwrap_or_default()
}

/// Returns `false` for a mistake, a command of cqlsh, or the rest of a password without quotes.
pub fn begins_with_cql_keyword(statement: &str) -> bool {
    KEYWORDS.split(' ').any(|word| word == first_cql_keyword(statement))
}

/// Returns `true` if every statement in the text is a `SELECT`, `LIST`, `DESCRIBE` or `USE`.
/// Returns `false` for malformed or empty text.
pub fn is_read_only_cql(statement: &str) -> bool {
    let reads = |statement: &String| {
        ["SELECT", "LIST", "DESCRIBE", "DESC", "USE"].contains(&&*first_cql_keyword(statement))
    };
    split_cql_statements(statement).is_ok_and(|all| !all.is_empty() && all.iter().all(reads))
}

/// Returns `true` if Cassandra may apply a part of the statement before it finds too few replicas:
/// it writes several partitions one by one, or commits a lightweight transaction.
pub fn cql_applies_in_steps(statement: &str) -> bool {
    ["BEGIN", "INSERT", "UPDATE", "DELETE"].contains(&&*first_cql_keyword(statement))
        && tokens(statement).any(|token| token.is_any(&["BEGIN", "IF", "IN"]))
}

/// Returns `true` if the text has a comment that was probably meant as a flag, such as `--dry-run`.
pub fn cql_has_flag(text: &str) -> bool {
    let mut comments = tokens(text).filter_map(|token| token.text.strip_prefix("--"));
    comments.any(|rest| rest.starts_with(char::is_alphabetic))
}

/// The state of the last statement at the end of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CqlEnding {
    /// A quote or a `/* … */` comment is not closed.
    InText,
    /// A bracket or a batch is not closed.
    InBlock,
    /// The statement has no semicolon. It may be complete.
    Unterminated,
    /// The statement has its semicolon.
    Terminated,
}

/// Returns the state of the last statement of a text.
pub fn cql_ending(text: &str) -> CqlEnding {
    let (mut current, mut has_semicolon) = (Vec::new(), false);
    for token in tokens(text).filter(Token::is_code) {
        has_semicolon = token.text == ";" && !is_open_batch(&current);
        if has_semicolon {
            current.clear();
        } else {
            current.push(token);
        }
    }
    let count = |brackets: &[&str]| current.iter().filter(|token| token.is_any(brackets)).count();
    if has_semicolon {
        CqlEnding::Terminated
    } else if current.last().is_some_and(|token| token.kind == TokenKind::Unclosed) {
        CqlEnding::InText
    } else if is_open_batch(&current) || count(&["(", "[", "{"]) > count(&[")", "]", "}"]) {
        CqlEnding::InBlock
    } else {
        CqlEnding::Unterminated
    }
}

/// Returns the length of the CQL at the start of a shell's line. `|` is not CQL, and `>` cannot
/// follow a semicolon, so either begins the rest of the line.
pub fn cql_length_in_line(line: &str) -> usize {
    let mut has_ended = false;
    let mut is_rest = |token: &Token<'_>| {
        let follows_end = std::mem::replace(&mut has_ended, token.text == ";");
        token.text == "|" || token.text == ">" && follows_end
    };
    tokens(line).filter(Token::is_code).find(|it| is_rest(it)).map_or(line.len(), |it| it.start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn semicolons_in_quotes_and_comments_do_not_split() {
        let text = "\u{feff}-- one;\r\nSELECT 'a;''b', \"c;\"\"\" /* d; */ FROM t; // two;\r\n;;\
                    CREATE FUNCTION f AS $$ return 'é; $$ -- end";
        let expected =
            ["SELECT 'a;''b', \"c;\"\"\" /* d; */ FROM t", "CREATE FUNCTION f AS $$ return 'é; $$"];
        assert_eq!(split_cql_statements(text).unwrap(), expected);
        assert!(split_cql_statements(" ; /* nothing */").unwrap().is_empty());
        assert_eq!(split_cql_statements("a ''; b").unwrap(), ["a ''", "b"]);
    }

    #[test]
    fn batch_is_one_statement() {
        let batch = "begin unlogged batch INSERT 'APPLY BATCH;'; DELETE x; apply /**/ batch";
        assert_eq!(split_cql_statements(&format!("{batch}; USE k")).unwrap(), [batch, "USE k"]);
    }

    #[test]
    fn unclosed_text_is_refused_by_line() {
        let error = |text| split_cql_statements(text).unwrap_err();
        assert_eq!(error("USE k;\nSELECT 'it''s"), "line 2: a quote is not closed");
        assert_eq!(error("SELECT $$ x $"), "line 1: a quote is not closed");
        assert_eq!(error("/*/"), "line 1: a comment is not closed");
        assert_eq!(error("\nBEGIN BATCH DELETE x;"), "line 2: BEGIN BATCH has no APPLY BATCH");
    }

    #[test]
    fn only_reads_are_read_only() {
        for read in ["select 1", "/* DROP */ LIST ROLES;", "DESC t; USE k", "DESCRIBE\ntables"] {
            assert!(is_read_only_cql(read), "{read}");
        }
        let others =
            ["", "SELECTED", "SELECT 1; DROP TABLE t", "-- SELECT\rTRUNCATE t", "SELECT '"];
        for other in others {
            assert!(!is_read_only_cql(other), "{other}");
        }
    }
}
