//! The servers of a database, and their pools, as JSON.
use crate::{
    peers::membership::{Peer, ServerReport},
    state::State,
};
use quorate_fleet::{Fleet, Instance, Token};
use quorate_rest as rest;
use quorate_views::Timestamp;
use std::collections::BTreeMap;

/// Returns the number of the caller's clusters in each pool.
fn cluster_counts(fleet: &Fleet, caller: &Token) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for cluster in fleet.clusters.values().filter(|cluster| caller.may_see(cluster)) {
        *counts.entry(cluster.pool()).or_default() += 1;
    }
    counts
}

pub(crate) fn servers_json(state: &State, caller: &Token) -> rest::Servers {
    let (fleet, own) = (state.fleet(), state.membership.as_ref());
    let mut counts = cluster_counts(&fleet, caller);
    let name = own.map_or(&state.host, |own| &own.name);
    let peers = own.map(|own| own.peers()).unwrap_or_else(|| {
        let (url, version) = (state.url.clone(), state.options.version.clone());
        let pools = counts.keys().cloned().collect();
        let report = ServerReport { url, version, pools, ..ServerReport::default() };
        let (name, instance) = (name.clone(), Instance(0));
        vec![Peer { name, instance, is_alive: true, seen_at: state.now(), report }]
    });
    let leads = |peer: &Peer, pool: &str| fleet.leads(own.map(|_| peer.instance), pool);
    for pool in peers.iter().flat_map(|peer| &peer.report.pools) {
        counts.entry(pool.clone()).or_default();
    }
    let own_stall = state.stall().map(|it| format!("this list may be old: {}", it.error.text));
    let server = |peer: &Peer| {
        let led = Vec::from_iter(counts.keys().filter(|pool| leads(peer, pool)).cloned());
        let state = match () {
            () if !peer.is_alive => "down",
            () if !led.is_empty() || own.is_none() => "leader",
            () if fleet.drained.contains(&peer.name) || peer.report.is_leaving => "drained",
            () => "standby",
        };
        let ServerReport { url, version, pools, problems, .. } = &peer.report;
        let stall = own_stall.as_ref().filter(|_| peer.name == *name);
        let problems = Vec::from_iter(stall.into_iter().chain(problems).cloned());
        rest::Server {
            name: peer.name.clone(),
            url: url.clone(),
            version: version.clone(),
            state: state.into(),
            pools: pools.iter().cloned().collect(),
            leads: led,
            seen: Timestamp::new(peer.seen_at),
            // They name clusters.
            problems: if caller.labels.is_empty() { problems } else { Vec::new() },
        }
    };
    let pool = |(pool, clusters): (&String, &usize)| {
        let leader = own.map_or(Some(name), |_| fleet.leader(pool).map(|it| &it.server));
        let standbys = peers.iter().filter(|it| it.may_lead(&fleet, pool) && !leads(it, pool));
        rest::Pool {
            name: pool.clone(),
            leader: leader.cloned(),
            standbys: standbys.map(|peer| peer.name.clone()).collect(),
            term: fleet.pools.get(pool).map_or(0, |it| it.term),
            since: Timestamp::new(fleet.leader_since(pool)),
            blind: fleet.is_blind(pool),
            clusters: *clusters,
        }
    };
    rest::Servers {
        answered_by: name.clone(),
        database: if own.is_some() { "postgresql" } else { "sqlite" }.into(),
        servers: Vec::from_iter(peers.iter().map(server)),
        pools: Vec::from_iter(counts.iter().map(pool)),
    }
}
