//! Turns the buttons and forms of the pages into requests of the API.
use super::{
    command_form::{self, PlannedRequest},
    fields::{path, query_string},
    page::Page,
    pages::{plan, run as run_page, tokens},
    routes::ActionRoute,
    submission::{Submission, api_request},
};
use crate::{http::reply::Reply, problem::Problem};
use hyper::header;
use quorate_fleet::{Refusal, ScheduleSpec};
use quorate_spec::is_production;
use serde_json::{Value, json};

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

fn go_to_task(answer: &Value) -> Outcome {
    go_to(&["jobs", answer["tasks"][0]["id"].as_str().unwrap_or_default()])
}

fn unknown_verb() -> Problem {
    Refusal::invalid("form", "there is no such action").with_hint("reload the page").into()
}

pub(super) async fn run(action: ActionRoute, it: &Submission<'_>) -> Result<Outcome, Problem> {
    match action {
        ActionRoute::LogOut => Ok(Outcome::LogOut),
        ActionRoute::Job(task, verb) => control_task(it, &task, &verb).await,
        ActionRoute::Finding(id, verb) => decide_finding(it, &id, &verb).await,
        ActionRoute::ResetBreaker => reset_healing(it, None).await,
        ActionRoute::Cluster(name, verb) if verb == "reset-rules" => {
            reset_healing(it, Some(&name)).await
        }
        ActionRoute::Cluster(cluster, verb) => change_suspension(it, &cluster, &verb).await,
        ActionRoute::Schedule(name, verb) => control_schedule(it, &name, &verb).await,
        ActionRoute::Plan => show_plan(it).await.map(Outcome::Page),
        ActionRoute::Start => start(it).await,
        ActionRoute::SaveSchedule => save_schedule(it).await,
        ActionRoute::CreateToken => create_token(it).await.map(Outcome::Page),
        ActionRoute::RevokeToken(name) => {
            it.call(api_request("DELETE", &["tokens", &name], ""), &json!({})).await?;
            Ok(go_to(&["tokens"]))
        }
    }
}

async fn control_task(it: &Submission<'_>, id: &str, verb: &str) -> Result<Outcome, Problem> {
    let query = &it.context.query;
    let post = async |part: &str, query: &str, body: Value| {
        it.call(api_request("POST", &["tasks", id, part], query), &body).await
    };

    let node = query.text("node");
    let (instruction, text) = match verb {
        "approve" => {
            post(verb, &query_string([("revision", query.text("revision"))]), json!({})).await?;
            return Ok(done("The job is approved."));
        }
        "front" => return post(verb, "", json!({})).await.map(|_| done("The job goes first.")),
        "continue" => {
            let options = json!({
                "retry_failed": query.is_set("retry_failed"),
                "retry_lost": query.is_set("retry_lost"),
                "reopen": query.is_set("reopen"),
                "yes_through": query.trimmed("yes_through"),
                "retry": Vec::from_iter(query.all("node")),
            });
            post(verb, "?fail_fast=true", options).await?;
            return Ok(done("The job is queued to continue."));
        }
        "retry" => (json!({ "instruction": verb, "node": node }), "The node will be retried."),
        "skip" => (json!({ "instruction": verb, "node": node }), "The node is skipped."),
        "pause" => (json!({ "instruction": verb }), "The job is paused. Running nodes finish."),
        "resume" => (json!({ "instruction": verb }), "The job is resumed."),
        "stop" => (json!({ "instruction": verb }), "The job stops once its running nodes finish."),
        "cancel" => (json!({ "instruction": verb }), "The job is cancelled."),
        _ => return Err(unknown_verb()),
    };
    Ok(done(match post("instructions", "", instruction).await?["delivery"].as_str() {
        Some("stored") => "The job is not running. It follows the instruction when it continues.",
        Some("unanswered") => "The instruction is stored, but the job has not answered yet.",
        Some("dequeued") => "The job has left the queue.",
        _ => text,
    }))
}

async fn decide_finding(it: &Submission<'_>, id: &str, verb: &str) -> Result<Outcome, Problem> {
    if !["accept", "decline"].contains(&verb) {
        return Err(unknown_verb());
    }
    let request = api_request("POST", &["findings", id, "decision"], "");
    let decision = json!({ "decision": verb, "diagnosed": it.context.query.trimmed("diagnosed") });
    Ok(match it.call(request, &decision).await?["task"].as_str() {
        Some(task) => go_to(&["jobs", task]),
        None => done(format!("Finding {id} is declined.")),
    })
}

