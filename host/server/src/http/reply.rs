//! Answers: whole ones, and streams of server-sent events.
use crate::problem::Problem;
use bytes::Bytes;
use hyper::{
    Response, StatusCode, Uri,
    body::{Body, Frame, SizeHint},
    header::HeaderValue,
};
use serde::Serialize;
use serde_json::json;
use std::{
    convert::Infallible,
    fmt::{Display, Write},
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};
use tokio::sync::mpsc;

/// The time after which a silent stream gets a comment, so that both ends notice a dead peer.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(15);

pub(crate) enum ReplyBody {
    Whole(Bytes),
    Stream(mpsc::Receiver<Bytes>),
}

impl Body for ReplyBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let next = match self.get_mut() {
            Self::Whole(bytes) => {
                Poll::Ready(Some(std::mem::take(bytes)).filter(|it| !it.is_empty()))
            }
            Self::Stream(pieces) => pieces.poll_recv(context),
        };
        next.map(|bytes| bytes.map(|bytes| Ok(Frame::data(bytes))))
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Whole(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Self::Stream(_) => SizeHint::new(),
        }
    }
}

pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    headers: Vec<(&'static str, String)>,
    pub(crate) body: ReplyBody,
    /// It is stored for its `Idempotency-Key` already.
    pub(crate) is_stored: bool,
}

impl Reply {
    fn new(content_type: &str, body: ReplyBody) -> Self {
        let headers = vec![("content-type", content_type.into())];
        Self { status: StatusCode::OK, headers, body, is_stored: false }
    }

    pub(crate) fn bytes(content_type: &str, bytes: impl Into<Bytes>) -> Self {
        Self::new(content_type, ReplyBody::Whole(bytes.into()))
    }

    /// Returns an object, with its keys in alphabetical order.
    pub(crate) fn json(object: &impl Serialize) -> Self {
        Self::bytes("application/json", json!(object).to_string() + "\n")
    }

    pub(crate) fn no_content() -> Self {
        Self { headers: Vec::new(), ..Self::bytes("", "") }.status(StatusCode::NO_CONTENT)
    }

    /// Returns a stream of events, and its sender.
    pub(crate) fn events() -> (Self, EventSender) {
        let (sender, pieces) = mpsc::channel(2);
        let reply = Self::new("text/event-stream", ReplyBody::Stream(pieces));
        // Tells nginx not to hold events back.
        (reply.header("x-accel-buffering", "no"), EventSender { sender, pending: String::new() })
    }

    pub(crate) fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    pub(crate) fn header(mut self, name: &'static str, value: impl Display) -> Self {
        self.headers.push((name, value.to_string()));
        self
    }

    /// Returns the answer for a problem. A redirect leads to the same path on the leader.
    pub(crate) fn for_problem(problem: Problem, request: &Uri) -> Self {
        let path = request.path_and_query().map_or("/", |path| path.as_str());
        match problem.leader_url.clone() {
            Some(url) => Self::from(problem).header("location", format!("{url}{path}")),
            None => problem.into(),
        }
    }

    pub(crate) fn into_response(self) -> Response<ReplyBody> {
        let mut response = Response::new(self.body);
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.insert("cache-control", HeaderValue::from_static("no-store"));
        headers.insert("x-content-type-options", HeaderValue::from_static("nosniff"));
        for (name, value) in self.headers {
            // The values are the server's own, and have no control characters.
            if let Ok(value) = HeaderValue::try_from(value) {
                if name == "set-cookie" {
                    headers.append(name, value);
                } else {
                    headers.insert(name, value);
                }
            }
        }
        response
    }
}

impl From<Problem> for Reply {
    fn from(problem: Problem) -> Self {
        let body = format!("{}\n", json!(problem.to_json()));
        let reply = Self::bytes("application/problem+json", body).status(problem.status);
        match problem.status {
            StatusCode::UNAUTHORIZED => reply.header("www-authenticate", "Bearer"),
            StatusCode::TOO_MANY_REQUESTS => reply.header("retry-after", 1),
            StatusCode::SERVICE_UNAVAILABLE => reply.header("retry-after", 5),
            _ => reply,
        }
    }
}

/// Writes server-sent events. A slow reader delays only its own stream.
pub(crate) struct EventSender {
    sender: mpsc::Sender<Bytes>,
    pending: String,
}

impl EventSender {
    /// Adds an event to those that the next [`flush`](Self::flush) sends. `json` is one line.
    pub(crate) fn add(&mut self, name: &str, id: Option<u64>, json: impl Display) {
        // Writing to a string cannot fail.
        let _ = id.map(|id| writeln!(self.pending, "id: {id}"));
        let _ = writeln!(self.pending, "event: {name}\ndata: {json}\n");
    }

    pub(crate) fn add_keep_alive(&mut self) {
        self.pending.push_str(":\n\n");
    }

    /// Sends the added events. Returns `false` if the reader is gone.
    pub(crate) async fn flush(&mut self) -> bool {
        match self.pending.is_empty() {
            true => !self.sender.is_closed(),
            false => self.sender.send(std::mem::take(&mut self.pending).into()).await.is_ok(),
        }
    }

    /// Completes when the reader is gone.
    pub(crate) async fn closed(&self) {
        self.sender.closed().await;
    }
}
