//! Waits: for health, which the rounds decide, and for conditions that are polled beside them. Also
//! reads fresh facts of a node.
use super::{
    access::NodeAccess,
    link::{DriverLink, Note},
    other,
    settings::RunSettings,
    stopped,
};
use crate::{
    Questions,
    clock_wait::until,
    preflight::service,
    rounds::{schema_of, statuses},
};
use quorate_contract::{Condition, LiveFacts, NodeFacts, NodeState, WaitResult};
use quorate_ports::{CallError, ClusterError, ClusterFault, Gauge, NodeHost};
use quorate_ring::{NodeId, NodeStatus};
use quorate_schedule::{Excess, ServiceIssue, observers};
use std::sync::Arc;
use tokio::sync::oneshot;

/// So many other nodes are tried for how they show the node.
const WITNESSES: usize = 3;

fn told(error: ClusterError) -> String {
    error.told()
}

/// Holds where the node has what is wanted.
fn same(what: &str, has: &str, wanted: &str) -> Result<(), String> {
    if has == wanted { Ok(()) } else { Err(format!("its {what} is {has}")) }
}

/// Answers a run's waits.
pub(super) struct ConditionWaiter {
    access: Arc<NodeAccess>,
    link: DriverLink,
    settings: Arc<RunSettings>,
    /// A query on the node runs in the same environment as the action that controls the service.
    can_check_service: bool,
}

impl ConditionWaiter {
    /// `variables` are the node's own, which its actions get and queries don't.
    pub(super) fn new(
        access: Arc<NodeAccess>,
        link: DriverLink,
        settings: Arc<RunSettings>,
        variables: &[(String, String)],
    ) -> Self {
        let has_other_environment =
            variables.iter().any(|(name, _)| service::VARIABLES.contains(&name.as_str()));
        let can_check_service = !access.is_local && !has_other_environment;
        Self { access, link, settings, can_check_service }
    }

    pub(super) async fn wait(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        match condition {
            Condition::Healthy {} => self.wait_healthy(timeout_ms).await,
            other => self.poll(other, timeout_ms).await,
        }
    }

    /// The end of a wait whose time is over, with the gate that fails, if a round has found one.
    async fn not_healthy(&self, limit_ms: u64) -> CallError {
        let (asker, told) = oneshot::channel();
        self.link.send(Note::WhichGate(self.access.node, asker));
        let Ok(Some(failure)) = told.await else { return CallError::TimedOut(limit_ms) };
        let why = failure.text(&self.access.whereabouts.topology());
        CallError::NotHealthy { limit_ms, gate: failure.kind().into(), why }
    }

    async fn wait_healthy(&self, timeout_ms: Option<u64>) -> Result<WaitResult, CallError> {
        if !self.settings.observes {
            let what = "with --impact none nodes aren't observed: there is no health to wait for";
            return Err(CallError::Invalid(what.into()));
        }
        let began = self.access.clock.now();
        let (wake, woken) = oneshot::channel();
        self.link.send(Note::Healthy(self.access.node, wake));
        let woken = match timeout_ms {
            None => woken.await.is_ok(),
            Some(limit) => tokio::select! {
                biased;
                woken = woken => woken.is_ok(),
                () = until(&*self.access.clock, began.saturating_add(limit)) => {
                    return Err(self.not_healthy(limit).await);
                }
            },
        };
        if !woken {
            return Err(stopped());
        }
        let mut node = self.access.whereabouts.facts()[self.access.node.index()].clone();
        node.state = NodeState("UN".into());
        Ok(WaitResult { waited_ms: self.access.clock.now().saturating_sub(began), node })
    }

    /// Waits for any condition but `healthy`. The node is asked at least once.
    async fn poll(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        if self.access.is_local
            && matches!(condition, Condition::Reachable {} | Condition::BootChanged { .. })
        {
            let what = "where actions run here, nothing is asked of the node's shell";
            return Err(CallError::Invalid(what.into()));
        }
        let (clock, limit_ms) = (&*self.access.clock, timeout_ms.unwrap_or(u64::MAX));
        let began = clock.now();
        if matches!(condition, Condition::ServiceControllable {}) {
            self.check_service().await?;
        }
        while let Err(why) = self.holds(condition).await {
            if clock.now().saturating_sub(began) >= limit_ms {
                return Err(CallError::NotHealthy { limit_ms, gate: condition.to_string(), why });
            }
            self.settings.pause(clock, began, limit_ms).await;
        }
        let mut node = self.access.whereabouts.facts()[self.access.node.index()].clone();
        match condition {
            Condition::Version { is } => node.version = Some(is.clone()),
            Condition::State { is } => node.state = NodeState(is.clone()),
            _ => {}
        }
        Ok(WaitResult { waited_ms: clock.now().saturating_sub(began), node })
    }

