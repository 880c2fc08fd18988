//! Any command: starts its jobs and waits until they have finished.
use crate::{
    args::DisplayArgs,
    command_line::CommandCall,
    exit_code::{combined_exit_code, request_exit_code},
    stage_question::ask_to_continue,
    terminal_client::{Passwords, open_session},
    ui::{prompt, stdout_stderr::eprint_line},
    verbs::{cluster::templates_need_server, plan::plan},
};
use quorate_contract::{ArgumentRole, ClusterChange};
use quorate_engine::{ContinueRequest, EngineError};
use quorate_spec::{ArgumentValue, CommandRoles, Spec};

/// Runs or plans the command of a command line. Returns the exit code.
pub(crate) async fn run_call(call: CommandCall<'_>) -> Result<u8, EngineError> {
    let CommandCall {
        manifest,
        mut spec,
        passwords,
        show,
        is_plan,
        is_dry_run,
        description,
        template,
        reason,
    } = call;
    if template.is_some() {
        return Err(templates_need_server());
    }
    if reason.is_some() {
        return Err(EngineError::usage("--reason needs a server, which has the audit log")
            .hint("remove it, or add --server URL"));
    }
    if manifest.cluster_change == Some(ClusterChange::Delete) && !is_plan {
        ask_for_cluster_name(&mut spec, &CommandRoles::of(manifest))?;
    }
    let result = match is_plan {
        true => plan(spec, is_dry_run, passwords, show).await,
        false => run(spec, passwords, show).await,
    };
    result.map_err(|error| description.locate(error))
}

/// Asks for a missing `--confirm` if there is a terminal. The engine checks the answer.
pub(crate) fn ask_for_cluster_name(
    spec: &mut Spec,
    roles: &CommandRoles,
) -> Result<(), EngineError> {
    let Some(flag) = roles.argument(ArgumentRole::Confirmation) else { return Ok(()) };
    if spec.arguments.contains_key(flag) || !prompt::is_interactive() {
        return Ok(());
    }
    let question = match &spec.cluster {
        Some(cluster) => format!("This deletes the cluster {}. Type its name: ", cluster.name),
        None => {
            spec.validate()?;
            "This deletes the whole cluster. Type its cluster_name from cassandra.yaml: ".into()
        }
    };
    eprint_line(deletion_effects(spec, roles));
    let name = prompt::ask_line(&question).filter(|name| !name.trim().is_empty());
    let name = name.ok_or_else(|| EngineError::not_started("cancelled; nothing was changed"))?;
    spec.arguments.insert(flag.into(), ArgumentValue::Texts(vec![name.trim().into()]));
    Ok(())
}

/// Says what the flags of a deletion mean for data and machines.
fn deletion_effects(spec: &Spec, roles: &CommandRoles) -> &'static str {
    let has = |role| roles.value(role, &spec.arguments) == Some(&ArgumentValue::Flag(true));
    if has(ArgumentRole::DeletesMachines) {
        "All nodes will stop. Their machines will be deleted with all data. This cannot be undone."
    } else if has(ArgumentRole::PurgesData) {
        "All nodes will stop. Their data will be removed for good. The machines keep running."
    } else {
        "All nodes will stop. Their data will be renamed, not removed. The machines keep running."
    }
}

/// Runs the command. Returns the exit code.
pub(crate) async fn run(
    spec: Spec,
    passwords: Passwords,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    let session = open_session(show.clone(), passwords)?;
    let launched = session.launch(spec).await?;
    if let ([job], None) = (&launched.jobs[..], &launched.not_started)
        && !job.is_handed_over
        && let yes_through @ Some(_) = ask_to_continue(&job.view, &show)
    {
        let job = job.view.definition.job.to_string();
        let request = ContinueRequest { job, yes_through, ..ContinueRequest::default() };
        return Ok(combined_exit_code(&session.continue_job(&request).await?));
    }
    Ok(request_exit_code(&launched))
}
