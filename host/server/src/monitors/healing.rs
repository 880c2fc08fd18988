//! Reads the evidence that the rules of self-healing want, and passes it to the fleet.
//!
//! A cluster without a rule is never read. One with a rule about nodes is read only while its
//! probes have raised an alarm, and its seed lists once an hour and after its ring changes.
use crate::{
    requests::clients::ServerClient,
    state::State,
    supervisor::{begin_round, note_panic},
};
use quorate_contract::Manifest;
use quorate_engine::{EngineError, collect_evidence};
use quorate_fleet::{Cluster, ClusterNode, FaultTimes, Fleet, Task};
use quorate_schedule::{ClusterEvidence, EvidenceRequest};
use quorate_spec::{ClusterSelection, HEAL_SETTING, HealRule, HealSettings, Spec, Targets};
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::{
    task::{Id, JoinSet},
    time::{Instant, MissedTickBehavior, timeout},
};

/// The pauses between two readings, in probe intervals: a minute, five minutes and an hour.
const SHORT_PAUSE: u32 = 4;
const MEDIUM_PAUSE: u32 = 20;
const LONG_PAUSE: u32 = 240;

/// The number of clusters that are read at a time.
const MAX_READINGS: usize = 8;

/// Seed lists are read only while there are fewer readings, so that they delay no failed node.
const MAX_READINGS_WITH_SEEDS: usize = 3;

/// The longest time between two looks at the fleet.
const MAX_TICK: Duration = Duration::from_secs(2);

const READING_TIMEOUT: Duration = Duration::from_secs(300);

/// Reads a cluster's evidence, or returns the reason why that fails.
async fn read(
    state: &Arc<State>,
    cluster: &Cluster,
    request: &EvidenceRequest,
) -> Result<ClusterEvidence, String> {
    let caller = ServerClient::new(state, "heal", cluster).map_err(|it| it.error.text)?;
    let selection = ClusterSelection { name: cluster.name.clone(), ..ClusterSelection::default() };
    let spec = Spec { cluster: Some(selection), ..Spec::new("", Targets::default()) };
    let caller = caller.into_caller();
    match timeout(READING_TIMEOUT, Box::pin(collect_evidence(&caller, spec, request))).await {
        Ok(evidence) => evidence.map_err(|error| error.summary()),
        Err(_) => Err("its nodes did not answer within 5 minutes".into()),
    }
}

/// Returns the server's commands. Without them the rules have no command, and say so.
async fn commands(state: &State) -> Vec<Manifest> {
    state.commands().await.unwrap_or_else(|problem| {
        state.log(&format!("cannot list the commands for self-healing: {}", problem.error.text));
        Vec::new()
    })
}

/// Checks that the finding of a task that is about to begin still holds, and else cancels the task.
/// Does nothing for other tasks.
pub(crate) async fn confirm(state: &Arc<State>, task: &Task) -> Result<(), EngineError> {
    let (cluster, request) = {
        let fleet = state.fleet();
        let finding = fleet.healing.finding_of_task(&task.id);
        let Some((finding, cluster)) = finding.zip(fleet.clusters.get(&task.cluster)) else {
            return Ok(());
        };
        (cluster.clone(), fleet.evidence_to_confirm(finding))
    };
    let evidence = read(state, &cluster, &request).await;
    let commands = commands(state).await;
    let review = FaultTimes::default().review(
        (&state.fleet(), &cluster),
        &commands,
        request,
        evidence,
        state.now(),
    );
    let id = task.id.clone();
    let decide = move |fleet: &Fleet, now| {
        let records = fleet.confirm(&id, &review, now);
        let holds = records.is_empty();
        Ok((records.into(), holds))
    };
    match state.commit(None, decide).await? {
        true => Ok(()),
        false => Err(EngineError::not_started("not begun: its finding no longer holds")),
    }
}

/// A reading that has ended: the cluster as it was read, the request and the result.
type Reading = (Cluster, EvidenceRequest, Result<ClusterEvidence, String>);

/// The monitor's state for one cluster that has a rule.
struct Watch {
    /// The version of the cluster's settings.
    version: u64,
    faults: FaultTimes,
    /// The task of the reading in progress.
    reading: Option<Id>,
    /// The last request about nodes, and the time since which it has been the same.
    request: (EvidenceRequest, Instant),
    nodes_due: Instant,
    /// The members when the seed lists were last read.
    members: Vec<ClusterNode>,
    seeds_due: Instant,
}

impl Watch {
    fn new(version: u64) -> Self {
        let now = Instant::now();
        Self {
            version,
            faults: FaultTimes::default(),
            reading: None,
            request: (EvidenceRequest::default(), now),
            nodes_due: now,
            members: Vec::new(),
            seeds_due: now,
        }
    }

