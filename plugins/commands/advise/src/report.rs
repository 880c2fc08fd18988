//! Merges the faults of all nodes, and prints them with their evidence and fixes.
use crate::{
    rule::Rule,
    verdicts::{Fault, NODES, Verdicts, shell_word},
    waivers::Waivers,
};
use quorate_sdk::{Failure, Host, Node, ResultNote, Results};
use std::collections::{BTreeMap, BTreeSet};

const MAX_NAMED_NODES: usize = 3;
const MAX_NODES_IN_FIX: usize = 10;
const MAX_FINDINGS_PER_RULE: usize = 20;
const MAX_FINDING_BYTES: usize = 1000;

/// The verdicts of a node with its key, or those of the cluster.
pub(crate) type Source<'a> = (Option<&'a str>, &'a Verdicts);

/// One fault, on all nodes that have it.
#[derive(Default)]
struct MergedFault<'a> {
    nodes: BTreeSet<&'a str>,
    by_evidence: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

fn node_names(nodes: &BTreeSet<&str>) -> String {
    let named = Vec::from_iter(nodes.iter().copied().take(MAX_NAMED_NODES)).join(", ");
    match nodes.len().saturating_sub(MAX_NAMED_NODES) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// Returns ` on NODES`, or nothing for a fault of the cluster.
fn on(nodes: &BTreeSet<&str>) -> String {
    if nodes.is_empty() { String::new() } else { format!(" on {}", node_names(nodes)) }
}

fn finding(rule: Rule, problem: &str, fix: &str, nodes: &BTreeSet<&str>, ring: usize) -> String {
    let selection = match nodes.len() {
        count if count == ring => String::new(),
        ..=MAX_NODES_IN_FIX => {
            format!(" --node {}", shell_word(&Vec::from_iter(nodes.iter().copied()).join(",")))
        }
        _ => " --node NODES".into(),
    };
    let fix = fix.replace(&format!(" {NODES}"), &selection);
    let mut text = format!("{}{}: {problem}. Fix: {fix}", rule.id(), on(nodes));
    text.truncate(text.floor_char_boundary(MAX_FINDING_BYTES));
    text
}

/// Prints the rules that were not checked. Returns `true` if there are any.
fn print_unchecked<H: Host + Results>(
    node: &Node<H>,
    sources: &[Source<'_>],
    waivers: &Waivers,
) -> Result<bool, Failure> {
    let (mut merged, mut is_partial) = (BTreeMap::<_, BTreeSet<&str>>::new(), false);
    for (key, verdicts) in sources {
        for unchecked in &verdicts.unchecked {
            let rules = unchecked.rules.iter().filter(|rule| !waivers.cover_rule(**rule, *key));
            let ids = Vec::from_iter(rules.map(|rule| rule.id()));
            if !ids.is_empty() {
                merged.entry((ids, &unchecked.why)).or_default().extend(key);
                is_partial |= !unchecked.is_permanent;
            }
        }
    }
    for ((ids, why), nodes) in &merged {
        node.print(format!("not checked{}: {}: {why}", on(nodes), ids.join(", ")))?;
    }
    // A partial result ends no alarm, so what no run can check does not make it partial.
    if is_partial {
        node.note(ResultNote::Partial { text: "some rules were not checked".into() });
    }
    Ok(!merged.is_empty())
}

/// Prints the report for a ring of this size, and returns the number of faults.
pub(crate) fn print<H: Host + Results>(
    node: &Node<H>,
    sources: &[Source<'_>],
    waivers: &Waivers,
    ring_size: usize,
) -> Result<usize, Failure> {
    let (mut merged, mut waived) = (BTreeMap::<_, MergedFault<'_>>::new(), BTreeSet::new());
    for (key, verdicts) in sources {
        for fault @ Fault { rule, subject, problem, evidence, fix } in &verdicts.faults {
            if waivers.cover(fault, *key) {
                waived.insert(rule.id());
                continue;
            }
            let entry = merged.entry((*rule, subject, problem, fix)).or_default();
            entry.nodes.extend(key);
            entry.by_evidence.entry(evidence).or_default().extend(key);
        }
    }
    let rows = merged.iter().flat_map(|((rule, subject, ..), fault)| {
        fault.by_evidence.iter().map(move |(evidence, nodes)| {
            [rule.id(), subject, &node_names(nodes), evidence].map(|cell| match cell {
                "" => "-".to_owned(),
                _ => cell.to_owned(),
            })
        })
    });
    if !merged.is_empty() {
        node.print_table(["RULE", "SUBJECT", "NODES", "EVIDENCE"], rows)?;
    }
    let has_unchecked = print_unchecked(node, sources, waivers)?;
    if !waived.is_empty() {
        node.print(format!("waived: {}", Vec::from_iter(waived).join(", ")))?;
    }
    if merged.is_empty() {
        node.print(if has_unchecked { "no advice from the other rules" } else { "no advice" })?;
    }
    let mut counts = BTreeMap::<Rule, usize>::new();
    for ((rule, _, problem, fix), fault) in &merged {
        let count = counts.entry(*rule).or_default();
        *count += 1;
        if *count <= MAX_FINDINGS_PER_RULE {
            node.add_finding(finding(*rule, problem, fix, &fault.nodes, ring_size))?;
        } else if *count == MAX_FINDINGS_PER_RULE + 1 {
            node.add_finding(format!("{}: the job's report lists more faults", rule.id()))?;
        }
    }
    Ok(merged.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        ReportItem,
        testing::{Scripted, args},
    };

    /// Returns the findings and texts for two of three nodes, and whether the result is partial.
    fn report(percent: u32, waived: &[&str]) -> (Vec<String>, bool) {
        let mut verdicts = Verdicts::default();
        verdicts.fault(Rule::DiskSpace, "/", "full", format!("{percent} %"), "`clear {nodes}`");
        verdicts.skip(&[Rule::Swap], "no /proc");
        let waivers = Waivers::parse(&args([("waive", serde_json::json!(waived))])).unwrap();
        let host = Scripted::new([]);
        let node = host.node("UN");
        print(&node, &[(Some("n2"), &verdicts), (Some("n1"), &verdicts)], &waivers, 3).unwrap();
        let texts = host.report().into_iter().filter_map(|item| match item {
            ReportItem::Finding(text) | ReportItem::Text(text) => Some(text),
            _ => None,
        });
        (texts.collect(), !node.notes().is_empty())
    }

    #[test]
    fn finding_merges_nodes_and_has_no_measurement() {
        let expected = [
            "not checked on n1, n2: swap: no /proc",
            "disk-space on n1, n2: full. Fix: `clear --node n1,n2`",
        ];
        assert_eq!(report(85, &[]), (expected.map(String::from).to_vec(), true));
        assert_eq!(report(85, &[]), report(86, &[]));
    }

    #[test]
    fn waived_rule_is_named_and_leaves_the_result_whole() {
        let expected = ["waived: disk-space", "disk-space on n2: full. Fix: `clear --node n2`"];
        let waived = ["swap", "disk-space:n1"];
        assert_eq!(report(85, &waived), (expected.map(String::from).to_vec(), false));
    }
}
