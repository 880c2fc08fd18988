//! Gets the operator's consent to prepared jobs: the name of a protected cluster, or else time to
//! cancel before an outage. No job of a request begins until all have it.
use crate::{
    EngineError, Session,
    clusters::protection::{consent_needed_error, find_protected},
    prepare::{build_jobs::PreparedJob, launch_request::LaunchRequest},
};
use quorate_schedule::ClusterChange;
use quorate_spec::Consequence;
use quorate_views::counted;

const SAFE_ALTERNATIVES: &str = "without --all or --strategy all, the command reaches the same \
    nodes in a safe order; if it stops no node, add --impact none";

/// Refuses a request that needs `--confirm` whatever the ring is.
pub(crate) fn check_given(request: &LaunchRequest) -> Result<(), EngineError> {
    match request.cluster.as_ref().and_then(|cluster| cluster.protected_name()) {
        Some(name) if request.consequence.needs_consent() && !is_given(request, name) => {
            Err(missing_consent_error(request, name, request.consequence))
        }
        Some(_) | None => Ok(()),
    }
}

fn is_given(request: &LaunchRequest, name: &str) -> bool {
    request.spec.confirm.iter().any(|given| given == name)
}

fn missing_consent_error(request: &LaunchRequest, name: &str, class: Consequence) -> EngineError {
    let command = request.command.manifest();
    let [dry_run, flag] = ["dry-run", "confirm"].map(|shared| {
        let is_taken = command.arguments.iter().any(|argument| argument.is_spelled(shared));
        format!("--{}{shared}", if is_taken { "quorate-" } else { "" })
    });
    // The class follows the declared impact. With some arguments, the command stops no node.
    let danger = match class == Consequence::StopsNodes {
        true => "this command can stop nodes".into(),
        false => format!("this job {}", class.text()),
    };
    consent_needed_error(name, &danger)
        .hint(format!("read its plan with {dry_run}; to consent, add {flag} {name}"))
        .hint(format!("to end the protection, run `quorate cluster set {name} --unset protect`"))
}

fn class_of(request: &LaunchRequest, job: &PreparedJob) -> Consequence {
    job.created.consequence().max(request.consequence)
}

/// Returns `true` if a job that was prepared again has a danger that the operator has not seen.
pub(super) fn has_new_danger(
    request: &LaunchRequest,
    old: &PreparedJob,
    new: &PreparedJob,
) -> bool {
    new.causes_outage && !old.causes_outage
        || new.full_outage.is_some() && old.full_outage.is_none()
        || class_of(request, new) > class_of(request, old)
}

/// Makes all refusals, and then asks at most once about each job.
pub(super) async fn obtain(
    request: &LaunchRequest,
    session: &Session,
    jobs: &[PreparedJob],
) -> Result<(), EngineError> {
    check_strict(request, jobs)?;
    let (mut questions, mut warnings) = (Vec::new(), Vec::new());
    for job in jobs {
        // The preflight has checked the name that a deletion asks for.
        let is_deletion = job.created.policy.cluster_change() == Some(ClusterChange::Delete);
        match (check_protection(request, session, job)?, unforced_outage(request, job)) {
            (Some(name), _) if !is_deletion && !is_given(request, &name) => {
                questions.push((name, job));
            }
            _ if job.causes_outage => warnings.extend(job.warnings.iter().cloned()),
            (None, Some(outage)) if session.caller.is_attended() => {
                warnings.extend([outage.clone(), SAFE_ALTERNATIVES.into()]);
            }
            _ => {}
        }
    }
    for (name, job) in questions {
        let refusal = missing_consent_error(request, &name, class_of(request, job));
        session.caller.ask_consent(&name, &details(job), refusal)?;
    }
    match warnings.is_empty() || session.caller.confirm_outage(&warnings).await {
        true => Ok(()),
        false => Err(EngineError::not_started("cancelled; nothing was changed")),
    }
}

fn unforced_outage<'a>(request: &LaunchRequest, job: &'a PreparedJob) -> Option<&'a String> {
    job.full_outage.as_ref().filter(|_| !request.spec.force)
}

/// Returns the protected cluster that wants consent to the job, and refuses an outage of it.
fn check_protection(
    request: &LaunchRequest,
    Session { caller, home, .. }: &Session,
    job: &PreparedJob,
) -> Result<Option<String>, EngineError> {
    if !class_of(request, job).needs_consent() {
        return Ok(None);
    }
    let hosts = job.created.hosts.iter().map(|host| host.host.as_str());
    let hosts = Vec::from_iter(hosts.chain([job.seed.as_str()]));
    let selected = request.cluster.as_ref();
    let protected = find_protected(caller, home.root(), selected, &job.created.topology, &hosts)?;
    if let Some((name, outage)) = protected.as_ref().zip(unforced_outage(request, job)) {
        return Err(EngineError::not_started(format!("cluster {name} is protected, and {outage}"))
            .hints([SAFE_ALTERNATIVES, "to accept the outage, add --force"]));
    }
    Ok(protected)
}

/// Makes the refusals of [`obtain`] that no answer lifts, for a dry run.
pub(crate) fn check_refusals(
    request: &LaunchRequest,
    session: &Session,
    job: &PreparedJob,
) -> Result<(), EngineError> {
    check_strict(request, std::slice::from_ref(job))?;
    check_protection(request, session, job).map(drop)
}

/// With `--strict`, refuses jobs whose guarantee no order of nodes can keep.
fn check_strict(request: &LaunchRequest, jobs: &[PreparedJob]) -> Result<(), EngineError> {
    let costly = Vec::from_iter(jobs.iter().filter(|job| job.causes_outage));
    if costly.is_empty() || !request.spec.guarantee.strict {
        return Ok(());
    }
    let warnings = Vec::from_iter(costly.iter().flat_map(|job| &job.warnings).cloned());
    let hint = "lower --keep, pass --accept-outage KEYSPACE, or, if all nodes are up, raise the \
                replication factor with `quorate replication set`";
    Err(EngineError::not_started(format!("--strict: {}", warnings.join("; "))).hint(hint))
}

/// Returns the lines that the operator reads before the question.
fn details(PreparedJob { created, warnings, .. }: &PreparedJob) -> Vec<String> {
    let head = format!("{}: {}", created.command.summary, counted(created.targets.len(), "target"));
    let losses = created.policy.stages.iter().filter_map(|stage| {
        Some(format!("stage {}: {}", stage.planned.name, stage.planned.no_way_back.as_ref()?))
    });
    let warnings = warnings.iter().map(|text| format!("warning: {text}"));
    [head].into_iter().chain(losses).chain(warnings).collect()
}
