//! Turns a request into the spec that the engine runs. Every request passes through here, when it
//! arrives and again when it begins, because a plugin may have been updated in between.
use super::clients::ServerClient;
use crate::{files::blobs, problem::Problem, state::State};
use quorate_contract::{
    Argument, ArgumentKind, ArgumentRole, ClusterChange, CommandRole, Manifest,
};
use quorate_engine::{JobPreview, Session};
use quorate_fleet::{
    BlobReference, Cluster, Needs, Refusal, Role, TaskRequest, Token, check_plain_values,
    needs_shell, takes_file,
};
use quorate_journal::JobDefinition;
use quorate_schedule::Strategy;
use quorate_spec::{ArgumentValue, ClusterSpec, CommandRoles, Consequence, Spec};
use quorate_store::sha256_hex;
use quorate_views::PlanView;
use serde_json::json;
use std::{collections::BTreeSet, sync::Arc};

/// The size limit of a file whose text is an argument, and so becomes part of the job's journal.
const MAX_TEXT_FILE_BYTES: u64 = 4 << 20;

/// Refuses a saved argument that names a file. The engine would read it on this machine.
pub(crate) fn check_saved_arguments(
    cluster: &ClusterSpec,
    command: &Manifest,
) -> Result<(), Refusal> {
    let roles = CommandRoles::of(command);
    let is_saved = |name: &str| cluster.saved_argument(&command.name, &roles, name).is_some();
    match command.arguments.iter().find(|it| takes_file(it) && is_saved(&it.name)) {
        None => Ok(()),
        Some(argument) => {
            let key = format!("arguments.{}.{}", command.name, argument.name);
            Err(Refusal::invalid(&key, "a server cannot save a file as an argument")
                .with_hint("remove it from the cluster, and give the file with each request"))
        }
    }
}

/// Returns `true` if the argument can only be the name of the cluster to delete.
fn is_confirmation(command: &Manifest, roles: &CommandRoles, argument: &Argument) -> bool {
    command.cluster_change == Some(ClusterChange::Delete)
        && argument.kind == ArgumentKind::Text
        && roles.argument_has(&argument.name, ArgumentRole::Confirmation)
}

/// Checks one value of an argument. Replaces a reference to a blob with the blob's path.
fn resolve_value(
    state: &State,
    caller: Option<&Token>,
    roles: &CommandRoles,
    argument: &Argument,
    text: &mut String,
) -> Result<(), Problem> {
    let name = &argument.name;
    if text.contains('\0') {
        return Err(Refusal::invalid(name, "an argument cannot contain a NUL character").into());
    }
    if needs_shell(roles, argument, text) {
        caller.map_or(Ok(()), |caller| caller.check_shell(name))?;
    }
    if !takes_file(argument) {
        return Ok(());
    }
    let blob = BlobReference::parse(text).map_err(|why| Refusal::invalid(name, why))?;
    let (path, bytes) = blobs::resolve(&state.directories.blobs, &blob)?;
    *text = match (argument.kind == ArgumentKind::File, blob.rest) {
        (true, Some(_)) => return Err(Refusal::invalid(name, "expected DIGEST/NAME").into()),
        (true, None) if bytes > MAX_TEXT_FILE_BYTES => {
            return Err(Refusal::invalid(name, "the file is larger than 4 MiB").into());
        }
        (_, Some(rest)) => format!("{}:{rest}", path.display()),
        (_, None) => path.display().to_string(),
    };
    Ok(())
}

/// Turns `file:NAME` into a reference to a file that the server's owner has put aside for this
/// command on this cluster. No request reaches any other secret. No error quotes the text, which
/// may be a password.
fn secret_reference(
    state: &State,
    cluster: &Cluster,
    command: &Manifest,
    argument: &Argument,
    text: &str,
) -> Result<String, Refusal> {
    let directory = format!("arguments/{}/{}", cluster.name, command.name);
    let refusal = |why: &str| {
        Refusal::invalid(&argument.name, why).with_hint(format!(
            "give file:NAME, where NAME is a file in secrets/{directory} on the server"
        ))
    };
    let is_plain = |name: &&str| {
        name.starts_with(|first: char| first.is_ascii_alphanumeric())
            && name.chars().all(|sign| sign.is_ascii_alphanumeric() || "._-".contains(sign))
    };
    let Some(name) = text.strip_prefix("file:").filter(is_plain) else {
        return Err(refusal("a server takes a secret only as the name of one of its files"));
    };
    let name = format!("{directory}/{name}");
    // Only the leader needs the file. It builds the spec again when the task begins.
    if state.leads(cluster) {
        state.directories.secret(&name).map_err(|why| refusal(&why))?;
    }
    Ok(format!("file:{}", state.directories.secrets.join(name).display()))
}

