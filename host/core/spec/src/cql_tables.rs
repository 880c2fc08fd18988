//! Finds the tables and keyspaces that a CQL statement uses, to hold a plugin to a list.
//!
//! Every statement of a plugin has its own session, so only a name with its keyspace finds a table.
use crate::cql_tokens::{Token, TokenKind, tokens};

/// The reserved words that precede the table of a query or a write, also within a batch.
const TABLE_KEYWORDS: [&str; 3] = ["FROM", "INTO", "UPDATE"];

/// Returns everything that one statement reads or changes, each as `KEYSPACE.TABLE` or `KEYSPACE`,
/// in the case that Cassandra stores. Returns `None` if the statement may reach anything else.
pub fn cql_tables(statement: &str) -> Option<Vec<String>> {
    let code = Vec::from_iter(tokens(statement).filter(Token::is_code));
    let (verb, rest) = code.split_first()?;
    if verb.is_any(&["SELECT", "INSERT", "UPDATE", "DELETE", "BEGIN"]) {
        return data_tables(&code).filter(|tables| !tables.is_empty());
    }
    let name = if verb.is_any(&["TRUNCATE"]) {
        table(skip(rest, &["TABLE", "COLUMNFAMILY"]))
    } else if verb.is_any(&["CREATE", "ALTER", "DROP", "DESCRIBE", "DESC"]) {
        schema_object(rest)
    } else {
        None
    };
    Some(vec![name?])
}

fn data_tables(code: &[Token<'_>]) -> Option<Vec<String>> {
    let precedes_table = |&at: &usize| {
        // Cassandra needs no space after a number or a UUID: it reads `1UPDATE` as two tokens.
        let word = code[at].text.to_ascii_uppercase();
        code[at].is_any(&TABLE_KEYWORDS)
            || TABLE_KEYWORDS.iter().any(|keyword| word.ends_with(keyword))
                && code.get(at + 2).is_some_and(|dot| dot.text == ".")
    };
    (0..code.len()).filter(precedes_table).map(|at| table(&code[at + 1..])).collect()
}

/// Reads `TABLE name` or `KEYSPACE name`, with an optional condition between the two.
fn schema_object(code: &[Token<'_>]) -> Option<String> {
    let (noun, mut rest) = code.split_first()?;
    if rest.first()?.is_any(&["IF"]) {
        rest = skip(skip(&rest[1..], &["NOT"]), &["EXISTS"]);
    }
    if noun.is_any(&["KEYSPACE"]) {
        return name(rest.first()?);
    }
    let copies_table = rest.get(3).is_some_and(|next| next.is_any(&["LIKE"]));
    table(rest).filter(|_| noun.is_any(&["TABLE", "COLUMNFAMILY"]) && !copies_table)
}

/// Removes the first token if it is one of these words.
fn skip<'a, 'text>(code: &'a [Token<'text>], words: &[&str]) -> &'a [Token<'text>] {
    code.split_first().filter(|(first, _)| first.is_any(words)).map_or(code, |(_, rest)| rest)
}

fn table(code: &[Token<'_>]) -> Option<String> {
    match code {
        [keyspace, dot, table, ..] if dot.text == "." => {
            Some(format!("{}.{}", name(keyspace)?, name(table)?))
        }
        _ => None,
    }
}

fn name(token: &Token<'_>) -> Option<String> {
    if token.kind == TokenKind::Word {
        let is_identifier = token.text.starts_with(|first: char| first.is_ascii_alphabetic());
        return is_identifier.then(|| token.text.to_ascii_lowercase());
    }
    let quoted = token.text.strip_prefix('"')?.strip_suffix('"')?;
    let is_plain = quoted.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    is_plain.then(|| quoted.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_every_table_of_a_statement() {
        for (statement, expected) in [
            ("select valid_from FROM K.T where valid_from > 1.5", "k.t"),
            (r#"SELECT "from" FROM "K" /* FROM a.b */ . "T" WHERE a = 'FROM c.d'"#, "K.T"),
            ("SELECT a -- FROM a.b\rFROM k.t WHERE a = $$FROM c.d$$", "k.t"),
            ("BEGIN BATCH INSERT INTO a.b JSON '{}'; DELETE x FROM c.d APPLY BATCH", "a.b c.d"),
            ("BEGIN BATCH DELETE FROM a.b WHERE x = 1update c.d SET y = 1", "a.b c.d"),
            ("BEGIN BATCH DELETE FROM a.b WHERE x = 1.e5UPDATE\"c\".d SET y = 1", "a.b c.d"),
            ("TRUNCATE k.t", "k.t"),
            ("TRUNCATE TABLE k.t", "k.t"),
            ("CREATE TABLE IF NOT EXISTS k.t (a int PRIMARY KEY)", "k.t"),
            ("DROP KEYSPACE IF EXISTS k", "k"),
            ("DROP KEYSPACE exists", "exists"),
            ("DESC TABLE k.t", "k.t"),
        ] {
            assert_eq!(cql_tables(statement).unwrap().join(" "), expected, "{statement}");
        }
    }

    #[test]
    fn other_statements_have_no_known_tables() {
        for statement in [
            "SELECT a FROM t",
            "SELECT 1FROM t",
            r#"SELECT a FROM "k.t".u"#,
            "BEGIN BATCH DELETE FROM k.t; DELETE FROM u; APPLY BATCH",
            "LIST ALL PERMISSIONS ON k.t",
            "DESCRIBE SCHEMA",
            "DESCRIBE KEYSPACE;",
            "GRANT SELECT ON TABLE k.t TO bob",
            "DROP INDEX k.t",
            "CREATE TABLE k.t LIKE a.b",
            "CREATE MATERIALIZED VIEW a.b AS SELECT * FROM k.t",
        ] {
            assert_eq!(cql_tables(statement), None, "{statement}");
        }
    }
}
