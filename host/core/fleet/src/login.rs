//! Logins to the dashboard. A browser trades a token for a cookie, which stands for that token.
use crate::token::{Role, Token};
use serde::{Deserialize, Serialize};

const HOUR_MS: u64 = 3_600_000;

/// The number of logins of one token. A further one ends the oldest.
const MAX_LOGINS_PER_TOKEN: usize = 50;

/// A browser's login. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Login {
    /// The SHA-256 digest of the cookie.
    pub digest: String,
    /// The name of the token.
    pub token: String,
    /// The browser's address.
    pub peer: String,
    /// The time from which the cookie is refused.
    pub expires_at: u64,
}

impl Login {
    /// Creates a login. A viewer's lasts 30 days, for a screen on the wall; any other 12 hours.
    pub fn new(token: &Token, digest: String, peer: String, now: u64) -> Self {
        let hours = if token.role == Role::Viewer { 30 * 24 } else { 12 };
        let expires_at = (now + hours * HOUR_MS).min(token.expires_at.unwrap_or(u64::MAX));
        Self { digest, token: token.name.clone(), peer, expires_at }
    }
}

/// The logins of a server, oldest first. Some may have expired.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Logins(Vec<Login>);

impl Logins {
    /// Returns the login with this digest; `None` if it has ended.
    pub(crate) fn find(&self, digest: &str, now: u64) -> Option<&Login> {
        self.0.iter().find(|login| login.digest == digest && now < login.expires_at)
    }

    pub(crate) fn add(&mut self, login: &Login, now: u64) {
        self.0.retain(|it| now < it.expires_at);
        let is_same_token = |it: &Login| it.token == login.token;
        if self.0.iter().filter(|it| is_same_token(it)).count() >= MAX_LOGINS_PER_TOKEN
            && let Some(oldest) = self.0.iter().position(is_same_token)
        {
            self.0.remove(oldest);
        }
        self.0.push(login.clone());
    }

    pub(crate) fn end(&mut self, digest: &str) {
        self.0.retain(|login| login.digest != digest);
    }

    /// Ends a token's logins, so that none passes to a later token of the same name.
    pub(crate) fn end_all_of(&mut self, token: &str) {
        self.0.retain(|login| login.token != token);
    }
}
