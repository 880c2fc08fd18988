//! Checks that the clients have left a data center.
//!
//! By default an idle connection counts too. It is often a driver's control connection, and then
//! that client still has its contact points here and would fail at its next start.
use crate::cluster::{Cluster, DataCenterHost};
use quorate_lifecycle::{Line, Release, ScriptReport};
use quorate_membership::clients;
use quorate_sdk::{Args, Arguments, Failure, NODETOOL_CALL, OnLost, Outcome, Remedy};
use std::time::Duration;

const ACTIVITY: &str = include_str!("activity.sh");
/// Cassandra counts a driver's heartbeats as requests. An idle client may send one this often.
const HEARTBEAT_MS: u64 = 5000;
/// Requests that an idle client may send besides, while nodetool starts.
const EXTRA_REQUESTS: u64 = 3;
const TIMEOUT_MS: u64 = 120_000;

#[derive(Arguments)]
pub(crate) struct ClientOptions {
    /// Time between the two checks for clients.
    #[argument(default = "10m", tunable)]
    quiet_time: Duration,
    /// Clients that may still be connected: none, idle or all.
    #[argument(default = "none", tunable, role = Identifier, needs_approval, value_name = "WHICH")]
    allow_clients: String,
}

impl ClientOptions {
    pub(crate) fn checked(args: &Args) -> Result<Self, Failure> {
        let options = Self::read(args)?;
        match options.allow_clients.as_str() {
            "none" | "idle" | "all" => Ok(options),
            _ => Err(Failure::usage("--allow-clients must be none, idle or all")
                .for_argument("allow-clients")),
        }
    }
}

pub(super) fn check_twice(cluster: &Cluster<impl DataCenterHost>) -> Result<Outcome, Failure> {
    let node = cluster.node;
    let options = ClientOptions::checked(&node.tuned()?)?;
    let quiet_ms = options.quiet_time.as_millis() as u64;
    if options.allow_clients == "all" {
        return Ok(Outcome::done("not checked, because of --allow-clients all"));
    }
    if !cluster.serves(node.facts())? {
        return Ok(Outcome::done("the CQL port is closed already"));
    }
    if options.allow_clients == "idle" {
        require_idle(cluster, quiet_ms)?;
        return Ok(Outcome::done("no client is sending requests"));
    }
    require_none(cluster)?;
    node.progress("waiting for --quiet-time");
    node.sleep_ms(quiet_ms);
    require_none(cluster)?;
    Ok(Outcome::done("no client is connected"))
}

/// Looks once more, since the job may have been stopped after [`check_twice`].
pub(super) fn check_before_close(cluster: &Cluster<impl DataCenterHost>) -> Result<(), Failure> {
    let options = ClientOptions::checked(&cluster.node.tuned()?)?;
    if options.allow_clients == "none" && cluster.serves(cluster.node.facts())? {
        require_none(cluster)?;
    }
    Ok(())
}

fn require_none(cluster: &Cluster<impl DataCenterHost>) -> Result<(), Failure> {
    clients::require_none(cluster.node, cluster.args).map_err(|mut failure| {
        if failure.code == clients::CONNECTED {
            failure.message += &format!(
                ". Change their local data center and contact points. If they only keep idle \
                 connections here, run `quorate set {} allow-clients=idle`",
                cluster.node.context().job
            );
        }
        failure
    })
}

fn require_idle(cluster: &Cluster<impl DataCenterHost>, quiet_ms: u64) -> Result<(), Failure> {
    let (node, job) = (cluster.node, &cluster.node.context().job);
    let hint = format!("To disconnect all clients, run `quorate set {job} allow-clients=all`");
    if Release::of(node.facts())?.line() < Line(4, 0) {
        let message = format!("Cassandra 3 does not show which clients are idle. {hint}");
        return Err(Failure::new("refused", message).with_remedy(Remedy::Retry));
    }
    let run = |words: &[&str]| {
        let call = node.script(ACTIVITY, words.iter().copied()).timeout_ms(Some(TIMEOUT_MS));
        let call = call.titled("counting the clients' requests").on_lost(OnLost::Again);
        call.internal().check()?.stdout.text().map(ScriptReport)
    };
    let name = format!("{job},{}", node.facts().key);
    run(&["sample", &name, NODETOOL_CALL])?;
    node.progress("waiting for --quiet-time");
    node.sleep_ms(quiet_ms);
    let limit = (quiet_ms / HEARTBEAT_MS + EXTRA_REQUESTS).to_string();
    let report = run(&["compare", &name, &limit, NODETOOL_CALL])?;
    let busy = Vec::from_iter(report.values("busy")).join(", ");
    match report.number("count") {
        Some(0) => Ok(()),
        Some(count) => Err(Failure::new(
            clients::CONNECTED,
            format!("clients have sent requests or connected ({count} in all): {busy}. {hint}"),
        )),
        None => Err(Failure::new("exit", "counting the clients' requests gave no answer")),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::process::Command;

    #[test]
    fn heartbeats_are_idle_and_new_connections_are_not() {
        let home = std::env::temp_dir().join(format!("quorate-activity-{}", std::process::id()));
        let run = |words: &[&str], rows: &[(&str, &str, &str)]| {
            let mut table = "Address Keyspace Requests Driver-Name\n".to_owned();
            for (address, requests, driver) in rows {
                table += &format!("{address:17}{requests:9}{driver}\n");
            }
            let nodetool = format!("nodetool() {{ echo '{table}\nTotal connected clients: 9'; }}");
            let mut sh = Command::new("sh");
            sh.args(["-c", &format!("{nodetool}\n{}", super::ACTIVITY), "sh"]).args(words);
            let output = sh.arg("nodetool").env("HOME", &home).output().unwrap();
            output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
        };
        run(&["sample", "j"], &[("/a:1", "900", "Java"), ("/b:1", "9", "Java")]);
        let later = [
            ("/a:1", "905", "Java"),
            ("/b:1", "15", "Java"),
            ("/c:1", "1", "Go"),
            ("/d:1", "1", "quorate"),
        ];
        let answers =
            [&later[..], &[], &[("/a:1", "x", "")]].map(|it| run(&["compare", "j", "5"], it));
        std::fs::remove_dir_all(&home).unwrap();
        assert_eq!(
            answers,
            [Some("busy b\nbusy c\ncount 2\n".into()), Some("count 0\n".into()), None]
        );
    }
}
