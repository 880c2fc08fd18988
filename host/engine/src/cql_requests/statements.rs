//! `cql`: runs statements in order on one node, each at most once, until one fails.
use super::{
    coordinators::{Coordinators, parse_consistency},
    output::CqlChannel,
};
use crate::EngineError;
use quorate_cql::{CqlValue, Statement, StatementError, StatementResult, Truncation};
use quorate_spec::{
    begins_with_cql_keyword, cql_applies_in_steps, cql_has_secret, cql_statement_line,
    first_cql_keyword, is_read_only_cql, split_cql_statements,
};
use quorate_views::{counted, cql_table};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

const MAX_LIMIT: usize = 100_000;
const MAX_PAGE_SIZE: usize = 5_000;
const MAX_TIMEOUT_MS: u64 = 600_000;

pub(super) const WITHHELD: &str =
    "Cassandra's text is not shown, because it may quote the password";

/// The arguments of `cql`. It has no `Debug`, because statements may hold passwords.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(description = "As `quorate cql`. A repeat with the same Idempotency-Key gets 409.")]
#[schemars(extend("required" = ["statements"]))]
pub struct CqlRequest {
    /// One or more statements, separated by semicolons. A server accepts at most 256 KiB.
    #[schemars(length(min = 1))]
    pub statements: String,
    /// The name of a consistency level.
    pub consistency: String,
    /// The keyspace of tables that are named without one.
    #[schemars(pattern("^[A-Za-z0-9_]{1,255}$"))]
    pub keyspace: Option<String>,
    /// The most rows of one statement.
    #[schemars(range(min = 1, max = MAX_LIMIT))]
    pub limit: usize,
    /// The rows that are fetched at a time.
    #[schemars(range(min = 1, max = MAX_PAGE_SIZE))]
    pub page_size: usize,
    /// The time limit of one statement, with all its pages.
    #[schemars(range(min = 1, max = MAX_TIMEOUT_MS))]
    pub timeout_ms: u64,
    /// The protected clusters that the statements may change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub confirm: Vec<String>,
}

impl Default for CqlRequest {
    fn default() -> Self {
        Self {
            statements: String::new(),
            consistency: "LOCAL_QUORUM".into(),
            keyspace: None,
            limit: 1_000,
            page_size: 100,
            timeout_ms: 60_000,
            confirm: Vec::new(),
        }
    }
}

impl CqlRequest {
    /// Checks the request without connecting, and returns its statements.
    ///
    /// # Errors
    /// A value is out of range, or the text is not a list of statements.
    pub fn check(&self) -> Result<Vec<String>, EngineError> {
        let refuse = |what: String| Err(EngineError::usage(what));
        parse_consistency(&self.consistency, &[])?;
        if !(1..=MAX_LIMIT).contains(&self.limit) {
            return refuse(format!("--limit must be between 1 and {MAX_LIMIT}"));
        }
        if !(1..=MAX_PAGE_SIZE).contains(&self.page_size) {
            return refuse(format!("--page-size must be between 1 and {MAX_PAGE_SIZE}"));
        }
        if !(1..=MAX_TIMEOUT_MS).contains(&self.timeout_ms) {
            return refuse("--timeout must be between 1ms and 10m".into());
        }
        let is_name = |name: &String| {
            (1..=255).contains(&name.len())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        if !self.keyspace.iter().all(is_name) {
            return refuse("--keyspace must be a name of letters, digits and _".into());
        }
        let statements = split_cql_statements(&self.statements)
            .map_err(|why| EngineError::usage(format!("cannot read the statements: {why}")))?;

        match statements.iter().position(|statement| !begins_with_cql_keyword(statement)) {
            None if statements.is_empty() => refuse("there is no statement to run".into()),
            None => Ok(statements),
            Some(index) => Err(EngineError::usage(format!(
                "statement {} does not begin with a CQL keyword, such as SELECT",
                index + 1
            ))
            .causes(self.location(index))
            .hint("check its spelling; cqlsh's own commands, such as COPY, are not supported")),
        }
    }

    /// Says where a statement is, if the text has several lines.
    fn location(&self, index: usize) -> Option<String> {
        let line = cql_statement_line(&self.statements, index)?;
        self.statements
            .trim()
            .contains('\n')
            .then(|| format!("it begins on line {line} of the CQL text"))
    }

    /// Runs the statements, and sends a `cql-result` for each.
    ///
    /// # Errors
    /// No node accepts a session, a statement fails, or the client asks to stop. The error says
    /// which statements have run.
    pub async fn run(&self, nodes: &Coordinators, channel: CqlChannel) -> Result<(), EngineError> {
        let (statements, consistency) = (self.check()?, parse_consistency(&self.consistency, &[])?);
        let (session, host) = nodes.connect(Duration::from_millis(self.timeout_ms)).await?;
        let template = Statement { text: "", consistency, max_rows: self.limit, page_rows: None };
        if let Some(name) = &self.keyspace {
            let text = &format!("USE \"{name}\"");
            session.execute(Statement { text, ..template }).await.map_err(|error| {
                let what = format!("cannot use keyspace {name}: {}", error.message);
                EngineError::not_started(what).at(host)
            })?;
        }
        for (index, text) in statements.iter().enumerate() {
            let position = Position { number: index + 1, count: statements.len() };
            if channel.is_stopped() {
                let what = format!("stopped before {}", position.name());
                return Err(EngineError::unreadable(what)
                    .others_started()
                    .causes(position.progress()));
            }
            let page_rows = is_read_only_cql(text).then_some(self.page_size);
            let result = session.execute(Statement { text, page_rows, ..template }).await;
            let mut result = result
                .map_err(|error| failure(text, position, self.location(index), error).at(host))?;
            if cql_has_secret(text) && !result.warnings.is_empty() {
                result.warnings = vec![format!("the node sent a warning; {WITHHELD}")];
            }
            if result.has_changed_schema {
                result.warnings.extend(nodes.await_schema(&session).await.err());
            }
            let details = result_json(&result, position.number, host);
            channel.send("cql-result", details, result_text(&result, text, position)).await;
        }
        Ok(())
    }
}

/// The place of a statement among those of its request, counted from 1.
#[derive(Clone, Copy)]
struct Position {
    number: usize,
    count: usize,
}

impl Position {
    fn name(self) -> String {
        match self.count {
            1 => "the statement".into(),
            count => format!("statement {} of {count}", self.number),
        }
    }

