//! Flags for verbosity, output format, colours and detaching.
use clap::{Args, ValueEnum};

/// How to show what happens.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct DisplayArgs {
    /// Say more; twice: everything, and log to stderr (-vv info, -vvv debug, -vvvv trace)
    #[arg(short, long, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,
    /// One plain line per event, also on a terminal
    #[arg(long)]
    pub(crate) plain: bool,
    /// In which form: `json` prints an object per event (or one object) and nothing else
    #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    /// Colours
    #[arg(long, value_enum, default_value_t = ColourMode::Auto)]
    pub(crate) color: ColourMode,
    /// See [`DetachArgs`].
    #[arg(skip)]
    pub(crate) detach: bool,
}

/// Where a job runs.
#[derive(Clone, Copy, Debug, Default, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct DetachArgs {
    /// Leave the job running in the background once it has begun; `quorate watch` shows it
    #[arg(long)]
    pub(crate) detach: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ColourMode {
    /// On a terminal, unless NO_COLOR is set
    #[default]
    Auto,
    /// Yes
    Always,
    /// No
    Never,
}

/// The form of what is printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum OutputFormat {
    /// For people
    #[default]
    Text,
    /// For programs
    Json,
}
