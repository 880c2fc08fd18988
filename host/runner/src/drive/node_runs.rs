//! Starts, replays and ends the runs of the job's command on nodes.
//!
//! Each run is a task that executes the component. Its host calls go through `Replay` to
//! `NodeCalls`, and it reports its outcome to the driver as a message.
use super::{Driver, instruction_intake::ABORT_POLL_INTERVAL, service_stage::counts_as_out};
use crate::{
    action_io::output_storage::RunOutputs,
    host_calls::{
        ActionBuilder, CheckedRun, DriverLink, DriverMessage, EXIT_GRACE, JobResources, NodeAccess,
        NodeCalls, NodeRunConfig, RunState, connection_release::ConnectionRelease,
    },
    locate::locator::new_host_keys,
    observe::claim_readings::ClaimReadings,
    observe::process_evidence::Expectation,
    observe::stream_monitor::StreamMonitor,
    repair_progress::StageNodes,
    replay::Replay,
};
use quorate_contract::{NodeFacts, NodeState, RunContext};
use quorate_journal::{
    ExecutionSite, Record, RunHistory, RunSettings, RunStart, coverage::JobStores,
};
use quorate_ports::{HostCalls as _, Outcome, RunInput, STUBS_VERSION};
use quorate_ring::{Liveness, NodeId};
use quorate_schedule::{Impact, JobEvent, NodePhase, Policy, Transition};
use sha2::{Digest, Sha256};
use std::sync::{Arc, atomic::Ordering};
use tokio::{sync::watch, task::AbortHandle};

/// The driver's hold on a run in progress.
pub(super) struct RunHandle {
    task: AbortHandle,
    outputs: Arc<RunOutputs>,
    /// `true` while the run sleeps or waits, and so has no action.
    is_waiting: watch::Receiver<bool>,
}

impl Driver {
    /// If this transition starts a run, returns the record of its start values, to be journalled
    /// together with the transition.
    pub(super) fn run_record(&mut self, transition: &Transition, at: u64) -> Option<Record> {
        let Transition::Started { node, attempt, .. } = *transition else { return None };
        let start = self.run_start(node, attempt, at);
        self.pending_starts.insert(node, start.clone());
        Some(Record::Run { node, attempt, start: Box::new(start) })
    }

    /// Aborts a run's task without touching its node. Returns the task's handle; the task may not
    /// have finished yet.
    pub(super) fn abort_run(&mut self, node: NodeId) -> Option<AbortHandle> {
        self.health_waiters.remove(&node);
        self.grant_waiters.remove(&node);
        let run = self.handles.remove(&node)?.task;
        run.abort();
        Some(run)
    }

    /// Aborts a run, and terminates whatever its command still runs on the node.
    pub(super) fn kill_run(&mut self, node: NodeId) {
        let run = self.abort_run(node);
        let attempt = self.scheduler.job().nodes()[&node].attempt;
        let facts = self.locator.facts()[node.index()].clone();
        let (calls, messages) = (self.node_calls(node, attempt, &facts), self.messages.clone());
        self.runs.spawn(async move {
            while run.as_ref().is_some_and(|run| !run.is_finished()) {
                tokio::time::sleep(ABORT_POLL_INTERVAL).await;
            }
            calls.actions.handed_on.end_run();
            let killed = calls.kill().await;
            let unknown = killed.is_err();
            let message = match killed {
                Ok(state) => format!("its command was killed before it finished{state}"),
                Err(error) => format!("cannot kill its command: {error}"),
            };
            let outcome = Outcome::failed("killed", message);
            let end = DriverMessage::RunEnded { node, attempt, outcome, unknown, result: None };
            let _ = messages.send(end);
        });
    }

    /// Returns the values for a component that starts on a node now.
    fn run_start(&self, node: NodeId, attempt: u32, now_ms: u64) -> RunStart {
        let mut node_facts = self.locator.facts()[node.index()].clone();
        let is_member = !self.scheduler.job().topology().gone.contains(&node);
        if let Some(status) = self.scheduler.job().not_up().get(&node).filter(|_| is_member) {
            node_facts.state = NodeState(status.map_or("??".into(), |status| status.to_string()));
        } else if self.scheduler.job().policy().observes() && is_member {
            // The topology may have been read while an earlier stage had the node down.
            node_facts.state = NodeState("UN".into());
        }
        let stage = self
            .scheduler
            .job()
            .stage()
            .map(|it| format!("/{}", it.planned.name))
            .unwrap_or_default();
        let seed =
            random_seed(&format!("{}{stage}", self.definition.job), &node_facts.key, attempt);
        let settings = Some(RunSettings { timeout_ms: self.scheduler.job().policy().timeout_ms });
        RunStart { stubs_version: STUBS_VERSION, seed, now_ms, node: node_facts, settings }
    }

