//! The types and limits of the interface `results`: values for later stages, and the job's report.
use alloc::{string::String, vec::Vec};
use core::fmt;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The size that a value may have with any number of targets. Released plugins rely on it.
const MIN_VALUE_LIMIT: usize = 8 << 10;
/// The budget is never divided by less, so that one value of a small ring cannot take all of it.
const MIN_VALUE_SHARES: usize = 16;
const MAX_REPORT_BYTES_OF_RUN: usize = 4 << 20;
/// The runs of a stage get equal shares, so that no run's limit depends on what the others print.
const MAX_REPORT_BYTES_OF_STAGE: usize = 32 << 20;
const MAX_FINDING_BYTES: usize = 1_000;
/// The size that each text or cell counts as, besides its length.
const TEXT_OVERHEAD_BYTES: usize = 32;

/// The end of a target's part in a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunStatus {
    /// The run succeeded.
    Done,
    /// The run had nothing to do, the node was left out, or another node took its place.
    Skipped,
    /// The node failed.
    Failed,
    /// The stage did not select the target.
    NotSelected,
}

impl fmt::Display for RunStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Done => "done",
            Self::Skipped => "skipped",
            Self::Failed => "failed",
            Self::NotSelected => "not selected",
        })
    }
}

/// The result of one target in an earlier stage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeValue<T> {
    /// The target's key.
    pub node: String,
    /// The end of its part in that stage.
    pub status: RunStatus,
    /// Its value; `None` if it did not run, has failed, or has set none.
    pub value: Option<T>,
}

impl NodeValue<String> {
    /// Parses a value that is JSON text.
    ///
    /// # Errors
    /// The value has another type.
    pub fn parse<T: DeserializeOwned>(&self) -> serde_json::Result<NodeValue<T>> {
        let value = self.value.as_deref().map(serde_json::from_str).transpose()?;
        Ok(NodeValue { node: self.node.clone(), status: self.status, value })
    }
}

/// A part of a job's report. Its texts come from a plugin, and may hold any character.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReportItem {
    /// Lines of text.
    Text(String),
    /// A table.
    Table {
        /// The headings.
        columns: Vec<String>,
        /// The rows, each with one cell for each column.
        rows: Vec<Vec<String>>,
    },
    /// A problem that needs the operator's attention.
    Finding(String),
}

impl ReportItem {
    /// Returns the bytes that count against the limit of a report.
    pub fn size(&self) -> usize {
        let size_of = |text: &String| text.len() + TEXT_OVERHEAD_BYTES;
        match self {
            Self::Text(text) | Self::Finding(text) => size_of(text),
            Self::Table { columns, rows } => {
                columns.iter().chain(rows.iter().flatten()).map(size_of).sum()
            }
        }
    }

    fn check(&self) -> Result<(), ResultError> {
        match self {
            Self::Finding(text) if text.trim().is_empty() => Err(ResultError::EmptyFinding),
            Self::Finding(text) => check_size("a finding", text.len(), MAX_FINDING_BYTES),
            Self::Table { columns, rows }
                if columns.is_empty() || rows.iter().any(|row| row.len() != columns.len()) =>
            {
                Err(ResultError::UnevenTable)
            }
            Self::Text(_) | Self::Table { .. } => Ok(()),
        }
    }
}

/// The value of one run, and its part of the report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunResult {
    /// The value as JSON text, which later stages get byte for byte.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The items, in the order of the calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub report: Vec<ReportItem>,
}

/// The reason why a value or an item is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResultError {
    /// A size limit is exceeded.
    TooLarge {
        /// The thing that is too large.
        subject: &'static str,
        /// Its size.
        bytes: usize,
        /// Its limit.
        max_bytes: usize,
    },
    /// The value is not JSON.
    NotJson,
    /// A table has no column, or a row has another number of cells.
    UnevenTable,
    /// A finding has no text.
    EmptyFinding,
}

impl ResultError {
    /// Returns the contract's error code.
    pub fn code(&self) -> &'static str {
        if matches!(self, Self::TooLarge { .. }) { "too-large" } else { "invalid" }
    }
}

impl fmt::Display for ResultError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLarge { subject, bytes, max_bytes } => {
                write!(f, "{subject} would have {bytes} bytes, but the limit is {max_bytes}")
            }
            Self::NotJson => f.write_str("a run's value must be JSON"),
            Self::UnevenTable => {
                f.write_str("a table needs columns, and each row needs one cell for each column")
            }
            Self::EmptyFinding => f.write_str("a finding needs a text"),
        }
    }
}

impl core::error::Error for ResultError {}

fn check_size(subject: &'static str, bytes: usize, max_bytes: usize) -> Result<(), ResultError> {
    match bytes > max_bytes {
        true => Err(ResultError::TooLarge { subject, bytes, max_bytes }),
        false => Ok(()),
    }
}

/// A [`RunResult`] that is being collected, within the limits. A refused call changes nothing.
#[derive(Clone, Debug)]
pub struct ResultBuffer {
    result: RunResult,
    report_bytes: usize,
    runs_in_stage: usize,
    value_budget: usize,
}