async fn reset_healing(it: &Submission<'_>, cluster: Option<&str>) -> Result<Outcome, Problem> {
    it.call(api_request("POST", &["healing", "reset"], ""), &json!({ "cluster": cluster })).await?;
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
            let suspension = json!({
                "reason": it.form.text("reason").trim(),
                "duration": it.form.text("duration").trim(),
                "let_finish": it.form.is_set("let_finish"),
            });
            it.call(request("PUT"), &suspension).await?;
            Ok(done(format!("Cluster {name} is suspended.")))
        }
        "end-suspension" => {
            it.call(request("DELETE"), &json!({})).await?;
            Ok(done(format!("Cluster {name} is no longer suspended.")))
        }
        _ => Err(unknown_verb()),
    }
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
            Ok(go_to_task(&it.call(request, &json!({})).await?))
        }
        "pause" | "resume" => {
            let spec = ScheduleSpec { paused: verb == "pause", ..schedule.spec.clone() };
            it.call(change("PUT"), &json!(spec)).await?;
            Ok(done(format!("Schedule {name} is {verb}d.")))
        }
        "remove" => it.call(change("DELETE"), &json!({})).await.map(|_| go_to(&["schedules"])),
        _ => Err(unknown_verb()),
    }
}

/// Shows the form again, with its plan or with the reason why there is none.
async fn show_plan(it: &Submission<'_>) -> Result<Page, Problem> {
    let (cluster, command) = run_page::selection(&it.context).await?;
    let planned = async {
        let request = command_form::read_request(&command, &it.form)?;
        let call = api_request("POST", &["clusters", &cluster.name, "plan"], "?verbose=true");
        let report = it.call(call, &json!(request)).await?;
        let server = it.head.headers.get(header::ORIGIN).and_then(|value| value.to_str().ok());
        plan::render(&it.context, (&cluster, &command), request, &report, server)
    };
    let planned = planned.await;
    Ok(run_page::form_page(&it.context, (&cluster, &command), &it.form, Some(planned)))
}

/// Returns the request whose plan the user has seen.
fn planned_request(it: &Submission<'_>) -> Result<PlannedRequest, Problem> {
    let planned = PlannedRequest::decode(it.form.text("planned"))?;
    let fleet = it.context.state.fleet();
    let cluster = fleet.cluster_for(&it.user.token, &planned.cluster)?;
    if is_production(&cluster.spec.labels) && it.form.trimmed("confirm") != Some(&cluster.name) {
        let why = format!("{} is a production cluster", cluster.name);
        return Err(Refusal::invalid("confirmation", why).with_hint("type its name").into());
    }
    Ok(planned)
}

async fn start(it: &Submission<'_>) -> Result<Outcome, Problem> {
    let PlannedRequest { cluster, request, digest, key } = planned_request(it)?;
    let task =
        json!({ "cluster": cluster, "request": request, "plan_digest": digest, "fail_fast": true });
    // A second click, or a form that is sent again, leads to the first job.
    let call = api_request("POST", &["tasks"], "").header("idempotency-key", key);
    Ok(go_to_task(&it.call(call, &task).await?))
}

async fn save_schedule(it: &Submission<'_>) -> Result<Outcome, Problem> {
    let PlannedRequest { cluster, request, .. } = planned_request(it)?;
    let name = it.form.trimmed("name");
    let name = name.ok_or_else(|| Refusal::invalid("name", "a schedule needs a name"))?;
    let definition = json!({
        "cluster": cluster,
        "request": request,
        "cron": it.form.text("cron").trim(),
        "zone": it.form.text("zone").trim(),
        "deadline": it.form.trimmed("deadline"),
    });
    let call = api_request("PUT", &["schedules", name], "").header(header::IF_NONE_MATCH, "*");
    it.call(call, &definition).await.map(|_| go_to(&["schedules", name]))
}

async fn create_token(it: &Submission<'_>) -> Result<Page, Problem> {
    let created = async {
        it.call(api_request("POST", &["tokens"], ""), &tokens::read_form(&it.form)?).await
    };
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
    Ok(Reply::bytes("text/plain; charset=utf-8", it.call_raw(request, &json!({})).await?))
}
