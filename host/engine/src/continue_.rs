//! Taking a job up again: what was cut off goes on, what wasn't started runs.
mod correction;
mod preflight;

use crate::{
    Ended, Error, Heritage, Session,
    edges::{Asking, Way, connect, through},
    lease::{LeaseTerms, nonce_of},
    moved_nodes::{Again, Found, found_before},
    news::News,
    nodetool_call, notices,
    passwords::Needed,
    plugins::look_at_plugins,
    remembered::{login_of, nodetool_of, spec_of},
    run::{Begun, Run},
    uploads,
    variables::{NodeVariables, Variables},
};
use preflight::start_none;
use quorate_journal::{Created, JobView, Notify, Record, Stamped};
use quorate_ports::{CommandHost, JobId, Logins, StoreError, StrategyHost, Victim};
use quorate_ring::NodeId;
use quorate_runner::{NotTakenUp, Retry, TakeUp};
use quorate_schedule::{End, Phase};
use quorate_spec::{Cql, LeaseWish, Nodetool, PasswordFrom, Renotify, Sudo};
use quorate_store::JobLock;
use quorate_views::{counted, duration};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// How a job goes on. What isn't said is as it was when the job began, but for `stop_after`.
#[derive(Clone, Debug, Default)]
pub struct Continue {
    /// The job's id, or how it begins.
    pub job: String,
    /// No more than so many nodes are started this time.
    pub stop_after: Option<u32>,
    /// The job stops before no stage up to this one.
    pub yes_through: Option<String>,
    /// Nodes that failed are run again.
    pub retry_failed: bool,
    /// So are those of which it isn't known what their command did; what still runs there is ended
    /// first.
    pub retry_lost: bool,
    /// These nodes are run again, whatever became of them; what still runs there is ended first.
    pub retry: Vec<String>,
    /// How sudo is called from now on.
    pub sudo: Option<Sudo>,
    /// The command's `--service` from now on.
    pub service: Option<String>,
    /// This time, nodes may start that have been down longer than `gc_grace_seconds`.
    pub allow_long_down: bool,
    /// The job goes on although it was cancelled.
    pub reopen: bool,
    /// The job is taken from the process that has it, which may sleep.
    pub take_over: bool,
    /// The run of that process goes on, with what bounds it.
    pub same_run: bool,
    /// How it stands to jobs of others this time.
    pub lease: LeaseWish,
    /// A job that was made longer ago is refused, in milliseconds.
    pub max_age_ms: Option<u64>,
    /// A file that says how nodes are reached by now that aren't reached as before.
    pub host_map: Option<PathBuf>,
    /// The password that nodes are logged in to with, where the job needed one.
    pub password: Option<PasswordFrom>,
    /// How nodetool is called by now; its time limit stays the job's.
    pub nodetool: Nodetool,
    /// How nodes are asked over CQL by now.
    pub cql: Cql,
    /// The variables of single hosts, again.
    pub hosts_variables: Option<PathBuf>,
    /// Who is told from now on without watching.
    pub notify: Renotify,
}

impl Session {
    /// Goes on with a job, and stays until it is over.
    ///
    /// # Errors
    /// There is no such job, nothing of it is left to run, or what is left can't be taken up; its
    /// nodes aren't found, or can't take it.
    pub async fn go_on(&self, how: &Continue) -> Result<Vec<Ended>, Error> {
        let session = self.anew();
        let ended = session.go_on_once(how).await;
        session.last_notices(ended.iter().flatten()).await;
        ended
    }

