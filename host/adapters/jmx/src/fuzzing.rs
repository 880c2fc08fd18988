//! The decoders, for a fuzzer: whatever the bytes are, none may panic or allocate without bound.
use crate::{
    rmi::{
        reply::{Outcome, ReplyDecoder},
        stub::Stub,
    },
    serial::ProtocolError,
};

/// Reads a reply as a value, as attributes and as a stub.
///
/// # Panics
/// The result depends on how the bytes are cut into pieces.
pub fn reply(bytes: &[u8]) {
    let whole = decode_in_pieces(bytes, usize::MAX);
    // Compared as text, because NaN is not equal to itself.
    assert_eq!(format!("{whole:?}"), format!("{:?}", decode_in_pieces(bytes, 1)));
    if let Ok(Some(outcome)) = whole {
        drop((outcome.value(), outcome.attributes(&["LiveNodes", "LocalHostId", "Value"])));
        if let Outcome::Returned { graph, root, .. } = outcome {
            Stub::read(&graph, root);
        }
    }
}

/// Decodes a reply that arrives in pieces of this size. Returns `None` if it is incomplete.
pub(crate) fn decode_in_pieces(
    bytes: &[u8],
    size: usize,
) -> Result<Option<Outcome>, ProtocolError> {
    let (mut decoder, mut start, mut end) = (ReplyDecoder::new(true, 64 << 20), 0, 0);
    for piece in bytes.chunks(size) {
        end += piece.len();
        let mut rest = &bytes[start..end];
        if let Some(outcome) = decoder.advance(&mut rest)? {
            return Ok(Some(outcome));
        }
        start = end - rest.len();
    }
    Ok(None)
}
