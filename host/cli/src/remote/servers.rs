//! `server list` and `server drain`.
use super::{
    api_client::{ApiClient, encoded},
    listing::{cell, joined, print_as, print_text, time_cell, titled_table},
};
use crate::args::ServersVerb;
use quorate_engine::EngineError;
use quorate_rest::{Pool, Server, Servers};
use std::{
    thread,
    time::{Duration, Instant},
};

/// The time that a drain waits for the standbys. A server that is down counts as lost before that.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn run(verb: ServersVerb, client: &ApiClient) -> Result<(), EngineError> {
    match verb {
        ServersVerb::List(format) => {
            let all = client.get::<Servers>("/servers")?;
            print_as(format, &list_text(&all), all.json);
        }
        ServersVerb::Alarms(format) => super::server_alarms::run(format, client)?,
        ServersVerb::Drain { server, end: false } => drain(&server, client)?,
        ServersVerb::Drain { server, end: true } => {
            client.call("DELETE", &drain_path(&server), &[], None)?;
            print_text(&format!("{server} may lead again; see `quorate server list`"));
        }
        ServersVerb::Review { accept, format } => {
            super::restore_review::run(accept, format, client)?;
        }
        ServersVerb::Migrate { .. } | ServersVerb::Backup { .. } | ServersVerb::Restore { .. } => {
            return Err(EngineError::usage("this runs only on the server's machine"));
        }
    }
    Ok(())
}

fn drain_path(server: &str) -> String {
    format!("/servers/{}/drain", encoded(server))
}

/// Drains a server, and waits until each of its pools has another leader.
fn drain(server: &str, client: &ApiClient) -> Result<(), EngineError> {
    let is_led = |pool: &Pool| pool.leader.as_deref() == Some(server);
    let before = client.get::<Servers>("/servers")?;
    let led = before.pools.iter().filter(|pool| is_led(pool));
    let led = Vec::from_iter(led.map(|pool| &pool.name));
    client.call("PUT", &drain_path(server), &[], None)?;
    let began = Instant::now();
    loop {
        let now = client.get::<Servers>("/servers")?;
        let pools = now.pools.iter();
        let pools = pools.filter(|pool| led.contains(&&pool.name) || is_led(pool));
        let (waiting, moved): (Vec<&Pool>, Vec<&Pool>) =
            pools.partition(|pool| pool.leader.is_none() || is_led(pool));
        let Some(pool) = waiting.first() else {
            for pool in moved {
                print_text(&format!("{} leads pool {}", cell(&pool.leader), cell(&pool.name)));
            }
            print_text(&format!(
                "{server} leads no pool, and can be stopped; it may lead again after its next start, or \
                 after `quorate server drain {server} --end`"
            ));
            return Ok(());
        };
        if began.elapsed() > HANDOVER_TIMEOUT {
            let text = format!("no other server has taken pool {}", cell(&pool.name));
            return Err(EngineError::unreadable(text)
                .hint("see `quorate server list`, and the logs of the servers")
                .hint(format!("to end the drain, run `quorate server drain {server} --end`")));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn list_text(all: &Servers) -> String {
    let (servers, pools) = (&all.servers, &all.pools);
    let server_row = |server: &Server| {
        let [name, state, version, url] =
            [cell(&server.name), cell(&server.state), cell(&server.version), cell(&server.url)];
        [
            name,
            state,
            joined(&server.pools).unwrap_or_default(),
            version,
            time_cell(&server.seen),
            url,
        ]
    };
    let mut parts = vec![titled_table(
        ["SERVER", "STATE", "POOLS", "VERSION", "SEEN (UTC)", "URL"],
        servers.iter().map(server_row),
    )];
    let pool_rows = pools.iter().map(|pool| {
        let (name, leader, clusters) =
            (cell(&pool.name), cell(&pool.leader), pool.clusters.to_string());
        let since = if pool.leader.is_none() { "-".into() } else { time_cell(&pool.since) };
        [name, leader, since, joined(&pool.standbys).unwrap_or_else(|| "-".into()), clusters]
    });
    if all.database == "postgresql" {
        parts.push(titled_table(
            ["POOL", "LEADER", "SINCE (UTC)", "STANDBYS", "CLUSTERS"],
            pool_rows,
        ));
    }
    let leaderless = pools.iter().filter(|pool| pool.leader.is_none() && pool.clusters != 0);
    let leaderless = leaderless.map(|pool| cell(&pool.name)).map(|pool| {
        format!("warning: pool {pool} has no leader, so its tasks wait; start a server with --pool {pool}")
    });
    let problems = servers.iter().filter(|server| server.state != "down").flat_map(|server| {
        let line = |problem: &String| format!("warning: {}: {}", cell(&server.name), cell(problem));
        server.problems.iter().map(line)
    });
    let warnings = Vec::from_iter(leaderless.chain(problems));
    parts.extend((!warnings.is_empty()).then(|| warnings.join("\n")));
    parts.join("\n\n")
}
