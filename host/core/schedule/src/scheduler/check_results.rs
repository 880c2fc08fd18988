//! This process's results of the operator's own health checks, and when it needs new ones.
//!
//! The checks are a condition for starts, and not for confirmations. So a node that a check finds
//! slow still counts as a replica, and no command waits for a check while its node is stopped.
use crate::{CheckProblem, CheckState, CheckValues, CheckVerdict, HoldReason, Job, Transition};
use alloc::{collections::BTreeMap, string::String};
use quorate_ring::NodeId;

/// The time for which a result allows starts.
const MAX_AGE_MS: u64 = 60_000;

/// The passes in a row that end a failure. One lucky pass must not release the next nodes.
const PASSES_AFTER_FAILURE: u32 = 3;

/// The pause between two evaluations is so many pauses between rounds.
const ROUND_PAUSES: u64 = 5;

/// The least pause for each node of the last evaluation.
const PAUSE_PER_NODE_MS: u64 = 20;

/// How long a job waits for its checks after its last node, unless it has a `--timeout`.
const FINAL_WAIT_MS: u64 = 600_000;

/// A check that has failed, and has not recovered yet.
#[derive(Clone, Debug)]
struct Failure {
    detail: String,
    /// The passes in a row since.
    passes: u32,
}

impl Failure {
    fn new(detail: &str) -> Self {
        Self { detail: detail.into(), passes: 0 }
    }
}

/// The newest evaluation that has ended.
#[derive(Clone, Debug)]
struct Evaluation {
    began_at: u64,
    ended_at: u64,
    verdicts: BTreeMap<String, CheckVerdict>,
}

/// The evaluations of a job's checks. All checks are evaluated together, one evaluation at a time.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckResults {
    running_since: Option<u64>,
    node_count: usize,
    newest: Option<Evaluation>,
    failures: BTreeMap<String, Failure>,
    /// Since when the job has waited for nothing else.
    final_wait_since: Option<u64>,
}

impl CheckResults {
    /// Takes over the failure that an earlier process has journalled.
    pub(super) fn of(job: &Job) -> Self {
        let failed = job.check_problem().filter(|problem| problem.is_failure());
        let failure = |it: &CheckProblem| (it.name.clone(), Failure::new(&it.detail));
        Self { failures: failed.map(failure).into_iter().collect(), ..Self::default() }
    }

    pub(super) fn begin(&mut self, node_count: usize, now: u64) {
        (self.running_since, self.node_count) = (Some(now), node_count);
    }

    /// Ends the running evaluation. A failure counts even if a node has come back meanwhile.
    pub(super) fn end(&mut self, verdicts: BTreeMap<String, CheckVerdict>, now: u64) {
        let Some(began_at) = self.running_since.take() else { return };
        for (name, verdict) in &verdicts {
            match (verdict, self.failures.get_mut(name)) {
                (CheckVerdict::Failed(detail), _) => {
                    self.failures.insert(name.clone(), Failure::new(detail));
                }
                (CheckVerdict::Passed(_), Some(failure)) => failure.passes += 1,
                (CheckVerdict::Passed(_), None) | (CheckVerdict::TooEarly(_), _) => {}
            }
        }
        self.failures.retain(|_, failure| failure.passes < PASSES_AFTER_FAILURE);
        self.newest = Some(Evaluation { began_at, ended_at: now, verdicts });
    }

    /// Returns the newest evaluation, if it shows the cluster as the job has left it.
    fn current(&self, job: &Job, now: u64) -> Option<&Evaluation> {
        self.newest.as_ref().filter(|newest| {
            Some(newest.began_at) >= job.last_change_at() && now <= newest.ended_at + MAX_AGE_MS
        })
    }

