//! cstar's shorthand flags. Each sets both a strategy and the order of data centers.
use clap::Args;

/// One flag for a strategy and for how data centers follow each other.
#[derive(Clone, Copy, Debug, Default, Args)]
#[command(next_help_heading = "Order")]
#[group(multiple = false, conflicts_with_all = ["strategy", "dc_parallel", "dc_serial"])]
pub(crate) struct ShorthandArgs {
    /// Same as --strategy one --dc-serial
    #[arg(long)]
    pub(crate) one: bool,
    /// Same as --strategy one --dc-parallel
    #[arg(long)]
    pub(crate) one_per_dc: bool,
    /// Same as --strategy topology --dc-serial
    #[arg(long)]
    pub(crate) topology: bool,
    /// Same as --strategy topology --dc-parallel
    #[arg(long)]
    pub(crate) topology_per_dc: bool,
    /// Same as --strategy all --dc-parallel
    #[arg(long)]
    pub(crate) all: bool,
}

impl ShorthandArgs {
    /// Returns the strategy and whether data centers run in parallel, or `None` if no shorthand
    /// flag was given.
    pub(crate) fn expand(self) -> Option<(&'static str, bool)> {
        let Self { one, one_per_dc, topology, topology_per_dc, all } = self;
        let strategy = match () {
            () if one || one_per_dc => "one",
            () if topology || topology_per_dc => "topology",
            () if all => "all",
            () => return None,
        };
        Some((strategy, one_per_dc || topology_per_dc || all))
    }
}
