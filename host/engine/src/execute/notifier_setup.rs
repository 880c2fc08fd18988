//! Delivers notices: starts a notifier beside each job, and at the end of a request waits a limited
//! time for the remaining deliveries.
use crate::{EngineError, JobOutcome, Session, execute::notifier_tasks::NotifierTask};
use quorate_journal::{JobView, JournalEntry, NotifySettings};
use quorate_notify::{CommandReceiver, WebhookReceiver};
use quorate_ports::{JobId, JournalWriter, NoticeReceiver};
use quorate_runner::{Notifier, NotifierEvent, Undelivered};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::{
    sync::{
        mpsc::{UnboundedSender, unbounded_channel},
        oneshot,
    },
    time::{sleep, timeout},
};

/// The maximum time that the end of a request waits for deliveries.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// The part of that time during which the operator sees no message.
const SILENT_WAIT: Duration = Duration::from_secs(2);

/// Validates the receivers that the operator named.
///
/// # Errors
/// A receiver is invalid, or a file holds no address.
pub(crate) fn check_receivers(notify: &NotifySettings) -> Result<(), EngineError> {
    notify.validate().map_err(EngineError::usage)?;
    for path in &notify.url_files {
        let web = WebhookReceiver::from_file(path.clone());
        web.address().map_err(|why| EngineError::usage(format!("{}: {why}", web.name())))?;
    }
    Ok(())
}

/// Returns the receivers as a job stores them: independent of the working directory of later
/// processes.
///
/// # Errors
/// The working directory or a file has no absolute UTF-8 path.
pub(crate) fn with_absolute_paths(notify: &NotifySettings) -> Result<NotifySettings, EngineError> {
    let unnamed = |path: &Path| {
        EngineError::usage(format!(
            "cannot save the path {} with the job: it is not valid UTF-8",
            path.display()
        ))
    };
    let mut stored = notify.clone();
    for path in &mut stored.url_files {
        *path = std::path::absolute(&path)
            .map_err(|error| EngineError::usage(format!("{}: {error}", path.display())))?;
        path.to_str().ok_or_else(|| unnamed(path))?;
    }
    if !stored.commands.is_empty() && stored.directory.is_none() {
        let directory = std::env::current_dir().map_err(|error| {
            let what = "cannot determine the working directory for --notify";
            EngineError::usage(format!("{what}: {error}"))
        })?;
        stored.directory = Some(directory.to_str().ok_or_else(|| unnamed(&directory))?.to_owned());
    }
    Ok(stored)
}

/// Creates the receivers, in the order in which a job numbers them.
fn build_receivers(to: &NotifySettings) -> Vec<Arc<dyn NoticeReceiver>> {
    let command = |line| CommandReceiver::new(line, to.directory.as_deref().map(Path::new));
    let commands = to.commands.iter().map(|line| Arc::new(command(line)) as _);
    let urls = to.urls.iter().map(|address| Arc::new(WebhookReceiver::new(address.clone())) as _);
    let files =
        to.url_files.iter().map(|path| Arc::new(WebhookReceiver::from_file(path.clone())) as _);
    commands.chain(urls).chain(files).collect()
}

/// Returns the display names of the receivers.
pub(crate) fn receiver_names(to: &NotifySettings) -> Vec<String> {
    // They may come from a file that somebody else wrote.
    let plain = |name: &str| name.chars().filter(|c| !c.is_control()).collect();
    build_receivers(to).iter().map(|receiver| plain(receiver.name())).collect()
}

