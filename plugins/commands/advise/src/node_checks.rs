//! Checks one node, and collects the facts that the rules about the cluster need.
use crate::{
    machine_rules, rule::Rule, schema_rules::Logins, setting_rules, table_rules,
    verdicts::Verdicts, waivers::Waivers,
};
use quorate_drift::Configuration;
use quorate_lifecycle::ScriptReport;
use quorate_sdk::{Args, Cql, Failure, Host, Node, PeerFiles, PeerScript};
use serde::{Deserialize, Serialize};

/// The host's limit for a value, less the room for a note that faults are missing.
const MAX_VALUE_BYTES: usize = (8 << 10) - 600;
const MAX_SEEDS: usize = 30;
/// A reading of the clock with more doubt than this is repeated.
const PRECISE_CLOCK_MS: i64 = 5000;

/// The value of a node's run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodeResult {
    pub(crate) verdicts: Verdicts,
    /// The least and the most milliseconds by which the node's clock is ahead of quorate's.
    pub(crate) clock_ahead_ms: Option<(i64, i64)>,
    /// The seeds in `cassandra.yaml`, or `None` if its seed provider has no such list.
    pub(crate) seeds: Option<Vec<String>>,
    /// How clients log in, or `None` if that is unknown.
    pub(crate) logins: Option<Logins>,
}

pub(crate) fn check<H: Host + PeerScript + PeerFiles + Cql>(
    node: &Node<H>,
    args: &Args,
    waivers: &Waivers,
) -> Result<NodeResult, Failure> {
    let (mut result, names) = (NodeResult::default(), setting_rules::NAMES.map(String::from));
    let verdicts = &mut result.verdicts;
    let found = match Configuration::read(node, args, &names, machine_rules::SCRIPT) {
        Err(failure) if failure.code == "yaml" => {
            let problem = "Cassandra will not start again, because cassandra.yaml is invalid";
            verdicts.fault(Rule::UnknownSetting, "", problem, failure.message, "correct the file");
            let others = Rule::of_nodes().filter(|rule| *rule != Rule::UnknownSetting);
            verdicts.skip(&Vec::from_iter(others), "cassandra.yaml is invalid");
            return Ok(result);
        }
        other => other?,
    };
    setting_rules::check(&found, node.facts(), verdicts);
    machine_rules::check(node, &found, verdicts);
    table_rules::check(node.host(), &found, verdicts);
    result.clock_ahead_ms = read_clock(node, &found);
    if result.clock_ahead_ms.is_none() {
        verdicts.skip(&[Rule::Clock], "date prints no time");
    }
    let seeds = found.yaml.seeds().ok();
    result.seeds = seeds.map(|seeds| seeds.into_iter().take(MAX_SEEDS).map(String::from).collect());
    if result.seeds.is_none() {
        verdicts.skip_always(&[Rule::Seeds], "the seed provider has no list of seeds");
    }
    let authenticator = found.settings.get("authenticator");
    let class = authenticator.and_then(|it| it.running.text().or(it.file.text()));
    result.logins = class.map(Logins::of);
    // Without the node's name, the report can merge the reasons of all nodes.
    for unchecked in &mut result.verdicts.unchecked {
        unchecked.why = unchecked.why.replace(&format!("{}: ", node.facts().key), "");
    }
    result.fit(waivers, &node.facts().key);
    Ok(result)
}

/// Reads the clock a second time if the first script was slow, as when it has waited for its
/// connection. If that fails, the first reading stands.
fn read_clock<H: Host + PeerScript>(node: &Node<H>, found: &Configuration) -> Option<(i64, i64)> {
    let first = clock_ahead_ms(&found.report, found.script_ms)?;
    let doubt_ms = |(least, most): &(i64, i64)| most - least;
    if doubt_ms(&first) <= PRECISE_CLOCK_MS {
        return Some(first);
    }
    let before_ms = node.host().now_ms();
    let call = node.peer_script(&node.facts().key, "date '+clock %s.%N'", [""; 0]);
    let output = call.titled("reading the clock").check().and_then(|it| it.stdout.text()).ok();
    let script_ms = (before_ms, node.host().now_ms());
    let second = output.and_then(|text| clock_ahead_ms(&ScriptReport(text), script_ms));
    second.into_iter().chain([first]).min_by_key(doubt_ms)
}

/// The node has read its clock at some time during the script.
fn clock_ahead_ms(report: &ScriptReport, (before, after): (u64, u64)) -> Option<(i64, i64)> {
    let (seconds, fraction) = report.last_value("clock")?.split_once('.')?;
    let second_ms = seconds.parse::<i64>().ok()?.checked_mul(1000)?;
    // BusyBox may print no nanoseconds.
    let nanoseconds = fraction.parse::<i64>().ok().filter(|_| fraction.len() == 9);
    let (least, most) = nanoseconds.map_or((0, 1000), |it| (it / 1_000_000, it / 1_000_000));
    Some((second_ms + least - after.cast_signed(), second_ms + most - before.cast_signed()))
}

impl NodeResult {
    /// Drops faults until the value fits: first waived ones, then those of the most frequent rule.
    fn fit(&mut self, waivers: &Waivers, node: &str) {
        let size = |value: serde_json::Value| value.to_string().len();
        let mut bytes = size(serde_json::json!(self));
        let (faults, mut cut_rules) = (&mut self.verdicts.faults, Vec::new());
        while bytes > MAX_VALUE_BYTES {
            let count = |rule: &Rule| faults.iter().filter(|fault| fault.rule == *rule).count();
            let frequent = Rule::of_nodes().max_by_key(count);
            let waived = faults.iter().rposition(|fault| waivers.cover(fault, Some(node)));
            let last = || faults.iter().rposition(|fault| Some(fault.rule) == frequent);
            let Some(index) = waived.or_else(last) else { break };
            let fault = faults.remove(index);
            bytes -= size(serde_json::json!(fault));
            if waived.is_none() && !cut_rules.contains(&fault.rule) {
                cut_rules.push(fault.rule);
            }
        }
        if !cut_rules.is_empty() {
            self.verdicts.skip(&cut_rules, "there are more faults than can be listed");
        }
    }
}
