//! `continue --sudo` and `continue --service`.
use super::ContinueRequest;
use crate::{EngineError, Session, access::stored_spec::stored_spec, prepare::command_arguments};
use quorate_contract::{Argument, ArgumentRole, PlanContext};
use quorate_journal::{Correction, ExecutionSite, JobDefinition, JobView, Record};
use quorate_runner::RecoveryPlan;
use quorate_spec::ArgumentValue;

/// Returns the job's summary with a new value for the argument that has this role.
///
/// # Errors
/// The command has no such argument, or rejects the value.
pub(super) async fn corrected_summary(
    session: &Session,
    created: &JobDefinition,
    role: ArgumentRole,
    text: &str,
) -> Result<String, EngineError> {
    let command = session.components.load_job_command(created).await?;
    let (manifest, roles) = (command.manifest(), created.command.roles());
    let has_role = |argument: &&Argument| roles.argument_has(&argument.name, role);
    let Some(argument) = manifest.arguments.iter().find(has_role) else {
        let flag = roles.flag(role);
        return Err(EngineError::usage(format!("`{}` takes no {flag}", manifest.name)));
    };
    let mut values = created.command.arguments.clone();
    values.insert(argument.name.clone(), command_arguments::parse_value(argument, text)?);
    let context = PlanContext { arguments: values, ..PlanContext::default() };
    command.plan(context).await.map_err(|refusal| EngineError::plan_refused(manifest, refusal))?;
    let Some(mut spec) = stored_spec(created)?.cloned() else {
        return Ok(created.command.summary.clone());
    };
    spec.arguments.insert(argument.name.clone(), ArgumentValue::Texts(vec![text.into()]));
    Ok(command_arguments::command_summary(manifest, &spec))
}

/// Returns the records that correct the job as `request` says; none if it has no correction.
///
/// # Errors
/// The job has no use for the flag, the command rejects the value, or a run is under way.
pub(super) async fn correction_records(
    session: &Session,
    request: &ContinueRequest,
    view: &JobView,
    recovery: &RecoveryPlan,
) -> Result<Vec<Record>, EngineError> {
    let (created, job) = (&view.definition, &view.definition.job);
    let spec = stored_spec(created)?;
    // Values that the job has already are no correction, so the same line can be typed again.
    let sudo = (request.sudo.clone())
        .filter(|sudo| spec.is_none_or(|spec| spec.login.sudo.as_ref() != Some(sudo)));
    let before = created.service();
    let service = request.service.clone().filter(|service| before != Some(service));
    if sudo.is_none() && service.is_none() {
        return Ok(Vec::new());
    }
    // A run is replayed with the arguments that it began with, and its actions are in the
    // directory of the account that began them.
    if let Some(node) = recovery.interrupted.keys().next() {
        let what = "cannot change --sudo or --service while a node is in the middle of its command";
        return Err(EngineError::usage(what).at(view.key(*node)).hint(format!(
            "run `quorate continue {job} --stop-after 0` to finish only that node"
        )));
    }
    if sudo.is_some() {
        if matches!(created.execution_site, ExecutionSite::Local { nodetool: true, .. }) {
            let what =
                "--sudo cannot be used with --local-nodetool, which runs nothing on the nodes";
            return Err(EngineError::usage(what));
        }
        if let Some((node, _)) = view.unsettled.iter().find(|(_, open)| !open.is_empty()) {
            let what = "cannot change --sudo while a remote command of the previous user may still \
                be running";
            return Err(EngineError::usage(what).at(view.key(*node)).hint(
                "change only the service command: --service 'sudo -n systemctl {verb} cassandra'",
            ));
        }
    }
    let summary = match &service {
        Some(service) => {
            corrected_summary(session, created, ArgumentRole::Service, service).await?
        }
        None => created.command.summary.clone(),
    };
    let changed = [
        sudo.as_ref().map(|sudo| format!("--sudo={}", sudo.user.as_deref().unwrap_or("root"))),
        service.as_ref().map(|service| format!("--service {}", quorate_spec::shell_quote(service))),
    ];
    let changed: Vec<String> = changed.into_iter().flatten().collect();
    let text = format!("from now on the job runs with {}", changed.join(" "));
    let correction = Correction { sudo, service, store: None, summary };
    Ok(vec![Record::Corrected(Box::new(correction)), Record::Warning { text }])
}
