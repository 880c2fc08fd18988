//! `nodetool repair`. The repair is the server's own: it goes on when the caller is gone.
use std::collections::BTreeSet;

use super::command_options::CommandOptions;
use super::{sstable_commands, usage_error};
use crate::counters;
use crate::repair_history::{RepairRecord, contains};
use crate::shared_state::World;
use crate::sim_spec::SimRelease;
use crate::stored_rows;
use crate::tool_reply::ToolReply;

const OPTIONS: [&str; 10] = [
    "-full|--full",
    "-pr|--partitioner-range",
    "-st|--start-token=",
    "-et|--end-token=",
    "-j|--job-threads=",
    "-dc|--in-dc=",
    "-local|--in-local-dc",
    "-hosts|--in-hosts=",
    "-seq|--sequential",
    "-dcpar|--dc-parallel",
];

const TIME: &str = "[2026-01-02 03:04:05,678]";

pub(super) async fn run(world: &World, node: usize, rest: &[&str]) -> Result<ToolReply, ToolReply> {
    let mut repair = requested_repair(world, node, &CommandOptions::read(rest, &OPTIONS)?)?;
    let (keyspace, replicas) = (repair.keyspace.clone(), repair.replicas.clone());
    if replicas.len() < 2 {
        return Ok(ToolReply::out(format!(
            "{TIME} Replication factor is 1. No repair is needed for keyspace '{keyspace}'\n"
        )));
    }
    let processes = || {
        world.with_cluster(|cluster, _| {
            let is_unjoined = cluster.node(node).awaits_join && cluster.gossips(node);
            let process = |replica: &usize| {
                let takes_part = cluster.is_live(*replica) || *replica == node && is_unjoined;
                takes_part.then(|| cluster.node(*replica).generation)
            };
            replicas.iter().map(process).collect::<Option<Vec<_>>>()
        })
    };
    let before = processes().ok_or_else(|| failed("Endpoint not alive"))?;
    let number = world.with_cluster(|cluster, now| {
        repair.started = now;
        cluster.repairs.push(repair);
        cluster.repairs.len()
    });
    let work = async {
        world.reach_step(node, "repair").await;
        tokio::time::sleep(world.spec.timings.repair).await;
    };
    tokio::select! {
        biased;
        () = terminated(world, number) => {
            world.holds.change(|held| held.calls.retain(|call| !call.is_closed()));
            return Err(failed(match processes() == Some(before) {
                true => "Terminate session is called",
                false => "Endpoint died",
            }));
        }
        () = work => {}
    }
    let succeeded = processes() == Some(before);
    let repair = world.with_cluster(|cluster, now| {
        let repair = &mut cluster.repairs[number - 1];
        (repair.ended, repair.succeeded) = (Some(now), succeeded);
        if let Some(rows) = cluster.rows.as_mut().filter(|_| succeeded) {
            rows.repair(repair);
        }
        repair.clone()
    });
    world.holds.wake();
    if !succeeded {
        return Err(failed("Endpoint died"));
    }
    counters::repair(world, &repair)
        .and_then(|()| stored_rows::repair(&world.disks, &world.schema(), &repair))
        .map_err(|error| failed(&error.to_string()))?;
    Ok(ToolReply::out(format!(
        "{TIME} Starting repair command #{number}, repairing keyspace {keyspace}\n\
         {TIME} Repair completed successfully\n\
         {TIME} Repair command #{number} finished in 0 seconds\n"
    )))
}

/// Waits until `forceTerminateAllRepairSessions`, or the coordinator's death, has ended a repair.
async fn terminated(world: &World, number: usize) {
    let mut changes = world.holds.changes();
    while world.read_cluster(|cluster, _| cluster.repairs[number - 1].ended.is_none()) {
        // The sender lives as long as the world.
        let _ = changes.changed().await;
    }
}

fn failed(why: &str) -> ToolReply {
    ToolReply::exception(&format!("Repair job has failed with the error message: {why}"))
}

