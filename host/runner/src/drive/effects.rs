//! Journals the job's transitions and executes its effects.
use super::{Driver, RunnerError, node_runs};
use crate::{
    RunnerEvent,
    host_calls::{DriverMessage, token_ranges::PrimaryRanges},
    observe::rounds::RoundRunner,
};
use quorate_journal::{JournalEntry, Record};
use quorate_ports::StoreError;
use quorate_ring::NodeId;
use quorate_schedule::{Effect, JobEnd, JobEvent, MachineEvent, Transition};
use std::{collections::BTreeSet, sync::Arc};

const NO_LAST_POLL: &str =
    "cannot check that the restarted nodes are still up: run `quorate health` to see";

/// Records that are written together, and the runs that start once they are on disk. So nodes that
/// are admitted together wait for the disk once, not once each.
struct Batch {
    records: Vec<JournalEntry>,
    /// Nodes and their attempts.
    starts: Vec<(NodeId, u32)>,
    decided_at: u64,
}

impl Driver {
    /// Executes the job's effects in order. Each record is on disk before any effect that follows
    /// it. Returns the job's end once it is reached.
    pub(super) async fn execute_effects(&mut self) -> Result<Option<JobEnd>, RunnerError> {
        let mut batch = Batch { records: Vec::new(), starts: Vec::new(), decided_at: self.now() };
        let mut job_end = None;
        // The job has its new topology already, so each task below may name a node that has joined.
        if self.scheduler.has_new_topology() {
            self.apply_new_topology();
        }
        // Publish before any await: runs and the lease task work concurrently with this loop.
        self.must_ask.send_replace(self.scheduler.needs_readmission().clone());
        self.admitted_down.send_replace(self.scheduler.admitted_while_down().clone());
        self.publish_lease_need();
        self.publish_down_nodes();
        self.check_other_jobs();
        // This precedes any start, so that a node about to go down stops being a reporter.
        if self.deps.cluster.cql().is_some()
            && let Some(request) = self.scheduler.monitor_request()
        {
            self.liveness_monitor.reconfigure(&request);
        }
        while let Some(effect) = self.scheduler.poll() {
            if let Effect::Start { node, attempt } = effect {
                batch.starts.push((node, attempt));
                continue;
            }
            let is_next_start = matches!(effect, Effect::Record(Transition::Started { .. }));
            if !batch.starts.is_empty() && !is_next_start {
                self.flush(&mut batch).await?;
            }
            if let Effect::Record(transition) = effect {
                let at = self.now();
                if let Transition::Machine { event: MachineEvent::Created(_), .. } = transition {
                    self.locator.add_new_addresses(self.scheduler.job().topology().clone());
                    self.restart_rounds();
                }
                if let Transition::Confirmed { node } = transition {
                    self.remove_fence(node);
                }
                if let Some(node) = self.scheduler.job().returned_node(&transition) {
                    self.own_stops.remove(node);
                }
                if let Transition::Healthy { node } = transition {
                    self.read_marks_before_release(node);
                }
                if let Transition::Finished { .. } = transition {
                    let unpolled = self.scheduler.lacks_last_poll().then(|| NO_LAST_POLL.into());
                    let marks = Box::pin(self.withdraw_unused_marks()).await;
                    for text in marks.into_iter().chain(unpolled) {
                        batch.records.push(JournalEntry { at, record: Record::Warning { text } });
                    }
                    // No later process removes the fences of a job that has ended.
                    self.wait_for_cleanup().await;
                }
                if let Transition::StageStarted { nodes } = &transition {
                    self.begin_stage(nodes).await;
                }
                if let Transition::Suspected { nodes } = &transition {
                    self.suspects.send_if_modified(|known| {
                        let before = std::mem::replace(known, nodes.keys().copied().collect());
                        nodes.keys().any(|node| !before.contains(node))
                    });
                }
                let run = self.run_record(&transition, at);
                let result = self.results.apply(&transition);
                batch.records.push(JournalEntry { at, record: Record::Step(transition) });
                batch.records.extend(run.or(result).map(|record| JournalEntry { at, record }));
                continue;
            }
            self.flush(&mut batch).await?;
            match effect {
                Effect::Record(_) | Effect::Start { .. } => {}
                Effect::Healthy(node) => {
                    if let Some(waiter) = self.health_waiters.remove(&node) {
                        // The run may have given up waiting.
                        let _ = waiter.send(());
                    }
                }
                Effect::Readmit(node) | Effect::GrantClaim(node) => {
                    if let Some(waiter) = self.grant_waiters.remove(&node) {
                        // The run may have ended meanwhile.
                        let _ = waiter.send(());
                    }
                }
                Effect::Cancel(node) => self.cancel_run(node),
                Effect::Kill(node) => self.kill_run(node),
                Effect::GiveUp(node) => {
                    self.abort_run(node);
                }
                Effect::ReadTopology(nodes) => self.read_topology(&nodes),
                Effect::ReadMarks => self.read_maintenance_ends(),
                Effect::Propose => self.request_proposal(),
                Effect::Finished(end) => job_end = Some(end),
            }
        }
        self.flush(&mut batch).await?;
        self.update_process_watches();
        self.publish_holds();
        Ok(job_end)
    }

