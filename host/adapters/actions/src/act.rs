//! Actions: delivered, followed, and followed again after every break until they end.
use crate::{
    fenced::{fenced, preceded},
    frames::{Ended, Frame, Frames},
    place::{Place, Reached},
    remote::{self, Bundle, Claim, Offsets},
    shell::{Input, Shell},
};
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Boot, BoxFuture, Exit, FaultKind, PastAction,
    ReadyNode, TransportError,
};
use quorate_ssh::{Backoff, Fault, Output, Stay, one_line};
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use tracing::Instrument;

/// Attachments in a row that got nowhere although the connection was fine, until the node counts as
/// unable.
pub(crate) const ATTEMPTS: u32 = 3;
/// Without anything from the node, not even a beat (every 5 s or so), the attachment is given up
/// and made anew; unless the node took input meanwhile, which may be long and the way narrow.
pub(crate) const SILENCE: Duration = Duration::from_secs(90);
/// A shell that waited for its next action, and doesn't greet in this time, is given up.
const ANSWERS: Duration = Duration::from_secs(10);
/// Kept of what the scripts print on standard error, for errors.
const WORDS: usize = 2048;

/// Told once for an action whose program does that.
const EMPTIED: &str = "the program emptied its own output, as `>/dev/stderr` does, and some of it may be lost or repeated: let it write >&2, or >>/dev/stderr";

/// What is known of an action.
#[derive(Debug, Default)]
struct Progress {
    /// Delivered to the watch.
    delivered: Offsets,
    /// A bundle was sent, so that it may have started.
    sent: bool,
    /// It was claimed: it is there, and no bundle is needed any more.
    claimed: bool,
    /// The node can't take it, and it has to be settled whether an earlier delivery has started it.
    settling: bool,
    /// Somebody was told that the program emptied its own output.
    emptied: bool,
    /// Attachments in a row that got nowhere although the connection was fine.
    failures: u32,
    /// Why there is no attachment.
    broken: Option<Broken>,
}

/// An action without an attachment.
#[derive(Debug)]
struct Broken {
    since: Instant,
    /// The last reason that was told.
    told: String,
    /// It isn't the way to the node: what it prints can't be kept here.
    here: bool,
}

/// Why an attachment ended before the action did.
enum Stop {
    /// It was never started, and never will be.
    Unstarted(Fault),
    /// Nothing that another attempt of the same kind would change.
    Final(Fault),
    /// The connection, or the node for the moment.
    Again(Fault),
}

/// A shell of ours that waits for a script, and the boot that it is of.
pub(crate) struct Ready {
    pub(crate) shell: Shell,
    pub(crate) boot: Boot,
}

/// Opens a shell for an action, or takes that of the action before. Nothing that could start one is
/// sent.
pub(crate) async fn ready(place: Place<'_>) -> Result<Ready, Fault> {
    if let Some(ready) = idle(place).await {
        return Ok(ready);
    }
    let mut backoff = backoff();
    let mut tries = ATTEMPTS;
    loop {
        // This is tried several times by itself.
        let reached = place.reach().await?;
        tries -= 1;
        match greeted(place, &reached).await {
            Err(fault) if fault.kind == FaultKind::Disconnected && tries > 0 => {
                sleep(backoff.delay()).await;
            }
            // A server that refuses to run anything won't run it the next time either.
            ready => return ready,
        }
    }
}

/// The shell of the action before, if it still answers: the node may have gone since.
async fn idle(place: Place<'_>) -> Option<Ready> {
    let mut shell = place.lingering().next(place.host()).await?;
    shell.start(remote::greeting(), Input::Open);
    timeout(ANSWERS, greeting(place, shell)).await.ok()?.ok()
}

/// Opens a shell that is known to be ours.
async fn greeted(place: Place<'_>, reached: &Reached<'_>) -> Result<Ready, Fault> {
    greeting(place, reached.open(Stay::Long).await?).await
}

