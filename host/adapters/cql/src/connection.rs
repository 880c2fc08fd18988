//! The connection to one node: a wire that is only pinged, and a session for questions. The first
//! needs no login, waits behind none of our queries, and isn't spoilt by a login that fails.
use crate::{
    CqlOptions, Stream,
    error::{at, error},
    events::Event,
    frame::WANTS_TLS,
    gauges,
    held::HeldWire,
    login::Login,
    map::differences,
    natives::Natives,
    session::Session,
    tables,
    wire::{Wire, mute},
};
use quorate_ports::{
    BoxFuture, CqlAnswer, CqlConnection, CqlError, CqlFault, CqlNode, Differences, Gauge,
    Heartbeats, OwnState, Pushed, SchemaTold, Subscription,
};
use quorate_ring::{HostId, Topology};
use scylla_cql::frame::{
    request::register::Register, response::ResponseOpcode, server_event_type::EventType,
};
use std::{
    net::IpAddr,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::{
    sync::{Mutex, broadcast},
    time::{Instant, sleep, timeout},
};
use tracing::Instrument;

/// A session that was refused isn't tried again for so long.
const REFUSED_FOR: Duration = Duration::from_secs(10);

/// One place at which a node's port may be.
#[derive(Clone)]
pub(crate) struct Route {
    pub(crate) options: Arc<CqlOptions>,
    pub(crate) node: CqlNode,
    pub(crate) to: (String, u16),
    /// What the node's certificate may name.
    pub(crate) names: Vec<String>,
}

impl Route {
    pub(crate) async fn dial(&self) -> Result<Box<dyn Stream>, CqlError> {
        self.options.dial.open(&self.node.host, (&self.to.0, self.to.1), self.options.timeout).await
    }

    async fn wire(&self, stream: Box<dyn Stream>) -> Result<Wire, CqlError> {
        let limit = self.options.timeout;
        let Some(tls) = &self.options.tls else { return Ok(Wire::new(stream, limit)) };
        let encrypted = timeout(limit, tls.wrap(stream, &self.names)).await;
        Ok(Wire::new(encrypted.map_err(|_| mute(limit))??, limit))
    }
}

enum Attempt {
    None,
    Refused(Instant, CqlError),
    Made(Arc<Session>),
}

pub(crate) struct Connection {
    pub(crate) route: Route,
    pub(crate) held: HeldWire,
    login: Arc<Login>,
    natives: Natives,
    session: Mutex<Attempt>,
    /// Another node answered than the one that is meant.
    stranger: OnceLock<CqlError>,
}

impl Connection {
    /// Over a stream that was dialled along the route.
    pub(crate) async fn open(
        route: Route,
        stream: Box<dyn Stream>,
        login: Arc<Login>,
        natives: Natives,
    ) -> Result<Self, CqlError> {
        match HeldWire::start(route.wire(stream).await?).await {
            // 5.0 says no more where it wants TLS; nor does a proxy before a node that is down.
            Err(cause) if cause.fault == CqlFault::Closed => {
                let hint = match route.options.tls {
                    None => WANTS_TLS,
                    Some(_) => "a node with require_client_auth needs --cql-cert and --cql-key",
                };
                Err(error(cause.fault, "the CQL port closed the connection at once", hint))
            }
            held => held.map(|held| Self {
                route,
                held,
                login,
                natives,
                stranger: OnceLock::new(),
                session: Attempt::None.into(),
            }),
        }
    }

    /// Fails once a session has shown that the port is another node's.
    pub(crate) fn is_meant(&self) -> Result<(), CqlError> {
        self.stranger.get().map_or(Ok(()), |stranger| Err(self.named(stranger.clone())))
    }

    async fn session(&self) -> Result<Arc<Session>, CqlError> {
        let mut attempt = self.session.lock().await;
        match &*attempt {
            Attempt::Made(session) if session.wire.is_open() => return Ok(session.clone()),
            Attempt::Refused(at, why) if at.elapsed() < REFUSED_FOR => return Err(why.clone()),
            Attempt::None | Attempt::Made(_) | Attempt::Refused(..) => {}
        }
        let made = self.log_in().await.map(Arc::new);
        *attempt = match made.clone() {
            Ok(session) => Attempt::Made(session),
            Err(why) => Attempt::Refused(Instant::now(), why),
        };
        made
    }

    async fn log_in(&self) -> Result<Session, CqlError> {
        let wire = self.route.wire(self.route.dial().await?).await?;
        let session = self.login.clone().start(wire).await?;
        let told = tables::own(&session).await?.host_id;
        if self.route.node.host_id.as_ref().is_some_and(|meant| *meant != told) {
            let (name, port) = &self.route.to;
            let message = format!("another node answers at {name}:{port}, with host id {told}");
            let stranger = || error(CqlFault::Refused, message, "--cql-port names another port");
            return Err(self.stranger.get_or_init(stranger).clone());
        }
        Ok(session)
    }

    /// Asks in the session; errors name the host.
    pub(crate) fn ask<'a, T, F: Future<Output = Result<T, CqlError>> + Send>(
        &'a self,
        question: impl FnOnce(Arc<Session>) -> F + Send + 'a,
    ) -> CqlAnswer<'a, T> {
        let answer = async move { question(self.session().await?).await };
        let answer = async move {
            answer.await.map_err(|error| {
                tracing::debug!(fault = ?error.fault, "request failed");
                self.named(error)
            })
        };
        Box::pin(answer.instrument(tracing::info_span!("cql", host = %self.route.node.host)))
    }

    fn named(&self, error: CqlError) -> CqlError {
        at(&self.route.node.host, error)
    }

    /// The median of three: one pause of a garbage collector is no slow node.
    async fn latency(&self) -> Result<u64, CqlError> {
        let mut times = [self.ping().await?, self.ping().await?, self.ping().await?];
        times.sort_unstable();
        Ok(times[1].as_millis() as u64)
    }
}

