//! Delivers an action to a node and follows it to its end, reattaching after every break.
//!
//! Takes an `Action`, or a `PastAction` from the journal. Streams its output to an `ActionListener`
//! and returns its `ActionEnd`.
use crate::{
    delivery_faults::{foreign_action_fault, output_write_fault, refusal_fault},
    output_frames::{Frame, FrameDecoder, ProgramEnd},
    remote::{self, Bundle, ClaimRef, OutputOffsets},
    script_shell::{ScriptInput, Shell},
    script_site::{ConnectedSite, ScriptSite},
};
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId, BoxFuture, Exit, PastAction, ReadyNode,
    TransportError, TransportErrorKind,
};
use quorate_ssh::{Backoff, ChannelLifetime, ChannelOutput, TransportFault, one_line};
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use tracing::Instrument;

/// Consecutive attachments that may fail on a working connection before the node counts as unable
/// to run the action.
pub(crate) const MAX_ATTEMPTS: u32 = 3;
/// Silence after which an attachment is dropped and made again; the node sends a heartbeat about
/// every 5 s. The timeout restarts if the node accepted input meanwhile, because the input may be
/// large and the link slow.
pub(crate) const SILENCE_TIMEOUT: Duration = Duration::from_secs(90);
/// Time for an idle shell to greet before it is dropped.
const IDLE_SHELL_TIMEOUT: Duration = Duration::from_secs(10);
/// Bytes of the scripts' standard error that are kept for error messages.
const MAX_STDERR_BYTES: usize = 2048;

/// Warning, reported once per action, for a program that truncates its own output.
const OUTPUT_TRUNCATED_WARNING: &str = "the program truncated its own output, as `>/dev/stderr` \
    does, so some of it may be missing or repeated: use >&2 or >>/dev/stderr instead";

/// State of one action's delivery across attachments.
#[derive(Debug, Default)]
struct DeliveryProgress {
    /// Bytes already passed to the watch.
    delivered: OutputOffsets,
    /// A bundle was sent, so the action may have started.
    sent: bool,
    /// The action was claimed on the node, so the bundle is no longer needed.
    claimed: bool,
    /// The node refused the action. It remains to settle whether an earlier delivery started it.
    settling: bool,
    /// [`OUTPUT_TRUNCATED_WARNING`] has been reported.
    truncation_reported: bool,
    /// Consecutive attachments that failed on a working connection.
    failures: u32,
    /// Set while there is no attachment.
    disconnection: Option<Disconnection>,
}

/// A period in which an action has no attachment.
#[derive(Debug)]
struct Disconnection {
    since: Instant,
    /// The last reason that was reported.
    last_reason: String,
    /// The cause is local, not the connection: the action's output cannot be stored.
    is_local: bool,
}

/// Reason why an attachment ended before the action did.
enum AttachError {
    /// The action was never started, and never will be.
    NeverStarted(TransportFault),
    /// Another attempt of the same kind would fail too.
    Permanent(TransportFault),
    /// A temporary failure of the connection or the node.
    Retry(TransportFault),
}

/// A verified shell that waits for a script, and the boot in which it runs.
pub(crate) struct ReadyShell {
    pub(crate) shell: Shell,
    pub(crate) boot: BootId,
}

/// Opens a shell for an action, or reuses that of the previous action. Sends nothing that could
/// start an action.
pub(crate) async fn ready(site: ScriptSite<'_>) -> Result<ReadyShell, TransportFault> {
    if let Some(ready) = reuse_idle_shell(site).await {
        return Ok(ready);
    }
    let mut backoff = backoff();
    let mut tries = MAX_ATTEMPTS;
    loop {
        // Connecting has its own retries.
        let reached = site.connect().await?;
        tries -= 1;
        match open_verified_shell(site, &reached).await {
            Err(fault) if fault.kind == TransportErrorKind::Disconnected && tries > 0 => {
                sleep(backoff.next_delay()).await;
            }
            // A server that refuses to run anything won't run it the next time either.
            ready => return ready,
        }
    }
}

/// Returns the previous action's shell if it still answers. The node may have gone down since.
async fn reuse_idle_shell(site: ScriptSite<'_>) -> Option<ReadyShell> {
    let mut shell = site.idle_shells().next(site.host()).await?;
    shell.start(remote::greeting(), ScriptInput::Open);
    timeout(IDLE_SHELL_TIMEOUT, await_greeting(site, shell)).await.ok()?.ok()
}

