//! A `QUERY` and its page of rows.
use super::body_codec::{BodyReader, BodyWriter};
use super::column_types::scalar;
use super::error_response::ErrorResponse;
use super::select_parser::SelectStatement;
use super::table_contents::QueryContext;
use super::table_schemas::{Column, SystemTable};

// The flags of a query.
const VALUES: u8 = 0x01;
const SKIP_METADATA: u8 = 0x02;
const PAGE_SIZE: u8 = 0x04;
const PAGING_STATE: u8 = 0x08;

// The kind and the flags of a result.
const ROWS: i32 = 2;
const ONE_TABLE: i32 = 0x01;
const MORE_PAGES: i32 = 0x02;
const NO_METADATA: i32 = 0x04;

pub(super) struct QueryRequest<'a> {
    statement: &'a str,
    metadata: bool,
    page_size: usize,
    /// The paging state: the key of the page's first row.
    first: usize,
}

impl<'a> QueryRequest<'a> {
    /// `None` where the body is malformed or has bound values.
    pub(super) fn read(mut body: BodyReader<'a>) -> Option<Self> {
        let statement = std::str::from_utf8(body.bytes()?).ok()?;
        let _consistency = body.short()?;
        let flags = body.byte()?;
        let has = |flag: u8| flags & flag != 0;
        if has(VALUES) && body.short()? > 0 {
            return None;
        }
        let requested_size = if has(PAGE_SIZE) { body.int()? } else { 0 };
        let page_size = if requested_size > 0 { requested_size as usize } else { usize::MAX };
        let first = if has(PAGING_STATE) { BodyReader(body.bytes()?).size()? } else { 0 };
        Some(Self { statement, metadata: !has(SKIP_METADATA), page_size, first })
    }

    /// The body of the result.
    pub(super) fn run(&self, context: &QueryContext<'_>) -> Result<Vec<u8>, ErrorResponse> {
        let select = SelectStatement::parse(self.statement).ok_or_else(|| {
            ErrorResponse::Syntax(format!("the simulation can't read {:?}", self.statement))
        })?;
        let table = SystemTable::find(context, &select.keyspace, &select.table)?;
        let columns: Vec<Column> = match &select.columns {
            Some(names) => {
                names.iter().map(|name| table.column(name)).collect::<Result<Vec<_>, _>>()?
            }
            None => table.columns.to_vec(),
        };
        let mut rows = table.rows.clone();
        rows.retain(|row| *row >= self.first);
        if let Some((name, text)) = &select.condition {
            let (name, _) = table.column(name)?;
            rows.retain(|row| (table.cell)(context, *row, name) == scalar(text));
        }
        let mut out = self.head(&select, &columns, rows.get(self.page_size).copied());
        rows.truncate(self.page_size);
        out.size(rows.len());
        for row in rows {
            for &(name, kind) in &columns {
                kind.write(&(table.cell)(context, row, name), &mut out);
            }
        }
        Ok(out.finish())
    }

    fn head(
        &self,
        select: &SelectStatement,
        columns: &[Column],
        next: Option<usize>,
    ) -> BodyWriter {
        let described = if self.metadata { ONE_TABLE } else { NO_METADATA };
        let more = if next.is_some() { MORE_PAGES } else { 0 };
        let mut out = BodyWriter::default();
        out.int(ROWS).int(described | more).size(columns.len());
        if let Some(next) = next {
            out.bytes(&BodyWriter::default().size(next).finish());
        }
        if self.metadata {
            out.string(&select.keyspace).string(&select.table);
            for &(name, kind) in columns {
                kind.describe(out.string(name));
            }
        }
        out
    }
}
