//! Turns the buttons and forms of the pages into requests of the API.
use super::{
    command_form::{self, PlannedRequest},
    fields::{path, query_string},
    page::Page,
    pages::{lifecycle, plan, run as run_page, schedule_edit, tokens},
    routes::ActionRoute,
    submission::{Submission, api_request},
};
use crate::{http::reply::Reply, problem::Problem};
use hyper::header;
use quorate_fleet::{ContinueOptions, Refusal, ScheduleSpec};
use quorate_rest::{
    Choice, Decision, Delivery, Finding, Instruction, JobSettings, NewSuspension, NewTask,
    NewWaiver, Object, Reset, RunbookContinuation, Tasks,
};
use quorate_spec::Consequence;

pub(super) enum Outcome {
    /// The change is made. Without a `location`, the browser stays on its page.
    Done {
        text: String,
        location: Option<String>,
    },
    Page(Page),
    LogOut,
}

fn done(text: impl Into<String>) -> Outcome {
    Outcome::Done { text: text.into(), location: None }
}

fn go_to(segments: &[&str]) -> Outcome {
    Outcome::Done { text: String::new(), location: Some(path(segments)) }
}

fn go_to_task(answer: &Tasks) -> Outcome {
    go_to(&["jobs", answer.tasks.first().map_or("", |task| &task.id)])
}

fn unknown_verb() -> Problem {
    Refusal::invalid("form", "there is no such action").with_hint("reload the page").into()
}

pub(super) async fn run(action: ActionRoute, it: &Submission<'_>) -> Result<Outcome, Problem> {
    match action {
        ActionRoute::LogOut => Ok(Outcome::LogOut),
        ActionRoute::ConfirmLogin => {
            Ok(Outcome::Page(super::login_confirmation::confirm(it).await))
        }
        ActionRoute::Job(task, verb) => control_task(it, &task, &verb).await,
        ActionRoute::Runbook(id, verb) => control_runbook(it, &id, &verb).await,
        ActionRoute::Finding(id, verb) => decide_finding(it, &id, &verb).await,
        ActionRoute::ResetBreaker => reset_healing(it, None).await,
        ActionRoute::Cluster(name, verb) if verb == "reset-rules" => {
            reset_healing(it, Some(&name)).await
        }
        ActionRoute::Cluster(name, verb) if verb == "refresh" => read_again(it, &name),
        ActionRoute::PlanCluster => lifecycle::show_plan(it).await.map(Outcome::Page),
        ActionRoute::CreateCluster(name) => Ok(go_to_task(&lifecycle::create(it, &name).await?)),
        ActionRoute::Cluster(name, verb) if verb == "delete" => {
            Ok(go_to_task(&lifecycle::delete(it, &name).await?))
        }
        ActionRoute::Cluster(name, verb) if verb == "waive" || verb == "end-waiver" => {
            change_waiver(it, &name, verb == "waive").await
        }
        ActionRoute::Cluster(cluster, verb) => change_suspension(it, &cluster, &verb).await,
        ActionRoute::Schedule(name, verb) => control_schedule(it, &name, &verb).await,
        ActionRoute::Plan => show_plan(it).await.map(Outcome::Page),
        ActionRoute::Start => start(it).await,
        ActionRoute::Read => start_reading(it).await,
        ActionRoute::EndLogins(name) => {
            it.call(api_request("DELETE", &["people", &name, "logins"], ""), &Object {}).await?;
            Ok(go_to(&["tokens"]))
        }
        ActionRoute::SaveSchedule => save_schedule(it).await,
        ActionRoute::CreateToken => create_token(it).await.map(Outcome::Page),
        ActionRoute::PauseWork(name) => {
            it.call(api_request("POST", &["tokens", &name, "pause"], ""), &Object {}).await?;
            Ok(go_to(&["tokens"]))
        }
        ActionRoute::RevokeToken(name) => {
            it.call(api_request("DELETE", &["tokens", &name], ""), &Object {}).await?;
            Ok(go_to(&["tokens"]))
        }
    }
}

