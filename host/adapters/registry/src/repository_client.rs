//! Requests to one repository, with authentication and redirects. Secrets go only to the registry
//! and to its token service.
use crate::{
    OciReference, RegistryAccess, RegistryError,
    auth_challenge::AuthChallenge,
    bearer_token,
    docker_credentials::{self, RegistryLogin, log_in_hint},
    http::HttpClient,
    redirect_location::resolve,
};
use std::time::Duration;
use ureq::{
    Body,
    http::{
        HeaderValue, Method, Request, Response, StatusCode, Uri,
        header::{
            ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, LOCATION,
        },
    },
};

/// The maximum number of redirects for one request.
const MAX_REDIRECTS: usize = 5;

/// The time that a registry has to answer an upload; it may copy the data elsewhere first.
const PUSH_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// The access that is requested for a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RepositoryScope {
    Pull,
    Push,
}

/// The client for one repository of one registry.
pub(crate) struct RepositoryClient<'a> {
    pub(crate) http: HttpClient<'a>,
    scope: RepositoryScope,
    /// Set after the registry has demanded authentication.
    authorization: Option<HeaderValue>,
}

/// One request. Its body is borrowed, so that it can be sent again.
pub(crate) struct RegistryRequest<'a> {
    pub(crate) method: Method,
    pub(crate) url: Uri,
    /// The accepted media types, or the body's type if there is a body.
    pub(crate) media_types: &'a str,
    pub(crate) body: Option<&'a [u8]>,
}

impl<'a> RepositoryClient<'a> {
    pub(crate) fn new(
        reference: &'a OciReference,
        access: &'a RegistryAccess,
        scope: RepositoryScope,
    ) -> Result<Self, RegistryError> {
        let timeout = match scope {
            RepositoryScope::Pull => access.timeout,
            RepositoryScope::Push => access.timeout.max(PUSH_TIMEOUT),
        };
        Ok(Self { http: HttpClient::new(reference, access, timeout)?, scope, authorization: None })
    }

    /// Sends a GET and follows redirects. Returns only a successful response.
    pub(crate) fn get(
        &mut self,
        path: &str,
        media_types: &str,
    ) -> Result<Response<Body>, RegistryError> {
        let mut url = self.http.url(path)?;
        for _ in 0..=MAX_REDIRECTS {
            let response = self.send(&RegistryRequest {
                method: Method::GET,
                url: url.clone(),
                media_types,
                body: None,
            })?;
            match response.status().as_u16() {
                301 | 302 | 303 | 307 | 308 => url = self.redirect_target(&url, &response)?,
                200 => return self.reject_compressed(response),
                _ => return Err(self.status_error(response)),
            }
        }
        Err(self.http.error(&format!("the registry redirected more than {MAX_REDIRECTS} times")))
    }

    /// Sends a request, and authenticates if the registry demands it. Credentials go only to the
    /// registry: the target of a redirect has its own authorization.
    pub(crate) fn send(
        &mut self,
        request: &RegistryRequest,
    ) -> Result<Response<Body>, RegistryError> {
        let response = self.send_once(request)?;
        if response.status() != StatusCode::UNAUTHORIZED || !self.is_registry_origin(&request.url) {
            return Ok(response);
        }
        let challenge = AuthChallenge::from_headers(response.headers()).ok_or_else(|| {
            self.http.error("the registry requires an unsupported authentication method")
        })?;
        drop(response);
        let host = &self.http.reference.host;
        let login = docker_credentials::login(&self.http.access.docker_config_dir, host)?;
        let has_login = login.is_some();
        self.authorization = Some(self.authorize(&challenge, login)?);
        let response = self.send_once(request)?;
        match response.status() {
            // Some registries also answer 401 for a missing repository.
            StatusCode::UNAUTHORIZED => {
                let why = if has_login {
                    "the stored login has no access to this repository"
                } else {
                    "the repository does not exist, or requires a login"
                };
                Err(self.http.error(why).hint(log_in_hint(host)))
            }
            _ => Ok(response),
        }
    }

