//! Removes the files that actions and jobs left on a node, and ends lost actions.
use crate::{
    delivery::{MAX_ATTEMPTS, SILENCE_TIMEOUT},
    output_frames::{Frame, FrameDecoder},
    remote::{self, Script},
    script_shell::{ScriptInput, Shell},
    script_site::ScriptSite,
};
use bytes::Bytes;
use quorate_ports::{ActionId, JobId, Nonce, PastAction, TransportErrorKind};
use quorate_ssh::{ChannelLifetime, ChannelOutput, TransportFault};
use std::time::Duration;
use tokio::time::timeout;

/// Time limit for removing an action's files on the channel that followed the action.
const REUSED_SHELL_TIMEOUT: Duration = Duration::from_secs(10);

/// Removes the files of a finished action. An action that was never started never will be.
pub(crate) async fn forget(site: ScriptSite<'_>, id: &ActionId) -> Result<(), TransportFault> {
    let subject = id.to_string();
    if let Some(mut ended) = site.idle_shells().take(id) {
        let request = async {
            ended.shell.send(remote::FORGET_LINE).await?;
            await_removal(&mut ended.shell, &subject).await
        };
        // On any failure, retry on a new channel, which reports the error.
        if let Ok(Ok(())) = timeout(REUSED_SHELL_TIMEOUT, request).await {
            ended.offer_for_reuse();
            return Ok(());
        }
    }
    run_removal(site, &remote::forget(id, site.state_dir())?, &subject).await
}

/// Ends what still runs of an action that was lost; it never starts again.
pub(crate) async fn end(site: ScriptSite<'_>, past: &PastAction) -> Result<(), TransportFault> {
    let script = remote::end(past, site.state_dir(), site.kill_grace())?;
    run_removal(site, &script, &past.id.to_string()).await
}

/// Removes the files of a job, except the marker that keeps its actions from starting.
pub(crate) async fn forget_job(
    site: ScriptSite<'_>,
    job: &JobId,
    nonce: Option<Nonce>,
) -> Result<(), TransportFault> {
    run_removal(site, &remote::forget_job(job, nonce, site.state_dir())?, &format!("job {job}"))
        .await
}

/// Runs a removal script, and retries if the connection breaks.
async fn run_removal(
    site: ScriptSite<'_>,
    script: &Script,
    subject: &str,
) -> Result<(), TransportFault> {
    let once = async || {
        let mut shell = site.connect().await?.open_shell(ChannelLifetime::Brief).await?;
        shell.start(script.clone(), ScriptInput::Bytes(Bytes::new()));
        await_removal(&mut shell, subject).await
    };
    let mut tries = MAX_ATTEMPTS;
    loop {
        tries -= 1;
        match timeout(SILENCE_TIMEOUT, once()).await {
            Ok(Err(fault)) if fault.kind == TransportErrorKind::Disconnected && tries > 0 => {}
            Ok(result) => return result,
            Err(_) => {
                let seconds = SILENCE_TIMEOUT.as_secs();
                let message = format!("the files of {subject} were not removed within {seconds} s");
                return Err(TransportFault::new(TransportErrorKind::TimedOut, message).hint(
                    "check if the node is overloaded, then run `quorate cleanup-jobs` again",
                ));
            }
        }
    }
}

/// Reads the output of a removal script until it reports its result.
async fn await_removal(shell: &mut Shell, subject: &str) -> Result<(), TransportFault> {
    let mut frames = FrameDecoder::new(shell.mark());
    let mut exit = None;
    loop {
        match shell.next().await? {
            ChannelOutput::Stdout(bytes) => frames.push(&bytes),
            ChannelOutput::Stderr(_) => {}
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed if !shell.has_started() => {
                return Err(shell.not_started_fault(exit));
            }
            ChannelOutput::Closed => return Err(shell.disconnect_fault()),
        }
        let message = match frames.next()? {
            None => continue,
            Some(Frame::Done) => return Ok(()),
            Some(Frame::Fault(reason)) => {
                format!("cannot remove the files of {subject}: {reason}")
            }
            Some(_) => format!("unexpected reply while removing the files of {subject}"),
        };
        return Err(TransportFault::new(TransportErrorKind::Node, message));
    }
}
