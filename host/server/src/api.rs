//! The REST API. Each request passes the same steps: route, token, rate, role, query, body and
//! idempotency key. Only then does its handler see it.
mod audit;
mod blob_upload;
mod call;
mod check_ins;
mod clusters;
mod cql_requests;
mod findings;
mod groups;
mod idempotency;
mod inspection;
mod job_details;
mod openapi;
mod people;
mod plugins;
mod provider_change;
mod query;
mod queues;
mod released_cli;
mod restore_review;
mod route;
mod routes;
mod runbooks;
mod schedules;
mod schemas;
mod servers;
mod stored_backups;
mod task_control;
mod task_stream;
mod tasks;
mod templates;
mod token_admin;
mod token_work;
mod waivers;

use crate::{
    http::{
        body::BodyReader,
        cross_site,
        listener::{Handler, Peer},
        rate_limit::RateLimit,
        reply::Reply,
    },
    problem::Problem,
    requests::tokens::{authenticate, check_login},
    state::{Lifecycle, State},
};
use bytes::Bytes;
use call::{Call, Payload};
use hyper::{Method, Request, StatusCode, body::Incoming, header};
use idempotency::KeysInUse;
use query::Query;
use quorate_fleet::Token;
use quorate_ports::BoxFuture;
use route::{Access, Action, Input, Route, RouteHandler};
use routes::ROUTES;
use std::{sync::Arc, time::Instant};
use tokio::sync::Semaphore;

/// The number of requests that may wait for a cluster's nodes at a time.
const MAX_INSPECTIONS: usize = 16;

/// The body of a request.
pub(crate) enum RequestBody {
    /// A body that is still to be read from the connection.
    Incoming(Incoming),
    /// JSON that the dashboard has made from a form.
    Json(Vec<u8>),
}

pub(crate) struct Api {
    state: Arc<State>,
    document: Bytes,
    /// By token.
    requests: RateLimit,
    /// Requests without a valid token, by address.
    failed_logins: RateLimit,
    /// Check-ins that change a report, by machine.
    reports: RateLimit,
    keys: KeysInUse,
    inspections: Arc<Semaphore>,
}

pub(crate) fn too_many(text: &str) -> Problem {
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "rate-limit", text, "wait a second and try again")
}

impl Handler for Api {
    fn handle(
        self: Arc<Self>,
        request: Request<Incoming>,
        peer: Peer,
    ) -> BoxFuture<'static, Reply> {
        Box::pin(async move {
            let (route, names) = match find_route(request.method(), request.uri().path()) {
                Ok(found) => found,
                Err(reply) => return reply,
            };
            // A monitor must get its metrics while the database is down.
            if route.path.starts_with("/api/")
                && let Err(problem) = self.state.refresh().await
            {
                return problem.into();
            }
            let uri = request.uri().clone();
            match route.action {
                Action::Live => Reply::bytes("text/plain", "ok\n"),
                Action::Ready => self.readiness().unwrap_or_else(Reply::from),
                Action::Document => Reply::bytes("application/json", self.document.clone()),
                Action::LogIn => self.log_in(request, &peer).await.unwrap_or_else(Reply::from),
                Action::CheckIn => {
                    self.check_in(route, request, &peer).await.unwrap_or_else(Reply::from)
                }
                Action::Call(access, handler) => {
                    // A browser sends its client certificate with the requests of any site.
                    let token = cross_site::check(request.headers()).and_then(|()| {
                        let secret = request.headers().get(header::AUTHORIZATION);
                        let (secret, now) = (secret.map(|it| it.as_bytes()), self.state.now());
                        let fleet = self.state.fleet();
                        let token = authenticate(&fleet, secret, peer.certificate.as_deref(), now)?;
                        check_login(&self.state, &fleet, token)
                    });
                    let request = request.map(RequestBody::Incoming);
                    let called =
                        self.call((route, names), (access, handler), token, request, &peer);
                    called.await.unwrap_or_else(|problem| Reply::for_problem(problem, &uri))
                }
            }
        })
    }
}

/// Returns the route of a request, and the names in its path.
fn find_route(method: &Method, path: &str) -> Result<(&'static Route, Vec<String>), Reply> {
    let mut allowed = Vec::new();
    for route in ROUTES {
        match route.names_in(path) {
            Some(names) if route.method == method.as_str() => return Ok((route, names)),
            Some(_) => allowed.push(route.method),
            None => {}
        }
    }
    let hint = "/api/v1/openapi.json describes the API";
    Err(match allowed.join(", ") {
        allowed if allowed.is_empty() => {
            Problem::new(StatusCode::NOT_FOUND, "unknown-path", "there is no such path", hint)
                .into()
        }
        allowed => {
            let text = format!("this path accepts only {allowed}");
            let problem = Problem::new(StatusCode::METHOD_NOT_ALLOWED, "wrong-method", text, hint);
            Reply::from(problem).header("allow", allowed)
        }
    })
}

impl Api {
    pub(crate) fn new(state: Arc<State>) -> Self {
        let rate = f64::from(state.options.rate_limit);
        Self {
            document: openapi::document(ROUTES).to_string().into(),
            state,
            requests: RateLimit::new(rate, 2.0 * rate),
            failed_logins: RateLimit::new(rate / 10.0, rate / 5.0 + 1.0),
            reports: RateLimit::new(1.0 / 60.0, 5.0),
            keys: KeysInUse::default(),
            inspections: Arc::new(Semaphore::new(MAX_INSPECTIONS)),
        }
    }

