//! Evaluates the operator's own health checks whenever the scheduler wants that.
use super::Driver;
use quorate_journal::Record;
use quorate_ports::{CheckReport, CheckRequest};
use quorate_schedule::{CheckVerdict, JobEvent};
use std::{collections::BTreeMap, sync::Arc};
use tokio::task::JoinSet;

impl Driver {
    /// Begins an evaluation if one is due. Returns the time of the next one, if that is known.
    pub(super) fn begin_due_checks(&mut self) -> Option<u64> {
        let now = self.now();
        let due_at = self.scheduler.next_checks_at(now)?;
        if due_at > now {
            return Some(due_at);
        }
        let nodes = self.scheduler.begin_checks(now);
        let job = self.scheduler.job();
        let request = Arc::new(CheckRequest {
            topology: job.topology().clone(),
            hosts: self.locator.targets().to_vec(),
            nodes,
            since_change_ms: job.last_change_at().map(|at| now.saturating_sub(at)),
            baselines: job.check_baselines().cloned(),
        });
        // A check whose task gives no report keeps this verdict.
        let unanswered = CheckVerdict::Failed("it could not be run".into());
        let names = &job.policy().checks;
        let mut verdicts =
            BTreeMap::from_iter(names.iter().map(|it| (it.clone(), unanswered.clone())));
        let mut tasks = JoinSet::new();
        for name in names.iter().cloned() {
            let Some(checks) = self.deps.health_checks.clone() else { break };
            let request = request.clone();
            tasks.spawn(async move { (checks.evaluate(&name, &request).await, name) });
        }
        let journal = self.journal.clone();
        self.spawn_background(async move {
            while let Some(joined) = tasks.join_next().await {
                let Ok((CheckReport { verdict, warnings }, name)) = joined else { continue };
                // Later evaluations would repeat them.
                if request.baselines.is_none() && matches!(verdict, CheckVerdict::Passed(_)) {
                    for warning in warnings {
                        let text = format!("health check {name}: {warning}");
                        journal.write_later(Record::Warning { text });
                    }
                }
                verdicts.insert(name, verdict);
            }
            JobEvent::Checked(verdicts)
        });
        None
    }
}
