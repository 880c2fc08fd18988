//! Reads a script, and splits it into the lines that are run.
use super::{
    line::{CQL_VERB, verb_index},
    tokens::tokenize,
};
use quorate_engine::EngineError;
use quorate_spec::cql_ends_in_comment;
use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

/// The size limit of a script.
const MAX_BYTES: u64 = 16 << 20;

/// Words that can only continue a CQL statement. A `DELETE` without them would delete too much.
const CQL_CLAUSES: [&str; 8] = ["AND", "FROM", "IF", "LIMIT", "USING", "VALUES", "WHERE", "WITH"];

/// One command of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ScriptLine {
    /// Its place, for errors: `FILE:LINE`.
    pub(super) location: String,
    pub(super) text: String,
}

/// Reads a whole script, so that no command can take its lines as input. `-` is standard input.
pub(super) fn read(path: &Path) -> Result<Vec<ScriptLine>, EngineError> {
    let is_stdin = path == Path::new("-");
    let name = if is_stdin { "standard input".into() } else { path.display().to_string() };
    let mut bytes = Vec::new();
    let read = match is_stdin {
        true => io::stdin().take(MAX_BYTES + 1).read_to_end(&mut bytes),
        false => File::open(path).and_then(|it| it.take(MAX_BYTES + 1).read_to_end(&mut bytes)),
    };
    read.map_err(|error| EngineError::usage(format!("cannot read {name}: {error}")))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(EngineError::usage(format!("cannot read {name}: it is larger than 16 MiB")));
    }
    Ok(split(decode(&bytes, &name)?, &name))
}

fn decode<'a>(bytes: &'a [u8], name: &str) -> Result<&'a str, EngineError> {
    let not_utf8 = |at: usize, what: &str| {
        let line = bytes[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
        EngineError::usage(what).at(format!("{name}:{line}")).hint("save the file as UTF-8")
    };
    if let Some(at) = bytes.iter().position(|byte| *byte == 0) {
        return Err(not_utf8(at, "the script is UTF-16, or not text"));
    }
    str::from_utf8(bytes).map_err(|error| not_utf8(error.valid_up_to(), "this line is not UTF-8"))
}

pub(super) fn is_cql(text: &str) -> bool {
    let tokens = tokenize(text);
    tokens.get(verb_index(&tokens)).is_some_and(|verb| verb.is(CQL_VERB))
}

/// Returns `true` if `next` is the rest of the statement in the `cql` line `text`.
fn continues_statement(text: &str, next: &str) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let word = next.split_whitespace().next().unwrap_or_default();
    let is_clause = word == "SET" || CQL_CLAUSES.iter().any(|it| it.eq_ignore_ascii_case(word));
    let is_comment = ["--", "//", "/*"].iter().any(|start| word.starts_with(start));
    // A semicolon may be the end of a comment, so it never cuts a clause off.
    let is_indented = indent(next) > indent(text) && !text.trim_end().ends_with(';');
    is_cql(text) && (is_clause || is_comment || is_indented || cql_ends_in_comment(text))
}

/// Splits a text into commands. One continues after a backslash or inside quotes. A CQL statement
/// also continues on lines that are indented, are comments, or begin with a clause.
pub(super) fn split(text: &str, name: &str) -> Vec<ScriptLine> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let (mut commands, mut is_open) = (Vec::<ScriptLine>::new(), false);
    for (index, line) in text.lines().enumerate() {
        // Files that were joined have a byte order mark in the middle.
        let line = line.trim_start_matches('\u{feff}');
        match commands.last_mut() {
            _ if !is_open && tokenize(line).is_empty() => continue,
            Some(last) if is_open || continues_statement(&last.text, line) => {
                last.text.extend(["\n", line]);
            }
            _ => {
                let location = format!("{name}:{}", index + 1);
                commands.push(ScriptLine { location, text: line.into() });
            }
        }
        let Some(ScriptLine { text, .. }) = commands.last_mut() else { continue };
        is_open = match is_cql(text) {
            true => text.ends_with('\\') && text.pop().is_some(),
            false => tokenize(text).last().is_some_and(|token| token.is_unfinished),
        };
    }
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(text: &str) -> Vec<String> {
        split(text, "s").into_iter().map(|it| format!("{} {}", it.location, it.text)).collect()
    }

    #[test]
    fn line_ends_and_byte_order_mark_do_not_matter() {
        let clean = "# it's a comment\nuse prod\n\nrun \\\n  --command 'a\n\nb'\njobs\n";
        let expected = ["s:2 use prod", "s:4 run \\\n  --command 'a\n\nb'", "s:8 jobs"];
        let windows = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
        for text in [clean, &windows, &clean.replace('\n', "\r"), clean.trim_end()] {
            assert_eq!(commands(text), expected, "{text:?}");
        }
    }

    #[test]
    fn statement_is_not_cut_at_a_line_end() {
        for rest in ["and b = 2", "  b = 2", "-- one row;\nAND b = 2", "/* one\nrow */ AND b = 2"] {
            let found = commands(&format!("cql DELETE FROM t WHERE a = 1\n# why\n{rest}\njobs"));
            assert_eq!(found[0], format!("s:1 cql DELETE FROM t WHERE a = 1\n{rest}"));
            assert_eq!(found[1], format!("s:{} jobs", 3 + rest.lines().count()));
        }
        assert_eq!(commands("cql SELECT \\\n1"), ["s:1 cql SELECT \n1"]);
        assert_eq!(commands("cql SELECT 1;\n  jobs").len(), 2);
    }

    #[test]
    fn other_encodings_are_named() {
        let utf16 = decode(b"\xff\xfej\0o\0", "s").unwrap_err();
        assert!(utf16.message.contains("UTF-16"), "{utf16:?}");
        assert_eq!(decode(b"jobs\n# K\xf6ln", "s").unwrap_err().at, "s:2");
    }
}
