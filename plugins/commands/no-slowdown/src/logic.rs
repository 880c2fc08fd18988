//! The manifest and the run of `no-slowdown`.
use crate::{
    comparison::Tolerance,
    traffic::{BEANS, Traffic, client_requests, measure},
};
use quorate_sdk::{
    Args, Argument, ArgumentKind, CommandHelp, CommandRole, Failure, HelpGroup, Host, Impact, Jmx,
    Manifest, Node, Outcome, PlanContext, PlanDocument, Results, Stage, argument,
};
use serde::Deserialize;
use serde_json::Value;

/// A health check gets five minutes on each node.
const MAX_WINDOW_MS: u64 = 240_000;

/// Returns the manifest of `no-slowdown`.
pub fn manifest() -> Manifest {
    let with_default = |name, kind, default: &str, help| Argument {
        default: Some(default.into()),
        ..argument(name, kind, help)
    };
    let summary = "Measure clients' latency and errors; also a check for --gate";
    Manifest {
        arguments: vec![
            with_default("window", ArgumentKind::Duration, "30s", "Length of a measurement"),
            with_default(
                "factor",
                ArgumentKind::Text,
                "2",
                "Tolerate latency and errors of up to this multiple",
            ),
            with_default(
                "min-rise",
                ArgumentKind::Duration,
                "2ms",
                "Tolerate a mean latency that rises by up to this",
            ),
            with_default(
                "min-requests",
                ArgumentKind::Integer,
                "100",
                "Compare only if a measurement had this many requests",
            ),
        ],
        beans: BEANS.map(String::from).into(),
        dc_parallel: true,
        report: true,
        help: CommandHelp::new(HelpGroup::Measure, 85, &["-c prod --window 10s"]),
        no_canary: Some("it changes nothing".into()),
        roles: Some(vec![CommandRole::OnlyReads, CommandRole::HealthCheck]),
        ..quorate_sdk::manifest("no-slowdown", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

/// Returns the length of a measurement, and the tolerance.
fn parse(args: &Args) -> Result<(u64, Tolerance), Failure> {
    let invalid = |name: &str, expected: &str| {
        Failure::usage(format!("--{name}: expected {expected}")).for_argument(name)
    };
    let window_ms = args.duration_ms("window")?.filter(|ms| (1..=MAX_WINDOW_MS).contains(ms));
    let factor = args.text("factor")?.and_then(|text| text.parse::<f64>().ok());
    let factor = factor.filter(|factor| factor.is_finite() && *factor >= 1.0);
    let count = args.integer("min-requests")?.and_then(|count| u64::try_from(count).ok());
    let tolerance = Tolerance {
        factor: factor.ok_or_else(|| invalid("factor", "a number of at least 1, such as 1.5"))?,
        min_rise_ms: args.duration_ms("min-rise")?.unwrap_or(0),
        min_requests: count
            .filter(|count| *count > 0)
            .ok_or_else(|| invalid("min-requests", "1 or more"))?,
    };
    Ok((window_ms.ok_or_else(|| invalid("window", "a time of up to 4m"))?, tolerance))
}

/// Plans one stage on all nodes at once.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    parse(&Args::new(context.arguments.clone()))?;
    Ok(PlanDocument { stages: vec![Stage::at_once("measure", "Measure the requests")] })
}

/// Measures one node. As a health check, reports how it has got worse.
///
/// # Errors
/// JMX does not answer, or Cassandra restarts meanwhile.
pub fn run<H: Host + Jmx + Results>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let ((window_ms, tolerance), key) = (parse(args)?, &node.facts().key);
    let traffic = measure(node, window_ms)?;
    node.set_value(&traffic)?;
    let rows = traffic.iter().map(|(kind, requests)| {
        let mean = format!("{:.2}", requests.mean_ms());
        [key.clone(), kind.clone(), requests.count.to_string(), mean, requests.errors.to_string()]
    });
    node.print_table(["NODE", "REQUESTS", "COUNT", "MEAN MS", "ERRORS"], rows)?;
    let count = client_requests(&traffic);
    if let Some(check) = &node.context().health_check {
        let read = |value: &Value| {
            Traffic::deserialize(value).map_err(|error| {
                Failure::new("baseline", format!("cannot read the baseline: {error}"))
            })
        };
        let mut found = Vec::new();
        if let Some(before) = check.baseline.as_ref().or(check.peer_baseline.as_ref()) {
            let before = read(before)?;
            found = tolerance.regressions(&before, &traffic);
            // Clients may not know a new node yet.
            found.extend(check.baseline.as_ref().and(tolerance.lost_clients(&before, &traffic)));
        } else if count < tolerance.min_requests {
            node.warn("some nodes have too few client requests, so their latency is not compared");
        }
        found.iter().try_for_each(|text| node.add_finding(format!("{key}: {text}")))?;
    }
    Ok(Outcome::done(format!("client requests: {count}")))
}