impl CqlConnection for Connection {
    fn ping(&self) -> CqlAnswer<'_, Duration> {
        Box::pin(async {
            self.is_meant()?;
            self.held.ping().await.map_err(|error| self.named(error))
        })
    }

    fn ended(&self) -> BoxFuture<'_, CqlError> {
        Box::pin(async { self.named(self.held.wire.ended().await) })
    }

    fn own(&self) -> CqlAnswer<'_, OwnState> {
        self.ask(|session| async move { tables::own(&session).await })
    }

    fn schema(&self) -> CqlAnswer<'_, SchemaTold> {
        self.ask(|session| async move { tables::schema(&session).await })
    }

    fn measure(&self, gauge: Gauge) -> CqlAnswer<'_, u64> {
        match gauge {
            Gauge::Latency => Box::pin(self.latency()),
            Gauge::Hints => self.ask(|it| async move { gauges::hints(&it).await }),
            Gauge::Repairs => self.ask(|it| async move { gauges::repairs(&it).await }),
            Gauge::Streams => self.ask(|it| async move { gauges::streams(&it, None).await }),
            // The queue of the pool `CompactionExecutor` is another number.
            Gauge::Compactions => Box::pin(async {
                Err(self.named(error(CqlFault::Untold, "no table has the pending compactions", "")))
            }),
        }
    }

    fn heartbeats(&self) -> CqlAnswer<'_, Heartbeats> {
        self.ask(|session| async move { tables::heartbeats(&session).await })
    }

    fn repairs_by_itself(&self) -> CqlAnswer<'_, bool> {
        self.ask(|it| async move { tables::is_set(&it, "auto_repair.enabled", "true").await })
    }

    fn differences<'a>(&'a self, map: &'a Topology) -> CqlAnswer<'a, Differences> {
        let host = &self.route.node.host;
        self.ask(move |it| async move { Ok(differences(host, &tables::owners(&it).await?, map)) })
    }

    fn smallest_gc_grace(&self) -> CqlAnswer<'_, Option<(u64, String)>> {
        self.ask(|it| async move { tables::smallest_gc_grace(&it).await })
    }

    fn subscribe(&self) -> CqlAnswer<'_, Box<dyn Subscription>> {
        self.ask(move |session| async move {
            let events = session.wire.events();
            let kinds =
                [EventType::StatusChange, EventType::TopologyChange, EventType::SchemaChange];
            // Read first: a node that joins in between is new then.
            let natives = self.natives.learn(&session).await?.into_iter();
            let known = natives.map(|(id, native)| (native.address, id)).collect();
            let register = Register { event_types_to_register_for: kinds.into() };
            session.wire.request(&register).await?.body_of(ResponseOpcode::Ready)?;
            Ok(Box::new(Registered { session, events, known }) as Box<dyn Subscription>)
        })
    }
}

struct Registered {
    session: Arc<Session>,
    events: broadcast::Receiver<Event>,
    known: Vec<(IpAddr, HostId)>,
}

impl Subscription for Registered {
    fn next(&mut self) -> BoxFuture<'_, Option<Pushed>> {
        Box::pin(async {
            let wire = &self.session.wire;
            // A wire that a firewall has forgotten is as quiet as a healthy cluster.
            let pinged = || async {
                while wire.options().await.is_ok() {
                    sleep(Duration::from_secs(1)).await;
                }
            };
            loop {
                let event = tokio::select! {
                    biased;
                    event = self.events.recv() => event.ok()?,
                    _ = wire.ended() => return None,
                    () = pinged() => return None,
                };
                if let Some(pushed) = event.pushed(&self.known) {
                    return Some(pushed);
                }
            }
        })
    }
}
