//! Arguments of `jobs` and its subcommands.
use super::OutputFormat;
use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct JobsArgs {
    /// In which form
    #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(subcommand)]
    pub(crate) verb: Option<JobsVerb>,
}

/// What can be done with jobs beside listing them.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum JobsVerb {
    /// Writes a job into a file, so that it can go on from another machine; it doesn't go on here
    /// then
    Export(ExportArgs),
    /// Takes in a job that was exported on another machine; `continue` goes on with it
    Import(ImportArgs),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ExportArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// The file, which mustn't be there yet; `-` is standard output [default: quorate-JOB.jsonl]
    pub(crate) file: Option<PathBuf>,
    /// Leave the job here, too; where both go on, a node that one has begun refuses the other
    #[arg(long)]
    pub(crate) copy: bool,
    /// Leave out what nodes printed
    #[arg(long)]
    pub(crate) without_outputs: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ImportArgs {
    /// The file; `-` is standard input
    pub(crate) file: PathBuf,
}
