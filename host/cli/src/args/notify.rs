//! Flags that name the receivers of a job's notices.
use clap::Args;
use quorate_spec::{NotifyChanges, WebAddress, parse_duration};
use std::{convert::Infallible, path::PathBuf};

/// Who is told of a job without watching it.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Notifications")]
pub(crate) struct NotifyArgs {
    /// Run this local command when nodes fail, or the job is blocked or ends
    ///
    /// It runs through `sh -c`, with the notification as JSON on standard input and as text in
    /// $QUORATE_TEXT. May be repeated.
    #[arg(long, value_name = "COMMAND")]
    pub(crate) notify: Vec<String>,
    /// POST notifications to this URL
    ///
    /// Other local users can see the URL in `ps`. May be repeated.
    #[arg(long, value_name = "URL", value_parser = accept_address)]
    pub(crate) notify_url: Vec<WebAddress>,
    /// POST notifications to the secret URL in this file
    #[arg(long, value_name = "FILE")]
    pub(crate) notify_url_file: Vec<PathBuf>,
    /// Notify when a node is blocked this long [default: 10m]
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
