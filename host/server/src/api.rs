//! The REST API. Each request passes the same steps: route, token, rate, role, query, body and
//! idempotency key. Only then does its handler see it.
mod audit;
mod blob_upload;
mod call;
mod clusters;
mod cql_requests;
mod idempotency;
mod inspection;
mod job_details;
mod openapi;
mod query;
mod queues;
mod route;
mod routes;
mod schedules;
mod task_control;
mod task_stream;
mod tasks;
mod token_admin;

use crate::{
    http::{
        body::BodyReader,
        listener::{Handler, Peer},
        rate_limit::RateLimit,
        reply::Reply,
    },
    problem::Problem,
    state::{Lifecycle, State},
    tokens::authenticate,
};
use bytes::Bytes;
use call::{Call, Payload};
use hyper::{Method, Request, StatusCode, body::Incoming, header};
use idempotency::KeysInUse;
use query::Query;
use quorate_fleet::{Record, Token};
use quorate_ports::BoxFuture;
use route::{Access, Action, Input, Route, RouteHandler};
use routes::ROUTES;
use std::{
    sync::{Arc, atomic::Ordering},
    time::Instant,
};
use tokio::sync::Semaphore;

/// The number of requests that may wait for a cluster's nodes at a time.
const MAX_INSPECTIONS: usize = 16;

pub(crate) struct Api {
    state: Arc<State>,
    document: Bytes,
    /// By token.
    requests: RateLimit,
    /// Requests without a valid token, by address.
    failed_logins: RateLimit,
    /// Audit records of refusals, by token. All callers without one share a bucket.
    refusals: RateLimit,
    keys: KeysInUse,
    inspections: Arc<Semaphore>,
}

fn too_many(text: &str) -> Problem {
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
            match route.action {
                Action::Live => Reply::bytes("text/plain", "ok\n"),
                Action::Ready => self.readiness().unwrap_or_else(Reply::from),
                Action::Document => Reply::bytes("application/json", self.document.clone()),
                Action::Call(access, handler) => {
                    self.call((route, names), (access, handler), request, &peer).await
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
            refusals: RateLimit::new(0.1, 20.0),
            keys: KeysInUse::default(),
            inspections: Arc::new(Semaphore::new(MAX_INSPECTIONS)),
        }
    }

    fn readiness(&self) -> Result<Reply, Problem> {
        if self.state.is_stalled.load(Ordering::Relaxed) {
            return Err(Problem::storage("the last write to the journal failed"));
        }
        if self.state.lifecycle() != Lifecycle::Serving {
            let (status, hint) = (StatusCode::SERVICE_UNAVAILABLE, "wait for its next start");
            return Err(Problem::new(status, "shutting-down", "the server is shutting down", hint));
        }
        Ok(Reply::bytes("text/plain", "ok\n"))
    }

    async fn call(
        &self,
        (route, names): (&'static Route, Vec<String>),
        (access, handler): (Access, RouteHandler),
        request: Request<Incoming>,
        peer: &Peer,
    ) -> Reply {
        let secret = request.headers().get(header::AUTHORIZATION).map(|it| it.as_bytes());
        let certificate = peer.certificate.as_deref();
        let token = authenticate(&self.state.fleet(), secret, certificate, self.state.now());
        let by = token.as_ref().ok().map(|token| token.name.clone());
        let result = match token {
            Err(_) if !self.failed_logins.allows(&peer.address.to_string(), Instant::now()) => {
                Err(too_many("too many requests without a valid token"))
            }
            Err(problem) => Err(problem),
            Ok(token) if !self.requests.allows(&token.name, Instant::now()) => {
                Err(too_many("too many requests with this token"))
            }
            Ok(token) => match access.check(&token) {
                Ok(()) => self.run((route, names), handler, token, request).await,
                Err(refusal) => Err(refusal.into()),
            },
        };
        match result {
            Ok(reply) => reply,
            Err(problem) => {
                self.audit_refusal(route, &problem, by, peer).await;
                problem.into()
            }
        }
    }

    async fn run(
        &self,
        (route, names): (&'static Route, Vec<String>),
        handler: RouteHandler,
        token: Token,
        request: Request<Incoming>,
    ) -> Result<Reply, Problem> {
        let (head, body) = request.into_parts();
        let query = Query::parse(head.uri.query().unwrap_or_default(), route.query)?;
        let payload = match route.input {
            Input::Nothing => Payload::Json(Vec::new()),
            Input::Json(_) => Payload::Json(BodyReader::read_all(body).await?),
            Input::Bytes => Payload::Stream(Some(body).into()),
        };
        let mut call = Call {
            state: self.state.clone(),
            inspections: self.inspections.clone(),
            token,
            names,
            query,
            headers: head.headers,
            payload,
            reply_key: None,
        };
        if route.method != "POST" {
            return handler(call).await;
        }
        call.reply_key = idempotency::key_of(&call, head.uri.path())?;
        self.keys.run_once(call, handler).await
    }

    /// Records a request that was refused for its token. The rate is limited, or a stranger could
    /// fill the disk.
    async fn audit_refusal(
        &self,
        route: &Route,
        problem: &Problem,
        by: Option<String>,
        peer: &Peer,
    ) {
        let is_denied = matches!(problem.status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
        if !is_denied || !self.refusals.allows(by.as_deref().unwrap_or_default(), Instant::now()) {
            return;
        }
        let record = Record::Refused {
            method: route.method.into(),
            route: route.path.into(),
            status: problem.status.as_u16(),
            code: problem.code.into(),
            peer: peer.address.to_string(),
        };
        // The request is refused whether or not this is written, and a failure is logged.
        let _ = self.state.commit(by, |_, _| Ok((vec![record].into(), ()))).await;
    }
}
