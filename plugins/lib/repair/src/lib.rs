//! The command `repair`: each node repairs its primary ranges in segments, and no two segments
//! share a replica at one time. `docs/how-to/repair.md` has the reasons.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod coverage;
pub mod embedded;
mod hung;
#[cfg(test)]
mod hung_tests;
mod options;
mod repairer;
mod rounds;
mod segments;
mod solo;
mod stages;
mod survey;
#[cfg(test)]
mod survey_tests;
mod table_facts;
mod table_groups;
#[cfg(test)]
mod test_calls;
#[cfg(test)]
mod tests;
mod tokens;

pub use stages::{RepairHost, full_manifest, manifest, plan, run};

quorate_sdk::instantiate![
    embedded::NodeRepair::<Real>::all_keyspaces,
    embedded::PrimaryRepair::<Real>::run,
    embedded::check_node::<Real>,
];