async fn control_task(it: &Submission<'_>, id: &str, verb: &str) -> Result<Outcome, Problem> {
    let query = &it.context.query;
    let post = |part: &str, query: &str| api_request("POST", &["tasks", id, part], query);
    let node = query.text("node").into();
    let (instruction, text) = match verb {
        "approve" => {
            let revision = query_string([("revision", query.text("revision"))]);
            it.call(post(verb, &revision), &Object {}).await?;
            return Ok(done("The job is approved."));
        }
        "front" => {
            it.call(post(verb, ""), &Object {}).await?;
            return Ok(done("The job goes first."));
        }
        "continue" => {
            let options = ContinueOptions {
                retry_failed: query.is_set("retry_failed"),
                retry_lost: query.is_set("retry_lost"),
                reopen: query.is_set("reopen"),
                yes_through: query.trimmed("yes_through").map(String::from),
                retry: query.all("node").map(String::from).collect(),
                ..ContinueOptions::default()
            };
            it.call(post(verb, "?fail_fast=true"), &options).await?;
            return Ok(done("The job is queued to continue."));
        }
        "set" => {
            let arguments = query.all("argument").map(String::from).collect();
            let settings = JobSettings { arguments, ..JobSettings::default() };
            (Instruction::Set(settings), "The job uses the new value from its next step.")
        }
        "retry" => (Instruction::Retry { node }, "The node will be retried."),
        "skip" => (Instruction::Skip { node }, "The node is skipped."),
        "pause" => (Instruction::Pause {}, "The job is paused. Running nodes finish."),
        "resume" => (Instruction::Resume {}, "The job is resumed."),
        "stop" => (Instruction::Stop {}, "The job stops once its running nodes finish."),
        "cancel" => (Instruction::Cancel { kill: false }, "The job is cancelled."),
        _ => return Err(unknown_verb()),
    };
    let answer: Delivery = it.ask(post("instructions", ""), &instruction).await?;
    Ok(done(match answer.delivery.as_str() {
        "stored" => "The job is not running. It follows the instruction when it continues.",
        "unanswered" => "The instruction is stored, but the job has not answered yet.",
        "dequeued" => "The job has left the queue.",
        _ => text,
    }))
}

async fn control_runbook(sent: &Submission<'_>, id: &str, verb: &str) -> Result<Outcome, Problem> {
    let request = api_request("POST", &["runbooks", id, verb], "");
    let skip = Vec::from_iter(sent.context.query.all("skip").map(String::from));
    match verb {
        "continue" => sent.call(request, &RunbookContinuation { skip, jobs: Vec::new() }).await?,
        "cancel" => sent.call(request, &Object {}).await?,
        _ => return Err(unknown_verb()),
    };
    Ok(done(if verb == "cancel" { "The runbook is cancelled." } else { "The runbook goes on." }))
}

/// Changes nothing, so a viewer may do it too.
fn read_again(it: &Submission<'_>, cluster: &str) -> Result<Outcome, Problem> {
    let (state, token) = (&it.context.state, &it.user.token);
    it.api.limit_rate(Ok(token.clone()), it.peer)?;
    let pool = state.fleet().cluster_for(token, cluster)?.pool();
    state.check_leads(&pool)?;
    match it.context.query.is_set("all") {
        true => state.live.cluster_reports.expire(cluster),
        false => state.live.expire_readings(cluster),
    }
    Ok(done("The server reads it again."))
}

