//! The real host's side of [`Results`].
use super::{Real, bindings::quorate::plugin::results, call_error};
use crate::{CallError, NodeValue, ReportItem, Results, RunStatus};

impl Results for Real {
    fn targets(&self) -> Vec<String> {
        results::targets()
    }

    fn set_value(&self, json: &str) -> Result<(), CallError> {
        results::set_value(json).map_err(call_error)
    }

    fn values(&self, stage: &str) -> Result<Vec<NodeValue<String>>, CallError> {
        Ok(results::values(stage).map_err(call_error)?.into_iter().map(node_value).collect())
    }

    fn value_of(&self, stage: &str, node: &str) -> Result<NodeValue<String>, CallError> {
        results::value_of(stage, node).map(node_value).map_err(call_error)
    }

    fn add_to_report(&self, item: ReportItem) -> Result<(), CallError> {
        let answer = match &item {
            ReportItem::Text(text) => results::print(text),
            ReportItem::Table { columns, rows } => results::print_table(columns, rows),
            ReportItem::Finding(text) => results::add_finding(text),
        };
        answer.map_err(call_error)
    }
}

fn node_value(result: results::NodeValue) -> NodeValue<String> {
    let status = match result.status {
        results::RunStatus::Done => RunStatus::Done,
        results::RunStatus::Skipped => RunStatus::Skipped,
        results::RunStatus::Failed => RunStatus::Failed,
        results::RunStatus::NotSelected => RunStatus::NotSelected,
    };
    NodeValue { node: result.node, status, value: result.json }
}
