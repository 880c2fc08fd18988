//! The types of columns, and how their values are written.
use std::net::Ipv4Addr;

use super::wire::Writer;

/// The type of a column, with its id in the protocol. Collections hold text.
#[derive(Clone, Copy)]
pub(super) enum Kind {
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
pub(super) enum Value {
    Null,
    One(String),
    /// In a map, keys and values take turns.
    Many(Vec<String>),
}

pub(super) fn one(value: impl ToString) -> Value {
    Value::One(value.to_string())
}

impl Kind {
    /// The number of texts in one element of a collection.
    const fn width(self) -> usize {
        match self {
            Self::Map => 2,
            Self::List | Self::Set => 1,
            _ => 0,
        }
    }

    pub(super) fn describe(self, out: &mut Writer) {
        out.short(self as u16);
        for _ in 0..self.width() {
            out.short(Self::Text as u16);
        }
    }

    pub(super) fn write(self, value: &Value, out: &mut Writer) {
        match value {
            Value::Null => out.null(),
            Value::One(text) => out.bytes(&self.bytes(text).expect("a cell fits its column")),
            Value::Many(texts) => {
                let mut elements = Writer::default();
                elements.size(texts.len() / self.width());
                for text in texts {
                    elements.bytes(text.as_bytes());
                }
                out.bytes(&elements.done())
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
