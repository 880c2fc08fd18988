//! Decides whether a replacement needs a repair.
use quorate_bootstrap::{BootstrapHost, choose_donor};
use quorate_confedit::Yaml;
use quorate_lifecycle::Paths;
use quorate_membership::endpoint::Endpoint;
use quorate_sdk::{Args, Failure, Node, NodeFacts};

const DOWNTIME: &str = include_str!("downtime.sh");
const HOUR_MS: u64 = 3_600_000;

/// Returns why the node needs a repair, or `None` if the time from the old node's death until now
/// is known to be within the hint window.
pub(crate) fn repair_reason(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    nodes: &[NodeFacts],
    dead: &NodeFacts,
    yaml: &Yaml,
) -> Result<Option<&'static str>, Failure> {
    if dead.key == node.facts().key {
        return Ok(Some("a node gets no writes while it replaces its own address"));
    }
    if args.flag("repair")? {
        return Ok(Some("--repair was given"));
    }
    let peer = &choose_donor(nodes, node.facts())?.key;
    let log = Paths::find_on_peer(node, peer, args)?.log.unwrap_or("/dev/null".into());
    let call = node.peer_script(peer, DOWNTIME, [log, Endpoint::parse(&dead.address).host]);
    let seconds = call.titled("reading the downtime").check()?.stdout.last_line();
    Ok(match seconds.and_then(|line| line.parse::<u64>().ok()) {
        None => Some("the downtime is unknown"),
        Some(seconds) if window_ms(yaml).is_some_and(|window| seconds < window / 1000) => None,
        Some(_) => Some("hints do not cover the downtime"),
    })
}

/// Returns the hint window, or `None` if hints are off anywhere or the setting cannot be read.
fn window_ms(yaml: &Yaml) -> Option<u64> {
    let excluded = yaml.list("hinted_handoff_disabled_datacenters").ok()?.unwrap_or_default();
    if yaml.scalar("hinted_handoff_enabled").ok()?.unwrap_or("true") != "true"
        || !excluded.is_empty()
    {
        return None;
    }
    let window =
        yaml.scalar("max_hint_window").ok()?.or(yaml.scalar("max_hint_window_in_ms").ok()?);
    let window = window.unwrap_or("3h");
    let digits = window.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit_ms = match &window[digits.len()..] {
        "" | "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        "h" => HOUR_MS,
        "d" => 24 * HOUR_MS,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(unit_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_both_spellings_of_the_window() {
        for (text, expected) in [
            ("a: 1", Some(3 * HOUR_MS)),
            ("max_hint_window: 30m", Some(HOUR_MS / 2)),
            ("max_hint_window_in_ms: 500", Some(500)),
            ("max_hint_window: soon", None),
            ("hinted_handoff_enabled: false", None),
            ("hinted_handoff_disabled_datacenters: [dc1]", None),
        ] {
            assert_eq!(window_ms(&Yaml::parse(text).unwrap()), expected, "{text}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn downtime_needs_an_observed_death() {
        let (up, down) = ("/192.0.2.3:7000 is now UP", "/192.0.2.3:7000 is now DOWN");
        let restart = "Cassandra version: 4.1.9";
        for (events, hours) in [
            ([up, down, down], Some(2)),
            ([up, down, "/192.0.2.30:7000 is now UP"], Some(2)),
            ([up, restart, down], None),
            ([up, down, up], None),
        ] {
            let machine = quorate_node_data::testing::Machine::default();
            for (event, age) in events.into_iter().zip([3, 2, 1]) {
                machine.sh(&format!("date -d '{age} hours ago' '+INFO %F %T,000 - {event}' >>log"));
            }
            let output = machine.node("join").script(DOWNTIME, ["log", "192.0.2.3"]).check();
            let seconds = output.unwrap().stdout.last_line();
            assert_eq!(seconds.map(|it| it.parse::<u64>().unwrap() / 3600), hours, "{events:?}");
        }
    }
}
