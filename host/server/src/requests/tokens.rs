//! Makes the secrets of tokens, and finds the token of a request.
use crate::{
    files::directories::write_private,
    problem::Problem,
    state::{Change, State},
};
use data_encoding::BASE64URL_NOPAD;
use hyper::StatusCode;
use quorate_engine::EngineError;
use quorate_fleet::{Fleet, LoginKind, PersonLogin, Record, Role, Token};
use quorate_rest::LOGIN_PREFIX;
use quorate_store::sha256_hex;
use ring::rand::{SecureRandom, SystemRandom};
use std::{path::PathBuf, sync::Arc};

/// The name of the first token.
const ADMIN: &str = "admin";

/// Returns 256 random bits as text.
pub(crate) fn random_text() -> Result<String, Problem> {
    let mut bits = [0; 32];
    SystemRandom::new().fill(&mut bits).map_err(|_| Problem::internal())?;
    Ok(BASE64URL_NOPAD.encode(&bits))
}

/// Returns a new secret, with a prefix that scanners can find.
pub(crate) fn new_secret() -> Result<String, Problem> {
    Ok(format!("qrt_{}", random_text()?))
}

pub(crate) fn admin_token_path(state: &State) -> PathBuf {
    state.directories.server.join("admin-token")
}

/// Creates the token `admin` if no admin can log in, or the operator asks for it. Returns `true` if
/// it did.
pub(crate) async fn ensure_admin_token(state: &Arc<State>) -> Result<bool, EngineError> {
    let (path, resets) = (admin_token_path(state), state.options.reset_admin_token);
    // In one commit, so that of two servers that start together only one writes a token.
    let decide = move |fleet: &Fleet, now| {
        let is_admin = |token: &Token| token.is_full_admin() && fleet.is_usable(token, now);
        if !resets && fleet.tokens.values().any(is_admin) {
            return Ok((Change::default(), false));
        }
        let secret = new_secret()?;
        // The file comes first: after a crash in between, the next start makes another token.
        write_private(&path, &format!("{secret}\n"))?;
        Ok((vec![Record::TokenCreated(Box::new(admin_token(&secret, now)))].into(), true))
    };
    Ok(state.commit(None, decide).await?)
}

pub(crate) fn admin_token(secret: &str, now: u64) -> Token {
    Token {
        name: ADMIN.into(),
        digest: sha256_hex(secret.as_bytes()),
        certificate: None,
        role: Role::Admin,
        labels: Default::default(),
        commands: Default::default(),
        allow_shell: true,
        allow_cql: true,
        allow_stress: true,
        created_at: now,
        expires_at: None,
        owner: Default::default(),
    }
}

pub(crate) fn suspension_text(token: &Token, maker: &str) -> String {
    format!("token {} is suspended: its maker {maker} no longer has its rights", token.name)
}

/// Returns the token of an `Authorization` header, or else that of a client certificate's digest.
pub(crate) fn authenticate(
    fleet: &Fleet,
    header: Option<&[u8]>,
    certificate: Option<&str>,
    now: u64,
) -> Result<Token, Problem> {
    let refuse =
        |code, text: &str, hint| Err(Problem::new(StatusCode::UNAUTHORIZED, code, text, hint));
    let mut tokens = fleet.tokens.values();
    let found = match (header, certificate) {
        (Some(header), _) => {
            let bearer =
                header.split_at_checked(7).filter(|it| it.0.eq_ignore_ascii_case(b"Bearer "));
            if let Some(secret) = bearer.map(|(_, secret)| secret.trim_ascii())
                && secret.starts_with(LOGIN_PREFIX.as_bytes())
            {
                return match fleet.people.login(LoginKind::CommandLine, &sha256_hex(secret), now) {
                    Some(login) => Ok(login.to_caller()),
                    None => refuse("expired-token", "your login has ended", "run `quorate login`"),
                };
            }
            // Comparing digests leaks nothing about a secret through its timing.
            let digest = bearer.map(|(_, secret)| sha256_hex(secret.trim_ascii()));
            tokens.find(|token| Some(&token.digest) == digest.as_ref())
        }
        (None, Some(_)) => tokens.find(|token| token.certificate.as_deref() == certificate),
        (None, None) => {
            let hint = "set QUORATE_TOKEN_FILE, or send the header `Authorization: Bearer TOKEN`; \
                        with single sign-on, run `quorate login`";
            return refuse("no-token", "the server needs a token", hint);
        }
    };
    let hint = "ask an admin to run `quorate token create`";
    match found {
        Some(token) if token.is_valid(now) => match fleet.outranked_maker(token, now) {
            None => Ok(token.to_caller()),
            Some(maker) => refuse("suspended-token", &suspension_text(token, maker), hint),
        },
        Some(token) => refuse("expired-token", &format!("token {} has expired", token.name), hint),
        None => refuse(
            "wrong-token",
            "the server does not know this token",
            "it may be revoked, or replaced by a restore of the server; \
             ask an admin to run `quorate token create`",
        ),
    }
}

/// Returns `true` if this server's own file gives the rights of a login. Another server may have
/// made the login, or the journal may have failed to record its end.
pub(crate) fn accepts_login(state: &State, fleet: &Fleet, login: &PersonLogin) -> bool {
    state.options.sign_on.as_ref().is_some_and(|sign_on| {
        let config = &sign_on.provider().config;
        !fleet.people.is_outdated(login, &config.issuer, &config.groups)
    })
}

/// Refuses a caller from `quorate login` whose login this server does not accept.
/// `fleet` must be that of [`authenticate`], or a login that has ended since passes for a token.
pub(crate) fn check_login(state: &State, fleet: &Fleet, caller: Token) -> Result<Token, Problem> {
    let login = fleet.people.login(LoginKind::CommandLine, &caller.digest, caller.created_at);
    if login.is_none_or(|login| accepts_login(state, fleet, login)) {
        return Ok(caller);
    }
    let text = "this server has no single sign-on, or other settings for your provider or groups";
    let hint = "run `quorate login`, or ask an admin to give all servers the same --sso FILE";
    Err(Problem::new(StatusCode::UNAUTHORIZED, "wrong-token", text, hint))
}

/// Returns `true` if a token that was authenticated earlier still works.
pub(crate) fn is_still_valid(state: &State, token: &Token) -> bool {
    let (fleet, now) = (state.fleet(), state.now());
    stored_token(&fleet, token).is_some_and(|stored| fleet.is_usable(stored, now))
        || [LoginKind::CommandLine, LoginKind::Browser]
            .iter()
            .filter_map(|kind| fleet.people.login(*kind, &token.digest, now))
            .any(|login| accepts_login(state, &fleet, login))
}

/// Returns a caller's token under its own name; `None` for a login, or if it was revoked.
pub(crate) fn stored_token<'a>(fleet: &'a Fleet, caller: &Token) -> Option<&'a Token> {
    let stored = fleet.tokens.get(caller.name.rsplit('/').next()?);
    stored.filter(|stored| stored.digest == caller.digest)
}
