//! The checks of `--dry-run`: the preflight, and the command's stages that change nothing.
use crate::{
    EngineError, Session,
    access::open_adapters::ClusterAccess,
    execute::{job_cql, notifier_setup, unrecorded_job},
    health_checks::evaluation::CheckRunner,
    launch::{consent, run_preflight},
    prepare::{
        build_jobs::PreparedJob,
        check_policy::{leading_checks, plan_context_of, unguarded_policy},
        launch_request::LaunchRequest,
    },
};
use quorate_contract::{ArgumentRole, BackupReport, PlanContext};
use quorate_journal::{JobDefinition, JobView, JournalEntry, NodeHost, Record};
use quorate_ports::{CheckReport, CheckRequest, LogLevel, NodeKey, Outcome};
use quorate_ring::NodeId;
use quorate_schedule::{CheckVerdict, Impact, Job, NodePhase, Policy, WavePlan};
use quorate_views::{
    CheckRemark, CheckedStage, DryRunReport, OutageRefusal, TransferSizes, counted,
};
use std::collections::BTreeMap;

/// The policy of a dry run's job.
struct CheckPolicy {
    policy: Policy,
    /// The number of leading stages that run.
    stage_count: usize,
}

/// Asks the command for the checks of `job`. Returns `None` if it has none.
async fn plan_checks(
    request: &LaunchRequest,
    job: &JobDefinition,
) -> Result<Option<CheckPolicy>, EngineError> {
    let manifest = request.command.manifest();
    if manifest.dry_run_stages.is_empty() {
        return Ok(None);
    }
    let context = PlanContext { dry_run: true, ..plan_context_of(job) };
    let checks = leading_checks(manifest, request.plan_command(context).await?)
        .map_err(|what| EngineError::not_started(what).at(&manifest.name))?;
    let stage_count = checks.len();
    let policy = (stage_count > 0).then(|| unguarded_policy(checks, job)).transpose()?;
    Ok(policy.map(|policy| CheckPolicy { policy, stage_count }))
}

/// Checks one prepared job. A check that cannot run counts as a problem.
pub(super) async fn check_job(
    session: &Session,
    request: &LaunchRequest,
    access: &ClusterAccess,
    prepared: &mut PreparedJob,
) -> DryRunReport {
    let mut report = DryRunReport::default();
    job_cql::expect_closed_ports(access, &prepared.created.policy);
    let plan_warnings = prepared.warnings.len();
    let refusals = consent::check_refusals(request, session, prepared);
    if let Err(EngineError { message, hints, .. }) = &refusals {
        report.outage_refusal = Some(OutageRefusal { text: message.clone(), hints: hints.clone() });
    }
    let results = [
        notifier_setup::check_receivers(&request.spec.notify),
        refusals,
        run_preflight(request, session, access, prepared).await,
    ];
    report.warnings.extend(prepared.warnings.drain(plan_warnings..).map(CheckRemark::of_job));
    report.problems.extend(results.into_iter().filter_map(Result::err).map(CheckRemark::of_job));
    if report.is_fine()
        && let Err(error) = run_stages(session, request, access, prepared, &mut report).await
    {
        report.problems.push(CheckRemark::of_job(error));
    }
    if report.is_fine()
        && let Err(error) = try_health_checks(session, request, access, prepared, &mut report).await
    {
        report.problems.push(CheckRemark::of_job(error));
    }
    let job = &prepared.created;
    if report.is_fine() && job.command.roles().argument(ArgumentRole::Keyspaces).is_some() {
        match report.loads.insert(read_loads(access, prepared).await) {
            Ok(loads) => report.load_bytes = Some(loads.values().sum()),
            Err(why) => report.not_checked.push(format!("the total size: {why}")),
        }
    }
    match session.expected_repair_time(job).await {
        Ok(Some(text)) => report.notes.insert(0, CheckRemark::of_job(text)),
        Ok(None) => {}
        Err(why) => report.not_checked.push(format!("the expected time: {}", why.summary())),
    }
    let mut rest = Vec::from_iter(job.policy.stages.iter().map(|stage| &*stage.planned.name));
    rest.retain(|name| report.stages.iter().all(|stage| stage.name != *name));
    report.not_checked.push(match rest.join(", ") {
        _ if report.stages.is_empty() => "the command's own steps, which can still fail".into(),
        names if names.is_empty() => "the command's real work, which can still fail".into(),
        names => format!("these stages did not run, and can still fail: {names}"),
    });
    report
}

