//! One connection per host, shared by everything that goes there.
use crate::{
    backoff::Backoff,
    config::{HostConfig, name_of},
    connect::connect,
    connection::Connection,
    detached::detached,
    fault::{Fault, TIMED_OUT},
    key_file::is_locked,
    keyring::Keyring,
    login::Means,
    options::SshOptions,
    ways::Ways,
};
use quorate_ports::{BoxFuture, FaultKind, TransportError};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
    path::PathBuf,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{Mutex as AsyncMutex, Semaphore, SemaphorePermit, watch},
    time::{Instant, sleep},
};

/// Tries of a connection that is refused, unreachable or dropped: points that each failure costs
/// some of.
const PATIENCE: u32 = 6;
/// Tries at a server that drops connections while others get through: sshd's `MaxStartups` drops at
/// random, and more often the more there are.
const CROWDED: u32 = 24;
/// The pause after a refused login, and the longest: a node that was left in the middle of its
/// command is tried for ten minutes.
const REFUSED: Duration = Duration::from_secs(60);
const LONG_REFUSED: Duration = Duration::from_secs(120);

/// Connections to hosts: one for each, made when it is needed, on the runtime of whoever needs it.
/// They end when this is dropped and nobody has one of them any more.
pub struct Connections {
    pool: Arc<Pool>,
    /// Its drop ends the logins that are being made.
    _owner: watch::Sender<()>,
}

/// The connections and what they are made with: shared with the tasks that make them.
struct Pool {
    ways: Arc<Ways>,
    /// What logins are made with.
    means: Means,
    /// Turns for handshakes.
    handshakes: Semaphore,
    /// Logins that succeeded so far.
    logins: AtomicU64,
    /// Nodes' by the host as it was given; jump hosts' by the way there. A node that others are
    /// reached through has both.
    slots: Mutex<HashMap<String, Arc<Slot>>>,
    /// Changes when nobody needs connections any more.
    owner: watch::Receiver<()>,
}

/// The place of one host's connection.
#[derive(Default)]
struct Slot {
    /// Attempts that ended, well or not.
    attempts: AtomicU64,
    /// Held while the connection is made.
    state: Arc<AsyncMutex<State>>,
}

#[derive(Default)]
struct State {
    connection: Option<Arc<Connection>>,
    /// How the last attempt failed, for those who waited for it.
    failed: Option<Fault>,
    refusal: Option<Refusal>,
}

/// A login with a password that was refused. It isn't tried again before a pause is over, which
/// doubles each time: a wrong password, offered each few seconds, would lock the account.
struct Refusal {
    fault: Fault,
    at: Instant,
    pause: Duration,
}

impl Refusal {
    /// What an attempt leaves, after what the one before left.
    fn after(before: Option<Self>, result: &Result<Arc<Connection>, Fault>) -> Option<Self> {
        match result {
            Ok(_) => None,
            // Jump hosts get no password.
            Err(fault)
                if fault.kind == FaultKind::Authentication
                    && !fault.message.contains("jump host ") =>
            {
                let pause = before.map_or(REFUSED, |before| LONG_REFUSED.min(before.pause * 2));
                Some(Self { fault: fault.clone(), at: Instant::now(), pause })
            }
            Err(_) => before,
        }
    }
}

impl Connections {
    /// Reads the configuration; connects to nothing yet.
    ///
    /// # Errors
    /// The configuration file, or one that it includes, can't be read or parsed.
    pub fn new(options: SshOptions) -> Result<Self, TransportError> {
        let ways = Ways::new(options).map_err(|fault| fault.at("ssh"))?;
        let handshakes = Semaphore::new(ways.options.handshakes.max(1));
        let means = Means {
            keyring: Keyring::new(ways.options.ask.clone()),
            password: ways.options.password.clone(),
        };
        let (own, owner) = watch::channel(());
        let pool = Pool {
            ways: Arc::new(ways),
            means,
            handshakes,
            logins: AtomicU64::new(0),
            slots: Mutex::default(),
            owner,
        };
        Ok(Self { pool: Arc::new(pool), _owner: own })
    }

