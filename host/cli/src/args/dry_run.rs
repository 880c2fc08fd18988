//! The flag that turns a command into its plan.
use clap::Args;

/// Whether a command runs.
#[derive(Clone, Copy, Debug, Default, Args)]
#[command(next_help_heading = "Order")]
pub(crate) struct DryRunArgs {
    /// Show the plan, and change nothing
    ///
    /// The same as `quorate plan COMMAND`.
    #[arg(long)]
    pub(crate) dry_run: bool,
}