/// Evaluates the operator's own health checks once. A failure only holds a job, so it is a warning.
async fn try_health_checks(
    session: &Session,
    request: &LaunchRequest,
    access: &ClusterAccess,
    PreparedJob { created, variables, .. }: &PreparedJob,
    report: &mut DryRunReport,
) -> Result<(), EngineError> {
    let runner = CheckRunner::new(session, request.checks.clone(), access);
    let Some(checks) = runner.for_job(created, variables) else { return Ok(()) };
    let job = Job::new(created.topology.clone(), &created.targets, created.policy.clone())
        .map_err(EngineError::not_started)?;
    let subject = CheckRequest {
        topology: job.topology().clone(),
        hosts: created.hosts.clone(),
        nodes: job.nodes_to_check(),
        since_change_ms: None,
        baselines: None,
    };
    for name in &created.policy.checks {
        session.caller.report(&format!("running the health check {name}"));
        let CheckReport { verdict, warnings } = checks.evaluate(name, &subject).await;
        let warnings = warnings.iter().map(|text| format!("health check {name}: {text}"));
        report.warnings.extend(warnings.map(CheckRemark::of_job));
        match verdict {
            CheckVerdict::Passed(_) => {
                report.notes.push(CheckRemark::of_job(format!("the health check {name} passes")));
            }
            CheckVerdict::TooEarly(why) | CheckVerdict::Failed(why) => {
                let text = format!("the job would wait: the health check {name} fails: {why}");
                report.warnings.push(CheckRemark::of_job(text));
            }
        }
    }
    Ok(())
}

/// Says whether the plan has blocked nodes. Stages count up to the first with an impact, which may
/// change what blocks the later ones.
pub(super) fn add_plan_verdict(report: &mut DryRunReport, job: &JobDefinition, waves: &WavePlan) {
    let JobDefinition { topology, policy, targets, .. } = job;
    let (blocked, guards_stops) = if policy.stages.is_empty() {
        (waves.held.len(), policy.impact == Impact::Down && policy.is_guarded())
    } else {
        let nodes = policy.predict_stage_nodes(topology, targets);
        let light = policy.stages.iter().take_while(|stage| stage.impact == Impact::None).count();
        let plans = WavePlan::for_stages(topology, policy, &nodes).into_iter().take(light + 1);
        let guards_stops = policy.stages.get(light).is_some_and(|stage| {
            stage.impact == Impact::Down && !stage.unguarded && stage.change.is_none()
        });
        (plans.flatten().map(|plan| plan.held.len()).max().unwrap_or(0), guards_stops)
    };
    if blocked > 0 {
        let text = format!("the job would wait: the plan has {}", counted(blocked, "blocked node"));
        report.warnings.insert(0, CheckRemark::of_job(text));
    } else if let [target] = Vec::from_iter(targets)[..]
        && guards_stops
        && topology.node(*target).status.is_up_normal()
    {
        let name = &job.hosts[target.index()].key;
        let text = format!("the quorum check passes: the cluster can spare {name} now");
        report.notes.insert(0, CheckRemark::of_job(text));
    }
}

/// Returns the sizes for stages with a `transfer`: those that the checks have measured, or else the
/// targets' loads. New hosts have no load.
pub(super) async fn transfer_sizes(
    access: &ClusterAccess,
    prepared: &mut PreparedJob,
    checks: Option<&DryRunReport>,
) -> Option<TransferSizes> {
    let JobDefinition { policy, topology, .. } = &prepared.created;
    if policy.stages.iter().all(|stage| stage.planned.transfer.is_none()) {
        return None;
    }
    if let Some(report) = checks.filter(|report| report.is_fine() && !report.totals.is_empty()) {
        return Some(TransferSizes { bytes: report.totals.clone(), is_measured: true });
    }
    if !topology.new_hosts.is_empty() {
        return None;
    }
    let loads = match checks.and_then(|report| report.loads.clone()) {
        Some(loads) => loads,
        None => read_loads(access, prepared).await,
    };
    match loads {
        Ok(bytes) => Some(TransferSizes { bytes, is_measured: false }),
        Err(why) => {
            prepared.warnings.push(format!("the size of the transfer is unknown: {why}"));
            None
        }
    }
}

