//! The name, the tag, the admin's password and the saved settings of a cluster that a job creates.
use super::{
    job_ring::{choose_seed_hosts, saved_name},
    named_cluster::{name_with_tag, read_file, ring_of},
};
use crate::{EngineError, Session};
use quorate_catalog::clusters::{ClusterFile, ClusterScope, ClusterStore, KnownRing};
use quorate_contract::{ArgumentRole, ClusterChange, Manifest};
use quorate_journal::JobView;
use quorate_spec::{
    ArgumentValue, ClusterSpec, CommandRoles, PasswordSource, SETTINGS, SecretReference,
    SettingValue, Spec, check_cluster_name,
};
use quorate_store::new_nonce;
use zeroize::Zeroizing;

fn text_argument<'a>(spec: &'a Spec, roles: &CommandRoles, role: ArgumentRole) -> Option<&'a str> {
    match roles.value(role, &spec.arguments)? {
        ArgumentValue::Texts(texts) => texts.first().map(String::as_str),
        ArgumentValue::Flag(_) => None,
    }
}

fn generated_password(store: &ClusterStore, name: &str) -> Result<String, EngineError> {
    let path = std::path::absolute(store.password_path(name)).map_err(EngineError::not_started)?;
    Ok(SecretReference::File(path).to_string())
}

/// Returns `true` if the client stores the request's cluster. Such a client chooses the name, tag
/// and password of a new cluster, and saves or forgets the cluster after the job.
pub(super) fn is_stored_by_client(session: &Session, spec: &Spec) -> bool {
    spec.cluster.iter().any(|cluster| session.caller.cluster_definition(&cluster.name).is_some())
}

/// Returns the seed hosts and the ring of the cluster that a job has created.
pub fn created_ring(view: &JobView) -> (Vec<String>, KnownRing) {
    let topology = view.job.topology();
    let address = |id| topology.node(id).address.to_string();
    (choose_seed_hosts(view).into_iter().map(address).collect(), ring_of(topology))
}

/// Checks the name of a new cluster, and fills in its tag and the source of its admin's password.
/// Writes nothing, and ignores commands that create no cluster.
pub(crate) fn prepare_creation(
    session: &Session,
    spec: &mut Spec,
    manifest: &Manifest,
) -> Result<(), EngineError> {
    spec.new_cluster = None;
    if manifest.cluster_change != Some(ClusterChange::Create) {
        return Ok(());
    }
    let roles = &CommandRoles::of(manifest);
    let is_clients = is_stored_by_client(session, spec);
    refuse_targets(spec, is_clients, manifest, roles)?;
    if is_clients {
        spec.new_cluster = spec.cluster.as_ref().map(|cluster| cluster.name.clone());
        return Ok(());
    }
    let flag = roles.flag(ArgumentRole::SavedName);
    let missing = || EngineError::usage(format!("`{}` needs {flag}", spec.command));
    let name = text_argument(spec, roles, ArgumentRole::SavedName).ok_or_else(missing)?.to_owned();
    check_cluster_name(&name).map_err(|why| {
        let other = roles.flag(ArgumentRole::ClusterName);
        EngineError::usage(format!("{flag}: {why}"))
            .hint(format!("this is the name for -c; {other} sets Cassandra's own"))
            .for_argument(flag.trim_start_matches("--"))
    })?;
    let store = ClusterStore::new(session.home.root());
    if let Some(scope) = store.scope_of(&name)? {
        return Err(EngineError::usage(format!("a cluster named {name} already exists"))
            .at(store.path(&name, scope).display())
            .hint(format!(
                "choose another {flag}; `quorate jobs` shows whether its creation is unfinished"
            )));
    }
    if let Some(tag) = &spec.provider.tag
        && let Some(other) = name_with_tag(&store, tag)?
    {
        return Err(EngineError::usage(format!(
            "--provider-tag: cluster {other} has the tag {tag}"
        ))
        .hint("remove --provider-tag; quorate then makes a new tag"));
    }
    if spec.provider.program.is_some() && spec.provider.tag.is_none() {
        spec.provider.tag = Some(format!("{name:.40}-{:08x}", new_nonce()?.0 as u32));
    }
    if let Some(password) = roles.argument(ArgumentRole::AdminPassword)
        && manifest.arguments.iter().any(|argument| argument.name == password && argument.secret)
        && roles.value(ArgumentRole::NoAuth, &spec.arguments) != Some(&ArgumentValue::Flag(true))
    {
        let generated = ArgumentValue::Texts(vec![generated_password(&store, &name)?]);
        spec.arguments.entry(password.into()).or_insert(generated);
    }
    spec.new_cluster = Some(name);
    Ok(())
}

fn refuse_targets(
    Spec { command, cluster, targets, .. }: &Spec,
    is_clients: bool,
    manifest: &Manifest,
    roles: &CommandRoles,
) -> Result<(), EngineError> {
    let flags = [
        ("-c", cluster.is_some() && !is_clients),
        ("--seed-host", !targets.seeds.is_empty()),
        ("--node", !targets.hosts.is_empty()),
        ("--node-file", targets.host_file.is_some()),
        ("--inventory", targets.inventory.is_some()),
        ("--dc", !targets.data_centers.is_empty()),
        ("--rack", !targets.racks.is_empty()),
        ("--except", !targets.except.is_empty()),
    ];
    let Some((flag, _)) = flags.iter().find(|(_, is_given)| *is_given) else { return Ok(()) };
    let hosts = manifest.arguments.iter().filter(|argument| argument.new_hosts);
    let names = hosts
        .map(|argument| argument.name.as_str())
        .chain(roles.argument(ArgumentRole::NewMachines));
    let (name, nodes) = (roles.flag(ArgumentRole::SavedName), Vec::from_iter(names).join(" or --"));
    Err(EngineError::usage(format!("`{command}` takes no {flag}: the cluster does not exist yet"))
        .hint(format!("name it with {name}, and its nodes with --{nodes}")))
}

