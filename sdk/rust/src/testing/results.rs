//! The scripted host's side of [`Results`]. Reads are in the script, unless the host's cluster
//! knows the answer. The value and the report are collected within the real limits.
use super::{Reply, Scripted};
use crate::{CallError, NodeValue, ReportItem, Results, RunStatus};
use quorate_contract::ResultError;
use serde_json::{Value, json};

/// Returns the reply to `results values STAGE` or `results value-of STAGE KEY`, from the key,
/// status and value of each target.
pub fn node_values<'a>(
    results: impl IntoIterator<Item = (&'a str, RunStatus, Option<Value>)>,
) -> Reply {
    let results = results.into_iter().map(|(node, status, value)| {
        let value = value.as_ref().map(Value::to_string);
        json!(NodeValue { node: node.into(), status, value })
    });
    Reply::Json(results.collect())
}

impl Scripted {
    /// Returns the value that was set last.
    pub fn value(&self) -> Option<Value> {
        serde_json::from_str(&self.0.borrow().result.clone().finish().value?).ok()
    }

    /// Returns the texts, tables and findings so far.
    pub fn report(&self) -> Vec<ReportItem> {
        self.0.borrow().result.clone().finish().report
    }

    fn stage_values(&self, stage: &str, call: &str) -> Result<Vec<NodeValue<String>>, CallError> {
        let known = self.0.borrow().stage_values.get(stage).cloned();
        known.map_or_else(|| self.document(call), Ok)
    }
}

impl Results for Scripted {
    fn targets(&self) -> Vec<String> {
        let members = Vec::from_iter(self.0.borrow().members.iter().map(|node| node.key.clone()));
        if !members.is_empty() {
            return members;
        }
        let targets = self.document("results targets");
        targets.unwrap_or_else(|error| panic!("`results targets` cannot fail, got {error:?}"))
    }

    fn set_value(&self, json: &str) -> Result<(), CallError> {
        self.0.borrow_mut().result.set_value(json.into()).map_err(call_error)
    }

    fn values(&self, stage: &str) -> Result<Vec<NodeValue<String>>, CallError> {
        self.stage_values(stage, &format!("results values {stage}"))
    }

    fn value_of(&self, stage: &str, node: &str) -> Result<NodeValue<String>, CallError> {
        let all = self.stage_values(stage, &format!("results value-of {stage} {node}"))?;
        let found = all.into_iter().find(|result| result.node == node);
        found.ok_or_else(|| CallError::new("invalid", format!("{node:?} is not a target")))
    }

    fn add_to_report(&self, item: ReportItem) -> Result<(), CallError> {
        self.0.borrow_mut().result.add(item).map_err(call_error)
    }
}

fn call_error(error: ResultError) -> CallError {
    CallError::new(error.code(), error.to_string())
}