    pub(super) fn start_run(&mut self, node: NodeId, attempt: u32) {
        self.unsettled.entry(node).or_default().end_run();
        let start = self.pending_starts.remove(&node);
        let start = start.unwrap_or_else(|| self.run_start(node, attempt, self.now()));
        let calls = self.node_calls(node, attempt, &start.node);
        let values = self.results.values(self.scheduler.job(), &self.definition);
        self.run_component(node, attempt, start, Replay::new(calls, values));
    }

    /// Replays an interrupted run from its history, then lets it continue.
    pub(super) fn replay_run(&mut self, node: NodeId, history: RunHistory) {
        let (attempt, start) = (history.attempt, history.start.clone());
        if let Some(unsettled) = self.unsettled.get(&node) {
            unsettled.begin_replay(attempt);
        }
        self.marks.note_interruption(node);
        let calls = self.node_calls(node, attempt, &start.node);
        if let Some(Ok(replicas)) =
            history.held_claim().map(|claim| calls.claims.register_claim(claim))
        {
            self.scheduler.restore_claim(node, &replicas);
        }
        let values = self.results.values(self.scheduler.job(), &self.definition);
        self.run_component(node, attempt, start, Replay::from_history(calls, values, history));
    }

    fn run_component(&mut self, node: NodeId, attempt: u32, start: RunStart, calls: Replay) {
        let RunStart { stubs_version: _, seed, now_ms, node: facts, settings } = start;
        let timeout_ms = settings
            .map_or(self.scheduler.job().policy().timeout_ms, |settings| settings.timeout_ms);
        let (outputs, is_waiting) = (calls.outputs(), calls.wait_signal());
        let (target_index, target_count) = self.scheduler.job().place_in_stage(node);
        let runs_once = self.scheduler.job().stage().is_some_and(|stage| stage.planned.once);
        let input = RunInput {
            seed,
            now_ms,
            node: facts,
            counts_as_out: counts_as_out(
                self.scheduler.job().policy(),
                self.deps.command.manifest(),
                self.scheduler.job().stage().map(|stage| &stage.planned),
            ),
            context: RunContext {
                job: self.definition.job.0.clone(),
                stage: self.stage_name(),
                attempt,
                // From the first topology: later ones describe the same cluster.
                cluster: self.definition.topology.cluster.to_string(),
                arguments: self.definition.command.arguments.clone(),
                timeout_ms,
                left_out: self.scheduler.job().left_out_of_stage(),
                new_hosts: new_host_keys(&self.definition.topology, &self.definition.hosts),
                target_index,
                target_count,
                created_ms: self.created_at,
                targets: runs_once.then(|| calls.job_values().targets()),
                health_check: self.deps.check_contexts.get(&node).cloned(),
            },
        };
        let (command, messages) = (self.deps.command.clone(), self.messages.clone());
        // A job with status polls has logged in during its preflight, and a replay is urgent.
        let waits_for_login = !self.scheduler.job().policy().observes() && !calls.is_replaying();
        let monitor = StreamMonitor::for_run(
            self.scheduler.job(),
            node,
            &self.deps.cluster,
            &self.locator,
            &self.journal,
            &outputs,
        );
        let mark_duty = self.mark_duty(node, &input, calls.is_replaying());
        let handle = self.runs.spawn(async move {
            let calls = Arc::new(calls);
            if waits_for_login {
                calls.login_slot().take().await;
            }
            let run = async {
                let run =
                    async { calls.check_outcome(command.run(input, calls.clone()).await).await };
                let Some(duty) = mark_duty else { return run.await };
                match Box::pin(duty.around(run)).await {
                    Ok(outcome) => outcome,
                    Err(why) => {
                        // The loop ends this task, and tries the node again later.
                        let _ = messages.send(DriverMessage::Event(JobEvent::Fenced(node, why)));
                        std::future::pending().await
                    }
                }
            };
            let outcome = match monitor {
                Some(monitor) => tokio::select! {
                    biased;
                    outcome = run => outcome,
                    never = Box::pin(monitor.run()) => never,
                },
                None => run.await,
            };
            calls.finish().await;
            let (unknown, result) = (calls.has_unknown_effects(), calls.take_result());
            // The job must learn that the claim has ended before another run on the node can make
            // one.
            drop(calls);
            let outcome = if unknown { lost_outcome(outcome) } else { outcome };
            // The loop may be gone after a detach.
            let _ =
                messages.send(DriverMessage::RunEnded { node, attempt, outcome, unknown, result });
        });
        self.handles.insert(node, RunHandle { task: handle, outputs, is_waiting });
    }

