//! Parses a line: `[@SERVER,…] verb args [| json | grep WORD] [> FILE]`.
//!
//! No error quotes the line, which may hold a secret.
use super::tokens::{Token, TokenKind, tokenize};
use clap::Command;
use quorate_engine::EngineError;
use quorate_spec::{
    CqlEnding, begins_with_cql_keyword, cql_ending, cql_has_flag, cql_length_in_line,
    first_cql_keyword, split_cql_statements,
};
use std::path::PathBuf;

/// The verb whose statement is taken as it was typed.
pub(super) const CQL_VERB: &str = "cql";

/// The word that allows a change on several servers.
pub(super) const YES_ALL: &str = "--yes-all";

/// The program's name, which hints put before a verb.
pub(super) const PROGRAM: &str = "quorate";

/// A `| grep` filter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Grep {
    pub(super) text: String,
    pub(super) ignores_case: bool,
    pub(super) is_inverted: bool,
}

/// A parsed line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Line {
    /// The names after `@`; none for the selected server.
    pub(super) servers: Vec<String>,
    /// The verb follows `quorate`, so it is not one of the shell's own words.
    pub(super) names_program: bool,
    /// The verb and its arguments; none for an empty line.
    pub(super) words: Vec<String>,
    /// The statement of `cql`, which is not among the words.
    pub(super) statement: Option<String>,
    pub(super) yes_all: bool,
    pub(super) is_json: bool,
    pub(super) greps: Vec<Grep>,
    /// The file for standard output.
    pub(super) file: Option<PathBuf>,
    pub(super) appends: bool,
}

/// Returns the index of the verb: it follows `@SERVER` and `quorate`, if the line has them.
pub(super) fn verb_index(tokens: &[Token]) -> usize {
    let has_servers = tokens.first().is_some_and(|it| it.text.starts_with('@'));
    let at = usize::from(has_servers);
    at + usize::from(tokens.get(at).is_some_and(|it| it.is(PROGRAM)))
}

/// Returns the index of the first argument of `cql` that is neither a flag nor a flag's value.
pub(super) fn statement_index(tokens: &[Token], cql: &Command) -> Option<usize> {
    let takes_value = |word: &str| {
        let is_named = |arg: &&clap::Arg| {
            word.strip_prefix("--").is_some_and(|long| crate::flag_names::has_long(arg, long))
                || arg.get_short().is_some_and(|short| word == format!("-{short}"))
        };
        let found = cql.get_arguments().find(is_named);
        found.is_some_and(|arg| arg.get_action().takes_values() && !arg.is_require_equals_set())
    };
    let verb = verb_index(tokens);
    let mut at = tokens.get(verb).filter(|it| it.is(CQL_VERB)).map(|_| verb + 1)?;
    loop {
        let token = tokens.get(at).filter(|it| it.kind == TokenKind::Word)?;
        if !token.text.starts_with('-') {
            return Some(at);
        }
        at += 1 + usize::from(takes_value(&token.text));
    }
}

impl Line {
    /// Parses a line. `cql` has the flags of that verb; `None` if the word means something else.
    pub(super) fn parse(text: &str, cql: Option<&Command>) -> Result<Self, EngineError> {
        let (mut line, mut tokens) = (Self::default(), tokenize(text));
        if let Some(at) = cql.and_then(|cql| statement_index(&tokens, cql)) {
            let rest = &text[tokens[at].span.start..];
            if !rest.starts_with(['\'', '"']) {
                let (statement, rest) = rest.split_at(cql_length_in_line(rest));
                check_is_closed(statement)?;
                if cql_has_flag(statement) {
                    return Err(EngineError::usage("CQL would ignore a flag after the statement")
                        .hint("put flags before the statement; begin a comment with `-- `"));
                }
                line.statement = Some(statement.trim_end().into());
                tokens.truncate(at);
                tokens.extend(tokenize(rest));
            } else if !tokens[at].is_unfinished {
                line.statement = Some(tokens.remove(at).text);
            }
            tokens.retain(|token| !token.is("--"));
        }
        if cql.is_some() {
            check_cql_habits(&line, &tokens)?;
        }
        check_syntax(&tokens)?;
        let (prefix, tokens) = tokens.split_at(verb_index(&tokens));
        line.names_program = prefix.last().is_some_and(|it| it.is(PROGRAM));
        if let Some(names) = prefix.first().and_then(|it| it.text.strip_prefix('@')) {
            line.servers = names.split(',').map(|it| it.trim_start_matches('@').into()).collect();
        }
        let count = tokens.iter().take_while(|it| it.kind == TokenKind::Word).count();
        for token in &tokens[..count] {
            match token.is(YES_ALL) && !line.words.iter().any(|word| word == "--") {
                true => line.yes_all = true,
                false => line.words.push(token.text.clone()),
            }
        }
        if line.words.is_empty() && line != Self::default() || count == 0 && !tokens.is_empty() {
            return Err(EngineError::usage("the line has no command")
                .hint("type a command such as `@eu jobs`, or select a server with `use @eu`"));
        }
        for part in tokens[count..].chunk_by(|_, next| next.kind == TokenKind::Word) {
            let words: Vec<&str> = part[1..].iter().map(|it| it.text.as_str()).collect();
            line.add_filter(&part[0].text, &words)?;
        }
        Ok(line)
    }

