//! Probes the CQL ports of one cluster for a client that watches it for days. The client decides
//! when to probe, and what follows from a reading.
mod node_route;
mod ring_source;
mod tunnel;
mod tunnel_pool;

use crate::{Caller, ClusterSurvey, EngineError};
use node_route::{NodeRoute, is_silence};
use quorate_cql::{AnsweredPort, CqlOptions};
use quorate_ports::{CqlError, CqlErrorKind, NodeHost, NodeKey};
use quorate_runner::MarkStore;
use quorate_schedule::{CqlPortState, choose_lease_nodes};
use quorate_spec::Spec;
use ring_source::RingSource;
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tunnel::{Tunnel, TunnelFault};
use tunnel_pool::TunnelPool;

pub use node_route::ProbeTarget;
pub use ring_source::ProbedRing;

/// The latency from which a port is `SLOW`.
const SLOW_LATENCY: Duration = Duration::from_millis(250);

/// The result of one probe.
#[derive(Clone, Debug)]
pub struct PortReading {
    /// The state of the port.
    pub state: CqlPortState,
    /// The time for connect, TLS and answer; `None` if the port did not answer.
    pub latency: Option<Duration>,
    /// The cause and its fix, unless the state is `UP` or `SLOW`. Contains no secret.
    pub problem: Option<String>,
}

impl PortReading {
    fn failed(state: CqlPortState, CqlError { message, hint, .. }: CqlError) -> Self {
        let problem = if hint.is_empty() { message } else { format!("{message}; {hint}") };
        Self { state, latency: None, problem: Some(problem) }
    }
}

/// The prober of one cluster's CQL ports.
pub struct PortProber {
    source: RingSource,
    tunnels: TunnelPool,
    /// Some port has answered, so the cluster's CQL settings are right.
    has_answered: AtomicBool,
}

impl PortProber {
    /// Creates the prober of the client's cluster that `spec` selects, and reads its passwords.
    /// Connects to nothing. The remembered ring, if there is one, gives the first nodes.
    ///
    /// # Errors
    /// The client has no such cluster, or a setting, a file or a password is unusable.
    pub async fn open(caller: &Caller, spec: Spec) -> Result<Self, EngineError> {
        // A password command may run for a long time.
        let caller = caller.for_next_request();
        let opened = tokio::task::spawn_blocking(move || RingSource::open(caller, spec)).await;
        let (source, nodes) = opened.map_err(EngineError::not_started)??;
        Ok(Self { source, tunnels: TunnelPool::new(nodes), has_answered: AtomicBool::new(false) })
    }

    /// Reads the ring and the nodes' client addresses again, over connections that it then closes.
    /// Runs `nodetool status` on a seed.
    ///
    /// # Errors
    /// No node shows the ring, or the ring is another cluster's. The known nodes are then kept.
    pub async fn refresh(&self) -> Result<ProbedRing, EngineError> {
        let (ring, nodes) = Box::pin(self.source.read_nodes()).await?;
        if nodes.iter().any(|node| node.route.is_advertised) {
            self.has_answered.store(true, Ordering::Relaxed);
        }
        self.tunnels.set_nodes(nodes);
        Ok(ring)
    }

    /// Returns the nodes as they were last seen.
    pub fn nodes(&self) -> Vec<ProbeTarget> {
        self.tunnels.nodes()
    }

    /// Returns the store of maintenance marks. Its connections close when it is dropped.
    ///
    /// # Errors
    /// The ring was never read, or the SSH settings are unusable.
    pub fn mark_store(&self) -> Result<MarkStore, EngineError> {
        let unknown = || EngineError::unreadable("the ring has not been read yet");
        let shared_dir = self.source.shared_directory().ok_or_else(unknown)?;
        let nodes = self.nodes().into_iter().map(|node| (node.host_id.clone(), node));
        let host = |node: ProbeTarget| NodeHost {
            host: node.route.host.clone(),
            key: NodeKey(node.address),
        };
        let holders = choose_lease_nodes(nodes).map(host).collect();
        Ok(MarkStore {
            leases: self.source.new_ssh_client()?,
            shared_dir,
            holders,
            accepts_missing: false,
        })
    }

