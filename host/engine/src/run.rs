//! Running jobs that exist, to their end: one, or those of several clusters side by side.
use crate::{
    Error, Keeper, Session, Showing, descriptors::ready, lease::LeaseTerms, operator::operator,
    variables::NodeVariables,
};
use quorate_journal::JobView;
use quorate_ports::{Cluster, CommandHost, Logins, StoreError, StrategyHost, Transport, Victim};
use quorate_runner::{
    Deps, Heard, Leased, Live, RunnerError, Stop, TakeUp, Uploads, drive_with_fences,
};
use quorate_schedule::End;
use quorate_store::{FileOutputs, JobLock};
use std::sync::Arc;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};
use tracing::Instrument;

/// A job that is written down and held by this process.
pub(crate) struct Begun {
    pub(crate) view: JobView,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
    pub(crate) variables: NodeVariables,
    pub(crate) lock: JobLock,
    /// The jobs that its lease passes over.
    pub(crate) victims: Vec<Victim>,
}

/// What the jobs have in common.
pub(crate) struct Run<'a> {
    pub(crate) session: &'a Session,
    pub(crate) logins: Arc<dyn Logins>,
    /// Where actions and queries go: the same, or this machine.
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) command: Arc<dyn CommandHost>,
    pub(crate) take_up: TakeUp,
    pub(crate) terms: LeaseTerms,
    pub(crate) uploads: Uploads,
}

/// A job after its run.
#[derive(Clone, Debug)]
pub struct Ended {
    /// The job.
    pub view: JobView,
    /// How it ended; none: it was left while nodes ran.
    pub end: Option<End>,
    /// Another process goes on with it.
    pub is_given_away: bool,
}

type Driven = Result<Option<End>, RunnerError>;

impl Run<'_> {
    /// Runs the jobs to their ends, and has them shown.
    ///
    /// # Errors
    /// This process may not hold so many connections; the journal of one can't be written any more.
    pub(crate) async fn drive_on(self, jobs: Vec<Begun>) -> Result<Vec<Ended>, Error> {
        let client = &self.session.caller;
        ready(client, &*self.logins, jobs.iter().map(|job| &job.view)).await?;
        let (shown, events) = mpsc::unbounded_channel();
        // Before anything runs that would have to be waited for.
        let views = jobs.iter().map(|job| job.view.clone()).collect();
        let Showing { stop, views: watching } = client.show(views, events, client.heritage.clone());
        let watching = tokio::spawn(watching);
        let mut driving = JoinSet::new();
        let mut locks = Vec::new();
        let mut tellers = Vec::new();
        for (place, begun) in jobs.into_iter().enumerate() {
            let Begun { view, strategy, variables, lock, victims } = begun;
            let watching = shown.downgrade();
            let heard = self.session.tells(&view, move |record| {
                // Nobody may be watching any more.
                if let Some(shown) = watching.upgrade() {
                    let _ = shown.send((place, Live::Record(record)));
                }
            });
            let live = tagged(place, shown.clone(), heard.clone());
            tellers.push(heard);
            client.heritage.learn_victims(&victims);
            let leased = self.terms.of(&self.logins, &view, victims);
            let span = tracing::info_span!("job", id = %view.created.job);
            tracing::info!(parent: &span, command = %view.created.command.name, "runner started");
            let driven = self.drive(view, strategy, variables, leased, live, stop.clone());
            let driven = driven.instrument(span);
            driving.spawn(async move { (place, driven.await) });
            locks.push(Some(lock));
        }
        drop(shown);
        let mut ends: Vec<(usize, Driven)> = Vec::new();
        while let Some(joined) = driving.join_next().await {
            let (place, end) = unwound(joined)?;
            // Others may run for hours: nobody waits for them to have this one go on.
            locks[place].take();
            ends.push((place, end));
        }
        let views = unwound(watching.await)?;
        ends.sort_by_key(|(place, _)| *place);
        let (mut ended, mut broken) = (Vec::new(), None);
        for (((_, end), view), heard) in ends.into_iter().zip(views).zip(tellers) {
            let keeper = match end {
                Ok(Some(_)) => Keeper::This,
                _ => client.keeper(&view.created.job).await,
            };
            let is_given_away = keeper == Keeper::Another;
            let end = match end {
                // Whoever takes it over may be quicker than this process's leaving.
                Err(RunnerError::Store(StoreError::Deposed(_))) if keeper != Keeper::This => {
                    Ok(None)
                }
                end => end,
            };
            match end {
                Ok(end) => {
                    client.ended(&view, end.as_ref());
                    ended.push(Ended { view, end, is_given_away });
                }
                Err(error) => {
                    // Whoever took the job over has its nodes as well.
                    if !matches!(error, RunnerError::Store(StoreError::Deposed(_))) {
                        client.ended(&view, None);
                        // A teller listens until all that speak to it are gone.
                        if let Some(heard) = heard {
                            let _ = heard.send(Heard::Broken(error.to_string()));
                        }
                    }
                    let hint = format!("quorate show {}", view.created.job);
                    broken = Some(Error::lost(&error).hint(hint).because(error));
                }
            }
        }
        broken.map_or(Ok(ended), Err)
    }

    fn drive(
        &self,
        view: JobView,
        strategy: Option<Arc<dyn StrategyHost>>,
        variables: NodeVariables,
        leased: Option<Leased>,
        live: mpsc::UnboundedSender<Live>,
        stop: watch::Receiver<Stop>,
    ) -> impl Future<Output = Driven> + Send + 'static {
        let fences = self.terms.fences(&self.logins, &*self.cluster, &view);
        let deps = Deps {
            transport: self.transport.clone(),
            store: self.session.store.clone(),
            control: self.session.store.clone(),
            operator: operator(),
            outputs: Arc::new(FileOutputs::new(&self.session.home)),
            command: self.command.clone(),
            strategy,
            clock: self.session.clock.clone(),
            cluster: self.cluster.clone(),
            variables,
            uploads: self.uploads.clone(),
            leased,
        };
        drive_with_fences(deps, fences, view, self.take_up.clone(), live, stop)
    }
}

/// A sender whose messages arrive with the job's place. Whoever tells of the job hears what it
/// needs of them.
fn tagged(
    place: usize,
    to: mpsc::UnboundedSender<(usize, Live)>,
    heard: Option<mpsc::UnboundedSender<Heard>>,
) -> mpsc::UnboundedSender<Live> {
    let (live, mut events) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some(event) = events.recv().await {
            let told = match &event {
                Live::Record(record) => Some(Heard::Record(record.clone())),
                Live::JournalWaits(why) => Some(Heard::JournalWaits(why.clone())),
                Live::Output { .. } | Live::Holds(_) => None,
            };
            if let (Some(heard), Some(told)) = (&heard, told) {
                let _ = heard.send(told);
            }
            // Whoever watched may be gone; the job isn't hurt.
            let _ = to.send((place, event));
        }
    });
    live
}

fn unwound<T>(joined: Result<T, tokio::task::JoinError>) -> Result<T, Error> {
    match joined {
        Ok(value) => Ok(value),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Err(error) => Err(Error::lost(&error).because(error)),
    }
}
