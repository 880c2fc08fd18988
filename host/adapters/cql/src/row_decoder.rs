//! The rows of a result (`native_protocol_v4.spec`, sections 4.2.5.2 and 6), of the few types that
//! system tables have. `scylla-cql`'s own reader allocates for any count of columns that a peer
//! names, and follows nested types to any depth.
use crate::error::unreadable;
use bytes::Bytes;
use quorate_ports::CqlError;
use quorate_ring::parse::is_unprintable;
use scylla_cql::frame::types::{
    read_bytes, read_bytes_opt, read_int, read_int_length, read_short, read_string, read_uuid,
};
use std::net::IpAddr;

/// Maximum number of rows of a table, and of members of a collection.
pub(crate) const MAX_ROWS: usize = 50_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ColumnType {
    #[default]
    Text,
    Int,
    Uuid,
    Inet,
    TextSet,
    TextMap,
}

/// One value, decoded on demand. Every accessor returns `None` for null and for a value of another
/// type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cell(ColumnType, Option<Bytes>);

/// One page of a result with `N` columns.
pub(crate) struct ResultPage<const N: usize> {
    pub(crate) rows: Vec<[Cell; N]>,
    /// The state that requests the next page, if there is one.
    pub(crate) paging_state: Option<Vec<u8>>,
}

impl<const N: usize> ResultPage<N> {
    pub(crate) fn read(body: &Bytes) -> Result<Self, CqlError> {
        Self::decode(body).ok_or_else(|| unreadable("the rows do not match the query"))
    }

    fn decode(body: &Bytes) -> Option<Self> {
        const ROWS: i32 = 2;
        const ONE_TABLE: i32 = 1;
        const MORE_PAGES: i32 = 2;
        let rest = &mut &**body;
        let (kind, flags) = (read_int(rest).ok()?, read_int(rest).ok()?);
        let is_known = kind == ROWS && flags & !(ONE_TABLE | MORE_PAGES) == 0;
        (is_known && read_int_length(rest).ok()? == N).then_some(())?;
        let paging_state = match flags & MORE_PAGES {
            0 => None,
            _ => Some(read_bytes(rest).ok()?.to_vec()),
        };
        let mut types = [ColumnType::Text; N];
        for (index, column) in types.iter_mut().enumerate() {
            // Keyspace, table and column, or the column alone.
            for _ in 0..if index == 0 || flags & ONE_TABLE == 0 { 3 } else { 1 } {
                read_string(rest).ok()?;
            }
            *column = column_type(rest)?;
        }
        let mut rows = Vec::new();
        for _ in 0..read_int_length(rest).ok().filter(|count| *count <= MAX_ROWS)? {
            let mut row = types.map(|kind| Cell(kind, None));
            for cell in &mut row {
                cell.1 = read_bytes_opt(rest).ok()?.map(|value| body.slice_ref(value));
            }
            rows.push(row);
        }
        Some(Self { rows, paging_state })
    }
}

fn column_type(rest: &mut &[u8]) -> Option<ColumnType> {
    const VARCHAR: u16 = 0x0d;
    let mut next = || read_short(rest).ok();
    Some(match next()? {
        VARCHAR => ColumnType::Text,
        0x09 => ColumnType::Int,
        0x0c => ColumnType::Uuid,
        0x10 => ColumnType::Inet,
        0x22 if next()? == VARCHAR => ColumnType::TextSet,
        0x21 if (next()?, next()?) == (VARCHAR, VARCHAR) => ColumnType::TextMap,
        _ => return None,
    })
}

/// Returns `None` for text that is not UTF-8 or could control a terminal.
fn printable(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| !text.contains(is_unprintable))
}

impl Cell {
    fn bytes_if(&self, kind: ColumnType) -> Option<&[u8]> {
        self.1.as_deref().filter(|_| self.0 == kind)
    }

    pub(crate) fn text(&self) -> Option<&str> {
        printable(self.bytes_if(ColumnType::Text)?)
    }

    pub(crate) fn int(&self) -> Option<i32> {
        self.bytes_if(ColumnType::Int)?.try_into().ok().map(i32::from_be_bytes)
    }

    /// Returns the value as a non-negative number.
    pub(crate) fn count(&self) -> Option<u64> {
        self.int()?.try_into().ok()
    }

    /// Returns a UUID in the form that nodetool prints.
    pub(crate) fn uuid(&self) -> Option<String> {
        read_uuid(&mut self.bytes_if(ColumnType::Uuid)?).ok().map(|uuid| uuid.to_string())
    }

    pub(crate) fn inet(&self) -> Option<IpAddr> {
        let bytes = self.bytes_if(ColumnType::Inet)?;
        let short = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        short.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
    }

    pub(crate) fn texts(&self) -> Option<Vec<&str>> {
        collection_texts(self.bytes_if(ColumnType::TextSet)?, 1)
    }

    pub(crate) fn map(&self) -> Option<Vec<(String, String)>> {
        let texts = collection_texts(self.bytes_if(ColumnType::TextMap)?, 2)?;
        Some(texts.as_chunks().0.iter().map(|&[key, value]| (key.into(), value.into())).collect())
    }
}

/// Returns the texts of a collection whose entries have `each` texts.
fn collection_texts(mut rest: &[u8], each: usize) -> Option<Vec<&str>> {
    let entries = read_int_length(&mut rest).ok().filter(|count| *count <= MAX_ROWS)?;
    (0..entries * each).map(|_| printable(read_bytes(&mut rest).ok()?)).collect()
}

/// Unwraps a mandatory value of a row.
pub(crate) fn required<T>(value: Option<T>, column: &str) -> Result<T, CqlError> {
    value.ok_or_else(|| unreadable(format!("a row has no usable {column}")))
}
