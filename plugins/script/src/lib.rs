//! The component that runs one script. As built it contains no script and is not a command. A copy
//! with a script written into its [`Room`] becomes the command that the script's header describes.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;

use quorate_script_header::Room;
use quorate_sdk::{
    Args, Failure, Host, Manifest, Node, Outcome, PlanContext, PlanDocument, Script,
};

/// The space into which a copy's script is written.
static ROOM: Room = Room::EMPTY;
static FILLED: &Room = &ROOM;

/// The name and the script of this copy.
fn script() -> (&'static str, &'static [u8]) {
    // The compiler knows that the room is empty, and would leave out whatever reads it. It doesn't
    // know which room a volatile read finds.
    // SAFETY: reads a reference that lives as long as the component.
    let room = unsafe { core::ptr::read_volatile(&raw const FILLED) };
    room.script()
}

/// Returns the manifest from the script's header.
pub fn manifest() -> Manifest {
    let (name, text) = script();
    logic::manifest(name, text)
}

/// Plans the script's one pass over the targets.
///
/// # Errors
/// The header needs an option that is not given.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    logic::check_arguments(script().1, &Args::new(context.arguments.clone()))?;
    Ok(if context.dry_run { logic::plan_dry_run() } else { logic::plan(script().1) })
}

/// Runs the script on a node.
///
/// # Errors
/// Those of the script's own end, and whatever keeps it from running.
pub fn run<H: Host + Script>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let (name, text) = script();
    logic::run(node, args, name, text)
}

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
