//! The flag that turns a command into a dry run.
use clap::Args;

/// Whether a command runs.
#[derive(Clone, Copy, Debug, Default, Args)]
#[command(next_help_heading = "Order")]
pub(crate) struct DryRunArgs {
    /// Show the plan and run the checks; change nothing
    ///
    /// Exits with 1 if a check fails. `quorate plan COMMAND` is quicker: it only reads the ring.
    #[arg(long)]
    pub(crate) dry_run: bool,
}
