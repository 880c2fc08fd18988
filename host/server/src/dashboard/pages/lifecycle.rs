//! The pages that create a cluster from a template and delete a cluster, with their requests.
use crate::{
    dashboard::{
        argument_fields::{argument_field, default_of},
        command_form::{PlannedRequest, read_request},
        fields::{Fields, path, query_string},
        page::{Page, PageContext},
        submission::{Submission, api_request},
        widgets::{Input, Tone, cluster_link, empty, job_link, labels, notice, problem_notice},
    },
    problem::Problem,
    requests::tokens::random_text,
};
use maud::{Markup, html};
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, ClusterChange, Manifest};
use quorate_fleet::{Cluster, Fleet, Refusal, Template, Token};
use quorate_rest::{NewCluster, NewTask, Report, Tasks};
use quorate_spec::{ClusterSpec, CommandRoles};
use quorate_views::counted;
use std::collections::BTreeSet;

const NEW_CLUSTER: &str = "/new-cluster";

/// The roles of the first fields, in their order.
const FIRST_ROLES: [ArgumentRole; 6] = [
    ArgumentRole::SavedName,
    ArgumentRole::Confirmation,
    ArgumentRole::NewMachines,
    ArgumentRole::SourceCluster,
    ArgumentRole::DeletesMachines,
    ArgumentRole::PurgesData,
];

/// Returns the commands with this effect that the user may run. There is at least one.
async fn commands(context: &PageContext, change: ClusterChange) -> Result<Vec<Manifest>, Problem> {
    let mut all = context.state.commands().await?;
    all.retain(|command| command.cluster_change == Some(change) && context.may_run(&command.name));
    if all.is_empty() {
        let (text, hint) = ("you may not use this command", "ask an admin for another token");
        return Err(Refusal::forbidden("command-not-allowed", text, hint).into());
    }
    Ok(all)
}

/// Returns the command that the query names, or else the first with this effect.
async fn chosen_command(context: &PageContext, change: ClusterChange) -> Result<Manifest, Problem> {
    let name = context.query.text("command");
    let mut all = commands(context, change).await?.into_iter();
    let found = all.find(|command| name.is_empty() || command.name == name);
    Ok(found.ok_or_else(|| Refusal::not_found("unknown-command", name, "quorate --help"))?)
}

/// Renders the fields of the arguments that take plain values.
fn fields(context: &PageContext, saved: &ClusterSpec, command: &Manifest, form: &Fields) -> Markup {
    let roles = CommandRoles::of(command);
    let has = |own: &Argument, role| roles.argument_has(&own.name, role);
    let place = |own: &Argument| FIRST_ROLES.iter().position(|role| has(own, *role));
    let is_plain = |own: &Argument| {
        matches!(own.kind, ArgumentKind::Flag | ArgumentKind::Integer | ArgumentKind::Duration)
            || has(own, ArgumentRole::Identifier)
            || !own.choices.is_empty()
    };
    let is_shown = |own: &&Argument| !own.hidden && (is_plain(own) || place(own).is_some());
    let mut shown = Vec::from_iter(command.arguments.iter().filter(is_shown));
    shown.sort_by_key(|own| (place(own).unwrap_or(FIRST_ROLES.len()), !own.required));
    // None of these fields needs the right to a shell, so none gets a note about it.
    let rights = Token { allow_shell: true, ..context.rights.clone() };
    let field = |own: &Argument| {
        // The manifest describes the command line, which has prompts and more flags.
        let mut adapted = own.clone();
        adapted.conflicts.retain(|name| shown.iter().any(|other| other.name == *name));
        if has(own, ArgumentRole::SourceCluster) {
            let fleet = context.state.fleet();
            let sources = fleet.backup_sources(&context.rights).map(|source| source.name.clone());
            adapted.choices = Vec::from_iter(BTreeSet::from_iter(sources));
            adapted.help = "A present or a deleted cluster".into();
        } else if has(own, ArgumentRole::Confirmation) {
            (adapted.help, adapted.required) = (String::new(), true);
        } else if has(own, ArgumentRole::NewMachines) {
            adapted.help = "Each data center, such as `3` or `6 dc=east zones=a,b,c`".into();
            adapted.required = true;
        }
        let default = default_of(saved, command, &roles, own);
        argument_field((command, &roles), &adapted, &default, &rights, form)
    };
    html! { (context.form_token_field()) @for argument in &shown { (field(argument)) } }
}

/// Renders the link to a new cluster, if the user has a template.
pub(super) fn creation_link(context: &PageContext, fleet: &Fleet) -> Markup {
    let has_template = fleet.templates.values().any(|own| own.is_visible_to(&context.rights));
    html! {
        @if has_template && context.is_operator() { a.button href=(NEW_CLUSTER) { "New cluster" } }
    }
}

pub(super) fn deletion_link(cluster: &Cluster) -> Markup {
    html! { a.button href=(path(&["clusters", &cluster.name, "delete"])) { "Delete…" } }
}

/// Renders the task that creates or deletes a cluster; nothing if the cluster is ready.
pub(super) fn state_notice(Cluster { life, .. }: &Cluster) -> Markup {
    html! {
        @if let Some(task) = life.task() {
            (notice(Tone::Info, html! {
                "Job " (job_link(task)) " has not finished " (life.state()) " this cluster. "
                "Until then, the cluster has no other jobs and no alarms."
            }))
        }
    }
}

async fn selection(context: &PageContext) -> Result<(Template, Manifest), Problem> {
    let command = chosen_command(context, ClusterChange::Create).await?;
    let fleet = context.state.fleet();
    Ok((fleet.template_for(&context.rights, context.query.text("template"))?.clone(), command))
}

