//! Waits for health, which the rounds decide, and for other conditions, which are polled
//! independently of the rounds. Also reads fresh facts of a node.
//!
//! A wait that only a running Cassandra can end fails once that Cassandra has ended.
use super::{
    call_error,
    driver_link::{DriverLink, DriverMessage},
    node_access::NodeAccess,
    peer_gossip,
    run_config::NodeRunConfig,
    stopped_error,
};
use crate::{
    NodeQueries,
    clock_wait::sleep_until_ms,
    node_probes::service_check,
    observe::{
        peer_view::{observed_status, witnesses},
        process_watch::ProcessWatch,
        rounds::{schema_by_node, statuses_by_node},
    },
};
use quorate_contract::{Condition, LiveFacts, NodeFacts, NodeState, WaitResult};
use quorate_ports::{CallError, ClusterError, ClusterErrorKind, Gauge, NodeHost};
use quorate_ring::{NodeId, NodeStatus, canonical_release};
use quorate_schedule::{GaugeExcess, ServiceIssue, quick_pause_ms};
use std::sync::Arc;
use tokio::sync::{Mutex, oneshot};

/// The value of the condition `state` that asks gossip whether the node keeps its tokens.
const NOT_REMOVED: &str = "not-removed";

fn error_text(error: ClusterError) -> String {
    error.waiting_text()
}

/// Fails unless the node's `what` has the expected value.
fn require_equal(what: &str, actual: &str, expected: &str) -> Result<(), String> {
    if actual == expected { Ok(()) } else { Err(format!("its {what} is {actual}")) }
}

/// Returns `true` if the end of the node's Cassandra is a failure for a wait for this condition.
fn needs_cassandra(condition: &Condition) -> bool {
    match condition {
        Condition::Healthy {}
        | Condition::Version { .. }
        | Condition::SchemaAgreed {}
        | Condition::NoStreams {}
        | Condition::NoRepair {}
        | Condition::PendingCompactions { .. } => true,
        Condition::State { is } => is.starts_with('U'),
        // A process may end by plan after it has drained or left the ring.
        Condition::Mode { is } => !matches!(is.as_str(), "DRAINED" | "DECOMMISSIONED"),
        Condition::Left {}
        | Condition::Stopped {}
        | Condition::ServiceControllable {}
        | Condition::Reachable {}
        | Condition::BootChanged { .. } => false,
    }
}

/// The source of the answer to a condition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PollSource {
    /// The node's Cassandra, about itself.
    Node,
    /// The node's Cassandra, which asks all others.
    AllNodes,
    /// Another node's view of the ring.
    Peer,
    /// A program on a node.
    Program,
}

fn poll_source(condition: &Condition) -> PollSource {
    match condition {
        Condition::Stopped {}
        | Condition::Mode { .. }
        | Condition::Version { .. }
        | Condition::NoStreams {}
        | Condition::NoRepair {}
        | Condition::PendingCompactions { .. } => PollSource::Node,
        Condition::SchemaAgreed {} | Condition::Healthy {} => PollSource::AllNodes,
        Condition::State { is } if is == NOT_REMOVED => PollSource::Program,
        Condition::State { .. } | Condition::Left {} => PollSource::Peer,
        Condition::ServiceControllable {}
        | Condition::Reachable {}
        | Condition::BootChanged { .. } => PollSource::Program,
    }
}

/// The watch over the run's Cassandra, between two waits.
struct WatchedProcess {
    watch: ProcessWatch,
    /// When the last wait ended, and the run's newest action then.
    last_wait: Option<(u64, u32)>,
}

/// Answers a run's waits.
pub(super) struct ConditionWaiter {
    access: Arc<NodeAccess>,
    link: DriverLink,
    settings: Arc<NodeRunConfig>,
    /// `true` if a query runs in the same environment as the action that controls the service.
    can_check_service: bool,
    process: Mutex<WatchedProcess>,
}

impl ConditionWaiter {
    /// Creates a waiter. `variables` are the node's own, which actions get and queries do not.
    pub(super) fn new(
        access: Arc<NodeAccess>,
        link: DriverLink,
        settings: Arc<NodeRunConfig>,
        variables: &[(String, String)],
        watch: ProcessWatch,
    ) -> Self {
        let has_other_environment = variables
            .iter()
            .any(|(name, _)| service_check::SENSITIVE_VARIABLES.contains(&name.as_str()));
        let can_check_service = !access.is_local && !has_other_environment;
        let process = Mutex::new(WatchedProcess { watch, last_wait: None });
        Self { access, link, settings, can_check_service, process }
    }