async fn read_loads(
    access: &ClusterAccess,
    prepared: &PreparedJob,
) -> Result<BTreeMap<NodeId, u64>, String> {
    let PreparedJob { created, seed, .. } = prepared;
    let seed = NodeHost { key: NodeKey(seed.clone()), host: seed.clone() };
    let loads = access.cluster.loads(&seed).await.map_err(|error| error.with_hint_text())?;
    let loads = BTreeMap::from_iter(loads);
    let load_of = |id: &NodeId| {
        let address = created.topology.node(*id).address;
        let load = loads.get(&address).map(|bytes| (*id, *bytes));
        load.ok_or_else(|| format!("the ring shows no load of {address}"))
    };
    created.targets.iter().map(load_of).collect()
}

async fn run_stages(
    session: &Session,
    request: &LaunchRequest,
    access: &ClusterAccess,
    PreparedJob { created, variables, .. }: &PreparedJob,
    report: &mut DryRunReport,
) -> Result<(), EngineError> {
    let Some(CheckPolicy { policy, stage_count }) = plan_checks(request, created).await? else {
        return Ok(());
    };
    session.caller.report("running the command's checks, which change nothing");
    let mut job = JobDefinition { policy, strategy: None, ..created.clone() };
    job.command.stage.clone_from(&job.policy.stages[0].planned.name);
    let (mut view, records) =
        unrecorded_job::run(session, request, access, job, variables.clone()).await?;
    for entry in &records {
        view.apply(entry)?;
        add_message(report, &view, entry);
        if let Record::Progress { node, count: Some(count), .. } = &entry.record {
            report.totals.insert(*node, count.total);
        }
        if let Record::BackupReported { report: reported, .. } = &entry.record
            && let BackupReport::Listed { backups } = &**reported
        {
            report.backups.get_or_insert_default().extend_from_slice(backups);
        }
        // The next stage replaces the nodes' outcomes.
        if view.job.stages().last().is_some_and(|stage| stage.ended_at.is_some()) {
            add_stage(report, &view);
        }
    }
    add_stage(report, &view);
    if report.is_fine() && report.stages.len() < stage_count {
        let why = view.job.stopping().map(|cause| format!(": {cause}")).unwrap_or_default();
        return Err(EngineError::not_started(format!("the checks did not finish{why}")));
    }
    report.findings = view.results.findings().map(str::to_owned).collect();
    report.findings.iter().for_each(|text| CheckRemark::merge(&mut report.warnings, text, None));
    Ok(())
}

fn add_message(report: &mut DryRunReport, view: &JobView, entry: &JournalEntry) {
    if !matches!(entry.record, Record::Log { .. } | Record::Warning { .. }) {
        return;
    }
    let Some(message) = view.messages.last() else { return };
    let list = match message.level {
        LogLevel::Debug => return,
        LogLevel::Info => &mut report.notes,
        LogLevel::Warn | LogLevel::Error => &mut report.warnings,
    };
    CheckRemark::merge(list, &message.text, message.node.map(|node| view.key(node).0.as_str()));
}

/// Adds the job's current stage, unless the report has it.
fn add_stage(report: &mut DryRunReport, view: &JobView) {
    let is_new = report.stages.len() < view.job.stages().len();
    let Some((stage, begun)) = view.job.stage().zip(view.job.stages().last()).filter(|_| is_new)
    else {
        return;
    };
    let mut results = Vec::new();
    for (node, run) in view.job.nodes().iter().filter(|(node, _)| begun.nodes.contains_key(node)) {
        let (list, text) = match &run.outcome {
            Some(Outcome::Failed { message, .. }) => (&mut report.problems, message.as_str()),
            Some(Outcome::Done(text) | Outcome::Skipped(text)) => (&mut results, text.as_str()),
            None if run.phase == NodePhase::Skipped => (&mut results, "the node is left out"),
            None => (&mut report.problems, "the check did not finish"),
        };
        CheckRemark::merge(list, text, Some(&view.key(*node).0));
    }
    let (name, summary) = (stage.planned.name.clone(), stage.planned.summary.clone());
    report.stages.push(CheckedStage { name, summary, results });
}
