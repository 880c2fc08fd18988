//! Starts the server's parts, and shuts them down.
use crate::{
    api::Api,
    dashboard::Dashboard,
    files::{directories::Directories, retention},
    http::{
        listener::{self, Listener},
        proxies::Proxies,
        tls::Tls,
    },
    monitors,
    notifications::{self, alarm_posts, webhook::Webhook},
    options::ServerOptions,
    peers,
    problem::Problem,
    requests::tokens::{admin_token_path, ensure_admin_token},
    runs::{Runs, awaited_tasks},
    self_checks,
    state::{Change, Lifecycle, State, host_name},
    store::open_journal,
    supervisor::Supervisor,
};
use quorate_engine::{EngineError, Session};
use quorate_fleet::{Fleet, Record};
use quorate_ports::BoxFuture;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::{
    net::TcpListener,
    runtime::{self, Runtime},
    time::{sleep, timeout},
};

/// The time that jobs get to let go of their nodes when the server exits.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A running server.
pub struct Server {
    state: Arc<State>,
    runs: Runs,
    tls: Option<Arc<Tls>>,
    address: SocketAddr,
    has_new_admin_token: bool,
    /// The loops that end when the server is dropped.
    loops: Supervisor,
    /// The probes have a thread of their own. Otherwise a job that computes for a second would make
    /// healthy nodes look slow. So has the watchdog, which must work while all others hang.
    runtimes: Vec<Runtime>,
    /// The threads for jobs and rings. On shared ones, a request would wait behind all jobs that
    /// begin together.
    jobs: Option<Runtime>,
}

fn new_runtime(name: &str, threads: usize) -> Result<Runtime, EngineError> {
    let mut builder = runtime::Builder::new_multi_thread();
    let built = builder.worker_threads(threads).thread_name(name).enable_all().build();
    built.map_err(EngineError::unreadable)
}

fn listening_url(address: SocketAddr, uses_tls: bool) -> String {
    let scheme = if uses_tls { "https" } else { "http" };
    match address.ip().is_unspecified() {
        true => format!("{scheme}://{}:{}", host_name(), address.port()),
        false => format!("{scheme}://{address}"),
    }
}

async fn record_start(state: &Arc<State>) -> Result<(), Problem> {
    let started = Record::ServerStarted {
        version: state.options.version.clone(),
        server: state.membership.as_ref().map(|own| own.name.clone()),
        home: Some(state.session.home.root().display().to_string()),
    };
    // In a shared database, the election interrupts the tasks of a lost leader.
    let is_alone = !state.is_shared();
    let records = move |fleet: &Fleet, _| {
        [vec![started.clone()], if is_alone { fleet.recover() } else { Vec::new() }].concat()
    };
    state.record(records).await
}

