//! Applies the rule for consent to `cql`: every statement but a read may be impossible to undo.
use super::{coordinators::Coordinators, statements::CqlRequest};
use crate::{EngineError, clusters::protection::consent_needed_error};
use quorate_spec::{first_cql_keyword, is_read_only_cql, redact_cql};
use std::{collections::BTreeSet, path::Path};

/// The number of statements that are shown before the question.
const MAX_SHOWN: usize = 10;

/// The characters that are shown of each.
const MAX_LENGTH: usize = 200;

impl CqlRequest {
    /// Returns the refusal of a protected cluster; `None` if the request only reads or has consent.
    pub fn missing_consent(&self, protected: &str) -> Option<EngineError> {
        let is_given = self.confirm.iter().any(|name| name == protected);
        (!is_given && !is_read_only_cql(&self.statements)).then(|| {
            consent_needed_error(protected, "this CQL changes data, schema or roles")
                .hint(format!("to consent, add --confirm {protected}"))
        })
    }

    /// Returns the refusal of the cluster that is saved in `home` with the ring of `nodes`.
    ///
    /// # Errors
    /// That cluster's file is invalid.
    pub fn find_missing_consent(
        &self,
        nodes: &Coordinators,
        home: &Path,
    ) -> Result<Option<EngineError>, EngineError> {
        if is_read_only_cql(&self.statements) {
            return Ok(None);
        }
        Ok(nodes.protected_name(home)?.and_then(|name| self.missing_consent(&name)))
    }

    /// Returns the lines that the operator reads before the question, without passwords.
    ///
    /// # Errors
    /// Those of [`Self::check`].
    pub fn consent_details(&self) -> Result<Vec<String>, EngineError> {
        let mut shown = self.check()?;
        shown.retain(|text| !is_read_only_cql(text) || first_cql_keyword(text) == "USE");
        let rest = shown.split_off(shown.len().min(MAX_SHOWN));
        let mut lines = Vec::from_iter(self.keyspace.iter().map(|name| format!("USE {name}")));
        for statement in &shown {
            let mut line = Vec::from_iter(redact_cql(statement).split_whitespace()).join(" ");
            if let Some((end, _)) = line.char_indices().nth(MAX_LENGTH) {
                line.replace_range(end.., "…");
            }
            lines.push(line);
        }
        if !rest.is_empty() {
            let kinds = BTreeSet::from_iter(rest.iter().map(|text| first_cql_keyword(text)));
            lines.push(format!("and {} more: {}", rest.len(), Vec::from_iter(kinds).join(", ")));
        }
        Ok(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(statements: &str, confirm: &str) -> CqlRequest {
        let (statements, confirm) = (statements.into(), vec![confirm.into()]);
        CqlRequest { statements, confirm, ..CqlRequest::default() }
    }

    #[test]
    fn every_change_needs_the_clusters_name() {
        let batch = "BEGIN BATCH DELETE FROM t; APPLY BATCH";
        for text in ["truncate t", "SELECT 1; /**/ DROP TABLE t", "UPDATE t", "REVOKE ALL", batch] {
            assert_eq!(request(text, "other").missing_consent("prod").unwrap().at, "prod");
            assert!(request(text, "prod").missing_consent("prod").is_none(), "{text}");
        }
        assert!(request("USE k; SELECT 'DROP'", "other").missing_consent("prod").is_none());
    }

    #[test]
    fn details_are_short_and_have_no_password() {
        let inserts = format!("INSERT INTO t (a) VALUES ('{}');", "é".repeat(300)).repeat(20);
        let text = format!("USE k; SELECT 1; ALTER ROLE b\nWITH PASSWORD = 'x'; {inserts} DROP t");
        let lines = request(&text, "").consent_details().unwrap();
        assert_eq!(lines[..2], ["USE k", "ALTER ROLE b WITH PASSWORD = '***'"]);
        assert_eq!(lines[2].chars().count(), MAX_LENGTH + 1);
        assert_eq!(lines[MAX_SHOWN..], ["and 13 more: DROP, INSERT"]);
    }

    /// An older server refuses unknown keys.
    #[test]
    fn request_without_consent_has_no_new_key() {
        assert_eq!(serde_json::json!(CqlRequest::default()).get("confirm"), None);
    }
}
