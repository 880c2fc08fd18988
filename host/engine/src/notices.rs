//! Telling those who don't watch: a teller beside each job, and at its end a while for what is
//! left.
use crate::{Ended, Error, Session, tellers::Telling};
use quorate_journal::{JobView, Notify, Stamped};
use quorate_notify::{CommandLine, Web};
use quorate_ports::{JobId, Receiver};
use quorate_runner::{Heard, Teller, Untold};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::{
    sync::{
        mpsc::{UnboundedSender, unbounded_channel},
        oneshot,
    },
    time::{sleep, timeout},
};

/// How long the end of a request waits until everybody was told.
const PATIENCE: Duration = Duration::from_secs(30);

/// How long it waits without a word.
const SHORT: Duration = Duration::from_secs(2);

/// Whether those can be told that a person named.
///
/// # Errors
/// What can't be told anything, or a file that holds no address.
pub(crate) fn check(notify: &Notify) -> Result<(), Error> {
    notify.check().map_err(Error::usage)?;
    for path in &notify.url_files {
        let web = Web::in_file(path.clone());
        web.address().map_err(|why| Error::usage(format!("{}: {why}", web.name())))?;
    }
    Ok(())
}

/// The same as a job keeps it, whatever directory those run in who tell of it later.
///
/// # Errors
/// The directory of this process can't be named, or a file can't.
pub(crate) fn kept(notify: &Notify) -> Result<Notify, Error> {
    let unnamed = |path: &Path| {
        Error::usage(format!("{}: its name isn't UTF-8, and a job keeps it", path.display()))
    };
    let mut kept = notify.clone();
    for path in &mut kept.url_files {
        *path = std::path::absolute(&path)
            .map_err(|error| Error::usage(format!("{}: {error}", path.display())))?;
        path.to_str().ok_or_else(|| unnamed(path))?;
    }
    if !kept.commands.is_empty() && kept.directory.is_none() {
        let directory = std::env::current_dir().map_err(|error| {
            let what = "the directory that --notify would run its command in can't be named";
            Error::usage(format!("{what}: {error}"))
        })?;
        kept.directory = Some(directory.to_str().ok_or_else(|| unnamed(&directory))?.to_owned());
    }
    Ok(kept)
}

/// Those who are told, in the order in which a job counts them.
fn receivers(to: &Notify) -> Vec<Arc<dyn Receiver>> {
    let command = |line| CommandLine::new(line, to.directory.as_deref().map(Path::new));
    let commands = to.commands.iter().map(|line| Arc::new(command(line)) as _);
    let urls = to.urls.iter().map(|address| Arc::new(Web::at(address.clone())) as _);
    let files = to.url_files.iter().map(|path| Arc::new(Web::in_file(path.clone())) as _);
    commands.chain(urls).chain(files).collect()
}

/// Those who are told, for people.
pub(crate) fn names(to: &Notify) -> Vec<String> {
    // They may come from a file that somebody else wrote.
    let plain = |name: &str| name.chars().filter(|c| !c.is_control()).collect();
    receivers(to).iter().map(|receiver| plain(receiver.name())).collect()
}

impl Session {
    /// Tells of a job from now on, until nobody has anything more to say here; none where nobody is
    /// told. `shown` gets the teller's own records.
    pub(crate) fn tells(
        &self,
        view: &JobView,
        shown: impl Fn(Stamped) + Send + Sync + 'static,
    ) -> Option<UnboundedSender<Heard>> {
        let receivers = receivers(view.notices.to());
        if receivers.is_empty() {
            return None;
        }
        let (store, clock) = (self.store.clone(), self.clock.clone());
        let teller = Teller::new(view.clone(), store, clock, receivers, shown);
        let ((heard, hears), (enough, has_enough)) = (unbounded_channel(), oneshot::channel());
        let (job, task) = (view.created.job.clone(), tokio::spawn(teller.run(hears, has_enough)));
        self.tellers.add(Telling { job, enough, task });
        Some(heard)
    }

    /// Tells what is missing of a job that doesn't go on: the process that ran it may have died
    /// before everybody was told.
    pub(crate) fn tells_missing(&self, view: &JobView) {
        // Nobody has anything more to say to the teller.
        drop(self.tells(view, |_| {}));
    }

    /// Waits for what is left to tell, but not for long, and not for somebody who wants to leave.
    /// What nobody has by then is said.
    pub(crate) async fn last_notices(&self, ended: impl Iterator<Item = &Ended>) {
        let ended: Vec<&Ended> = ended.collect();
        let is_left = ended.iter().any(|job| job.end.is_none());
        let tellers = self.tellers.take();
        if tellers.is_empty() {
            return;
        }
        let (mut tasks, mut enough) = (Vec::new(), Vec::new());
        for Telling { job, enough: one, task } in tellers {
            tasks.push((job, task));
            enough.push(one);
        }
        let all = async {
            let mut untold = Vec::new();
            for (job, task) in tasks {
                // One that panicked has said so.
                untold.push((job, task.await.unwrap_or_default()));
            }
            untold
        };
        tokio::pin!(all);
        let patience = if is_left { Duration::ZERO } else { SHORT };
        let mut untold = match timeout(patience, &mut all).await {
            Ok(untold) => untold,
            Err(_) => {
                if !is_left {
                    self.caller.tell(&format!(
                        "somebody is still being told of the end: that is waited for, {} s at most; Ctrl-C ends it",
                        PATIENCE.as_secs()
                    ));
                    tokio::select! {
                        () = self.caller.stopped() => {}
                        () = sleep(PATIENCE - SHORT) => {}
                        untold = &mut all => return self.say(untold),
                    }
                }
                drop(enough);
                all.await
            }
        };
        // Whoever has such a job by now tells the rest of it.
        let is_given_away =
            |id: &JobId| ended.iter().any(|job| job.is_given_away && job.view.created.job == *id);
        untold.retain(|(job, _)| !is_given_away(job));
        self.say(untold);
    }

    fn say(&self, untold: Vec<(JobId, Vec<Untold>)>) {
        for (job, untold) in untold {
            for Untold { receiver, notices, why } in untold {
                let why = if why.is_empty() { why } else { format!(": {why}") };
                let what = quorate_views::counted(notices, "notice");
                self.caller.tell(&format!(
                    "{receiver} doesn't have {what} of job {job}{why}; `quorate continue {job}` tries again"
                ));
            }
        }
    }
}
