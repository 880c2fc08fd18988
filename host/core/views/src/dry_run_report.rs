//! Renders what the checks of a dry run have found, and what they have left out.
use crate::{PlanView, counted, plugin_report::escape, stream_progress::bytes_text};
use quorate_journal::coverage::ListedBackup;
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The number of different results of a stage, and of nodes with one result, that the text names.
const MAX_NAMED: usize = 5;

/// A text, with the nodes that gave it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CheckRemark {
    /// The whole text, which may have several lines.
    pub text: String,
    /// The keys of the nodes; empty for a remark about the whole job.
    pub nodes: Vec<String>,
}

impl CheckRemark {
    /// Creates a remark about the whole job.
    pub fn of_job(text: impl ToString) -> Self {
        Self { text: text.to_string(), nodes: Vec::new() }
    }

    /// Adds a text to a list, or only its node if the list has that text.
    pub fn merge(list: &mut Vec<Self>, text: &str, node: Option<&str>) {
        let index = list.iter().position(|known| known.text == text).unwrap_or_else(|| {
            list.push(Self::of_job(text));
            list.len() - 1
        });
        let nodes = &mut list[index].nodes;
        let new = node.filter(|key| nodes.iter().all(|known| known != key));
        nodes.extend(new.map(str::to_owned));
    }

    fn line(&self, limit: usize) -> String {
        let named = self.nodes[..self.nodes.len().min(limit)].join(", ");
        match self.nodes.len().saturating_sub(limit) {
            0 if named.is_empty() => self.text.clone(),
            0 => format!("{named}: {}", self.text),
            more => format!("{named} and {more} more: {}", self.text),
        }
    }
}

/// The refusal of a job because of the outage that it would cause. No consent lifts it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutageRefusal {
    /// The error's message.
    pub text: String,
    /// The ways to avoid or accept the outage.
    pub hints: Vec<String>,
}

/// A stage that a dry run has run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CheckedStage {
    /// The stage's name.
    pub name: String,
    /// Its description.
    pub summary: String,
    /// The results of the nodes that passed.
    pub results: Vec<CheckRemark>,
}

/// The result of a dry run's checks on one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct DryRunReport {
    /// The command's stages that ran.
    pub stages: Vec<CheckedStage>,
    /// The size of all keyspaces on the targets, for a command that works on keyspaces.
    pub load_bytes: Option<u64>,
    /// The load of each target, or why it is unknown; `None` if the checks did not ask.
    #[serde(skip)]
    pub loads: Option<Result<BTreeMap<NodeId, u64>, String>>,
    /// The last total that each node's checks gave as progress. The plan shows them as bytes.
    #[serde(skip)]
    pub totals: BTreeMap<NodeId, u64>,
    /// The backups in the job's store; `None` if the checks have not listed them.
    #[serde(skip)]
    pub backups: Option<Vec<ListedBackup>>,
    /// The findings of the checks. They are among the warnings too.
    #[serde(skip)]
    pub findings: Vec<String>,
    /// The command's further information.
    pub notes: Vec<CheckRemark>,
    /// The warnings of the checks.
    pub warnings: Vec<CheckRemark>,
    /// The reasons why the job would fail or be refused.
    pub problems: Vec<CheckRemark>,
    /// The one of the problems that refuses an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage_refusal: Option<OutageRefusal>,
    /// The limits of this dry run.
    pub not_checked: Vec<String>,
}

impl DryRunReport {
    /// Returns `true` if no check has failed.
    pub fn is_fine(&self) -> bool {
        self.problems.is_empty()
    }

    /// Renders the report as text. Problems come last, and are never cut.
    pub fn text(&self, verbose: bool) -> String {
        let limit = if verbose { usize::MAX } else { MAX_NAMED };
        let some = |label: &str, remarks: &[CheckRemark]| {
            let rows = remarks.iter().take(limit).map(|remark| row(label, &remark.line(limit)));
            let more = remarks.len().saturating_sub(limit);
            let rest = (more > 0).then(|| row(label, &format!("and {more} more; -v shows all")));
            String::from_iter(rows.chain(rest))
        };
        let mut text = row("checked", "The ring, the arguments and the preflight checks");
        for CheckedStage { name, summary, results } in &self.stages {
            text += &row("checked", if summary.is_empty() { name } else { summary });
            text += &some("", results);
        }
        if let Some(size) = self.load_bytes.map(bytes_text) {
            text += &row("size", &format!("the targets now hold {size} in all keyspaces"));
        }
        text += &some("note", &self.notes);
        text += &some("warning", &self.warnings);
        text.extend(self.not_checked.iter().map(|gap| row("not checked", gap)));
        text.extend(self.problems.iter().map(|problem| row("problem", &problem.line(limit))));
        match self.problems.len() {
            0 if self.warnings.is_empty() => text + "\nThe checks found no problem.",
            0 => format!("{text}\nThe checks gave {}.", counted(self.warnings.len(), "warning")),
            count => format!("{text}\nThe checks found {}.", counted(count, "problem")),
        }
    }

    fn json(&self) -> Value {
        let mut object = json!(self);
        object["fine"] = self.is_fine().into();
        object["text"] = self.text(false).into();
        object
    }
}

impl PlanView<'_> {
    /// Renders the plan as text, followed by the checks of a dry run.
    pub fn text_with(&self, checks: Option<&DryRunReport>) -> String {
        let checks = checks.map(|report| format!("\n{}", report.text(self.verbose)));
        self.text() + &checks.unwrap_or_default()
    }

    /// Renders the plan as JSON, with the key `checks` in a dry run.
    pub fn json_with(&self, checks: Option<&DryRunReport>) -> Value {
        let mut plan = self.json();
        if let Some(report) = checks {
            plan["checks"] = report.json();
        }
        plan
    }
}

fn row(label: &str, text: &str) -> String {
    let text = escape(text.trim_end(), &['\n']).replace('\n', &format!("\n{:13}", ""));
    format!("{label:13}{text}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_problems_merge_and_stay_whole() {
        let mut report = DryRunReport::default();
        for node in ["a", "b", "c", "d", "e", "f", "a"] {
            CheckRemark::merge(&mut report.problems, "no store\nis it \x1bmounted?", Some(node));
        }
        let (object, text) = (report.json(), report.text(false));
        let end = "problem      a, b, c, d, e and 1 more: no store\n             is it \
                   \\u001bmounted?\n\nThe checks found 1 problem.";
        assert!(text.ends_with(end), "{text}");
        assert_eq!(object["fine"], false);
        assert_eq!(object["problems"][0]["nodes"][5], "f");
    }

    #[test]
    fn results_are_shortened_but_problems_are_not() {
        let many = |word| Vec::from_iter((0..7).map(|n| CheckRemark::of_job(format!("{word}{n}"))));
        let stages = vec![CheckedStage { results: many("size"), ..CheckedStage::default() }];
        let report = DryRunReport { stages, problems: many("fault"), ..DryRunReport::default() };
        let text = report.text(false);
        assert!(text.contains("and 2 more") && !text.contains("size6") && text.contains("fault6"));
        assert!(report.text(true).contains("size6"));
    }
}
