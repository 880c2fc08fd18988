//! The runs of the job's command on nodes: begun, repeated, ended.
use super::{Driver, instructions::MOMENT};
use crate::{
    host_calls::{
        ActionBuilder, DriverLink, JobResources, LAST_WORD, NodeAccess, NodeCalls, Note,
        RunSettings, RunState,
    },
    kept_outputs::Kept,
    readings::Readings,
    replay::Replay,
};
use quorate_contract::{NodeFacts, NodeState, RunContext};
use quorate_journal::{History, Place, Record, RunStart, Told};
use quorate_ports::{Outcome, RunInput, STUBS};
use quorate_ring::NodeId;
use quorate_schedule::{Event, Policy, Transition};
use sha2::{Digest, Sha256};
use std::sync::{Arc, atomic::Ordering};
use tokio::task::AbortHandle;

impl Driver {
    /// A run that begins with this transition is written down together with it.
    pub(super) fn begins(&mut self, transition: &Transition, at: u64) -> Option<Record> {
        let Transition::Started { node, attempt, .. } = *transition else { return None };
        let start = self.run_start(node, attempt, at);
        self.begun.insert(node, start.clone());
        Some(Record::Run { node, attempt, start: Box::new(start) })
    }

    /// Ends a run here, whatever it did there. Its task, which may still be at its last word.
    pub(super) fn abandon(&mut self, node: NodeId) -> Option<AbortHandle> {
        self.waiters.remove(&node);
        self.going_on.remove(&node);
        let (run, _) = self.handles.remove(&node)?;
        run.abort();
        Some(run)
    }

    /// Ends a node's command with whatever runs of it there.
    pub(super) fn kill(&mut self, node: NodeId) {
        let run = self.abandon(node);
        let attempt = self.job.nodes()[&node].attempt;
        let facts = self.whereabouts.facts()[node.index()].clone();
        let (calls, notes) = (self.calls(node, attempt, &facts), self.notes.clone());
        self.runs.spawn(async move {
            while run.as_ref().is_some_and(|run| !run.is_finished()) {
                tokio::time::sleep(MOMENT).await;
            }
            calls.actions.handed_on.run_is_over();
            let killed = calls.kill().await;
            let unknown = killed.is_err();
            let message = match killed {
                Ok(state) => format!("it was ended in the middle of its command{state}"),
                Err(error) => format!("its command was to be ended: {error}"),
            };
            let outcome = Outcome::Failed { code: "killed".into(), message };
            let _ = notes.send(Note::Ended { node, attempt, outcome, unknown });
        });
    }

    /// What the component is told that begins on a node now.
    fn run_start(&self, node: NodeId, attempt: u32, now_ms: u64) -> RunStart {
        let mut node_facts = self.whereabouts.facts()[node.index()].clone();
        if let Some(status) = self.job.not_up().get(&node) {
            node_facts.state = NodeState(status.map_or("??".into(), |status| status.to_string()));
        } else if self.job.policy().observes() {
            // The map may have been read while an earlier stage had the node down.
            node_facts.state = NodeState("UN".into());
        }
        let stage = self.job.stage().map(|it| format!("/{}", it.planned.name)).unwrap_or_default();
        let seed = seed(&format!("{}{stage}", self.created.job), &node_facts.key, attempt);
        let told = Some(Told { timeout_ms: self.job.policy().timeout_ms });
        RunStart { stubs: STUBS, seed, now_ms, node: node_facts, told }
    }

    pub(super) fn start(&mut self, node: NodeId, attempt: u32) {
        self.handed_on.entry(node).or_default().run_is_over();
        let start = self.begun.remove(&node);
        let start = start.unwrap_or_else(|| self.run_start(node, attempt, self.now()));
        let calls = self.calls(node, attempt, &start.node);
        self.run_component(node, attempt, start, Replay::new(calls));
    }

    /// Begins a run again that was cut off.
    pub(super) fn repeat(&mut self, node: NodeId, history: History) {
        let (attempt, start) = (history.attempt, history.start.clone());
        if let Some(handed_on) = self.handed_on.get(&node) {
            handed_on.repeats(attempt);
        }
        let calls = self.calls(node, attempt, &start.node);
        if let Some(Ok(replicas)) = history.claim().map(|claim| calls.claims.hold(claim)) {
            self.job.restore_claim(node, &replicas);
        }
        self.run_component(node, attempt, start, Replay::of(calls, history));
    }

    fn run_component(&mut self, node: NodeId, attempt: u32, start: RunStart, calls: Replay) {
        let RunStart { stubs: _, seed, now_ms, node: facts, told } = start;
        let timeout_ms = told.map_or(self.job.policy().timeout_ms, |told| told.timeout_ms);
        let kept = calls.kept();
        let input = RunInput {
            seed,
            now_ms,
            node: facts,
            context: RunContext {
                job: self.created.job.0.clone(),
                stage: self.stage_name(),
                attempt,
                // Of the first map: a later one is of the same cluster.
                cluster: self.created.topology.cluster.to_string(),
                arguments: self.created.command.arguments.clone(),
                timeout_ms,
                left_out: self.job.left_out_of_stage(),
            },
        };
        let (command, notes) = (self.deps.command.clone(), self.notes.clone());
        let handle = self.runs.spawn(async move {
            let calls = Arc::new(calls);
            let outcome = command.run(input, calls.clone()).await;
            calls.finish().await;
            let unknown = calls.is_unknown();
            // The job hears of the end of a claim before another run on the node can have one.
            drop(calls);
            let outcome = if unknown { not_known(outcome) } else { outcome };
            // The loop may be gone: then the run is left behind on purpose.
            let _ = notes.send(Note::Ended { node, attempt, outcome, unknown });
        });
        self.handles.insert(node, (handle, kept));
    }