    pub(super) async fn wait(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        let WatchedProcess { watch, last_wait } = &mut *self.process.lock().await;
        let last_action = self.access.state.last_action();
        if let Some((ended_at, _)) = last_wait.filter(|(_, action)| *action != last_action) {
            watch.note_action_after(ended_at);
        }
        let wait = async {
            match condition {
                Condition::Healthy {} => self.wait_healthy(timeout_ms).await,
                other => self.poll(other, timeout_ms).await,
            }
        };
        // A wait without any time only asks a question.
        let is_question = timeout_ms == Some(0);
        let awaits_health = matches!(condition, Condition::Healthy {});
        let awaits_end = watch.departs() && awaits_health;
        let is_watched = needs_cassandra(condition) && !is_question && !awaits_end;
        let result = tokio::select! {
            biased;
            result = wait => result,
            (code, message) = Box::pin(watch.until_failed(awaits_health)), if is_watched => {
                Err(call_error(code, message))
            }
        };
        if result.is_ok() && !is_question {
            watch.clear();
        }
        *last_wait = Some((self.access.clock.now(), last_action));
        result
    }

    /// Returns the error for a health wait that timed out. It names the failing gate, if a round
    /// has found one.
    async fn health_timeout_error(&self, limit_ms: u64) -> CallError {
        let (reply_sender, reply) = oneshot::channel();
        self.link.send(DriverMessage::QueryFailedGate(self.access.node, reply_sender));
        let Ok(Some(failure)) = reply.await else { return CallError::TimedOut(limit_ms) };
        let why = failure.text(&self.access.locator.topology());
        CallError::NotHealthy { limit_ms, gate: failure.kind().into(), why }
    }

    async fn wait_healthy(&self, timeout_ms: Option<u64>) -> Result<WaitResult, CallError> {
        if !self.settings.observes {
            let what =
                "cannot wait for the node to be healthy: --impact none turns off status polls";
            return Err(CallError::Invalid(what.into()));
        }
        let started_at = self.access.clock.now();
        let (wake, woken) = oneshot::channel();
        self.link.send(DriverMessage::WaitHealthy(self.access.node, wake));
        let woken = match timeout_ms {
            None => woken.await.is_ok(),
            Some(limit) => tokio::select! {
                biased;
                woken = woken => woken.is_ok(),
                () = sleep_until_ms(&*self.access.clock, started_at.saturating_add(limit)) => {
                    return Err(self.health_timeout_error(limit).await);
                }
            },
        };
        if !woken {
            return Err(stopped_error());
        }
        let mut node = self.access.locator.facts()[self.access.node.index()].clone();
        node.state = NodeState("UN".into());
        Ok(WaitResult { waited_ms: self.access.clock.now().saturating_sub(started_at), node })
    }

    /// Waits for any condition but `healthy`. Queries the node at least once.
    async fn poll(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        if self.access.is_local
            && matches!(condition, Condition::Reachable {} | Condition::BootChanged { .. })
        {
            let what = "cannot check this on the node: this job runs its commands on this machine";
            return Err(CallError::Invalid(what.into()));
        }
        let (clock, limit_ms) = (&*self.access.clock, timeout_ms.unwrap_or(u64::MAX));
        let started_at = clock.now();
        if matches!(condition, Condition::ServiceControllable {}) {
            self.check_service().await?;
        }
        let mut asked_at = started_at;
        while let Err(why) = self.check_condition(condition).await {
            if clock.now().saturating_sub(started_at) >= limit_ms {
                return Err(CallError::NotHealthy { limit_ms, gate: condition.to_string(), why });
            }
            let waited_ms = clock.now().saturating_sub(started_at);
            let duration_ms = clock.now().saturating_sub(asked_at);
            let due_ms = self.quick_poll_size(condition).map_or(limit_ms, |nodes| {
                limit_ms.min(waited_ms + quick_pause_ms(waited_ms, duration_ms, nodes))
            });
            self.settings.pause(clock, started_at, due_ms).await;
            asked_at = clock.now();
        }
        let mut node = self.access.locator.facts()[self.access.node.index()].clone();
        match condition {
            Condition::Version { is } => node.version = Some(canonical_release(is)),
            Condition::State { is } if is != NOT_REMOVED => node.state = NodeState(is.clone()),
            _ => {}
        }
        Ok(WaitResult { waited_ms: clock.now().saturating_sub(started_at), node })
    }

