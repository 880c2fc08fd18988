//! The fleet's findings, budgets and breaker, as a fold. Times are milliseconds since 1970.
use super::finding::{Finding, FindingChange, FindingEnd, HealingRecord};
use crate::{
    clock::ClockJump,
    cluster::Cluster,
    health::NodeHealth,
    request::is_default,
    task::{Task, TaskChange},
};
use quorate_spec::HealRule;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

pub(super) const HOUR_MS: u64 = 3_600_000;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;

/// The number of failures in a row after which a rule only proposes.
pub(super) const MAX_FAILURES: u32 = 2;

/// The number of ended findings that stay in the fleet. The journal has all.
const MAX_ENDED_FINDINGS: usize = 200;

/// A task that was queued for a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PastAction {
    pub(super) at: u64,
    pub(super) cluster: String,
    pub(super) node: Option<String>,
    pub(super) task: String,
    /// No operator asked for it.
    pub(super) is_automatic: bool,
}

/// The failures and job ends of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ClusterHistory {
    /// The time at which each node last stopped answering without a known reason, by address.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) nodes_failed_at: BTreeMap<String, u64>,
    /// The time at which its last finding about a node was opened.
    pub(super) found_at: Option<u64>,
    /// The end of the last disruptive job that may have touched any node.
    pub(super) job_ended_at: Option<u64>,
    /// The ends of later jobs on single nodes, by address.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) node_jobs_ended_at: BTreeMap<String, u64>,
    /// The number of each rule's tasks in a row that failed.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) failures: BTreeMap<HealRule, u32>,
}

/// The state of self-healing in all clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Healing {
    /// The findings that have not ended, by number.
    pub(super) findings: BTreeMap<u64, Finding>,
    /// The latest findings that have ended, in the order of their ends.
    pub(super) ended: VecDeque<Finding>,
    pub(super) last_number: u64,
    /// The actions of the last day.
    pub(super) actions: Vec<PastAction>,
    pub(super) clusters: BTreeMap<String, ClusterHistory>,
    /// The time at which the breaker tripped, and the number of clusters that tripped it.
    pub(super) tripped: Option<(u64, usize)>,
    /// The time at which the breaker was last reset.
    pub(super) reset_at: Option<u64>,
}

/// Returns `true` if the node does not answer, and no job or topology change explains that.
pub(crate) fn has_failed(health: &NodeHealth) -> bool {
    !health.answers() && !health.is_expected
}

impl Healing {
    /// Returns the findings that have not ended, oldest first.
    pub fn findings(&self) -> impl DoubleEndedIterator<Item = &Finding> {
        self.findings.values()
    }

    /// Returns the latest findings that have ended.
    pub fn ended_findings(&self) -> impl Iterator<Item = &Finding> {
        self.ended.iter()
    }

    /// Returns the finding whose task has this id, until that task has ended.
    pub fn finding_of_task(&self, id: &str) -> Option<&Finding> {
        self.findings().find(|finding| finding.task.as_ref().is_some_and(|task| task.id == id))
    }

    /// Returns `true` if the rule only proposes in this cluster, because its tasks have failed.
    pub fn is_demoted(&self, cluster: &str, rule: HealRule) -> bool {
        self.failures(cluster, rule) >= MAX_FAILURES
    }

    pub(super) fn failures(&self, cluster: &str, rule: HealRule) -> u32 {
        self.clusters.get(cluster).and_then(|it| it.failures.get(&rule).copied()).unwrap_or(0)
    }

    fn history(&mut self, cluster: &str) -> &mut ClusterHistory {
        self.clusters.entry(cluster.into()).or_default()
    }

    pub(crate) fn apply(&mut self, record: &HealingRecord, at: u64) {
        match record {
            HealingRecord::Opened(finding) => {
                self.last_number = self.last_number.max(finding.number);
                self.findings.insert(finding.number, (**finding).clone());
                if finding.node.is_some() {
                    self.history(&finding.cluster).found_at = Some(at);
                }
            }
            HealingRecord::Changed { finding, change, .. } => self.change(*finding, change, at),
            HealingRecord::Demoted { .. } => {}
            HealingRecord::BreakerTripped { clusters } => self.tripped = Some((at, *clusters)),
            HealingRecord::Reset { cluster: Some(name) } => self.history(name).failures.clear(),
            HealingRecord::Reset { cluster: None } => {
                (self.tripped, self.reset_at) = (None, Some(at));
            }
        }
    }