    async fn go_on_once(&self, how: &Continue) -> Result<Vec<Ended>, Error> {
        let began = self.clock.now();
        let job = self.store.find(&how.job)?;
        // A mistake in it must not end a job that is well: nothing is taken from anybody before.
        let notify = self.told_from_now_on(&job, &how.notify)?;
        let mut earlier = None;
        let lock = match JobLock::take(&self.home, &job) {
            Err(StoreError::Busy { .. }) if how.take_over => {
                // Nothing is taken from a process that may be well where the job can't go on.
                match self.prepare(how, &job, None, began).await? {
                    // What was asked of it is written down in that process's stead.
                    Prepared::Over(over) if !over.news.0.is_empty() && !how.same_run => {}
                    Prepared::Over(over) => return self.told_over(*over),
                    Prepared::Ready(ready) => earlier = Some(*ready),
                }
                // The database first: where it can't be written, that process keeps the job.
                self.store.take_over(&job)?;
                JobLock::take_from(&self.home, &job)?
            }
            Err(StoreError::Busy { .. }) if how.only_asks() => {
                return self.ask_there(&job, how).await;
            }
            Err(busy @ StoreError::Busy { .. }) => {
                return Err(how.refused_by(&job, &busy));
            }
            lock => lock?,
        };
        // From here on whoever had it writes nothing more, and so sends nothing.
        if earlier.is_none() {
            self.store.take_over(&job)?;
        }
        self.is_here(&job, how.take_over).await?;
        if let Some(notify) = notify {
            let record = Record::Notify(Box::new(notify));
            self.append(&job, &[Stamped { at: self.clock.now(), record }]).await?;
        }
        let prepared = match earlier {
            // It was well a moment ago, and what it found counts. Nobody is asked anything while
            // nobody has the job.
            Some(earlier) if how.same_run => self.on(how, &job, earlier, began),
            earlier => self.prepare(how, &job, earlier.map(|earlier| earlier.way), began).await,
        };
        let ready = match prepared {
            Ok(Prepared::Ready(ready)) => *ready,
            Ok(Prepared::Over(over)) => {
                self.write_down(&over.view, &over.news).await?;
                self.tells_missing(&over.view);
                return self.told_over(*over);
            }
            Err(error) => {
                self.view(&job).iter().for_each(|view| self.tells_missing(view));
                return Err(error);
            }
        };
        let Ready { view, news, take_up, command, strategy, variables, way, .. } = ready;
        overview(&view, &take_up).iter().for_each(|line| self.caller.tell(line));
        self.write_down(&view, &news).await?;
        let Way { logins, transport, cluster } = way;
        let (terms, victims, uploads) = (ready.terms, ready.victims, ready.uploads);
        let run =
            Run { session: self, transport, cluster, logins, command, take_up, terms, uploads };
        run.drive_on(vec![Begun { view, strategy, variables, lock, victims }]).await
    }

    /// Who is told of a job from now on; none: nothing is said of it.
    fn told_from_now_on(&self, job: &JobId, now: &Renotify) -> Result<Option<Notify>, Error> {
        if *now == Renotify::default() {
            return Ok(None);
        }
        notices::check(&Notify::default().changed(now.clone()))?;
        notices::kept(&self.view(job)?.notices.to().changed(now.clone())).map(Some)
    }

    /// A job that was looked at while another process ran it, as that process left it.
    fn on(
        &self,
        how: &Continue,
        job: &JobId,
        earlier: Ready,
        began: u64,
    ) -> Result<Prepared, Error> {
        let records = self.store.read(job)?;
        let mut view = JobView::fold(&records).map_err(|error| Error::from(error).at(job))?;
        let mut news = News::default();
        self.instructed_meanwhile(how, &mut view, &mut news, began)?;
        found_before(&earlier.view, &earlier.news, &mut view, &mut news)?;
        match TakeUp::on(&view, &records) {
            Err(NotTakenUp::NothingLeft) => self.nothing_left(view, news, NotTakenUp::NothingLeft),
            Err(why) => Err(refusal(&view, why)),
            Ok(take_up) => Ok(Prepared::Ready(Box::new(Ready { view, news, take_up, ..earlier }))),
        }
    }

    /// Nothing of a job is left to do. That may be news: whoever ran it last came to no end, or
    /// somebody has skipped or cancelled what was left.
    fn nothing_left(
        &self,
        mut view: JobView,
        mut news: News,
        why: NotTakenUp,
    ) -> Result<Prepared, Error> {
        let now = self.clock.now();
        let end = view.job.clone().ended_meanwhile(now);
        news.learn(now, &mut view, end.into_iter().map(Record::Step).collect())?;
        Ok(Prepared::Over(Box::new(Over { view, news, why })))
    }

    /// Whoever has a job go on until it is done, hears so; anybody else why it doesn't go on.
    fn told_over(&self, Over { view, why, .. }: Over) -> Result<Vec<Ended>, Error> {
        let end = view.job.end().cloned();
        if why != NotTakenUp::NothingLeft || end != Some(End::Completed) {
            return Err(refusal(&view, why));
        }
        let job = &view.created.job;
        self.caller.tell(&format!("job {job} is done; see `quorate show {job}`"));
        Ok(vec![Ended { view, end, is_given_away: false }])
    }

    /// Writes down what was found out, and tells it.
    async fn write_down(&self, view: &JobView, news: &News) -> Result<(), Error> {
        if !news.0.is_empty() {
            self.append(&view.created.job, &news.0).await?;
            news.0.iter().for_each(|record| self.caller.recorded(view, record));
        }
        Ok(())
    }

