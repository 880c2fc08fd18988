//! One connection for each node, and finding a node's port.
use crate::{
    CqlOptions,
    connection::{Connection, Route},
    error::{at, error},
    login::Login,
    natives::Natives,
};
use quorate_ports::{Cql, CqlAnswer, CqlConnection, CqlError, CqlFault, CqlNode};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// Cassandra's `native_transport_port`.
const PORT: u16 = 9042;

/// Where no port has ever answered, none is worth trying for so long after a failure.
const DISCOURAGED_FOR: Duration = Duration::from_secs(300);

/// A port that isn't reached, or refuses, isn't tried again for so long: each attempt may take
/// seconds that nodetool's answer has to wait for.
const REFUSED_FOR: Duration = Duration::from_secs(30);

/// What is known of the way to one node.
#[derive(Default)]
struct Slot {
    /// The newest one, also where it has ended.
    connection: Option<Arc<Connection>>,
    failure: Option<(Instant, CqlError)>,
}

#[derive(Default)]
struct Known {
    slots: BTreeMap<CqlNode, Arc<tokio::sync::Mutex<Slot>>>,
    has_answered: bool,
    failed_at: Option<Instant>,
    told: BTreeSet<CqlFault>,
}

pub(crate) struct Pool {
    options: Arc<CqlOptions>,
    login: Arc<Login>,
    pub(crate) natives: Natives,
    known: Mutex<Known>,
}

impl Pool {
    pub(crate) fn new(options: CqlOptions) -> Self {
        let login = Login::new(options.credentials.clone());
        Self {
            options: Arc::new(options),
            login,
            natives: Natives::default(),
            known: Mutex::default(),
        }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn routes(&self, node: &CqlNode) -> Vec<Route> {
        let native = node.host_id.as_ref().and_then(|id| self.natives.of(id));
        let native = native.filter(|native| Some(native.peer) == node.address);
        let port = self.options.port.or(native.as_ref().and_then(|it| it.port)).unwrap_or(PORT);
        let told = native.map(|it| it.address).into_iter().chain(node.address.map(|it| it.0));
        let told: Vec<String> = told.map(|address| address.to_string()).collect();
        // Anybody on a node may listen at a place that is guessed: no password goes there, and no
        // connection that speaks for a node.
        let may_guess = node.address.is_none() && self.options.credentials.is_none();
        let places = once_each(self.options.dial.places(&node.host, told.clone(), may_guess));
        let route = |place: String| {
            let names = once_each([vec![node.host.clone(), place.clone()], told.clone()].concat());
            Route { options: self.options.clone(), node: node.clone(), to: (place, port), names }
        };
        places.into_iter().map(route).collect()
    }

    /// A connection along the first route at whose end something listens.
    async fn open(&self, routes: Vec<Route>) -> Result<Connection, CqlError> {
        let mut first = None;
        for route in routes {
            match route.dial().await {
                Ok(stream) => {
                    return Connection::open(
                        route,
                        stream,
                        self.login.clone(),
                        self.natives.clone(),
                    )
                    .await;
                }
                Err(cause) => drop(first.get_or_insert(cause)),
            }
        }
        Err(first.unwrap_or_else(|| error(CqlFault::Unreached, "the node has no address", "")))
    }

    pub(crate) async fn connection(&self, node: &CqlNode) -> Result<Arc<Connection>, CqlError> {
        let asked = Instant::now();
        let slot = self.known().slots.entry(node.clone()).or_default().clone();
        let mut slot = slot.lock().await;
        slot.connection.as_deref().map_or(Ok(()), Connection::is_meant)?;
        let routes = match &slot.connection {
            Some(connection) if connection.held.wire.is_open() => return Ok(connection.clone()),
            // While a node is down, something else may listen at its other addresses.
            Some(ended) => vec![ended.route.clone()],
            None => self.routes(node),
        };
        if let Some((when, failure)) = &slot.failure {
            let never_reached = failure.fault == CqlFault::Unreached && slot.connection.is_none();
            let lasts = never_reached || failure.fault == CqlFault::Refused;
            // Those who waited for an attempt share its failure.
            if *when > asked || lasts && when.elapsed() < REFUSED_FOR {
                return Err(failure.clone());
            }
        }
        let opened = self.open(routes).await.map(Arc::new).map_err(|error| at(&node.host, error));
        match opened.clone() {
            Ok(connection) => {
                *slot = Slot { connection: Some(connection), failure: None };
                self.known().has_answered = true;
            }
            Err(failure) => {
                slot.failure = Some((Instant::now(), failure));
                self.known().failed_at = Some(Instant::now());
            }
        }
        opened
    }
}

fn once_each(mut names: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    names
}

impl Cql for Pool {
    fn connect<'a>(&'a self, node: &'a CqlNode) -> CqlAnswer<'a, Arc<dyn CqlConnection>> {
        Box::pin(async { Ok(self.connection(node).await? as Arc<dyn CqlConnection>) })
    }

    fn is_promising(&self) -> bool {
        let known = self.known();
        // Nobody is discouraged before a person has been told why.
        let is_discouraged = !known.told.is_empty()
            && known.failed_at.is_some_and(|when| when.elapsed() < DISCOURAGED_FOR);
        self.options.required || known.has_answered || !is_discouraged
    }

    fn fall_back(&self, error: CqlError) -> Result<(), CqlError> {
        match error.fault {
            // The release has no such table, and nobody can change that.
            CqlFault::Untold if error.hint.is_empty() => return Ok(()),
            CqlFault::Untold => {}
            _ if self.options.required => return Err(error),
            _ => {}
        }
        if self.known().told.insert(error.fault) {
            let hint =
                if error.hint.is_empty() { String::new() } else { format!(" ({})", error.hint) };
            (self.options.tell)(&format!("nodetool answers instead of CQL: {error}{hint}"));
        }
        Ok(())
    }
}
