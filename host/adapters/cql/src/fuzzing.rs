//! The decoders, for a fuzzer: whatever the bytes are, none may panic or allocate without bound.
use crate::{
    response_frame::Frame, row_decoder::ResultPage, server_events::ServerEvent,
    statement_error::StatementError, statement_result::ResultReader,
};
use bytes::Bytes;
use scylla_cql::frame::response::{ResponseOpcode, Supported};
use std::{
    pin::pin,
    task::{Context, Poll, Waker},
};

/// Reads a frame, and its body as an event, an error and the node's options.
pub fn frame(mut bytes: &[u8]) {
    let read = pin!(Frame::read(&mut bytes)).poll(&mut Context::from_waker(Waker::noop()));
    if let Poll::Ready(Ok(frame)) = read {
        drop(ServerEvent::decode(&frame.body));
        drop(StatementError::read(&frame.body));
        drop(
            frame
                .expect_body(ResponseOpcode::Supported)
                .map(|it| Supported::deserialize(&mut &*it)),
        );
    }
}

/// Reads the result of any statement. Then reads a page of three columns, and each value as every
/// type.
pub fn rows(bytes: &[u8]) {
    let mut reader = ResultReader::new(100);
    reader.add_page(bytes);
    reader.result.rows.iter().flatten().for_each(|value| drop((value.text(), value.json())));
    let Ok(page) = ResultPage::<3>::read(&Bytes::copy_from_slice(bytes)) else { return };
    for cell in page.rows.iter().flatten() {
        drop((cell.text(), cell.count(), cell.uuid(), cell.inet(), cell.texts(), cell.map()));
    }
}
