//! A form that a user has sent, and the way from it to the API.
use super::{
    fields::{Fields, path},
    login::User,
    page::PageContext,
};
use crate::{
    api::{Api, RequestBody},
    http::{
        listener::Peer,
        reply::{Reply, ReplyBody},
    },
    problem::Problem,
};
use bytes::Bytes;
use hyper::{
    Request,
    body::Incoming,
    http::request::{Builder, Parts},
};
use quorate_fleet::Refusal;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

pub(super) struct Submission<'a> {
    pub(super) api: &'a Api,
    pub(super) context: PageContext,
    pub(super) user: &'a User,
    pub(super) head: &'a Parts,
    pub(super) peer: &'a Peer,
    pub(super) form: Fields,
}

/// Begins a request to the API. `segments` are the path below `/api/v1`.
pub(super) fn api_request(method: &str, segments: &[&str], query: &str) -> Builder {
    Request::builder().method(method).uri(format!("/api/v1{}{query}", path(segments)))
}

impl Submission<'_> {
    async fn send(&self, request: Builder, body: RequestBody) -> Result<Reply, Problem> {
        let request = request.body(body).map_err(|why| Refusal::invalid("form", why))?;
        self.api.call_as(self.user.token.clone(), request, self.peer).await
    }

    /// Calls the API as the user, and returns the body of its answer.
    pub(super) async fn call(
        &self,
        request: Builder,
        body: &impl Serialize,
    ) -> Result<Bytes, Problem> {
        match self.send(request, RequestBody::Json(json!(body).to_string().into())).await?.body {
            ReplyBody::Whole(bytes) => Ok(bytes),
            ReplyBody::Stream(_) => Err(Problem::internal()),
        }
    }

    /// Calls the API as the user, and reads its answer.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        request: Builder,
        body: &impl Serialize,
    ) -> Result<T, Problem> {
        let json = serde_json::from_slice(&self.call(request, body).await?);
        json.and_then(|json: Value| T::deserialize(&json)).map_err(|_| Problem::internal())
    }

    pub(super) async fn upload(&self, digest: &str, body: Incoming) -> Result<Reply, Problem> {
        self.send(api_request("PUT", &["blobs", digest], ""), RequestBody::Incoming(body)).await
    }
}
