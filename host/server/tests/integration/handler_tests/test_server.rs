//! A server on a thread of the test's process, and its clusters.
use super::client::{Client, merged, text, wait_for};
use quorate_engine::{Session, SystemClock, bundled_manifests};
use quorate_fixtures::shared_cache;
use quorate_fleet::DEFAULT_POOL;
use quorate_journal::decode;
use quorate_ports::JobId;
use quorate_server::{Server, ServerOptions, SharedOptions};
use quorate_sim::{CqlSpec, KeyspaceSpec, Sim, SimSpec, Timings};
use quorate_sql::{Postgres, sql};
use quorate_store::{Home, PostgresStore, new_nonce};
use serde_json::{Value, json};
use std::{
    cell::RefCell,
    env,
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::symlink,
    path::PathBuf,
    sync::{Arc, mpsc},
    thread::{self, JoinHandle},
    time::Duration,
};
use tempfile::TempDir;
use tokio::{
    net::TcpSocket,
    runtime::{Builder, Handle, Runtime},
    sync::oneshot,
};

/// The events that the server records by itself, or because it has refused a request.
const UNREQUESTED_EVENTS: [&str; 12] = [
    "refused",
    "health",
    "alarm",
    "repair-alarm",
    "backup-alarm",
    "blind",
    "ring-read",
    "finding",
    "finding-changed",
    "racks-read",
    "on-record",
    "schedule-checked",
];

struct SilentClient;

impl quorate_engine::Client for SilentClient {}

/// The thread of a server. Its runtime has no workers, so that tests can advance its timers.
struct ServerThread {
    address: SocketAddr,
    runtime: Handle,
    /// Stops the server in order. Dropping it ends the server without any further write.
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl ServerThread {
    fn spawn(home: Home, options: ServerOptions) -> Self {
        let ((stop, stopped), (sender, started)) = (oneshot::channel(), mpsc::channel());
        let clock = super::test_clock::TestClock::current();
        let serve = async move || {
            let mut session = open_session(home, &options);
            session.clock = clock;
            let server = Server::start(session, options).await.unwrap();
            sender.send((server.url(), Handle::current())).unwrap();
            if stopped.await.is_ok() {
                server.stop().await;
            }
        };
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let thread = thread::spawn(move || runtime.block_on(serve()));
        let (url, runtime) = started.recv().unwrap();
        Self { address: url.trim_start_matches("http://").parse().unwrap(), runtime, stop, thread }
    }
}

fn open_session(home: Home, options: &ServerOptions) -> Session {
    let (clock, client) = (Arc::new(SystemClock::default()), Arc::new(SilentClient));
    match &options.shared {
        Some(shared) => Session::open_shared(
            PostgresStore::new(&shared.database, home),
            quorate_fixtures::bundle(),
            clock,
            client,
        ),
        None => Session::open(home, quorate_fixtures::bundle(), clock, client).unwrap(),
    }
}

/// Creates an empty database, if the tests are to use PostgreSQL.
fn shared_options() -> Option<SharedOptions> {
    let server = env::var("QUORATE_TEST_POSTGRES").ok()?;
    let open = |name: &str| Postgres::new(format!("{server}/{name}").parse().unwrap(), None);
    let (admin, name) = (open("postgres").unwrap(), format!("server_{}", new_nonce().unwrap()));
    admin.block_on(admin.query(sql!(format!("CREATE DATABASE {name}")))).unwrap();
    Some(SharedOptions {
        database: open(&name).unwrap(),
        password_variable: None,
        name: Some("one".into()),
        url: None,
        pools: [DEFAULT_POOL.into()].into(),
        leader_timeout: Duration::from_secs(120),
    })
}

pub(super) struct TestServer {
    options: ServerOptions,
    home: Home,
    running: Option<ServerThread>,
    clusters: RefCell<Vec<(Sim, Runtime)>>,
    /// A port that is reserved and refuses connections. All hosts that are not simulated lead
    /// there, so that no request reaches another program.
    closed_socket: TcpSocket,
    directory: TempDir,
}

impl TestServer {
    /// Starts a server with the idle cluster `idle`, which has the label `env=prod`.
    pub(super) fn start() -> Self {
        let server = Self::empty(|_| {});
        server.add_idle_cluster("idle", json!({ "env": "prod" }));
        server
    }

