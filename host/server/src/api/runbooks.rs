//! Routes for runbooks.
use super::{call::Call, tasks::check_reason};
use crate::{
    http::reply::Reply,
    json::{read_runbook, read_runbooks, runbook_json},
    problem::Problem,
    requests::specs,
};
use hyper::StatusCode;
use quorate_fleet::{
    Cluster, Fleet, Needs, Record, Refusal, RunbookCluster, RunbookLine, RunbookSubmission,
    TaskRequest, Token, check_runbook, check_runbook_line,
};
use quorate_rest as rest;
use quorate_spec::FlagSpellings;

const CONSENT_NEEDED: &str = "consent-needed";

/// Names the step, and the cluster if there is one, in an error about them.
fn locate(mut problem: Problem, index: usize, cluster: Option<&str>) -> Problem {
    let at = std::mem::replace(&mut problem.error.at, format!("steps[{index}]"));
    let places = cluster.map(|name| format!("on cluster {name}")).into_iter();
    let places = places.chain(Some(at).filter(|at| !at.is_empty()));
    problem.error.text.insert_str(0, &String::from_iter(places.map(|place| place + ": ")));
    problem
}

async fn check_line(call: &Call, request: TaskRequest) -> Result<RunbookLine, Problem> {
    call.token.check_command(&request.command)?;
    // This refuses a name that is a path.
    let spec = request.to_spec("")?;
    let command = specs::manifest(&call.state, &request).await?;
    check_runbook_line(&request, &command)?;
    let plugins = call.state.session.components.installed_digests(&spec).await;
    Ok(RunbookLine {
        risks: request.declared_risks(&command),
        spellings: Some(FlagSpellings::of(&command)),
        plugins: plugins.map_err(Problem::rejected)?,
        request,
    })
}

/// Returns the needs of each line on a cluster, and whether one wants a consent that is not given.
async fn check_cluster(
    call: &Call,
    cluster: &Cluster,
    lines: &[RunbookLine],
    has_consent: bool,
) -> Result<(Vec<Needs>, bool), Problem> {
    let (mut needs, mut lacks_consent) = (Vec::new(), false);
    while let Some(line) = lines.get(needs.len()) {
        let confirm = Vec::from_iter((has_consent || lacks_consent).then(|| cluster.name.clone()));
        let request = TaskRequest { confirm, ..line.request.clone() };
        match specs::check(&call.state, &call.token, cluster, &request).await {
            Ok(checked) => needs.push(checked),
            // The operator is asked only once, and only about a runbook that has no other fault.
            Err(problem) if problem.code == CONSENT_NEEDED && !lacks_consent => {
                lacks_consent = true
            }
            Err(problem) => return Err(locate(problem, needs.len(), Some(&cluster.name))),
        }
        // Thousands of checks must not keep other requests from this thread.
        tokio::task::yield_now().await;
    }
    Ok((needs, lacks_consent))
}

/// Checks every line on every cluster. Also returns the clusters that lack the caller's consent.
async fn check(
    call: &Call,
    rest::NewRunbook { name, steps, groups, parallel, confirm, reason }: rest::NewRunbook,
) -> Result<(RunbookSubmission, Vec<String>), Problem> {
    check_runbook(&name, steps.len(), &groups)?;
    reason.as_deref().map_or(Ok(()), check_reason)?;
    let (mut lines, mut clusters, mut unconfirmed) = (Vec::new(), Vec::new(), Vec::new());
    for (index, request) in steps.into_iter().enumerate() {
        lines.push(check_line(call, request).await.map_err(|why| locate(why, index, None))?);
    }
    for (group, names) in (1..).zip(groups) {
        for name in names {
            let cluster = { call.state.fleet().cluster_for(&call.token, &name).cloned() }?;
            let has_consent = confirm.contains(&name);
            let (needs, lacks_consent) = check_cluster(call, &cluster, &lines, has_consent).await?;
            unconfirmed.extend(lacks_consent.then(|| name.clone()));
            clusters.push(RunbookCluster { name, group, needs, has_consent });
        }
    }
    let parallel = parallel.map_or(1, u32::from);
    Ok((RunbookSubmission { name, parallel, reason, lines, clusters }, unconfirmed))
}

/// Makes the checks of [`create`], but asks for no consent.
pub(super) async fn check_only(call: Call) -> Result<Reply, Problem> {
    let (runbook, _) = check(&call, call.json()?).await?;
    call.state.fleet().submit_runbook(&call.token, runbook, call.state.now())?;
    Ok(Reply::no_content())
}

pub(super) async fn create(call: Call) -> Result<Reply, Problem> {
    let (runbook, unconfirmed) = check(&call, call.json()?).await?;
    if !unconfirmed.is_empty() {
        return Err(Problem::rejected(quorate_engine::runbook_consent_error(&unconfirmed)));
    }
    call.commit(move |fleet, token, now| {
        let tasks = fleet.submit_runbook(token, runbook, now)?;
        let json = runbook_json(fleet, token, &tasks, now).ok_or_else(Problem::internal)?;
        let reply = Reply::json(&json).status(StatusCode::ACCEPTED);
        let records = tasks.into_iter().map(|task| Record::TaskQueued(Box::new(task)));
        Ok((records.collect(), reply.header("location", format!("/api/v1/runbooks/{}", json.id))))
    })
    .await
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let runbooks = read_runbooks(&call.state, &call.token).await?;
    Ok(Reply::json(&rest::Runbooks { runbooks }))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    Ok(Reply::json(&read_runbook(&call.state, &call.token, call.name()).await?))
}

/// Commits records about the runbook of the path.
async fn change(
    call: &Call,
    decide: impl FnOnce(&Fleet, &Token, &str) -> Result<Vec<Record>, Refusal> + Send + 'static,
) -> Result<Reply, Problem> {
    let id = read_runbook(&call.state, &call.token, call.name()).await?.id;
    call.commit(move |fleet, token, _| Ok((decide(fleet, token, &id)?, Reply::no_content()))).await
}

pub(super) async fn continue_runbook(call: Call) -> Result<Reply, Problem> {
    let rest::RunbookContinuation { skip, jobs } = call.json()?;
    change(&call, move |fleet, token, id| {
        if !skip.is_empty() {
            return fleet.skip_steps(token, id, &skip);
        }
        let tasks = fleet.continue_runbook(token, id, &jobs)?;
        Ok(tasks.into_iter().map(|task| Record::TaskQueued(Box::new(task))).collect())
    })
    .await
}

pub(super) async fn approve(call: Call) -> Result<Reply, Problem> {
    let rest::RunbookApproval { steps } = call.json()?;
    change(&call, move |fleet, token, id| fleet.approve_steps(token, id, &steps)).await
}

pub(super) async fn cancel(call: Call) -> Result<Reply, Problem> {
    change(&call, Fleet::cancel_runbook).await
}
