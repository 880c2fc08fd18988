//! Whom an engine works for: a command line, a server, a test.
use crate::{Error, Heritage, Wanted, named_file::Files};
use quorate_journal::{JobView, Stamped};
use quorate_ports::{BoxFuture, JobId, Secret};
use quorate_runner::{Live, Stop};
use quorate_schedule::End;
use std::{fmt, future::ready, io::Read, path::Path, sync::Arc};
use tokio::sync::{mpsc::UnboundedReceiver, watch};

/// What the runners of several jobs tell, each event with its job's place.
pub type Events = UnboundedReceiver<(usize, Live)>;

/// Jobs that are shown while they run.
pub struct Showing {
    /// What is asked of them meanwhile.
    pub stop: watch::Receiver<Stop>,
    /// The jobs as they are when all events have come.
    pub views: BoxFuture<'static, Vec<JobView>>,
}

/// Why jobs of a request weren't begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotBegun {
    /// So many nodes were started as were allowed (`--stop-after`).
    StopAfter,
    /// On request.
    Requested,
    /// A job before them didn't end well.
    Failed,
}

/// Who has a job that its process was to leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeper {
    /// That process.
    This,
    /// Another, which goes on with it.
    Another,
    /// Nobody: the one that took it over is gone.
    Nobody,
}

/// Whoever started an engine's work: it is told what happens, asked what only it knows, and shown
/// the jobs that run. Whatever isn't implemented says nothing, knows nothing, and consents.
pub trait Client: Send + Sync {
    /// A line for a person: what the engine does, or what they should know.
    fn tell(&self, _line: &str) {}

    /// Reports an error that does not end the request.
    fn warn(&self, error: &Error) {
        self.tell(&error.to_string());
    }

    /// A secret; none: nobody can be asked, or whoever was doesn't want to answer.
    fn secret(&self, _wanted: Wanted<'_>) -> Option<Secret> {
        None
    }

    /// What `-` names in place of a file, for who has such a thing.
    fn standard_input(&self) -> Option<Box<dyn Read>> {
        None
    }

    /// Whether a job may begin that no order keeps from costing a keyspace its level.
    fn consents<'a>(&'a self, _warnings: &'a [String]) -> BoxFuture<'a, bool> {
        Box::pin(ready(true))
    }

    /// A job that doesn't run yet was written down, or more of it.
    fn recorded(&self, _view: &JobView, _record: &Stamped) {}

    /// Jobs begin to run. Whoever takes one over from this process needs the heritage.
    fn show(&self, views: Vec<JobView>, events: Events, _heritage: Heritage) -> Showing {
        Showing { stop: watch::channel(Stop::No).1, views: Box::pin(fold(views, events)) }
    }

    /// Who has a job that may be left, once that is known.
    fn keeper<'a>(&'a self, _job: &'a JobId) -> BoxFuture<'a, Keeper> {
        Box::pin(ready(Keeper::This))
    }

    /// A job is over; none: it was left while nodes ran.
    fn ended(&self, _view: &JobView, _end: Option<&End>) {}

    /// The jobs of these clusters weren't begun.
    fn not_begun(&self, _clusters: &[String], _why: NotBegun) {}

    /// Comes to its end when this is asked to stop while no job runs.
    fn stopped(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::pending())
    }

    /// Whether this was ever asked to stop.
    fn was_stopped(&self) -> bool {
        false
    }
}

/// The jobs after all events.
async fn fold(mut views: Vec<JobView>, mut events: Events) -> Vec<JobView> {
    while let Some((place, event)) = events.recv().await {
        if let Live::Record(record) = event {
            // What the runner wrote follows what it wrote before.
            let _ = views[place].apply(&record);
        }
    }
    views
}

/// One request of a client, with the files that it names.
#[derive(Clone)]
pub struct Caller {
    client: Arc<dyn Client>,
    files: Arc<Files>,
    /// What was told to this process, or to the one before it.
    pub(crate) heritage: Heritage,
}

impl Caller {
    /// A request of this client.
    pub fn new(client: Arc<dyn Client>) -> Self {
        Self { client, files: Arc::default(), heritage: Heritage::default() }
    }

    /// The same for a process that takes jobs over.
    pub(crate) fn heir(&self, heritage: Heritage) -> Self {
        Self { client: self.client.clone(), files: Arc::default(), heritage }
    }

    /// A secret: known already, or asked for.
    pub(crate) fn secret(&self, wanted: Wanted<'_>) -> Option<Secret> {
        let known = self.heritage.secret(wanted);
        known.or_else(|| self.client.secret(wanted).inspect(|it| self.heritage.learn(wanted, it)))
    }

    /// The next request of the same client: it reads all files anew.
    pub(crate) fn anew(&self) -> Self {
        Self::new(self.client.clone())
    }

    /// The text of a file that a flag names; see [`Files::text_of`].
    pub(crate) fn text_of(&self, flag: &str, path: &Path) -> Result<Arc<str>, Error> {
        self.files.text_of(flag, path, || self.client.standard_input())
    }
}

impl std::ops::Deref for Caller {
    type Target = dyn Client;

    fn deref(&self) -> &Self::Target {
        &*self.client
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Caller")
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) struct Nobody;

    impl Client for Nobody {}

    /// Who says nothing and knows nothing.
    pub(crate) fn nobody() -> Caller {
        Caller::new(Arc::new(Nobody))
    }
}