/// Opens a shell and waits for its greeting, which proves that it runs our loader.
async fn open_verified_shell(
    site: ScriptSite<'_>,
    reached: &ConnectedSite<'_>,
) -> Result<ReadyShell, TransportFault> {
    await_greeting(site, reached.open_shell(ChannelLifetime::Long).await?).await
}

/// Waits for the greeting of a shell, which names its boot.
async fn await_greeting(
    site: ScriptSite<'_>,
    mut shell: Shell,
) -> Result<ReadyShell, TransportFault> {
    let mut frames = FrameDecoder::new(shell.mark());
    let mut exit = None;
    loop {
        let output =
            timeout(SILENCE_TIMEOUT, shell.next()).await.map_err(|_| silence_fault(site))?;
        match output? {
            ChannelOutput::Stdout(bytes) => frames.push(&bytes),
            ChannelOutput::Stderr(_) => {}
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed => return Err(early_close_fault(&shell, exit)),
        }
        match frames.next()? {
            None => {}
            Some(Frame::Boot(boot)) => return Ok(ReadyShell { shell, boot: BootId(boot) }),
            Some(_) => {
                let what = "unexpected reply from the node's shell";
                return Err(TransportFault::new(TransportErrorKind::Node, what));
            }
        }
    }
}

/// Returns the fault of a shell that ended before it started its script.
fn early_close_fault(shell: &Shell, exit: Option<Exit>) -> TransportFault {
    let mut fault = shell.not_started_fault(exit);
    if exit.is_none() && fault.kind == TransportErrorKind::Node {
        fault.kind = TransportErrorKind::Disconnected;
    }
    fault
}

fn silence_fault(site: ScriptSite<'_>) -> TransportFault {
    let message = format!("no response from {} for {} s", site.label(), SILENCE_TIMEOUT.as_secs());
    TransportFault::new(TransportErrorKind::Disconnected, message)
}

/// Opens a shell and wraps it as the port's `ReadyNode`.
pub(crate) async fn ready_node<'a>(
    site: ScriptSite<'a>,
    host: &'a str,
) -> Result<Box<dyn ReadyNode + 'a>, TransportError> {
    match ready(site).await {
        Ok(ready) => Ok(Box::new(WaitingNode { site, host, ready })),
        Err(fault) => Err(fault.at_host(host)),
    }
}

struct WaitingNode<'a> {
    site: ScriptSite<'a>,
    host: &'a str,
    ready: ReadyShell,
}

impl ReadyNode for WaitingNode<'_> {
    fn boot(&self) -> &BootId {
        &self.ready.boot
    }

    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move {
            let Self { site, host, ready } = *self;
            act(site, ready, action, watch).await.map_err(|fault| fault.at_host(host))
        })
    }
}

/// Runs an action to its end. An error means that it was never started and never will be: either
/// nothing was sent, or the node confirmed this by settling it. In every other case the action may
/// run once something was sent.
pub(crate) async fn act(
    site: ScriptSite<'_>,
    ready: ReadyShell,
    action: &Action,
    watch: &dyn ActionListener,
) -> Result<ActionEnd, TransportFault> {
    let bundle = remote::bundle(action, site.kill_grace())?;
    deliver(site, ready, action, &bundle, watch).await
}

async fn deliver(
    site: ScriptSite<'_>,
    ready: ReadyShell,
    action: &Action,
    bundle: &Bundle,
    watch: &dyn ActionListener,
) -> Result<ActionEnd, TransportFault> {
    let ReadyShell { shell, boot } = ready;
    let claim = ClaimRef { id: &action.id, digest: &action.digest, boot: &boot };
    let delivery = Delivery { site, claim, bundle: Some(bundle) };
    delivery.follow_logged(Some(shell), DeliveryProgress::default(), watch).await
}

/// Reattaches to an action that an earlier process journalled and may have sent. An error means
/// that it was never started and never will be.
pub(crate) async fn reattach(
    site: ScriptSite<'_>,
    past: &PastAction,
    watch: &dyn ActionListener,
) -> Result<ActionEnd, TransportFault> {
    let claim = ClaimRef { id: &past.id, digest: &past.digest, boot: &past.boot };
    let claimed = past.claimed;
    let progress =
        DeliveryProgress { sent: true, claimed, settling: true, ..DeliveryProgress::default() };
    Delivery { site, claim, bundle: None }.follow_logged(None, progress, watch).await
}

