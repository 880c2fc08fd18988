//! A decoded value of any CQL type, as text and as JSON.
use serde_json::{Number, Value};
use std::fmt;

/// One value of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CqlValue {
    /// No value.
    Null,
    /// A `boolean`.
    Boolean(bool),
    /// A whole number of up to 64 bits.
    Integer(i64),
    /// A `float` or a `double`, in its shortest exact form.
    Float(String),
    /// A value that CQL writes in quotes: text, addresses and times.
    Quoted(String),
    /// A value that CQL writes without quotes: blobs, UUIDs, durations and large numbers.
    Bare(String),
    /// A list or a vector.
    List(Vec<Self>),
    /// A set.
    Set(Vec<Self>),
    /// A tuple.
    Tuple(Vec<Self>),
    /// A map, or a user-defined type with its fields' names as bare keys.
    Map(Vec<(Self, Self)>),
}

impl CqlValue {
    /// Returns the text of a table's cell: the literal, but without quotes around a single value.
    pub fn text(&self) -> String {
        match self {
            Self::Quoted(text) => text.clone(),
            other => other.to_string(),
        }
    }

    /// Returns the value as JSON. Numbers that JSON cannot hold are strings.
    pub fn json(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Boolean(value) => (*value).into(),
            Self::Integer(value) => (*value).into(),
            Self::Float(text) => match text.parse().ok().and_then(Number::from_f64) {
                Some(number) => Value::Number(number),
                None => text.as_str().into(),
            },
            Self::Quoted(text) | Self::Bare(text) => text.as_str().into(),
            Self::List(items) | Self::Set(items) | Self::Tuple(items) => {
                items.iter().map(Self::json).collect()
            }
            Self::Map(entries) => {
                entries.iter().map(|(key, value)| (key.text(), value.json())).collect()
            }
        }
    }
}

/// The value as a CQL literal.
impl fmt::Display for CqlValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let joined = |items: &[Self]| Vec::from_iter(items.iter().map(Self::to_string)).join(", ");
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(value) => write!(f, "{value}"),
            Self::Integer(value) => write!(f, "{value}"),
            Self::Float(text) | Self::Bare(text) => f.write_str(text),
            Self::Quoted(text) => write!(f, "'{}'", text.replace('\'', "''")),
            Self::List(items) => write!(f, "[{}]", joined(items)),
            Self::Set(items) => write!(f, "{{{}}}", joined(items)),
            Self::Tuple(items) => write!(f, "({})", joined(items)),
            Self::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| format!("{key}: {value}"));
                write!(f, "{{{}}}", Vec::from_iter(entries).join(", "))
            }
        }
    }
}
