//! Runs queries and lease scripts in shells that stay open. A new session costs a round trip, the
//! login shell with its start-up files, and with `--sudo` a call of sudo.
use crate::{
    remote::Script,
    script_shell::Shell,
    script_site::{ConnectedSite, ScriptSite},
};
use quorate_ssh::{ChannelLifetime, TransportFault};
use std::{future::pending, time::Duration};
use tokio::time::timeout;

/// Time for an idle shell to start a script before a new shell gets it.
const IDLE_START_TIMEOUT: Duration = Duration::from_secs(3);

/// Starts a script in an idle shell, or else in a new one. The script must be safe to run twice,
/// because an idle shell that did not answer in time may still run it.
pub(crate) async fn start(
    site: ScriptSite<'_>,
    connected: &ConnectedSite<'_>,
    script: Script,
) -> Result<Shell, TransportFault> {
    if let Some(mut shell) = site.idle_shells().take_for_query(site.host()) {
        shell.start_and_stay(script.clone());
        if timeout(IDLE_START_TIMEOUT, shell.await_start()).await == Ok(true) {
            return Ok(shell);
        }
    }
    let mut shell = connected.open_shell(ChannelLifetime::Brief).await?;
    shell.start_and_stay(script);
    Ok(shell)
}

/// Keeps a shell whose output was read to its end, if it can take another script.
pub(crate) fn keep(site: ScriptSite<'_>, connected: &ConnectedSite<'_>, shell: Shell) {
    let (idle, host) = (site.idle_shells(), site.host());
    match connected {
        ConnectedSite::Local(_) => idle.keep_for_query(host, shell, pending()),
        ConnectedSite::Remote(_, connection) => {
            if let Some(recall) = connection.idle_channel_recall() {
                idle.keep_for_query(host, shell, recall);
            }
        }
    }
}