/// Renders the choice of a template and a command, or the form once they are chosen.
pub(super) async fn render_creation(context: &PageContext) -> Result<Page, Problem> {
    if context.query.is_set("template") {
        return Ok(creation_form(context, &selection(context).await?, &context.query, None));
    }
    let (commands, fleet) =
        (commands(context, ClusterChange::Create).await?, context.state.fleet());
    let visible = fleet.templates.values().filter(|own| own.is_visible_to(&context.rights));
    let templates = Vec::from_iter(visible.map(|own| (own.name.as_str(), own.name.as_str())));
    let choice = Input { name: "template", label: "Template", ..Input::default() };
    let advice = "An admin adds one with `quorate cluster template add`.";
    let body = html! {
        .heading { h1 { "New cluster" } }
        @if templates.is_empty() {
            .card { (empty("No templates yet", advice)) }
        } @else {
            form action=(NEW_CLUSTER) {
                .choice { (choice.select(&templates)) }
                .commands {
                    @for command in &commands {
                        button name="command" value=(command.name) {
                            b { (command.name) } span { (command.summary) }
                        }
                    }
                }
            }
        }
    };
    Ok(Page::fixed("New cluster", "/", body))
}

fn creation_form(
    context: &PageContext,
    (Template { name, spec, .. }, command): &(Template, Manifest),
    form: &Fields,
    plan: Option<Result<Markup, Problem>>,
) -> Page {
    let own = query_string([("template", name.as_str()), ("command", &command.name)]);
    let body = html! {
        .heading {
            div {
                p.crumbs { a href=(NEW_CLUSTER) { "New cluster" } " /" }
                h1 { (command.name) " from the template " (name) }
                p.muted {
                    (labels(&spec.labels)) "Up to " (counted(spec.max_nodes as usize, "node"))
                }
            }
        }
        .columns.wide-last {
            form.card.body #command-form method="post" action={ (NEW_CLUSTER) (own) "#plan" } {
                (fields(context, &spec.cluster_spec(), command, form))
                .buttons.sticky {
                    button #show-plan .primary[!matches!(plan, Some(Ok(_)))] { "Show the plan" }
                }
            }
            #plan tabindex="-1" {
                @match &plan {
                    Some(Ok(plan)) => (plan),
                    Some(Err(problem)) => (problem_notice(problem)),
                    None => .card { (empty("No plan yet", "“Show the plan” creates nothing.")) },
                }
            }
        }
    };
    let page = Page::fixed("New cluster", "/", body);
    Page { status: plan.and_then(Result::err).map_or(page.status, |own| own.status), ..page }
}

/// Shows the form again, with its plan or with the reason why there is none.
pub(in crate::dashboard) async fn show_plan(sent: &Submission<'_>) -> Result<Page, Problem> {
    let chosen = selection(&sent.context).await?;
    let (Template { name, .. }, command) = &chosen;
    let plan = async {
        let request = read_request(command, &sent.form)?;
        let call = api_request("POST", &["templates", name, "plan"], "");
        let Report { text, digest, .. } = sent.ask(call, &request).await?;
        let (digest, key) = (digest.unwrap_or_default(), random_text()?);
        let planned = PlannedRequest { cluster: String::new(), request, digest, key }.encode();
        Ok(html! {
            form.card.body method="post" action=(path(&["templates", name])) data-quick {
                pre.output tabindex="0" { (text) }
                (sent.context.form_token_field())
                input type="hidden" name="planned" value=(planned);
                #stale hidden { (notice(Tone::Warn, "The form has changed. Show the plan again.")) }
                .buttons { button.primary #run { "Create the cluster" } }
            }
        })
    };
    let plan = plan.await;
    Ok(creation_form(&sent.context, &chosen, &sent.form, Some(plan)))
}

/// Queues the creation whose plan the user has seen.
pub(in crate::dashboard) async fn create(
    sent: &Submission<'_>,
    template: &str,
) -> Result<Tasks, Problem> {
    let PlannedRequest { request, digest, key, .. } =
        PlannedRequest::decode(sent.form.text("planned"))?;
    let call = api_request("POST", &["templates", template, "clusters"], "");
    let new = NewCluster { request, fail_fast: true, plan_digest: Some(digest) };
    sent.ask(call.header("idempotency-key", key), &new).await
}

pub(super) async fn render_deletion(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let saved = context.state.fleet().cluster_for(&context.rights, name)?.spec.clone();
    let command = chosen_command(context, ClusterChange::Delete).await?;
    let action = path(&["clusters", name, "delete"]) + &query_string([("command", &*command.name)]);
    let body = html! {
        .heading { h1 { "Delete " (cluster_link(name)) } }
        .columns {
            form.card.body method="post" action=(action) data-quick {
                (notice(Tone::Warn, "All nodes stop once a second person has approved this. The \
                    cluster's schedules are removed. Its backups, its jobs and the audit log \
                    stay."))
                (fields(context, &saved, &command, &Fields::default()))
                .buttons {
                    button.danger { "Ask for the deletion" }
                    a.button href=(path(&["clusters", name])) { "Cancel" }
                }
            }
        }
    };
    Ok(Page::fixed(format!("Delete {name}"), "/", body))
}

/// Queues a deletion, which then waits for its approval.
pub(in crate::dashboard) async fn delete(
    sent: &Submission<'_>,
    name: &str,
) -> Result<Tasks, Problem> {
    let command = chosen_command(&sent.context, ClusterChange::Delete).await?;
    let request = read_request(&command, &sent.form)?;
    let task = NewTask { cluster: Some(name.into()), request, ..NewTask::default() };
    sent.ask(api_request("POST", &["tasks"], ""), &task).await
}
