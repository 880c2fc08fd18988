//! A component's CQL statement, as it is journalled.
use quorate_contract::{CqlOptions, wishes};
use quorate_spec::{check_plugin_cql, cql_tables, split_at_secret_handle};
use serde::{Deserialize, Serialize};

const MAX_TIMEOUT_MS: u64 = 600_000;

/// A call of `cql.query` or `cql-change.execute`. It holds handles, never passwords.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CqlCall {
    /// The text of one statement.
    pub statement: String,
    /// Where and how it runs.
    pub options: CqlOptions,
    /// The call is `cql-change.execute`.
    pub is_change: bool,
}

impl CqlCall {
    /// Reads a component's request, and checks that it may be journalled and sent.
    ///
    /// # Errors
    /// Names the broken rule. It quotes nothing that may be a password.
    pub fn new(statement: String, options: &str, is_change: bool) -> Result<Self, String> {
        check_plugin_cql(&statement, is_change)?;
        let options: CqlOptions =
            wishes::read(options).map_err(|why| match options.contains("login") {
                true => {
                    "options: expected node, consistency, loopback, timeout-ms, or a login with \
                     user and password"
                        .into()
                }
                false => format!("options: {why}"),
            })?;
        if let Some(login) = &options.login {
            if !matches!(split_at_secret_handle(&login.password), Some(["", _, ""])) {
                return Err("the login's password must be the handle of a secret".into());
            }
            if login.user.is_empty() || login.user.contains(char::is_control) {
                return Err("the login's user must be a name without control characters".into());
            }
        }
        if options.timeout_ms.is_some_and(|limit| !(1..=MAX_TIMEOUT_MS).contains(&limit)) {
            return Err(format!("timeout-ms must be between 1 and {MAX_TIMEOUT_MS}"));
        }
        Ok(Self { statement, options, is_change })
    }

    /// Returns the tables and keyspaces that it uses; `None` if it may reach anything else.
    pub fn tables(&self) -> Option<Vec<String>> {
        cql_tables(&self.statement)
    }

    /// Returns the name of the call's interface.
    pub fn interface(&self) -> &'static str {
        if self.is_change { "cql-change" } else { "cql" }
    }
}
