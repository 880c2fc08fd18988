//! `plan` and `--dry-run`: preview the waves of a job, and change nothing.
use super::dry_run_checks::{add_plan_verdict, check_job, transfer_sizes};
use crate::{
    Caller, EngineError, Session,
    clusters::named_cluster::explain_saved_flags,
    prepare::{
        build_jobs::{PreparedJob, prepare_jobs},
        launch_request::LaunchRequest,
    },
};
use quorate_journal::JobDefinition;
use quorate_ports::{Cluster, LogLevel, NodeHost, NodeKey};
use quorate_ring::RingDispute;
use quorate_runner::{proposal_groups, second_view, strategy_view};
use quorate_schedule::{Job, Policy, SecondView, WavePlan};
use quorate_spec::Spec;
use quorate_views::{DryRunReport, TransferSizes};
use std::collections::BTreeSet;

/// The maximum number of disputed ring members that an error lists.
const MAX_LISTED_DISPUTES: usize = 5;

/// The preview of one cluster's job.
#[derive(Clone, Debug)]
pub struct JobPreview {
    /// The job, as its first record would hold it.
    pub created: JobDefinition,
    /// Its waves.
    pub waves: WavePlan,
    /// Warnings for the operator.
    pub warnings: Vec<String>,
    /// The log lines of the strategy's component.
    pub strategy_lines: Vec<(LogLevel, String)>,
    /// The result of the checks, in a dry run.
    pub checks: Option<DryRunReport>,
    /// The sizes for stages with a `transfer`, if they are known.
    pub sizes: Option<TransferSizes>,
}

impl Session {
    /// Previews the jobs of `spec`, and passes them to `each` one after the other. A dry run
    /// also checks them on the nodes. Otherwise only the topology is read.
    ///
    /// # Errors
    /// Those of [`Session::launch`] before anything is started.
    pub async fn plan(
        &self,
        spec: Spec,
        is_dry_run: bool,
        each: impl FnMut(JobPreview),
    ) -> Result<(), EngineError> {
        let planned =
            self.for_next_request().prepare_and_preview(spec.clone(), is_dry_run, each).await;
        planned.map_err(|error| explain_saved_flags(&self.caller, &self.home, &spec, error))
    }

    async fn prepare_and_preview(
        &self,
        spec: Spec,
        is_dry_run: bool,
        mut each: impl FnMut(JobPreview),
    ) -> Result<(), EngineError> {
        let mut request = LaunchRequest::new(self, spec).await?;
        request.is_dry_run = is_dry_run;
        request.check_id_is_free(self).await?;
        let access = request.open_access(self)?;
        let all = prepare_jobs(&request, self, &access).await?;
        for mut prepared in all {
            check_second_view(&*access.cluster, &mut prepared).await?;
            let mut checks = match is_dry_run {
                true => Some(Box::pin(check_job(self, &request, &access, &mut prepared)).await),
                false => None,
            };
            let sizes = transfer_sizes(&access, &mut prepared, checks.as_ref()).await;
            let preview = build_preview(prepared, &self.caller).await?;
            if let Some(checks) = &mut checks {
                add_plan_verdict(checks, &preview.created, &preview.waves);
            }
            each(JobPreview { checks, sizes, ..preview });
            if self.caller.stop_was_requested() {
                break;
            }
        }
        Ok(())
    }
}

/// Compares the topology with another node's view of the ring. While observers disagree, a job
/// starts no node and the true ring is unknown, so a preview would mislead.
async fn check_second_view(
    cluster: &dyn Cluster,
    prepared: &mut PreparedJob,
) -> Result<(), EngineError> {
    let PreparedJob { created, seed, warnings, .. } = prepared;
    if !created.policy.observes() || created.policy.first_node().is_some() {
        return Ok(());
    }
    let seed = NodeHost { key: NodeKey(seed.clone()), host: seed.clone() };
    let second = second_view(cluster, &created.topology, &seed, &created.hosts).await;
    match &second {
        SecondView::Differs(disputes) if created.policy.is_guarded() => {
            Err(disputed_ring_error(disputes))
        }
        _ => {
            warnings.extend(second.findings());
            Ok(())
        }
    }
}

fn disputed_ring_error(disputes: &[RingDispute]) -> EngineError {
    let what = "cannot make a plan: the nodes disagree about the ring, and a job would wait until they agree";
    let mut causes: Vec<String> =
        disputes.iter().take(MAX_LISTED_DISPUTES).map(RingDispute::describe).collect();
    if disputes.len() > MAX_LISTED_DISPUTES {
        causes.push(format!("and {} more", disputes.len() - MAX_LISTED_DISPUTES));
    }
    let hints: BTreeSet<String> =
        disputes.iter().map(RingDispute::hint).take(MAX_LISTED_DISPUTES).collect();
    EngineError::not_started(what)
        .causes(causes)
        .hints(hints)
        .hint("to read the ring from another node, pass it as --seed-host")
}

/// Computes the waves of one cluster.
async fn build_preview(prepared: PreparedJob, caller: &Caller) -> Result<JobPreview, EngineError> {
    let PreparedJob { created, guard, mut warnings, strategy, .. } = prepared;
    let (topology, policy) = (&created.topology, &created.policy);
    let Some(strategy) = strategy else {
        let waves = WavePlan::plan(topology, &guard, policy, &created.targets);
        return Ok(JobPreview {
            created,
            waves,
            warnings,
            strategy_lines: Vec::new(),
            checks: None,
            sizes: None,
        });
    };
    let one_pass = Policy { stages: Vec::new(), ..policy.clone() };
    let mut job =
        Job::new(topology.clone(), &created.targets, one_pass).map_err(EngineError::not_started)?;
    let slack = job.slack();
    let answer = strategy.propose(strategy_view(&created, &created.hosts, &job, &slack)).await;
    let proposal = answer.proposal.inspect_err(|_| {
        // There is no preview to carry these lines, so report them now.
        answer.lines.iter().for_each(|(_, text)| caller.report(&format!("strategy: {text}")));
    })?;
    let groups = proposal_groups(proposal);
    let (waves, proposed) =
        WavePlan::for_groups(topology, &guard, policy, &created.targets, groups);
    let dropped = proposed.dropped.iter().map(|what| format!("the strategy's answer: {what}"));
    warnings.extend(dropped);
    Ok(JobPreview {
        created,
        waves,
        warnings,
        strategy_lines: answer.lines,
        checks: None,
        sizes: None,
    })
}