    fn change(&mut self, number: u64, change: &FindingChange, at: u64) {
        let Some(finding) = self.findings.get_mut(&number) else { return };
        let history = self.clusters.entry(finding.cluster.clone()).or_default();
        match change {
            FindingChange::Diagnosed(diagnosis) => {
                (finding.diagnosis, finding.diagnosed_at) = ((**diagnosis).clone(), at);
            }
            FindingChange::Queued(task) => {
                self.actions.retain(|action| at < action.at + DAY_MS);
                self.actions.push(PastAction {
                    at,
                    cluster: finding.cluster.clone(),
                    node: finding.node.clone(),
                    task: task.id.clone(),
                    is_automatic: task.accepted_by.is_none(),
                });
                // A decline stays, in case the task is withdrawn or fails.
                finding.task = Some(task.clone());
            }
            FindingChange::Withdrawn(_) => {
                let task = finding.task.take().map(|task| task.id);
                self.actions.retain(|action| Some(&action.task) != task.as_ref());
            }
            FindingChange::TaskFailed => {
                finding.failed_task = finding.task.take().map(|task| task.id);
                *history.failures.entry(finding.rule).or_default() += 1;
            }
            FindingChange::Declined => (finding.task, finding.is_declined) = (None, true),
            FindingChange::Ended(end) => {
                // Only an admin lets a rule act again.
                if *end == FindingEnd::Repaired {
                    history
                        .failures
                        .retain(|rule, it| *rule != finding.rule || *it >= MAX_FAILURES);
                }
                finding.end = Some((*end, at));
                self.ended.extend(self.findings.remove(&number));
                self.ended.drain(..self.ended.len().saturating_sub(MAX_ENDED_FINDINGS));
            }
        }
    }

    /// Notes a node's new state, before the cluster has it.
    pub(crate) fn note_health(&mut self, cluster: &Cluster, node: &str, new: &NodeHealth, at: u64) {
        if has_failed(new) && !cluster.health.get(node).is_some_and(has_failed) {
            let times = &mut self.history(&cluster.name).nodes_failed_at;
            let still_fails = |node: &String| cluster.health.get(node).is_some_and(has_failed);
            times.retain(|node, since| at < *since + DAY_MS || still_fails(node));
            times.insert(node.into(), at);
        }
    }

    /// Notes a change of a task of this cluster.
    pub(crate) fn note_task(
        &mut self,
        cluster: &Cluster,
        task: &Task,
        change: &TaskChange,
        at: u64,
    ) {
        if let TaskChange::Ended { result, .. } = change {
            let linked = self.findings.values_mut().filter_map(|finding| finding.task.as_mut());
            linked.filter(|it| it.id == task.id).for_each(|it| it.result = Some(*result));
        }
        if !matches!(change, TaskChange::RunEnded { .. }) || !task.needs.is_disruptive {
            return;
        }
        let (hosts, history) = (&task.request.host, self.history(&cluster.name));
        // A host name may stand for any node.
        let is_member = |host: &String| cluster.nodes.iter().any(|node| node.address == *host);
        if hosts.is_empty() || !hosts.iter().all(is_member) {
            history.job_ended_at = Some(at);
            history.node_jobs_ended_at.clear();
        } else {
            history.node_jobs_ended_at.extend(hosts.iter().map(|host| (host.clone(), at)));
        }
    }

    /// Corrects the times after a jump of the clock. No budget or quiet period ends sooner.
    pub(crate) fn correct_times(&mut self, jump: ClockJump, rolled_back_at: Option<u64>) {
        let correct = |at: &mut u64| *at = jump.wait_start(*at);
        self.actions.iter_mut().for_each(|action| correct(&mut action.at));
        for history in self.clusters.values_mut() {
            history.nodes_failed_at.values_mut().chain(&mut history.found_at).for_each(correct);
            let job_ends = history.node_jobs_ended_at.values_mut();
            job_ends.chain(&mut history.job_ended_at).for_each(correct);
        }
        for Finding { since, opened_at, diagnosed_at, .. } in self.findings.values_mut() {
            [since, opened_at, diagnosed_at].into_iter().for_each(correct);
        }
        // A reset from before a rollback must not come to count for it.
        self.reset_at.take_if(|at| Some(*at) < rolled_back_at);
        self.reset_at.iter_mut().for_each(correct);
    }

    /// Forgets a removed cluster. Its actions still count for the budgets.
    pub(crate) fn remove_cluster(&mut self, name: &str) {
        self.findings.retain(|_, finding| finding.cluster != name);
        self.ended.retain(|finding| finding.cluster != name);
        self.clusters.remove(name);
    }
}
