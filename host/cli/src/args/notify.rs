//! Flags that name the receivers of a job's notices.
use clap::Args;
use quorate_spec::{NotifyChanges, WebAddress, parse_duration};
use std::{convert::Infallible, path::PathBuf};

/// Who is told of a job without watching it.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Notices")]
pub(crate) struct NotifyArgs {
    /// Run this here, through `sh -c`, when nodes fail, when the job is held for long, and when it
    /// ends; the notice is JSON on its standard input, its words are $QUORATE_TEXT. May be given
    /// several times
    #[arg(long, value_name = "COMMAND")]
    pub(crate) notify: Vec<String>,
    /// Send the notice there, by POST. Others on this machine see it in the list of processes. May
    /// be given several times
    #[arg(long, value_name = "URL", value_parser = accept_address)]
    pub(crate) notify_url: Vec<WebAddress>,
    /// The same for an address that is secret: a file that holds it, read whenever there is
    /// something to tell
    #[arg(long, value_name = "FILE")]
    pub(crate) notify_url_file: Vec<PathBuf>,
    /// How long a node is held until that is told [default: 10m]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) notify_after: Option<u64>,
}

/// Accepts any text. The address is validated later, because clap would echo an invalid one and it
/// may be secret.
fn accept_address(text: &str) -> Result<WebAddress, Infallible> {
    Ok(WebAddress::new_unchecked(text))
}

impl From<NotifyArgs> for NotifyChanges {
    fn from(args: NotifyArgs) -> Self {
        let NotifyArgs { notify: commands, notify_url: urls, notify_url_file, notify_after } = args;
        Self { commands, urls, url_files: notify_url_file, after_ms: notify_after }
    }
}
