//! A blocking client of the server's REST API.
use super::{
    connection_settings::{Credentials, ServerUrl},
    endpoints::{ANSWER_TIMEOUT, Endpoint, Endpoints},
    missing_cluster,
    received::Received,
    saved_login,
};
use crate::ui::stdout_stderr::eprint_line;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_engine::EngineError;
use quorate_rest::{Page, Problem};
use quorate_store::new_nonce;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::{
    fmt::Display,
    sync::Arc,
    time::{Duration, Instant},
};
use ureq::{
    AsSendBody, Body,
    http::{Request, Response},
};
use zeroize::Zeroizing;

/// The code of a request that has changed nothing, because its pool has no leader now.
const NO_LEADER: &str = "no-leader";

/// The time that a request waits for a leader. It covers a takeover with the default settings.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of redirects that one try follows.
const MAX_REDIRECTS: usize = 3;

/// The size limit of an answer in JSON.
const MAX_ANSWER_BYTES: u64 = 256 << 20;

/// The pauses before a request is repeated. A POST keeps its idempotency key.
const RETRY_PAUSES: [Duration; 3] =
    [Duration::from_millis(500), Duration::from_secs(1), Duration::from_secs(2)];

/// A failed request.
#[derive(Clone, Debug)]
pub(crate) struct ApiError {
    /// The problem's `code`; `None` if it is unknown what the server did with the request.
    pub(crate) code: Option<String>,
    /// The same request may succeed later.
    pub(crate) is_temporary: bool,
    pub(crate) error: Box<EngineError>,
}

impl ApiError {
    /// Returns `true` if the server does not have the route, because a later release added it.
    pub(crate) fn is_server_too_old(&self) -> bool {
        self.code.as_deref() == Some("unknown-path")
    }
}

impl From<ApiError> for EngineError {
    fn from(failure: ApiError) -> Self {
        *failure.error
    }
}

/// Makes a request until it succeeds, is refused, or has no tries left. An unanswered one is
/// repeated only if it `is_idempotent`.
fn repeat<T>(
    mut once: impl FnMut() -> Result<T, ApiError>,
    is_idempotent: bool,
    pause: impl Fn(Duration),
) -> Result<T, ApiError> {
    let (mut pauses, began, mut may_be_done) = (RETRY_PAUSES.into_iter(), Instant::now(), false);
    loop {
        let failure = match once() {
            // `send` has already waited for a leader.
            Err(failure) if failure.code.as_deref() == Some(NO_LEADER) && !may_be_done => {
                return Err(failure);
            }
            Err(failure) if failure.is_temporary => failure,
            result => return result,
        };
        // The server is still working on an earlier try, and will give its answer to a later one.
        let is_in_progress = failure.code.as_deref() == Some("key-in-use");
        may_be_done |= is_in_progress || failure.code.is_none();
        let next = match is_in_progress && began.elapsed() < ANSWER_TIMEOUT {
            true => Some(RETRY_PAUSES[1]),
            false => pauses.next().filter(|_| is_idempotent || failure.code.is_some()),
        };
        match next {
            Some(length) => pause(length),
            None => {
                return Err(ApiError { code: failure.code.filter(|_| !may_be_done), ..failure });
            }
        }
    }
}

/// Creates an error that gives this exit code.
pub(crate) fn error_with_exit_code(code: u8, text: &str) -> EngineError {
    match code {
        2 => EngineError::usage(text),
        5 => EngineError::lost(text),
        _ => EngineError::unreadable(text),
    }
}

/// Encodes a name for a path or a query.
pub(crate) fn encoded(name: &str) -> String {
    utf8_percent_encode(name, NON_ALPHANUMERIC).to_string()
}

/// Appends parameters to a path.
pub(crate) fn with_query<'a>(
    path: &str,
    query: impl IntoIterator<Item = (&'a str, String)>,
) -> String {
    query.into_iter().fold(path.to_owned(), |path, (name, value)| {
        format!("{path}{}{name}={}", if path.contains('?') { '&' } else { '?' }, encoded(&value))
    })
}