    /// Resets all state of the previous stage before a new one starts on these nodes.
    async fn begin_stage(&mut self, nodes: &BTreeSet<NodeId>) {
        (self.round, self.readings) = (None, None);
        self.repairs.progress().begin_stage(self.scheduler.job().stage_topology().clone());
        let all_ranges = self.scheduler.job().stage().is_some_and(|stage| stage.planned.all_ranges);
        self.repairs.progress().set_all_ranges(all_ranges);
        for node in nodes {
            self.finish_previous_run(*node).await;
        }
        // A pending removal of an old fence would remove the new one too.
        if self.scheduler.job().policy().observes() && self.deps.lease_config.is_some() {
            self.wait_for_cleanup().await;
        }
    }

    /// Returns `true` if journalling a start took so long that the round which allowed it is too
    /// old.
    fn is_decision_stale(&self, decided_at: u64) -> bool {
        let max_age_ms = node_runs::max_round_age_ms(self.scheduler.job().policy());
        max_age_ms.is_some_and(|max_age_ms| self.now().saturating_sub(decided_at) > max_age_ms)
    }

    /// Returns `true` if a signal since the last decision adds a suspect. A run that started now
    /// could send its first action before this loop has read the signal.
    fn has_unread_suspects(&self) -> bool {
        let signals = self.liveness_monitor.state.borrow();
        signals.has_changed() && self.scheduler.adds_suspects(&signals)
    }

    /// Journals a batch's records, and then starts its runs.
    async fn flush(&mut self, batch: &mut Batch) -> Result<(), StoreError> {
        if !batch.records.is_empty() {
            self.journal.append(std::mem::take(&mut batch.records)).await?;
        }
        let has_news = !batch.starts.is_empty() && self.has_unread_suspects();
        for (node, attempt) in std::mem::take(&mut batch.starts) {
            if has_news || self.is_decision_stale(batch.decided_at) {
                // The loop itself holds the other end.
                let _ = self.messages.send(DriverMessage::Event(JobEvent::Requeued(node)));
            } else {
                self.start_run(node, attempt);
            }
        }
        Ok(())
    }

    fn publish_holds(&mut self) {
        let holds = self.scheduler.holds();
        if !holds.iter().eq(self.published_holds.iter().map(|(node, reason)| (node, reason))) {
            let holds = Vec::from_iter(holds.iter().map(|(node, reason)| (*node, reason.clone())));
            self.published_holds.clone_from(&holds);
            // Nobody may be watching.
            let _ = self.journal.events.send(RunnerEvent::Holds(holds));
        }
    }

    /// Updates node hosts, ranges and rounds for a new topology.
    fn apply_new_topology(&mut self) {
        let topology = self.scheduler.job().topology().clone();
        self.locator.update_topology(topology.clone());
        self.repairs.progress().set_topology(topology.clone());
        self.ranges = Arc::new(PrimaryRanges::new(topology));
        self.restart_rounds();
    }

    /// Makes all further rounds use the job's present topology.
    fn restart_rounds(&mut self) {
        let topology = self.scheduler.job().topology().clone();
        let (cluster, locator) = (self.deps.cluster.clone(), self.locator.clone());
        let (clock, signs) = (self.deps.clock.clone(), self.liveness_monitor.state.clone());
        self.rounds = Arc::new(RoundRunner::new(cluster, topology, locator, clock, signs));
        // The round in progress uses the old topology, whose nodes may differ.
        self.round = None;
    }
}