    /// The name or address that a host is connected to: `HostName`, or what was given.
    ///
    /// # Errors
    /// A directive that applies to the host and can't be honoured.
    pub fn host_name(&self, host: &str) -> Result<String, Fault> {
        Ok(self.pool.ways.route(host)?.end.host_name)
    }

    /// The connection to a host, made where there is none. Callers that wait for an attempt share
    /// its failure. One that nobody waits for any more goes on: who asks next finds it further.
    ///
    /// # Errors
    /// The host can't be reached, isn't who it should be, or lets nobody in.
    pub async fn to(&self, host: &str) -> Result<Arc<Connection>, Fault> {
        let (pool, name) = (self.pool.clone(), host.to_owned());
        let connect = async move {
            let ways = pool.ways.clone();
            // `Match exec` runs commands.
            let route = tokio::task::spawn_blocking(move || ways.route(&name)).await;
            let route =
                route.map_err(|error| Fault::new(FaultKind::Local, error.to_string()))??;
            pool.connect(&route.hops, &route.end).await
        };
        self.pool.shared(host.to_owned(), connect).await
    }

    /// Logs in to one host of each set of encrypted keys, so that their passphrases are asked for.
    pub async fn unlock(&self, hosts: &[String]) {
        if self.pool.ways.options.ask.is_none() {
            return;
        }
        let mut locked: HashMap<PathBuf, bool> = HashMap::new();
        let mut sets: BTreeMap<BTreeSet<PathBuf>, Vec<&str>> = BTreeMap::new();
        for host in hosts {
            let Ok(route) = self.pool.ways.route(host) else { continue };
            let mut set = BTreeSet::new();
            for identity in route.hops.iter().chain([&route.end]).flat_map(|host| &host.identities)
            {
                let known = locked.entry(identity.path.clone());
                if *known.or_insert_with(|| is_locked(identity, &self.pool.means.keyring)) {
                    set.insert(identity.path.clone());
                }
            }
            if !set.is_empty() {
                sets.entry(set).or_default().push(host);
            }
        }
        for hosts in sets.values() {
            // The first that can be logged in to; where none of these can, the others say so
            // themselves.
            for host in hosts.iter().take(3) {
                if self.to(host).await.is_ok() {
                    break;
                }
            }
        }
    }

    /// Lets go of a connection: the next one who asks for the host gets a new one, and it ends with
    /// its last user.
    pub async fn let_go(&self, connection: Arc<Connection>, host: &str) {
        let slot = self.pool.slot(host.to_owned());
        let mut state = slot.state.lock().await;
        if state.connection.as_ref().is_some_and(|known| Arc::ptr_eq(known, &connection)) {
            state.connection = None;
        }
    }
}