fn no_answer(url: &str, cause: &dyn Display) -> ApiError {
    let cause = cause.to_string();
    let is_tls = cause.contains("certificate");
    let hint = match is_tls {
        true if cause.contains("CaUsedAsEndEntity") => {
            "the server's certificate is marked as a CA; create a new one with the openssl option \
             `-addext basicConstraints=CA:FALSE`"
        }
        true => {
            "set QUORATE_SERVER_CA to the CA that signed the server's certificate, or to the \
             certificate if it is self-signed; the URL must use a host name from it"
        }
        false => "check that `quorate serve` runs there, and the URL's scheme and port",
    };
    let error = EngineError::unreadable(format!("no answer from {url}: {cause}"));
    ApiError { code: None, is_temporary: !is_tls, error: Box::new(error.hint(hint)) }
}

fn read_json(url: &str, response: &mut Response<Body>) -> Result<Value, ApiError> {
    let bytes = response.body_mut().with_config().limit(MAX_ANSWER_BYTES).read_to_vec();
    match bytes.map_err(|error| no_answer(url, &error))? {
        bytes if bytes.is_empty() => Ok(Value::Null),
        bytes => serde_json::from_slice(&bytes).map_err(|_| no_answer(url, &"it is not JSON")),
    }
}

/// Reads a successful answer. If that fails, it is unknown what the server did.
fn read_object<T: DeserializeOwned>(json: Value) -> Result<Received<T>, ApiError> {
    Received::read(json).map_err(|error| ApiError {
        code: None,
        is_temporary: false,
        error: Box::new(error),
    })
}

fn problem(url: &str, mut response: Response<Body>) -> ApiError {
    let status = response.status();
    let is_temporary = matches!(status.as_u16(), 429 | 502..=504);
    let problem = read_json(url, &mut response).unwrap_or_default();
    let Problem { code, detail, mut at, hint, argument, exit_code, .. } =
        Problem::deserialize(&problem).unwrap_or_default();
    if code.is_empty() {
        let cause = format!("HTTP status {status}, but not from quorate");
        return ApiError { is_temporary, ..no_answer(url, &cause) };
    }
    let error = match code.as_str() {
        "cluster-error" => EngineError::not_started(&detail),
        _ => error_with_exit_code(exit_code, &detail),
    };
    let error = match argument {
        Some(name) => error.for_argument(&name),
        None => error,
    };
    let missing = at.take_if(|_| code == "unknown-cluster");
    let steps = missing.map(|name| missing_cluster::hints(url, &name));
    let error = error.hints(hint.lines()).hints(steps.unwrap_or_default());
    ApiError {
        is_temporary: is_temporary || code == "key-in-use",
        code: Some(code).filter(|code| code != "unknown-outcome"),
        error: Box::new(error.at(at.unwrap_or_default())),
    }
}

/// A server or several of one database, with the caller's credentials. Paths are relative to
/// `/api/v1`.
#[derive(Clone)]
pub(crate) struct ApiClient {
    endpoints: Arc<Endpoints>,
    url: String,
    token: Option<Zeroizing<String>>,
    /// The time that a whole request may take. A request with such a limit is never repeated.
    time_limit: Option<Duration>,
    /// A request waits until its pool has a leader.
    waits: bool,
}

impl ApiClient {
    /// Creates a client with the token and the TLS files that the environment names.
    pub(crate) fn from_environment(url: &str) -> Result<Self, EngineError> {
        Self::with_credentials(url, &Credentials::Environment)
    }

    /// Creates a client, and reads the files of its credentials now.
    pub(crate) fn with_credentials(url: &str, from: &Credentials) -> Result<Self, EngineError> {
        let urls = ServerUrl::parse_list(url)?;
        let token = match from.read_token()? {
            None if !from.has_certificate() => saved_login::read(&urls)?,
            given => given,
        };
        Self::build(urls, token, from)
    }

    pub(crate) fn new(url: &str, token: Option<Zeroizing<String>>) -> Result<Self, EngineError> {
        Self::build(ServerUrl::parse_list(url)?, token, &Credentials::Environment)
    }

    fn build(
        urls: Vec<ServerUrl>,
        token: Option<Zeroizing<String>>,
        tls_files: &Credentials,
    ) -> Result<Self, EngineError> {
        let url = Vec::from_iter(urls.iter().map(|url| url.base.as_str())).join(",");
        let endpoints = Arc::new(Endpoints::new(urls, tls_files)?);
        Ok(Self { endpoints, url, token, time_limit: None, waits: true })
    }

