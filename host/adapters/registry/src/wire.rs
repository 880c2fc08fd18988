//! Requests to a registry, and to where it leads. Whatever is secret goes to the registry alone,
//! and to the address where it has its tokens made.
use crate::{
    Access, Error, Reference,
    challenge::Challenge,
    credentials::{self, Login, log_in_hint},
    http::Http,
    location::resolve,
    token,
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

/// How often a registry may lead elsewhere.
const MOST_REDIRECTS: usize = 5;

/// How long a registry may think about what was sent to it: it may copy all of it elsewhere.
const STORING: Duration = Duration::from_secs(5 * 60);

/// What may be done with a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Right {
    Pull,
    Push,
}

/// One repository of one registry.
pub(crate) struct Wire<'a> {
    pub(crate) http: Http<'a>,
    right: Right,
    /// Once the registry asked for it.
    authorization: Option<HeaderValue>,
}

/// One request. Its body is there to be sent again.
pub(crate) struct Asked<'a> {
    pub(crate) method: Method,
    pub(crate) url: Uri,
    /// The types of answers, or of the body where there is one.
    pub(crate) kinds: &'a str,
    pub(crate) body: Option<&'a [u8]>,
}

impl<'a> Wire<'a> {
    pub(crate) fn new(
        reference: &'a Reference,
        access: &'a Access,
        right: Right,
    ) -> Result<Self, Error> {
        let patience = match right {
            Right::Pull => access.patience,
            Right::Push => access.patience.max(STORING),
        };
        Ok(Self { http: Http::new(reference, access, patience)?, right, authorization: None })
    }

    /// Gets something, wherever the registry has it. The answer is one of success.
    pub(crate) fn get(&mut self, path: &str, kinds: &str) -> Result<Response<Body>, Error> {
        let mut url = self.http.url(path)?;
        for _ in 0..=MOST_REDIRECTS {
            let answer =
                self.send(&Asked { method: Method::GET, url: url.clone(), kinds, body: None })?;
            match answer.status().as_u16() {
                301 | 302 | 303 | 307 | 308 => url = self.led(&url, &answer)?,
                200 => return self.plain(answer),
                _ => return Err(self.refused(answer)),
            }
        }
        Err(self.http.error(&format!("it leads elsewhere more than {MOST_REDIRECTS} times")))
    }

    /// Sends a request. What the registry asks for before it answers is given to it, and to nobody
    /// else: an address that it leads to knows by itself who may read.
    pub(crate) fn send(&mut self, asked: &Asked) -> Result<Response<Body>, Error> {
        let answer = self.once(asked)?;
        if answer.status() != StatusCode::UNAUTHORIZED || !self.is_own(&asked.url) {
            return Ok(answer);
        }
        let challenge = Challenge::of(answer.headers())
            .ok_or_else(|| self.http.error("it wants a login of a kind that isn't known here"))?;
        drop(answer);
        let host = &self.http.reference.host;
        let login = credentials::login(&self.http.access.docker, host)?;
        let has_login = login.is_some();
        self.authorization = Some(self.authorize(&challenge, login)?);
        let answer = self.once(asked)?;
        match answer.status() {
            // Some say so, too, where the repository isn't there.
            StatusCode::UNAUTHORIZED => {
                let why = if has_login {
                    "the login that is kept here doesn't give access to it"
                } else {
                    "it isn't there, or wants a login"
                };
                Err(self.http.error(why).hint(log_in_hint(host)))
            }
            _ => Ok(answer),
        }
    }

    fn authorize(&self, challenge: &Challenge, login: Option<Login>) -> Result<HeaderValue, Error> {
        let text = match (challenge, login) {
            (Challenge::Basic, Some(Login::Password { user, password })) => {
                token::basic(&user, &password)
            }
            (Challenge::Basic, _) => {
                return Err(self
                    .http
                    .error("the registry wants a name and a password")
                    .hint(log_in_hint(&self.http.reference.host)));
            }
            (Challenge::Bearer { realm, service }, login) => {
                let verbs = if self.right == Right::Push { "pull,push" } else { "pull" };
                let scope = format!("repository:{}:{verbs}", self.http.reference.repository);
                format!(
                    "Bearer {}",
                    token::get(&self.http, realm, service.as_deref(), &scope, login)?
                )
            }
        };
        let mut value = HeaderValue::from_str(&text)
            .map_err(|_| self.http.error("its login has characters that can't be sent"))?;
        value.set_sensitive(true);
        Ok(value)
    }

    fn once(&self, asked: &Asked) -> Result<Response<Body>, Error> {
        // What is compressed would be another digest, and a bomb.
        let mut request = Request::builder()
            .method(&asked.method)
            .uri(&asked.url)
            .header(ACCEPT_ENCODING, "identity");
        if !asked.kinds.is_empty() {
            let name = if asked.body.is_some() { CONTENT_TYPE } else { ACCEPT };
            request = request.header(name, asked.kinds);
        }
        if let Some(authorization) = self.authorization.as_ref().filter(|_| self.is_own(&asked.url))
        {
            request = request.header(AUTHORIZATION, authorization);
        }
        let answer = match asked.body {
            Some(body) => request.body(body).map(|request| self.http.agent.run(request)),
            None => request.body(()).map(|request| self.http.agent.run(request)),
        };
        let host = asked.url.host().unwrap_or_default();
        answer
            .map_err(|error| self.http.error(&error.to_string()))?
            .map_err(|error| self.http.error(&format!("{host}: {}", self.http.in_words(&error))))
    }

    /// Whether this address is the registry itself: scheme, host and port.
    fn is_own(&self, url: &Uri) -> bool {
        self.http.url("").is_ok_and(|own| origin(&own) == origin(url))
    }

    /// Where an answer leads.
    pub(crate) fn led(&self, from: &Uri, answer: &Response<Body>) -> Result<Uri, Error> {
        let location = answer.headers().get(LOCATION).and_then(|value| value.to_str().ok());
        let location =
            location.ok_or_else(|| self.http.error("it leads elsewhere, and not where"))?;
        self.http.allowed(&resolve(from, location), "leads to")
    }

    /// An answer whose body is what was asked for, byte by byte.
    fn plain(&self, answer: Response<Body>) -> Result<Response<Body>, Error> {
        let encoding = answer.headers().get(CONTENT_ENCODING);
        match encoding.map(|value| String::from_utf8_lossy(value.as_bytes())) {
            Some(other) if other != "identity" => Err(self.http.error(&format!(
                "the registry compresses its answer ({}), though it was asked not to",
                crate::error::short(&other)
            ))),
            _ => Ok(answer),
        }
    }

    /// Why an answer isn't one of success.
    pub(crate) fn refused(&self, answer: Response<Body>) -> Error {
        let status = answer.status().as_u16();
        let code = token::code(answer).map(|code| format!(", {code}")).unwrap_or_default();
        let host = &self.http.reference.host;
        let (why, hint) = match status {
            404 => {
                ("it isn't there", "check the name and the tag; a private one may need a login: ")
            }
            401 | 403 => ("access is denied", ""),
            429 => ("too much was asked", "try again later; who is logged in may ask more: "),
            _ => ("something is wrong there", ""),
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
