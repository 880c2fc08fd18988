//! The results of rules: faults, and rules that could not be checked.
use crate::rule::Rule;
use serde::{Deserialize, Serialize};

/// A broken rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub(crate) rule: Rule,
    /// The keyspace, table, data center, setting, mount point or snapshot, if there is one.
    pub(crate) subject: String,
    /// The fault and its consequence. It has no measurement, since a new text raises a new alarm.
    pub(crate) problem: String,
    /// The values that were read.
    pub(crate) evidence: String,
    /// The fix. [`NODES`] stands for the flag that selects the nodes with this fault.
    pub(crate) fix: String,
}

pub(crate) const NODES: &str = "{nodes}";

/// Rules that could not be checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unchecked {
    pub(crate) rules: Vec<Rule>,
    pub(crate) why: String,
    /// No later run can check them either.
    pub(crate) is_permanent: bool,
}

/// The results for one node, or for the cluster.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Verdicts {
    pub(crate) faults: Vec<Fault>,
    pub(crate) unchecked: Vec<Unchecked>,
}

impl Verdicts {
    pub(crate) fn fault(
        &mut self,
        rule: Rule,
        subject: &str,
        problem: impl Into<String>,
        evidence: impl Into<String>,
        fix: impl Into<String>,
    ) {
        let (problem, evidence, fix) = (problem.into(), evidence.into(), fix.into());
        self.faults.push(Fault { rule, subject: subject.into(), problem, evidence, fix });
    }

    pub(crate) fn skip(&mut self, rules: &[Rule], why: impl ToString) {
        self.add_unchecked(rules, &why.to_string(), false);
    }

    pub(crate) fn skip_always(&mut self, rules: &[Rule], why: &str) {
        self.add_unchecked(rules, why, true);
    }

    fn add_unchecked(&mut self, rules: &[Rule], why: &str, is_permanent: bool) {
        const MAX_REASON_CHARS: usize = 200;
        let why = why.chars().take(MAX_REASON_CHARS).collect();
        self.unchecked.push(Unchecked { rules: rules.into(), why, is_permanent });
    }
}

/// Quotes a text as one word of a command that the operator may paste into a shell.
pub(crate) fn shell_word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.,:/=".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    if text.contains('\'') && !text.contains(['$', '`', '\\', '!']) {
        return format!("\"{}\"", text.replace('"', "\\\""));
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}
