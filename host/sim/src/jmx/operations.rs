//! The operations that load SSTables, and those that count and end repairs. Each load shares its
//! effect, hold and refusal with the program that does the same.
use std::path::Path;

use super::bean_server::STORAGE;
use super::java_classes::NO_SUCH_BEAN;
use super::java_value::{Answer, Exception, Java};
use super::metric_beans::TABLE_PREFIX;
use crate::nodetool::{NodetoolFault, sstable_commands};
use crate::shared_state::World;
use crate::sim_spec::SimRelease;
use crate::sstableloader;

const REPAIRS: &str = "org.apache.cassandra.db:type=RepairService";

/// Returns `None` for any other operation, and for one that the node's release lacks.
pub(super) async fn invoke(
    world: &World,
    node: usize,
    bean: &str,
    name: &str,
    arguments: &[String],
) -> Option<Answer> {
    let version = world.version_of(node);
    Some(match (bean, name, arguments) {
        (STORAGE, "forceTerminateAllRepairSessions", []) => terminate_repairs(world, node).await,
        (REPAIRS, "parentRepairSessionsCount", []) if version >= SimRelease::V4_1_9 => {
            Ok(count_repairs(world, node))
        }
        (STORAGE, "bulkLoad", [directory]) => bulk_load(world, node, directory).await,
        (STORAGE, "loadNewSSTables", [keyspace, table]) => {
            load(world, node, "refresh", &[keyspace, table]).await.map(|_| Java::Null)
        }
        (_, "importNewSSTables", [directory, _, _, _, _, _, _])
            if version >= SimRelease::V4_0_17 =>
        {
            let (keyspace, table) = bean.strip_prefix(TABLE_PREFIX)?.split_once(",table=")?;
            if sstable_commands::tables(world.disks.get(node)?, &[keyspace, table]).is_err() {
                return Some(Err(Exception::new(&NO_SUCH_BEAN, bean)));
            }
            load(world, node, "import", &[keyspace, table, directory]).await
        }
        _ => return None,
    })
}

/// Counts a call under this name, and applies its hold and its refusal.
pub(super) async fn begin(world: &World, node: usize, name: &'static str) -> Result<(), Exception> {
    let fault = world.with_access(node, |access| {
        *access.jmx.reads.entry(name).or_default() += 1;
        access.fault.clone()
    });
    if let Some(NodetoolFault::Refuses { command, stderr, .. }) = fault
        && command == name
    {
        return Err(exception(&stderr));
    }
    world.reach_step(node, name).await;
    Ok(())
}

fn exception(printed: &str) -> Exception {
    Exception::in_bean(printed.trim_start_matches("error: ").lines().next().unwrap_or_default())
}

/// Returns the directories that have failed.
async fn load(world: &World, node: usize, command: &'static str, words: &[&str]) -> Answer {
    begin(world, node, command).await?;
    let run = |disk| sstable_commands::run(disk, world.version_of(node), command, words);
    let reply = world.disks.get(node).and_then(run).ok_or_else(|| exception("Unknown table"))?;
    let printed = String::from_utf8_lossy(&[reply.err, reply.out].concat()).into_owned();
    if reply.code != 0 && !printed.starts_with("Some directories failed") {
        return Err(exception(&printed));
    }
    Ok(Java::texts(printed.lines().skip(1)))
}

async fn bulk_load(world: &World, node: usize, directory: &str) -> Answer {
    begin(world, node, "sstableloader").await?;
    let loaded = sstableloader::load(world, None, Path::new(directory));
    loaded.map(|()| Java::Null).map_err(|error| Exception::in_bean(&error.to_string()))
}

/// Only a coordinator has sessions to end.
async fn terminate_repairs(world: &World, node: usize) -> Answer {
    begin(world, node, "terminate-repairs").await?;
    world.with_cluster(|cluster, now| cluster.end_repairs(now, node));
    world.holds.wake();
    Ok(Java::Null)
}

fn count_repairs(world: &World, node: usize) -> Java {
    world.read_cluster(|cluster, _| {
        let running = cluster.repairs.iter().filter(|repair| repair.ended.is_none());
        let count = running.filter(|repair| repair.replicas.contains(&node)).count();
        Java::Int(count as i32 + i32::from(cluster.node(node).background.repairing))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KeyspaceSpec, Sim, SimSpec, nodetool};

    #[tokio::test]
    async fn only_its_coordinator_ends_a_hung_repair() {
        let mut spec = SimSpec::uniform(1, 2, 1);
        spec.keyspaces = KeyspaceSpec::stock();
        spec.keyspaces.push(KeyspaceSpec::network_topology("shop", &[("dc1", 2)]));
        let sim = Sim::start(spec).await.unwrap();
        sim.hold("repair");
        let terminate = async {
            sim.world.holds.changes().wait_for(|held| !held.calls.is_empty()).await.unwrap();
            for (node, left) in [(1, 1), (0, 0)] {
                assert!(terminate_repairs(&sim.world, node).await.is_ok());
                assert!(matches!(count_repairs(&sim.world, 0), Java::Int(count) if count == left));
            }
        };
        let argv = ["repair", "shop"].map(String::from);
        let (reply, ()) = tokio::join!(nodetool::run(&sim.world, 0, &argv), terminate);
        assert!(String::from_utf8_lossy(&reply.err).contains("Terminate session is called"));
        assert_eq!((sim.repairs()[0].succeeded, sim.held_calls()), (false, 0));

        let kill = async {
            sim.world.holds.changes().wait_for(|held| !held.calls.is_empty()).await.unwrap();
            sim.kill(0);
            assert!(matches!(count_repairs(&sim.world, 1), Java::Int(0)));
            sim.world.holds.wake();
        };
        let (reply, ()) = tokio::join!(nodetool::run(&sim.world, 0, &argv), kill);
        assert!(String::from_utf8_lossy(&reply.err).contains("Endpoint died"));
    }
}