/// The buffer of a run whose targets are unknown. It takes only a value that fits every ring.
impl Default for ResultBuffer {
    fn default() -> Self {
        Self::new(1).with_value_budget(0)
    }
}

impl ResultBuffer {
    /// The bytes that the values of one stage share, unless the operator allows more.
    pub const VALUE_BUDGET: usize = 64 << 20;

    /// Creates the buffer of a run whose stage has this number of targets.
    pub fn new(target_count: u32) -> Self {
        Self {
            result: RunResult::default(),
            report_bytes: 0,
            runs_in_stage: target_count as usize,
            value_budget: Self::VALUE_BUDGET,
        }
    }

    /// Replaces [`Self::VALUE_BUDGET`].
    #[must_use]
    pub fn with_value_budget(self, bytes: usize) -> Self {
        Self { value_budget: bytes, ..self }
    }

    /// Returns the smallest budget within which each run may set a value of this size.
    pub fn budget_for_value(&self, bytes: usize) -> u64 {
        bytes as u64 * self.value_shares() as u64
    }

    fn value_shares(&self) -> usize {
        self.runs_in_stage.max(MIN_VALUE_SHARES)
    }

    /// Sets or replaces the run's value.
    ///
    /// # Errors
    /// The text is too long, or is not JSON.
    pub fn set_value(&mut self, json: String) -> Result<(), ResultError> {
        let share = self.value_budget / self.value_shares();
        check_size("the run's value", json.len(), share.max(MIN_VALUE_LIMIT))?;
        serde_json::from_str::<serde_json::Value>(&json).map_err(|_| ResultError::NotJson)?;
        self.result.value = Some(json);
        Ok(())
    }

    /// Adds an item to the report.
    ///
    /// # Errors
    /// The item is malformed, or does not fit.
    pub fn add(&mut self, item: ReportItem) -> Result<(), ResultError> {
        item.check()?;
        let share = MAX_REPORT_BYTES_OF_STAGE / self.runs_in_stage.max(1);
        let bytes = self.report_bytes + item.size();
        check_size("this run's part of the report", bytes, share.min(MAX_REPORT_BYTES_OF_RUN))?;
        self.report_bytes = bytes;
        self.result.report.push(item);
        Ok(())
    }

    /// Returns all that was accepted.
    pub fn finish(self) -> RunResult {
        self.result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::{format, string::ToString, vec};

    #[test]
    fn report_fills_exactly_the_share_of_its_run() {
        for (targets, limit) in [(1, 4 << 20), (3, 4 << 20), (3_000, 11_184)] {
            let mut buffer = ResultBuffer::new(targets);
            let text = |size: usize| ReportItem::Text("x".repeat(size - TEXT_OVERHEAD_BYTES));
            let error = buffer.add(text(limit + 1)).unwrap_err().to_string();
            assert!(error.ends_with(&format!("but the limit is {limit}")), "{error}");
            buffer.add(text(limit)).unwrap();
            assert_eq!(buffer.add(text(TEXT_OVERHEAD_BYTES)).unwrap_err().code(), "too-large");
            assert_eq!(buffer.finish().report.len(), 1);
        }
    }

    #[test]
    fn targets_share_the_budget_for_values() {
        let usual = ResultBuffer::VALUE_BUDGET;
        for (targets, budget, limit) in [
            (3, usual, 4 << 20),
            (100, usual, 671_088),
            (3_000, usual, 22_369),
            (3_000, 150_000_000, 50_000),
            (3_000, 0, 8_192),
        ] {
            let mut buffer = ResultBuffer::new(targets).with_value_budget(budget);
            let text = |size: usize| format!("\"{}\"", "x".repeat(size - 2));
            assert_eq!(buffer.set_value(text(limit + 1)).unwrap_err().code(), "too-large");
            buffer.set_value(text(limit)).unwrap();
            let needed = buffer.budget_for_value(limit + 1) as usize;
            buffer.with_value_budget(needed).set_value(text(limit + 1)).unwrap();
        }
    }

    #[test]
    fn refused_calls_change_nothing() {
        let mut buffer = ResultBuffer::new(1);
        buffer.set_value("1".into()).unwrap();
        assert_eq!(buffer.set_value("{".into()), Err(ResultError::NotJson));
        let long = format!("{:?}", "x".repeat(4 << 20));
        assert_eq!(buffer.set_value(long).unwrap_err().code(), "too-large");
        for (item, code) in [
            (ReportItem::Table { columns: vec![], rows: vec![vec![]] }, "invalid"),
            (ReportItem::Table { columns: vec!["a".into()], rows: vec![vec![]] }, "invalid"),
            (ReportItem::Finding(" ".into()), "invalid"),
            (ReportItem::Finding("x".repeat(MAX_FINDING_BYTES + 1)), "too-large"),
        ] {
            assert_eq!(buffer.add(item).unwrap_err().code(), code);
        }
        assert_eq!(buffer.finish(), RunResult { value: Some("1".into()), report: vec![] });
    }
}
