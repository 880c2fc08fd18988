//! Flags for the time windows in which nodes may start.
use clap::Args;
use quorate_schedule::{Window, Windows};

#[derive(Clone, Debug, Args)]
pub(crate) struct WindowArgs {
    /// Begin work on a node only at these times
    ///
    /// For example 'Sat,Sun 22:00-06:00 Europe/Berlin'. Running nodes finish. May be repeated.
    #[arg(long, value_name = "WINDOW")]
    between: Vec<Window>,
    /// Do not begin work on a node at these times
    ///
    /// For example 'Mon-Fri 08:00-18:00 Europe/Berlin' or '2031-12-24..2031-12-26 UTC'. May be
    /// repeated.
    #[arg(long, value_name = "WINDOW")]
    not_between: Vec<Window>,
}

impl From<WindowArgs> for Windows {
    fn from(WindowArgs { between, not_between }: WindowArgs) -> Self {
        Self { between, not_between }
    }
}
