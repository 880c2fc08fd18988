//! Derives the policy of a dry run or a health check, whose stages must declare no effect.
use super::{policy::resolve_stage_names, stage_validation::validate_plan};
use crate::EngineError;
use quorate_contract::{AfterFailure, Impact, Manifest, PlanContext, PlanDocument, Stage};
use quorate_journal::{JobDefinition, coverage::replication_maps};
use quorate_runner::{new_host_keys, node_facts};
use quorate_schedule::{self as schedule, FailureBudget, Policy, StagePolicy, Strategy};
use std::collections::BTreeSet;

/// The time limit of one node's check.
const NODE_TIMEOUT_MS: u64 = 300_000;

/// Returns the context in which a job was planned.
pub(crate) fn plan_context_of(job: &JobDefinition) -> PlanContext {
    PlanContext {
        cluster: job.topology.cluster.to_string(),
        arguments: job.command.arguments.clone(),
        nodes: node_facts(&job.topology, &job.hosts),
        targets: job.targets.iter().map(|id| job.hosts[id.index()].key.0.clone()).collect(),
        new_hosts: new_host_keys(&job.topology, &job.hosts),
        replication: replication_maps(&job.topology),
        dry_run: false,
    }
}

/// Returns the declared stages at the start of a plan. A later one may rely on a change before it.
pub(crate) fn leading_checks(
    manifest: &Manifest,
    plan: PlanDocument,
) -> Result<Vec<Stage>, String> {
    let is_declared = |stage: &Stage| manifest.dry_run_stages.contains(&stage.name);
    let stages = Vec::from_iter(plan.stages.into_iter().take_while(is_declared));
    if stages.is_empty() {
        return Ok(stages);
    }
    harmless_stages(manifest, stages)
}

/// Validates the stages of a dry run or a health check, which must declare no effect.
pub(crate) fn harmless_stages(
    manifest: &Manifest,
    stages: Vec<Stage>,
) -> Result<Vec<Stage>, String> {
    if stages.is_empty() && manifest.impact != Impact::None {
        return Err("it may only read, but declares an impact".into());
    }
    let has_effect = |stage: &&Stage| {
        stage.impact.unwrap_or(manifest.impact) != Impact::None
            || stage.claims
            || stage.needs_provider
            || stage.streams.is_some()
            || stage.no_way_back.is_some()
    };
    if let Some(Stage { name, .. }) = stages.iter().find(has_effect) {
        return Err(format!("its stage {name} runs as a check, but declares an effect"));
    }
    let harmless = Manifest { impact: Impact::None, cluster_change: None, ..manifest.clone() };
    validate_plan(&harmless, PlanDocument { stages })
}

/// Returns the policy under which `checks` run on the targets of `job`: at once, without a lock.
pub(crate) fn unguarded_policy(
    checks: Vec<Stage>,
    job: &JobDefinition,
) -> Result<Policy, EngineError> {
    let unguarded = |stage: Stage| StagePolicy {
        strategy: (stage.strategy.as_deref().and_then(Strategy::from_native_name))
            .unwrap_or(Strategy::All),
        planned: Stage { pause: None, soak_ms: 0, after_failure: AfterFailure::Stop, ..stage },
        named_nodes: None,
        change: None,
        impact: schedule::Impact::None,
        unguarded: false,
        gates: BTreeSet::new(),
        dc_parallel: true,
        stable_ms: 0,
    };
    let real = &job.policy;
    let mut policy = Policy {
        stages: checks.into_iter().map(unguarded).collect(),
        guarantee: real.guarantee.clone(),
        max_failures: FailureBudget::Percent(100),
        ignore_down_nodes: real.ignore_down_nodes,
        timeout_ms: Some(real.timeout_ms.map_or(NODE_TIMEOUT_MS, |ms| ms.min(NODE_TIMEOUT_MS))),
        nodetool_timeout_ms: real.nodetool_timeout_ms,
        ..Policy::default()
    };
    resolve_stage_names(&mut policy, &job.hosts)?;
    // A check can select a new host only if a later stage adds it. The job stops before these
    // stages, and they have no nodes.
    for stage in real.stages.iter().filter(|stage| stage.change.is_some()) {
        let no_way_back = Some("the dry run ends here".into());
        policy.stages.push(StagePolicy {
            named_nodes: Some(BTreeSet::new()),
            change: stage.change.clone(),
            ..unguarded(Stage { no_way_back, ..Stage::new(&stage.planned.name, "") })
        });
    }
    Ok(policy)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record};
    use serde_json::{Value, from_value, json};

    fn checks(declared: &[&str], stages: Value) -> Result<Vec<Stage>, String> {
        let manifest = json!({
            "name": "a", "version": "1", "summary": "s", "impact": "none",
            "dry-run-stages": declared,
        });
        let plan = PlanDocument { stages: from_value(stages).unwrap() };
        leading_checks(&from_value(manifest).unwrap(), plan)
    }

    #[test]
    fn only_declared_leading_stages_run() {
        let stages = || json!([{"name": "check"}, {"name": "write"}, {"name": "verify"}]);
        assert_eq!(checks(&["check", "verify"], stages()), Ok(vec![Stage::new("check", "")]));
        assert_eq!(checks(&["verify"], stages()), Ok(vec![]));
        assert_eq!(checks(&[], stages()), Ok(vec![]));
    }

    #[test]
    fn declared_stage_with_an_effect_is_refused() {
        for (key, value) in [
            ("impact", json!("load")),
            ("claims", json!(true)),
            ("needs-provider", json!(true)),
            ("no-way-back", json!("deletes")),
            ("change", json!({"kind": "leave"})),
            ("cluster-change", json!("delete")),
        ] {
            assert!(checks(&["a"], json!([{"name": "a", key: value}])).is_err(), "{key}");
        }
    }

    #[test]
    fn checks_need_no_lock_and_never_wait() {
        let real = Policy { yes_through: Some("load".into()), ..Policy::default() };
        let job = created_record(ClusterFixture::new("dc1 r1 3").topology(), real);
        let stage = Stage { pause: Some("look".into()), soak_ms: 9, ..Stage::new("check", "") };
        let policy = unguarded_policy(vec![stage], &job).unwrap();
        assert!(job.policy.needs_lease() && !policy.needs_lease() && !policy.observes());
        assert_eq!(policy.stages[0].planned, Stage::new("check", ""));
        assert_eq!(policy.yes_through, None);
    }
}