    /// Says which other statements have run, if there are others.
    fn progress(self) -> Option<String> {
        let before = match self.number - 1 {
            0 => "no statement ran before it".into(),
            1 => "statement 1 has run".into(),
            last => format!("statements 1 to {last} have run"),
        };
        let after = if self.number < self.count { "; the later ones were not sent" } else { "" };
        (self.count > 1).then(|| before + after)
    }
}

fn failure(
    statement: &str,
    position: Position,
    location: Option<String>,
    error: StatementError,
) -> EngineError {
    let is_withheld = error.may_quote_password() && cql_has_secret(statement);
    let message = if is_withheld { WITHHELD } else { &error.message };
    let StatementError { cause, is_refusal, .. } = error;
    let (name, why) = (position.name(), format!("{}: {message}", cause.replace('-', " ")));
    let causes = location.into_iter().chain(position.progress());
    let may_be_applied = !is_refusal || cause == "unavailable" && cql_applies_in_steps(statement);
    if may_be_applied && !is_read_only_cql(statement) {
        return EngineError::lost(format!("the result of {name} is unknown: {why}"))
            .causes(causes)
            .hint("it may have been applied; check that before you run it again");
    }
    let hint = match cause {
        "unavailable" => "check the nodes with `quorate health`, or lower --consistency",
        "no-answer" => "raise --timeout to wait longer",
        "invalid-response" => "if the rows are large, lower --page-size",
        _ => "",
    };
    let error = EngineError::unreadable(format!("{name} failed: {why}"));
    error.others_started().causes(causes).hint(hint)
}

fn result_json(result: &StatementResult, number: usize, host: &str) -> Value {
    let columns = result.columns.iter().map(|(name, kind)| json!({ "name": name, "type": kind }));
    let rows = result.rows.iter().map(|row| Value::from_iter(row.iter().map(CqlValue::json)));
    let mut json = json!({
        "statement": number,
        "node": host,
        "columns": Value::from_iter(columns),
        "truncated": result.truncation.is_some(),
        "warnings": result.warnings,
    });
    json["rows"] = rows.collect();
    json
}

fn result_text(result: &StatementResult, statement: &str, position: Position) -> String {
    let Some((last_column, _)) = result.columns.last() else {
        return if position.count == 1 { "done".into() } else { position.name() + ": done" };
    };
    let rows = result.rows.iter().map(|row| Vec::from_iter(row.iter().map(CqlValue::text)));
    let is_schema = last_column == "create_statement" && first_cql_keyword(statement) != "SELECT";
    let body = match is_schema {
        true => rows.filter_map(|mut row| Some(row.pop()? + "\n\n")).collect(),
        false => {
            let header = Vec::from_iter(result.columns.iter().map(|(name, _)| name.clone()));
            cql_table(&header, &Vec::from_iter(rows)) + "\n"
        }
    };
    let count = counted(result.rows.len(), "row");
    let end = match result.truncation {
        None if is_schema => return body.trim_end().into(),
        None => format!("({count})"),
        Some(Truncation::Rows) => format!("({count} shown, and there are more; raise --limit)"),
        Some(Truncation::Size) => {
            format!("({count} shown, and the rest is too large; select less)")
        }
    };
    format!("{body}{end}{}", if position.number < position.count { "\n" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EngineErrorKind::{Lost, OthersStarted};

    fn fail(statement: &str, cause: &'static str, message: &str, is_refusal: bool) -> EngineError {
        let error =
            StatementError { cause, message: message.into(), is_from_node: true, is_refusal };
        failure(statement, Position { number: 3, count: 4 }, None, error)
    }

    #[test]
    fn only_a_change_has_an_unknown_result() {
        let unknown = fail("DELETE FROM t", "write-timeout", "late", false);
        assert_eq!(unknown.kind, Lost);
        assert_eq!(
            unknown.summary(),
            "the result of statement 3 of 4 is unknown: write timeout: late; statements 1 to 2 \
             have run; the later ones were not sent"
        );
        assert_eq!(fail("SELECT * FROM t", "read-timeout", "late", false).kind, OthersStarted);
        assert_eq!(fail("DELETE FROM t", "unavailable", "few", true).kind, OthersStarted);
        let batch = "BEGIN COUNTER BATCH UPDATE a; UPDATE b APPLY BATCH";
        for statement in [batch, "DELETE FROM t WHERE k IN (1, 2)", "INSERT x IF NOT EXISTS"] {
            assert_eq!(fail(statement, "unavailable", "few", true).kind, Lost, "{statement}");
        }
    }

    #[test]
    fn error_does_not_repeat_a_password() {
        let statement = "CREATE ROLE bob WITH PASSWORD = 'hunter2'";
        for cause in ["syntax-error", "invalid-request", "server-error"] {
            assert!(!fail(statement, cause, "at 'hunter2'", true).summary().contains("hunter2"));
        }
        let exists = fail(statement, "invalid-request", "bob already exists", true);
        assert!(exists.message.ends_with("bob already exists"));
    }
}
