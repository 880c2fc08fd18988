//! The page that runs a command: first the choice of a cluster and a command, then its form.
use super::command_list;
use crate::{
    dashboard::{
        command_form::{fill_form, links_to_fields, render_fields},
        fields::{Fields, query_string},
        page::{Page, PageContext},
        widgets::{Input, cluster_link, empty, labels, problem_notice},
    },
    problem::Problem,
};
use maud::{Markup, html};
use quorate_contract::Manifest;
use quorate_fleet::{Cluster, Refusal};

const INTRODUCTION: &str =
    "You will see its plan before anything runs. A badge shows a command's strongest effect.";
const SCHEDULE_INTRODUCTION: &str = "Choose a command, show its plan, and choose “Schedule it”.";

/// Returns the commands that the user may run, by name.
async fn commands(context: &PageContext) -> Result<Vec<Manifest>, Problem> {
    if !context.is_operator() {
        let (text, hint) = ("a viewer cannot run commands", "ask an admin for an operator's token");
        return Err(Refusal::forbidden("operator-needed", text, hint).into());
    }
    let mut all = context.state.commands().await?;
    all.retain(|command| context.may_run(&command.name) && command.cluster_change.is_none());
    all.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(all)
}

/// Returns the cluster and the command that the query names.
pub(in crate::dashboard) async fn selection(
    context: &PageContext,
) -> Result<(Cluster, Manifest), Problem> {
    runnable_command(context, context.query.text("cluster"), context.query.text("command")).await
}

/// Returns a cluster and a command, if the user may run it there.
pub(super) async fn runnable_command(
    context: &PageContext,
    cluster: &str,
    name: &str,
) -> Result<(Cluster, Manifest), Problem> {
    let command = allowed_command(context, name).await?;
    Ok((context.state.fleet().cluster_for(&context.rights, cluster)?.clone(), command))
}

/// Returns a command, if the user may run it.
pub(super) async fn allowed_command(
    context: &PageContext,
    name: &str,
) -> Result<Manifest, Problem> {
    let command = commands(context).await?.into_iter().find(|command| command.name == name);
    if !context.may_run(name) {
        let (text, hint) =
            ("your token may not use this command", "ask an admin for another token");
        return Err(Refusal::forbidden("command-not-allowed", text, hint).into());
    }
    Ok(command.ok_or_else(|| Refusal::not_found("unknown-command", name, "quorate --help"))?)
}

pub(super) async fn render(context: &PageContext) -> Result<Page, Problem> {
    let query = &context.query;
    if query.is_set("cluster") && query.is_set("command") {
        let (cluster, command) = selection(context).await?;
        // Only the leader can make a plan, and has the values of the selectors.
        context.state.prefer_leader(&cluster.pool())?;
        let form = match query.trimmed("like") {
            Some(id) => fill_form(&command, &context.task(id).await?.request),
            None => Ok(query.clone()),
        };
        let problem = form.as_ref().err().cloned().map(Err);
        return Ok(form_page(context, (&cluster, &command), &form.unwrap_or_default(), problem));
    }
    let (commands, fleet) = (commands(context).await?, context.state.fleet());
    let visible = fleet.clusters.values().filter(|cluster| context.rights.may_see(cluster));
    let mut clusters = vec![("", "Choose a cluster")];
    clusters.extend(visible.map(|cluster| (cluster.name.as_str(), cluster.name.as_str())));
    let value = if let [_, (only, _)] = clusters[..] { only } else { query.text("cluster") };
    let cluster =
        Input { name: "cluster", label: "Cluster", value, is_required: true, ..Input::default() };
    let (title, introduction) = match query.is_set("schedule") {
        true => ("New schedule", SCHEDULE_INTRODUCTION),
        false => ("Run a command", INTRODUCTION),
    };
    let body = html! {
        .heading {
            div { h1 { (title) } p.muted { (introduction) } }
        }
        @if clusters.len() == 1 {
            .card { (empty("No clusters yet", "An admin adds one with `quorate cluster add`.")) }
        } @else {
            form action="/run" {
                .choice {
                    (cluster.select(&clusters))
                    .field #command-search hidden {
                        label for="search" { "Search" }
                        input #search type="search" autocomplete="off" placeholder="Such as backup";
                    }
                }
                (command_list::render(commands))
            }
        }
    };
    Ok(Page::fixed(title, "/run", body))
}

/// Renders a command's form with the values of `form`, beside its plan once it has one.
pub(in crate::dashboard) fn form_page(
    context: &PageContext,
    (cluster, command): (&Cluster, &Manifest),
    form: &Fields,
    plan: Option<Result<Markup, Problem>>,
) -> Page {
    let own = query_string([("cluster", cluster.name.as_str()), ("command", &command.name)]);
    let body = html! {
        .heading {
            div {
                p.crumbs {
                    a href={ "/run" (query_string([("cluster", cluster.name.as_str())])) } {
                        "Commands"
                    }
                    " /"
                }
                .title {
                    h1 { (command.name) " on " (cluster_link(&cluster.name)) }
                }
                p.muted { (labels(&cluster.spec.labels)) (command.summary) }
            }
        }
        .columns.wide-last {
            form.card.body #command-form method="post" action={ "/run" (own) "#plan" } {
                (context.form_token_field())
                (render_fields((cluster, command), &context.rights, form))
                .buttons.sticky {
                    button #show-plan .primary[!matches!(plan, Some(Ok(_)))]
                        data-busy="Reading the cluster…" {
                        "Show the plan"
                    }
                }
            }
            #plan tabindex="-1" {
                @match &plan {
                    Some(Ok(plan)) => (plan),
                    Some(Err(problem)) => {
                        (problem_notice(problem))
                        (links_to_fields(command, &problem.error))
                    },
                    None => .card {
                        (empty("No plan yet", "“Show the plan” reads the cluster and changes nothing. \
                            You can run the command after that."))
                    },
                }
            }
        }
    };
    let page = Page::fixed(format!("{} on {}", command.name, cluster.name), "/run", body);
    Page { status: plan.and_then(Result::err).map_or(page.status, |it| it.status), ..page }
}
