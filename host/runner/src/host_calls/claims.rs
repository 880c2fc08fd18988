//! What a run asks of its job: ranges, claims on replicas, and arguments that were changed.
use super::{
    access::NodeAccess,
    call_log::CallLog,
    link::{DriverLink, Note},
    or_end, other,
    settings::RunSettings,
    state::RunState,
    stopped,
};
use crate::{ranges::Ranges, readings::Readings};
use quorate_contract::{Claim, Claimed, Unmet};
use quorate_journal::{Answer, JobCall, Request};
use quorate_ports::{ActionOutcome, CallError, Exit, Gauge, LogLevel};
use quorate_ring::NodeId;
use quorate_schedule::{Event, Excess, Gate};
use serde::Serialize;
use serde_json::Value;
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::oneshot;

/// How often the node is asked for its view of the ring until it counts as down.
const VIEWS: u32 = 3;

/// Gates are looked at again where the job held a claim back for longer, in milliseconds.
const STALE_MS: u64 = 5_000;

/// A run's claim. The job hears of its end however the run ends.
pub(super) struct Held {
    wanted: Wanted,
    run: NodeId,
    link: DriverLink,
    /// Once the run has released it.
    rest_ms: Option<u64>,
}

impl Drop for Held {
    fn drop(&mut self) {
        if self.rest_ms.is_none() {
            self.wanted.readings.abandoned(self.run, &self.wanted.replicas);
        }
        self.link.event(Event::Releases(self.run, self.rest_ms.unwrap_or(0)));
    }
}

/// A claim that makes sense.
#[derive(Clone)]
struct Wanted {
    replicas: BTreeSet<NodeId>,
    limits: Vec<(Gauge, u64)>,
    patience_ms: u64,
    readings: Arc<Readings>,
}

fn json(answer: impl Serialize) -> Result<Value, CallError> {
    serde_json::to_value(answer).map_err(|error| other("contract", error.to_string()))
}

/// A run's claim on replicas, and its other questions to the job.
pub(crate) struct ReplicaClaims {
    pub(super) state: Arc<RunState>,
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    pub(super) settings: Arc<RunSettings>,
    pub(super) ranges: Arc<Ranges>,
    /// Present in a stage with claims.
    pub(super) readings: Option<Arc<Readings>>,
    pub(super) claim: Mutex<Option<Held>>,
}

impl ReplicaClaims {
    pub(super) async fn answer_job_call(&self, call: JobCall) -> Result<Value, CallError> {
        let mut released = None;
        let result = match &call {
            JobCall::Keyspaces => json(self.ranges.keyspaces()),
            JobCall::Ranges(keyspace) => self
                .ranges
                .primary(self.access.node, keyspace, &self.access.whereabouts.targets())
                .and_then(json),
            JobCall::Claim(claim) => self.claim(claim).await.and_then(json),
            JobCall::Release(rest_ms) => {
                released = self.held().take();
                let rests = released.as_mut().map(|held| held.rest_ms = Some(*rest_ms));
                rests.map_or_else(|| Err(CallError::Invalid("the run has no claim".into())), json)
            }
            JobCall::Tunables => {
                let (asker, told) = oneshot::channel();
                self.link.send(Note::Tunables(asker));
                json(or_end(told.await.map_err(|_| stopped())).await)
            }
        };
        self.log.tell(Request::Job(call), Answer::Job(result.clone())).await?;
        // On disk before another run gets the replicas: no journal shows two holders of one.
        if released.is_some() {
            self.log.write(Vec::new()).await?;
        }
        result
    }

    async fn pause(&self, began: u64, limit_ms: u64) {
        self.settings.pause(&*self.access.clock, began, limit_ms).await;
    }

    fn held(&self) -> MutexGuard<'_, Option<Held>> {
        self.claim.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes a claim the run's, and gives its replicas. The job hasn't granted it by that.
    pub(crate) fn hold(&self, claim: &Claim) -> Result<BTreeSet<NodeId>, CallError> {
        let invalid = |what: &str| CallError::Invalid(what.into());
        let readings = self.readings.clone().ok_or_else(|| invalid("the stage has no `claims`"))?;
        let targets = self.access.whereabouts.targets();
        let node = |key: &String| {
            let place = targets.iter().position(|target| target.key.0 == *key);
            let node = place.map(|place| NodeId(place as u32));
            node.ok_or_else(|| invalid(&format!("{key:?} isn't a node of this cluster")))
        };
        let limit = |gate: &String| {
            let limit = gate.parse().ok().and_then(Gate::limit);
            limit.ok_or_else(|| invalid(&format!("{gate:?} is no gate that limits a gauge")))
        };
        if claim.nodes.len() > targets.len() || claim.gates.len() > Gate::OPTIONAL.len() {
            return Err(invalid("the claim names more nodes or gates than there are"));
        }
        let replicas: BTreeSet<NodeId> = claim.nodes.iter().map(node).collect::<Result<_, _>>()?;
        let limits = claim.gates.iter().map(limit).collect::<Result<_, _>>()?;
        let mut held = self.held();
        if held.is_some() {
            return Err(invalid("the run has a claim already"));
        }
        let wanted =
            Wanted { replicas: replicas.clone(), limits, patience_ms: claim.patience_ms, readings };
        *held =
            Some(Held { wanted, run: self.access.node, link: self.link.clone(), rest_ms: None });
        Ok(replicas)
    }

    async fn claim(&self, claim: &Claim) -> Result<Claimed, CallError> {
        self.hold(claim)?;
        Ok(self.obtain(true).await)
    }

