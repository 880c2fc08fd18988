//! The page on which a person confirms the code of `quorate login`. No link can fill the code in,
//! or one careless click would give a stranger the person's rights.
use super::{
    page::{Page, PageContext},
    submission::Submission,
    widgets::{Tone, notice, problem_notice},
};
use crate::{problem::Problem, sign_on::login_code};
use maud::html;
use quorate_fleet::{LoginKind, PersonLogin, PersonRecord, Record, Refusal};

const TITLE: &str = "Log in a terminal";

pub(super) fn form(context: &PageContext, typed: &str, problem: Option<&Problem>) -> Page {
    let body = html! {
        form.login.card method="post" action="/login/confirm" {
            h1 { (TITLE) }
            @if let Some(problem) = problem { (problem_notice(problem)) }
            (context.form_token_field())
            .field {
                label for="code" { "Code" }
                input #code type="text" name="code" value=(typed) required autofocus
                    autocomplete="off" spellcheck="false" placeholder="XXXX-XXXX-XXXX-XXXX";
            }
            p {
                "Enter the code that " code { "quorate login" } " shows in your own terminal. "
                b { "Never enter a code that somebody sent you: they could act in your name." }
            }
            button.primary { "Confirm" }
        }
    };
    Page::fixed(TITLE, "", body)
}

async fn record(submission: &Submission<'_>) -> Result<(), Problem> {
    let Submission { api, context, user, peer, form, .. } = submission;
    let caller = api.limit_rate(Ok(user.token.clone()), peer)?;
    let digest = login_code::parse(form.text("code")).ok_or_else(|| {
        Refusal::invalid("code", "it has a typing error").with_hint("copy it from your terminal")
    })?;
    let (kind, peer) = (LoginKind::Confirmed, peer.address.to_string());
    let recorded = context.state.commit(Some(caller.name.clone()), move |fleet, created_at| {
        let own = fleet.people.login(LoginKind::Browser, &caller.digest, created_at);
        let own = own.ok_or_else(|| {
            let text = "only a person who has used single sign-on can confirm a code";
            Refusal::forbidden("sign-on-needed", text, "open the URL that your terminal shows")
        })?;
        // It ends when the browser's login would, so only the provider can give more time.
        let login = Box::new(PersonLogin { kind, digest, peer, created_at, ..own.clone() });
        Ok((vec![Record::Person(PersonRecord::LoggedIn { login, code: None })].into(), ()))
    });
    recorded.await
}

pub(super) async fn confirm(submission: &Submission<'_>) -> Page {
    if let Err(problem) = record(submission).await {
        let page = form(&submission.context, submission.form.text("code"), Some(&problem));
        return Page { status: problem.status, ..page };
    }
    let done = notice(Tone::Ok, "The code is confirmed. Go back to your terminal.");
    Page::fixed(TITLE, "", html! { .login.card { h1 { (TITLE) } (done) } })
}