/// An action and the site where it runs.
#[derive(Clone, Copy)]
struct Delivery<'a> {
    site: ScriptSite<'a>,
    claim: ClaimRef<'a>,
    /// The bundle that starts the action. `None` when reattaching: it was lost with the process
    /// that journalled the action.
    bundle: Option<&'a Bundle>,
}

impl Delivery<'_> {
    /// Runs [`Self::follow_to_end`] in a span, and logs the start and the end. Logs no message of a
    /// fault, because that may quote the node's output.
    async fn follow_logged(
        self,
        waiting: Option<Shell>,
        progress: DeliveryProgress,
        watch: &dyn ActionListener,
    ) -> Result<ActionEnd, TransportFault> {
        let ActionId { job, node, stage, attempt, seq, nonce: _ } = self.claim.id;
        let span = tracing::info_span!("action", %job, %node, %stage, attempt, seq);
        let started = Instant::now();
        match self.bundle {
            Some(_) => tracing::info!(parent: &span, "sending the remote command"),
            None => tracing::info!(parent: &span, "recovering the remote command"),
        }
        let end = self.follow_to_end(waiting, progress, watch).instrument(span.clone()).await;
        let ms = started.elapsed().as_millis();
        span.in_scope(|| match &end {
            Ok(ActionEnd::Exited(exit)) => tracing::info!(?exit, ms, "remote command ended"),
            Ok(ActionEnd::TimedOut { limit_ms }) => {
                tracing::warn!(limit_ms, "remote command timed out")
            }
            Ok(ActionEnd::Lost(_)) => tracing::warn!(ms, "result of the remote command unknown"),
            Err(fault) => tracing::warn!(fault = ?fault.kind, ms, "remote command not started"),
        });
        end
    }

    /// Attaches repeatedly until the action has ended. The first script of a new action goes to the
    /// `waiting` shell.
    async fn follow_to_end(
        self,
        mut waiting: Option<Shell>,
        mut progress: DeliveryProgress,
        watch: &dyn ActionListener,
    ) -> Result<ActionEnd, TransportFault> {
        let mut backoff = backoff();
        loop {
            let before = progress.delivered;
            let claimed = progress.claimed;
            match self.attach_once(waiting.take(), &mut progress, watch).await {
                Ok(end) => return Ok(end),
                Err(AttachError::NeverStarted(fault)) => return Err(fault),
                Err(AttachError::Permanent(fault)) if !progress.sent => return Err(fault),
                Err(AttachError::Permanent(fault)) if progress.claimed || progress.settling => {
                    return Ok(ActionEnd::Lost(fault.message));
                }
                Err(AttachError::Permanent(fault)) => {
                    progress.settling = true;
                    progress.failures = 0;
                    progress.report_disconnected(watch, &fault);
                }
                Err(AttachError::Retry(fault)) => {
                    if progress.delivered != before || progress.claimed != claimed {
                        backoff = self::backoff();
                        progress.failures = 0;
                    }
                    progress.report_disconnected(watch, &fault);
                }
            }
            sleep(backoff.next_delay()).await;
        }
    }
}

fn backoff() -> Backoff {
    Backoff::new(Duration::from_millis(200), Duration::from_secs(20))
}

impl DeliveryProgress {
    /// Reports that there is no attachment, once for each reason.
    fn report_disconnected(&mut self, watch: &dyn ActionListener, fault: &TransportFault) {
        tracing::debug!(fault = ?fault.kind, claimed = self.claimed, "not connected; retrying");
        let is_local = fault.kind == TransportErrorKind::Local;
        let state = match (self.claimed, self.settling) {
            _ if watch.expects_disconnect() => {
                "expected, because the node is going down; waiting for it"
            }
            (true, _) => "the command is still running there; reconnecting",
            (false, true) => "checking if the command was started",
            (false, false) => "sending the command again (it cannot run twice)",
        };
        match &mut self.disconnection {
            None => {
                watch.on_disconnected(&format!("{}; {state}", fault.message));
                let last_reason = fault.message.clone();
                self.disconnection =
                    Some(Disconnection { since: Instant::now(), last_reason, is_local });
            }
            Some(broken) => {
                broken.is_local = is_local;
                if broken.last_reason != fault.message {
                    watch.on_disconnected(&format!("still not connected: {}", fault.message));
                    broken.last_reason.clone_from(&fault.message);
                }
            }
        }
    }

    /// Reports that the action is attached again.
    fn report_reattached(&mut self, watch: &dyn ActionListener) {
        if let Some(broken) = self.disconnection.take() {
            let seconds = broken.since.elapsed().as_secs_f64();
            watch.on_attached(&format!("reconnected after {seconds:.1} s"));
        }
    }

