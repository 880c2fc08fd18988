//! The types of columns, and how their values are written.
use std::net::Ipv4Addr;

use super::body_codec::BodyWriter;

/// The type of a column, with its id in the protocol. Collections hold text.
#[derive(Clone, Copy)]
pub(super) enum CqlType {
    Bigint = 0x02,
    Boolean = 0x04,
    Int = 0x09,
    Uuid = 0x0c,
    Text = 0x0d,
    Timeuuid = 0x0f,
    Inet = 0x10,
    List = 0x20,
    Map = 0x21,
    Set = 0x22,
}

/// A cell as text. The column's type decides the bytes.
#[derive(PartialEq, Eq)]
pub(super) enum CellValue {
    Null,
    One(String),
    /// In a map, keys and values take turns.
    Many(Vec<String>),
}

pub(super) fn scalar(value: impl ToString) -> CellValue {
    CellValue::One(value.to_string())
}

impl CqlType {
    /// The number of texts in one element of a collection.
    const fn width(self) -> usize {
        match self {
            Self::Map => 2,
            Self::List | Self::Set => 1,
            _ => 0,
        }
    }

    pub(super) fn describe(self, out: &mut BodyWriter) {
        out.short(self as u16);
        for _ in 0..self.width() {
            out.short(Self::Text as u16);
        }
    }

    pub(super) fn write(self, value: &CellValue, out: &mut BodyWriter) {
        match value {
            CellValue::Null => out.null(),
            CellValue::One(text) => out.bytes(&self.bytes(text).expect("a cell fits its column")),
            CellValue::Many(texts) => {
                let mut elements = BodyWriter::default();
                elements.size(texts.len() / self.width());
                for text in texts {
                    elements.bytes(text.as_bytes());
                }
                out.bytes(&elements.finish())
            }
        };
    }

    fn bytes(self, text: &str) -> Option<Vec<u8>> {
        Some(match self {
            Self::Bigint => text.parse::<i64>().ok()?.to_be_bytes().to_vec(),
            Self::Boolean => vec![u8::from(text == "true")],
            Self::Int => text.parse::<i32>().ok()?.to_be_bytes().to_vec(),
            Self::Uuid | Self::Timeuuid => {
                u128::from_str_radix(&text.replace('-', ""), 16).ok()?.to_be_bytes().to_vec()
            }
            Self::Text => text.as_bytes().to_vec(),
            Self::Inet => text.parse::<Ipv4Addr>().ok()?.octets().to_vec(),
            Self::List | Self::Map | Self::Set => return None,
        })
    }
}
