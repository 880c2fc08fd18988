//! What actions and jobs left on a node, removed.
use crate::{
    act::{ATTEMPTS, SILENCE},
    frames::{Frame, Frames},
    place::Place,
    remote::{self, Script},
    shell::{Input, Shell},
};
use bytes::Bytes;
use quorate_ports::{ActionId, FaultKind, JobId, Nonce, PastAction};
use quorate_ssh::{Fault, Output, Stay};
use std::time::Duration;
use tokio::time::timeout;

/// For the removal of an action's files on the channel that it was followed on.
const LINGERING: Duration = Duration::from_secs(10);

/// Removes what an ended action left. One that was never started never will be.
pub(crate) async fn forget(place: Place<'_>, id: &ActionId) -> Result<(), Fault> {
    let whose = id.to_string();
    if let Some(mut ended) = place.lingering().take(id) {
        let asked = async {
            ended.shell.send(remote::FORGET_LINE).await?;
            forgotten(&mut ended.shell, &whose).await
        };
        // Whatever went wrong, a channel of its own tells.
        if let Ok(Ok(())) = timeout(LINGERING, asked).await {
            ended.removed();
            return Ok(());
        }
    }
    remove(place, &remote::forget(id, place.root())?, &whose).await
}

/// Ends what still runs of an action that was lost; it never starts again.
pub(crate) async fn end(place: Place<'_>, past: &PastAction) -> Result<(), Fault> {
    let script = remote::end(past, place.root(), place.kill_grace())?;
    remove(place, &script, &past.id.to_string()).await
}

/// Removes what a job left, but for the mark that nothing of it is started any more.
pub(crate) async fn forget_job(
    place: Place<'_>,
    job: &JobId,
    nonce: Option<Nonce>,
) -> Result<(), Fault> {
    remove(place, &remote::forget_job(job, nonce, place.root())?, &format!("job {job}")).await
}

/// Runs a script that removes files, again where the connection breaks.
async fn remove(place: Place<'_>, script: &Script, whose: &str) -> Result<(), Fault> {
    let once = async || {
        let mut shell = place.reach().await?.open(Stay::Brief).await?;
        shell.start(script.clone(), Input::Bytes(Bytes::new()));
        forgotten(&mut shell, whose).await
    };
    let mut tries = ATTEMPTS;
    loop {
        tries -= 1;
        match timeout(SILENCE, once()).await {
            Ok(Err(fault)) if fault.kind == FaultKind::Disconnected && tries > 0 => {}
            Ok(result) => return result,
            Err(_) => {
                let seconds = SILENCE.as_secs();
                let message = format!("the files of {whose} were not removed within {seconds} s");
                return Err(Fault::new(FaultKind::TimedOut, message)
                    .hint("is the node overloaded? Run quorate cleanup-jobs again"));
            }
        }
    }
}

/// Reads what a removal prints.
async fn forgotten(shell: &mut Shell, whose: &str) -> Result<(), Fault> {
    let mut frames = Frames::new(shell.mark());
    let mut exit = None;
    loop {
        match shell.next().await? {
            Output::Stdout(bytes) => frames.push(&bytes),
            Output::Stderr(_) => {}
            Output::Exit(how) => exit = Some(how),
            Output::Closed if !shell.began() => return Err(shell.silent(exit)),
            Output::Closed => return Err(shell.broken()),
        }
        let message = match frames.next()? {
            None => continue,
            Some(Frame::Done) => return Ok(()),
            Some(Frame::Fault(why)) => format!("the files of {whose} can't be removed: {why}"),
            Some(_) => format!("removing the files of {whose} printed what another script says"),
        };
        return Err(Fault::new(FaultKind::Node, message));
    }
}