    /// Whether an action of an earlier attempt may still run on a node.
    pub(super) fn may_still_run(&self, node: NodeId) -> bool {
        self.handed_on.get(&node).is_some_and(|handed_on| handed_on.has_unended())
    }

    /// What still runs on a node may take it down at any time, however well it looks: it stays out
    /// until its command runs again, which ends that first.
    pub(super) fn stays_out(&mut self, node: NodeId) {
        if self.job.nodes().get(&node).is_some_and(|run| run.out) {
            self.job.handle(Event::Lost(node), self.now());
        }
    }

    fn stage_name(&self) -> String {
        self.job.stage().map_or(&self.created.command.stage, |stage| &stage.planned.name).clone()
    }

    /// What a run's wishes turn into.
    fn calls(&mut self, node: NodeId, attempt: u32, facts: &NodeFacts) -> NodeCalls {
        let key = self.whereabouts.targets()[node.index()].key.clone();
        let kept = Kept::new(node, key, self.deps.outputs.clone(), self.journal.clone());
        let tells = match self.created.place {
            Place::Node => None,
            Place::Here { .. } => Some(facts.clone()),
        };
        let handed_on = self.handed_on.entry(node).or_default().clone();
        if self.readings.is_none() && self.job.stage().is_some_and(|stage| stage.planned.claims) {
            let (cluster, clock) = (self.deps.cluster.clone(), self.deps.clock.clone());
            self.readings = Some(Arc::new(Readings::new(cluster, self.whereabouts.clone(), clock)));
        }
        let policy = self.job.policy();
        let state = RunState::new(
            self.slept.load(Ordering::Relaxed),
            policy.timeout_ms.map(|limit| self.now().saturating_add(limit)),
            self.job.retried_after(node),
        );
        let access = NodeAccess {
            node,
            whereabouts: self.whereabouts.clone(),
            transport: self.deps.transport.clone(),
            cluster: self.deps.cluster.clone(),
            clock: self.journal.clock.clone(),
            kept: Arc::new(kept),
            is_local: tells.is_some(),
            state: Arc::new(state),
        };
        let link = DriverLink {
            notes: self.notes.clone(),
            suspects: self.suspects.subscribe(),
            must_ask: self.must_ask.subscribe(),
            slept: self.slept.clone(),
        };
        let settings = RunSettings {
            observes: policy.observes(),
            most_age: most_age(policy),
            windows: policy.windows.clone(),
            round_pause_ms: policy.round_pause_ms,
            limit: policy.timeout_ms,
            service: (self.created.command.arguments.get("service"))
                .and_then(|value| value.as_str().map(str::to_owned)),
        };
        let builder = ActionBuilder {
            job: self.journal.job.clone(),
            stage: self.stage_name(),
            attempt,
            nonce: self.created.nonce,
            mark: self.mark,
            fence: self.fence(node).filter(|_| policy.observes()),
            variables: self.deps.variables.get(&node).cloned().unwrap_or_default(),
            tells,
            cluster_name: self.job.topology().cluster.to_string(),
        };
        let resources = JobResources {
            journal: self.journal.clone(),
            ranges: self.ranges.clone(),
            readings: self.readings.clone(),
            uploads: self.deps.uploads.clone(),
            forgets: self.forgets.clone(),
            handed_on,
        };
        NodeCalls::new(access, link, settings, builder, resources)
    }

    /// Ends a run whose node's time is over, once its action has had the time to end and to say so.
    pub(super) fn cancel(&mut self, node: NodeId) {
        self.waiters.remove(&node);
        self.going_on.remove(&node);
        if let Some((run, kept)) = self.handles.remove(&node) {
            self.ending.insert(node, run.clone());
            let notes = self.notes.clone();
            tokio::spawn(async move {
                tokio::select! {
                    () = kept.quiet(LAST_WORD + LAST_WORD / 3) => {}
                    // The loop is over, and all runs with it.
                    () = notes.closed() => {}
                }
                run.abort();
            });
        }
    }
}

/// How old the round may be that allows a start; none where no round is needed.
pub(super) fn most_age(policy: &Policy) -> Option<u64> {
    policy.observes().then_some(policy.round_max_age_ms)
}

/// A component may go on after an action was lost, and say that all is well: it can't know that
/// either.
fn not_known(outcome: Outcome) -> Outcome {
    let (Outcome::Done(said) | Outcome::Skipped(said)) = outcome else { return outcome };
    let message = format!("it isn't known how one of its actions ended; the command says: {said}");
    Outcome::Failed { code: "lost".into(), message }
}

/// Seeds a run's chance: the same for every replay of it.
fn seed(job: &str, node: &str, attempt: u32) -> u64 {
    let hash = Sha256::digest(format!("{job}/{node}/{attempt}").as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&hash[..8]);
    u64::from_le_bytes(bytes)
}