    /// Counts a failure that may be temporary. It becomes permanent after [`MAX_ATTEMPTS`].
    fn count_failure(&mut self, fault: TransportFault) -> AttachError {
        self.failures += 1;
        match self.failures >= MAX_ATTEMPTS {
            true => AttachError::Permanent(fault),
            false => AttachError::Retry(fault),
        }
    }

    /// Classifies an attachment that failed without a message from our script.
    fn on_shell_fault(&mut self, fault: TransportFault) -> AttachError {
        match fault.kind {
            // Neither a network failure nor a node that is shutting down ends an action.
            TransportErrorKind::Disconnected => AttachError::Retry(fault),
            _ if self.claimed => AttachError::Retry(fault),
            _ => self.count_failure(fault),
        }
    }

    /// Classifies a fault that our script reported from the node.
    fn on_node_refusal(&mut self, fault: TransportFault) -> AttachError {
        match self.claimed {
            true => AttachError::Retry(fault),
            false => self.count_failure(fault),
        }
    }
}

impl Delivery<'_> {
    /// Makes one attachment: connects, sends a script, and reads until the action or the attachment
    /// ends.
    async fn attach_once(
        self,
        waiting: Option<Shell>,
        progress: &mut DeliveryProgress,
        watch: &dyn ActionListener,
    ) -> Result<ActionEnd, AttachError> {
        let Self { site, claim, bundle } = self;
        let (root, from) = (site.state_dir(), progress.delivered);
        let (script, trailing_input) = match (progress.claimed, progress.settling, bundle) {
            (true, ..) => remote::attach(claim, root, from).map(|script| (script, None)),
            (false, false, Some(bundle)) => remote::start(claim, root, bundle, from, progress.sent),
            (false, ..) => remote::settle(claim, root, from).map(|script| (script, None)),
        }
        .map_err(AttachError::Permanent)?;
        let starts = !progress.claimed && !progress.settling;
        let mut shell = match waiting {
            Some(shell) => shell,
            None => {
                let reached = site.connect().await.map_err(AttachError::Retry)?;
                match starts {
                    // A script that starts an action goes only to a verified shell.
                    true => match open_verified_shell(site, &reached).await {
                        Ok(ready) => ready.shell,
                        Err(fault) => return Err(progress.on_shell_fault(fault)),
                    },
                    false => reached
                        .open_shell(ChannelLifetime::Long)
                        .await
                        .map_err(AttachError::Retry)?,
                }
            }
        };
        // The connection may have been down for long, so the permission to start may have expired.
        if starts && progress.sent && !watch.may_deliver() {
            progress.settling = true;
            let message = "the remote command is no longer allowed to start";
            return Err(AttachError::Retry(TransportFault::new(
                TransportErrorKind::Disconnected,
                message,
            )));
        }
        progress.sent = true;
        let input = match trailing_input {
            None => ScriptInput::Open,
            Some(bytes) if bytes.len() > remote::MAX_COUNTED_BUNDLE_BYTES => {
                ScriptInput::Bytes(bytes)
            }
            Some(bytes) => ScriptInput::Counted(bytes),
        };
        let keeps_input_open = !matches!(input, ScriptInput::Bytes(_));
        shell.start(script, input);
        let end = read_frames(site, &mut shell, claim, progress, watch).await?;
        if keeps_input_open && matches!(end, ActionEnd::Exited(_) | ActionEnd::TimedOut { .. }) {
            site.idle_shells().keep(site.host(), claim.id, shell);
        }
        Ok(end)
    }
}

/// Reads and handles the frames of one attachment.
async fn read_frames(
    site: ScriptSite<'_>,
    shell: &mut Shell,
    claim: ClaimRef<'_>,
    progress: &mut DeliveryProgress,
    watch: &dyn ActionListener,
) -> Result<ActionEnd, AttachError> {
    let mut frames = FrameDecoder::new(shell.mark());
    let mut stderr = Vec::new();
    let mut exit = None;
    let mut bytes_sent = Some(0);
    loop {
        let output = match timeout(SILENCE_TIMEOUT, shell.next()).await {
            Ok(output) => output.map_err(|fault| progress.on_shell_fault(fault))?,
            // A large input over a slow link: the node accepted some of it meanwhile.
            Err(_) if shell.send_progress() > bytes_sent => {
                bytes_sent = shell.send_progress();
                continue;
            }
            Err(_) => return Err(progress.on_shell_fault(silence_fault(site))),
        };
        match output {
            ChannelOutput::Stdout(bytes) => frames.push(&bytes),
            ChannelOutput::Stderr(bytes) => {
                stderr.extend_from_slice(
                    &bytes[..bytes.len().min(MAX_STDERR_BYTES.saturating_sub(stderr.len()))],
                );
            }
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed => return Err(on_early_exit(shell, exit, &stderr, progress)),
        }
        while let Some(frame) = frames.next().map_err(|fault| progress.count_failure(fault))? {
            if let Some(end) = handle_frame(site, frame, claim, progress, watch)? {
                return Ok(end);
            }
        }
    }
}