    fn add_filter(&mut self, operator: &str, words: &[&str]) -> Result<(), EngineError> {
        match (operator, words) {
            _ if self.file.is_some() => {
                return Err(EngineError::usage("`> FILE` must be the end of the line"));
            }
            ("|", ["json"]) => self.is_json = true,
            ("|", ["grep", flags @ .., text])
                if flags.iter().all(|it| ["-i", "-v", "-iv", "-vi"].contains(it)) =>
            {
                let has = |letter| flags.iter().any(|flag| flag.contains(letter));
                let text = (*text).to_owned();
                self.greps.push(Grep { text, ignores_case: has('i'), is_inverted: has('v') });
            }
            ("|", _) => {
                return Err(EngineError::usage("expected `json` or `grep [-i] [-v] WORD` after |")
                    .hint("this shell runs no other programs; to pass | to a command, quote it"));
            }
            (_, [file]) => (self.file, self.appends) = (Some(file.into()), operator == ">>"),
            _ => {
                return Err(EngineError::usage(format!("expected one file after {operator}"))
                    .hint("to pass > to a command, quote it"));
            }
        }
        Ok(())
    }

    /// Returns the verb; empty for an empty line.
    pub(super) fn verb(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }
}

/// Refuses a statement that is still open. In a script it has taken all later lines.
fn check_is_closed(statement: &str) -> Result<(), EngineError> {
    let what = match cql_ending(statement) {
        CqlEnding::InText => "a quote or a comment",
        CqlEnding::InBlock => "a bracket or a batch",
        CqlEnding::Unterminated | CqlEnding::Terminated => return Ok(()),
    };
    Err(EngineError::usage(format!("{what} of the statement is not closed")))
}

/// Explains two things that work in cqlsh, and not here.
fn check_cql_habits(line: &Line, tokens: &[Token]) -> Result<(), EngineError> {
    let verb = tokens.get(verb_index(tokens)).map_or("", |it| &it.text);
    if verb != "USE" && !verb.contains(char::is_lowercase) && begins_with_cql_keyword(verb) {
        return Err(EngineError::usage("this looks like CQL").hint("begin the line with `cql`"));
    }
    let statements = split_cql_statements(line.statement.as_deref().unwrap_or_default());
    if statements.unwrap_or_default().last().is_some_and(|it| first_cql_keyword(it) == "USE") {
        return Err(EngineError::usage("USE lasts only until the end of its line")
            .hint("write `cql -k KEYSPACE STATEMENT`, or name tables as KEYSPACE.TABLE"));
    }
    Ok(())
}

