//! Commands that take their nodes down some time after their start, as the runner plays them.
use super::{Batch, World};
use quorate_ring::NodeId;
use quorate_schedule::Event;
use std::collections::BTreeSet;

impl World {
    /// Tells the job on which nodes actions of other jobs run from now on.
    pub fn occupy(&mut self, nodes: BTreeSet<NodeId>) {
        self.occupied.clone_from(&nodes);
        self.tell(Event::OtherActions(nodes));
    }

    /// Lets a command prepare until then.
    pub(super) fn prepare(&mut self, node: NodeId, until: u64) {
        self.preparing.insert(node, until);
        self.allowed_beside.insert(node, self.shown_out());
    }

    pub(super) fn end_command(&mut self, node: NodeId) {
        self.running.remove(&node);
        self.preparing.remove(&node);
        self.held.remove(&node);
    }

    /// Returns the nodes that the job has been told are out.
    fn shown_out(&self) -> BTreeSet<NodeId> {
        &self.seen.1 | &self.occupied
    }

    /// Has each command that is prepared take its node down, or ask the guard if the job says so.
    pub(super) fn take_down_prepared(&mut self) {
        let now = self.now;
        let due: Vec<_> = self.preparing.extract_if(.., |_, at| *at <= now).collect();
        for (node, _) in due {
            let is_up = self.status(node).is_up_normal();
            if is_up && self.job.must_ask().contains(&node) {
                self.held.insert(node);
                self.tell(Event::AsksToGoOn(node));
                continue;
            }
            self.running.insert(node, now + self.of(node).takes);
            // Only an outage that began after the permit is judged here; starts are judged too.
            let by_job = &self.out_before - &self.held;
            let news = &(&self.shown_out() - &self.allowed_beside[&node]) - &by_job;
            if is_up && !news.is_empty() {
                let (seen, down_before) = self.seen.clone();
                let out_before = &(&by_job | &self.shown_out()) - &[node].into();
                let starts = [node].into();
                self.take_downs.push(Batch { starts, out_before, down_before, seen, news });
            }
        }
    }
}