    /// Goes on with a job in the stead of the process that runs it, which passes on what it knows,
    /// and stays until the job is over.
    ///
    /// # Errors
    /// As [`go_on`](Self::go_on); the job stays with the other process then, unless it is gone.
    pub async fn inherit(&self, job: &JobId, heritage: Heritage) -> Result<Vec<Ended>, Error> {
        let how = Continue {
            job: job.0.clone(),
            same_run: true,
            take_over: true,
            nodetool: heritage.nodetool().unwrap_or_default(),
            cql: heritage.cql(),
            lease: heritage.lease(),
            ..Continue::default()
        };
        let session = self.heir(heritage);
        let ended = session.go_on_once(&how).await;
        session.last_notices(ended.iter().flatten()).await;
        ended
    }

    /// Reads a job, and looks whether it can go on. Nothing is written. `way`: as an earlier look
    /// found it; `began`: when it was asked to go on.
    async fn prepare(
        &self,
        how: &Continue,
        job: &JobId,
        way: Option<Way>,
        began: u64,
    ) -> Result<Prepared, Error> {
        let records = self.store.read(job)?;
        let mut view = JobView::fold(&records).map_err(|error| Error::from(error).at(job))?;
        let mut news = News::default();
        self.instructed_meanwhile(how, &mut view, &mut news, began)?;
        let age = self.clock.now().saturating_sub(view.created_at);
        if let Some(most) = how.max_age_ms.filter(|most| age > *most) {
            let (age, most) = (duration(age), duration(most));
            let what = format!("job {job} was made {age} ago, --max-job-age allows {most}");
            return Err(Error::unreadable(what));
        }
        let retry = Retry { failed: how.retry_failed, lost: how.retry_lost };
        let take_up = match how.same_run {
            true => TakeUp::on(&view, &records),
            false => TakeUp::of(&view, &records, retry),
        };
        let take_up = match take_up {
            // A call that is refused changes nothing of what was decided before.
            Err(why @ (NotTakenUp::NothingLeft | NotTakenUp::Cancelled(_)))
                if how.retry.is_empty() =>
            {
                if how.yes_through.is_some() {
                    let how = Continue { yes_through: None, ..how.clone() };
                    return Box::pin(self.prepare(&how, job, way, began)).await;
                }
                return self.nothing_left(view, news, why);
            }
            take_up => take_up.map_err(|why| refusal(&view, why))?,
        };
        let mut take_up = TakeUp { stop_after: take_up.stop_after.or(how.stop_after), ..take_up };
        drop(records);
        self.replace_lost_components(&take_up, &mut view, &mut news).await?;
        let corrected = correction::records(self, how, &view, &take_up).await?;
        news.learn(self.clock.now(), &mut view, corrected)?;
        // The run of a process that passes it on was allowed when it began.
        if !how.same_run {
            look_at_plugins(self, &mut take_up, &view)?;
        }
        let permissions = self.components.permissions_of(&view)?;
        let command = self.components.command_with(&view.created, permissions).await?;
        let strategy = self.components.strategy_of(&view.created).await?;
        let (manifest, values) = (command.manifest(), &view.created.command.arguments);
        let uploads = spec_of(&view.created)?.map(|spec| uploads::reopen(manifest, spec, values));
        let (uploads, gone) = uploads.unwrap_or_default();
        match gone {
            // The process that passes the job on still has the file open.
            Some(error) if how.same_run => return Err(error),
            Some(error) => self.caller.tell(&start_none(&mut take_up, error)?),
            None => {}
        }
        let way = way.map_or_else(|| self.way(how, &view.created), Ok)?;
        let Way { logins, cluster, .. } = &way;
        let variables = variables(self, how.hosts_variables.as_deref(), &view, &**logins).await?;
        let again = Again {
            session: self,
            logins,
            cluster,
            host_map: how.host_map.as_deref(),
            retried: &take_up.again,
            cut_off: &take_up.cut_off,
            same_run: how.same_run,
        };
        let Found { down, waits } = again.find(&mut view, &mut news).await?;
        if waits {
            take_up.only_go_on();
        }
        let dir = login_of(&view.created)?.lease_dir;
        let terms = LeaseTerms { dir, wish: how.lease.clone() };
        self.caller.heritage.learn_lease(&how.lease);
        // The process before has looked at those that it hasn't started yet, and has the lease.
        let mut victims = self.caller.heritage.victims();
        if !how.same_run {
            victims = look_for_others(self, &way, &terms, &mut take_up, &view).await?;
            preflight::check(self, how, &way, &mut take_up, down, &mut view, &mut news).await?;
        }
        Ok(Prepared::Ready(Box::new(Ready {
            view,
            news,
            take_up,
            command,
            strategy,
            variables,
            uploads,
            way,
            terms,
            victims,
        })))
    }