    /// Returns a client that tries each request once, for at most this long.
    pub(crate) fn with_time_limit(self, limit: Duration) -> Self {
        Self { time_limit: Some(limit), waits: false, ..self }
    }

    /// Returns a client for a caller that waits for a takeover itself.
    pub(crate) fn without_waiting(self) -> Self {
        Self { waits: false, ..self }
    }

    /// Returns the URLs, with commas between them.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Sends a request to one server, and returns any answer.
    fn send_to(
        &self,
        server: &Endpoint,
        (method, path, headers): (&str, &str, &[(&str, &str)]),
        body: impl AsSendBody,
    ) -> Result<Response<Body>, ApiError> {
        let url = &server.url.base;
        let mut request = Request::builder().method(method).uri(format!("{url}/api/v1{path}"));
        if let Some(token) = &self.token {
            request = request.header("authorization", format!("Bearer {}", token.as_str()));
        }
        let request =
            headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let request = request.body(body).map_err(|error| no_answer(url, &error))?;
        let request = match self.time_limit {
            Some(_) => {
                server.agent.configure_request(request).timeout_global(self.time_limit).build()
            }
            None => request,
        };
        let answer = server.agent.run(request);
        server.set_is_serving(answer.as_ref().is_ok_and(|it| !it.status().is_server_error()));
        answer.map_err(|error| match (error, self.time_limit) {
            (ureq::Error::Timeout(_), Some(limit)) => {
                no_answer(url, &format!("timed out after {} s", limit.as_secs()))
            }
            (error, _) => no_answer(url, &error),
        })
    }

    /// Returns the leader that a redirect names, if it answers.
    fn follow(&self, from: &Endpoint, redirect: Response<Body>) -> Result<Arc<Endpoint>, ApiError> {
        let location = redirect.headers().get("location").and_then(|it| it.to_str().ok());
        let url = location.and_then(|it| it.split_once("/api/v1/")).map(|(url, _)| url.to_owned());
        let refusal = problem(&from.url.base, redirect);
        let Some(url) = url.filter(|_| refusal.code.as_deref() == Some("not-leader")) else {
            return Err(refusal);
        };
        let leader = self.endpoints.leader(&url).map_err(|error| {
            let text =
                format!("{}, but {url} cannot be used: {}", refusal.error.message, error.message);
            let hint = "add that server's URL to QUORATE_SERVER, after a comma";
            let error = EngineError::unreadable(text).hint(hint);
            ApiError { error: Box::new(error), ..refusal.clone() }
        })?;
        leader.check().map_err(|cause| {
            let mut failure = no_answer(&url, &cause);
            failure.error.message = format!("{}; {}", refusal.error.message, failure.error.message);
            let code = if failure.is_temporary { Some(NO_LEADER.into()) } else { refusal.code };
            ApiError { code, ..failure }
        })?;
        Ok(leader)
    }

    /// Sends a request to a server that answers, and from there to the leader if necessary.
    fn send_to_leader(
        &self,
        request: (&str, &str, &[(&str, &str)]),
        body: impl AsSendBody + Copy,
    ) -> Result<Response<Body>, ApiError> {
        let mut server = self.endpoints.choose().map_err(|why| no_answer("any server", &why))?;
        for _ in 0..MAX_REDIRECTS {
            server = match self.send_to(&server, request, body)? {
                answer if answer.status().is_success() => return Ok(answer),
                answer if answer.status() == 307 => self.follow(&server, answer)?,
                answer => return Err(problem(&server.url.base, answer)),
            };
        }
        let error = EngineError::unreadable(format!(
            "too many redirects; the last was to {}",
            server.url.base
        ))
        .hint("give each server an --advertise-url that reaches it, and no other server");
        Err(ApiError {
            code: Some("not-leader".into()),
            is_temporary: true,
            error: Box::new(error),
        })
    }

