//! Reads numbers and text from the bytes that have arrived so far.
use super::{error::ProtocolError, graph::Item, modified_utf8};
use std::borrow::Cow;

/// The reason why a step of the parser did not finish.
pub(super) enum Stop {
    /// At least this many more bytes are needed.
    Incomplete(usize),
    Invalid(ProtocolError),
}

pub(super) fn malformed(what: &'static str) -> Stop {
    Stop::Invalid(ProtocolError::Malformed(what))
}

/// The unread bytes.
pub(super) struct Input<'a>(pub(super) &'a [u8]);

impl<'a> Input<'a> {
    pub(super) fn take(&mut self, count: usize) -> Result<&'a [u8], Stop> {
        let Some((taken, rest)) = self.0.split_at_checked(count) else {
            return Err(Stop::Incomplete(count - self.0.len()));
        };
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Stop> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N)?);
        Ok(array)
    }

    pub(super) fn byte(&mut self) -> Result<u8, Stop> {
        Ok(self.take(1)?[0])
    }

    /// Reads an unsigned number of `width` bytes. A negative length thus exceeds every limit.
    pub(super) fn unsigned(&mut self, width: usize) -> Result<usize, Stop> {
        let bytes = self.take(width)?.iter();
        Ok(bytes.fold(0, |number: usize, byte| number.saturating_mul(256) | usize::from(*byte)))
    }

    /// Reads a length of `width` bytes, and then that many bytes.
    pub(super) fn counted(&mut self, width: usize) -> Result<&'a [u8], Stop> {
        let length = self.unsigned(width)?;
        self.take(length)
    }

    /// Reads a value of the primitive type with this code.
    pub(super) fn primitive(&mut self, code: u8) -> Result<Item, Stop> {
        Ok(match code {
            b'Z' => Item::Bool(self.byte()? != 0),
            b'B' => Item::Int(i8::from_be_bytes(self.array()?).into()),
            b'S' => Item::Int(i16::from_be_bytes(self.array()?).into()),
            b'I' => Item::Int(i32::from_be_bytes(self.array()?).into()),
            b'J' => Item::Int(i64::from_be_bytes(self.array()?)),
            b'F' => Item::Float(f32::from_be_bytes(self.array()?).into()),
            b'D' => Item::Float(f64::from_be_bytes(self.array()?)),
            b'C' => {
                let unit = u16::from_be_bytes(self.array()?);
                Item::Char(char::from_u32(unit.into()).unwrap_or(char::REPLACEMENT_CHARACTER))
            }
            _ => return Err(malformed("a field has an unknown type")),
        })
    }
}

/// Returns the size of a primitive type, or `None` for any other type code.
pub(super) fn primitive_bytes(code: u8) -> Option<usize> {
    match code {
        b'Z' | b'B' => Some(1),
        b'S' | b'C' => Some(2),
        b'I' | b'F' => Some(4),
        b'J' | b'D' => Some(8),
        _ => None,
    }
}

pub(super) fn text(bytes: &[u8]) -> Result<Cow<'_, str>, Stop> {
    modified_utf8::decode(bytes).ok_or(malformed("a string is not modified UTF-8"))
}