    /// Checks a marked node that serves again, as `node start` would. `now` is milliseconds since
    /// 1970.
    ///
    /// # Errors
    /// Its mark must stay, or the ring cannot be read.
    pub async fn check_unmark(&self, node: &ProbeTarget, now: u64) -> Result<(), EngineError> {
        let spec = self.source.request.clone();
        let survey = ClusterSurvey::read_in_own_home(&self.source.caller, spec).await?;
        for found in survey.clusters() {
            let (topology, hosts) = (&found.topology, survey.hosts(&found.topology).await?);
            let is_node = |id: &_| topology.node(*id).address.to_string() == node.address;
            if let Some(id) = topology.ids().find(is_node) {
                Box::pin(survey.preflight_context(topology, &hosts, now).check_unmark(id)).await?;
            }
        }
        Ok(())
    }

    /// Sends `OPTIONS` on a new connection, and closes it. With `log_in`, also tries the saved CQL
    /// login once, which costs the node a password hash.
    ///
    /// A call takes far longer than the port's time limit if it must wait for an SSH login.
    pub async fn probe(&self, node: &ProbeTarget, log_in: bool) -> PortReading {
        let Some(options) = &self.source.cql else {
            let problem = "cannot probe the CQL port: the cluster has `via = nodetool`; remove \
                           that setting";
            let problem = Some(problem.into());
            return PortReading { state: CqlPortState::Error, latency: None, problem };
        };
        let answer = match self.source.is_direct() {
            true => probe_directly(options, &node.route).await,
            false => self.tunnels.probe(&self.source, options, &node.route).await,
        };
        let port = match answer {
            Ok(port) => port,
            Err(error) => return self.unanswered(&node.route, error),
        };
        self.has_answered.store(true, Ordering::Relaxed);
        let latency = Some(port.latency);
        let state = if port.latency < SLOW_LATENCY { CqlPortState::Up } else { CqlPortState::Slow };
        if log_in && let Err(error) = port.log_in(options).await {
            let is_refused = error.kind == CqlErrorKind::Unauthorised;
            let state = if is_refused { CqlPortState::Unauthorised } else { CqlPortState::Error };
            return PortReading { latency, ..PortReading::failed(state, error) };
        }
        PortReading { state, latency, problem: None }
    }

    /// Probes a node from another one, over a new SSH connection. Both are named by their address.
    /// Returns `true` if the port answers, and `None` if the peer cannot tell.
    pub(super) async fn probe_from_peer(&self, peer: &str, node: &str) -> Option<bool> {
        let (nodes, started) = (self.nodes(), tokio::time::Instant::now());
        let route = |address| Some(&nodes.iter().find(|it| it.address == address)?.route);
        // At a loopback address, the peer would reach its own port.
        let (peer, node) = (route(peer)?, route(node).filter(|it| !it.is_local_only)?);
        let client = self.source.new_ssh_client().ok()?;
        let tunnel = Tunnel::new(peer.clone(), client.connection(&peer.host).await.ok()?);
        match tunnel.probe(self.source.cql.as_ref()?, node, started).await {
            Ok(_) => Some(true),
            Err(TunnelFault::Port(error)) => is_silence(&error).then_some(false),
            Err(TunnelFault::Prohibited(_) | TunnelFault::Lost(_)) => None,
        }
    }

    fn unanswered(&self, node: &NodeRoute, error: CqlError) -> PortReading {
        if is_silence(&error) && node.is_up && !self.has_answered.load(Ordering::Relaxed) {
            let message = format!("{error}, but the node is up, and no CQL port has ever answered");
            let hint = "check cql-port, cql-tls and cql-direct in the cluster's settings, and \
                        `nodetool statusbinary` on the node";
            let error = CqlError { message, hint: hint.into(), ..error };
            return PortReading::failed(CqlPortState::Error, error);
        }
        let state = match error.kind {
            CqlErrorKind::Closed => CqlPortState::Down,
            CqlErrorKind::Unresponsive => CqlPortState::Timeout,
            CqlErrorKind::Unreachable
            | CqlErrorKind::Unauthorised
            | CqlErrorKind::Refused
            | CqlErrorKind::Unsupported => CqlPortState::Error,
        };
        PortReading::failed(state, error)
    }
}

/// Probes the node's addresses from this machine until one answers. Returns the first error.
async fn probe_directly(options: &CqlOptions, node: &NodeRoute) -> Result<AnsweredPort, CqlError> {
    let mut first = None;
    for name in node.direct_names() {
        match AnsweredPort::probe_directly(options, (name, node.port), &node.tls_names).await {
            Err(error) if is_silence(&error) => drop(first.get_or_insert(error)),
            answer => return answer,
        }
    }
    Err(first.unwrap_or_else(|| CqlError {
        kind: CqlErrorKind::Unreachable,
        message: "cannot probe the CQL port directly: it listens only on localhost".into(),
        hint: "remove cql-direct from the cluster's settings".into(),
    }))
}
