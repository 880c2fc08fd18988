//! The frame around every page: its head, the menu, and the places for messages.
use super::{
    assets,
    page::{Page, with_visible_controls},
    widgets::problem_notice,
};
use crate::{http::reply::Reply, problem::Problem};
use hyper::StatusCode;
use maud::{DOCTYPE, Markup, html};
use quorate_fleet::{Role, Token};

/// Each entry's path and name, and whether only admins see it.
const MENU: [(&str, &str, bool); 8] = [
    ("/", "Fleet", false),
    ("/jobs", "Jobs", false),
    ("/queues", "Queues", false),
    ("/runbooks", "Runbooks", false),
    ("/findings", "Findings", false),
    ("/schedules", "Schedules", false),
    ("/audit", "Audit log", true),
    ("/tokens", "Tokens", true),
];

/// The interval at which a browser without JavaScript reloads a live page.
const RELOAD_SECONDS: u32 = 30;

/// The user for whom a page is framed.
#[derive(Clone, Copy)]
pub(super) struct Viewer<'a> {
    pub(super) token: &'a Token,
    pub(super) form_token: &'a str,
}

/// Returns a whole page. `viewer` is `None` before the login.
pub(super) fn document(page: &Page, viewer: Option<Viewer<'_>>) -> Reply {
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (page.full_title()) }
                link rel="icon" href=(assets::url("icon.svg"));
                @for name in ["base.css", "states.css", "widgets.css", "nodes.css"] {
                    link rel="stylesheet" href=(assets::url(name));
                }
                script src=(assets::url("theme.js")) {}
                script type="module" src=(assets::url("main.js")) {}
                @if page.is_live {
                    noscript { meta http-equiv="refresh" content=(RELOAD_SECONDS); }
                }
            }
            body data-version=(*assets::VERSION) data-live[page.is_live]
                data-user=[viewer.map(|it| quorate_fleet::person_of(&it.token.name))] {
                @if let Some(viewer) = viewer { (menu(page, viewer)) }
                main #main tabindex="-1" { (page.body) }
                aside aria-label="Messages" {
                    #offline role="alert" {}
                    #toasts aria-live="polite" popover="manual" {}
                }
            }
        }
    };
    Reply::bytes("text/html; charset=utf-8", with_visible_controls(&markup.0)).status(page.status)
}

fn menu(page: &Page, Viewer { token, form_token }: Viewer<'_>) -> Markup {
    html! {
        header #top {
            a.skip-link href="#main" { "Skip to the content" }
            a.brand href="/" { img src=(assets::url("icon.svg")) alt=""; "quorate" }
            nav aria-label="Main" {
                @for (path, name, _) in MENU.iter().filter(|it| !it.2 || token.is_full_admin()) {
                    a href=(path) aria-current=[(*path == page.section).then_some("page")] {
                        (name)
                    }
                }
            }
            .account {
                span #connection {}
                @if token.highest_role() >= Role::Operator {
                    a.button href="/run" { "Run a command" }
                }
                button #theme .quiet type="button" title="Switch between light and dark" hidden {}
                span.user { (token.name) small { (token.highest_role().as_str()) } }
                form method="post" action="/logout" {
                    input type="hidden" name="form-token" value=(form_token);
                    button.quiet { "Log out" }
                }
            }
            // Buttons and fields of the page join this form, so that no shared page has a secret.
            form #act method="post" {
                input type="hidden" name="form-token" value=(form_token);
            }
        }
    }
}

pub(super) fn problem_page(problem: &Problem) -> Page {
    let title = match problem.status {
        StatusCode::NOT_FOUND => "Not found",
        StatusCode::FORBIDDEN => "Not allowed",
        StatusCode::TEMPORARY_REDIRECT => "Another server has taken over",
        _ => "That did not work",
    };
    let body = html! {
        .narrow {
            h1 { (title) }
            (problem_notice(problem))
            p { a href={ (problem.leader_url.as_deref().unwrap_or_default()) "/" } { "Go to the fleet" } }
        }
    };
    // A form cannot be sent on: the other server has another login.
    let status = if problem.leader_url.is_some() { StatusCode::CONFLICT } else { problem.status };
    Page { status, ..Page::fixed(title, "", body) }
}

/// Sends the browser to a path of this server; to the fleet if `path` could lead elsewhere.
pub(super) fn redirect(path: &str) -> Reply {
    let is_own = path.starts_with('/')
        && !path.starts_with("//")
        && path.chars().all(|c| c.is_ascii_graphic() && c != '\\');
    let reply = Reply::no_content().status(StatusCode::SEE_OTHER);
    reply.header("location", if is_own { path } else { "/" })
}
