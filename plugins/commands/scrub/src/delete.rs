//! The mode `delete`: moves SSTables into quarantine, then repairs the table to fetch their data
//! again.
use crate::{
    options::ScrubOptions,
    table::{NO_START, TableFiles, repair_table, start, start_after_failure, stays_out, stop},
};
use quorate_lifecycle::{StartLimit, check_repairable};
use quorate_sdk::{
    Args, Failure, Files, Host, Node, NodeFactsExt, Nodetool, OnLost, Outcome, Replicas, Script,
    Shell,
};
use quorate_service::Service;

/// Refuses where a repair couldn't bring the data back.
pub(crate) fn check_sources<H: Host + Nodetool + Replicas>(
    node: &Node<H>,
    options: &ScrubOptions,
) -> Result<(), Failure> {
    let name = options.keyspace_name();
    if !node.host().keyspaces()?.iter().any(|it| it.name == *name && it.replicas > 1) {
        let message =
            format!("{name} is not a keyspace with more than one replica: its data would be lost");
        return Err(Failure::new("refused", message));
    }
    let nodes = node.host().topology()?.nodes;
    let out = match nodes.iter().find(|it| it.key != node.facts().key && it.state.0 != "UN") {
        Some(out) => Some(format!("{} is {}", out.key, out.state.0)),
        None if node.facts().is_up() => find_unavailable_node(node)?,
        None => None,
    };
    if let Some(out) = out {
        let message = format!("{out}, but the repair needs every replica");
        return Err(Failure::new("refused", message));
    }
    check_repairable(&nodes)
}

/// Describes a node that has become unavailable since the job's topology was read, which may be
/// hours ago.
fn find_unavailable_node<H: Host + Nodetool>(node: &Node<H>) -> Result<Option<String>, Failure> {
    let status = node.nodetool(["status"]).on_lost(OnLost::Again).internal().check()?.stdout;
    if status.is_truncated() {
        node.warn(
            "nodetool status is too long to read completely: some node states may be outdated",
        );
    }
    Ok(String::from_utf8_lossy(&[status.head, status.tail].concat()).lines().find_map(|row| {
        let mut words = row.split_whitespace();
        let (state, address) = (words.next()?, words.next()?);
        let is_state = matches!(state.as_bytes(), [b'U' | b'D' | b'?', b'N' | b'J' | b'L' | b'M']);
        (is_state && state != "UN").then(|| format!("{address} is {state}"))
    }))
}

/// Every failure keeps the node out unless it is known to have its data.
pub(crate) fn run<H: Host + Nodetool + Shell + Script + Files + Replicas>(
    node: &Node<H>,
    args: &Args,
    options: &ScrubOptions,
) -> Result<Outcome, Failure> {
    let mut may_lack_data = node.context().attempt > 1;
    quarantine_and_repair(node, args, options, &mut may_lack_data)
        .map_err(|failure| if may_lack_data { stays_out(node, options, failure) } else { failure })
}

/// A retry restarts the node too, which ends whatever repair an earlier attempt has left running.
fn quarantine_and_repair<H: Host + Nodetool + Shell + Script + Files + Replicas>(
    node: &Node<H>,
    args: &Args,
    options: &ScrubOptions,
    may_lack_data: &mut bool,
) -> Result<Outcome, Failure> {
    let (service, table) = (Service::read(args)?, TableFiles::find(node, args, options)?);
    let name = options.qualified_table();
    let no_clients = StartLimit::NoClients { table: Some(&name) };
    let state = table.query("state")?;
    *may_lack_data = state == "lacking";
    match state.as_str() {
        "empty" => return Ok(Outcome::skipped("the table has no SSTable on this node")),
        "repaired" => {
            // Only letting clients in has failed; a restart allows that from any state.
            stop(node, &service)?;
            start(node, &service, options)?;
            return open(&table, options, &table.query("repaired")?);
        }
        _ => check_sources(node, options)?,
    }
    if !*may_lack_data && !options.all_sstables {
        // A compaction may have taken the file while the job stood before this stage.
        table.query("names")?;
    }
    // An offline scrub may have closed the node, and then only a repair may open it.
    let was_closed = table.limits.has(no_clients)?;
    stop(node, &service)?;
    let limited = table.limits.add(&[no_clients, NO_START]);
    limited.map_err(|failure| failure.because("Cassandra is stopped"))?;
    node.progress("moving SSTables into quarantine");
    *may_lack_data = true;
    if let Err(failure) = table.call("move").check() {
        if failure.code == "exit" && table.query("state").is_ok_and(|state| state == "whole") {
            let added = if was_closed { vec![NO_START] } else { vec![no_clients, NO_START] };
            table.limits.remove(&added)?;
            *may_lack_data = was_closed;
            return Err(start_after_failure(node, &service, options, failure));
        }
        return Err(failure.because("Cassandra is stopped, and cannot start"));
    }
    table.limits.remove(&[NO_START])?;
    start(node, &service, options)?;
    repair_table(node, options)?;
    let quarantine = table.query("repaired")?;
    *may_lack_data = false;
    open(&table, options, &quarantine)
}

fn open<H: Host + Nodetool + Files>(
    table: &TableFiles<'_, H>,
    options: &ScrubOptions,
    quarantine: &str,
) -> Result<Outcome, Failure> {
    let (name, quarantine) = (options.qualified_table(), quarantine.replace('\n', ", "));
    table.limits.open_to_clients(Some(&name)).map_err(|failure| {
        failure.because("the table is repaired, but client connections are still disabled")
    })?;
    Ok(Outcome::done(format!("repaired {name}; the old files are in {quarantine}")))
}
