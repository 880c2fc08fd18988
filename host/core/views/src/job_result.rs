//! Says whether the result of a completed job is partial, and what must follow the job.
use crate::plural::counted;
use quorate_journal::{JobView, ResultNote};
use quorate_schedule::JobEnd;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of texts or nodes that one line lists.
const MAX_LISTED: usize = 5;

/// Returns the state of a job or a task as lists show it. JSON and filters have the plain state.
pub fn listed_state(state: &str, is_partial: bool, has_findings: bool) -> &str {
    match (state, is_partial, has_findings) {
        ("done", true, true) => "done (partial, findings)",
        ("done", false, true) => "done (findings)",
        ("done", true, false) => "done (partial)",
        _ => state,
    }
}

/// Returns `true` if the job has completed with a partial result.
pub fn has_partial_result(view: &JobView) -> bool {
    let mut notes = view.notes.all(&view.job);
    view.job.end() == Some(&JobEnd::Completed)
        && (!view.notes.skipped_nodes().is_empty()
            || notes.any(|(_, note)| matches!(note, ResultNote::Partial { .. }))
            || incomplete_shares(view).next().is_some())
}

/// The notes on a job's result, as text. Both lists are empty unless the job has completed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobResult {
    /// The reasons why the result is partial.
    pub partial: Vec<String>,
    /// The steps that the operator must take next.
    pub next_steps: Vec<String>,
    /// The number of findings, however the job has ended.
    pub findings: usize,
}

impl JobResult {
    /// Sums up the notes of a job that has ended with `end`.
    pub fn new(view: &JobView, end: Option<&JobEnd>) -> Self {
        let findings = view.results.findings().count();
        if end != Some(&JobEnd::Completed) {
            return Self { findings, ..Self::default() };
        }
        let (mut partial, mut next_steps) = (Vec::new(), Vec::new());
        for (_, note) in view.notes.all(&view.job) {
            match note {
                ResultNote::Partial { text } => partial.push(text.clone()),
                ResultNote::NextStep { text } => next_steps.push(text.clone()),
                ResultNote::Share { .. } | ResultNote::Product { .. } | ResultNote::Undo { .. } => {
                }
            }
        }
        let shares = incomplete_shares(view).map(|(subject, sum)| share_text(subject, sum));
        Self {
            partial: distinct(shares.chain(skipped_text(view)).chain(partial)),
            next_steps: distinct(next_steps),
            findings,
        }
    }

    /// Returns the clause of the last line that calls the result partial; empty if it is complete.
    pub(crate) fn partial_clause(&self) -> String {
        clause("partial result", &self.partial)
    }

    /// Returns the clause of the last line that counts the findings; empty if there are none.
    pub(crate) fn findings_clause(&self) -> String {
        match self.findings {
            0 => String::new(),
            count => format!("; {}", counted(count, "finding")),
        }
    }

    /// Returns the clause of the last line with the next steps; empty if there are none.
    pub(crate) fn next_clause(&self) -> String {
        clause("next", &self.next_steps)
    }

    /// Adds the members that are not empty to a JSON object.
    pub(crate) fn add_to(&self, object: &mut Value) {
        if self.findings > 0 {
            object["findings"] = json!(self.findings);
        }
        for (key, texts) in [("partial", &self.partial), ("next_steps", &self.next_steps)] {
            if !texts.is_empty() {
                object[key] = json!(texts);
            }
        }
    }
}

/// Returns each subject of which a stage covers less than the whole, with the covered billionths.
fn incomplete_shares(view: &JobView) -> impl Iterator<Item = (&str, u64)> {
    let mut sums = BTreeMap::<_, u64>::new();
    for (stage, note) in view.notes.all(&view.job) {
        if let ResultNote::Share { of, billionths } = note {
            *sums.entry((stage, of.as_str())).or_default() += u64::from(*billionths);
        }
    }
    let shares = sums.into_iter().map(|((_, subject), sum)| (subject, sum));
    shares.filter(|(_, sum)| *sum < u64::from(ResultNote::WHOLE))
}

/// Rounds down, so that a part never reads as 100 %.
fn share_text(subject: &str, billionths: u64) -> String {
    match billionths * 100 / u64::from(ResultNote::WHOLE) {
        0 if billionths > 0 => format!("covers less than 1 % of {subject}"),
        percent => format!("covers {percent} % of {subject}"),
    }
}

fn skipped_text(view: &JobView) -> Option<String> {
    let nodes = view.notes.skipped_nodes();
    let names = Vec::from_iter(nodes.iter().map(|node| view.key(*node).0.clone()));
    let verb = if names.len() == 1 { "was" } else { "were" };
    (!names.is_empty()).then(|| format!("{} {verb} left out", list(&names)))
}

fn distinct(texts: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    texts.into_iter().filter(|text| seen.insert(text.clone())).collect()
}

fn clause(label: &str, texts: &[String]) -> String {
    if texts.is_empty() { String::new() } else { format!("; {label}: {}", list(texts)) }
}

fn list(texts: &[String]) -> String {
    match texts.len().saturating_sub(MAX_LISTED) {
        0 => texts.join(", "),
        more => format!("{} and {more} more", texts[..MAX_LISTED].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_mark_a_completed_job_with_findings() {
        assert_eq!(listed_state("done", false, true), "done (findings)");
        assert_eq!(listed_state("done", true, true), "done (partial, findings)");
        assert_eq!(listed_state("done", true, false), "done (partial)");
        assert_eq!(listed_state("failed", false, true), "failed");
    }
}