    /// Returns the most serious problem of the job's checks; `None` if all allow a start now.
    pub(super) fn problem(&self, job: &Job, now: u64) -> Option<CheckProblem> {
        let current = self.current(job, now);
        let of_check = |name: &String| {
            let verdict = current.and_then(|current| current.verdicts.get(name));
            let (state, detail) = match (self.failures.get(name), verdict) {
                (Some(Failure { passes: 0, detail, .. }), _) => (CheckState::Failed, &**detail),
                (Some(Failure { detail, .. }), _) => (CheckState::Recovering, &**detail),
                (None, Some(CheckVerdict::Passed(_))) => return None,
                (None, Some(CheckVerdict::TooEarly(detail))) => (CheckState::TooEarly, &**detail),
                (None, Some(CheckVerdict::Failed(_)) | None) => (CheckState::Running, ""),
            };
            Some(CheckProblem { name: name.clone(), state, detail: detail.into() })
        };
        job.policy().checks.iter().rev().filter_map(of_check).max_by_key(|problem| problem.state)
    }

    /// Returns the transition that journals a change of the checks' state, if there is one.
    pub(super) fn news(&self, job: &Job, now: u64) -> Option<Transition> {
        if job.policy().checks.is_empty() {
            return None;
        }
        let Some(problem) = self.problem(job, now) else {
            let baselines = match job.check_baselines() {
                Some(_) => BTreeMap::new(),
                None => self.values(),
            };
            return (!job.has_passed_checks())
                .then_some(Transition::Checked { problem: None, baselines });
        };
        // Otherwise a waiting node shows that a check runs.
        let is_visible = problem.state != CheckState::Running || job.awaits_only_checks();
        let is_new = job.check_problem().is_none_or(|known| !known.is_like(&problem));
        // A failure that lasts is recorded again, or the soak would end beside it.
        let is_past_half = |(from, until)| now > from && now >= u64::midpoint(from, until);
        let prolongs_soak = problem.is_failure()
            && job.check_failed_at().zip(job.soaks_until()).is_some_and(is_past_half);
        (is_visible && is_new || prolongs_soak)
            .then(|| Transition::Checked { problem: Some(problem), baselines: BTreeMap::new() })
    }

    fn values(&self) -> BTreeMap<String, CheckValues> {
        let of_check = |(name, verdict): (&String, &CheckVerdict)| match verdict {
            CheckVerdict::Passed(values) if !values.is_empty() => {
                Some((name.clone(), values.clone()))
            }
            CheckVerdict::Passed(_) | CheckVerdict::TooEarly(_) | CheckVerdict::Failed(_) => None,
        };
        self.newest.iter().flat_map(|newest| &newest.verdicts).filter_map(of_check).collect()
    }

    /// Returns when the next evaluation should begin, if one is wanted.
    pub(super) fn next_at(
        &self,
        job: &Job,
        holds: &BTreeMap<NodeId, HoldReason>,
        now: u64,
    ) -> Option<u64> {
        if job.policy().checks.is_empty() || self.running_since.is_some() || job.end().is_some() {
            return None;
        }
        let goes_on = job.stopping().is_none() && job.suspension_hold().is_none();
        let soaks = job.check_baselines().is_some() && job.soaks_until() > Some(now);
        // Claims follow each other closely, and should not wait for each evaluation.
        let claims = job.stage_obeys_checks()
            && job.stage().is_some_and(|stage| stage.planned.claims)
            && job.active_nodes().next().is_some();
        let is_wanted = goes_on && (soaks || claims)
            || job.awaits_only_checks()
            || holds.values().any(|reason| matches!(reason, HoldReason::Check(_)));
        let pause_ms = (job.policy().round_pause_ms * ROUND_PAUSES)
            .max(self.node_count as u64 * PAUSE_PER_NODE_MS);
        is_wanted.then(|| self.current(job, now).map_or(now, |newest| newest.ended_at + pause_ms))
    }

    /// Notes that the job waits only for its checks. Returns their failure once it has waited for
    /// too long. It is asked again after each evaluation.
    pub(super) fn give_up_final_wait(&mut self, job: &Job, now: u64) -> Option<CheckProblem> {
        let since = *self.final_wait_since.get_or_insert(now);
        let is_over = now >= since + job.policy().timeout_ms.unwrap_or(FINAL_WAIT_MS);
        self.problem(job, now).filter(|problem| is_over && problem.is_failure())
    }
}
