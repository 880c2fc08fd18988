//! Logs browsers in and out. The cookie is random, and only its digest is stored.
use super::{
    fields::Fields,
    layout::{Viewer, document, redirect},
    page::Page,
    widgets::problem_notice,
};
use crate::{
    api::{Api, too_many},
    http::{listener::Peer, rate_limit::RateLimit, reply::Reply},
    problem::Problem,
    requests::tokens::{authenticate, random_text},
    state::State,
    store::digest::sha256_hex,
};
use hyper::{HeaderMap, StatusCode, header};
use maud::html;
use quorate_fleet::{Fleet, Login, Record, Token};
use std::{sync::Arc, time::Instant};

const COOKIE_PREFIX: &str = "quorate_login_";

/// A browser that is logged in.
#[derive(Clone)]
pub(super) struct User {
    pub(super) token: Token,
    /// The digest of its cookie.
    digest: String,
    /// The value that its forms must carry. No other site can know it.
    form_token: String,
}

impl User {
    pub(super) fn is_logged_in(&self, state: &State) -> bool {
        state.fleet().token_of_login(&self.digest, state.now()).is_some()
    }

    pub(super) fn has_form_token(&self, sent: &str) -> bool {
        // Comparing digests leaks nothing through its timing.
        sha256_hex(sent.as_bytes()) == sha256_hex(self.form_token.as_bytes())
    }

    pub(super) fn viewer(&self) -> Viewer<'_> {
        Viewer { token: &self.token, form_token: &self.form_token }
    }
}

pub(super) struct Logins {
    state: Arc<State>,
    api: Arc<Api>,
    /// Browsers always reach the server over TLS.
    is_https: bool,
    /// Successful logins by token. Each is a record, and even a viewer can log in.
    rate: RateLimit,
}

impl Logins {
    pub(super) fn new(state: Arc<State>, api: Arc<Api>, is_https: bool) -> Self {
        Self { state, api, is_https, rate: RateLimit::new(0.2, 50.0) }
    }

    /// Returns the user of a request; `None` if it has no valid cookie.
    pub(super) fn user_of(&self, headers: &HeaderMap) -> Option<User> {
        self.users_of(headers).next()
    }

    fn users_of(&self, headers: &HeaderMap) -> impl Iterator<Item = User> {
        let lines = headers.get_all(header::COOKIE).iter();
        let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        let pairs = cookies.filter_map(|it| str::from_utf8(it).ok()?.trim().split_once('='));
        pairs.filter(|(name, _)| name.starts_with(COOKIE_PREFIX)).filter_map(|(_, secret)| {
            let digest = sha256_hex(secret.as_bytes());
            let token = self.state.fleet().token_of_login(&digest, self.state.now())?.clone();
            Some(User {
                token,
                digest,
                form_token: sha256_hex(format!("form {secret}").as_bytes()),
            })
        })
    }

    /// Returns a `Set-Cookie` value. Browsers share cookies between the ports of a host, so the
    /// name has the port: tunnels to two servers must not log each other out.
    fn cookie(&self, headers: &HeaderMap, secret: &str, lifetime_ms: u64) -> String {
        let text = |name| headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
        let origin = text(header::ORIGIN);
        let port: u16 = origin.rsplit(':').next().and_then(|it| it.parse().ok()).unwrap_or(0);
        let secure = if self.is_https || origin.starts_with("https:") { "; Secure" } else { "" };
        let seconds = lifetime_ms / 1000;
        // With `Strict`, a link in an alert would lead to the login page.
        format!(
            "{COOKIE_PREFIX}{port}={secret}; Path=/; Max-Age={seconds}; HttpOnly; \
             SameSite=Lax{secure}"
        )
    }

    /// Returns the login page. `next` is the path that follows it.
    pub(super) fn page(&self, next: &str, problem: Option<&Problem>, peer: &Peer) -> Reply {
        let certificate = peer.certificate.as_deref();
        let known = authenticate(&self.state.fleet(), None, certificate, self.state.now()).ok();
        let body = html! {
            form.login.card method="post" action="/login" {
                h1 { "Log in to quorate" }
                @if let Some(problem) = problem { (problem_notice(problem)) }
                input type="hidden" name="next" value=(next);
                .field {
                    label for="token" { "Token" }
                    input #token type="password" name="token" autofocus required[known.is_none()]
                        autocomplete="current-password" placeholder="qrt_…"
                        aria-describedby="token-help";
                    p #token-help .help {
                        @if let Some(token) = &known {
                            "Leave it empty to log in as " b { (token.name) }
                            " with your client certificate."
                        } @else {
                            "Ask an admin for one. The first is in the file "
                            code { "server/admin-token" } ", whose path the server prints."
                        }
                    }
                }
                button.primary { "Log in" }
            }
        };
        let status = problem.map_or(StatusCode::OK, |problem| problem.status);
        document(&Page { status, ..Page::fixed("Log in", "", body) }, None)
    }

    pub(super) async fn log_in(&self, headers: &HeaderMap, form: &Fields, peer: &Peer) -> Reply {
        let login = async {
            let created = self.create_login(form, peer).await?;
            // A login through another port of this host would hide the new one.
            for earlier in Vec::from_iter(self.users_of(headers)) {
                self.end_login(&earlier).await?;
            }
            Ok(created)
        };
        match login.await {
            Ok((secret, lifetime_ms)) => redirect(form.text("next"))
                .header("set-cookie", self.cookie(headers, &secret, lifetime_ms)),
            Err(problem) => {
                self.api.audit_refusal(("POST", "/login"), &problem, None, peer).await;
                self.page(form.text("next"), Some(&problem), peer)
            }
        }
    }

    /// Returns the new login's cookie and its lifetime.
    async fn create_login(&self, form: &Fields, peer: &Peer) -> Result<(String, u64), Problem> {
        let bearer = form.trimmed("token").map(|secret| format!("Bearer {secret}"));
        let (certificate, secret) = (peer.certificate.clone(), random_text()?);
        let find_token = move |fleet: &Fleet, now| {
            authenticate(fleet, bearer.as_deref().map(str::as_bytes), certificate.as_deref(), now)
        };
        let token = find_token(&self.state.fleet(), self.state.now());
        let name = self.api.limit_rate(token, peer)?.name;
        if !self.rate.allows(&name, Instant::now()) {
            return Err(too_many("too many logins with this token"));
        }
        let (digest, address) = (sha256_hex(secret.as_bytes()), peer.address.to_string());
        let lifetime_ms = self.state.commit(Some(name), move |fleet, now| {
            // The token may have been replaced meanwhile.
            let login = Login::new(&find_token(fleet, now)?, digest, address, now);
            let lifetime_ms = login.expires_at - now;
            Ok((vec![Record::LoggedIn(login)].into(), lifetime_ms))
        });
        Ok((secret, lifetime_ms.await?))
    }

    async fn end_login(&self, user: &User) -> Result<(), Problem> {
        let records = vec![Record::LoggedOut { digest: user.digest.clone() }];
        self.state.commit(Some(user.token.name.clone()), |_, _| Ok((records.into(), ()))).await
    }

    pub(super) async fn log_out(&self, headers: &HeaderMap, user: &User) -> Result<Reply, Problem> {
        self.end_login(user).await?;
        Ok(redirect("/login").header("set-cookie", self.cookie(headers, "", 0)))
    }
}
