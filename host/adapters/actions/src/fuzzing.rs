//! The parser of what nodes print, for a fuzz target: it may refuse a text, and must not panic.
use crate::frames::{Frame, Frames};

/// What a node's attachment prints, with the mark `m`, in pieces of this length. Gives how many
/// bytes of output came of it.
pub fn frames(bytes: &[u8], piece: usize) -> usize {
    let mut frames = Frames::new("m");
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
