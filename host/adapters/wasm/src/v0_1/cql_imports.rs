//! Implements `cql` and `cql-change`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::{cql, cql_change},
    host_imports::{ImportResult, accept_or_refuse, to_json},
    type_conversion,
};
use crate::{guest_state::GuestState, own_dry_run};
use quorate_ports::{CallError, CqlCall};

impl cql::Host for GuestState {
    async fn query(&mut self, statement: String, options: String) -> ImportResult<String> {
        self.run_statement(statement, &options, false).await
    }
}

impl cql_change::Host for GuestState {
    async fn execute(&mut self, statement: String, options: String) -> ImportResult<String> {
        self.run_statement(statement, &options, true).await
    }
}

impl GuestState {
    async fn run_statement(
        &mut self,
        statement: String,
        options: &str,
        is_change: bool,
    ) -> ImportResult<String> {
        let name = if is_change { "cql-change.execute" } else { "cql.query" };
        let calls = self.begin_journalled_call(name)?;
        self.count_request(statement.len() + options.len())?;
        let (rules, spares_node) = (self.rules(), self.spares_node());
        // An invalid call is journalled without its statement, which may hold a password.
        let checked = || {
            let call = CqlCall::new(statement, options, is_change).map_err(CallError::Invalid)?;
            if spares_node && is_change {
                return Err(own_dry_run::denial("change data or the schema"));
            }
            rules.map_or(Ok(()), |rules| rules.check_statement(&call)).map(|()| call)
        };
        let rows = match accept_or_refuse(&*calls, name, checked).await {
            Ok(call) => calls.cql(call).await,
            Err(refused) => return Ok(Err(refused)),
        };
        let document = rows.map_err(type_conversion::call_error).and_then(|rows| to_json(&rows));
        self.count_journalled(document.as_ref().map_or(0, String::len))?;
        Ok(document)
    }
}
