//! Reads the body of a request, within limits on its size and its time.
use crate::problem::Problem;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::{
    StatusCode,
    body::{Body, Incoming},
};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The size limit of a JSON body.
const MAX_JSON_BYTES: u64 = 1 << 20;

/// The time that any body may take.
const BASE_TIME: Duration = Duration::from_secs(10);

/// A body gets one more second for this many bytes that have arrived.
const MIN_BYTES_PER_SECOND: u64 = 64 << 10;

pub(crate) struct BodyReader {
    body: Incoming,
    max_bytes: u64,
    pub(crate) bytes: u64,
    started: Instant,
}

impl BodyReader {
    pub(crate) fn new(body: Incoming, max_bytes: u64) -> Self {
        Self { body, max_bytes, bytes: 0, started: Instant::now() }
    }

    /// Returns the next piece; `None` at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, Problem> {
        loop {
            // With a Content-Length, this refuses the body before any of it is read.
            if self.bytes.saturating_add(self.body.size_hint().lower()) > self.max_bytes {
                let text = format!("the request is larger than {} MiB", self.max_bytes >> 20);
                let hint = "send less; upload a file as a blob, which may have 1024 MiB";
                return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", text, hint));
            }
            let allowed = BASE_TIME + Duration::from_secs(self.bytes / MIN_BYTES_PER_SECOND);
            let hint = "check the connection, and send the request again";
            let frame =
                timeout_at(self.started + allowed, self.body.frame()).await.map_err(|_| {
                    Problem::new(
                        StatusCode::REQUEST_TIMEOUT,
                        "too-slow",
                        "the request is too slow",
                        hint,
                    )
                })?;
            let frame = frame.transpose().map_err(|_| {
                Problem::new(StatusCode::BAD_REQUEST, "incomplete", "the request is cut off", hint)
            })?;
            match frame.map(|frame| frame.into_data()) {
                None => return Ok(None),
                Some(Ok(data)) => {
                    self.bytes += data.len() as u64;
                    if self.bytes <= self.max_bytes {
                        return Ok(Some(data));
                    }
                }
                // Trailers mean nothing here.
                Some(Err(_)) => {}
            }
        }
    }

    /// Reads a whole JSON body.
    pub(crate) async fn read_all(body: Incoming) -> Result<Vec<u8>, Problem> {
        let (mut reader, mut all) = (Self::new(body, MAX_JSON_BYTES), Vec::new());
        while let Some(piece) = reader.next().await? {
            all.extend_from_slice(&piece);
        }
        Ok(all)
    }
}
