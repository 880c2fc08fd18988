//! Tokens by which a registry lets somebody read or write a repository.
use crate::{
    Error,
    credentials::{Login, log_in_hint},
    digest,
    http::Http,
};
use data_encoding::BASE64;
use serde::Deserialize;
use ureq::{
    Body,
    http::{Response, header::AUTHORIZATION},
};

/// Most bytes of an answer that holds a token, or says what is wrong.
const LONGEST: u64 = 64 * 1024;

/// What is sent for a name and a password.
pub(crate) fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{user}:{password}").as_bytes()))
}

/// Has a token made at `realm`, for `scope` and no more. Without a login it is one for everybody.
pub(crate) fn get(
    http: &Http,
    realm: &str,
    service: Option<&str>,
    scope: &str,
    login: Option<Login>,
) -> Result<String, Error> {
    #[derive(Deserialize)]
    struct Answer {
        token: Option<String>,
        access_token: Option<String>,
    }

    let realm = http.allowed(realm, "has its tokens made at")?;
    let host = realm.host().unwrap_or_default().to_owned();
    let service = service.map(|service| ("service", service));
    let has_login = login.is_some();
    let answer = match login {
        Some(Login::Identity(token)) => {
            let known = [
                ("grant_type", "refresh_token"),
                ("refresh_token", &token),
                ("client_id", "quorate"),
                ("scope", scope),
            ];
            http.agent.post(&realm).send_form(known.into_iter().chain(service))
        }
        login => {
            let known = [("scope", scope)].into_iter().chain(service);
            let mut request = http.agent.get(&realm).query_pairs(known);
            if let Some(Login::Password { user, password }) = login {
                request = request.header(AUTHORIZATION, basic(&user, &password));
            }
            request.call()
        }
    };
    let answer = answer.map_err(|error| {
        http.error(&format!("{host}, which makes its tokens: {}", http.in_words(&error)))
    })?;
    let status = answer.status().as_u16();
    if status != 200 {
        let login =
            if has_login { "doesn't take the login that is kept here" } else { "wants a login" };
        return Err(match status {
            400 | 401 | 403 => http
                .error(&format!("{host}, which makes its tokens, {login} (status {status})"))
                .hint(format!("check the name, or {}", log_in_hint(&http.reference.host))),
            _ => http.error(&format!("{host}, which makes its tokens, answered with {status}")),
        });
    }
    let (bytes, _) = http.body(answer, LONGEST)?;
    // The error would repeat what was read.
    let answer = serde_json::from_slice::<Answer>(&bytes).ok();
    let token = answer.and_then(|answer| answer.token.or(answer.access_token));
    token.ok_or_else(|| http.error(&format!("{host}, which makes its tokens, gave none")))
}

/// The code of an error, such as `MANIFEST_UNKNOWN`. What else the answer says may be anything.
pub(crate) fn code(answer: Response<Body>) -> Option<String> {
    #[derive(Deserialize)]
    struct Said {
        errors: Vec<Code>,
    }
    #[derive(Deserialize)]
    struct Code {
        code: String,
    }

    let (bytes, _) = digest::read(answer.into_body().into_reader(), LONGEST).ok()?;
    let code = serde_json::from_slice::<Said>(&bytes).ok()?.errors.into_iter().next()?.code;
    let is_code = code.len() <= 40 && code.bytes().all(|b| b.is_ascii_uppercase() || b == b'_');
    is_code.then_some(code)
}