/// Refuses a strategy's argument that names a file.
async fn check_strategy(session: &Session, spec: &Spec, command: &Manifest) -> Result<(), Problem> {
    let name = spec.order.strategy.as_ref().or(command.strategy.as_ref());
    let is_plugin = |name: &&String| Strategy::from_native_name(name).is_none();
    let Some(name) = name.filter(is_plugin).filter(|_| !spec.order.strategy_args.is_empty()) else {
        return Ok(());
    };
    let strategy = session.components.load_strategy(name, &[]).await.map_err(Problem::rejected)?;
    let is_given = |argument: &&Argument| {
        spec.order.strategy_args.iter().any(|it| it.split('=').next() == Some(&argument.name))
    };
    match strategy.manifest().arguments.iter().filter(is_given).find(|it| takes_file(it)) {
        None => Ok(()),
        Some(it) => {
            Err(Refusal::invalid(&it.name, "a strategy cannot get a file on a server").into())
        }
    }
}

/// Adds the values that the server has chosen for a new cluster.
fn add_creation(state: &State, cluster: &Cluster, mut spec: Spec) -> Result<Spec, Refusal> {
    let creation = cluster.life.creation.as_ref().ok_or_else(|| {
        Refusal::invalid("command", format!("`{}` makes a new cluster", spec.command))
            .with_hint("send the request to /api/v1/templates/TEMPLATE/clusters")
    })?;
    let secrets = creation.secrets.iter().map(|(name, file)| {
        (name.clone(), format!("file:{}", state.directories.secrets.join(file).display()))
    });
    for (name, text) in creation.arguments.clone().into_iter().chain(secrets) {
        spec.arguments.insert(name, ArgumentValue::Texts(vec![text]));
    }
    Ok(spec)
}

/// Returns the spec of a request. With a caller, also checks that it may give these arguments.
pub(crate) async fn build(
    state: &State,
    caller: Option<&Token>,
    cluster: &Cluster,
    request: &TaskRequest,
) -> Result<Spec, Problem> {
    caller.map_or(Ok(()), |caller| caller.check_command(&request.command))?;
    let mut spec = request.to_job_spec(&cluster.name, &cluster.spec)?;
    let loaded = state.session.components.load_command(&spec.command, &[]).await;
    let command = loaded.map_err(Problem::rejected)?;
    let manifest = command.manifest();
    check_saved_arguments(&cluster.spec, manifest)?;
    blobs::fetch(state, request).await?;
    check_strategy(&state.session, &spec, manifest).await?;
    match manifest.cluster_change {
        None => cluster.check_is_ready()?,
        Some(ClusterChange::Create) => {
            check_plain_values(request, manifest)?;
            return Ok(add_creation(state, cluster, spec)?);
        }
        // A deletion has its own confirmation.
        Some(ClusterChange::Delete) => spec.confirm.push(cluster.name.clone()),
    }
    let roles = &CommandRoles::of(manifest);
    for argument in &manifest.arguments {
        let texts = match spec.arguments.get_mut(&argument.name) {
            _ if argument.trailing => &mut spec.words,
            Some(ArgumentValue::Texts(texts)) => texts,
            Some(ArgumentValue::Flag(_)) | None => continue,
        };
        let is_confirmation = is_confirmation(manifest, roles, argument);
        for text in texts {
            match argument.secret {
                false if is_confirmation && *text == cluster.name => {}
                false if is_confirmation => {
                    let why = format!("the name of this cluster is {}", cluster.name);
                    return Err(Refusal::invalid(&argument.name, why).into());
                }
                true => *text = secret_reference(state, cluster, manifest, argument, text)?,
                false => resolve_value(state, caller, roles, argument, text)?,
            }
        }
    }
    Ok(spec)
}

/// Makes all checks of a new request that need no connection.
pub(crate) async fn check(
    state: &Arc<State>,
    caller: &Token,
    cluster: &Cluster,
    request: &TaskRequest,
) -> Result<Needs, Problem> {
    Ok(check_and_class(state, caller, (cluster, request), false).await?.0)
}

/// Like [`check`], and also returns the request's class. `keeps_backups` leaves out a purge.
pub(crate) async fn check_and_class(
    state: &Arc<State>,
    caller: &Token,
    (cluster, request): (&Cluster, &TaskRequest),
    keeps_backups: bool,
) -> Result<(Needs, Consequence), Problem> {
    let spec = build(state, Some(caller), cluster, request).await?;
    let command = manifest(state, request).await?;
    if cluster.life.creation.is_some() && command.cluster_change == Some(ClusterChange::Delete) {
        // The cluster has no seeds. The server looks for running nodes when the task begins.
        return Ok((Needs::default(), Consequence::Irreversible));
    }
    let client = ServerClient::for_checks(state, &caller.name, cluster)?;
    let session = client.keeping_backups(keeps_backups).into_session();
    let checked = session.check_request(spec).await.map_err(Problem::rejected)?;
    if let Some(gate) = checked.changed_gate.filter(|_| caller.role != Role::Admin) {
        let message = format!("only an admin may change the command's own health check to {gate}");
        let hint = "remove this --gate, or ask an admin";
        return Err(Refusal::forbidden("admin-needed", message, hint).into());
    }
    let roles = CommandRoles::of(&command);
    let needs = Needs {
        is_disruptive: checked.needs_lease,
        affects_clients: checked.affects_clients,
        declares_roles: roles.is_declared,
        only_reads: roles.has(CommandRole::OnlyReads),
        is_irreversible: checked.consequence == Consequence::Irreversible,
        kind: quorate_fleet::WorkKind::of(&roles),
    };
    Ok((needs, checked.consequence))
}