    /// How the nodes of a job are reached and asked by now. May ask for passwords.
    fn way(&self, how: &Continue, created: &Created) -> Result<Way, Error> {
        let mut login = login_of(created)?;
        let needed = if login.password.is_some() { Needed::ByTheJob } else { Needed::IfNamed };
        login.password.clone_from(&how.password);
        let logins = connect(&self.caller, &login, needed)?;
        self.caller.heritage.learn_nodetool(&how.nodetool);
        let nodetool = nodetool_of(created, &how.nodetool)?;
        let call = nodetool_call::call(&self.caller, &nodetool, &created.place)?;
        // A process that passes its job on tells all, with what it has read from files.
        let before = spec_of(created)?.filter(|_| !how.same_run).map(|spec| spec.cql.clone());
        let cql = &how.cql.clone().or(before.unwrap_or_default());
        let (place, nodetool_timeout_ms) = (&created.place, nodetool.timeout_ms);
        let transport = through(self, &logins, place)?;
        let asking = Asking { call: &call, nodetool_timeout_ms, cql, place };
        Way::new(&self.caller, logins, transport, asking)
    }
}

/// What there is to do for a job.
enum Prepared {
    /// Nothing.
    Over(Box<Over>),
    /// It can go on.
    Ready(Box<Ready>),
}

/// A job of which nothing is left to do.
struct Over {
    view: JobView,
    /// What was found out and isn't in the journal yet. The view has it.
    news: News,
    why: NotTakenUp,
}

/// A job that can go on, and what it takes.
struct Ready {
    view: JobView,
    /// What was found out and isn't in the journal yet. The view has it.
    news: News,
    take_up: TakeUp,
    command: Arc<dyn CommandHost>,
    strategy: Option<Arc<dyn StrategyHost>>,
    variables: NodeVariables,
    uploads: quorate_runner::Uploads,
    way: Way,
    terms: LeaseTerms,
    /// The jobs that its lease passes over.
    victims: Vec<Victim>,
}

/// While another job has the lease, nothing of this one begins. A node in the middle of its
/// command, which may be stopped, goes on all the same.
async fn look_for_others(
    session: &Session,
    way: &Way,
    terms: &LeaseTerms,
    take_up: &mut TakeUp,
    view: &JobView,
) -> Result<Vec<Victim>, Error> {
    let (topology, hosts) = (view.job.topology(), view.roster.hosts.as_slice());
    let own = (&view.created, nonce_of(view));
    match terms.look(session, &way.logins, own, &view.former, topology, hosts).await {
        Err(_) if terms.can_wait(session, view.job.policy()) => Ok(Vec::new()),
        Err(error) => {
            session.caller.tell(&start_none(take_up, error)?);
            Ok(Vec::new())
        }
        victims => victims,
    }
}

/// The variables of single nodes, given again: a job keeps their names only.
async fn variables(
    session: &Session,
    file: Option<&Path>,
    view: &JobView,
    transport: &dyn Logins,
) -> Result<NodeVariables, Error> {
    let inherited = session.caller.heritage.variables();
    if let (None, None, Some(name)) = (file, &inherited, view.created.variables.first()) {
        let job = &view.created.job;
        let what = format!(
            "job {job} gives single nodes variables, {name} among them; their values aren't kept"
        );
        return Err(Error::usage(what).hint("add --hosts-variables FILE again"));
    }
    let variables = match (file, inherited) {
        (None, Some(text)) => Variables::of("as before".into(), &text)?,
        (file, _) => Variables::read(&session.caller, file)?,
    };
    let names = variables.names();
    if let Some(name) = view.created.variables.iter().find(|name| !names.contains(*name)) {
        let what = format!("--hosts-variables gives no node {name}, which some had before");
        return Err(Error::usage(what).hint("a command would run without it"));
    }
    let of_nodes = variables.of_nodes(transport, view.job.topology(), &view.roster.hosts).await?;
    // They may be of the other clusters of the request that this job was a part of.
    if let Err(unused) = variables.all_used() {
        session.caller.tell(&unused.what);
    }
    Ok(of_nodes)
}

