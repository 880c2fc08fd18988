//! Response frames (`native_protocol_v4.spec`, sections 2 and 5). `scylla-cql` allocates whatever
//! length a peer names, so the lengths are checked here first.
use crate::{
    connect_errors::tls_error,
    error::{cql_error, sanitize, unreadable},
};
use bytes::Bytes;
use quorate_dial::TlsError;
use quorate_ports::{CqlError, CqlErrorKind};
use scylla_cql::frame::{
    Compression, flag, parse_response_body_extensions, response::ResponseOpcode, types,
};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Maximum size of a frame's body, compressed or not.
const MAX_BODY_BYTES: u32 = 8 << 20;

/// The first byte of an answer in version 4.
const RESPONSE_V4: u8 = 0x84;

/// The first byte of a TLS alert.
const TLS_ALERT: u8 = 0x15;

/// The stream of pushed events.
pub(crate) const EVENT_STREAM: i16 = -1;

/// The error code for a message that the node does not expect.
pub(crate) const PROTOCOL_ERROR: i32 = 0x000a;

/// One answer or event.
#[derive(Debug)]
pub(crate) struct Frame {
    pub(crate) stream: i16,
    pub(crate) opcode: ResponseOpcode,
    pub(crate) body: Bytes,
    pub(crate) warnings: Vec<String>,
}

impl Frame {
    pub(crate) async fn read(from: &mut (impl AsyncRead + Unpin)) -> Result<Self, CqlError> {
        match from.read_u8().await.map_err(stream_error)? {
            RESPONSE_V4 => {}
            TLS_ALERT => {
                return Err(cql_error(
                    CqlErrorKind::Refused,
                    "the CQL port requires TLS",
                    TLS_HINT,
                ));
            }
            0x81..=0x86 => return Err(unsupported_version()),
            other => return Err(unreadable(format!("a frame begins with {other:#04x}"))),
        }
        let flags = from.read_u8().await.map_err(stream_error)?;
        let stream = from.read_i16().await.map_err(stream_error)?;
        let opcode = from.read_u8().await.map_err(stream_error)?.try_into().map_err(unreadable)?;
        let mut body = vec![0; check_length(from.read_u32().await.map_err(stream_error)?)?];
        from.read_exact(&mut body).await.map_err(stream_error)?;
        if flags & flag::COMPRESSION != 0
            && let Some(length) = body.first_chunk()
        {
            check_length(u32::from_be_bytes(*length))?;
        }
        let plain = parse_response_body_extensions(flags, Some(Compression::Lz4), body.into());
        let plain = plain.map_err(unreadable)?;
        Ok(Self { stream, opcode, body: plain.body, warnings: plain.warnings })
    }

    /// Returns the code and text if the frame is an `ERROR`.
    pub(crate) fn as_error(&self) -> Option<(i32, &str)> {
        let body = &mut &*self.body;
        (self.opcode == ResponseOpcode::Error).then_some(())?;
        Some((types::read_int(body).ok()?, types::read_string(body).ok()?))
    }

    /// Returns the body if the frame has this opcode, and an error otherwise.
    pub(crate) fn expect_body(self, opcode: ResponseOpcode) -> Result<Bytes, CqlError> {
        const UNAUTHORIZED: i32 = 0x2100;
        const INVALID: i32 = 0x2200;
        Err(match self.as_error() {
            None if self.opcode == opcode => return Ok(self.body),
            None => unreadable(format!("expected {opcode:?}, got {:?}", self.opcode)),
            Some((PROTOCOL_ERROR, text)) if text.contains("version") => unsupported_version(),
            Some((UNAUTHORIZED, text)) => {
                cql_error(CqlErrorKind::Unsupported, sanitize(text), GRANT_HINT)
            }
            Some((INVALID, text)) => cql_error(CqlErrorKind::Unsupported, sanitize(text), ""),
            Some((code, text)) => {
                let message = format!("CQL error {code:#06x}: {}", sanitize(text));
                cql_error(CqlErrorKind::Refused, message, "")
            }
        })
    }
}

pub(crate) const TLS_HINT: &str =
    "if the node uses client encryption, add --cql-tls or --cql-ca FILE";

const GRANT_HINT: &str = "GRANT SELECT on the system_views tables listed in docs/reference/cql.md";

fn check_length(length: u32) -> Result<usize, CqlError> {
    match length <= MAX_BODY_BYTES {
        true => Ok(length as usize),
        false => Err(unreadable(format!(
            "a frame has {length} bytes, and the maximum is {MAX_BODY_BYTES}"
        ))),
    }
}

fn unsupported_version() -> CqlError {
    let message =
        "the node does not accept CQL protocol version 4, the only one that quorate supports";
    cql_error(
        CqlErrorKind::Refused,
        message,
        "set native_transport_allow_older_protocols: true in cassandra.yaml",
    )
}

/// Converts an I/O error of the stream. Under TLS 1.3 a node refuses a client's certificate only
/// after the handshake.
pub(crate) fn stream_error(cause: io::Error) -> CqlError {
    match TlsError::from_io(&cause) {
        refusal @ TlsError::Rejected(_) => tls_error(refusal),
        _ => cql_error(CqlErrorKind::Closed, "the CQL connection ended", ""),
    }
}