    /// Starts a server without clusters.
    pub(super) fn empty(configure: impl FnOnce(&mut ServerOptions)) -> Self {
        let mut options = ServerOptions {
            shared: shared_options(),
            listen: (Ipv4Addr::LOCALHOST, 0).into(),
            tls: None,
            client_ca: None,
            behind_proxy: false,
            trusted_proxies: Vec::new(),
            max_running: 64,
            rate_limit: 100_000,
            probe_interval: Duration::from_secs(15),
            keep_jobs: Duration::from_secs(86_400),
            backups: None,
            webhooks: Vec::new(),
            sign_on: None,
            reset_admin_token: false,
            version: "test".into(),
            commands: Arc::new(|| bundled_manifests(quorate_fixtures::bundle())),
            log: Arc::new(|line| eprintln!("{line:.200}")),
        };
        configure(&mut options);
        let (directory, closed_socket) = (TempDir::new().unwrap(), TcpSocket::new_v4().unwrap());
        closed_socket.bind(options.listen).unwrap();
        let home = Home::open(&directory.path().join("home")).unwrap();
        symlink(shared_cache(), home.cache()).unwrap();
        let running = Some(ServerThread::spawn(home.clone(), options.clone()));
        let server =
            Self { options, home, running, clusters: RefCell::default(), closed_socket, directory };
        let port = server.closed_address().port();
        server.write_secret("config", &format!("Host *\nHostName 127.0.0.1\nPort {port}\n"));
        server
    }

    /// Returns a client with the first token. A restart changes the port.
    pub(super) fn admin(&self) -> Client {
        let secret = fs::read_to_string(self.path("home/server/admin-token")).unwrap();
        Client::new(self.running.as_ref().unwrap().address, secret.trim())
    }

    /// Returns a path in the test's directory, which contains the server's `home`.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(super) fn write_secret(&self, name: &str, content: &str) {
        let directory = self.path("home/secrets");
        // A temporary file is private, and the server never sees half of it.
        let file = tempfile::NamedTempFile::new_in(&directory).unwrap();
        fs::write(&file, content).unwrap();
        file.persist(directory.join(name)).unwrap();
    }

    /// Gives a task that has not begun a journal with these lines.
    pub(super) fn write_journal(&self, task: &str, lines: &str) {
        let records = lines.lines().map(|line| decode(line).unwrap()).collect();
        Runtime::new().unwrap().block_on(async {
            let (session, job) =
                (open_session(self.home.clone(), &self.options), JobId(task.into()));
            session.store.create(&job).await.unwrap().append(records).await.unwrap();
        });
    }

    pub(super) fn closed_address(&self) -> SocketAddr {
        self.closed_socket.local_addr().unwrap()
    }

    /// Returns the settings of a cluster whose seed refuses connections.
    pub(super) fn idle_settings(&self) -> Value {
        json!({ "seed-host": self.closed_address().to_string() })
    }

    /// Adds a suspended cluster without nodes, whose tasks stay queued.
    pub(super) fn add_idle_cluster(&self, name: &str, labels: Value) {
        let body = json!({ "settings": self.idle_settings(), "labels": labels });
        self.admin().send(&format!("PUT clusters/{name}?check=false"), &body).expect(201);
        self.admin().suspend(name, "test");
    }

    /// Adds a cluster with one node in each data center. Returns its seed's address.
    pub(super) fn add_simulated_cluster(
        &self,
        name: &str,
        data_centers: usize,
        labels: Value,
    ) -> String {
        let mut spec = SimSpec {
            cluster_name: name.into(),
            seed: self.clusters.borrow().len() as u64 + 1,
            vnodes: 2,
            data_directories: 1,
            keyspaces: KeyspaceSpec::stock(),
            cql: Some(CqlSpec::default()),
            timings: Timings::fast(),
            ..SimSpec::uniform(data_centers, 1, 1)
        };
        spec.keyspaces.push(KeyspaceSpec::network_topology("shop", &[("dc1", 1)]));
        let runtime = Runtime::new().unwrap();
        let sim = runtime.block_on(Sim::start(spec)).unwrap();
        self.write_secret(name, &fs::read_to_string(sim.ssh_config()).unwrap());
        let seed = sim.seed();
        self.clusters.borrow_mut().push((sim, runtime));
        let settings = json!({ "seed-host": seed, "ssh-config": name, "stable": "0s" });
        let body = json!({ "settings": settings, "labels": labels });
        self.admin().send(&format!("PUT clusters/{name}"), &body).expect(201);
        seed
    }

