//! Implements `results`. Its calls have no effect before the run ends, and a replay gets the same
//! answers, so none of them is journalled.
use super::{
    bindings::quorate::plugin::{results, types},
    host_imports::ImportResult,
    type_conversion::call_error,
};
use crate::guest_state::GuestState;
use quorate_contract::{NodeValue, ReportItem, ResultError, RunStatus};

impl results::Host for GuestState {
    async fn targets(&mut self) -> wasmtime::Result<Vec<String>> {
        Ok(self.begin_journalled_call("results.targets")?.job_values().targets())
    }

    async fn set_value(&mut self, json: String) -> ImportResult<()> {
        self.begin_light_call("results.set-value")?;
        self.count_journalled(json.len())?;
        // The values of other nodes may be somewhat larger.
        let budget = self.result.budget_for_value(json.len() + json.len() / 4);
        Ok(self.result.set_value(json).map_err(|error| {
            let mut refused = refusal(error);
            if matches!(error, ResultError::TooLarge { .. }) {
                refused.message +=
                    &format!(" (start a new job with --plugin-limit value-bytes={budget})");
            }
            refused
        }))
    }

    async fn values(&mut self, stage: String) -> ImportResult<Vec<results::NodeValue>> {
        let values = self.begin_journalled_call("results.values")?.job_values();
        self.count_request(stage.len())?;
        let answer = values.of_stage(&stage).map_err(call_error);
        Ok(answer.map(|all| all.into_iter().map(node_value).collect()))
    }

    async fn value_of(&mut self, stage: String, node: String) -> ImportResult<results::NodeValue> {
        let values = self.begin_light_call("results.value-of")?.job_values();
        self.count_request(stage.len() + node.len())?;
        Ok(values.of_node(&stage, &node).map(node_value).map_err(call_error))
    }

    async fn print(&mut self, text: String) -> ImportResult<()> {
        self.add_to_report("results.print", ReportItem::Text(text))
    }

    async fn print_table(
        &mut self,
        columns: Vec<String>,
        rows: Vec<Vec<String>>,
    ) -> ImportResult<()> {
        // Empty rows have no size, but the host has copied them.
        self.count_journalled(size_of_val(rows.as_slice()))?;
        self.add_to_report("results.print-table", ReportItem::Table { columns, rows })
    }

    async fn add_finding(&mut self, text: String) -> ImportResult<()> {
        self.add_to_report("results.add-finding", ReportItem::Finding(text))
    }
}

impl GuestState {
    fn add_to_report(&mut self, call: &'static str, item: ReportItem) -> ImportResult<()> {
        self.begin_light_call(call)?;
        // Refused items count too, so that a guest cannot send them for ever.
        self.count_journalled(item.size())?;
        Ok(self.result.add(item).map_err(refusal))
    }
}

fn refusal(error: ResultError) -> types::Error {
    types::Error { code: error.code().into(), message: error.to_string(), extra: String::new() }
}

fn node_value(result: NodeValue<String>) -> results::NodeValue {
    let status = match result.status {
        RunStatus::Done => results::RunStatus::Done,
        RunStatus::Skipped => results::RunStatus::Skipped,
        RunStatus::Failed => results::RunStatus::Failed,
        RunStatus::NotSelected => results::RunStatus::NotSelected,
    };
    results::NodeValue { node: result.node, status, json: result.value }
}