fn check_syntax(tokens: &[Token]) -> Result<(), EngineError> {
    if tokens.iter().any(|it| it.is_unfinished) {
        return Err(EngineError::usage("the line ends inside quotes, or with a backslash"));
    }
    let is_descriptor = |pair: &&[Token]| {
        (pair[0].is("1") || pair[0].is("2"))
            && pair[1].kind == TokenKind::Redirect
            && pair[0].span.end == pair[1].span.start
    };
    let descriptor = tokens.windows(2).find(is_descriptor).map(|pair| format!("{}>", pair[0].text));
    let other = tokens.iter().find(|it| it.kind == TokenKind::Unsupported);
    match descriptor.or(other.map(|it| it.text.clone())) {
        Some(text) => Err(EngineError::usage(format!("this shell does not support `{text}`"))
            .hint("write one command on each line; to pass the character to a command, quote it")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{Arg, ArgAction};

    fn parse(text: &str) -> Result<Line, EngineError> {
        let cql = Command::new("cql")
            .arg(Arg::new("cluster").short('c').long("cluster"))
            .arg(Arg::new("file").short('f'))
            .arg(Arg::new("verbose").short('v').action(ArgAction::Count));
        Line::parse(text, Some(&cql))
    }

    #[test]
    fn line_has_servers_words_filters_and_file() {
        let line = parse("@a,b quorate flush --yes-all -c 'x y'|json | grep -v 'a|b' >>out # c");
        let expected = Line {
            servers: vec!["a".into(), "b".into()],
            names_program: true,
            words: vec!["flush".into(), "-c".into(), "x y".into()],
            statement: None,
            yes_all: true,
            is_json: true,
            greps: vec![Grep { text: "a|b".into(), ignores_case: false, is_inverted: true }],
            file: Some("out".into()),
            appends: true,
        };
        assert_eq!(line.unwrap(), expected);
        assert_eq!(parse("  # only a comment").unwrap(), Line::default());
        assert!(!parse("run -- echo --yes-all").unwrap().yes_all);
    }

    #[test]
    fn syntax_of_real_shells_is_refused() {
        for (text, message) in [
            ("jobs | less", "expected `json` or `grep"),
            ("jobs | grep a b", "expected `json` or `grep"),
            ("jobs; restart", "does not support `;`"),
            ("jobs && restart", "does not support `&`"),
            ("jobs 2>errors", "does not support `2>`"),
            ("jobs >", "expected one file"),
            ("jobs > a | json", "must be the end"),
            ("run --command 'hunter2", "inside quotes"),
            ("cql 'SELECT hunter2", "inside quotes"),
            ("cql SELECT 'hunter2\njobs", "a quote or a comment"),
            ("cql CREATE TABLE t (\njobs", "a bracket or a batch"),
            ("cql TRUNCATE t --cluster b", "would ignore a flag"),
            ("cql DROP TABLE t; --dry-run", "would ignore a flag"),
            ("SELECT * FROM t;", "looks like CQL"),
            ("cql use shop;", "USE lasts only"),
            ("@a", "no command"),
            ("| json", "no command"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.message.contains(message), "{text}: {error:?}");
            assert!(!format!("{error:?}").contains("hunter2"));
        }
    }

    #[test]
    fn cql_statement_is_taken_verbatim() {
        for statement in [
            "SELECT * FROM t WHERE a = 'x' AND b > 1",
            "SELECT \"A|\" FROM t WHERE a = 'it''s | #;>' AND b < 2 AND c = $$ | $$; -- it's | x",
        ] {
            let line = parse(&format!("@a cql -v -c prod {statement}")).unwrap();
            assert_eq!(line.words, ["cql", "-v", "-c", "prod"]);
            assert_eq!((line.statement.as_deref(), line.file), (Some(statement), None));
        }
        assert_eq!(parse("cql -f x.cql").unwrap().statement, None);
    }

    #[test]
    fn cql_statement_may_have_quotes_or_filters() {
        let line = parse("cql \"SELECT a FROM t WHERE b > 'c'\" -c prod > out").unwrap();
        assert_eq!(line.statement.unwrap(), "SELECT a FROM t WHERE b > 'c'");
        assert_eq!((line.words.len(), line.file), (3, Some("out".into())));
        let line = parse("cql SELECT a FROM t WHERE b > 1 | json").unwrap();
        assert_eq!(line.statement.unwrap(), "SELECT a FROM t WHERE b > 1");
        assert!(line.is_json);
        assert_eq!(parse("cql SELECT a FROM t; > out").unwrap().file, Some("out".into()));
    }
}
