//! One RMI connection. The server answers its calls one after the other.
use super::{
    call::{Call, MAX_EXCHANGE_BYTES},
    error::SessionError,
    reply::{Outcome, PING_ACK, ReplyDecoder, ReplyId},
};
use crate::serial::ProtocolError;
use quorate_dial::{ByteStream, TlsError};
use std::{io, pin::pin, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::mpsc,
    time::timeout,
};
use zeroize::Zeroizing;

/// The magic number, version 2, and the stream protocol.
pub(super) const GREETING: [u8; 7] = *b"JRMI\0\x02\x4b";
pub(super) const PROTOCOL_ACK: u8 = 0x4e;
pub(super) const TLS_ALERT: u8 = 0x15;
pub(super) const PING: u8 = 0x52;
pub(super) const DGC_ACK: u8 = 0x54;
/// The client's own host and port, both empty. It ends the handshake.
const NO_ENDPOINT: [u8; 6] = [0; 6];

const READ_BYTES: usize = 16 << 10;
/// A pause within the replies after which a ping is sent. OpenSSH's server uses Nagle's algorithm
/// until a command has run, and so holds back the rest until TCP acknowledges the start. That takes
/// 40 ms, unless data of ours carries the acknowledgement.
const STALL_TIME: Duration = Duration::from_millis(2);

/// The reason why a channel cannot be used again.
enum ChannelEnd {
    Closed,
    Invalid(ProtocolError),
}

/// A connection on which no call is in progress. It holds no read buffer.
pub(super) struct Channel {
    stream: Box<dyn ByteStream>,
    /// Messages that get no answer. They go out with the next call, because a small write of
    /// their own could hold that call back under Nagle's algorithm.
    unsent: Vec<u8>,
}

impl Channel {
    pub(super) async fn handshake(mut stream: Box<dyn ByteStream>) -> Result<Self, SessionError> {
        let failed = |cause: io::Error| TlsError::from_io(&cause);
        send(&mut stream, &GREETING).await;
        match stream.read_u8().await.map_err(failed)? {
            PROTOCOL_ACK => {}
            TLS_ALERT => return Err(SessionError::NeedsTls),
            _ => return Err(ProtocolError::NotRmi.into()),
        }
        // The client's host and port, as the server sees them.
        let host_bytes = stream.read_u16().await.map_err(failed)?;
        stream.read_exact(&mut vec![0; usize::from(host_bytes) + 4]).await.map_err(failed)?;
        Ok(Self { stream, unsent: NO_ENDPOINT.into() })
    }

    /// Sends all calls at once, and appends the outcomes of the first ones or of all. Returns the
    /// channel if every call was answered and it can be used again.
    ///
    /// This takes the channel, so that a cancelled call's reply never reaches a later caller.
    pub(super) async fn exchange(
        mut self,
        calls: &[Call],
        outcomes: &mut Vec<Outcome>,
    ) -> Result<Option<Self>, ProtocolError> {
        let mut messages = vec![self.unsent.as_slice()];
        messages.extend(calls.iter().map(|call| call.message.0.as_slice()));
        let bytes = Zeroizing::new(messages.concat());
        self.unsent.clear();
        let (mut reader, mut writer) = tokio::io::split(&mut self.stream);
        let (ping, mut pings) = mpsc::channel(1);
        let write = async {
            send(&mut writer, &bytes).await;
            while pings.recv().await.is_some() {
                send(&mut writer, &[PING]).await;
            }
            Ok(())
        };
        // A server whose replies are not read stops reading calls, so both must run together.
        let exchanged = tokio::try_join!(write, receive(&mut reader, calls, outcomes, ping));
        drop((reader, writer));
        match exchanged {
            Ok(_) => Ok(Some(self)),
            Err(ChannelEnd::Closed) => Ok(None),
            Err(ChannelEnd::Invalid(error)) => Err(error),
        }
    }

    /// Lets the server release the remote objects that it pinned for a reply.
    pub(super) fn acknowledge(&mut self, reply: &ReplyId) {
        self.unsent.push(DGC_ACK);
        self.unsent.extend(reply);
    }

    pub(super) async fn close(mut self) {
        send(&mut self.stream, &self.unsent).await;
        // An error means that the stream has ended already.
        let _ = self.stream.shutdown().await;
    }
}

/// Writes bytes and ignores a failure. The next read fails too, but first returns whatever the
/// server said before it closed the stream.
async fn send(writer: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) {
    if writer.write_all(bytes).await.is_ok() {
        let _ = writer.flush().await;
    }
}

/// Reads the replies to calls, and asks for a ping whenever they stall.
async fn receive(
    reader: &mut (impl AsyncRead + Unpin),
    calls: &[Call],
    outcomes: &mut Vec<Outcome>,
    ping: mpsc::Sender<()>,
) -> Result<(), ChannelEnd> {
    let (mut buffer, mut decoded_bytes, mut total_bytes) = (Vec::new(), 0, 0);
    for call in calls {
        let mut decoder = ReplyDecoder::new(call.has_result, call.max_reply_bytes);
        let outcome = loop {
            let mut rest = &buffer[decoded_bytes..];
            let outcome = decoder.advance(&mut rest).map_err(ChannelEnd::Invalid)?;
            decoded_bytes = buffer.len() - rest.len();
            if let Some(outcome) = outcome {
                break outcome;
            }
            buffer.drain(..std::mem::take(&mut decoded_bytes));
            total_bytes +=
                read_more(reader, &mut buffer, (total_bytes > 0).then_some(&ping)).await?;
            if total_bytes > MAX_EXCHANGE_BYTES {
                return Err(ChannelEnd::Invalid(ProtocolError::OverLimit(
                    MAX_EXCHANGE_BYTES >> 20,
                    "MiB",
                )));
            }
        };
        let ends_channel = outcome.ends_channel();
        outcomes.push(outcome);
        if ends_channel {
            return Err(ChannelEnd::Closed);
        }
    }
    let is_in_step = buffer[decoded_bytes..].iter().all(|byte| *byte == PING_ACK);
    is_in_step.then_some(()).ok_or(ChannelEnd::Closed)
}

/// Appends at least one byte to the buffer, and returns their number.
async fn read_more(
    reader: &mut (impl AsyncRead + Unpin),
    buffer: &mut Vec<u8>,
    ping: Option<&mpsc::Sender<()>>,
) -> Result<usize, ChannelEnd> {
    buffer.reserve(READ_BYTES);
    let mut read = pin!(async {
        reader.read_buf(buffer).await.ok().filter(|count| *count > 0).ok_or(ChannelEnd::Closed)
    });
    if let Some(ping) = ping {
        if let Ok(result) = timeout(STALL_TIME, &mut read).await {
            return result;
        }
        // An error means that a ping is due already.
        let _ = ping.try_send(());
    }
    read.await
}
