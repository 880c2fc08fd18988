//! Reads pieces of the files that hold the nodes' output.
use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
};

/// Reads a piece of a file, or its end without an `offset`. Returns the piece's offset, the file's
/// size and the bytes. Blocks.
pub(crate) fn read_piece(
    path: &Path,
    offset: Option<u64>,
    limit: u64,
) -> io::Result<(u64, u64, Vec<u8>)> {
    let mut file = match File::open(path) {
        // A node that has printed nothing has no file.
        Err(error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            return Ok((0, 0, Vec::new()));
        }
        file => file?,
    };
    let size = file.metadata()?.len();
    let (offset, mut bytes) = (offset.unwrap_or(size.saturating_sub(limit)).min(size), Vec::new());
    file.seek(SeekFrom::Start(offset))?;
    file.take(limit.min(size - offset)).read_to_end(&mut bytes)?;
    Ok((offset, size, bytes))
}
