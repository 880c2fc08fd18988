//! Derives a node's hint and repair activity from its thread pools.
use alloc::{collections::BTreeMap, string::String};

/// The active and pending tasks of each pool, from `nodetool tpstats` or
/// `system_views.thread_pools`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ThreadPools(pub BTreeMap<String, u64>);

const HINT_POOL: &str = "HintsDispatcher";
const REPAIR_POOLS: [&str; 3] = ["Repair-Task", "ValidationExecutor", "AntiEntropyStage"];

impl ThreadPools {
    /// Returns `true` if the tasks of this pool are counted. Of other pools only the name is used.
    pub fn counts_tasks_of(pool: &str) -> bool {
        pool == HINT_POOL || REPAIR_POOLS.contains(&pool)
    }

    fn tasks(&self, pool: &str) -> u64 {
        self.0.get(pool).copied().unwrap_or(0)
    }

    /// Deliveries of hints. Cassandra's lists of pending hints leave out a file that is being
    /// delivered (seen on 5.0.4).
    pub fn hint_deliveries(&self) -> u64 {
        self.tasks(HINT_POOL)
    }

    /// Repairs that the node coordinates, and its validations. A coordinator has a pool `Repair#N`
    /// for as long as the repair lasts, mostly without a task (seen on 4.0 to 5.0).
    pub fn repairs(&self) -> u64 {
        let coordinated = self.0.keys().filter(|name| name.starts_with("Repair#")).count() as u64;
        REPAIR_POOLS.iter().map(|pool| self.tasks(pool)).fold(coordinated, u64::saturating_add)
    }
}