/// Waits until a shell says that it is ours.
async fn greeting(place: Place<'_>, mut shell: Shell) -> Result<Ready, Fault> {
    let mut frames = Frames::new(shell.mark());
    let mut exit = None;
    loop {
        let output = timeout(SILENCE, shell.next()).await.map_err(|_| silence(place))?;
        match output? {
            Output::Stdout(bytes) => frames.push(&bytes),
            Output::Stderr(_) => {}
            Output::Exit(how) => exit = Some(how),
            Output::Closed => return Err(closed_early(&shell, exit)),
        }
        match frames.next()? {
            None => {}
            Some(Frame::Boot(boot)) => return Ok(Ready { shell, boot: Boot(boot) }),
            Some(_) => {
                let what = "the node's shell printed what another script says";
                return Err(Fault::new(FaultKind::Node, what));
            }
        }
    }
}

/// The shell ended before it had begun with its script.
fn closed_early(shell: &Shell, exit: Option<Exit>) -> Fault {
    let mut fault = shell.silent(exit);
    if exit.is_none() && fault.kind == FaultKind::Node {
        fault.kind = FaultKind::Disconnected;
    }
    fault
}

fn silence(place: Place<'_>) -> Fault {
    let message = format!("nothing came from {} for {} s", place.name(), SILENCE.as_secs());
    Fault::new(FaultKind::Disconnected, message)
}

/// A node that waits for an action, for the port.
pub(crate) async fn node<'a>(
    place: Place<'a>,
    host: &'a str,
) -> Result<Box<dyn ReadyNode + 'a>, TransportError> {
    match ready(place).await {
        Ok(ready) => Ok(Box::new(Waiting { place, host, ready })),
        Err(fault) => Err(fault.at(host)),
    }
}

struct Waiting<'a> {
    place: Place<'a>,
    host: &'a str,
    ready: Ready,
}

impl ReadyNode for Waiting<'_> {
    fn boot(&self) -> &Boot {
        &self.ready.boot
    }

    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move {
            let Self { place, host, ready } = *self;
            act(place, ready, action, watch).await.map_err(|fault| fault.at(host))
        })
    }
}

/// Runs an action to its end. An error means that it was never started and never will be: nothing
/// was sent, or the node said so after settling it. Whatever else happens once something was sent,
/// it may run.
pub(crate) async fn act(
    place: Place<'_>,
    ready: Ready,
    action: &Action,
    watch: &dyn ActionWatch,
) -> Result<ActionEnd, Fault> {
    let bundle = remote::bundle(action, place.kill_grace())?;
    deliver(place, ready, action, &bundle, watch).await
}

async fn deliver(
    place: Place<'_>,
    ready: Ready,
    action: &Action,
    bundle: &Bundle,
    watch: &dyn ActionWatch,
) -> Result<ActionEnd, Fault> {
    let Ready { shell, boot } = ready;
    let claim = Claim { id: &action.id, digest: &action.digest, boot: &boot };
    let delivery = Delivery { place, claim, bundle: Some(bundle) };
    delivery.follow_logged(Some(shell), Progress::default(), watch).await
}

/// Goes on with an action that was written down, and perhaps sent, by a process that is no more. An
/// error means that it was never started and never will be.
pub(crate) async fn take_up(
    place: Place<'_>,
    past: &PastAction,
    watch: &dyn ActionWatch,
) -> Result<ActionEnd, Fault> {
    let claim = Claim { id: &past.id, digest: &past.digest, boot: &past.boot };
    let claimed = past.claimed;
    let progress = Progress { sent: true, claimed, settling: true, ..Progress::default() };
    Delivery { place, claim, bundle: None }.follow_logged(None, progress, watch).await
}

/// An action, and where it runs.
#[derive(Clone, Copy)]
struct Delivery<'a> {
    place: Place<'a>,
    claim: Claim<'a>,
    /// What starts it; none where that went with the process that wrote it down.
    bundle: Option<&'a Bundle>,
}