async fn decide_finding(it: &Submission<'_>, id: &str, verb: &str) -> Result<Outcome, Problem> {
    let decision = match verb {
        "accept" => Choice::Accept,
        "decline" => Choice::Decline,
        _ => return Err(unknown_verb()),
    };
    let request = api_request("POST", &["findings", id, "decision"], "");
    let diagnosed = it.context.query.trimmed("diagnosed").map(String::from);
    let finding: Finding = it.ask(request, &Decision { decision, diagnosed }).await?;
    Ok(match finding.task.as_deref() {
        Some(task) => go_to(&["jobs", task]),
        None => done(format!("Finding {id} is declined.")),
    })
}

async fn reset_healing(it: &Submission<'_>, cluster: Option<&str>) -> Result<Outcome, Problem> {
    let reset = Reset { cluster: cluster.map(String::from) };
    it.call(api_request("POST", &["healing", "reset"], ""), &reset).await?;
    Ok(done("The rules may act again."))
}

async fn change_suspension(
    it: &Submission<'_>,
    name: &str,
    verb: &str,
) -> Result<Outcome, Problem> {
    let request = |method| api_request(method, &["clusters", name, "suspension"], "");
    match verb {
        "suspend" => {
            let suspension = NewSuspension {
                reason: it.form.text("reason").trim().into(),
                duration: it.form.text("duration").trim().into(),
                let_finish: it.form.is_set("let_finish"),
                ..NewSuspension::default()
            };
            it.call(request("PUT"), &suspension).await?;
            Ok(done(format!("Cluster {name} is suspended.")))
        }
        "end-suspension" => {
            it.call(request("DELETE"), &Object {}).await?;
            Ok(done(format!("Cluster {name} is no longer suspended.")))
        }
        _ => Err(unknown_verb()),
    }
}

async fn change_waiver(it: &Submission<'_>, name: &str, begins: bool) -> Result<Outcome, Problem> {
    let kind = it.context.query.text("kind");
    let request = |method| api_request(method, &["clusters", name, "waivers", kind], "");
    if !begins {
        it.call(request("DELETE"), &Object {}).await?;
        return Ok(done("The waiver has ended."));
    }
    let reason = it.form.text(&format!("reason-{kind}")).trim().into();
    it.call(request("PUT"), &NewWaiver { reason }).await?;
    Ok(done("The warning is waived."))
}

async fn control_schedule(it: &Submission<'_>, name: &str, verb: &str) -> Result<Outcome, Problem> {
    let schedule = { it.context.state.fleet().schedule_for(&it.user.token, name).cloned() }?;
    let change = |method| {
        let version = format!("\"{}\"", schedule.version);
        api_request(method, &["schedules", name], "").header(header::IF_MATCH, version)
    };
    match verb {
        "run" => {
            let request = api_request("POST", &["schedules", name, "run"], "");
            let queued: Tasks = it.ask(request, &Object {}).await?;
            Ok(if queued.tasks.len() > 1 { go_to(&["queues"]) } else { go_to_task(&queued) })
        }
        "consent" => {
            it.call(api_request("POST", &["schedules", name, verb], ""), &Object {}).await?;
            Ok(done(format!("Schedule {name} has your consent.")))
        }
        "pause" | "resume" => {
            let spec = ScheduleSpec { paused: verb == "pause", ..schedule.spec.clone() };
            it.call(change("PUT"), &spec).await?;
            Ok(done(format!("Schedule {name} is {verb}d.")))
        }
        "edit" => {
            let spec = schedule_edit::read_form(&it.context, &schedule, &it.form).await?;
            it.call(change("PUT"), &spec).await.map(|_| go_to(&["schedules", name]))
        }
        "remove" => it.call(change("DELETE"), &Object {}).await.map(|_| go_to(&["schedules"])),
        _ => Err(unknown_verb()),
    }
}