    /// Sends a request that is carried out at most once. Waits for a takeover. Returns a successful
    /// answer, with its body still to be read.
    pub(crate) fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: impl AsSendBody + Copy,
    ) -> Result<Response<Body>, ApiError> {
        let (began, mut has_warned) = (Instant::now(), false);
        loop {
            let failure = match self.send_to_leader((method, path, headers), body) {
                Err(failure) if self.waits && failure.code.as_deref() == Some(NO_LEADER) => failure,
                result => return result,
            };
            if began.elapsed() > LEADER_TIMEOUT {
                return Err(failure);
            }
            if began.elapsed() > RETRY_PAUSES[1] && !std::mem::replace(&mut has_warned, true) {
                eprint_line(&format!("quorate: waiting for a takeover: {}", failure.error.message));
            }
            std::thread::sleep(RETRY_PAUSES[0]);
        }
    }

    /// Sends a request, and returns the answer with its ETag. Repeats it only if that is harmless:
    /// a PUT or a DELETE that was done would fail the second time.
    pub(crate) fn call(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<&Value>,
    ) -> Result<(Value, Option<String>), ApiError> {
        let once = || {
            let mut response = match body {
                Some(body) => {
                    let headers = [headers, &[("content-type", "application/json")]].concat();
                    self.send(method, path, &headers, body.to_string().as_str())?
                }
                None => self.send(method, path, headers, ())?,
            };
            let etag =
                response.headers().get("etag").and_then(|it| it.to_str().ok()).map(str::to_owned);
            Ok((read_json(&self.url, &mut response)?, etag))
        };
        match self.time_limit {
            Some(_) => once(),
            None => repeat(once, matches!(method, "GET" | "POST"), std::thread::sleep),
        }
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<Received<T>, ApiError> {
        Ok(self.get_with_etag(path)?.0)
    }

    pub(crate) fn get_with_etag<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<(Received<T>, Option<String>), ApiError> {
        let (json, etag) = self.call("GET", path, &[], None)?;
        Ok((read_object(json)?, etag))
    }

    pub(crate) fn put<T: DeserializeOwned>(
        &self,
        path: &str,
        headers: &[(&str, &str)],
        body: &impl Serialize,
    ) -> Result<Received<T>, ApiError> {
        read_object(self.call("PUT", path, headers, Some(&json!(body)))?.0)
    }

    /// Posts with a new idempotency key, so that a repeat changes nothing twice.
    pub(crate) fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Received<T>, ApiError> {
        let random =
            || new_nonce().map(|nonce| nonce.0).map_err(|error| no_answer(&self.url, &error));
        let key = format!("{:016x}{:016x}", random()?, random()?);
        read_object(self.call("POST", path, &[("idempotency-key", &key)], Some(&json!(body)))?.0)
    }

    /// Returns the items of one page of a list, and the cursor of the next.
    pub(crate) fn page<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<(Vec<Received<T>>, Option<String>), ApiError> {
        let Page { items, next } = self.get::<Page>(path)?.into_object();
        Ok((items.into_iter().map(read_object).collect::<Result<_, _>>()?, next))
    }

    /// Passes the items of a list to `each`, page by page, until it returns `false`.
    pub(crate) fn for_each_item<T: DeserializeOwned>(
        &self,
        path: &str,
        mut each: impl FnMut(Received<T>) -> bool,
    ) -> Result<(), ApiError> {
        let mut cursor: Option<String> = None;
        loop {
            let (items, next) =
                self.page(&with_query(path, cursor.map(|text| ("cursor", text))))?;
            cursor = next;
            if !items.into_iter().all(&mut each) || cursor.is_none() {
                return Ok(());
            }
        }
    }

    /// Returns all items of a list.
    pub(crate) fn list<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Vec<Received<T>>, ApiError> {
        let mut all = Vec::new();
        self.for_each_item(&with_query(path, [("limit", "1000".into())]), |item| {
            all.push(item);
            true
        })?;
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Repeats a POST that gets these problems, and then a success. An empty code is no answer.
    fn post(codes: &[&str]) -> Result<(), Option<String>> {
        let mut problems = codes.iter().map(|code| ApiError {
            code: (!code.is_empty()).then(|| (*code).into()),
            is_temporary: true,
            error: Box::new(EngineError::unreadable("no")),
        });
        repeat(|| problems.next().map_or(Ok(()), Err), true, drop).map_err(|failure| failure.code)
    }

    #[test]
    fn request_that_may_be_done_is_never_reported_as_refused() {
        assert_eq!(post(&[&[""][..], &["key-in-use"; 20]].concat()), Ok(()));
        assert_eq!(post(&["", "busy", "busy", "busy"]), Err(None));
        assert_eq!(post(&["busy"; 4]), Err(Some("busy".into())));
    }
}