    /// # Errors
    /// Why the condition doesn't hold, or isn't known to.
    async fn holds(&self, condition: &Condition) -> Result<(), String> {
        let (cluster, topology) = (&*self.access.cluster, &*self.access.whereabouts.topology());
        let target = || async { self.access.target().await.map_err(told) };
        let below = |gauge, limit| async move {
            let questions =
                Questions { cluster, topology, node: self.access.node, reached: target().await? };
            let excess = Excess::of(gauge, limit, &questions.measure(gauge).await.map_err(told));
            excess.map_or(Ok(()), |excess| Err(format!("it {}", excess.text())))
        };
        match condition {
            Condition::Healthy {} => Err("only rounds tell whether a node is healthy".into()),
            Condition::State { is } => {
                let status = self.shown().await?.ok_or("it isn't in the ring")?;
                same("state", &status.to_string(), is)
            }
            Condition::Left {} => {
                self.shown().await?.map_or(Ok(()), |status| Err(format!("its state is {status}")))
            }
            Condition::Mode { is } => {
                same("mode", &cluster.mode(&target().await?).await.map_err(told)?, is)
            }
            Condition::Version { is } => {
                same("release", &cluster.version(&target().await?).await.map_err(told)?, is)
            }
            Condition::SchemaAgreed {} => {
                let schema = cluster.schema(&target().await?).await.map_err(told)?;
                match schema_of(topology, &schema).counts().into_values().max() {
                    Some(1) => Ok(()),
                    most => Err(format!(
                        "it shows {} schema versions of one release",
                        most.unwrap_or(0)
                    )),
                }
            }
            Condition::NoStreams {} => below(Gauge::Streams, 1).await,
            Condition::NoRepair {} => below(Gauge::Repairs, 1).await,
            Condition::PendingCompactions { below: limit } => {
                below(Gauge::Compactions, *limit).await
            }
            Condition::Stopped {} => match cluster.own(&target().await?).await {
                Err(error) if error.fault == ClusterFault::Stopped => Ok(()),
                Err(error) => Err(told(error)),
                Ok(_) => Err("its Cassandra answers".into()),
            },
            // `poll` has checked it: waiting would not change the answer.
            Condition::ServiceControllable {} => Ok(()),
            Condition::Reachable {} => self.boot(&target().await?).await.map(drop),
            Condition::BootChanged { from } => match self.boot(&target().await?).await? {
                None => Err("it doesn't tell one boot from another".into()),
                Some(boot) if boot == *from => Err("it wasn't started anew".into()),
                Some(_) => Ok(()),
            },
        }
    }

    /// Fails if the job's `--service` is certain to fail on the node. The preflight has warned of
    /// what can't be checked.
    async fn check_service(&self) -> Result<(), CallError> {
        let query = self.settings.service.as_deref().and_then(service::query);
        let Some(query) = query.filter(|_| self.can_check_service) else {
            return Ok(());
        };
        let target =
            self.access.target_again().await.map_err(|error| other("transport", told(error)))?;
        let answer =
            self.access.insist(|| self.access.transport.query(&target, query.clone())).await;
        let answer = answer.map_err(|error| other("transport", error.to_string()))?;
        match service::issues(&answer).into_iter().find(ServiceIssue::is_certain) {
            Some(ServiceIssue { text, hint, .. }) => {
                Err(other("service", format!("Cassandra was not stopped: {text}; {hint}")))
            }
            None => Ok(()),
        }
    }

    async fn boot(&self, target: &NodeHost) -> Result<Option<String>, String> {
        let ready = self.access.transport.ready(target).await.map_err(|error| error.to_string())?;
        Ok(Some(ready.boot().0.clone()).filter(|boot| !boot.is_empty()))
    }

    /// How the first other node that answers shows this one; none: not at all. The only node of a
    /// cluster is asked itself.
    async fn shown(&self) -> Result<Option<NodeStatus>, String> {
        let topology = self.access.whereabouts.topology();
        let mut witnesses =
            observers(&topology, &[self.access.node].into(), self.access.node.0.into(), WITNESSES);
        witnesses.extend(witnesses.is_empty().then_some(self.access.node));
        let mut why = String::new();
        for witness in witnesses {
            match async {
                self.access.cluster.view(&self.access.whereabouts.reach(witness).await?).await
            }
            .await
            {
                Ok(members) => return Ok(statuses(&topology, &members).remove(&self.access.node)),
                Err(error) => why = told(error),
            }
        }
        Err(why)
    }

    pub(super) async fn read_facts(&self, node: NodeId) -> Result<NodeFacts, CallError> {
        let asked = |error| other("nodetool", told(error));
        let target = &self.access.whereabouts.reach(node).await.map_err(asked)?;
        let (cluster, topology) = (&*self.access.cluster, &*self.access.whereabouts.topology());
        let (version, members) =
            tokio::try_join!(cluster.version(target), cluster.view(target)).map_err(asked)?;
        let status = statuses(topology, &members).remove(&node).ok_or_else(|| {
            other("nodetool", format!("{}: its own nodetool status doesn't list it", target.host))
        })?;
        let (own, mode) = tokio::join!(cluster.own(target), cluster.mode(target));
        let boot =
            if !self.access.is_local { self.boot(target).await.ok().flatten() } else { None };
        let (generation, serving) = own.ok().map(|own| (own.generation, own.serving)).unzip();
        Ok(NodeFacts {
            version: Some(version),
            state: NodeState(status.to_string()),
            live: Some(Box::new(LiveFacts { generation, serving, mode: mode.ok(), boot })),
            ..self.access.whereabouts.facts()[node.index()].clone()
        })
    }
}