impl Session {
    /// Starts a notifier for a job; it listens until all senders are dropped. `on_record` gets the
    /// notifier's own records.
    ///
    /// Returns `None` if the job has no receiver.
    pub(crate) fn start_notifier(
        &self,
        view: &JobView,
        writer: &Arc<dyn JournalWriter>,
        on_record: impl Fn(JournalEntry) + Send + Sync + 'static,
    ) -> Option<UnboundedSender<NotifierEvent>> {
        // If the paths cannot be moved, the delivery reports the file that it misses.
        let moved = self.with_own_paths(view.notices.settings().clone());
        let receivers = build_receivers(moved.as_ref().unwrap_or(view.notices.settings()));
        if receivers.is_empty() {
            return None;
        }
        let (store, clock) = (writer.clone(), self.clock.clone());
        let notifier = Notifier::new(view.clone(), store, clock, receivers, on_record);
        let ((sender, inbox), (cancel, cancelled)) = (unbounded_channel(), oneshot::channel());
        let (job, task) =
            (view.definition.job.clone(), tokio::spawn(notifier.run(inbox, cancelled)));
        self.notifiers.add(NotifierTask { job, cancel, task });
        Some(sender)
    }

    /// Delivers the missing notices of a job that does not continue. Its last process may have died
    /// before it delivered them.
    pub(crate) fn deliver_missed_notices(&self, view: &JobView, writer: &Arc<dyn JournalWriter>) {
        // Dropping the sender tells the notifier that no more events come.
        drop(self.start_notifier(view, writer, |_| {}));
    }

    /// Waits a limited time for the remaining deliveries, and reports the undelivered notices. Does
    /// not wait if the operator detached or asks to stop.
    pub(crate) async fn flush_notices(&self, ended: impl Iterator<Item = &JobOutcome>) {
        let ended: Vec<&JobOutcome> = ended.collect();
        let is_detached = ended.iter().any(|job| job.end.is_none());
        let notifiers = self.notifiers.take();
        if notifiers.is_empty() {
            return;
        }
        let (mut tasks, mut cancel) = (Vec::new(), Vec::new());
        for NotifierTask { job, cancel: one, task } in notifiers {
            tasks.push((job, task));
            cancel.push(one);
        }
        let all = async {
            let mut undelivered = Vec::new();
            for (job, task) in tasks {
                // A notifier that panicked has already printed that.
                undelivered.push((job, task.await.unwrap_or_default()));
            }
            undelivered
        };
        tokio::pin!(all);
        let silent_wait = if is_detached { Duration::ZERO } else { SILENT_WAIT };
        let mut undelivered = match timeout(silent_wait, &mut all).await {
            Ok(undelivered) => undelivered,
            Err(_) => {
                if !is_detached {
                    let way_out = if self.caller.is_attended() {
                        "; press Ctrl-C to stop waiting"
                    } else {
                        ""
                    };
                    self.caller.report(&format!(
                        "waiting up to {} s for the last notifications to be delivered{way_out}",
                        DELIVERY_TIMEOUT.as_secs()
                    ));
                    tokio::select! {
                        () = self.caller.wait_for_stop() => {}
                        () = sleep(DELIVERY_TIMEOUT - SILENT_WAIT) => {}
                        undelivered = &mut all => return self.report_undelivered(undelivered),
                    }
                }
                drop(cancel);
                all.await
            }
        };
        // The new owner of such a job delivers the rest.
        let is_handed_over = |id: &JobId| {
            ended.iter().any(|job| job.is_handed_over && job.view.definition.job == *id)
        };
        undelivered.retain(|(job, _)| !is_handed_over(job));
        self.report_undelivered(undelivered);
    }

    fn report_undelivered(&self, undelivered: Vec<(JobId, Vec<Undelivered>)>) {
        for (job, undelivered) in undelivered {
            for Undelivered { receiver, notices, last_error } in undelivered {
                let last_error =
                    if last_error.is_empty() { last_error } else { format!(": {last_error}") };
                let what = quorate_views::counted(notices, "notification");
                let retry = self
                    .caller
                    .is_attended()
                    .then(|| format!("; run `quorate continue {job}` to try again"));
                self.caller.report(&format!(
                    "could not deliver {what} of job {job} to {receiver}{last_error}{}",
                    retry.unwrap_or_default()
                ));
            }
        }
    }
}
