//! The flags of `repair` that other commands take.
use crate::options::{RepairPace, RepairScope, with_default_pace};
use quorate_sdk::{Args, Argument, Arguments, Failure, PlanContext};
use serde_json::Value;
use std::collections::BTreeMap;

/// The flags that leave data out. A command may use these names for flags of its own.
const UNFIT_FLAGS: [&str; 7] = [
    "keyspace-name",
    "table",
    "exclude-table",
    "skip-twcs",
    "include-twcs",
    "in-dc",
    "incremental",
];

/// The flags that decide whether a repair is refused.
const REFUSAL_FLAGS: [&str; 3] = ["beside-auto-repair", "fail-when-busy", "max-segments"];

/// Returns the flags of `repair` that cannot leave any data out.
pub fn arguments() -> Vec<Argument> {
    let mut all = RepairScope::describe();
    all.extend(RepairPace::describe());
    all.retain(|flag| !UNFIT_FLAGS.contains(&flag.name.as_str()));
    for flag in &mut all {
        flag.help.insert_str(0, "Repair: ");
        flag.heading = Some("As in `quorate repair --help`".into());
    }
    all
}

/// Returns the flags for the size and the pace of segments.
pub fn basic_arguments() -> Vec<Argument> {
    let mut all = arguments();
    all.retain(|flag| !REFUSAL_FLAGS.contains(&flag.name.as_str()));
    all
}

/// Checks the values of [`arguments`].
///
/// # Errors
/// Code `usage`.
pub fn check_arguments(args: &Args) -> Result<(), Failure> {
    RepairScope::checked(args).and(RepairPace::checked(args)).map(drop)
}

/// Checks the values of those [`arguments`] that the command has.
///
/// # Errors
/// Code `usage`.
pub fn check_plan(context: &PlanContext) -> Result<(), Failure> {
    check_arguments(&repair_args(&context.arguments))
}

/// Reads the scope from a command's arguments.
pub(super) fn scope(given: &BTreeMap<String, Value>) -> Result<RepairScope, Failure> {
    RepairScope::checked(&repair_args(given))
}

fn repair_args(given: &BTreeMap<String, Value>) -> Args {
    let mut all = BTreeMap::new();
    // Without this flag, nobody could lift a refusal. `segment_limit` keeps the number down.
    all.insert("max-segments".to_owned(), u32::MAX.into());
    let fit = given.iter().filter(|(name, _)| !UNFIT_FLAGS.contains(&name.as_str()));
    all.extend(fit.map(|(name, value)| (name.clone(), value.clone())));
    with_default_pace(all)
}