impl Server {
    /// Opens the state in the session's home directory, listens, and continues unfinished tasks.
    ///
    /// # Errors
    /// Another server uses the directory, the address is taken, or a file is unusable.
    pub fn start(
        session: Session,
        options: ServerOptions,
    ) -> BoxFuture<'static, Result<Self, EngineError>> {
        // Boxed, so that it is compiled here and not in every crate that calls it.
        Box::pin(Self::open_and_listen(session, options))
    }

    async fn open_and_listen(
        session: Session,
        options: ServerOptions,
    ) -> Result<Self, EngineError> {
        let directories = Directories::open(&session.home).await?;
        let tls = Tls::open(&options, &directories)?.map(Arc::new);
        let cannot_listen = |error| {
            EngineError::unreadable(format!("cannot listen on {}: {error}", options.listen))
                .hint("choose another address or port with --listen")
        };
        let socket = TcpListener::bind(options.listen).await.map_err(cannot_listen)?;
        let address = socket.local_addr().map_err(cannot_listen)?;
        let advertised = options.shared.as_ref().and_then(|shared| shared.url.clone());
        let url = advertised.unwrap_or_else(|| listening_url(address, tls.is_some()));
        let opened = tokio::task::spawn_blocking(|| {
            let journal = open_journal::open(&directories, &options)?;
            Ok::<_, EngineError>(State::new((session, directories, options), url, journal))
        });
        let state = Arc::new(opened.await.map_err(EngineError::unreadable)??);
        if state.is_shared() {
            // An empty change handles a rollback, before anything relies on the journal's head.
            state.commit(None, |_, _| Ok((Change::default(), ()))).await?;
        }
        peers::join(&state).await?;
        let mut loops = Supervisor::default();
        let mut webhooks = Vec::new();
        for files in &state.options.webhooks {
            webhooks.push(Webhook::open(&state, files).await?);
        }
        let mut logged = Some(state.rewound.borrow().unwrap_or(state.head.borrow().seq));
        monitors::clock::start(&state).await?;
        record_start(&state).await?;
        let has_new_admin_token = ensure_admin_token(&state).await?;
        peers::take_free_pools(&state).await?;
        let probes = new_runtime("probes", 1)?;
        let watchdog = new_runtime("watchdog", 1)?;
        // At least two, so that one slow job does not block all others.
        let threads = std::thread::available_parallelism().map_or(2, |cores| cores.get().max(2));
        let jobs = new_runtime("jobs", threads)?;
        peers::spawn(&state, &mut loops);
        let runs = Runs::new(state.clone(), jobs.handle().clone());
        for webhook in webhooks {
            loops.spawn("sender of events", &webhook, Webhook::run);
            loops.spawn_on(watchdog.handle(), "sender of alarms", &webhook, alarm_posts::run);
        }
        self_checks::spawn((&state, tls.clone()), &mut loops, watchdog.handle());
        loops.spawn("log of events", &state, move |state| {
            // After a panic, it goes on at the journal's end.
            let after = logged.take().unwrap_or_else(|| state.head.borrow().seq);
            notifications::run(state, after)
        });
        loops.spawn("dispatcher", &runs, Runs::dispatch);
        let workers = jobs.handle().clone();
        loops.spawn_on(probes.handle(), "health monitor", &state, move |state| {
            monitors::health::run(state, workers.clone())
        });
        let name = "monitor of repairs and backups";
        loops.spawn_on(jobs.handle(), name, &state, monitors::coverage::run);
        loops.spawn_on(jobs.handle(), "self-healing", &state, monitors::healing::run);
        let name = "monitor of backup stores";
        loops.spawn_on(jobs.handle(), name, &state, monitors::backup_stores::run);
        let name = "monitor of the nodes' certificates";
        loops.spawn_on(jobs.handle(), name, &state, monitors::node_certificates::run);
        let name = "check of schedules by label";
        loops.spawn_on(jobs.handle(), name, &state, monitors::label_members::run);
        loops.spawn("monitor of racks", &state, monitors::placement::run);
        loops.spawn("monitor of the clock", &state, monitors::clock::run);
        loops.spawn("monitor of single sign-on", &state, monitors::sign_on::run);
        loops.spawn("removal of old jobs", &state, retention::run);
        loops.spawn("audit of refusals", &state, crate::audit::run);
        loops.spawn("own backup", &state, crate::backup::scheduled::run);
        let dashboard = Dashboard::new(state.clone(), Api::new(state.clone()), tls.is_some());
        let trusted = state.options.trusted_proxies.clone();
        let proxies = Proxies { trusted, is_behind_proxy: state.options.behind_proxy };
        let listener = Listener { socket, tls: tls.clone(), proxies, handler: Arc::new(dashboard) };
        loops.spawn("listener", &Arc::new(listener), listener::run);
        let (runtimes, jobs) = (vec![probes, watchdog], Some(jobs));
        Ok(Self { state, runs, tls, address, has_new_admin_token, loops, runtimes, jobs })
    }

    /// Returns the URL at which the server is reached.
    pub fn url(&self) -> String {
        listening_url(self.address, self.tls.is_some())
    }

    /// Describes the server's place among those of its database; `None` on SQLite.
    pub fn role(&self) -> Option<String> {
        let (own, fleet) = (self.state.membership.as_ref()?, self.state.fleet());
        let of_pool = |pool: &String| match fleet.leader(pool) {
            Some(leader) if leader.instance == own.instance => format!("leads pool {pool}"),
            Some(leader) => format!("is a standby in pool {pool} (leader: {})", leader.server),
            None => format!("is a standby in pool {pool} (no leader yet)"),
        };
        let roles = Vec::from_iter(own.options.pools.iter().map(of_pool)).join(", ");
        Some(format!("{} uses the {}, and {roles}", own.name, own.options.database.name()))
    }

    /// Returns the file of the first admin token, and `true` if this start has written it.
    pub fn admin_token_file(&self) -> (PathBuf, bool) {
        (admin_token_path(&self.state), self.has_new_admin_token)
    }

    /// Returns the directory for SSH keys, `known_hosts` and passwords.
    pub fn secrets_directory(&self) -> &Path {
        &self.state.directories.secrets
    }

    /// Returns the certificate that clients must trust, if the server has made it itself.
    pub fn own_certificate(&self) -> Option<&Path> {
        self.tls.as_ref()?.own_certificate()
    }

    /// Reads the TLS files again, and logs the result. After a failure the old ones stay in use.
    pub fn reload_tls(&self) {
        self.state.log(&match self.tls.as_ref().map(|tls| tls.reload()) {
            None => "the server has no TLS files to reload".into(),
            Some(Ok(())) => "reloaded the TLS files".into(),
            Some(Err(error)) => format!("still using the old TLS files: {}", error.message),
        });
    }

    /// Returns `true` if the server offers single sign-on.
    pub fn has_sign_on(&self) -> bool {
        self.state.options.sign_on.is_some()
    }

    /// Reads the files of single sign-on again, if there are any, and logs the result.
    pub fn reload_sign_on(&self) {
        let Some(sign_on) = &self.state.options.sign_on else { return };
        self.state.log(&match sign_on.reload() {
            Ok(()) => "reloaded the settings of single sign-on".into(),
            Err(error) => format!("still using the old single sign-on: {}", error.message),
        });
    }

    /// Hands over the pools that have a standby. In the others, begins no further task, parks the
    /// disruptive ones, and waits until their nodes are back.
    pub async fn drain(&self) {
        peers::announce_leaving(&self.state).await;
        // After a failure, the standby takes over when the heartbeat has expired.
        let _ = peers::hand_over(&self.state).await;
        self.state.lifecycle.send_replace(Lifecycle::Draining);
        self.state.changed.notify_one();
        let waiting = || {
            let fleet = self.state.fleet();
            let is_own = |name| fleet.clusters.get(name).is_some_and(|it| self.state.leads(it));
            let tasks = awaited_tasks(&fleet, self.state.now(), &self.state.limits);
            tasks.into_iter().filter(|task| is_own(&task.cluster)).count()
        };
        if let count @ 1.. = waiting() {
            let tasks = quorate_views::counted(count, "task");
            self.state.log(&format!(
                "stopping after the running nodes of {tasks} finish; another signal stops at once"
            ));
        }
        while waiting() > 0 {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Stops at once. Commands that run on nodes go on there, and the next start continues their
    /// jobs.
    pub async fn stop(mut self) {
        peers::announce_leaving(&self.state).await;
        self.state.lifecycle.send_replace(Lifecycle::Exiting);
        self.runs.reconcile();
        let ended = async {
            // The first pause lets the event streams end.
            loop {
                sleep(POLL_INTERVAL).await;
                if self.runs.is_idle() {
                    break;
                }
            }
        };
        // A job that is still connecting is abandoned, as in a crash.
        let _ = timeout(EXIT_TIMEOUT, ended).await;
        // After a failure of these, a takeover or the next start only takes longer.
        let _ = timeout(EXIT_TIMEOUT, peers::give_up_pools(&self.state)).await;
        let _ = timeout(SNAPSHOT_TIMEOUT, self.state.snapshot()).await;
        self.loops.shutdown().await;
        if let Some(jobs) = self.jobs.take() {
            // Abandoned jobs end their child processes when they are dropped.
            let _ = tokio::task::spawn_blocking(|| jobs.shutdown_timeout(EXIT_TIMEOUT)).await;
        }
        let _ = timeout(EXIT_TIMEOUT, crate::audit::record_refusals(&self.state, None)).await;
        let _ = timeout(EXIT_TIMEOUT, peers::leave(&self.state)).await;
        notifications::log_head(&self.state);
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // No executor may record the end of its runtime as a failure of its job.
        self.state.lifecycle.send_replace(Lifecycle::Exiting);
        // Dropping a runtime would block this thread, which runs other tasks.
        self.runtimes.drain(..).chain(self.jobs.take()).for_each(Runtime::shutdown_background);
    }
}