    /// Returns the guard that closes a node's connection after its run. Returns `None` if a poll,
    /// the lease or a later stage may still need the node.
    fn connection_release(&self, node: NodeId) -> Option<Arc<ConnectionRelease>> {
        let policy = self.scheduler.job().policy();
        if policy.observes() || policy.needs_lease() || self.scheduler.job().next_stage().is_some()
        {
            return None;
        }
        let (transport, locator) = (self.deps.transport.clone(), self.locator.clone());
        Some(Arc::new(ConnectionRelease { transport, locator, node }))
    }

    /// Returns `true` if an action of an earlier attempt may still run on a node.
    pub(super) fn may_still_run(&self, node: NodeId) -> bool {
        self.unsettled.get(&node).is_some_and(|unsettled| unsettled.has_leftover())
    }

    /// Keeps a node counted as out, however healthy it looks: an action that still runs there may
    /// take it down at any time. The node stays out until its command runs again, which first
    /// terminates that action.
    pub(super) fn keep_out(&mut self, node: NodeId) {
        if self.scheduler.job().nodes().get(&node).is_some_and(|run| run.out) {
            self.scheduler.handle(JobEvent::Lost(node), self.now());
        }
    }

    pub(super) fn stage_nodes(&self) -> StageNodes {
        let nodes = self
            .scheduler
            .job()
            .nodes()
            .iter()
            .filter(|(id, _)| self.scheduler.job().is_in_stage(**id));
        nodes
            .map(|(id, run)| (*id, matches!(run.phase, NodePhase::Waiting | NodePhase::Running)))
            .collect()
    }

    fn stage_name(&self) -> String {
        self.scheduler
            .job()
            .stage()
            .map_or(&self.definition.command.stage, |stage| &stage.planned.name)
            .clone()
    }

    /// Builds the handler of a run's host calls.
    fn node_calls(&mut self, node: NodeId, attempt: u32, facts: &NodeFacts) -> NodeCalls {
        let key = self.locator.targets()[node.index()].key.clone();
        let outputs = RunOutputs::new(node, key, self.deps.outputs.clone(), self.journal.clone());
        let local_facts = match self.definition.execution_site {
            ExecutionSite::Node => None,
            ExecutionSite::Local { .. } => Some(facts.clone()),
        };
        let unsettled = self.unsettled.entry(node).or_default().clone();
        if self.readings.is_none()
            && self.scheduler.job().stage().is_some_and(|stage| stage.planned.claims)
        {
            let (cluster, clock) = (self.deps.cluster.clone(), self.deps.clock.clone());
            let is_outdated = self.repairs.is_ring_outdated.clone();
            let readings = ClaimReadings::new(cluster, self.locator.clone(), clock, is_outdated);
            // An earlier stage with an impact may have changed the states.
            let stages = &self.scheduler.job().policy().stages;
            let is_current = |_: &u64| stages.iter().all(|stage| stage.impact == Impact::None);
            self.topology_read_at.filter(is_current).inspect(|at| readings.use_topology(*at));
            self.readings = Some(Arc::new(readings));
        }
        let policy = self.scheduler.job().policy();
        let state = RunState::new(
            self.suspend_count.load(Ordering::Relaxed),
            policy.timeout_ms.map(|limit| self.now().saturating_add(limit)),
            self.scheduler.job().retried_after(node),
        );
        let access = NodeAccess {
            node,
            locator: self.locator.clone(),
            transport: self.deps.transport.clone(),
            cluster: self.deps.cluster.clone(),
            clock: self.journal.clock.clone(),
            outputs: Arc::new(outputs),
            is_local: local_facts.is_some(),
            state: Arc::new(state),
            login_slot: self.login_slots.slot(),
            release: self.connection_release(node),
        };
        let link = DriverLink {
            notes: self.messages.clone(),
            suspects: self.suspects.subscribe(),
            must_ask: self.must_ask.subscribe(),
            admitted_down: self.admitted_down.subscribe(),
            slept: self.suspend_count.clone(),
        };
        let settings = NodeRunConfig {
            observes: policy.observes(),
            changes_ring: policy.change.is_some(),
            excludes_other_changes: policy.excludes_other_changes(),
            exempts_down_nodes: policy.exempts_down_nodes(),
            max_round_age_ms: max_round_age_ms(policy),
            windows: match self.scheduler.job().replaces_stopped_node() {
                true => Default::default(),
                false => policy.windows.clone(),
            },
            round_pause_ms: policy.round_pause_ms,
            allows_quick_polls: self.scheduler.allows_quick_polls(),
            limit: policy.timeout_ms,
            service: self.definition.service().map(str::to_owned),
            journal_format: self.definition.format,
        };
        let builder = ActionBuilder {
            job: self.journal.job.clone(),
            stage: self.stage_name(),
            attempt,
            nonce: self.definition.nonce,
            mark: self.copy_nonce,
            fence: self.fence(node).filter(|_| policy.observes()),
            variables: self.deps.variables.get(&node).cloned().unwrap_or_default(),
            secrets: self.deps.secrets.clone(),
            local_facts,
            cluster_name: self.scheduler.job().topology().cluster.to_string(),
        };
        let resources = JobResources {
            journal: self.journal.clone(),
            ranges: self.ranges.clone(),
            repairs: self.repairs.clone(),
            readings: self.readings.clone(),
            uploads: self.deps.uploads.clone(),
            backup_history: self.deps.backup_history.clone(),
            stores: JobStores::of(&self.definition),
            statements: self.deps.statements.clone(),
            peers: self.peers.clone(),
            machines: self.machines.clone(),
            forgets: self.cleanup_tasks.clone(),
            handed_on: unsettled,
            checked_run: self.checked_run(node, facts, builder.fence.is_some()),
        };
        let process = self.process_watch(node, Expectation::Started);
        NodeCalls::new(access, link, settings, builder, process, resources)
    }