/// Shows the form again, with its plan or with the reason why there is none.
async fn show_plan(it: &Submission<'_>) -> Result<Page, Problem> {
    let (cluster, command) = run_page::selection(&it.context).await?;
    let planned = async {
        let request = command_form::read_request(&command, &it.form)?;
        let call =
            api_request("POST", &["clusters", &cluster.name, "plan"], "?verbose=true&checks=true");
        let report = it.ask(call, &request).await?;
        let server = it.head.headers.get(header::ORIGIN).and_then(|value| value.to_str().ok());
        plan::render(&it.context, (&cluster, &command), request, &report, server)
    };
    let planned = planned.await;
    Ok(run_page::form_page(&it.context, (&cluster, &command), &it.form, Some(planned)))
}

/// Returns the request whose plan the user has seen.
fn planned_request(it: &Submission<'_>) -> Result<PlannedRequest, Problem> {
    let mut planned = PlannedRequest::decode(it.form.text("planned"))?;
    let fleet = it.context.state.fleet();
    let cluster = fleet.cluster_for(&it.user.token, &planned.cluster)?;
    planned.request.confirm.extend(command_form::read_consent(cluster, &it.form)?);
    Ok(planned)
}

async fn start(it: &Submission<'_>) -> Result<Outcome, Problem> {
    let PlannedRequest { cluster, request, digest, key } = planned_request(it)?;
    let task = NewTask {
        cluster: Some(cluster),
        labels: None,
        request,
        fail_fast: true,
        plan_digest: Some(digest),
        reason: it.form.trimmed("reason").map(String::from),
    };
    // A second click, or a form that is sent again, leads to the first job.
    let call = api_request("POST", &["tasks"], "").header("idempotency-key", key);
    Ok(go_to_task(&it.ask(call, &task).await?))
}

/// Starts the job that the query describes, if that only reads.
async fn start_reading(it: &Submission<'_>) -> Result<Outcome, Problem> {
    let ((cluster, command), query) = (run_page::selection(&it.context).await?, &it.context.query);
    let value = |name: &str| query.trimmed(&format!("arg:{name}")).map(String::from);
    if !Consequence::before_plan(&command, value).is_read_only() {
        return Err(unknown_verb());
    }
    let task = NewTask {
        cluster: Some(cluster.name),
        labels: None,
        request: command_form::read_request(&command, query)?,
        fail_fast: true,
        plan_digest: None,
        reason: None,
    };
    Ok(go_to_task(&it.ask(api_request("POST", &["tasks"], ""), &task).await?))
}

async fn save_schedule(it: &Submission<'_>) -> Result<Outcome, Problem> {
    let PlannedRequest { cluster, request, .. } = planned_request(it)?;
    let name = it.form.trimmed("name");
    let name = name.ok_or_else(|| Refusal::invalid("name", "a schedule needs a name"))?;
    let definition = ScheduleSpec {
        cluster,
        request,
        cron: it.form.text("cron").trim().into(),
        zone: it.form.text("zone").trim().into(),
        deadline: it.form.trimmed("deadline").map(String::from),
        ..ScheduleSpec::default()
    };
    let call = api_request("PUT", &["schedules", name], "").header(header::IF_NONE_MATCH, "*");
    it.call(call, &definition).await.map(|_| go_to(&["schedules", name]))
}

async fn create_token(it: &Submission<'_>) -> Result<Page, Problem> {
    let created =
        async { it.ask(api_request("POST", &["tokens"], ""), &tokens::read_form(&it.form)?).await };
    let created = created.await;
    tokens::after_creation(&it.context, &it.form, created)
}

/// Returns the end of a node's output as plain text.
pub(super) async fn download_output(it: &Submission<'_>, task: &str) -> Result<Reply, Problem> {
    let query = &it.context.query;
    let node = query.trimmed("node").ok_or_else(|| Refusal::invalid("node", "name a node"))?;
    let stream = if query.text("stream") == "err" { "err" } else { "out" };
    let tail = query_string([("tail", "true")]);
    let request = api_request("GET", &["tasks", task, "nodes", node, stream], &tail);
    Ok(Reply::bytes("text/plain; charset=utf-8", it.call(request, &Object {}).await?))
}