/// Checks that no unfinished job creates a cluster of this name, and writes the admin's password.
pub(crate) async fn begin_creation(
    session: &Session,
    spec: &Spec,
    manifest: &Manifest,
) -> Result<(), EngineError> {
    let local = spec.new_cluster.as_ref().filter(|_| !is_stored_by_client(session, spec));
    let Some(name) = local else { return Ok(()) };
    let statuses = session.job_statuses(&session.jobs_that_may_add_nodes().await?).await?;
    // A job that this version cannot read cannot be continued either.
    let rivals = statuses.iter().flatten().filter(|it| {
        // Without declarations, any command may have an argument of that name.
        (it.command.name == spec.command || it.command.roles().is_declared)
            && it.command.text(ArgumentRole::SavedName).is_some_and(|other| other == name)
            && !it.is_done()
    });
    for job in rivals.map(|it| it.summary.job.clone()).collect::<Vec<_>>() {
        if session.instructed_view(&job).await?.0.job.cancelled().is_some() {
            continue;
        }
        return Err(EngineError::usage(format!(
            "job {job} has begun to create a cluster named {name}"
        ))
        .hint(format!("to finish it: quorate continue {job} --retry-failed"))
        .hint(format!("to give it up: quorate cancel {job}")));
    }
    let store = ClusterStore::new(session.home.root());
    let source = text_argument(spec, &CommandRoles::of(manifest), ArgumentRole::AdminPassword);
    if source == Some(&generated_password(&store, name)?) {
        let password = Zeroizing::new(format!("{}{}\n", new_nonce()?, new_nonce()?));
        let is_new = store.save_password(&store.lock()?, name, password.as_bytes())?;
        let path = store.password_path(name);
        session.caller.report(&match is_new {
            true => format!("the admin's password is in {}", path.display()),
            false => format!("using the admin's password that is already in {}", path.display()),
        });
    }
    Ok(())
}

/// Saves the job's cluster once its ring has a member. Later runs keep the operator's changes.
pub(super) fn save_new_cluster(
    session: &Session,
    store: &ClusterStore,
    view: &JobView,
    spec: &Spec,
) -> Result<(), EngineError> {
    let (seeds, ring) = created_ring(view);
    let Some(name) = spec.new_cluster.as_ref().filter(|_| !seeds.is_empty()) else { return Ok(()) };
    let lock = store.lock()?;
    if let Some(name) = saved_name(store, view)? {
        store.save_ring(&lock, &name, &ring)?;
        let mut file = read_file(store, &name)?;
        if file.texts("seed-host").len() < seeds.len() {
            file.append("seed-host", seeds);
            store.save(&lock, &file)?;
        }
        return Ok(());
    }
    if store.scope_of(name)?.is_some() {
        let what = format!("cannot save the new cluster: another cluster is now named {name}");
        return Err(EngineError::unreadable(what).hint(format!(
            "save it under another name: quorate cluster add NAME --seed-host {}",
            seeds.join(",")
        )));
    }
    let mut spec = with_saved_logins(spec, view)?;
    if let Some(text) = host_map(view, &spec) {
        spec.addressing.host_map = Some(store.save_host_map(&lock, name, &text)?);
    }
    let mut saved = ClusterSpec::from_request(&spec, &view.definition.command.roles()).settings;
    saved.insert("seed-host".into(), SettingValue::List(seeds));
    let mut file = ClusterFile::empty(store.path(name, ClusterScope::User));
    for (key, value) in SETTINGS.iter().filter_map(|setting| saved.get_key_value(setting.key)) {
        file.set(&[key], value);
    }
    // The ring first: after a crash in between, it proves that the file is this job's.
    store.save_ring(&lock, name, &ring)?;
    store.save(&lock, &file)?;
    session.caller.report(&format!("saved the cluster as {name}; use it with -c {name}"));
    Ok(())
}

/// Returns the job's request with the logins that later commands use.
fn with_saved_logins(spec: &Spec, view: &JobView) -> Result<Spec, EngineError> {
    let mut saved = spec.clone();
    let command = &view.definition.command;
    let password = text_argument(spec, &command.roles(), ArgumentRole::AdminPassword);
    if let Some((admin, password)) = command.text(ArgumentRole::Admin).zip(password) {
        saved.cql.user = Some(admin.to_owned());
        saved.cql.password_from = Some(password.parse().map_err(EngineError::unreadable)?);
        saved.cql.password_file = None;
    }
    // Standard input and pipes can be read only once.
    if matches!(&saved.login.password, Some(PasswordSource::File(path)) if !path.is_file()) {
        saved.login.password = Some(PasswordSource::Prompt);
    }
    saved.addressing.host_map.take_if(|path| !path.is_file());
    saved.hosts_variables.take_if(|path| !path.is_file());
    Ok(saved)
}

/// Returns a host map of the nodes that are not reached at their addresses; `None` if the request's
/// settings reach them all.
fn host_map(view: &JobView, spec: &Spec) -> Option<String> {
    let nodes = view.job.topology().nodes.iter().zip(&view.roster.hosts);
    let text: String = nodes
        .filter(|(node, it)| !node.address.is_placeholder() && it.host != node.address.to_string())
        .map(|(node, it)| format!("{} {}\n", node.address, it.host))
        .collect();
    (spec.addressing == Default::default() && !text.is_empty()).then_some(text)
}