/// What happens next, for the person who has the job go on.
fn overview(view: &JobView, take_up: &TakeUp) -> Vec<String> {
    let mut lines = Vec::new();
    let mut say = |nodes: Vec<NodeId>, what: &str| {
        if !nodes.is_empty() {
            lines.push(format!("{}: {what}", named(view, &nodes)));
        }
    };
    let open = |id: &NodeId| view.unsettled.get(id).and_then(|actions| actions.last());
    let (attached, between): (Vec<_>, Vec<_>) =
        take_up.cut_off.keys().copied().partition(|id| open(id).is_some());
    for id in attached {
        let action = open(&id).map(|action| action.summary.as_str()).unwrap_or_default();
        say(vec![id], &format!("goes on where it was cut off, with `{action}`"));
    }
    say(between, "goes on where it was cut off");
    say(view.job.in_phase(Phase::Confirming).collect(), "is looked at until it is healthy");
    say(take_up.again.iter().copied().collect(), "failed before, and runs again");
    let lost = view.lost_nodes().difference(&take_up.again).copied().collect();
    say(lost, "it isn't known what its command did; stays as it is until --retry-lost");
    let waiting = view.job.in_phase(Phase::Waiting).count();
    if waiting > 0 && !lines.is_empty() {
        lines.push(format!("{} not started yet", counted(waiting, "node")));
    }
    lines
}

/// Why a job can't go on, with what a person can do.
fn refusal(view: &JobView, why: NotTakenUp) -> Error {
    let job = &view.created.job;
    let show = format!("quorate show {job}");
    let failed = view.job.in_phase(Phase::Failed).any(|node| view.job.may_retry(node));
    let again = format!("quorate continue {job} --retry-failed runs the failed nodes again");
    let or_again = |error: Error| if failed { error.hint(&again) } else { error };
    match why {
        NotTakenUp::Lost(node) => lost_on(view, node),
        NotTakenUp::NothingLost => {
            let what = format!("--retry-lost: nothing of job {job} was lost");
            or_again(Error::usage(what).hint(show))
        }
        NotTakenUp::NothingLeft if view.job.next_stage().is_some() => {
            let what = format!("job {job} begins no further stage, since a node has failed");
            or_again(Error::unreadable(what).hint(show))
                .hint(format!("quorate skip {job} NODE lets the job go on without that node"))
        }
        NotTakenUp::NothingLeft => {
            or_again(Error::unreadable(format!("nothing of job {job} is left to run")).hint(show))
        }
        NotTakenUp::Cancelled(by) => Error::unreadable(format!("job {job} was cancelled by {by}"))
            .hint(format!("quorate continue {job} --reopen goes on with it all the same")),
        NotTakenUp::OtherVersion(node) => {
            let what = "another version of quorate was cut off in the middle of its command \
                        there, and this one can't repeat what it wrote down";
            let key = view.key(node);
            Error::unreadable(what).at(key).hint(format!(
                "look at {key}, and start a new job with --host for what is left ({show})"
            ))
        }
        NotTakenUp::History(error) => {
            Error::unreadable(format!("the journal of job {job} can't be gone on with: {error}"))
                .because(error)
        }
    }
}

/// How many nodes a line names.
const NAMED: usize = 10;

/// Nodes in a line for people.
fn named(view: &JobView, nodes: &[NodeId]) -> String {
    let named = nodes.iter().take(NAMED).map(|id| view.key(*id).0.as_str());
    let named = named.collect::<Vec<_>>().join(", ");
    match nodes.len().saturating_sub(NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// The refusal where nobody knows what a command did on a node, which may be one of several.
fn lost_on(view: &JobView, node: NodeId) -> Error {
    let (job, key) = (&view.created.job, view.key(node));
    let lost: Vec<NodeId> = view.lost_nodes().into_iter().collect();
    let there = if lost.len() > 1 { "on all of them" } else { "there" };
    let what = match view.unsettled.get(&node).and_then(|actions| actions.first()) {
        Some(action) => format!(
            "it isn't known how the action {} ({}) ended; it may still run there",
            action.id, action.summary
        ),
        None => {
            "its command can't go on: it asks for something else than before it was cut off".into()
        }
    };
    Error::unreadable(what).at(key).hint(format!("look at {}", named(view, &lost))).hint(format!(
        "quorate continue {job} --retry-lost ends what still runs {there}, and runs the command from its beginning"
    ))
}
