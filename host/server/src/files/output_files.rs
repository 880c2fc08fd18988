//! Reads pieces of the nodes' output: from this server's files, or else from the shared database.
use crate::{problem::Problem, state::State};
use quorate_ports::{JobId, NodeKey, OutputStream};
use quorate_store::output_path;
use std::{
    fs::File,
    io::{self, Cursor, Read, Seek, SeekFrom},
    sync::Arc,
};

/// A piece's offset, the output's size, and the piece's bytes.
pub(crate) type Piece = (u64, u64, Vec<u8>);

fn read_from(mut source: impl Read + Seek, offset: Option<u64>, limit: u64) -> io::Result<Piece> {
    let size = source.seek(SeekFrom::End(0))?;
    let (offset, mut bytes) = (offset.unwrap_or(size.saturating_sub(limit)).min(size), Vec::new());
    source.seek(SeekFrom::Start(offset))?;
    source.take(limit.min(size - offset)).read_to_end(&mut bytes)?;
    Ok((offset, size, bytes))
}

/// Reads a piece of an output, or its end without an `offset`.
pub(crate) async fn read_piece(
    state: &State,
    (job, node, stream): (&JobId, &NodeKey, OutputStream),
    offset: Option<u64>,
    limit: u64,
) -> Result<Piece, Problem> {
    if let Some(store) = state.session.shared_store()
        && let Some(stored) = store.stored_output(job, node, stream).await?
    {
        return read_from(Cursor::new(stored), offset, limit).map_err(Problem::storage);
    }
    let path = output_path(&state.session.home, job, node, stream);
    let read = tokio::task::spawn_blocking(move || match File::open(path) {
        // A node that has printed nothing has no file.
        Err(error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            Ok(Piece::default())
        }
        file => read_from(file?, offset, limit),
    });
    read.await.map_err(|_| Problem::internal())?.map_err(Problem::storage)
}

/// Returns the sizes of standard output and standard error of each node.
pub(crate) async fn sizes(
    state: Arc<State>,
    job: JobId,
    nodes: Vec<NodeKey>,
) -> Result<Vec<[u64; 2]>, Problem> {
    let stored = match state.session.shared_store() {
        Some(store) => store.stored_output_sizes(&job, &nodes).await?,
        None => vec![[None; 2]; nodes.len()],
    };
    let listed = tokio::task::spawn_blocking(move || {
        let size = |node: &NodeKey, stream, stored: Option<u64>| {
            let path = output_path(&state.session.home, &job, node, stream);
            stored.unwrap_or_else(|| path.metadata().map_or(0, |metadata| metadata.len()))
        };
        let both = |(node, [out, err]): (_, [_; 2])| {
            [size(node, OutputStream::Stdout, out), size(node, OutputStream::Stderr, err)]
        };
        nodes.iter().zip(stored).map(both).collect()
    });
    listed.await.map_err(|_| Problem::internal())
}
