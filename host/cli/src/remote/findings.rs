//! `findings`: lists the faults that a server has found, and accepts or declines one.
use super::{
    api_client::{ApiClient, encoded, with_query},
    listing::{cell, elements, print_as, print_text, time_cell, titled_table},
};
use crate::args::{FindingArg, FindingsArgs, FindingsVerb};
use quorate_engine::EngineError;
use quorate_fleet::FINDING_STATES;
use serde_json::{Value, json};

pub(super) fn run(args: FindingsArgs, client: &ApiClient) -> Result<(), EngineError> {
    let path = |it: &FindingArg| format!("/findings/{}", encoded(&it.finding));
    let decide = |it: &FindingArg, decision: &str, diagnosed: Option<&String>| {
        let body = json!({ "decision": decision, "diagnosed": diagnosed });
        client.post(&format!("{}/decision", path(it)), &body)
    };
    let (format, finding, describe): (_, _, fn(&Value) -> String) = match &args.verb {
        None => return list(&args, client),
        Some(FindingsVerb::Reset { name }) => return reset(name.as_deref(), client),
        Some(FindingsVerb::Show(it)) => (it.format, client.get(&path(it))?, details_text),
        Some(FindingsVerb::Accept { finding: it, diagnosed }) => {
            (it.format, decide(it, "accept", diagnosed.as_ref())?, accepted_text)
        }
        Some(FindingsVerb::Decline(it)) => (it.format, decide(it, "decline", None)?, declined_text),
    };
    print_as(format, &describe(&finding), json!({ "finding": finding }));
    Ok(())
}

fn reset(cluster: Option<&str>, client: &ApiClient) -> Result<(), EngineError> {
    client.post("/healing/reset", &json!({ "cluster": cluster }))?;
    print_text(&match cluster {
        Some(name) => format!("the rules of {name} may act again"),
        None => "the breaker is reset, and the server may act again; see `quorate findings`".into(),
    });
    Ok(())
}

fn list(args: &FindingsArgs, client: &ApiClient) -> Result<(), EngineError> {
    if let Some(cluster) = &args.cluster {
        // A wrong name must not look like a healthy cluster.
        client.get(&format!("/clusters/{}", encoded(cluster)))?;
    }
    let states = FINDING_STATES.into_iter().filter(|state| args.all || *state != "ended");
    let query = states.map(|state| ("state", state.to_owned()));
    let path = with_query("/findings", query.chain(args.cluster.clone().map(|it| ("cluster", it))));
    let (findings, mut status) = (client.list(&path)?, client.get("/healing")?);
    if let (Some(name), Some(demoted)) = (&args.cluster, status["demoted"].as_array_mut()) {
        demoted.retain(|it| it["cluster"] == **name);
    }
    let text = list_text(&findings, &status);
    status["findings"] = json!(findings);
    print_as(args.format, &text, status);
    Ok(())
}

/// Returns the state, or for an ended finding the reason of its end.
fn state(finding: &Value) -> String {
    cell(if finding["end"].is_string() { &finding["end"] } else { &finding["state"] })
}

fn list_text(findings: &[Value], status: &Value) -> String {
    let breaker = status["breaker"].as_str().map(|why| format!("self-healing is stopped: {why}"));
    let demoted = elements(&status["demoted"]).iter().map(|it| {
        let (rule, cluster) = (cell(&it["rule"]), cell(&it["cluster"]));
        format!("{rule} only proposes in {cluster} until `quorate findings reset -c {cluster}`")
    });
    let mut lines = Vec::from_iter(breaker.into_iter().chain(demoted));
    lines.extend((!lines.is_empty()).then(String::new));
    let Some(first) = findings.first() else {
        lines.push(
            "no findings; `quorate cluster set NAME --heal all=propose` turns rules on".into(),
        );
        return lines.join("\n");
    };
    let row = |it: &Value| {
        let [id, cluster, rule, fault] =
            ["id", "cluster", "rule", "summary"].map(|key| cell(&it[key]));
        [id, cluster, rule, state(it), time_cell(&it["since"]), fault]
    };
    let titles = ["FINDING", "CLUSTER", "RULE", "STATE", "SINCE (UTC)", "FAULT"];
    let table = titled_table(titles, findings.iter().map(row));
    let mut rows = table.lines().map(String::from);
    lines.extend(rows.next());
    for (row, finding) in rows.zip(findings) {
        lines.push(row);
        // A reason is too long for a column.
        let hold = elements(&finding["holds"]).first().map(|it| cell(&it["text"]));
        let task = finding["task"].as_str().map(|id| format!("  task {id}"));
        lines.extend(hold.map(|why| format!("  not acted on: {why}")).or(task));
    }
    lines.push(format!("\nfor the evidence, run `quorate findings show {}`", cell(&first["id"])));
    lines.join("\n")
}

fn details_text(finding: &Value) -> String {
    let [id, cluster, rule, summary, at] =
        ["id", "cluster", "rule", "summary", "diagnosed"].map(|it| cell(&finding[it]));
    let mut lines = vec![
        format!("finding {id} in {cluster}: {summary}"),
        format!("rule {rule}, {}; first seen {} UTC", state(finding), time_cell(&finding["since"])),
        format!("\nEvidence of {} UTC:", time_cell(&finding["diagnosed"])),
    ];
    lines.extend(elements(&finding["evidence"]).iter().map(|fact| format!("  {}", cell(fact))));
    lines.extend(finding["line"].as_str().map(|line| format!("\nCommand:\n  quorate {line}")));
    let holds = elements(&finding["holds"]);
    lines.extend((!holds.is_empty()).then(|| "\nWhy the server does not act:".into()));
    lines.extend(holds.iter().map(|hold| format!("  {}", cell(&hold["text"]))));
    let failed = finding["failed_task"].as_str();
    lines.extend(failed.map(|task| format!("\ntask {task} has failed; see `quorate show {task}`")));
    let is_open = finding["state"] == "open";
    let steps = [
        finding["task"]
            .as_str()
            .map(|task| format!("its task is {task}; see `quorate show {task}`")),
        (is_open && holds.is_empty())
            .then(|| "the server acts after its next reading of the cluster".into()),
        (!finding["line"].is_null() && finding["task"].is_null() && finding["end"].is_null()).then(
            || format!("to queue the command, run `quorate findings accept {id} --diagnosed {at}`"),
        ),
        is_open.then(|| {
            format!("to keep the server from acting, run `quorate findings decline {id}`")
        }),
    ];
    lines.push(String::new());
    lines.extend(steps.into_iter().flatten());
    lines.join("\n").trim_end().into()
}

fn accepted_text(finding: &Value) -> String {
    let [task, line] = ["task", "line"].map(|key| cell(&finding[key]));
    format!("task {task} is queued: {line}\nfollow it with `quorate watch {task}`")
}

fn declined_text(finding: &Value) -> String {
    format!("finding {} is declined, and ends when its fault is gone", cell(&finding["id"]))
}
