//! Commands that take their nodes down some time after their start, as the runner plays them.
use super::{StartBatch, World};
use quorate_ring::{NodeId, NodeStatus};
use quorate_schedule::JobEvent;
use std::collections::BTreeSet;

impl World {
    /// Tells the job on which nodes actions of other jobs run from now on.
    pub fn occupy(&mut self, nodes: BTreeSet<NodeId>) {
        self.occupied.clone_from(&nodes);
        self.handle(JobEvent::OtherActions(nodes));
    }

    /// Shows a node as down until a round that begins from now on has ended.
    pub fn show_down_for_one_round(&mut self, node: NodeId) {
        self.forced_statuses.insert(node, NodeStatus::DOWN_NORMAL);
        let rounds = self.rounds + 1 + usize::from(self.round.is_some());
        let until = self.now + 60_000;
        while self.rounds < rounds {
            assert!(self.now < until, "no round followed");
            self.step(until);
        }
        self.forced_statuses.remove(&node);
    }

    /// Lets a command prepare until then.
    pub(super) fn prepare(&mut self, node: NodeId, until: u64) {
        self.preparing.insert(node, until);
        self.readmitted.remove(&node);
        self.out_when_allowed.insert(node, self.observed_out());
    }

    pub(super) fn end_command(&mut self, node: NodeId) {
        self.running.remove(&node);
        self.preparing.remove(&node);
        self.held.remove(&node);
    }

    /// Returns the nodes that the job has been told are out.
    fn observed_out(&self) -> BTreeSet<NodeId> {
        &self.last_observed.1 | &self.occupied
    }

    /// Has each command that is prepared take its node down, or ask the guard if the job says so.
    pub(super) fn take_down_prepared(&mut self) {
        let now = self.now;
        let due: Vec<_> = self.preparing.extract_if(.., |_, at| *at <= now).collect();
        for (node, _) in due {
            let is_up = self.status(node).is_up_normal();
            // The runner asks once per action whether a node that was down may go down again.
            let may_be_back = self.scheduler.admitted_while_down().contains(&node)
                && !self.readmitted.contains(&node);
            let must_ask = may_be_back || self.scheduler.needs_readmission().contains(&node);
            if is_up && must_ask {
                self.held.insert(node);
                self.handle(JobEvent::ReadmitRequested(node));
                self.handle(JobEvent::SafeToInterrupt(node));
                continue;
            }
            self.running.insert(node, now + self.behaviour_of(node).duration_ms);
            // Only an outage that began after the permit is judged here; starts are judged too.
            let by_job = &self.out_before - &self.held;
            let new_outages = &(&self.observed_out() - &self.out_when_allowed[&node]) - &by_job;
            if is_up && !new_outages.is_empty() {
                let (observed_cluster, down_before) = self.last_observed.clone();
                let out_before = &(&by_job | &self.observed_out()) - &[node].into();
                let starts = [node].into();
                self.take_downs.push(StartBatch {
                    starts,
                    out_before,
                    down_before,
                    observed_cluster,
                    new_outages,
                });
            }
        }
    }
}
