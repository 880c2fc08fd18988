//! Models of the commands that change the ring: their stages, and their runs.
use super::{
    actions::{DONE, FAILED, NOT_BEGUN, UNDER_WAY},
    plans::{key, keys},
    ring::{Kind, Request},
    world::RING_DELAY_MS,
};
use crate::fake;
use quorate_contract::{Condition, STAYS_OUT};
use quorate_ports::{ActionKind, ActionRequest, CommandHost, Exit, HostCalls, Outcome};
use serde_json::{Value, json};
use std::sync::Arc;

/// Returns the stages for a request. `live` holds the members that are up.
pub fn stages(request: &Request, live: &[usize]) -> Value {
    let subjects = json!({"keys": keys(&request.subjects)});
    let coordinator = json!({"keys": keys(live), "first": 1});
    let (kind, select) = match request.kind {
        Kind::Grow => ("join", subjects),
        Kind::Shrink => ("leave", subjects),
        Kind::Replace | Kind::ReplaceInPlace | Kind::Rebuild => ("replace", subjects),
        Kind::Remove => ("remove", coordinator),
        Kind::Assassinate => ("assassinate", coordinator),
    };
    let (dead, also_dead) = (request.dead.map(key), keys(&request.also_dead));
    let mut stages = vec![
        json!({"name": "check", "impact": "none", "strategy": "all", "select": select}),
        json!({
            "name": "change",
            "impact": if request.kind == Kind::Rebuild { "down" } else { "load" },
            "select": select,
            "risks-data": kind == "replace",
            "change": {"kind": kind, "dead": dead, "also-dead": also_dead},
        }),
    ];
    match request.kind {
        Kind::Grow => stages.push(json!({
            "name": "cleanup",
            "impact": "load",
            "select": {"keys": keys(live)},
            "keeps-serving": true,
            "needs-stable-ring": true,
        })),
        Kind::Shrink => stages.push(json!({
            "name": "stop",
            "impact": "none",
            "select": {"keys": keys(&request.subjects), "done-of": "change"},
        })),
        _ => {}
    }
    stages.into()
}

async fn act(calls: &dyn HostCalls, word: &str) -> Result<i32, String> {
    let internal = matches!(word, "check" | "progress");
    let mut work = ActionRequest { internal, ..fake::shell(&[word]) };
    if internal || word == "repair" {
        let (text, args) = ("# C* impact: load".into(), vec![word.into()]);
        work.kind = ActionKind::Script { text, interpreter: String::new(), args };
    }
    let outcome = calls.run_action(work).await;
    match outcome.map_err(|error| error.to_string())?.exit {
        Exit::Code(status) if internal || status == DONE => Ok(status),
        exit => Err(format!("{word}: {exit}")),
    }
}

/// Makes the change, from any state that an earlier attempt has left.
async fn change(calls: &dyn HostCalls, kind: Kind, polls_health: bool) -> Result<i32, String> {
    let is_in_place = matches!(kind, Kind::ReplaceInPlace | Kind::Rebuild);
    let progress = act(calls, "progress").await?;
    if progress == FAILED && (is_in_place || matches!(kind, Kind::Grow | Kind::Replace)) {
        act(calls, "abort").await?;
        calls.sleep(4 * RING_DELAY_MS).await;
    } else if progress == NOT_BEGUN && kind == Kind::Rebuild {
        act(calls, "take-down").await?;
        calls.wait(Condition::Stopped {}, None).await.map_err(|error| error.to_string())?;
    }
    if matches!(progress, FAILED | NOT_BEGUN) {
        act(calls, "begin").await?;
    }
    loop {
        match act(calls, "progress").await? {
            DONE => break,
            UNDER_WAY if polls_health => {
                drop(calls.wait(Condition::Healthy {}, Some(15_000)).await)
            }
            UNDER_WAY => calls.sleep(15_000).await,
            _ => return Err("the streams failed".into()),
        }
    }
    if is_in_place { act(calls, "repair").await } else { Ok(DONE) }
}

/// Returns the command. With `polls_health`, the host makes rounds while the streams run.
pub fn command(kind: Kind, polls_health: bool) -> Arc<dyn CommandHost> {
    let risks_data = matches!(kind, Kind::Replace | Kind::ReplaceInPlace | Kind::Rebuild);
    fake::command(move |input, calls| {
        Box::pin(async move {
            let result = match input.context.stage.as_str() {
                "change" => change(&*calls, kind, polls_health).await,
                stage => act(&*calls, "check").await.and(act(&*calls, stage).await),
            };
            let code = if risks_data { STAYS_OUT } else { "exit" };
            match result {
                Ok(_) => Outcome::Done(String::new()),
                Err(message) => Outcome::failed(code, message),
            }
        })
    })
}