impl Delivery<'_> {
    /// Runs [`Self::follow_to_end`] in a span, and logs the start and the end. Logs no message of a
    /// fault, because that may quote the node's output.
    async fn follow_logged(
        self,
        waiting: Option<Shell>,
        progress: Progress,
        watch: &dyn ActionWatch,
    ) -> Result<ActionEnd, Fault> {
        let ActionId { job, node, stage, attempt, seq, nonce: _ } = self.claim.id;
        let span = tracing::info_span!("action", %job, %node, %stage, attempt, seq);
        let started = Instant::now();
        match self.bundle {
            Some(_) => tracing::info!(parent: &span, "sending the action"),
            None => tracing::info!(parent: &span, "recovering the action"),
        }
        let end = self.follow_to_end(waiting, progress, watch).instrument(span.clone()).await;
        let ms = started.elapsed().as_millis();
        span.in_scope(|| match &end {
            Ok(ActionEnd::Exited(exit)) => tracing::info!(?exit, ms, "action ended"),
            Ok(ActionEnd::TimedOut { limit_ms }) => tracing::warn!(limit_ms, "action timed out"),
            Ok(ActionEnd::Lost(_)) => tracing::warn!(ms, "action lost"),
            Err(fault) => tracing::warn!(fault = ?fault.kind, ms, "action not started"),
        });
        end
    }

    /// Attaches again and again, until the action has ended. The first script of a new action goes
    /// to the shell that waits for it.
    async fn follow_to_end(
        self,
        mut waiting: Option<Shell>,
        mut progress: Progress,
        watch: &dyn ActionWatch,
    ) -> Result<ActionEnd, Fault> {
        let mut backoff = backoff();
        loop {
            let before = progress.delivered;
            let claimed = progress.claimed;
            match self.attachment(waiting.take(), &mut progress, watch).await {
                Ok(end) => return Ok(end),
                Err(Stop::Unstarted(fault)) => return Err(fault),
                Err(Stop::Final(fault)) if !progress.sent => return Err(fault),
                Err(Stop::Final(fault)) if progress.claimed || progress.settling => {
                    return Ok(ActionEnd::Lost(fault.message));
                }
                Err(Stop::Final(fault)) => {
                    progress.settling = true;
                    progress.failures = 0;
                    progress.tell(watch, &fault);
                }
                Err(Stop::Again(fault)) => {
                    if progress.delivered != before || progress.claimed != claimed {
                        backoff = self::backoff();
                        progress.failures = 0;
                    }
                    progress.tell(watch, &fault);
                }
            }
            sleep(backoff.delay()).await;
        }
    }
}

fn backoff() -> Backoff {
    Backoff::new(Duration::from_millis(200), Duration::from_secs(20))
}

impl Progress {
    /// Tells that there is no attachment; once for each reason.
    fn tell(&mut self, watch: &dyn ActionWatch, fault: &Fault) {
        tracing::debug!(fault = ?fault.kind, claimed = self.claimed, "not attached; retrying");
        let here = fault.kind == FaultKind::Local;
        let state = match (self.claimed, self.settling) {
            _ if watch.goes_down() => "the node was to go down, and is waited for",
            (true, _) => "the action goes on there; attaching again",
            (false, true) => "asking whether it was started",
            (false, false) => "delivering again, which can't start it twice",
        };
        match &mut self.broken {
            None => {
                watch.connection(&format!("{}; {state}", fault.message));
                let told = fault.message.clone();
                self.broken = Some(Broken { since: Instant::now(), told, here });
            }
            Some(broken) => {
                broken.here = here;
                if broken.told != fault.message {
                    watch.connection(&format!("still not attached: {}", fault.message));
                    broken.told.clone_from(&fault.message);
                }
            }
        }
    }

    /// Tells that there is an attachment again.
    fn attached(&mut self, watch: &dyn ActionWatch) {
        if let Some(broken) = self.broken.take() {
            let seconds = broken.since.elapsed().as_secs_f64();
            watch.attached(&format!("attached again after {seconds:.1} s"));
        }
    }

    /// The attachment got nowhere, for a reason that may pass or not.
    fn unable(&mut self, fault: Fault) -> Stop {
        self.failures += 1;
        match self.failures >= ATTEMPTS {
            true => Stop::Final(fault),
            false => Stop::Again(fault),
        }
    }