    pub(super) fn uses_postgres(&self) -> bool {
        self.options.shared.is_some()
    }

    /// Advances the server's timers, but not its wall clock.
    pub(super) fn skip_seconds(&self, seconds: u64) {
        let (sender, skipped) = mpsc::channel();
        self.running.as_ref().unwrap().runtime.spawn(async move {
            tokio::time::pause();
            tokio::time::advance(Duration::from_secs(seconds)).await;
            tokio::time::resume();
            sender.send(()).unwrap();
        });
        skipped.recv().unwrap();
    }

    /// Stops the server in order, which writes a snapshot.
    pub(super) fn stop(&mut self) {
        let ServerThread { stop, thread, .. } = self.running.take().unwrap();
        stop.send(()).unwrap();
        thread.join().unwrap();
    }

    fn abort(&mut self) {
        if let Some(ServerThread { stop, thread, .. }) = self.running.take() {
            drop(stop);
            thread.join().unwrap();
        }
    }

    /// Ends a running server as a crash would, and starts it again. Returns the new admin client.
    pub(super) fn restart(&mut self) -> Client {
        self.abort();
        // The thread of the probes ends in the background.
        let directory = self.path("home/server");
        wait_for("the home's lock", || File::open(&directory).unwrap().try_lock().is_ok());
        self.running = Some(ServerThread::spawn(self.home.clone(), self.options.clone()));
        self.admin()
    }

    /// Returns the place of the server's state, for a backup or a restore.
    pub(super) fn site(&self) -> quorate_server::ServerSite {
        quorate_server::ServerSite {
            home: self.home.clone(),
            database: self.options.shared.as_ref().map(|shared| shared.database.clone()),
            version: "test".into(),
            now: std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64,
        }
    }

    /// Ends the server, and gives it an empty home directory and database.
    pub(super) fn wipe(&mut self) {
        self.abort();
        fs::remove_dir_all(self.home.root()).unwrap();
        self.home = Home::open(&self.path("home")).unwrap();
        symlink(shared_cache(), self.home.cache()).unwrap();
        self.options.shared = shared_options();
    }

    pub(super) fn restart_with_backups(&mut self, schedule: quorate_server::BackupSchedule) {
        self.options.backups = Some(schedule);
        self.restart();
    }

    pub(super) fn restart_without_sign_on(&mut self) -> Client {
        self.stop();
        self.options.sign_on = None;
        self.restart()
    }

    /// Returns all that a request can change.
    fn state(&self) -> Vec<Value> {
        let admin = self.admin();
        let mut state = admin.items("audit?limit=1000");
        state.retain(|entry| !UNREQUESTED_EVENTS.contains(&&*text(&entry["event"]["event"])));
        let clusters = admin.items("clusters");
        state.extend(clusters.iter().map(|cluster| merged(cluster, json!({ "health": null }))));
        state.extend(["tasks", "schedules", "tokens"].map(|list| admin.items(list)).concat());
        for directory in ["home/secrets", "home/server/blobs"] {
            let files = fs::read_dir(self.path(directory)).unwrap();
            state.extend(files.map(|file| json!(file.unwrap().path())));
        }
        state
    }

    /// Asserts that some requests change nothing.
    #[track_caller]
    pub(super) fn assert_unchanged(&self, send: impl FnOnce()) {
        let before = self.state();
        send();
        let mut after = self.state();
        let is_as_long = after.len() == before.len();
        after.retain(|item| !before.contains(item));
        assert!(is_as_long && after.is_empty(), "the state has changed: {}", json!(after));
    }
}

impl Drop for TestServer {
    fn drop(&mut self) {
        self.abort();
        for (sim, runtime) in self.clusters.take() {
            runtime.block_on(sim.stop()).unwrap();
        }
    }
}
