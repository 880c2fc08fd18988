//! A page, and what it is rendered from.
use super::{fields::Fields, followed_jobs::FollowedJobs};
use crate::{problem::Problem, state::State};
use hyper::StatusCode;
use maud::{Markup, html};
use quorate_fleet::{Owner, Refusal, Role, Task, Token};
use quorate_ring::parse::is_unprintable;
use std::sync::Arc;

pub(super) struct Page {
    pub(super) title: String,
    /// The path of the menu entry that the page belongs to.
    pub(super) section: &'static str,
    pub(super) body: Markup,
    pub(super) status: StatusCode,
    /// The page follows the server's events.
    pub(super) is_live: bool,
}

impl Page {
    pub(super) fn live(title: impl Into<String>, section: &'static str, body: Markup) -> Self {
        Self { title: title.into(), section, body, status: StatusCode::OK, is_live: true }
    }

    pub(super) fn fixed(title: impl Into<String>, section: &'static str, body: Markup) -> Self {
        Self { is_live: false, ..Self::live(title, section, body) }
    }

    pub(super) fn full_title(&self) -> String {
        with_visible_controls(&format!("{} · quorate", self.title))
    }
}

/// Replaces the characters that hide text or reverse its direction with visible ones.
pub(super) fn with_visible_controls(text: &str) -> String {
    const CONTROL_PICTURES: u32 = 0x2400;
    let visible = |c: char| match c {
        '\n' | '\t' | ' '..='~' => c,
        ..' ' => char::from_u32(CONTROL_PICTURES + u32::from(c)).unwrap_or_default(),
        _ if is_unprintable(c) => char::REPLACEMENT_CHARACTER,
        _ => c,
    };
    // Nearly all of a page is plain ASCII, which is copied in runs.
    let (mut shown, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.bytes().position(|byte| !matches!(byte, b' '..=b'~')) {
        let mut others = rest[at..].chars();
        shown.push_str(&rest[..at]);
        shown.extend(others.next().map(visible));
        rest = others.as_str();
    }
    shown + rest
}

#[derive(Clone)]
pub(super) struct PageContext {
    pub(super) state: Arc<State>,
    pub(super) jobs: FollowedJobs,
    /// The user's token without its identity. Users with equal rights share a live page.
    pub(super) rights: Token,
    pub(super) query: Fields,
    /// The user's form token. A live page has none.
    pub(super) form_token: String,
}

impl PageContext {
    pub(super) fn new(
        state: &Arc<State>,
        jobs: &FollowedJobs,
        (token, form_token): (&Token, String),
        query: Fields,
    ) -> Self {
        let (name, digest) = (String::new(), String::new());
        let rights = Token {
            name,
            digest,
            certificate: None,
            created_at: 0,
            expires_at: None,
            owner: Owner { groups: token.owner.groups.clone(), ..Owner::default() },
            ..token.clone()
        };
        let context = Self { state: state.clone(), jobs: jobs.clone(), rights, query, form_token };
        match context.query.is_set("command") {
            true => context.on(context.query.text("cluster")),
            false => context,
        }
    }

    /// Returns the context for a page about one cluster, without the user's groups for others.
    pub(super) fn on(&self, cluster: &str) -> Self {
        let rights = self.state.fleet().clusters.get(cluster).map(|found| self.rights.on(found));
        Self { rights: rights.unwrap_or_else(|| self.rights.clone()), ..self.clone() }
    }

    /// Renders the hidden field that every form of a page needs, unless it joins the form `act`.
    pub(super) fn form_token_field(&self) -> Markup {
        html! { input type="hidden" name="form-token" value=(self.form_token); }
    }

    pub(super) fn is_operator(&self) -> bool {
        self.rights.highest_role() >= Role::Operator
    }

    pub(super) fn may_run(&self, command: &str) -> bool {
        self.rights.by_group().iter().any(|rights| rights.check_command(command).is_ok())
    }

    pub(super) fn check_is_admin(&self) -> Result<(), Problem> {
        if self.rights.is_full_admin() {
            return Ok(());
        }
        let text = "this page needs an admin token without a scope";
        Err(Refusal::forbidden("role-needed", text, "ask an admin for another token").into())
    }

    /// Returns the task with this id, if it is in the user's scope.
    pub(super) async fn task(&self, id: &str) -> Result<Task, Problem> {
        let task = self.state.task(id).await?;
        let task =
            task.filter(|task| self.state.fleet().may_see_cluster(&self.rights, &task.cluster));
        task.ok_or_else(|| Refusal::not_found("unknown-task", id, "quorate jobs").into())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn control_characters_become_visible() {
        let shown = super::with_visible_controls("\u{1b}[31mrot\u{202e}ü\0\t\n");
        assert_eq!(shown, "␛[31mrot\u{fffd}ü␀\t\n");
    }
}
