//! Reads a script, and splits it into the lines that are run.
use super::{
    line::{CQL_VERB, statement_index, verb_index},
    tokens::{TokenKind, tokenize},
};
use crate::args::Cli;
use clap::{Command, CommandFactory};
use quorate_engine::EngineError;
use quorate_spec::{CqlEnding, cql_ending, cql_length_in_line};
use std::{
    fs::File,
    io::{self, Read},
    path::Path,
    sync::LazyLock,
};

/// The size limit of a script, in bytes and in words.
const SIZE_LIMIT: (u64, &str) = (16 << 20, "16 MiB");

/// Words that can follow a CQL statement which seems complete. They matter only if the statement
/// has no semicolon: a `DELETE` without its `and` would delete too much.
const CQL_CLAUSES: &str = "allow and finalfunc from group if initcond limit masked norecursive of \
                           on order per static using values where with";

/// The flags of the verb `cql`. CQL would read a flag as the start of a comment.
static CQL_FLAGS: LazyLock<Option<Command>> =
    LazyLock::new(|| Cli::command().find_subcommand(CQL_VERB).cloned());

/// One command of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScriptLine {
    /// Its place, for errors: `FILE:LINE`.
    pub(crate) location: String,
    pub(crate) text: String,
}

/// Reads a whole script, so that no command can take its lines as input. `-` is standard input.
pub(super) fn read(path: &Path) -> Result<Vec<ScriptLine>, EngineError> {
    read_up_to(path, SIZE_LIMIT)
}

/// Like [`read`], with another size limit.
pub(crate) fn read_up_to(
    path: &Path,
    (max_bytes, limit): (u64, &str),
) -> Result<Vec<ScriptLine>, EngineError> {
    let is_stdin = path == Path::new("-");
    let name = if is_stdin { "standard input".into() } else { path.display().to_string() };
    let mut bytes = Vec::new();
    let read = match is_stdin {
        true => io::stdin().take(max_bytes + 1).read_to_end(&mut bytes),
        false => File::open(path).and_then(|it| it.take(max_bytes + 1).read_to_end(&mut bytes)),
    };
    read.map_err(|error| EngineError::usage(format!("cannot read {name}: {error}")))?;
    if bytes.len() as u64 > max_bytes {
        return Err(EngineError::usage(format!("cannot read {name}: it is larger than {limit}")));
    }
    Ok(split(decode(&bytes, &name)?, &name))
}

fn decode<'a>(bytes: &'a [u8], name: &str) -> Result<&'a str, EngineError> {
    let not_utf8 = |at: usize, what: &str| {
        let line = bytes[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
        EngineError::usage(what).at(format!("{name}:{line}")).hint("save the file as UTF-8")
    };
    if let Some(at) = bytes.iter().position(|byte| *byte == 0) {
        return Err(not_utf8(at, "the file is UTF-16, or not text"));
    }
    str::from_utf8(bytes).map_err(|error| not_utf8(error.valid_up_to(), "this line is not UTF-8"))
}

pub(super) fn is_cql(text: &str) -> bool {
    let tokens = tokenize(text);
    tokens.get(verb_index(&tokens)).is_some_and(|verb| verb.is(CQL_VERB))
}

/// Returns the state of the CQL with which a `cql` line ends. Returns `None` if the line has no
/// statement, has it in quotes, or has a filter after it.
fn statement_ending(text: &str) -> Option<CqlEnding> {
    let tokens = tokenize(text);
    let statement = &text[tokens[statement_index(&tokens, CQL_FLAGS.as_ref()?)?].span.start..];
    if statement.starts_with(['\'', '"']) {
        return ends_unfinished(statement).then_some(CqlEnding::InText);
    }
    (cql_length_in_line(statement) == statement.len()).then(|| cql_ending(statement))
}

/// Returns `true` if a command ends inside quotes or after a backslash.
fn ends_unfinished(text: &str) -> bool {
    tokenize(text).last().is_some_and(|token| token.is_unfinished)
}

fn is_cql_comment(line: &str) -> bool {
    ["--", "//", "/*"].iter().any(|start| line.trim_start().starts_with(start))
}

/// Returns `true` if a semicolon without quotes comes before the next `cql` line. No other command
/// can have one, so it ends the statement before these lines.
fn reaches_semicolon(lines: &[&str]) -> bool {
    let mut command = String::new();
    for line in lines {
        if command.is_empty() && is_cql(line) {
            return false;
        }
        if command.is_empty() && is_cql_comment(line) {
            continue;
        }
        command.push_str(line);
        let tokens = tokenize(&command);
        if tokens.iter().any(|token| token.kind == TokenKind::Unsupported && token.text == ";") {
            return true;
        }
        match ends_unfinished(&command) {
            true => command.push('\n'),
            false => command.clear(),
        }
    }
    // A quote that never closes may be an apostrophe in a comment of CQL.
    command.contains(';')
}

