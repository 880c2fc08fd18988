//! The type of a column in a result (`native_protocol_v4.spec`, section 4.2.5.2).
//!
//! Version 4 has no id for `duration` and `vector`. They come as the name of a Java class, with
//! further class names as its parameters.
use scylla_cql::frame::types::{read_short, read_string};
use std::fmt;

/// The deepest nesting of types. Values are decoded by recursion too.
const MAX_DEPTH: usize = 32;

/// How the bytes of a type without parts are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Text,
    Bytes,
    Boolean,
    /// A signed number of this many bytes.
    Integer(usize),
    Varint,
    Decimal,
    Float,
    Double,
    Timestamp,
    Date,
    Time,
    Duration,
    Uuid,
    Inet,
}

/// A type without parts: its id, its name, its class, its encoding, and its size in a vector if
/// Cassandra treats that as fixed.
type Native = (u16, &'static str, &'static str, Encoding, Option<usize>);

const NATIVES: [Native; 20] = [
    (0x01, "ascii", "AsciiType", Encoding::Text, None),
    (0x02, "bigint", "LongType", Encoding::Integer(8), Some(8)),
    (0x03, "blob", "BytesType", Encoding::Bytes, None),
    (0x04, "boolean", "BooleanType", Encoding::Boolean, Some(1)),
    (0x05, "counter", "CounterColumnType", Encoding::Integer(8), None),
    (0x06, "decimal", "DecimalType", Encoding::Decimal, None),
    (0x07, "double", "DoubleType", Encoding::Double, Some(8)),
    (0x08, "float", "FloatType", Encoding::Float, Some(4)),
    (0x09, "int", "Int32Type", Encoding::Integer(4), Some(4)),
    (0x0b, "timestamp", "TimestampType", Encoding::Timestamp, Some(8)),
    (0x0c, "uuid", "UUIDType", Encoding::Uuid, Some(16)),
    (0x0d, "text", "UTF8Type", Encoding::Text, None),
    (0x0e, "varint", "IntegerType", Encoding::Varint, None),
    (0x0f, "timeuuid", "TimeUUIDType", Encoding::Uuid, Some(16)),
    (0x10, "inet", "InetAddressType", Encoding::Inet, None),
    (0x11, "date", "SimpleDateType", Encoding::Date, None),
    (0x12, "time", "TimeType", Encoding::Time, None),
    (0x13, "smallint", "ShortType", Encoding::Integer(2), None),
    (0x14, "tinyint", "ByteType", Encoding::Integer(1), None),
    (0x15, "duration", "DurationType", Encoding::Duration, None),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ValueType {
    Native(&'static Native),
    /// A class that quorate does not know. Its values are shown as bytes.
    Custom(String),
    List(Box<Self>),
    Set(Box<Self>),
    Map(Box<Self>, Box<Self>),
    Tuple(Vec<Self>),
    /// A user-defined type, with its name and its fields.
    User(String, Vec<(String, Self)>),
    Vector(Box<Self>, usize),
}

impl ValueType {
    /// Reads an `[option]`. Returns `None` if it is malformed or nested too deeply.
    pub(crate) fn read(rest: &mut &[u8], depth: usize) -> Option<Self> {
        (depth < MAX_DEPTH).then_some(())?;
        let inner = |rest: &mut &[u8]| Self::read(rest, depth + 1);
        Some(match read_short(rest).ok()? {
            0x00 => {
                let class = read_string(rest).ok()?;
                Self::from_class(class, depth).unwrap_or_else(|| Self::Custom(class.into()))
            }
            0x20 => Self::List(inner(rest)?.into()),
            0x21 => Self::Map(inner(rest)?.into(), inner(rest)?.into()),
            0x22 => Self::Set(inner(rest)?.into()),
            0x30 => {
                let (_keyspace, name) = (read_string(rest).ok()?, read_string(rest).ok()?);
                let count = read_short(rest).ok()?;
                let field = |_| Some((read_string(rest).ok()?.to_owned(), inner(rest)?));
                Self::User(name.into(), (0..count).map(field).collect::<Option<_>>()?)
            }
            0x31 => {
                let count = read_short(rest).ok()?;
                Self::Tuple((0..count).map(|_| inner(rest)).collect::<Option<_>>()?)
            }
            id => Self::Native(NATIVES.iter().find(|native| native.0 == id)?),
        })
    }

    fn from_class(class: &str, depth: usize) -> Option<Self> {
        (depth < MAX_DEPTH).then_some(())?;
        let class = class.trim().strip_prefix("org.apache.cassandra.db.marshal.")?;
        let Some((name, parameters)) = class.split_once('(') else {
            return NATIVES.iter().find(|native| native.2 == class).map(Self::Native);
        };
        let inner = |class: &str| Self::from_class(class, depth + 1);
        Some(match (name, &split_parameters(parameters.strip_suffix(')')?)[..]) {
            ("FrozenType" | "ReversedType", [of]) => inner(of)?,
            ("ListType", [of]) => Self::List(inner(of)?.into()),
            ("SetType", [of]) => Self::Set(inner(of)?.into()),
            ("MapType", [key, value]) => Self::Map(inner(key)?.into(), inner(value)?.into()),
            ("VectorType", [of, count]) => {
                Self::Vector(inner(of)?.into(), count.trim().parse().ok()?)
            }
            ("TupleType", all) => {
                Self::Tuple(all.iter().map(|of| inner(of)).collect::<Option<_>>()?)
            }
            ("UserType", [_keyspace, name, fields @ ..]) => {
                let field = |field: &&str| {
                    let (name, class) = field.split_once(':')?;
                    Some((from_hex(name)?, inner(class)?))
                };
                Self::User(from_hex(name)?, fields.iter().map(field).collect::<Option<_>>()?)
            }
            _ => return None,
        })
    }

    /// Returns the size of an element of a vector; `None` if each element begins with its size.
    pub(crate) fn fixed_size(&self) -> Option<usize> {
        match self {
            Self::Native(native) => native.4,
            Self::Vector(of, count) => of.fixed_size()?.checked_mul(*count),
            _ => None,
        }
    }
}

/// Splits at the commas outside of parentheses.
fn split_parameters(text: &str) -> Vec<&str> {
    let mut open = 0;
    let is_separator = |c| {
        open += i32::from(c == '(') - i32::from(c == ')');
        c == ',' && open == 0
    };
    text.split(is_separator).collect()
}

fn from_hex(hex: &str) -> Option<String> {
    let byte = |at: usize| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    String::from_utf8((0..hex.len()).step_by(2).map(byte).collect::<Option<_>>()?).ok()
}

impl fmt::Display for ValueType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Native(native) => f.write_str(native.1),
            Self::Custom(name) | Self::User(name, _) => f.write_str(name),
            Self::List(of) => write!(f, "list<{of}>"),
            Self::Set(of) => write!(f, "set<{of}>"),
            Self::Map(key, value) => write!(f, "map<{key}, {value}>"),
            Self::Vector(of, count) => write!(f, "vector<{of}, {count}>"),
            Self::Tuple(all) => {
                write!(f, "tuple<{}>", Vec::from_iter(all.iter().map(Self::to_string)).join(", "))
            }
        }
    }
}
