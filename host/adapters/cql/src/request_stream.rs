//! One stream to a CQL port: one request at a time, its response, and events in between. A separate
//! task owns the stream, so that a caller may cancel at any moment.
use crate::{
    error::{cql_error, unreadable},
    response_frame::{EVENT_STREAM, Frame, stream_error},
    server_events::ServerEvent,
};
use quorate_dial::ByteStream;
use quorate_ports::{CqlError, CqlErrorKind};
use scylla_cql::frame::{
    SerializedRequest,
    request::{Options, SerializableRequest},
    response::{ResponseOpcode, Supported},
};
use std::{convert::Infallible, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, split},
    sync::{broadcast, mpsc, oneshot, watch},
    time::{Instant, timeout},
};

/// Time after which an unused wire is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Events that may wait for their reader.
const EVENT_QUEUE_LEN: usize = 1024;

/// More events in a second than all nodes of the largest cluster cause.
const FLOOD: u32 = 10_000;

type PendingRequest = (SerializedRequest, oneshot::Sender<(Frame, Duration)>);

/// Handle of one stream to a CQL port. Dropping it closes the stream.
pub(crate) struct CqlWire {
    requests: mpsc::Sender<PendingRequest>,
    close_reason: watch::Receiver<Option<CqlError>>,
    events: watch::Sender<Option<broadcast::Sender<ServerEvent>>>,
}

impl CqlWire {
    /// Takes a stream over. An answer that takes longer than `limit` ends the wire.
    pub(crate) fn new(stream: Box<dyn ByteStream>, limit: Duration) -> Self {
        let (requests, requested) = mpsc::channel(1);
        let (ended, close_reason) = watch::channel(None);
        let (events, readers) = watch::channel(None);
        tokio::spawn(async move {
            let (reader, writer) = split(stream);
            let (answers, answered) = mpsc::channel(1);
            let Err(cause) = tokio::select! {
                biased;
                cause = read_frames(reader, answers, readers) => cause,
                cause = send_requests(writer, requested, answered, limit) => cause,
            };
            ended.send_replace(Some(cause));
        });
        Self { requests, close_reason, events }
    }

    /// Sends a request. Returns the response and the round-trip time.
    pub(crate) async fn timed_request(
        &self,
        request: &impl SerializableRequest,
    ) -> Result<(Frame, Duration), CqlError> {
        // Requests are short, and a frame says itself whether it is compressed.
        let bytes = SerializedRequest::make(request, None, false).map_err(unreadable)?;
        let (answer, answered) = oneshot::channel();
        // If the task is gone, `answer` is dropped.
        drop(self.requests.send((bytes, answer)).await);
        match answered.await {
            Ok(answer) => Ok(answer),
            Err(_) => Err(self.closed().await),
        }
    }

    pub(crate) async fn request(
        &self,
        request: &impl SerializableRequest,
    ) -> Result<Frame, CqlError> {
        Ok(self.timed_request(request).await?.0)
    }

    /// Asks which options the node supports.
    pub(crate) async fn options(&self) -> Result<Supported, CqlError> {
        let body = self.request(&Options).await?.expect_body(ResponseOpcode::Supported)?;
        // Each empty text of two bytes would take 24 here.
        let mut body = body.get(..64 << 10).unwrap_or(&body);
        Supported::deserialize(&mut body).map_err(unreadable)
    }

    pub(crate) fn is_open(&self) -> bool {
        !self.requests.is_closed()
    }

    /// Waits until the wire is closed and returns the reason.
    pub(crate) async fn closed(&self) -> CqlError {
        let mut end = self.close_reason.clone();
        let cause = end.wait_for(Option::is_some).await.ok().and_then(|cause| cause.clone());
        cause.unwrap_or_else(closed_locally)
    }

    /// Subscribes to future events. An earlier subscriber gets no more.
    pub(crate) fn events(&self) -> broadcast::Receiver<ServerEvent> {
        let (sender, receiver) = broadcast::channel(EVENT_QUEUE_LEN);
        self.events.send_replace(Some(sender));
        receiver
    }
}

fn closed_locally() -> CqlError {
    cql_error(CqlErrorKind::Closed, "quorate closed the CQL connection", "")
}

async fn read_frames(
    reader: impl AsyncRead + Unpin,
    answers: mpsc::Sender<Frame>,
    readers: watch::Receiver<Option<broadcast::Sender<ServerEvent>>>,
) -> Result<Infallible, CqlError> {
    let mut reader = BufReader::new(reader);
    let (mut second, mut events) = (Instant::now(), 0);
    loop {
        let frame = Frame::read(&mut reader).await?;
        if frame.stream != EVENT_STREAM {
            answers.send(frame).await.map_err(|_| closed_locally())?;
            // Wait until the response is taken: a node may close right after its last frame.
            drop(answers.reserve().await);
            continue;
        }
        if second.elapsed() > Duration::from_secs(1) {
            (second, events) = (Instant::now(), 0);
        }
        events += 1;
        if events > FLOOD {
            return Err(unreadable(format!("more than {FLOOD} events in one second")));
        }
        let event = ServerEvent::decode(&frame.expect_body(ResponseOpcode::Event)?);
        if let (Some(event), Some(readers)) = (event, &*readers.borrow()) {
            // The subscriber may be gone.
            let _ = readers.send(event);
        }
    }
}

async fn send_requests(
    mut writer: impl AsyncWrite + Unpin,
    mut requests: mpsc::Receiver<PendingRequest>,
    mut answers: mpsc::Receiver<Frame>,
    limit: Duration,
) -> Result<Infallible, CqlError> {
    let mut stream: i16 = 0;
    loop {
        let (mut request, answer) = tokio::select! {
            biased;
            _ = answers.recv() => return Err(unreadable("a response without a request")),
            request = timeout(IDLE_TIMEOUT, requests.recv()) => request.ok().flatten().ok_or_else(closed_locally)?,
        };
        request.set_stream(stream);
        let sent = Instant::now();
        let exchange = async {
            writer.write_all(request.get_data()).await.map_err(stream_error)?;
            writer.flush().await.map_err(stream_error)?;
            answers.recv().await.ok_or_else(closed_locally)
        };
        let frame = timeout(limit, exchange).await.map_err(|_| timeout_error(limit))??;
        if frame.stream != stream {
            return Err(unreadable("a response to a different request"));
        }
        // The caller may have given up.
        let _ = answer.send((frame, sent.elapsed()));
        stream = stream.checked_add(1).unwrap_or(0);
    }
}

pub(crate) fn timeout_error(limit: Duration) -> CqlError {
    let message = format!("the CQL port did not respond within {} ms", limit.as_millis());
    cql_error(CqlErrorKind::Unresponsive, message, "raise --cql-timeout to wait longer")
}
