//! Decodes values of every CQL type (`native_protocol_v4.spec`, section 6), within a budget of
//! memory: a few bytes can stand for a tuple of thousands of nulls.
use crate::{
    cql_value::CqlValue,
    value_type::{Encoding, ValueType},
};
use jiff::Timestamp;
use scylla_cql::frame::types::{read_bytes_opt, read_int_length, read_uuid};
use std::{fmt::Write, net::IpAddr};

/// The memory that a value takes beside its text, here and in its rendered forms.
const VALUE_COST: usize = 64;

/// The longest `varint` that is converted, which takes quadratic time.
const MAX_VARINT_BYTES: usize = 1024;

/// The most zeros that are written between the point and the digits of a `decimal`.
const MAX_LEADING_ZEROS: usize = 40;

/// Decodes the values of one result.
pub(crate) struct ValueDecoder {
    /// The bytes that are left; `None` once they are used up.
    budget: Option<usize>,
    /// Some value did not fit its type, and is shown as bytes.
    pub(crate) has_raw_values: bool,
}

impl ValueDecoder {
    pub(crate) fn new(budget: usize) -> Self {
        Self { budget: Some(budget), has_raw_values: false }
    }

    fn spend(&mut self, bytes: usize) -> Option<()> {
        self.budget = self.budget?.checked_sub(bytes);
        self.budget.map(drop)
    }

    /// Decodes one cell. Returns `None` once the budget is used up.
    pub(crate) fn cell(&mut self, kind: &ValueType, bytes: Option<&[u8]>) -> Option<CqlValue> {
        self.value(kind, bytes).or_else(|| {
            let bytes = bytes?;
            self.spend(bytes.len())?;
            self.has_raw_values = true;
            Some(blob(bytes))
        })
    }

    fn value(&mut self, kind: &ValueType, bytes: Option<&[u8]>) -> Option<CqlValue> {
        self.spend(VALUE_COST)?;
        let Some(mut bytes) = bytes else { return Some(CqlValue::Null) };
        let rest = &mut bytes;
        let value = match kind {
            ValueType::Native(native) => {
                self.spend(rest.len())?;
                return native_value(native.3, rest);
            }
            ValueType::Custom(_) => return self.spend(rest.len()).map(|()| blob(rest)),
            ValueType::List(of) => CqlValue::List(self.elements(of, rest)?),
            ValueType::Set(of) => CqlValue::Set(self.elements(of, rest)?),
            ValueType::Map(key, value) => {
                let count = read_int_length(rest).ok()?;
                let entry = |_| Some((self.element(key, rest)?, self.element(value, rest)?));
                CqlValue::Map((0..count).map(entry).collect::<Option<_>>()?)
            }
            ValueType::Tuple(all) => {
                CqlValue::Tuple(all.iter().map(|of| self.field(of, rest)).collect::<Option<_>>()?)
            }
            ValueType::User(_, fields) => {
                let field = |(name, of): &(String, ValueType)| {
                    self.spend(VALUE_COST + name.len())?;
                    Some((CqlValue::Bare(name.clone()), self.field(of, rest)?))
                };
                CqlValue::Map(fields.iter().map(field).collect::<Option<_>>()?)
            }
            ValueType::Vector(of, count) => {
                let element = |_| {
                    let size = of.fixed_size().or_else(|| read_vint(rest)?.try_into().ok())?;
                    self.value(of, Some(rest.split_off(..size)?))
                };
                CqlValue::List((0..*count).map(element).collect::<Option<_>>()?)
            }
        };
        rest.is_empty().then_some(value)
    }

    fn element(&mut self, kind: &ValueType, rest: &mut &[u8]) -> Option<CqlValue> {
        self.value(kind, read_bytes_opt(rest).ok()?)
    }

    fn elements(&mut self, kind: &ValueType, rest: &mut &[u8]) -> Option<Vec<CqlValue>> {
        let count = read_int_length(rest).ok()?;
        (0..count).map(|_| self.element(kind, rest)).collect()
    }

    /// A value ends early if its type has got more fields since it was written.
    fn field(&mut self, kind: &ValueType, rest: &mut &[u8]) -> Option<CqlValue> {
        if rest.is_empty() { self.value(kind, None) } else { self.element(kind, rest) }
    }
}

