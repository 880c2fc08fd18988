//! A wire that is logged in, and takes queries.
use crate::{
    error::unreadable,
    rows::{Cell, MOST, Page},
    wire::Wire,
};
use quorate_ports::CqlError;
use scylla_cql::frame::{
    request::query::{PagingState, Query, QueryParameters},
    response::ResponseOpcode,
    types::Consistency,
};
use std::time::Instant;

/// Rows of a page: with 256 tokens each some 3 MB.
const PAGE: usize = 500;

/// Most bytes of a table. The tokens of 3,000 nodes with 256 each are 18 MB.
const LARGEST: usize = 64 << 20;

pub(crate) struct Session {
    pub(crate) wire: Wire,
    pub(crate) is_scylla: bool,
}

impl Session {
    /// These columns of all rows. `from` is a table, and perhaps a `WHERE`.
    pub(crate) async fn select<const N: usize>(
        &self,
        columns: [&str; N],
        from: &str,
    ) -> Result<Vec<[Cell; N]>, CqlError> {
        let mut query = Query {
            contents: format!("SELECT {} FROM {from}", columns.join(", ")).into(),
            parameters: QueryParameters {
                consistency: Consistency::One,
                page_size: Some(PAGE as i32),
                ..QueryParameters::default()
            },
        };
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let (table, started) = (from.split(' ').next().unwrap_or(from), Instant::now());
        for _ in 0..MOST / PAGE {
            let body = self.wire.request(&query).await?.body_of(ResponseOpcode::Result)?;
            let page = Page::read(&body)?;
            bytes += body.len();
            rows.extend(page.rows);
            match page.paging_state {
                _ if bytes > LARGEST || rows.len() > MOST => break,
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
        Err(unreadable(format!("the rows of {from} don't end")))
    }

    /// These columns of the node's row in `system.local`.
    pub(crate) async fn local<const N: usize>(
        &self,
        columns: [&str; N],
    ) -> Result<[Cell; N], CqlError> {
        let row = self.select(columns, "system.local WHERE key = 'local'").await?.pop();
        row.ok_or_else(|| unreadable("system.local has no row"))
    }
}
