//! A logged-in wire that runs queries.
use crate::{
    error::unreadable,
    request_stream::CqlWire,
    row_decoder::{Cell, MAX_ROWS, ResultPage},
};
use quorate_ports::CqlError;
use scylla_cql::frame::{
    request::query::{PagingState, Query, QueryParameters},
    response::ResponseOpcode,
    types::Consistency,
};
use std::time::Instant;

/// Rows of a page: with 256 tokens each some 3 MB.
const PAGE_ROWS: usize = 500;

/// Maximum size of a table. The tokens of 3,000 nodes with 256 each are 18 MB.
const MAX_TABLE_BYTES: usize = 64 << 20;

pub(crate) struct CqlSession {
    pub(crate) wire: CqlWire,
    pub(crate) is_scylla: bool,
}

impl CqlSession {
    /// Selects these columns of all rows. `from` is a table, optionally with a `WHERE`.
    pub(crate) async fn select<const N: usize>(
        &self,
        columns: [&str; N],
        from: &str,
    ) -> Result<Vec<[Cell; N]>, CqlError> {
        let mut query = Query {
            contents: format!("SELECT {} FROM {from}", columns.join(", ")).into(),
            parameters: QueryParameters {
                consistency: Consistency::One,
                page_size: Some(PAGE_ROWS as i32),
                ..QueryParameters::default()
            },
        };
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let (table, started) = (from.split(' ').next().unwrap_or(from), Instant::now());
        for _ in 0..MAX_ROWS / PAGE_ROWS {
            let body = self.wire.request(&query).await?.expect_body(ResponseOpcode::Result)?;
            let page = ResultPage::read(&body)?;
            bytes += body.len();
            rows.extend(page.rows);
            match page.paging_state {
                _ if bytes > MAX_TABLE_BYTES || rows.len() > MAX_ROWS => break,
                None => {
                    let ms = started.elapsed().as_millis();
                    tracing::debug!(%table, rows = rows.len(), ms, "table read");
                    return Ok(rows);
                }
                Some(state) => {
                    query.parameters.paging_state = PagingState::new_from_raw_bytes(state)
                }
            }
        }
        Err(unreadable(format!("{from} returns too many pages")))
    }

    /// Selects these columns of the node's row in `system.local`.
    pub(crate) async fn select_local<const N: usize>(
        &self,
        columns: [&str; N],
    ) -> Result<[Cell; N], CqlError> {
        let row = self.select(columns, "system.local WHERE key = 'local'").await?.pop();
        row.ok_or_else(|| unreadable("system.local has no row"))
    }
}
