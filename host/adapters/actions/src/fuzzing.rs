//! Fuzz entry point for the frame decoder, which may reject input but must not panic.
use crate::output_frames::{Frame, FrameDecoder};

/// Decodes `bytes` with the mark `m`, in chunks of `piece` bytes. Returns the number of output
/// bytes decoded.
pub fn frames(bytes: &[u8], piece: usize) -> usize {
    let mut frames = FrameDecoder::new("m");
    let mut output = 0;
    for piece in bytes.chunks(piece.max(1)) {
        frames.push(piece);
        loop {
            match frames.next() {
                Ok(Some(Frame::Data { bytes, .. })) => output += bytes.len(),
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(_) => return output,
            }
        }
    }
    output
}