    /// A claim from before a crash or a sleep is granted anew before the run acts under it: another
    /// job may have had the cluster since.
    pub(super) async fn renew_claim(&self) {
        if self.state.is_admitted(self.link.suspends()) {
            return;
        }
        // The command has had its answer, and can't be told of another's repair any more.
        let repairs = Gate::Below(Gauge::Repairs, 1).to_string();
        while self.obtain(false).await.unmet.iter().any(|unmet| unmet.gate == repairs) {
            self.pause(self.access.clock.now(), u64::MAX).await;
        }
    }

    /// Under a claim, an action that didn't end well may have left a repair running.
    pub(super) fn mind_claim(&self, end: &Result<ActionOutcome, CallError>) {
        let is_well = end.as_ref().is_ok_and(|outcome| outcome.exit == Exit::Code(0));
        if let Some(held) = self.held().as_ref().filter(|_| !is_well) {
            held.wanted.readings.abandoned(self.access.node, &held.wanted.replicas);
        }
    }

    /// Waits until the job grants the run's claim, if the run has one, and then for its gates.
    /// `heeds_down`: the command hears of replicas that are down, so that no gate matters then.
    async fn obtain(&self, heeds_down: bool) -> Claimed {
        let Some(wanted) = self.held().as_ref().map(|held| held.wanted.clone()) else {
            return Claimed::default();
        };
        let Wanted { replicas, limits, patience_ms, readings } = &wanted;
        let clock = &*self.access.clock;
        self.granted(replicas).await;
        let (mut began, mut has_told) = (clock.now(), false);
        loop {
            let slept = self.link.suspends();
            let (not_up, down) = self.down_among(&wanted).await;
            let found = if down.is_empty() || !heeds_down {
                readings.excesses(&(replicas - &down), limits, &(&not_up | &down)).await
            } else {
                Vec::new()
            };
            // Lease, window and people have the last word; their time isn't the gates'.
            let asked = clock.now();
            self.granted(replicas).await;
            let held_ms = clock.now().saturating_sub(asked);
            if held_ms > STALE_MS {
                began += held_ms;
                continue;
            }
            let repair = found.iter().find(|(_, excess)| excess.gauge == Gauge::Repairs);
            let other = found.iter().find(|(node, excess)| !readings.has_outlasted(*node, excess));
            match repair.or(other) {
                Some(first) if clock.now().saturating_sub(began) < *patience_ms => {
                    if !std::mem::replace(&mut has_told, true) {
                        self.log
                            .message(LogLevel::Info, format!("waits: {}", self.unmet(first).text));
                    }
                    // A claim that the journal already shows must keep its replicas.
                    if repair.is_some() && heeds_down {
                        began += self.wait_without_replicas(&wanted, began).await;
                    } else {
                        self.pause(began, *patience_ms).await;
                    }
                    continue;
                }
                Some(_) => found.iter().for_each(|(node, excess)| readings.outlasts(*node, excess)),
                None => {}
            }
            self.state.admit(slept);
            let down =
                down.into_iter().map(|node| self.access.whereabouts.target(node).key.0).collect();
            return Claimed { down, unmet: found.iter().map(|it| self.unmet(it)).collect() };
        }
    }

    /// Waits until the repairs in the claim's way or the claim's patience are over, and gets the
    /// replicas again. Other runs can use them meanwhile: else each waiting run would block its
    /// neighbours, and those theirs. Returns for how many milliseconds the job held the run back.
    async fn wait_without_replicas(&self, wanted: &Wanted, began: u64) -> u64 {
        let Wanted { replicas, patience_ms, readings, .. } = wanted;
        let (clock, mut held_ms) = (&*self.access.clock, 0);
        self.link.event(Event::Releases(self.access.node, 0));
        loop {
            let paused = clock.now();
            self.pause(began + held_ms, *patience_ms).await;
            let (not_up, down) = self.down_among(wanted).await;
            let is_over = !down.is_empty()
                || clock.now().saturating_sub(began + held_ms) >= *patience_ms
                || readings.repairs_in_the_way(replicas, &not_up, paused + 1).await.is_empty();
            // An empty claim is how the run learns that the job pauses or stops.
            let asked = clock.now();
            self.granted(&if is_over { replicas.clone() } else { BTreeSet::new() }).await;
            held_ms += clock.now().saturating_sub(asked);
            if is_over {
                return held_ms;
            }
        }
    }

    /// All nodes that aren't up, and those of them that are in the claim's way. A node that shows
    /// no ring is in its own way.
    async fn down_among(&self, wanted: &Wanted) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
        for _ in 0..VIEWS {
            match wanted.readings.not_up(self.access.node, &wanted.replicas).await {
                Ok(not_up) => return (not_up.clone(), &not_up & &wanted.replicas),
                Err(why) => self.log.message(LogLevel::Warn, why),
            }
            self.pause(self.access.clock.now(), u64::MAX).await;
        }
        (BTreeSet::new(), [self.access.node].into())
    }

    /// Where the job grants nothing any more, the run is ended here and can be repeated up to here.
    async fn granted(&self, replicas: &BTreeSet<NodeId>) {
        let (wake, woken) = oneshot::channel();
        self.link.send(Note::Claims(self.access.node, replicas.clone(), wake));
        or_end(woken.await.map_err(|_| stopped())).await;
    }

    fn unmet(&self, (node, excess): &(NodeId, Excess)) -> Unmet {
        let node = self.access.whereabouts.target(*node).key.0;
        let (gate, text) = (
            Gate::Below(excess.gauge, excess.limit).to_string(),
            format!("{node} {}", excess.text()),
        );
        Unmet { node, gate, value: excess.value.as_ref().ok().copied(), text }
    }
}