    /// Returns the number of nodes that a poll of the condition describes, or `None` if it must
    /// keep the usual pace.
    fn quick_poll_size(&self, condition: &Condition) -> Option<usize> {
        let NodeAccess { locator, node, .. } = &*self.access;
        let topology = self.settings.allows_quick_polls.then(|| locator.topology())?;
        let (asked, nodes) = match poll_source(condition) {
            PollSource::Node => (*node, 1),
            PollSource::AllNodes => (*node, topology.nodes.len()),
            PollSource::Peer => (*witnesses(&topology, *node).first()?, topology.nodes.len()),
            PollSource::Program => return None,
        };
        locator.is_cheap(asked).then_some(nodes)
    }

    /// Checks a condition once.
    ///
    /// # Errors
    /// The reason why the condition does not hold, or cannot be checked.
    async fn check_condition(&self, condition: &Condition) -> Result<(), String> {
        let (cluster, topology) = (&*self.access.cluster, &*self.access.locator.topology());
        let target = || async { self.access.target().await.map_err(error_text) };
        let below = |gauge, limit| async move {
            let queries =
                NodeQueries { cluster, topology, node: self.access.node, host: target().await? };
            let excess =
                GaugeExcess::check(gauge, limit, &queries.measure(gauge).await.map_err(error_text));
            excess.map_or(Ok(()), |excess| Err(format!("it {}", excess.text())))
        };
        // Any other read of a stopped node starts nodetool to learn why JMX fails.
        if matches!(poll_source(condition), PollSource::Node | PollSource::AllNodes)
            && !matches!(condition, Condition::Stopped {})
            && self.access.locator.is_cheap(self.access.node)
            && let Err(error) = cluster.poll_own_state(&target().await?).await
            && error.kind == ClusterErrorKind::Stopped
        {
            return Err(error_text(error));
        }
        match condition {
            Condition::Healthy {} => Err("only a status poll can tell if a node is healthy".into()),
            Condition::State { is } if is == NOT_REMOVED => {
                match peer_gossip::read(&self.access, self.access.node).await {
                    Ok(Some(state)) if !state.is_removed => Ok(()),
                    Ok(_) => Err("the node is being removed".into()),
                    Err(why) => Err(format!("cannot read the gossip of another node: {why}")),
                }
            }
            Condition::State { is } => {
                let status = self.observed_status().await?.ok_or("it isn't in the ring")?;
                require_equal("state", &status.to_string(), is)
            }
            Condition::Left {} => self
                .observed_status()
                .await?
                .map_or(Ok(()), |status| Err(format!("its state is {status}"))),
            Condition::Mode { is } => require_equal(
                "mode",
                &cluster.mode(&target().await?).await.map_err(error_text)?,
                is,
            ),
            Condition::Version { is } => require_equal(
                "release",
                &cluster.version(&target().await?).await.map_err(error_text)?,
                &canonical_release(is),
            ),
            Condition::SchemaAgreed {} => {
                let schema = cluster.schema_versions(&target().await?).await.map_err(error_text)?;
                match schema_by_node(topology, &schema).versions_per_release().into_values().max() {
                    Some(1) => Ok(()),
                    count => Err(format!(
                        "it shows {} schema versions among nodes of the same Cassandra version",
                        count.unwrap_or(0)
                    )),
                }
            }
            Condition::NoStreams {} => below(Gauge::Streams, 1).await,
            Condition::NoRepair {} => below(Gauge::Repairs, 1).await,
            Condition::PendingCompactions { below: limit } => {
                below(Gauge::Compactions, *limit).await
            }
            Condition::Stopped {} => match cluster.poll_own_state(&target().await?).await {
                Err(error) if error.kind == ClusterErrorKind::Stopped => Ok(()),
                Err(error) => Err(error_text(error)),
                Ok(_) => Err("Cassandra is still responding".into()),
            },
            // `poll` has checked it: waiting would not change the answer.
            Condition::ServiceControllable {} => Ok(()),
            Condition::Reachable {} => self.read_boot_id(&target().await?).await.map(drop),
            Condition::BootChanged { from } => match self.read_boot_id(&target().await?).await? {
                None => Err("it has no boot id".into()),
                Some(boot) if boot == *from => Err("it has not rebooted".into()),
                Some(_) => Ok(()),
            },
        }
    }