impl Pool {
    /// The connection to a jump host, the last of these: one for all that are reached through it,
    /// made again once where it broke.
    fn hop<'a>(
        self: &'a Arc<Self>,
        hops: &'a [HostConfig],
    ) -> BoxFuture<'a, Result<Arc<Connection>, Fault>> {
        Box::pin(async move {
            let [before @ .., hop] = hops else { unreachable!("a way has a host") };
            let names: Vec<_> = hops.iter().map(name_of).collect();
            let (pool, before, end) = (self.clone(), before.to_vec(), hop.clone());
            let connect = async move { pool.connect(&before, &end).await };
            // No host's name has a space in it.
            let made = self.shared(format!("jump {}", names.join(" ")), connect);
            made.await.map_err(|fault| jump_fault(fault, hop))
        })
    }

    /// Connects and logs in, through jump hosts where there are some; tries again what may pass: a
    /// refusal, no route, a banner that doesn't come (sshd's `MaxStartups` drops connections at
    /// random).
    ///
    /// # Errors
    /// The last one, when patience ends; at once what won't pass: a refused host key or login, a
    /// jump host that can't be reached.
    async fn connect(
        self: &Arc<Self>,
        hops: &[HostConfig],
        config: &HostConfig,
    ) -> Result<Connection, Fault> {
        let mut patience = PATIENCE.max(config.attempts.saturating_mul(3));
        let mut backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(2));
        let mut crowded = 0;
        loop {
            // Before the turn for the handshake: the jump host's needs a turn as well.
            let jump = match hops {
                [] => None,
                hops => Some(self.hop(hops).await?),
            };
            let others = self.logins.load(Ordering::Relaxed);
            let permit = self.handshakes.acquire().await;
            let (to, started) = (name_of(config), Instant::now());
            tracing::trace!(%to, jumps = hops.len(), "connecting");
            let fault = match connect(jump, config, &self.means, &self.ways.options.notice).await {
                Ok(session) => {
                    tracing::debug!(%to, ms = started.elapsed().as_millis(), "logged in");
                    self.logins.fetch_add(1, Ordering::Relaxed);
                    return Ok(Connection::new(session));
                }
                Err(fault) => fault,
            };
            drop::<Result<SemaphorePermit<'_>, _>>(permit);
            // Only the kind: the message may quote the output of a `ProxyCommand`.
            let ms = started.elapsed().as_millis();
            tracing::warn!(%to, fault = ?fault.kind, ms, "connection attempt failed");
            let cost = match fault.kind {
                FaultKind::Unreachable if fault.message.contains(TIMED_OUT) => 3,
                FaultKind::Unreachable => 2,
                FaultKind::Disconnected
                    if self.logins.load(Ordering::Relaxed) != others && crowded < CROWDED =>
                {
                    crowded += 1;
                    0
                }
                // Dropped before the login: likely chance, and quick to try again.
                FaultKind::Disconnected => 1,
                _ => return Err(fault),
            };
            patience = patience.saturating_sub(cost);
            if patience == 0 {
                return Err(fault);
            }
            let delay = backoff.delay();
            tracing::debug!(%to, delay_ms = delay.as_millis(), "retrying the connection");
            sleep(delay).await;
        }
    }

    fn slot(&self, key: String) -> Arc<Slot> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        slots.entry(key).or_default().clone()
    }

    /// The connection that has this place, made like this where there is none.
    async fn shared(
        &self,
        key: String,
        make: impl Future<Output = Result<Connection, Fault>> + Send + 'static,
    ) -> Result<Arc<Connection>, Fault> {
        let slot = self.slot(key.clone());
        let before = slot.attempts.load(Ordering::Acquire);
        let mut state = slot.state.clone().lock_owned().await;
        if let Some(connection) = state.connection.as_ref().filter(|known| known.is_usable()) {
            return Ok(connection.clone());
        }
        if slot.attempts.load(Ordering::Acquire) != before
            && let Some(fault) = &state.failed
        {
            return Err(fault.clone());
        }
        if let Some(Refusal { fault, at, pause }) = &state.refusal
            && at.elapsed() < *pause
        {
            return Err(fault.clone());
        }
        state.connection = None;
        let has_password = self.means.password.is_some() && !key.starts_with("jump ");
        let mut owner = self.owner.clone();
        let waits = Arc::new(());
        let waiting = Arc::downgrade(&waits);
        let result = detached(async move {
            let result = tokio::select! {
                made = make => made.map(Arc::new),
                _ = owner.changed() => Err(Fault::new(FaultKind::Local, "nobody needs it any more")),
            };
            slot.attempts.fetch_add(1, Ordering::Release);
            // Whoever comes in the middle of an attempt that was given up hasn't had its own time.
            let may_pass = |fault: &&Fault| {
                matches!(fault.kind, FaultKind::Unreachable | FaultKind::Disconnected)
                    && waiting.strong_count() == 0
            };
            state.failed = result.as_ref().err().filter(|fault| !may_pass(fault)).cloned();
            state.connection = result.as_ref().ok().cloned();
            if has_password {
                state.refusal = Refusal::after(state.refusal.take(), &result);
            }
            result
        })
        .await;
        drop(waits);
        result
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connections")
            .field("options", &self.pool.ways.options)
            .finish_non_exhaustive()
    }
}

/// The fault of a jump host, told to one who wanted to get further.
fn jump_fault(fault: Fault, hop: &HostConfig) -> Fault {
    // The hosts before it have told theirs.
    if fault.message.contains("jump host ") {
        return fault;
    }
    let (kind, what) = match fault.kind {
        FaultKind::Unreachable | FaultKind::Disconnected => {
            (FaultKind::Unreachable, "unreachable jump host")
        }
        kind => (kind, "jump host"),
    };
    Fault { kind, message: format!("{what} {}: {}", name_of(hop), fault.message), ..fault }
}