    fn authorize(
        &self,
        challenge: &AuthChallenge,
        login: Option<RegistryLogin>,
    ) -> Result<HeaderValue, RegistryError> {
        let text = match (challenge, login) {
            (AuthChallenge::Basic, Some(RegistryLogin::Password { user, password })) => {
                bearer_token::basic_auth(&user, &password)
            }
            (AuthChallenge::Basic, _) => {
                return Err(self
                    .http
                    .error("the registry requires a user name and a password")
                    .hint(log_in_hint(&self.http.reference.host)));
            }
            (AuthChallenge::Bearer { realm, service }, login) => {
                let verbs = if self.scope == RepositoryScope::Push { "pull,push" } else { "pull" };
                let scope = format!("repository:{}:{verbs}", self.http.reference.repository);
                format!(
                    "Bearer {}",
                    bearer_token::fetch_token(
                        &self.http,
                        realm,
                        service.as_deref(),
                        &scope,
                        login
                    )?
                )
            }
        };
        let mut value = HeaderValue::from_str(&text).map_err(|_| {
            self.http.error("the login contains characters that are not valid in an HTTP header")
        })?;
        value.set_sensitive(true);
        Ok(value)
    }

    fn send_once(&self, outgoing: &RegistryRequest) -> Result<Response<Body>, RegistryError> {
        // A compressed body would have another digest, and could be a decompression bomb.
        let mut request = Request::builder()
            .method(&outgoing.method)
            .uri(&outgoing.url)
            .header(ACCEPT_ENCODING, "identity");
        if !outgoing.media_types.is_empty() {
            let name = if outgoing.body.is_some() { CONTENT_TYPE } else { ACCEPT };
            request = request.header(name, outgoing.media_types);
        }
        if let Some(authorization) =
            self.authorization.as_ref().filter(|_| self.is_registry_origin(&outgoing.url))
        {
            request = request.header(AUTHORIZATION, authorization);
        }
        let response = match outgoing.body {
            Some(body) => request.body(body).map(|request| self.http.agent.run(request)),
            None => request.body(()).map(|request| self.http.agent.run(request)),
        };
        let host = outgoing.url.host().unwrap_or_default();
        response.map_err(|error| self.http.error(&error.to_string()))?.map_err(|error| {
            self.http.error(&format!("{host}: {}", self.http.describe_error(&error)))
        })
    }

    /// Returns `true` if `url` has the registry's scheme, host and port.
    fn is_registry_origin(&self, url: &Uri) -> bool {
        self.http.url("").is_ok_and(|own| origin(&own) == origin(url))
    }

    /// Returns the validated target of a response's `Location` header.
    pub(crate) fn redirect_target(
        &self,
        from: &Uri,
        response: &Response<Body>,
    ) -> Result<Uri, RegistryError> {
        let location = response.headers().get(LOCATION).and_then(|value| value.to_str().ok());
        let location = location.ok_or_else(|| {
            self.http.error("the registry sent a redirect without a Location header")
        })?;
        self.http.check_url(&resolve(from, location), "redirects to")
    }

    /// Refuses a response whose body is encoded, and so differs from the requested bytes.
    fn reject_compressed(&self, response: Response<Body>) -> Result<Response<Body>, RegistryError> {
        let encoding = response.headers().get(CONTENT_ENCODING);
        match encoding.map(|value| String::from_utf8_lossy(value.as_bytes())) {
            Some(other) if other != "identity" => Err(self.http.error(&format!(
                "the registry sent a compressed response ({}), which is not supported",
                crate::error::sanitize(&other)
            ))),
            _ => Ok(response),
        }
    }

    /// Builds the error for an unsuccessful response.
    pub(crate) fn status_error(&self, response: Response<Body>) -> RegistryError {
        let status = response.status().as_u16();
        let code = bearer_token::code(response).map(|code| format!(", {code}")).unwrap_or_default();
        let host = &self.http.reference.host;
        let (why, hint) = match status {
            404 => ("not found", "check the name and the tag; if the repository is private, "),
            401 | 403 => ("access is denied", ""),
            429 => ("too many requests", "try again later; for a higher rate limit, "),
            _ => ("the request failed", ""),
        };
        let error = self.http.error(&format!("{host}: {why} (status {status}{code})"));
        let is_about_login = matches!(status, 401 | 403 | 404 | 429);
        if is_about_login { error.hint(hint.to_owned() + &log_in_hint(host)) } else { error }
    }
}

fn origin(url: &Uri) -> Option<(String, String, u16)> {
    let scheme = url.scheme_str()?.to_owned();
    let port = url.port_u16().unwrap_or(if scheme == "https" { 443 } else { 80 });
    Some((scheme, url.host()?.to_lowercase(), port))
}