    /// Fails if the job's `--service` is certain to fail on the node. The preflight has already
    /// warned about cases that cannot be checked.
    async fn check_service(&self) -> Result<(), CallError> {
        let query = self.settings.service.as_deref().and_then(service_check::query);
        let Some(query) = query.filter(|_| self.can_check_service) else {
            return Ok(());
        };
        let target = self
            .access
            .relocate_target()
            .await
            .map_err(|error| call_error("transport", error_text(error)))?;
        let answer = self
            .access
            .retry_until_reached(|| self.access.transport.query(&target, query.clone()))
            .await;
        let answer = answer.map_err(|error| call_error("transport", error.to_string()))?;
        match service_check::parse_issues(&answer).into_iter().find(ServiceIssue::is_certain) {
            Some(ServiceIssue { text, hint, .. }) => {
                Err(call_error("service", format!("Cassandra was not stopped: {text}; {hint}")))
            }
            None => Ok(()),
        }
    }

    async fn read_boot_id(&self, target: &NodeHost) -> Result<Option<String>, String> {
        let ready = self
            .access
            .transport
            .prepare_action(target)
            .await
            .map_err(|error| error.to_string())?;
        Ok(Some(ready.boot().0.clone()).filter(|boot| !boot.is_empty()))
    }

    async fn observed_status(&self) -> Result<Option<NodeStatus>, String> {
        observed_status(&self.access.locator, self.access.node).await
    }

    /// Returns the facts of a starting node if gossip shows that it replaces itself. Early releases
    /// of 5.0 answer no nodetool until their bootstrap has ended (CASSANDRA-19902).
    async fn silent_replacement_facts(&self, node: NodeId) -> Option<NodeFacts> {
        let state = peer_gossip::read(&self.access, node).await.ok()??;
        let mode = Some("JOINING".into());
        state.is_hibernating.then(|| NodeFacts {
            state: NodeState("DN".into()),
            live: Some(Box::new(LiveFacts { generation: None, serving: None, mode, boot: None })),
            ..self.access.locator.facts()[node.index()].clone()
        })
    }

    pub(super) async fn read_facts(&self, node: NodeId) -> Result<NodeFacts, CallError> {
        let target = &self.access.locator.locate(node).await.map_err(refresh_error)?;
        let (cluster, topology) = (&*self.access.cluster, &*self.access.locator.topology());
        let answers = tokio::try_join!(cluster.version(target), cluster.poll_ring_members(target));
        if answers.as_ref().is_err_and(|error| error.kind == ClusterErrorKind::Starting)
            && let Some(facts) = self.silent_replacement_facts(node).await
        {
            return Ok(facts);
        }
        let (version, members) = answers.map_err(refresh_error)?;
        let status = statuses_by_node(topology, &members).remove(&node).ok_or_else(|| {
            call_error(
                "nodetool",
                format!("{}: the node is missing from its own `nodetool status`", target.host),
            )
        })?;
        let (own, mode) = tokio::join!(cluster.own_state(target), cluster.mode(target));
        let boot = if !self.access.is_local {
            self.read_boot_id(target).await.ok().flatten()
        } else {
            None
        };
        let (generation, serving) = own.ok().map(|own| (own.generation, own.serving)).unzip();
        Ok(NodeFacts {
            version: Some(version),
            state: NodeState(status.to_string()),
            live: Some(Box::new(LiveFacts { generation, serving, mode: mode.ok(), boot })),
            ..self.access.locator.facts()[node.index()].clone()
        })
    }
}

fn refresh_error(error: ClusterError) -> CallError {
    let is_starting = error.kind == ClusterErrorKind::Starting;
    call_error(if is_starting { CallError::STARTING } else { "nodetool" }, error_text(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refresh_tells_a_starting_node_from_a_stopped_one() {
        use ClusterErrorKind::{Starting, Stopped};
        for (kind, expected) in [(Starting, CallError::STARTING), (Stopped, "nodetool")] {
            let error = refresh_error(ClusterError { kind, message: "no".into(), hint: "".into() });
            let CallError::Other { code, .. } = error else { panic!("{error:?}") };
            assert_eq!(code, expected);
        }
    }
}