/// Returns `true` if the first of `rest` belongs to the statement in the `cql` line `text`.
fn continues_statement(text: &str, ending: Option<CqlEnding>, rest: &[&str]) -> bool {
    let (next, indent) = (rest[0], |line: &str| line.len() - line.trim_start().len());
    let is_in_name = |c: char| c.is_alphanumeric() || "@_-".contains(c);
    let word = next.trim_start().split(|c| !is_in_name(c)).next().unwrap_or_default();
    let is_clause = CQL_CLAUSES.split(' ').any(|clause| clause.eq_ignore_ascii_case(word));
    let may_be_command = word.starts_with(['@', '_']) || word.contains(char::is_lowercase);
    let is_indented = indent(next) > indent(text);
    // A clause after a stray semicolon stays with its statement, so that both are refused.
    is_clause
        || is_cql_comment(next)
        || match ending {
            Some(CqlEnding::InText | CqlEnding::InBlock) => true,
            Some(CqlEnding::Unterminated) => {
                is_indented || !may_be_command || reaches_semicolon(rest)
            }
            Some(CqlEnding::Terminated) => false,
            None => is_indented || !may_be_command,
        }
}

/// Splits a text into commands. One continues after a backslash or inside quotes. A CQL statement
/// continues up to its semicolon or, without one, up to the next line that may be a command.
pub(super) fn split(text: &str, name: &str) -> Vec<ScriptLine> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    // Files that were joined have a byte order mark in the middle.
    let lines = Vec::from_iter(text.lines().map(|line| line.trim_start_matches('\u{feff}')));
    let (mut commands, mut is_open, mut ending) = (Vec::<ScriptLine>::new(), false, None);
    for (index, &line) in lines.iter().enumerate() {
        let continues =
            |text: &str| is_cql(text) && continues_statement(text, ending, &lines[index..]);
        match commands.last_mut() {
            _ if !is_open && tokenize(line).is_empty() => continue,
            Some(last) if is_open || continues(&last.text) => last.text.extend(["\n", line]),
            _ => {
                let location = format!("{name}:{}", index + 1);
                commands.push(ScriptLine { location, text: line.into() });
            }
        }
        let Some(ScriptLine { text, .. }) = commands.last_mut() else { continue };
        is_open = if is_cql(text) {
            let has_backslash = text.ends_with('\\') && text.pop().is_some();
            ending = statement_ending(text);
            has_backslash || ending == Some(CqlEnding::InText)
        } else {
            ends_unfinished(text)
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
    fn statement_may_have_any_layout() {
        for statement in [
            "CREATE TABLE shop.notes (\n    id int PRIMARY KEY,\n    body text\n\
             ) WITH comment = 'notes on orders';",
            "create table t (\nid int primary key, -- it's (one\nstatus text,\ncql text\n)",
            "ALTER KEYSPACE k WITH replication = {\n'class': 'SimpleStrategy'\n}",
            "begin batch\ninsert into t (a) values (1);\ndelete from t where a = 2;\napply batch",
            "INSERT INTO t (a) VALUES ('one;\n\n# two\njobs\n')",
            "CREATE FUNCTION f() AS $$\nreturn 1;\n$$",
            "update t\nset a = 1\n-- it's one row\nwhere b = 2; -- done",
            "update t\nset a = 1 -- it's one row\nwhere b = 2;",
            "select\nstatus\nfrom t\norder by a\n; > out",
            "SELECT a FROM t\nORDER BY a\nallow filtering\n| json",
            "DELETE FROM t WHERE a = 1\nand(b) = (2)",
            "\"CREATE TABLE t (\nid int PRIMARY KEY\n);\"",
        ] {
            for verb in ["cql", "@eu cql --cluster shop"] {
                let found = commands(&format!("{verb} {statement}\njobs\n"));
                let next = format!("s:{} jobs", 1 + statement.lines().count());
                assert_eq!(found, [format!("s:1 {verb} {statement}"), next]);
            }
        }
    }

    #[test]
    fn statement_does_not_swallow_commands() {
        for first in ["cql SELECT '(' FROM t", "cql -f create.cql", "cql SELECT 1 | grep \\("] {
            for last in ["cql SELECT 2;", "run --command 'a\nb;\n'", "@eu jobs # a;", "run \\;"] {
                let found = commands(&format!("{first}\nset last -j 2\n{last}"));
                assert_eq!(found[1..], ["s:2 set last -j 2".to_owned(), format!("s:3 {last}")]);
            }
        }
        assert_eq!(commands("cql SELECT 1; -- one\n  jobs").len(), 2);
    }

    #[test]
    fn other_encodings_are_named() {
        let utf16 = decode(b"\xff\xfej\0o\0", "s").unwrap_err();
        assert!(utf16.message.contains("UTF-16"), "{utf16:?}");
        assert_eq!(decode(b"jobs\n# K\xf6ln", "s").unwrap_err().at, "s:2");
    }
}
