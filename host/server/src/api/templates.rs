//! Routes for templates, and for the clusters that are created from them.
use super::{
    call::{Call, etag},
    clusters::check_without_ring,
    inspection::plan_request,
    tasks::enqueue,
};
use crate::{
    files::{directories::file_error, passwords},
    http::reply::Reply,
    problem::Problem,
    requests::specs,
    store::TaskFilter,
};
use hyper::StatusCode;
use quorate_fleet::{
    Cluster, CreationRequest, Fleet, LifecycleRecord, Record, Refusal, Task, TaskRequest, Template,
    TemplateSpec, check_digest, check_name, name_taken, pool_of,
};
use quorate_rest as rest;
use quorate_spec::check_job_id;
use quorate_store::new_nonce;

fn template_json(fleet: &Fleet, template: &Template) -> rest::Template {
    let Template { name, spec, .. } = template.clone();
    let TemplateSpec { settings, arguments, labels, max_nodes, max_clusters } = spec;
    let clusters = fleet.clusters_from(&name).count();
    rest::Template { name, settings, arguments, labels, max_nodes, max_clusters, clusters }
}

fn versioned(fleet: &Fleet, template: &Template) -> Reply {
    Reply::json(&template_json(fleet, template)).header("etag", etag(template.version))
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let fleet = call.state.fleet();
    let visible = fleet.templates.iter().filter(|(_, own)| own.is_visible_to(&call.token));
    Ok(call.query.page_by_name(visible, |template| template_json(&fleet, template)))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let fleet = call.state.fleet();
    Ok(versioned(&fleet, fleet.template_for(&call.token, call.name())?))
}

pub(super) async fn put(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    check_name(&name)?;
    let spec: TemplateSpec = call.json()?;
    spec.check()?;
    check_without_ring(&call, spec.cluster_spec()).await?;
    let secrets = &call.state.directories.secrets;
    if !call.state.is_shared() && spec.derives_passwords() {
        passwords::create_key(secrets).map_err(|error| file_error(secrets, error))?;
    }
    call.commit(move |fleet, _, _| {
        let old = fleet.templates.get(&name).map(|old| old.version);
        precondition.check(&format!("template {name}"), old)?;
        let template = Box::new(Template { name, spec, version: fleet.next_version() });
        let status = if old.is_some() { StatusCode::OK } else { StatusCode::CREATED };
        let reply = versioned(fleet, &template).status(status);
        Ok((vec![Record::Lifecycle(LifecycleRecord::TemplateSaved(template))], reply))
    })
    .await
}

pub(super) async fn delete(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    call.commit(move |fleet, token, _| {
        let version = fleet.template_for(token, &name)?.version;
        precondition.check(&format!("template {name}"), Some(version))?;
        Ok((vec![fleet.remove_template(&name)?], Reply::no_content()))
    })
    .await
}

/// Returns the cluster that a request would create from the template of the path.
async fn draft(call: &Call, request: TaskRequest) -> Result<(CreationRequest, Cluster), Problem> {
    let Call { state, token, .. } = call;
    let pool = pool_of(&state.fleet().template_for(token, call.name())?.spec.cluster_spec());
    // The leader has the pool's secrets and plugins.
    state.check_leads(&pool)?;
    check_job_id(&request.command).map_err(|why| Refusal::invalid("command", why))?;
    let command = specs::manifest(state, &request).await?;
    let password_directory = passwords::directory(&state.directories.secrets).map_err(|why| {
        let hint = "an admin makes that file with `openssl rand -hex 32`, and copies it to all \
                    servers of the pool";
        Refusal::conflict("no-password-key", format!("cannot make a password: {why}"), hint)
    });
    let (template, nonce) = (call.name().into(), new_nonce()?.0);
    let new = CreationRequest { template, request, command, nonce, password_directory };
    let cluster = state.fleet().draft_cluster(token, &new)?;
    // The name of a removed cluster would bring its tasks into the caller's scope.
    let is_hidden = !state.fleet().may_see_cluster(token, &cluster.name);
    let filter = TaskFilter { clusters: Some(vec![cluster.name.clone()]), ..TaskFilter::default() };
    if is_hidden && !state.reader.tasks(filter, 1).await?.is_empty() {
        return Err(name_taken(&cluster.name).into());
    }
    Ok((new, cluster))
}

pub(super) async fn plan(call: Call) -> Result<Reply, Problem> {
    let (new, cluster) = draft(&call, call.json()?).await?;
    plan_request(call, cluster, new.request).await
}

pub(super) async fn create_cluster(call: Call) -> Result<Reply, Problem> {
    let rest::NewCluster { request, fail_fast: fails_fast, plan_digest } = call.json()?;
    let checked = plan_digest.as_deref().map(check_digest).transpose();
    checked.map_err(|why| Refusal::invalid("plan_digest", why))?;
    let (new, cluster) = draft(&call, request).await?;
    let needs = specs::check(&call.state, &call.token, &cluster, &new.request).await?;
    call.commit(move |fleet, token, now| {
        let (added, task) = fleet.create_cluster(token, (&new, needs), now)?;
        let (queued, reply) = enqueue(vec![Task { fails_fast, plan_digest, ..task }], now);
        Ok(([added, queued].concat(), reply))
    })
    .await
}
