//! Flags for a job's id and output directory.
use clap::Args;
use std::path::PathBuf;

/// What a job is called, and where its outputs go.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct JobArgs {
    /// Write the nodes' output to DIR/NODE/{out,err,status} [default: ~/.quorate/jobs/JOB]
    #[arg(long, value_name = "DIR")]
    pub(crate) output_directory: Option<PathBuf>,
    /// Choose the job's id: letters, digits, `-`, `_` and `.`
    #[arg(long, value_name = "ID", value_parser = parse_job_id)]
    pub(crate) enforced_job_id: Option<String>,
}

fn parse_job_id(text: &str) -> Result<String, String> {
    quorate_spec::check_job_id(text).map(|()| text.to_owned())
}
