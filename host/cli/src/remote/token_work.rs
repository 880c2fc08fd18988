//! `token revoke` and `token pause`, which list the schedules and tasks that outlive a token.
use super::{
    api_client::{ApiClient, encoded},
    listing::{cell, print_as, titled_table},
};
use crate::{args::FormatArg, ui::stdout_stderr::eprint_line};
use quorate_engine::EngineError;
use quorate_fleet::{Record, is_author};
use quorate_rest::{AuditEntry, Object, Person, Token, TokenWork};
use quorate_spec::shell_quote;
use serde::Deserialize;
use serde_json::{Value, json};

const TOO_OLD: &str = "the server is too old to list or pause a token's schedules and tasks";
const BY_HAND: &str = "look for them with `quorate schedule list` and `quorate queue`";

fn work_text(name: &str, work: &TokenWork, is_paused: bool) -> String {
    if work.schedules.is_empty() && work.tasks.is_empty() {
        return format!("{name} has no schedule and no unfinished task");
    }
    let schedules = work.schedules.iter().map(|schedule| {
        let (name, saved) = (cell(&schedule.name), &schedule.definition);
        let state = if saved.paused { "paused" } else { "active" };
        [format!("schedule {name}"), cell(&saved.cluster), state.into(), cell(&schedule.line)]
    });
    let tasks = work.tasks.iter().map(|task| {
        [
            format!("task {}", cell(&task.id)),
            cell(&task.cluster),
            cell(&task.state),
            cell(&task.line),
        ]
    });
    let table = titled_table(["WORK", "CLUSTER", "STATE", "COMMAND"], schedules.chain(tasks));
    let advice = match is_paused {
        true => "the schedules are paused, and the tasks stop once their running nodes finish\n\
                 to keep one, run `quorate schedule resume NAME` or `quorate continue TASK`"
            .into(),
        false => format!(
            "this work goes on, even without a token; to pause it, run `quorate token pause {}`",
            shell_quote(name)
        ),
    };
    format!("{table}\n{advice}")
}

pub(super) fn revoke(
    client: &ApiClient,
    name: &str,
    pauses: bool,
    format: FormatArg,
) -> Result<(), EngineError> {
    let (path, done) = (format!("/tokens/{}", encoded(name)), format!("revoked token {name}"));
    match client.post::<TokenWork>(&format!("{path}/revoke?pause={pauses}"), &Object {}) {
        Ok(work) => {
            print_as(format, &format!("{done}\n{}", work_text(name, &work, pauses)), work.json)
        }
        Err(failure) if failure.is_server_too_old() => {
            client.call("DELETE", &path, &[], None)?;
            if pauses {
                return Err(EngineError::unreadable(format!("{done}, but {TOO_OLD}")).hint(BY_HAND));
            }
            print_as(format, &done, json!({ "schedules": null, "tasks": null }));
            eprint_line(&format!("warning: {TOO_OLD}; {BY_HAND}"));
        }
        // The hints leave out the name, because it may be a token's secret.
        Err(failure) if failure.code.as_deref() == Some("unknown-token") => {
            return Err(EngineError::from(failure)
                .hint("to pause the work of a revoked token, run `quorate token pause NAME`")
                .hint("to end a person's logins, run `quorate logout --person NAME`"));
        }
        Err(failure) => return Err(failure.into()),
    }
    Ok(())
}

/// Returns the author's name of the token that an entry creates or revokes.
fn token_of(entry: &AuditEntry) -> Option<String> {
    let body: Value = serde_json::from_str(&entry.body).ok()?;
    let record = Record::deserialize(&body["record"]).ok()?;
    if let Record::TokenCreated(token) = &record {
        return Some(token.to_caller().name);
    }
    let Record::TokenRevoked { token } = record else { return None };
    Some(token)
}

/// Returns `true` for the name of a person or a token. Only the audit log has revoked tokens.
fn is_known(client: &ApiClient, name: &str) -> Result<bool, EngineError> {
    // As on the server, only an address ignores case.
    let is_address = name.contains('@') && !name.contains('/');
    let name = if is_address { name.to_ascii_lowercase() } else { name.to_owned() };
    let (tokens, people) = (client.list::<Token>("/tokens")?, client.list::<Person>("/people")?);
    let authors = tokens.iter().map(|token| match &token.person {
        Some(person) => format!("{person}/{}", token.name),
        None => token.name.clone(),
    });
    let mut authors = authors.chain(people.iter().map(|person| person.name.clone()));
    let mut is_found = authors.any(|author| is_author(&author, &name));
    if !is_found {
        client.for_each_item::<AuditEntry>("/audit?newest_first=true&kind=token-", |entry| {
            is_found = token_of(&entry).is_some_and(|author| is_author(&author, &name));
            !is_found
        })?;
    }
    Ok(is_found)
}

pub(super) fn pause(
    client: &ApiClient,
    name: &str,
    is_dry_run: bool,
    format: FormatArg,
) -> Result<(), EngineError> {
    let path = format!("/tokens/{}", encoded(name));
    let answer = match is_dry_run {
        true => client.get::<TokenWork>(&format!("{path}/work")),
        false => client.post(&format!("{path}/pause"), &Object {}),
    };
    let work = answer.map_err(|failure| match failure.is_server_too_old() {
        true => EngineError::unreadable(TOO_OLD).hint(BY_HAND),
        false => failure.into(),
    })?;
    if work.schedules.is_empty() && work.tasks.is_empty() && !is_known(client, name)? {
        let text = "nothing was paused: the server knows no token or person of this name";
        return Err(EngineError::unreadable(text)
            .hint("compare it with `quorate token list`, and the column BY of `quorate audit`"));
    }
    print_as(format, &work_text(name, &work, !is_dry_run), work.json);
    Ok(())
}