    /// No attachment, or none any more, without a word of our script's.
    fn silent(&mut self, fault: Fault) -> Stop {
        match fault.kind {
            // What the way to a node did doesn't end an action, nor does a node that is shutting
            // down.
            FaultKind::Disconnected => Stop::Again(fault),
            _ if self.claimed => Stop::Again(fault),
            _ => self.unable(fault),
        }
    }

    /// The node can't do what our script asked for.
    fn refused(&mut self, fault: Fault) -> Stop {
        match self.claimed {
            true => Stop::Again(fault),
            false => self.unable(fault),
        }
    }
}

impl Delivery<'_> {
    /// One attachment, from the connection to the action's end or its own.
    async fn attachment(
        self,
        waiting: Option<Shell>,
        progress: &mut Progress,
        watch: &dyn ActionWatch,
    ) -> Result<ActionEnd, Stop> {
        let Self { place, claim, bundle } = self;
        let (root, from) = (place.root(), progress.delivered);
        let (script, behind) = match (progress.claimed, progress.settling, bundle) {
            (true, ..) => remote::attach(claim, root, from).map(|script| (script, None)),
            (false, false, Some(bundle)) => remote::start(claim, root, bundle, from, progress.sent),
            (false, ..) => remote::settle(claim, root, from).map(|script| (script, None)),
        }
        .map_err(Stop::Final)?;
        let starts = !progress.claimed && !progress.settling;
        let mut shell = match waiting {
            Some(shell) => shell,
            None => {
                let reached = place.reach().await.map_err(Stop::Again)?;
                match starts {
                    // What starts something goes to a shell that is known to be ours.
                    true => match greeted(place, &reached).await {
                        Ok(ready) => ready.shell,
                        Err(fault) => return Err(progress.silent(fault)),
                    },
                    false => reached.open(Stay::Long).await.map_err(Stop::Again)?,
                }
            }
        };
        // The connection may have been down for long, and what allowed the action may hold no more.
        if starts && progress.sent && !watch.may_deliver() {
            progress.settling = true;
            let message = "the action is no longer allowed to start";
            return Err(Stop::Again(Fault::new(FaultKind::Disconnected, message)));
        }
        progress.sent = true;
        let stays = behind.is_none();
        shell.start(script, behind.map_or(Input::Open, Input::Bytes));
        let end = follow(place, &mut shell, claim, progress, watch).await?;
        if stays && matches!(end, ActionEnd::Exited(_) | ActionEnd::TimedOut { .. }) {
            place.lingering().keep(place.host(), claim.id, shell);
        }
        Ok(end)
    }
}

/// Reads what an attachment prints.
async fn follow(
    place: Place<'_>,
    shell: &mut Shell,
    claim: Claim<'_>,
    progress: &mut Progress,
    watch: &dyn ActionWatch,
) -> Result<ActionEnd, Stop> {
    let mut frames = Frames::new(shell.mark());
    let mut words = Vec::new();
    let mut exit = None;
    let mut taken = Some(0);
    loop {
        let output = match timeout(SILENCE, shell.next()).await {
            Ok(output) => output.map_err(|fault| progress.silent(fault))?,
            // A long input over a narrow way: some of it was taken meanwhile.
            Err(_) if shell.sending() > taken => {
                taken = shell.sending();
                continue;
            }
            Err(_) => return Err(progress.silent(silence(place))),
        };
        match output {
            Output::Stdout(bytes) => frames.push(&bytes),
            Output::Stderr(bytes) => {
                words.extend_from_slice(
                    &bytes[..bytes.len().min(WORDS.saturating_sub(words.len()))],
                );
            }
            Output::Exit(how) => exit = Some(how),
            Output::Closed => return Err(ended_early(shell, exit, &words, progress)),
        }
        while let Some(frame) = frames.next().map_err(|fault| progress.unable(fault))? {
            if let Some(end) = take(place, frame, claim, progress, watch)? {
                return Ok(end);
            }
        }
    }
}

