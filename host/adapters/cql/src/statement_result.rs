//! The result of any statement, collected page by page (`native_protocol_v4.spec`, section 4.2.5).
use crate::{cql_value::CqlValue, value_decoder::ValueDecoder, value_type::ValueType};
use scylla_cql::frame::types::{
    read_bytes, read_bytes_opt, read_int, read_int_length, read_string,
};

/// The memory that the rows of one statement may take.
const MAX_RESULT_BYTES: usize = 32 << 20;

const MAX_COLUMNS: usize = 10_000;

/// The most warnings that are kept of one statement.
const MAX_WARNINGS: usize = 20;

/// The reason why a result lacks rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Truncation {
    /// It has as many rows as were asked for.
    Rows,
    /// It has reached the size limit.
    Size,
}

/// What a statement returned.
#[derive(Clone, Debug, Default)]
pub struct StatementResult {
    /// The name and the type of each column; none if the statement returns no rows.
    pub columns: Vec<(String, String)>,
    /// The rows, each with one value for each column.
    pub rows: Vec<Vec<CqlValue>>,
    /// Set if there are more rows.
    pub truncation: Option<Truncation>,
    /// The warnings of the node and of the decoder, each once.
    pub warnings: Vec<String>,
    /// The statement changed the schema.
    pub has_changed_schema: bool,
}

pub(crate) struct ResultReader {
    pub(crate) result: StatementResult,
    /// The state that requests the next page, if one is needed.
    pub(crate) paging_state: Option<Vec<u8>>,
    max_rows: usize,
    decoder: ValueDecoder,
}

impl ResultReader {
    pub(crate) fn new(max_rows: usize) -> Self {
        let decoder = ValueDecoder::new(MAX_RESULT_BYTES);
        Self { result: StatementResult::default(), paging_state: None, max_rows, decoder }
    }

    pub(crate) fn warn(&mut self, warning: String) {
        let warnings = &mut self.result.warnings;
        if warnings.len() < MAX_WARNINGS && !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }

    /// Adds the body of a `RESULT`. Returns `None` if it is malformed.
    pub(crate) fn add_page(&mut self, mut body: &[u8]) -> Option<()> {
        const VOID: i32 = 1;
        const ROWS: i32 = 2;
        const SET_KEYSPACE: i32 = 3;
        const SCHEMA_CHANGE: i32 = 5;
        match read_int(&mut body).ok()? {
            VOID | SET_KEYSPACE => {}
            SCHEMA_CHANGE => self.result.has_changed_schema = true,
            ROWS => self.add_rows(&mut body)?,
            _ => return None,
        }
        Some(())
    }

    fn add_rows(&mut self, rest: &mut &[u8]) -> Option<()> {
        let types = self.read_metadata(rest)?;
        for _ in 0..read_int_length(rest).ok()? {
            let cells = types.iter().map(|kind| Some((kind, read_bytes_opt(rest).ok()?)));
            let cells = cells.collect::<Option<Vec<_>>>()?.into_iter();
            if self.result.rows.len() == self.max_rows {
                self.result.truncation = Some(Truncation::Rows);
                break;
            }
            let Some(row) = cells.map(|(kind, bytes)| self.decoder.cell(kind, bytes)).collect()
            else {
                self.result.truncation = Some(Truncation::Size);
                break;
            };
            self.result.rows.push(row);
        }
        if self.result.truncation.is_some() {
            self.paging_state = None;
        }
        if self.decoder.has_raw_values {
            self.warn("some values cannot be read as their type, and are shown as bytes".into());
        }
        Some(())
    }

    fn read_metadata(&mut self, rest: &mut &[u8]) -> Option<Vec<ValueType>> {
        const ONE_TABLE: i32 = 1;
        const MORE_PAGES: i32 = 2;
        let flags = read_int(rest).ok().filter(|flags| flags & !(ONE_TABLE | MORE_PAGES) == 0)?;
        let count = read_int_length(rest).ok().filter(|it| (1..=MAX_COLUMNS).contains(it))?;
        if flags & MORE_PAGES != 0 {
            self.paging_state = Some(read_bytes(rest).ok()?.to_vec());
        }
        let (mut columns, mut types) = (Vec::new(), Vec::new());
        for index in 0..count {
            if index == 0 || flags & ONE_TABLE == 0 {
                let (_keyspace, _table) = (read_string(rest).ok()?, read_string(rest).ok()?);
            }
            let (name, kind) = (read_string(rest).ok()?, ValueType::read(rest, 0)?);
            columns.push((name.to_owned(), kind.to_string()));
            types.push(kind);
        }
        // The table may have been altered between two pages.
        (self.result.columns.is_empty() || self.result.columns == columns).then_some(())?;
        self.result.columns = columns;
        Some(types)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a page with one `tinyint` column of this name, which announces another page.
    fn page(column: u8, values: &[u8]) -> Vec<u8> {
        let mut body = [2, 3, 1, 1].map(i32::to_be_bytes).concat();
        body.extend([7, 0, 1, b'k', 0, 1, b't', 0, 1, column, 0, 0x14]);
        body.extend((values.len() as i32).to_be_bytes());
        body.extend(values.iter().flat_map(|value| [0, 0, 0, 1, *value]));
        body
    }

    #[test]
    fn result_is_truncated_only_if_a_further_row_exists() {
        let mut reader = ResultReader::new(2);
        reader.add_page(&page(b'a', &[1, 2])).unwrap();
        assert_eq!((reader.result.truncation, reader.paging_state.take()), (None, Some(vec![7])));
        reader.add_page(&page(b'a', &[3])).unwrap();
        assert_eq!((reader.result.truncation, reader.paging_state), (Some(Truncation::Rows), None));
        assert_eq!(reader.result.rows, [[CqlValue::Integer(1)], [CqlValue::Integer(2)]]);
    }

    #[test]
    fn rejects_cut_page_and_changed_columns() {
        let whole = page(b'a', &[1, 2]);
        for end in 0..whole.len() {
            assert_eq!(ResultReader::new(9).add_page(&whole[..end]), None, "{end}");
        }
        let mut reader = ResultReader::new(9);
        reader.add_page(&whole).unwrap();
        assert_eq!(reader.add_page(&page(b'b', &[3])), None);
    }
}