fn blob(bytes: &[u8]) -> CqlValue {
    CqlValue::Bare(bytes.iter().fold("0x".to_owned(), |mut text, byte| {
        // Writing to a string cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    }))
}

fn native_value(encoding: Encoding, bytes: &[u8]) -> Option<CqlValue> {
    use CqlValue::{Bare, Boolean, Float, Integer, Quoted};
    let float = |text: String| Float(text.replace("inf", "Infinity"));
    Some(match encoding {
        Encoding::Text => Quoted(str::from_utf8(bytes).ok()?.into()),
        Encoding::Bytes => blob(bytes),
        // Most types allow an empty value, which is not null.
        _ if bytes.is_empty() => Quoted(String::new()),
        Encoding::Boolean => Boolean(integer(bytes, 1)? != 0),
        Encoding::Integer(size) => Integer(integer(bytes, size)?),
        Encoding::Varint => Bare(varint(bytes)?),
        Encoding::Decimal => Bare(decimal(bytes)?),
        Encoding::Float => float(format!("{:?}", f32::from_be_bytes(bytes.try_into().ok()?))),
        Encoding::Double => float(format!("{:?}", f64::from_be_bytes(bytes.try_into().ok()?))),
        // Beyond the year 9999, these two are the number that CQL accepts as well.
        Encoding::Timestamp => {
            let ms = integer(bytes, 8)?;
            Timestamp::from_millisecond(ms).map_or(Integer(ms), |at| Quoted(format!("{at:.3}")))
        }
        Encoding::Date => {
            let days = i64::from(u32::from_be_bytes(bytes.try_into().ok()?));
            match Timestamp::from_second((days - (1 << 31)) * 86_400) {
                Ok(at) => Quoted(at.to_string().split('T').next()?.into()),
                Err(_) => Integer(days),
            }
        }
        Encoding::Time => {
            let nanos = u64::try_from(integer(bytes, 8)?).ok()?;
            let (seconds, part) = (nanos / 1_000_000_000, nanos % 1_000_000_000);
            let (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
            Quoted(format!("{hour:02}:{minute:02}:{second:02}.{part:09}"))
        }
        Encoding::Duration => Bare(duration(bytes)?),
        Encoding::Uuid if bytes.len() == 16 => Bare(read_uuid(&mut &*bytes).ok()?.to_string()),
        Encoding::Uuid => return None,
        Encoding::Inet => {
            let short = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            let address = short.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
            Quoted(address.ok()?.to_string())
        }
    })
}

fn integer(bytes: &[u8], size: usize) -> Option<i64> {
    let (first, rest) = bytes.split_first().filter(|_| bytes.len() == size)?;
    Some(rest.iter().fold(first.cast_signed().into(), |sum: i64, byte| sum << 8 | i64::from(*byte)))
}

/// Converts a number in two's complement to decimal digits.
fn varint(bytes: &[u8]) -> Option<String> {
    const BASE: u64 = 1_000_000_000;
    let is_negative = *bytes.first().filter(|_| bytes.len() <= MAX_VARINT_BYTES)? >= 0x80;
    // Nine digits each, the lowest first.
    let mut groups = vec![0];
    let mut multiply_and_add = |factor: u64, mut carry: u64| {
        for group in &mut groups {
            carry += *group * factor;
            (*group, carry) = (carry % BASE, carry / BASE);
        }
        groups.extend((carry > 0).then_some(carry));
    };
    for &byte in bytes {
        multiply_and_add(256, u64::from(if is_negative { !byte } else { byte }));
    }
    multiply_and_add(1, is_negative.into());
    let highest = format!("{}{}", if is_negative { "-" } else { "" }, groups.pop()?);
    Some(groups.iter().rev().fold(highest, |text, group| text + &format!("{group:09}")))
}

fn decimal(bytes: &[u8]) -> Option<String> {
    let (scale, unscaled) = bytes.split_at_checked(4)?;
    let (scale, unscaled) = (integer(scale, 4)?, varint(unscaled)?);
    let (sign, digits) = unscaled.split_at(usize::from(unscaled.starts_with('-')));
    Some(match usize::try_from(scale) {
        Ok(0) => unscaled.clone(),
        Ok(scale) if scale <= digits.len() + MAX_LEADING_ZEROS => {
            let padded = format!("{digits:0>0$}", scale + 1);
            let (whole, part) = padded.split_at(padded.len() - scale);
            format!("{sign}{whole}.{part}")
        }
        _ => format!("{unscaled}E{:+}", -scale),
    })
}

/// Reads an `[unsigned vint]`: the leading ones of its first byte count the further bytes.
fn read_vint(rest: &mut &[u8]) -> Option<u64> {
    let first = *rest.split_off_first()?;
    let count = first.leading_ones();
    let more = rest.split_off(..count as usize)?;
    Some(more.iter().fold(u64::from(first) & (0xff >> count), |sum, it| sum << 8 | u64::from(*it)))
}

fn duration(mut bytes: &[u8]) -> Option<String> {
    const SECOND: u64 = 1_000_000_000;
    const UNITS: [&[(&str, u64)]; 3] = [
        &[("y", 12), ("mo", 1)],
        &[("d", 1)],
        &[
            ("h", 3600 * SECOND),
            ("m", 60 * SECOND),
            ("s", SECOND),
            ("ms", 1_000_000),
            ("us", 1_000),
            ("ns", 1),
        ],
    ];
    let (mut text, mut sign) = (String::new(), "");
    for units in UNITS {
        // Zigzag encoding: the lowest bit is the sign, which all three parts share.
        let zigzag = read_vint(&mut bytes)?;
        let mut left = zigzag.div_ceil(2);
        sign = if zigzag % 2 == 1 { "-" } else { sign };
        for (unit, size) in units {
            if left >= *size {
                text += &format!("{}{unit}", left / size);
            }
            left %= size;
        }
    }
    bytes.is_empty().then(|| if text.is_empty() { "0s".into() } else { format!("{sign}{text}") })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn by_ids(ids: &[u16]) -> Option<ValueType> {
        ValueType::read(&mut &*Vec::from_iter(ids.iter().flat_map(|id| id.to_be_bytes())), 0)
    }

    fn by_class(class: &str) -> ValueType {
        let class = class.replace('~', "org.apache.cassandra.db.marshal.");
        let option = [&[0, 0], &(class.len() as u16).to_be_bytes(), class.as_bytes()].concat();
        ValueType::read(&mut &*option, 0).unwrap()
    }

    fn decode(kind: &ValueType, bytes: &[u8]) -> CqlValue {
        ValueDecoder::new(1 << 20).cell(kind, Some(bytes)).unwrap()
    }

    #[test]
    fn native_values_read_as_cql_writes_them() {
        let cases: [(u16, &[u8], &str); 18] = [
            (0x02, &i64::MIN.to_be_bytes(), "-9223372036854775808"),
            (0x14, &[0xff], "-1"),
            (0x09, &[], ""),
            (0x0e, &[0x80], "-128"),
            (0x0e, &i128::MIN.to_be_bytes(), "-170141183460469231731687303715884105728"),
            (0x0e, &1_000_000_000_i32.to_be_bytes(), "1000000000"),
            (0x06, &[0, 0, 0, 3, 0xfb], "-0.005"),
            (0x06, &[0x80, 0, 0, 0, 7], "7E+2147483648"),
            (0x06, &[0x7f, 0xff, 0xff, 0xff, 7], "7E-2147483647"),
            (0x08, &0.1_f32.to_be_bytes(), "0.1"),
            (0x07, &f64::NEG_INFINITY.to_be_bytes(), "-Infinity"),
            (0x0b, &(-1_i64).to_be_bytes(), "1969-12-31T23:59:59.999Z"),
            (0x0b, &i64::MAX.to_be_bytes(), "9223372036854775807"),
            (0x11, &[0x7f, 0xff, 0xff, 0xff], "1969-12-31"),
            (0x12, &3_723_000_000_004_i64.to_be_bytes(), "01:02:03.000000004"),
            (0x15, &[27, 5, 0x87, 0xd1], "-1y2mo3d1us1ns"),
            (0x15, &[0, 0, 0], "0s"),
            (0x10, &[192, 0, 2, 1], "192.0.2.1"),
        ];
        for (id, bytes, text) in cases {
            assert_eq!(decode(&by_ids(&[id]).unwrap(), bytes).text(), text);
        }
    }

    #[test]
    fn vectors_have_fixed_or_prefixed_elements() {
        let floats = by_class("~VectorType(~FloatType , 2)");
        let bytes = [1.5_f32.to_be_bytes(), f32::NAN.to_be_bytes()].concat();
        assert_eq!(decode(&floats, &bytes).json(), json!([1.5, "NaN"]));
        let users =
            by_class("~VectorType(~FrozenType(~UserType(ks,75,61:~UTF8Type,62:~ByteType)), 1)");
        assert_eq!(users.to_string(), "vector<u, 1>");
        assert_eq!(decode(&users, b"\x05\0\0\0\x01'").text(), "[{a: '''', b: null}]");
    }

    #[test]
    fn value_that_does_not_fit_its_type_is_shown_as_bytes() {
        let mut decoder = ValueDecoder::new(1 << 20);
        let list = decoder.cell(&by_ids(&[0x20, 0x09]).unwrap(), Some(&[0x7f, 0xff, 0xff, 0xff]));
        assert_eq!(list.unwrap().text(), "0x7fffffff");
        assert!(decoder.has_raw_values);
    }

    #[test]
    fn depth_and_size_are_limited() {
        assert_eq!(by_ids(&[&[0x20; 100_000][..], &[0x09]].concat()), None);
        let deep = format!("{}~Int32Type{}", "~ListType(".repeat(100), ")".repeat(100));
        assert!(matches!(by_class(&deep), ValueType::Custom(_)));
        let endless = by_class("~VectorType(~VectorType(~FloatType,0),4000000000)");
        assert_eq!(ValueDecoder::new(1 << 20).cell(&endless, Some(&[])), None);
    }
}
