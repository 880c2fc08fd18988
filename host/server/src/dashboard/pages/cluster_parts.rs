//! The parts that the pages of a cluster's nodes, backups and repairs share.
use super::cluster_coverage::{backups_path, repairs_path};
use crate::{
    dashboard::{
        fields::path,
        form_links::form_link,
        page::PageContext,
        widgets::{Action, cluster_link, empty, error_notice, relative},
    },
    live::shared_reads::Reading,
    problem::Problem,
    requests::readings,
};
use maud::{Markup, html};
use quorate_contract::{CommandRole, FieldContent, Manifest, Purpose};
use quorate_fleet::{Cluster, Token};
use std::sync::Arc;

/// A cluster, with the commands that the user may run on it.
pub(super) struct ClusterPage {
    pub(super) cluster: Cluster,
    pub(super) rights: Token,
    commands: Arc<[Manifest]>,
}

/// The values with which a button fills its form.
type Values<'a> = &'a [(FieldContent, &'a str)];

fn has_role(command: &Manifest, role: CommandRole) -> bool {
    command.roles.as_ref().is_some_and(|roles| roles.contains(&role))
}

pub(super) fn node_path(cluster: &Cluster, address: &str) -> String {
    path(&["clusters", &cluster.name, "nodes", address])
}

pub(super) fn refresh_path(cluster: &Cluster) -> String {
    path(&["clusters", &cluster.name, "refresh"])
}

/// Renders the links between a cluster's pages. `current` is the title of the page's own link.
pub(super) fn tabs(cluster: &Cluster, current: &str) -> Markup {
    let pages = [
        ("Overview", path(&["clusters", &cluster.name])),
        ("Backups", backups_path(cluster)),
        ("Repairs", repairs_path(cluster)),
    ];
    html! {
        nav.tabs aria-label="Cluster" {
            @for (title, link) in pages {
                a href=(link) aria-current=[(title == current).then_some("page")] { (title) }
            }
        }
    }
}

impl ClusterPage {
    pub(super) async fn open(context: &PageContext, name: &str) -> Result<Self, Problem> {
        let cluster = context.state.fleet().cluster_for(&context.rights, name)?.clone();
        let commands = readings::commands(&context.state).await?;
        Ok(Self { rights: context.rights.on(&cluster), cluster, commands })
    }

    pub(super) fn command_has(&self, name: &str, role: CommandRole) -> bool {
        self.commands.iter().any(|command| command.name == name && has_role(command, role))
    }

    pub(super) fn heading(&self, title: Markup, buttons: Markup) -> Markup {
        html! {
            .heading {
                div {
                    p.crumbs {
                        a href="/" { "Fleet" } " / " (cluster_link(&self.cluster.name)) " /"
                    }
                    .title { (title) }
                }
                .buttons #actions tabindex="-1" { (buttons) }
            }
        }
    }

    pub(super) fn refresh_button(&self) -> Action<'static> {
        Action::new("refresh", "Refresh", refresh_path(&self.cluster))
    }

    /// Renders a link to the form of a command with this role, if the user may run one.
    pub(super) fn role_button(&self, label: &str, role: CommandRole, values: Values<'_>) -> Markup {
        self.button(label, |command| has_role(command, role), None, values)
    }

    /// Renders a link to the form of a command with this offer, if the user may run one.
    pub(super) fn offer_button(&self, label: &str, purpose: Purpose, values: Values<'_>) -> Markup {
        self.button(label, |command| command.help.offer(purpose).is_some(), Some(purpose), values)
    }

    /// Renders a link to the form of a command, if `line` has only that command and this node.
    pub(super) fn line_button(&self, line: &str, address: &str) -> Markup {
        let is_meant = |Manifest { name, .. }: &Manifest| {
            line == format!("{name} --node {address}")
                || line == format!("{} {address}", name.replacen('-', " ", 1))
        };
        self.button("Open the form", is_meant, None, &[(FieldContent::Node, address)])
    }

    /// Renders a button that runs an offer at once if that only reads, or else opens its form.
    pub(super) fn reading_button(
        &self,
        label: &str,
        purpose: Purpose,
        values: Values<'_>,
    ) -> Markup {
        let only_reads = |command: &Manifest| readings::offer_only_reads(command, purpose);
        match self.link(only_reads, Some(purpose), values) {
            Some(link) => html! {
                button form="act" formaction=(link.replacen('?', "/read?", 1)) { (label) } " "
            },
            None => self.offer_button(label, purpose, values),
        }
    }

    fn link(
        &self,
        fits: impl Fn(&Manifest) -> bool,
        purpose: Option<Purpose>,
        values: Values<'_>,
    ) -> Option<String> {
        let mut fitting = self.commands.iter().filter(|command| fits(command));
        let command = fitting.find(|command| self.rights.check_command(&command.name).is_ok())?;
        Some(form_link(&self.cluster.name, command, purpose, values))
    }

    fn button(
        &self,
        label: &str,
        fits: impl Fn(&Manifest) -> bool,
        purpose: Option<Purpose>,
        values: Values<'_>,
    ) -> Markup {
        let link = self.link(fits, purpose, values);
        html! { @if let Some(link) = link { a.button href=(link) { (label) "…" } " " } }
    }
}

/// Says how old a reading is.
pub(super) fn reading_age<T>(reading: &Reading<T>, now: u64) -> Markup {
    html! {
        span.muted {
            @if let Some((_, at)) = &reading.value { "Read " (relative(now.min(*at), now)) ". " }
            @if reading.is_running { "Reading now…" }
        }
    }
}

/// Renders the failure of the last read, and the last value.
pub(super) fn reading_body<T>(
    reading: &Reading<T>,
    subject: &str,
    render: impl FnOnce(&T) -> Markup,
) -> Markup {
    html! {
        @if let Some(problem) = &reading.problem {
            .body {
                (error_notice(&problem.error))
                @if reading.value.is_some() { p { "The rest is from an earlier read." } }
            }
        }
        @if let Some((value, _)) = &reading.value {
            (render(value))
        } @else if reading.problem.is_none() {
            .loading { (empty(&format!("Reading {subject}"), "The answer will appear here.")) }
        }
    }
}