/// Classifies an attachment whose script ended without reporting the action's end.
fn on_early_exit(
    shell: &Shell,
    exit: Option<Exit>,
    stderr: &[u8],
    progress: &mut DeliveryProgress,
) -> AttachError {
    if !shell.has_started() {
        return progress.on_shell_fault(early_close_fault(shell, exit));
    }
    let how = exit.map_or_else(|| "no exit status".to_owned(), |exit| exit.to_string());
    let stderr_line = one_line(&String::from_utf8_lossy(stderr));
    let message =
        format!("the session that follows the command ended unexpectedly ({how}) {stderr_line}");
    let fault = TransportFault::new(TransportErrorKind::Node, message.trim_end());
    match progress.claimed || exit.is_none() {
        true => AttachError::Retry(fault),
        false => progress.count_failure(fault),
    }
}

/// Handles one frame. Returns the action's end if the frame reports it.
fn handle_frame(
    site: ScriptSite<'_>,
    frame: Frame,
    claim: ClaimRef<'_>,
    progress: &mut DeliveryProgress,
    watch: &dyn ActionListener,
) -> Result<Option<ActionEnd>, AttachError> {
    match frame {
        Frame::Heartbeat => {}
        Frame::Claimed => {
            progress.claimed = true;
            watch.on_claimed();
            if progress.disconnection.as_ref().is_some_and(|broken| !broken.is_local) {
                progress.report_reattached(watch);
            }
        }
        Frame::Data { stream, offset, bytes } => {
            let delivered = progress.delivered.for_stream(stream);
            if offset != *delivered {
                let message =
                    format!("output out of order: expected byte {delivered}, got byte {offset}");
                return Err(
                    progress.count_failure(TransportFault::new(TransportErrorKind::Node, message))
                );
            }
            watch
                .on_output(stream, &bytes)
                .map_err(|message| AttachError::Retry(output_write_fault(&message)))?;
            *delivered += bytes.len() as u64;
            progress.report_reattached(watch);
        }
        Frame::Truncated(stream) => {
            *progress.delivered.for_stream(stream) = 0;
            if !std::mem::replace(&mut progress.truncation_reported, true) {
                watch.on_attached(OUTPUT_TRUNCATED_WARNING);
            }
        }
        Frame::ProgramEnd(ProgramEnd::Exit(exit)) => return Ok(Some(ActionEnd::Exited(exit))),
        Frame::ProgramEnd(ProgramEnd::Timeout(limit_ms)) => {
            return Ok(Some(ActionEnd::TimedOut { limit_ms }));
        }
        Frame::Lost(why) => return Ok(Some(ActionEnd::Lost(why))),
        Frame::Fault(why) => return Err(progress.on_node_refusal(refusal_fault(site, &why))),
        Frame::Unstarted(why) => return Err(unstarted_error(progress, refusal_fault(site, &why))),
        Frame::Foreign(other) => {
            return Err(unstarted_error(progress, foreign_action_fault(site, claim, &other)));
        }
        Frame::IncompleteBundle => {
            let message = "the remote command arrived incomplete, and was not started";
            return Err(progress
                .count_failure(TransportFault::new(TransportErrorKind::Disconnected, message)));
        }
        Frame::Boot(_) | Frame::Done => {
            return Err(AttachError::Permanent(TransportFault::new(
                TransportErrorKind::Node,
                "unexpected reply from the session that follows the command",
            )));
        }
    }
    Ok(None)
}

/// Accepts the node's report that the action never started, unless the action was seen to be
/// claimed.
fn unstarted_error(progress: &DeliveryProgress, fault: TransportFault) -> AttachError {
    match progress.claimed {
        true => AttachError::Permanent(fault),
        false => AttachError::NeverStarted(fault),
    }
}

#[cfg(test)]
#[path = "delivery_tests.rs"]
mod tests;