/// The attachment's script ended without having told the action's end.
fn ended_early(shell: &Shell, exit: Option<Exit>, words: &[u8], progress: &mut Progress) -> Stop {
    if !shell.began() {
        return progress.silent(closed_early(shell, exit));
    }
    let how = exit.map_or_else(|| "without a status".to_owned(), |exit| exit.to_string());
    let said = one_line(&String::from_utf8_lossy(words));
    let message = format!("the attachment ended by itself ({how}) {said}");
    let fault = Fault::new(FaultKind::Node, message.trim_end());
    match progress.claimed || exit.is_none() {
        true => Stop::Again(fault),
        false => progress.unable(fault),
    }
}

/// Acts on a frame; the action's end where it tells one.
fn take(
    place: Place<'_>,
    frame: Frame,
    claim: Claim<'_>,
    progress: &mut Progress,
    watch: &dyn ActionWatch,
) -> Result<Option<ActionEnd>, Stop> {
    match frame {
        Frame::Beat => {}
        Frame::Claimed => {
            progress.claimed = true;
            watch.claimed();
            if progress.broken.as_ref().is_some_and(|broken| !broken.here) {
                progress.attached(watch);
            }
        }
        Frame::Data { stream, offset, bytes } => {
            let delivered = progress.delivered.of(stream);
            if offset != *delivered {
                let message =
                    format!("output from byte {offset} came where byte {delivered} was due");
                return Err(progress.unable(Fault::new(FaultKind::Node, message)));
            }
            watch.output(stream, &bytes).map_err(|message| Stop::Again(withheld(&message)))?;
            *delivered += bytes.len() as u64;
            progress.attached(watch);
        }
        Frame::Emptied(stream) => {
            *progress.delivered.of(stream) = 0;
            if !std::mem::replace(&mut progress.emptied, true) {
                watch.attached(EMPTIED);
            }
        }
        Frame::Ended(Ended::Exit(exit)) => return Ok(Some(ActionEnd::Exited(exit))),
        Frame::Ended(Ended::Timeout(limit_ms)) => {
            return Ok(Some(ActionEnd::TimedOut { limit_ms }));
        }
        Frame::Lost(why) => return Ok(Some(ActionEnd::Lost(why))),
        Frame::Fault(why) => return Err(progress.refused(unfit(place, &why))),
        Frame::Unstarted(why) => return Err(unstarted(progress, unfit(place, &why))),
        Frame::Foreign(other) => return Err(unstarted(progress, foreign(place, claim, &other))),
        Frame::Short => {
            let message = "the action did not arrive whole; nothing was started";
            return Err(progress.unable(Fault::new(FaultKind::Disconnected, message)));
        }
        Frame::Boot(_) | Frame::Done => {
            return Err(Stop::Final(Fault::new(
                FaultKind::Node,
                "the attachment printed the end of another script",
            )));
        }
    }
    Ok(None)
}

/// The node's word for it, which is no word at all of what was seen to be claimed.
fn unstarted(progress: &Progress, fault: Fault) -> Stop {
    match progress.claimed {
        true => Stop::Final(fault),
        false => Stop::Unstarted(fault),
    }
}

fn unfit(place: Place<'_>, why: &str) -> Fault {
    if let Some(fault) = fenced(why).or_else(|| preceded(why)) {
        return fault;
    }
    let (why, hint) = place.cured(why);
    Fault::new(FaultKind::Node, format!("{} can't take the action: {why}", place.name())).hint(hint)
}

fn foreign(place: Place<'_>, claim: Claim<'_>, other: &str) -> Fault {
    let message = format!(
        "the directory of {} on {} belongs to another action: {other} was asked for there, {} is now",
        claim.id,
        place.name(),
        claim.digest
    );
    Fault::new(FaultKind::Foreign, message)
        .hint("nothing was started; a new job has directories of its own")
}

/// The action goes on; what it prints waits there until it can be kept here.
fn withheld(message: &str) -> Fault {
    Fault::new(FaultKind::Local, format!("what it prints can't be kept here: {message}"))
}

#[cfg(test)]
#[path = "act_tests.rs"]
mod tests;
