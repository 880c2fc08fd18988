//! One counter in a table, with Cassandra's shards. They are rows of the table's SSTables, so a
//! backup, a restore or a lost file affects them.
//!
//! The leader of a write adds to its own copy of its own shard, and stamps the sum with the time.
//! The newest shard of each leader wins everywhere, even if it was computed from an old copy.
use std::collections::BTreeMap;
use std::io;

use crate::disk::NodeDisk;
use crate::error::SimError;
use crate::repair_history::{RepairRecord, contains};
use crate::ring::row_ledger::range_of;
use crate::shared_state::World;
use crate::sim::Sim;

/// The token of each counter.
const TOKEN: i64 = 0;

/// The clock and the count, by the leader's host id.
type Shards = BTreeMap<String, (u128, i64)>;

fn read<'a>(disks: impl IntoIterator<Item = &'a NodeDisk>, keyspace: &str, table: &str) -> Shards {
    let mut shards = Shards::new();
    for row in disks.into_iter().flat_map(|disk| disk.rows(keyspace, table)) {
        if let ["shard", leader, clock, count] = Vec::from_iter(row.split(' '))[..]
            && let (Ok(clock), Ok(count)) = (clock.parse(), count.parse())
        {
            let newest = shards.entry(leader.into()).or_default();
            *newest = (clock, count).max(*newest);
        }
    }
    shards
}

fn write(disk: &NodeDisk, keyspace: &str, table: &str, shards: &Shards) -> io::Result<()> {
    let rows =
        shards.iter().map(|(leader, (clock, count))| format!("shard {leader} {clock} {count}"));
    let table = disk.table(keyspace, table).ok_or(io::ErrorKind::NotFound)?;
    disk.flush(table, 0, &(Vec::from_iter(rows).join("\n") + "\n"))
}

fn replicas(world: &World, keyspace: &str) -> Vec<usize> {
    let placed = world.schema().keyspace(keyspace);
    placed.and_then(|placed| Some(range_of(&placed.1, TOKEN)?.replicas.clone())).unwrap_or_default()
}

/// Gives each replica of a successful repair the newest shards.
pub(crate) fn repair(world: &World, repair: &RepairRecord) -> io::Result<()> {
    if !repair.ranges.iter().any(|range| contains(*range, (TOKEN - 1, TOKEN))) {
        return Ok(());
    }
    let mut nodes = replicas(world, &repair.keyspace);
    nodes.retain(|node| repair.replicas.contains(node));
    let disks = || nodes.iter().filter_map(|node| world.disks.get(*node));
    for ((keyspace, name), table) in &world.schema().tables {
        let is_named = repair.tables.is_empty() || repair.tables.contains(name);
        if table.has_counters && *keyspace == repair.keyspace && is_named {
            let shards = read(disks(), keyspace, name);
            disks().try_for_each(|disk| write(disk, keyspace, name, &shards))?;
        }
    }
    Ok(())
}

impl Sim {
    /// Adds `amount` to the table's counter once through each replica that Cassandra could choose
    /// as the leader. Returns the sum that was added. The table becomes a counter table.
    ///
    /// # Errors
    /// The nodes have no files of this table, or these cannot be written.
    pub fn add_to_counter(
        &self,
        keyspace: &str,
        table: &str,
        amount: i64,
    ) -> Result<i64, SimError> {
        let name = (keyspace.to_owned(), table.to_owned());
        for disk in &self.world.disks {
            disk.counter_tables().insert(name.clone());
        }
        self.world.schema().tables.entry(name).or_default().has_counters = true;
        let mut live = replicas(&self.world, keyspace);
        let (leaders, clock) = self.world.with_cluster(|cluster, now| {
            live.retain(|node| cluster.is_live(*node));
            let leaders = live.iter().copied().filter(|node| cluster.node(*node).rpc_ready);
            (Vec::from_iter(leaders), now.as_nanos())
        });
        let (mut shards, mut sum) = (Shards::new(), 0);
        for leader in leaders {
            let id = self.host_id(leader);
            let own = read([self.disk(leader)], keyspace, table).remove(&id).unwrap_or_default();
            shards.insert(id, (clock.max(own.0 + 1), own.1 + amount));
            sum += amount;
        }
        let written =
            live.iter().try_for_each(|node| write(self.disk(*node), keyspace, table, &shards));
        written.map(|()| sum).map_err(SimError::io("cannot write the counter"))
    }

    /// Returns the value of the table's counter in one node's own data.
    #[must_use]
    pub fn counter(&self, node: usize, keyspace: &str, table: &str) -> i64 {
        read([self.disk(node)], keyspace, table).values().map(|(_, count)| count).sum()
    }
}