/// The repair that the options ask for, with the replicas that the oracle gives its ranges.
fn requested_repair(
    world: &World,
    node: usize,
    options: &CommandOptions<'_>,
) -> Result<RepairRecord, ToolReply> {
    let keyspace = options.words.first().copied().unwrap_or_default();
    let unknown = || usage_error(&format!("Keyspace [{keyspace}] does not exist."));
    let placed = world.schema().keyspace(keyspace).ok_or_else(unknown)?;
    let all = &placed.1;
    let tables: Vec<_> = options.words.iter().skip(1).map(|name| (*name).to_owned()).collect();
    let is_in_schema =
        |name: &String| world.schema().tables.contains_key(&(keyspace.into(), name.clone()));
    if let Some(disk) = world.disks.get(node).filter(|_| !tables.iter().all(is_in_schema)) {
        sstable_commands::tables(disk, &options.words)?;
    }
    let is_global = !["-dc", "-local", "-hosts"].iter().any(|name| options.has(name));
    let mut own: Vec<_> = all.iter().filter(|range| range.replicas.contains(&node)).collect();
    if options.has("-pr") {
        if options.has("-dc") {
            let why = "Primary range repair should be performed on all nodes in the cluster.";
            return Err(ToolReply::exception(why));
        }
        own.retain(|range| range.replicas[0] == node);
    }
    let ranges = match ["-st", "-et"].map(|name| options.value(name)) {
        [None, None] => own.iter().map(|range| (range.start, range.end)).collect(),
        [start, end] => {
            let requested = subranges(start.unwrap_or_default(), end.unwrap_or_default())
                .ok_or_else(|| usage_error("Start and end tokens must be different."))?;
            if !requested
                .iter()
                .all(|it| own.iter().any(|range| contains((range.start, range.end), *it)))
            {
                return Err(failed("Requested range is not fully contained in a local range"));
            }
            own.retain(|range| requested.iter().any(|it| contains((range.start, range.end), *it)));
            requested
        }
    };
    let marks_repaired = match world.version_of(node) {
        SimRelease::V3_11_17 => is_global && !options.has("-st"),
        SimRelease::V4_0_17 | SimRelease::V4_1_9 | SimRelease::V5_0_4 | SimRelease::V6_0_ALPHA2 => {
            is_global && !options.has("-full")
        }
    };
    let mut replicas: BTreeSet<_> = own.iter().flat_map(|range| range.replicas.clone()).collect();
    if options.has("-dc") {
        let dcs: Vec<_> = options.values("-dc").flat_map(|list| list.split(',')).collect();
        let is_named =
            |node: &usize| world.with_cluster(|it, _| dcs.contains(&&*it.members[*node].dc));
        if !is_named(&node) {
            return Err(usage_error("the local data center must be part of the repair"));
        }
        replicas.retain(is_named);
    }
    if options.has("-local") {
        let center = |node: usize| world.with_cluster(|it, _| it.members[node].dc.clone());
        replicas.retain(|other| center(*other) == center(node));
    }
    if options.has("-hosts") {
        let hosts: Vec<_> = options.values("-hosts").flat_map(|list| list.split(',')).collect();
        let is_named = |node: &usize| hosts.contains(&&*world.machines[*node].address.to_string());
        if !is_named(&node) {
            return Err(failed("The current host must be part of the repair"));
        }
        if own.iter().any(|range| range.replicas.iter().filter(|it| is_named(it)).count() < 2) {
            return Err(failed("Specified hosts do not share a range needed for repair"));
        }
        replicas.retain(is_named);
    }
    let keyspace = keyspace.to_owned();
    Ok(RepairRecord {
        coordinator: node,
        keyspace,
        tables,
        ranges,
        replicas,
        marks_repaired,
        ..RepairRecord::default()
    })
}

/// nodetool joins both values with a colon, and the server reads the result as a list of ranges.
fn subranges(start: &str, end: &str) -> Option<Vec<(i64, i64)>> {
    let range = |text: &str| {
        let (start, end) = text.split_once(':')?;
        Some((start.parse().ok()?, end.parse().ok()?)).filter(|(start, end)| start != end)
    };
    format!("{start}:{end}").split(',').map(range).collect()
}
