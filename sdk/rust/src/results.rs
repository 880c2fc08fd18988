//! Values that runs hand to later stages, and the job's report.
use crate::{CallError, Failure, Host, Node, NodeValue, ReportItem};
use serde::{Serialize, de::DeserializeOwned};

/// Values and the report. Always granted. Commands call it through the methods of [`Node`].
pub trait Results {
    /// Returns the keys of all targets of the job.
    fn targets(&self) -> Vec<String>;
    /// Sets the value of this run, as JSON text.
    fn set_value(&self, json: &str) -> Result<(), CallError>;
    /// Returns the results of an earlier stage, with values as JSON text.
    fn values(&self, stage: &str) -> Result<Vec<NodeValue<String>>, CallError>;
    /// Returns one of those results.
    fn value_of(&self, stage: &str, node: &str) -> Result<NodeValue<String>, CallError>;
    /// Adds an item to the report.
    fn add_to_report(&self, item: ReportItem) -> Result<(), CallError>;
}

impl<H: Host + Results> Node<H> {
    /// Returns the keys of all targets of the job.
    pub fn targets(&self) -> Vec<String> {
        self.host().targets()
    }

    /// Sets the value that later stages can read. It is journalled, so it must hold no secret.
    ///
    /// # Errors
    /// `too-large` above the run's share of `value-bytes`; `invalid` if the value has no JSON form.
    pub fn set_value(&self, value: &(impl Serialize + ?Sized)) -> Result<(), Failure> {
        let json = serde_json::to_string(value).map_err(|error| {
            Failure::new("invalid", format!("cannot encode the run's value: {error}"))
        })?;
        Ok(self.host().set_value(&json)?)
    }

    /// Returns the results of an earlier stage: one for each target, also if it has no value.
    ///
    /// # Errors
    /// `invalid` if no earlier stage has this name, or a value is not a `T`.
    pub fn values<T: DeserializeOwned>(&self, stage: &str) -> Result<Vec<NodeValue<T>>, Failure> {
        self.host().values(stage)?.into_iter().map(parse).collect()
    }

    /// Returns the result of the target with the key `node` in an earlier stage.
    ///
    /// # Errors
    /// Those of [`Node::values`]; `invalid` if the node is not a target.
    pub fn value_of<T: DeserializeOwned>(
        &self,
        stage: &str,
        node: &str,
    ) -> Result<NodeValue<T>, Failure> {
        parse(self.host().value_of(stage, node)?)
    }

    /// Adds lines to the report, which is printed when the job ends.
    ///
    /// # Errors
    /// `too-large` if this run's part of the report is full.
    pub fn print(&self, text: impl Into<String>) -> Result<(), Failure> {
        Ok(self.host().add_to_report(ReportItem::Text(text.into()))?)
    }

    /// Adds a table to the report. Tables of several nodes with the same columns are shown as one.
    ///
    /// # Errors
    /// Those of [`Node::print`]; `invalid` unless each row has one cell for each column.
    pub fn print_table(
        &self,
        columns: impl IntoIterator<Item = impl ToString>,
        rows: impl IntoIterator<Item = impl IntoIterator<Item = impl ToString>>,
    ) -> Result<(), Failure> {
        let (columns, rows) = (cells(columns), rows.into_iter().map(cells).collect());
        Ok(self.host().add_to_report(ReportItem::Table { columns, rows })?)
    }

    /// Reports a problem without failing the node. The job's exit code becomes 6, and a server
    /// raises an alarm.
    ///
    /// # Errors
    /// Those of [`Node::print`]; `too-large` above 1,000 bytes; `invalid` without a text.
    pub fn add_finding(&self, text: impl Into<String>) -> Result<(), Failure> {
        Ok(self.host().add_to_report(ReportItem::Finding(text.into()))?)
    }
}

fn cells(row: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    row.into_iter().map(|cell| cell.to_string()).collect()
}

fn parse<T: DeserializeOwned>(result: NodeValue<String>) -> Result<NodeValue<T>, Failure> {
    result.parse().map_err(|error| {
        Failure::new("invalid", format!("cannot read the value of {}: {error}", result.node))
    })
}