    /// Returns the inputs of the checks of a run's stops and starts, if any apply.
    fn checked_run(&self, node: NodeId, facts: &NodeFacts, has_lock: bool) -> Option<CheckedRun> {
        let config = self.deps.step_checks.clone()?;
        let mut intent = self.definition.node_intent(node)?;
        intent.allows_long_down |= config.allows_long_down;
        intent.agreed_at = Some(self.created_at);
        let first = self.definition.topology.nodes.get(node.index());
        Some(CheckedRun {
            config,
            intent,
            own_stops: self.own_stops.clone(),
            marks: self.mark_store(),
            service: self.definition.service_template().and_then(shlex::split).unwrap_or_default(),
            takes_down: self.scheduler.job().policy().impact == Impact::Down,
            has_lock,
            was_up: facts.state.0.starts_with('U'),
            is_warned: first.is_some_and(|first| first.status.liveness == Liveness::Down),
        })
    }

    /// Aborts a run that has timed out, once its action has had time to end and report that. A
    /// run that sleeps or waits has no action.
    pub(super) fn cancel_run(&mut self, node: NodeId) {
        self.health_waiters.remove(&node);
        self.grant_waiters.remove(&node);
        if let Some(RunHandle { task: run, outputs, mut is_waiting }) = self.handles.remove(&node) {
            self.cancelled_runs.insert(node, run.clone());
            let messages = self.messages.clone();
            tokio::spawn(async move {
                tokio::select! {
                    () = outputs.wait_unblocked_for(EXIT_GRACE + EXIT_GRACE / 3) => {}
                    Ok(()) = async { is_waiting.wait_for(|waits| *waits).await.map(drop) } => {}
                    // The loop is over, and all runs with it.
                    () = messages.closed() => {}
                }
                run.abort();
            });
        }
    }
}

/// Returns the maximum age of the round that allows a start, or `None` if no round is needed.
pub(super) fn max_round_age_ms(policy: &Policy) -> Option<u64> {
    policy.observes().then_some(policy.max_round_age_ms)
}

/// Turns a success into a failure, for a run with a lost action. The component may continue and
/// report success, but it cannot know the action's result either.
fn lost_outcome(outcome: Outcome) -> Outcome {
    let (Outcome::Done(summary) | Outcome::Skipped(summary)) = outcome else { return outcome };
    let message =
        format!("the result of a remote command is unknown; the plugin reported: {summary}");
    Outcome::failed("lost", message)
}

/// Returns the seed of a run's randomness, which is the same in every replay.
fn random_seed(job: &str, node: &str, attempt: u32) -> u64 {
    let hash = Sha256::digest(format!("{job}/{node}/{attempt}").as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&hash[..8]);
    u64::from_le_bytes(bytes)
}
