//! The one rule that orders the steps of a runbook, on a server and without one.
//!
//! 1. A step begins when all earlier steps of its cluster have passed.
//! 2. A cluster begins when all earlier groups have passed, and fewer than `parallel` clusters are
//!    under way.
//! 3. While a step has ended without passing, no further cluster begins.
//!
//! The rule sees only the open steps, so one that was skipped counts like one that has passed.
use crate::task::{Phase, Step, Task};
use std::collections::BTreeMap;

/// A step that has not passed, and was neither skipped nor cancelled.
#[derive(Clone, Copy, Debug)]
pub struct OpenStep<'a> {
    /// The id of its job.
    pub job: &'a str,
    /// Its cluster's name.
    pub cluster: &'a str,
    /// Its place in the runbook.
    pub step: &'a Step,
    /// It has had its turn.
    pub has_begun: bool,
    /// It has ended, and waits for an operator's decision.
    pub has_ended: bool,
}

impl<'a> OpenStep<'a> {
    /// Returns the task as a step; `None` if it is no open one.
    pub(crate) fn of(task: &'a Task) -> Option<Self> {
        Some(Self {
            job: &task.id,
            cluster: &task.cluster,
            step: task.open_step()?,
            has_begun: task.started_at.is_some(),
            has_ended: task.phase == Phase::Blocked,
        })
    }

    /// Returns `true` if its cluster is under way, given that no earlier step of it is open. A
    /// cluster's first step cannot be skipped before its turn, so any later one proves that.
    pub(crate) fn is_under_way(&self) -> bool {
        self.has_begun || self.step.index > 1
    }
}

/// The reason why a step may not begin. Texts are ids of jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepWait<'a> {
    /// This earlier step of its cluster has not passed.
    EarlierStep(&'a str),
    /// This earlier group has not passed.
    EarlierGroup(u32),
    /// This step of another cluster has ended without passing.
    Held(&'a str),
    /// The most clusters are under way.
    Parallel,
}

impl StepWait<'_> {
    /// Describes the wait. It names no cluster, since a reader may not see them all.
    pub fn text(self) -> String {
        match self {
            Self::EarlierStep(job) => format!("waits for step {job}"),
            Self::EarlierGroup(group) => format!("waits for group {group}"),
            Self::Held(job) => format!("waits for a decision about step {job}"),
            Self::Parallel => "waits for the clusters that are under way".into(),
        }
    }
}

/// What the rule needs to know of one runbook.
#[derive(Debug, Default)]
pub struct RunbookOrder<'a> {
    /// The job of each cluster's first open step.
    current: BTreeMap<&'a str, &'a str>,
    last_cluster: &'a str,
    first_group: Option<u32>,
    held_by: Option<&'a str>,
    under_way: u32,
}

impl<'a> RunbookOrder<'a> {
    /// Adds an open step. Steps must come in the runbook's order: by group, cluster and line.
    pub fn add(&mut self, open: OpenStep<'a>) {
        self.first_group.get_or_insert(open.step.group);
        self.held_by = self.held_by.or(open.has_ended.then_some(open.job));
        if std::mem::replace(&mut self.last_cluster, open.cluster) != open.cluster {
            self.current.insert(open.cluster, open.job);
            self.under_way += u32::from(open.is_under_way());
        }
    }

    /// Returns the reason why a step that was added may not begin or go on now.
    pub fn wait_of(&self, open: OpenStep<'_>) -> Option<StepWait<'a>> {
        if let Some(earlier) = self.current.get(open.cluster).filter(|job| **job != open.job) {
            return Some(StepWait::EarlierStep(earlier));
        }
        if open.is_under_way() {
            return None;
        }
        let earlier_group = self.first_group.filter(|first| *first < open.step.group);
        (earlier_group.map(StepWait::EarlierGroup))
            .or(self.held_by.map(StepWait::Held))
            .or((self.under_way >= open.step.parallel).then_some(StepWait::Parallel))
    }
}

/// The order of each unfinished runbook of a server.
pub(crate) struct RunbookOrders<'a>(BTreeMap<&'a str, RunbookOrder<'a>>);

impl<'a> RunbookOrders<'a> {
    /// Reads tasks in the order of their ids, which is that of their runbooks.
    pub(crate) fn new(tasks: impl Iterator<Item = &'a Task>) -> Self {
        let mut orders = BTreeMap::<&str, RunbookOrder<'_>>::new();
        for open in tasks.filter_map(OpenStep::of) {
            orders.entry(&open.step.runbook).or_default().add(open);
        }
        Self(orders)
    }

    /// Returns the reason why its runbook keeps a task waiting.
    pub(crate) fn wait_of(&self, task: &Task) -> Option<StepWait<'a>> {
        let open = OpenStep::of(task)?;
        self.0.get(open.step.runbook.as_str())?.wait_of(open)
    }

    /// Counts the start of a task, which may take the last place among the parallel clusters.
    pub(crate) fn note_start(&mut self, task: &Task) {
        if let Some(open) = OpenStep::of(task).filter(|open| !open.is_under_way())
            && let Some(order) = self.0.get_mut(open.step.runbook.as_str())
        {
            order.under_way += 1;
        }
    }
}