    fn readiness(&self) -> Result<Reply, Problem> {
        // The cause is only in the log, since this route needs no token.
        if self.state.stall().is_some() {
            return Err(Problem::storage("the last write to the journal failed"));
        }
        let own = self.state.membership.as_ref();
        if own.is_some_and(|own| self.state.fleet().drained.contains(&own.name)) {
            let (status, hint) = (StatusCode::SERVICE_UNAVAILABLE, "use another server");
            return Err(Problem::new(status, "drained", "the server is drained", hint));
        }
        if self.state.lifecycle() != Lifecycle::Serving {
            let (status, hint) = (StatusCode::SERVICE_UNAVAILABLE, "wait for its next start");
            return Err(Problem::new(status, "shutting-down", "the server is shutting down", hint));
        }
        Ok(Reply::bytes("text/plain", "ok\n"))
    }

    /// Counts a request against the rate of its token, or of its address if it has no valid token.
    pub(crate) fn limit_rate(
        &self,
        token: Result<Token, Problem>,
        peer: &Peer,
    ) -> Result<Token, Problem> {
        match token {
            Err(_) if !self.failed_logins.allows(&peer.address.to_string(), Instant::now()) => {
                Err(too_many("too many requests without a valid token"))
            }
            Ok(token) if !self.requests.allows(&token.name, Instant::now()) => {
                Err(too_many("too many requests with this token"))
            }
            token => token,
        }
    }

    /// Answers `quorate login`, which has no token yet.
    async fn log_in(&self, request: Request<Incoming>, peer: &Peer) -> Result<Reply, Problem> {
        if !self.failed_logins.allows(&peer.address.to_string(), Instant::now()) {
            return Err(too_many("too many requests without a valid token"));
        }
        Query::parse(request.uri().query().unwrap_or_default(), &[])?;
        let body = BodyReader::read_all(request.into_body()).await?;
        people::log_in(&self.state, &body, peer).await
    }

    /// Answers a machine, which has a key of its own instead of a token.
    async fn check_in(
        &self,
        route: &Route,
        request: Request<Incoming>,
        peer: &Peer,
    ) -> Result<Reply, Problem> {
        let reviewed = self.state.fleet().check_is_reviewed();
        // With this status, the machine tries again.
        reviewed
            .map_err(|why| Problem { status: StatusCode::SERVICE_UNAVAILABLE, ..why.into() })?;
        let (head, body) = request.into_parts();
        let credentials = match check_ins::authenticate(&self.state, &head.headers) {
            Ok(credentials) => credentials,
            Err(problem) => {
                let problem = self.limit_rate(Err(problem.clone()), peer).err().unwrap_or(problem);
                self.audit_refusal((route.method, route.path), &problem, None, peer).await;
                return Err(problem);
            }
        };
        if !self.requests.allows(&credentials.key_digest, Instant::now()) {
            return Err(too_many("too many requests with this key"));
        }
        Query::parse(head.uri.query().unwrap_or_default(), route.query)?;
        let body = BodyReader::read_all(body).await?;
        check_ins::check_in(&self.state, &self.reports, credentials, &body).await
    }

    /// Answers a request of the dashboard, which has authenticated its user.
    pub(crate) async fn call_as(
        &self,
        token: Token,
        request: Request<RequestBody>,
        peer: &Peer,
    ) -> Result<Reply, Problem> {
        let found = find_route(request.method(), request.uri().path());
        let (route, names) = found.map_err(|_| Problem::internal())?;
        let Action::Call(access, handler) = route.action else { return Err(Problem::internal()) };
        self.call((route, names), (access, handler), Ok(token), request, peer).await
    }

    async fn call(
        &self,
        (route, names): (&'static Route, Vec<String>),
        (access, handler): (Access, RouteHandler),
        token: Result<Token, Problem>,
        request: Request<RequestBody>,
        peer: &Peer,
    ) -> Result<Reply, Problem> {
        let by = token.as_ref().ok().map(|token| token.name.clone());
        let result = async {
            let token = self.limit_rate(token, peer)?;
            access.check(&token)?;
            restore_review::check_request(&self.state.fleet(), route, &token)?;
            self.run((route, names), handler, token, request).await
        };
        let result = result.await;
        if let Err(problem) = &result {
            self.audit_refusal((route.method, route.path), problem, by, peer).await;
        }
        result
    }

    async fn run(
        &self,
        (route, names): (&'static Route, Vec<String>),
        handler: RouteHandler,
        token: Token,
        request: Request<RequestBody>,
    ) -> Result<Reply, Problem> {
        let (head, body) = request.into_parts();
        let query = Query::parse(head.uri.query().unwrap_or_default(), route.query)?;
        let payload = match (route.input, body) {
            (_, RequestBody::Json(bytes)) => Payload::Json(bytes),
            (Input::Nothing, _) => Payload::Json(Vec::new()),
            (Input::Json(_) | Input::OptionalJson(_), RequestBody::Incoming(body)) => {
                Payload::Json(BodyReader::read_all(body).await?)
            }
            (Input::Bytes, RequestBody::Incoming(body)) => {
                Payload::Stream(Arc::new(Some(body).into()))
            }
        };
        let mut call = Call {
            state: self.state.clone(),
            inspections: self.inspections.clone(),
            all_groups: token.clone(),
            token,
            names,
            query,
            headers: head.headers,
            payload,
            reply_key: None,
            has_provisional_reply: Arc::default(),
        };
        if route.method == "POST" {
            call.reply_key = idempotency::key_of(&call, head.uri.path())?;
        }
        groups::run(call, route, handler, &self.keys).await
    }

    /// Records a request that was refused for its token.
    pub(crate) async fn audit_refusal(
        &self,
        (method, route): (&str, &str),
        problem: &Problem,
        by: Option<String>,
        peer: &Peer,
    ) {
        if matches!(problem.status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            let caller = (by, peer.address.to_string());
            crate::audit::note_refusal(&self.state, (method, route), problem, caller).await;
        }
    }
}
