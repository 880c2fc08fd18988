//! Frames: a header of nine bytes, and a body that may be compressed.
use std::io;

use super::body_codec::{BodyReader, BodyWriter};

pub(super) const VERSION: u8 = 4;
const RESPONSE: u8 = 0x80;
const COMPRESSED: u8 = 0x01;
const HEADER: usize = 9;
const MAX_REQUEST_BYTES: usize = 1 << 20;

/// A frame from a client.
pub(super) struct RequestFrame {
    pub(super) version: u8,
    pub(super) stream: i16,
    pub(super) opcode: u8,
    flags: u8,
    body: Vec<u8>,
}

impl RequestFrame {
    /// Takes the first frame out of `received`, once the frame is complete. Bytes of another
    /// protocol, such as TLS, are an error.
    pub(super) fn take(received: &mut Vec<u8>) -> io::Result<Option<Self>> {
        let Some(header) = received.first_chunk::<HEADER>().copied() else { return Ok(None) };
        let [version, flags, high, low, opcode, length @ ..] = header;
        let length = u32::from_be_bytes(length) as usize;
        if !(3..=6).contains(&version) || length > MAX_REQUEST_BYTES {
            return Err(io::Error::from(io::ErrorKind::InvalidData));
        }
        if received.len() < HEADER + length {
            return Ok(None);
        }
        let body = received.drain(..HEADER + length).skip(HEADER).collect();
        Ok(Some(Self { version, stream: i16::from_be_bytes([high, low]), opcode, flags, body }))
    }

    /// The plain body; `None` where the compression is broken or wasn't agreed on.
    pub(super) fn decompressed_body(&self, lz4: bool) -> Option<Vec<u8>> {
        if self.flags & COMPRESSED == 0 {
            return Some(self.body.clone());
        }
        let mut body = BodyReader(&self.body);
        let size = body.size().filter(|size| lz4 && *size <= MAX_REQUEST_BYTES)?;
        lz4_flex::block::decompress(body.0, size).ok().filter(|plain| plain.len() == size)
    }
}

/// A frame for a client.
pub(super) fn response(stream: i16, opcode: u8, body: Vec<u8>, lz4: bool) -> Vec<u8> {
    let (flags, body) = if lz4 { (COMPRESSED, compressed(&body)) } else { (0, body) };
    let [high, low] = stream.to_be_bytes();
    BodyWriter::default().raw(&[RESPONSE | VERSION, flags, high, low, opcode]).bytes(&body).finish()
}

fn compressed(body: &[u8]) -> Vec<u8> {
    BodyWriter::default().size(body.len()).raw(&lz4_flex::block::compress(body)).finish()
}
