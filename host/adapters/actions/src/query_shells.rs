//! Runs queries and lease scripts in shells that stay open. A new session costs a round trip, the
//! login shell with its start-up files, and with `--sudo` a call of sudo.
use crate::{
    remote::Script,
    script_output::timeout_fault,
    script_shell::Shell,
    script_site::{ConnectedSite, ScriptSite},
};
use quorate_ssh::{ChannelLifetime, TransportFault};
use std::{future::pending, time::Duration};
use tokio::time::timeout;

/// Time for an idle shell to start a query before a new shell gets it.
const IDLE_START_TIMEOUT: Duration = Duration::from_secs(3);

/// What to do about an idle shell that does not answer. It may still run the script later.
#[derive(Clone, Copy)]
pub(crate) enum OnSilence {
    /// The script only reads, so a new shell may run it too.
    Repeat,
    /// The script must not run beside a copy of itself: the call fails after this time.
    FailAfter(Duration),
}

/// Starts a script in an idle shell, or in a new one if there is none or that has ended.
pub(crate) async fn start(
    site: ScriptSite<'_>,
    connected: &ConnectedSite<'_>,
    script: Script,
    on_silence: OnSilence,
) -> Result<Shell, TransportFault> {
    if let Some(mut shell) = site.idle_shells().take_for_query(site.host()) {
        shell.start_and_stay(script.clone());
        let start = shell.await_start();
        let has_started = match on_silence {
            OnSilence::Repeat => timeout(IDLE_START_TIMEOUT, start).await.unwrap_or(false),
            OnSilence::FailAfter(limit) => {
                timeout(limit, start).await.map_err(|_| timeout_fault(limit))?
            }
        };
        if has_started {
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
