//! Finds how long a table waits between its scheduled repairs.
use crate::{cluster::Cluster, fleet::Fleet, schedule::Schedule};
use quorate_contract::{ArgumentRole, CommandRole};
use quorate_spec::CommandRoles;
use std::collections::BTreeSet;

/// The number of coming slots that are read from each schedule.
const SLOTS: usize = 64;

#[derive(Debug)]
struct RepairSchedule {
    name: String,
    /// The values of each given argument that chooses data. A table must match all arguments.
    choices: Vec<Vec<String>>,
    excluded: Vec<String>,
    slots: Vec<u64>,
}

impl RepairSchedule {
    fn new(schedule: &Schedule, cluster: &Cluster) -> Option<Self> {
        let request = &schedule.spec.request;
        let roles =
            schedule.roles.clone().unwrap_or_else(|| CommandRoles::of_released(&request.command));
        if schedule.spec.paused || !roles.has(CommandRole::Repair) {
            return None;
        }
        let values = |name: &str| match request.arguments.get(name) {
            Some(given) => Some(given.texts().to_vec()),
            None if request.without.iter().any(|key| key == name) => None,
            None => Some(cluster.spec.saved_argument(&request.command, &roles, name)?.texts()),
        };
        let mut choosing = BTreeSet::from_iter(roles.arguments(ArgumentRole::Keyspaces));
        choosing.extend(roles.arguments(ArgumentRole::NarrowsScope));
        let choices = choosing.into_iter().filter_map(values).filter(|names| !names.is_empty());
        let excluded = roles.arguments(ArgumentRole::ExcludedTables).filter_map(values);
        Some(Self {
            name: schedule.name.clone(),
            choices: choices.collect(),
            excluded: excluded.flatten().collect(),
            slots: schedule.slots_from(0).take(SLOTS).collect(),
        })
    }

    fn includes(&self, keyspace: &str, table: &str) -> bool {
        let is_full_name = |name: &str| name.split_once('.') == Some((keyspace, table));
        // A name without a dot is a table only if another argument names the keyspace.
        let chooses = |name: &String| {
            name == keyspace || is_full_name(name) || self.choices.len() > 1 && name == table
        };
        self.choices.iter().all(|names| names.iter().any(chooses))
            && !self.excluded.iter().any(|name| name == table || is_full_name(name))
    }
}

/// The repair schedules of one cluster that are not paused.
#[derive(Debug)]
pub struct RepairSchedules(Vec<RepairSchedule>);

impl RepairSchedules {
    /// Reads the coming slots of the cluster's schedules.
    pub fn new(fleet: &Fleet, cluster: &Cluster) -> Self {
        let own = fleet.schedules.values().filter(|schedule| schedule.spec.cluster == cluster.name);
        Self(own.filter_map(|schedule| RepairSchedule::new(schedule, cluster)).collect())
    }

    /// Returns the most milliseconds between two coming repairs of a table, and the names of its
    /// schedules. Returns `None` if it has no schedule.
    pub fn longest_gap(&self, keyspace: &str, table: &str) -> Option<(u64, Vec<String>)> {
        let own =
            Vec::from_iter(self.0.iter().filter(|schedule| schedule.includes(keyspace, table)));
        // After this time, the slots of some schedule are unknown.
        let end = own.iter().filter_map(|schedule| schedule.slots.last().copied()).min()?;
        let all = own.iter().flat_map(|schedule| schedule.slots.iter().copied());
        let mut slots = Vec::from_iter(all.filter(|slot| *slot <= end));
        slots.sort_unstable();
        let gap = slots.windows(2).map(|pair| pair[1] - pair[0]).max()?;
        Some((gap, own.iter().map(|schedule| schedule.name.clone()).collect()))
    }
}
