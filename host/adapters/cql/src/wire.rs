//! One stream to a CQL port: a request at a time, its answer, and the events in between. A task of
//! its own has the stream, so that a caller may give up at any moment.
use crate::{
    Stream,
    error::{error, unreadable},
    events::Event,
    frame::{EVENTS, Frame, broken},
};
use quorate_ports::{CqlError, CqlFault};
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

/// A wire that nobody has used for so long is closed.
const IDLE: Duration = Duration::from_secs(60);

/// Events that may wait for their reader.
const WAITING_EVENTS: usize = 1024;

/// More events in a second than all nodes of the largest cluster cause.
const FLOOD: u32 = 10_000;

type Request = (SerializedRequest, oneshot::Sender<(Frame, Duration)>);

/// Closed when it is dropped.
pub(crate) struct Wire {
    requests: mpsc::Sender<Request>,
    end: watch::Receiver<Option<CqlError>>,
    events: watch::Sender<Option<broadcast::Sender<Event>>>,
}

impl Wire {
    /// Takes a stream over. An answer that takes longer than `limit` ends the wire.
    pub(crate) fn new(stream: Box<dyn Stream>, limit: Duration) -> Self {
        let (requests, requested) = mpsc::channel(1);
        let (ended, end) = watch::channel(None);
        let (events, readers) = watch::channel(None);
        tokio::spawn(async move {
            let (reader, writer) = split(stream);
            let (answers, answered) = mpsc::channel(1);
            let Err(cause) = tokio::select! {
                biased;
                cause = read(reader, answers, readers) => cause,
                cause = ask(writer, requested, answered, limit) => cause,
            };
            ended.send_replace(Some(cause));
        });
        Self { requests, end, events }
    }

    /// The answer to a request, and how long it took from the sending.
    pub(crate) async fn timed(
        &self,
        request: &impl SerializableRequest,
    ) -> Result<(Frame, Duration), CqlError> {
        // Requests are short, and a frame says itself whether it is compressed.
        let bytes = SerializedRequest::make(request, None, false).map_err(unreadable)?;
        let (answer, answered) = oneshot::channel();
        // Where the task is gone, `answer` is dropped.
        drop(self.requests.send((bytes, answer)).await);
        match answered.await {
            Ok(answer) => Ok(answer),
            Err(_) => Err(self.ended().await),
        }
    }

    pub(crate) async fn request(
        &self,
        request: &impl SerializableRequest,
    ) -> Result<Frame, CqlError> {
        Ok(self.timed(request).await?.0)
    }

    /// What the node supports.
    pub(crate) async fn options(&self) -> Result<Supported, CqlError> {
        let body = self.request(&Options).await?.body_of(ResponseOpcode::Supported)?;
        // Each empty text of two bytes would take 24 here.
        let mut body = body.get(..64 << 10).unwrap_or(&body);
        Supported::deserialize(&mut body).map_err(unreadable)
    }

    pub(crate) fn is_open(&self) -> bool {
        !self.requests.is_closed()
    }

    /// Waits for the wire's end.
    pub(crate) async fn ended(&self) -> CqlError {
        let mut end = self.end.clone();
        let cause = end.wait_for(Option::is_some).await.ok().and_then(|cause| cause.clone());
        cause.unwrap_or_else(unused)
    }

    /// The events from now on. An earlier reader gets no more.
    pub(crate) fn events(&self) -> broadcast::Receiver<Event> {
        let (sender, receiver) = broadcast::channel(WAITING_EVENTS);
        self.events.send_replace(Some(sender));
        receiver
    }
}

fn unused() -> CqlError {
    error(CqlFault::Closed, "the CQL connection was closed here", "")
}

async fn read(
    reader: impl AsyncRead + Unpin,
    answers: mpsc::Sender<Frame>,
    readers: watch::Receiver<Option<broadcast::Sender<Event>>>,
) -> Result<Infallible, CqlError> {
    let mut reader = BufReader::new(reader);
    let (mut second, mut events) = (Instant::now(), 0);
    loop {
        let frame = Frame::read(&mut reader).await?;
        if frame.stream != EVENTS {
            answers.send(frame).await.map_err(|_| unused())?;
            // Waits until the answer is taken: a node may close right behind its last words.
            drop(answers.reserve().await);
            continue;
        }
        if second.elapsed() > Duration::from_secs(1) {
            (second, events) = (Instant::now(), 0);
        }
        events += 1;
        if events > FLOOD {
            return Err(unreadable(format!("more than {FLOOD} events came in a second")));
        }
        let event = Event::read(&frame.body_of(ResponseOpcode::Event)?);
        if let (Some(event), Some(readers)) = (event, &*readers.borrow()) {
            // Whoever subscribed may be gone.
            let _ = readers.send(event);
        }
    }
}

async fn ask(
    mut writer: impl AsyncWrite + Unpin,
    mut requests: mpsc::Receiver<Request>,
    mut answers: mpsc::Receiver<Frame>,
    limit: Duration,
) -> Result<Infallible, CqlError> {
    let mut stream: i16 = 0;
    loop {
        let (mut request, answer) = tokio::select! {
            biased;
            _ = answers.recv() => return Err(unreadable("an answer came to no request")),
            request = timeout(IDLE, requests.recv()) => request.ok().flatten().ok_or_else(unused)?,
        };
        request.set_stream(stream);
        let sent = Instant::now();
        let exchange = async {
            writer.write_all(request.get_data()).await.map_err(broken)?;
            writer.flush().await.map_err(broken)?;
            answers.recv().await.ok_or_else(unused)
        };
        let frame = timeout(limit, exchange).await.map_err(|_| mute(limit))??;
        if frame.stream != stream {
            return Err(unreadable("an answer came to another request"));
        }
        // Whoever asked may have given up.
        let _ = answer.send((frame, sent.elapsed()));
        stream = stream.checked_add(1).unwrap_or(0);
    }
}

pub(crate) fn mute(limit: Duration) -> CqlError {
    let message = format!("the CQL port gives no answer within {} ms", limit.as_millis());
    error(CqlFault::Mute, message, "--cql-timeout gives it longer")
}
