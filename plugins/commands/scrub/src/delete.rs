//! The mode `delete`: moves SSTables into quarantine, then repairs the table to fetch their data
//! again.
use crate::{
    options::ScrubOptions,
    table::{TableFiles, start, start_after_failure, stop},
};
use quorate_lifecycle::{Release, check_repairable, full_repair_options, repair};
use quorate_sdk::{
    Args, Failure, Files, Host, Node, NodeFactsExt, Nodetool, OnLost, Outcome, Replicas, STAYS_OUT,
    Script, Shell,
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

/// Every failure has the code [`STAYS_OUT`] unless the node is known to have its data.
pub(crate) fn run<H: Host + Nodetool + Shell + Script + Files + Replicas>(
    node: &Node<H>,
    args: &Args,
    options: &ScrubOptions,
) -> Result<Outcome, Failure> {
    let mut may_lack_data = node.context().attempt > 1;
    quarantine_and_repair(node, args, options, &mut may_lack_data).map_err(|failure| {
        if !may_lack_data {
            return failure;
        }
        let what = format!(
            "the node may be missing data of {}, and counts as unavailable until `quorate \
             continue {} --retry-failed` has repaired it",
            options.qualified_table(),
            node.context().job
        );
        Failure { code: STAYS_OUT.into(), ..failure.because(what) }
    })
}

/// A retry restarts the node too, which ends whatever repair an earlier attempt has left running.
fn quarantine_and_repair<H: Host + Nodetool + Shell + Script + Files + Replicas>(
    node: &Node<H>,
    args: &Args,
    options: &ScrubOptions,
    may_lack_data: &mut bool,
) -> Result<Outcome, Failure> {
    let (service, table) = (Service::read(args)?, TableFiles::find(node, args, options)?);
    let state = table.query("state")?;
    *may_lack_data = state == "lacking";
    match state.as_str() {
        "empty" => return Ok(Outcome::skipped("the table has no SSTable on this node")),
        "repaired" => {
            // Only letting clients in has failed; a restart does that from any state.
            stop(node, &service)?;
            start(node, &service, options)?;
            return Ok(repaired_outcome(options, &table.query("repaired")?));
        }
        _ => check_sources(node, options)?,
    }
    if !*may_lack_data && !options.all_sstables {
        // A compaction may have taken the file while the job stood before this stage.
        table.query("names")?;
    }
    stop(node, &service)?;
    node.progress("moving SSTables into quarantine");
    *may_lack_data = true;
    if let Err(failure) = table.call("move").check() {
        if failure.code == "exit" && table.query("state").is_ok_and(|state| state == "whole") {
            *may_lack_data = false;
            return Err(start_after_failure(node, &service, options, failure));
        }
        return Err(failure.because("Cassandra is stopped"));
    }
    // A node that isn't healthy may serve clients all the same.
    let started = start(node, &service, options);
    if let Err(failure) = node.nodetool(["disablebinary"]).on_lost(OnLost::Again).check() {
        node.warn(&format!("cannot disable client connections: {failure}"));
    }
    started?;
    node.progress("repairing");
    let mut words = full_repair_options(node, Release::of(node.facts()).ok().as_ref())?;
    words.extend([options.keyspace_name().to_owned(), options.table().to_owned()]);
    repair(node, &words, None)?;
    let quarantine = table.query("repaired")?;
    *may_lack_data = false;
    node.progress("accepting client connections again");
    let opened = node.nodetool(["enablebinary"]).on_lost(OnLost::Again).check();
    opened.map_err(|failure| {
        failure.because("the table is repaired, but client connections are still disabled")
    })?;
    Ok(repaired_outcome(options, &quarantine))
}

fn repaired_outcome(options: &ScrubOptions, quarantine: &str) -> Outcome {
    let quarantine = quarantine.replace('\n', ", ");
    Outcome::done(format!(
        "repaired {}; the old files are in {quarantine}",
        options.qualified_table()
    ))
}
