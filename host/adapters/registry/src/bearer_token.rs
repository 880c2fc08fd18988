//! Obtains the bearer tokens with which a registry's repository is read or written.
use crate::{
    RegistryError, digest,
    docker_credentials::{RegistryLogin, log_in_hint},
    http::HttpClient,
};
use data_encoding::BASE64;
use serde::Deserialize;
use ureq::{
    Body,
    http::{Response, header::AUTHORIZATION},
};

/// The size limit of a response with a token or an error.
const MAX_RESPONSE_BYTES: u64 = 64 * 1024;

/// Returns the `Authorization` value for a user name and a password.
pub(crate) fn basic_auth(user: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{user}:{password}").as_bytes()))
}

/// Requests a token from `realm`, for `scope` only. Without a login the token is anonymous.
pub(crate) fn fetch_token(
    http: &HttpClient,
    realm: &str,
    service: Option<&str>,
    scope: &str,
    login: Option<RegistryLogin>,
) -> Result<String, RegistryError> {
    #[derive(Deserialize)]
    struct TokenResponse {
        token: Option<String>,
        access_token: Option<String>,
    }

    let realm = http.check_url(realm, "uses a token service at")?;
    let host = realm.host().unwrap_or_default().to_owned();
    let service = service.map(|service| ("service", service));
    let has_login = login.is_some();
    let response = match login {
        Some(RegistryLogin::IdentityToken(token)) => {
            let parameters = [
                ("grant_type", "refresh_token"),
                ("refresh_token", &token),
                ("client_id", "quorate"),
                ("scope", scope),
            ];
            http.agent.post(&realm).send_form(parameters.into_iter().chain(service))
        }
        login => {
            let parameters = [("scope", scope)].into_iter().chain(service);
            let mut request = http.agent.get(&realm).query_pairs(parameters);
            if let Some(RegistryLogin::Password { user, password }) = login {
                request = request.header(AUTHORIZATION, basic_auth(&user, &password));
            }
            request.call()
        }
    };
    let response = response.map_err(|error| {
        http.error(&format!(
            "cannot reach the token service {host}: {}",
            http.describe_error(&error)
        ))
    })?;
    let status = response.status().as_u16();
    if status != 200 {
        let login = if has_login { "rejected the stored login" } else { "requires a login" };
        return Err(match status {
            400 | 401 | 403 => {
                http.error(&format!("the token service {host} {login} (status {status})")).hint(
                    format!("check the repository name, or {}", log_in_hint(&http.reference.host)),
                )
            }
            _ => http.error(&format!("the token service {host} returned status {status}")),
        });
    }
    let (bytes, _) = http.read_body(response, MAX_RESPONSE_BYTES)?;
    // The parse error could quote the token.
    let response = serde_json::from_slice::<TokenResponse>(&bytes).ok();
    let token = response.and_then(|response| response.token.or(response.access_token));
    token.ok_or_else(|| http.error(&format!("the token service {host} returned no token")))
}

/// Returns the code of an error response, such as `MANIFEST_UNKNOWN`. The rest of the response is
/// untrusted, and is dropped.
pub(crate) fn code(response: Response<Body>) -> Option<String> {
    #[derive(Deserialize)]
    struct ErrorResponse {
        errors: Vec<ErrorCode>,
    }
    #[derive(Deserialize)]
    struct ErrorCode {
        code: String,
    }

    let (bytes, _) =
        digest::read_and_hash(response.into_body().into_reader(), MAX_RESPONSE_BYTES).ok()?;
    let code =
        serde_json::from_slice::<ErrorResponse>(&bytes).ok()?.errors.into_iter().next()?.code;
    let is_code = code.len() <= 40 && code.bytes().all(|b| b.is_ascii_uppercase() || b == b'_');
    is_code.then_some(code)
}
