//! `Idempotency-Key`: a repeated POST gets the first answer, and changes nothing.
use super::{
    call::{Call, to_stored},
    route::RouteHandler,
    tasks::with_location,
};
use crate::{
    digest::sha256_hex,
    http::reply::Reply,
    live::lock,
    problem::Problem,
    state::Change,
    store::{ReplyKey, StoredReply},
};
use hyper::StatusCode;
use serde_json::Value;
use std::{collections::HashSet, sync::Mutex};

const MAX_KEY_BYTES: usize = 255;

/// Returns the key of a request to a path, if it has one.
pub(super) fn key_of(call: &Call, path: &str) -> Result<Option<ReplyKey>, Problem> {
    let Some(key) = call.header("idempotency-key") else { return Ok(None) };
    if key.is_empty() || key.len() > MAX_KEY_BYTES {
        let text = format!("Idempotency-Key must have 1 to {MAX_KEY_BYTES} bytes");
        return Err(Problem::new(StatusCode::BAD_REQUEST, "invalid-header", text, "use a UUID"));
    }
    let request = sha256_hex(&[path.as_bytes(), b"\n", call.body()].concat());
    Ok(Some(ReplyKey { token: call.token.digest.clone(), key, request }))
}

/// The tokens and keys of the requests that are in progress.
#[derive(Default)]
pub(super) struct KeysInUse(Mutex<HashSet<(String, String)>>);

/// Frees a key when its request ends, even by a panic.
struct KeyGuard<'a>(&'a KeysInUse, (String, String));

impl Drop for KeyGuard<'_> {
    fn drop(&mut self) {
        lock(&self.0.0).remove(&self.1);
    }
}

fn replay(stored: StoredReply, key: &ReplyKey) -> Result<Reply, Problem> {
    // The digest of a request that may hold a password is not stored.
    if !stored.key.request.is_empty() && stored.key.request != key.request {
        let (text, hint) = ("this Idempotency-Key came with another request", "use a new key");
        return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "key-reused", text, hint));
    }
    let status = StatusCode::from_u16(stored.status).map_err(Problem::storage)?;
    let media = if status.is_success() { "application/json" } else { "application/problem+json" };
    let body: Value = serde_json::from_str(&stored.body).unwrap_or_default();
    let reply =
        Reply::bytes(media, stored.body).status(status).header("idempotency-replayed", true);
    Ok(with_location(reply, &body))
}

impl KeysInUse {
    /// Runs a handler, unless the request's key has an answer. A refusal is not stored, because it
    /// changed nothing.
    pub(super) async fn run_once(
        &self,
        call: Call,
        handler: RouteHandler,
    ) -> Result<Reply, Problem> {
        let Some(key) = call.reply_key.clone() else { return handler(call).await };
        let id = (key.token.clone(), key.key.clone());
        if !lock(&self.0).insert(id.clone()) {
            return Err(Problem::key_in_use());
        }
        let (_guard, state) = (KeyGuard(self, id), call.state.clone());
        if let Some(stored) = state.reader.reply(key.clone(), state.now()).await? {
            return replay(stored, &key);
        }
        let reply = handler(call).await?;
        if !reply.is_stored {
            let change = Change { records: Vec::new(), reply: to_stored(key, &reply) };
            // The work is done, and the caller must learn that. A failure here is logged.
            let _ = state.commit(None, |_, _| Ok((change, ()))).await;
        }
        Ok(reply)
    }
}