/// Returns the manifest of a request's command.
pub(crate) async fn manifest(state: &State, request: &TaskRequest) -> Result<Manifest, Problem> {
    let loaded = state.session.components.load_command(&request.command, &[]).await;
    Ok(loaded.map_err(Problem::rejected)?.manifest().clone())
}

/// Returns the risks that a job's plan accepts, and that its request does not show.
pub(crate) fn planned_risks(
    cluster: &ClusterSpec,
    request: &TaskRequest,
    job: &JobDefinition,
) -> BTreeSet<String> {
    let is_same_node = |key: &str, name: &str| {
        let mut nodes = job.hosts.iter().zip(&job.topology.nodes);
        key == name
            || nodes.find(|(host, _)| host.key.0 == key).is_some_and(|(_, node)| {
                node.address.to_string() == name
                    || node.host_id.as_ref().is_some_and(|id| id.to_string() == name)
            })
    };
    let roles = &job.command.roles();
    let changes = job.policy.stages.iter().filter_map(|stage| stage.planned.change.as_ref());
    changes.flat_map(|change| request.planned_risks(cluster, roles, change, is_same_node)).collect()
}

/// Returns an argument through which the checks of a dry run could run the caller's code. Only a
/// job may do that, because a dry run has no audit record and no approval.
pub(crate) fn shell_argument_in_checks<'a>(command: &'a Manifest, spec: &Spec) -> Option<&'a str> {
    let roles = &CommandRoles::of(command);
    let found = command.arguments.iter().filter(|argument| !argument.secret).find(|argument| {
        let texts = match spec.arguments.get(&argument.name) {
            _ if argument.trailing => &spec.words,
            Some(ArgumentValue::Texts(texts)) => texts,
            Some(ArgumentValue::Flag(_)) | None => return false,
        };
        // The preflight checks use the service of every command.
        let is_used = !command.dry_run_stages.is_empty()
            || roles.argument_has(&argument.name, ArgumentRole::Service);
        is_used
            && !is_confirmation(command, roles, argument)
            && texts.iter().any(|text| needs_shell(roles, argument, text))
    });
    found.map(|argument| argument.name.as_str())
}

/// Reads the cluster, and returns what a spec would do there.
pub(crate) async fn preview(
    session: &Session,
    spec: Spec,
    is_dry_run: bool,
) -> Result<JobPreview, Problem> {
    let mut found = None;
    session.plan(spec, is_dry_run, |preview| found = Some(preview)).await?;
    found.ok_or_else(Problem::internal)
}

pub(crate) fn plan_view(preview: &JobPreview, verbose: bool, now: u64) -> PlanView<'_> {
    let JobPreview { created, waves, warnings, sizes, .. } = preview;
    PlanView { created, waves, warnings, sizes: sizes.as_ref(), verbose, wall_clock_ms: now }
}

/// Returns the digest of a plan: its plugin, its arguments, its guarantee and its waves.
pub(crate) fn plan_digest(preview: &JobPreview) -> String {
    let (plan, command) = (plan_view(preview, false, 0).json(), &preview.created.command);
    let parts = json!([command.digest, command.arguments, plan["keeps"], plan["stages"]]);
    sha256_hex(parts.to_string().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_get_no_free_text() {
        let manifest = json!({
            "name": "a", "version": "1", "summary": "s", "impact": "down",
            "arguments": [{"name": "jar", "kind": "text", "help": "h", "default": "/a.jar"}],
        });
        let mut command: Manifest = serde_json::from_value(manifest).unwrap();
        let spec = |path: &str| {
            let spec = json!({"format": 1, "command": "a", "arguments": {"jar": [path]}});
            serde_json::from_value::<Spec>(spec).unwrap()
        };
        assert_eq!(shell_argument_in_checks(&command, &spec("/b.jar")), None);
        command.dry_run_stages.push("check".into());
        assert_eq!(shell_argument_in_checks(&command, &spec("/b.jar")), Some("jar"));
        assert_eq!(shell_argument_in_checks(&command, &spec("/a.jar")), None);
    }
}