    /// Returns the request for the next reading; `None` if none is due.
    fn due(
        &mut self,
        cluster: &Cluster,
        nodes: EvidenceRequest,
        may_read_seeds: bool,
    ) -> Option<EvidenceRequest> {
        let now = Instant::now();
        self.faults.keep_only(&nodes.suspects, may_read_seeds);
        if self.version != cluster.version {
            (self.version, self.nodes_due, self.seeds_due) = (cluster.version, now, now);
        }
        if self.request.0 != nodes {
            (self.request, self.nodes_due) = ((nodes.clone(), now), now);
        }
        let wants_seeds =
            may_read_seeds && (self.seeds_due <= now || self.members != cluster.nodes);
        let wants_nodes = !nodes.suspects.is_empty() && self.nodes_due <= now;
        (self.reading.is_none() && (wants_nodes || wants_seeds))
            .then_some(EvidenceRequest { wants_seeds, ..nodes })
    }

    /// Sets the times of the next readings, after one of this cluster has ended.
    fn plan_next(
        &mut self,
        cluster: &Cluster,
        request: &EvidenceRequest,
        has_failed: bool,
        interval: Duration,
    ) {
        let (now, settings) = (Instant::now(), HealSettings::of(&cluster.spec));
        if cluster.version != self.version {
            return;
        }
        if request.suspects == self.request.0.suspects && request.spares == self.request.0.spares {
            // A node may stay dead for days. By then every rule has had its turn.
            let waits = HealRule::ALL.map(|rule| Duration::from_millis(settings.wait_ms(rule)));
            let settled = waits.into_iter().max().unwrap_or_default() + interval * LONG_PAUSE;
            let is_old = now - self.request.1 > settled;
            self.nodes_due = now + interval * if is_old { MEDIUM_PAUSE } else { SHORT_PAUSE };
        }
        if request.wants_seeds {
            let is_open = has_failed || self.faults.has_seed_fault();
            self.seeds_due = now + interval * if is_open { MEDIUM_PAUSE } else { LONG_PAUSE };
            self.members.clone_from(&cluster.nodes);
        }
    }
}

struct Monitor {
    state: Arc<State>,
    /// By cluster.
    watches: HashMap<String, Watch>,
    readings: JoinSet<Reading>,
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut ticks = tokio::time::interval(MAX_TICK.min(state.options.probe_interval / 3));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut monitor = Monitor { state, watches: HashMap::new(), readings: JoinSet::new() };
    loop {
        begin_round(MAX_TICK);
        tokio::select! {
            _ = ticks.tick() => {}
            Some(ended) = monitor.readings.join_next_with_id() => {
                if ended.as_ref().is_err_and(|error| error.is_panic()) {
                    note_panic();
                }
                let id = ended.as_ref().map_or_else(|panic| panic.id(), |(id, _)| *id);
                let watch = monitor.watches.values_mut().find(|watch| watch.reading == Some(id));
                // Without its watch, the server has lost the cluster since the reading began.
                match (watch.and_then(|watch| watch.reading.take()), ended) {
                    (Some(_), Ok((_, reading))) => monitor.review(reading).await,
                    _ => continue,
                }
            }
        }
        monitor.start_readings();
    }
}

impl Monitor {
    fn start_readings(&mut self) {
        let (fleet, instance) = (self.state.fleet(), self.state.limits.instance);
        let is_watched = |cluster: &&Cluster| {
            cluster.spec.settings.contains_key(HEAL_SETTING)
                && cluster.life.is_ready()
                && fleet.leads(instance, &cluster.pool())
        };
        self.watches.retain(|name, _| fleet.clusters.get(name).filter(is_watched).is_some());
        let mut due = Vec::new();
        for cluster in fleet.clusters.values().filter(is_watched) {
            let watch = self.watches.entry(cluster.name.clone());
            let watch = watch.or_insert_with(|| Watch::new(cluster.version));
            let may_read_seeds = HealSettings::of(&cluster.spec).is_on(HealRule::SeedsDrift)
                && !fleet.is_blind(&cluster.pool());
            let request = watch.due(cluster, fleet.node_evidence_wanted(cluster), may_read_seeds);
            due.extend(request.map(|request| (watch.nodes_due, cluster, request)));
        }
        due.sort_by_key(|(since, _, request)| (request.suspects.is_empty(), *since));
        for (_, cluster, request) in due {
            let is_urgent = !request.suspects.is_empty();
            if self.readings.len() >= if is_urgent { MAX_READINGS } else { MAX_READINGS_WITH_SEEDS }
            {
                break;
            }
            let (state, cluster) = (self.state.clone(), cluster.clone());
            let Some(watch) = self.watches.get_mut(&cluster.name) else { continue };
            let task = self.readings.spawn(async move {
                let evidence = read(&state, &cluster, &request).await;
                (cluster, request, evidence)
            });
            watch.reading = Some(task.id());
        }
    }

    async fn review(&mut self, (cluster, request, evidence): Reading) {
        let Some(watch) = self.watches.get_mut(&cluster.name) else { return };
        let (state, has_failed) = (&self.state, evidence.is_err());
        let commands = commands(state).await;
        let review = watch.faults.review(
            (&state.fleet(), &cluster),
            &commands,
            request.clone(),
            evidence,
            state.now(),
        );
        watch.plan_next(&cluster, &request, has_failed, state.options.probe_interval);
        let (review, copy) = (review.clone(), review);
        // A failed write is logged, and the next reading decides again.
        if state.record(move |fleet, now| fleet.record_review(&copy, now)).await.is_ok() {
            let _ = state.record(move |fleet, now| fleet.act(&review, now)).await;
        }
    }
}
