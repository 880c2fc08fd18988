//! Statements with their values, and the rows that they return.
use crate::error::SqlError;
use std::borrow::Cow;

/// A parameter of a statement, or a column of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// SQL's `NULL`.
    Null,
    /// A whole number. A boolean is read as 0 or 1.
    Integer(i64),
    /// A text.
    Text(String),
    /// Bytes.
    Bytes(Vec<u8>),
    /// An array of numbers, as a parameter for PostgreSQL.
    Integers(Vec<i64>),
    /// An array of texts, as a parameter for PostgreSQL.
    Texts(Vec<String>),
}

macro_rules! values_from {
    ($($type:ty => $convert:expr),* $(,)?) => {$(
        impl From<$type> for Value {
            fn from(value: $type) -> Self {
                $convert(value)
            }
        }
    )*};
}

values_from! {
    i64 => Self::Integer,
    u64 => |number| Self::Integer(i64::try_from(number).unwrap_or(i64::MAX)),
    usize => |number| Self::Integer(i64::try_from(number).unwrap_or(i64::MAX)),
    String => Self::Text,
    &String => |text: &String| Self::Text(text.clone()),
    &str => |text: &str| Self::Text(text.into()),
    Vec<u8> => Self::Bytes,
    Vec<i64> => Self::Integers,
    Vec<String> => Self::Texts,
}

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// A statement whose parameters are written `$1`, `$2` and so on. It has no other `$`.
#[derive(Clone, Debug)]
pub struct Statement {
    pub(crate) sql: Cow<'static, str>,
    pub(crate) values: Vec<Value>,
}

/// Creates a [`Statement`] from its text and its values.
#[macro_export]
macro_rules! sql {
    ($text:expr $(, $value:expr)* $(,)?) => {
        $crate::Statement::new($text, vec![$($crate::Value::from($value)),*])
    };
}

impl Statement {
    /// Creates a statement. [`sql!`](crate::sql) also converts the values.
    pub fn new(sql: impl Into<Cow<'static, str>>, values: Vec<Value>) -> Self {
        Self { sql: sql.into(), values }
    }

    /// Appends text.
    pub fn push(&mut self, sql: &str) -> &mut Self {
        self.sql.to_mut().push_str(sql);
        self
    }

    /// Appends parameters, separated by commas.
    pub fn bind(&mut self, values: impl IntoIterator<Item = impl Into<Value>>) -> &mut Self {
        for (index, value) in values.into_iter().enumerate() {
            self.values.push(value.into());
            self.push(&format!("{}${}", if index == 0 { "" } else { ", " }, self.values.len()));
        }
        self
    }

    /// Returns an `INSERT` of several rows, between `head` and `tail`. There must be at least one.
    pub fn insert(head: &str, rows: impl IntoIterator<Item = Vec<Value>>, tail: &str) -> Self {
        let mut statement = Self::new(format!("{head} VALUES "), Vec::new());
        for (index, row) in rows.into_iter().enumerate() {
            statement.push(if index == 0 { "(" } else { ", (" }).bind(row).push(")");
        }
        statement.push(" ").push(tail);
        statement
    }
}

/// A type that a column can be read as.
pub trait FromValue: Sized {
    /// Returns `None` if the value has another type.
    fn from_value(value: Value) -> Option<Self>;
}

impl FromValue for i64 {
    fn from_value(value: Value) -> Option<Self> {
        if let Value::Integer(number) = value { Some(number) } else { None }
    }
}

impl FromValue for u64 {
    fn from_value(value: Value) -> Option<Self> {
        i64::from_value(value)?.try_into().ok()
    }
}

impl FromValue for bool {
    fn from_value(value: Value) -> Option<Self> {
        i64::from_value(value).map(|number| number != 0)
    }
}

impl FromValue for String {
    fn from_value(value: Value) -> Option<Self> {
        if let Value::Text(text) = value { Some(text) } else { None }
    }
}

impl FromValue for Vec<u8> {
    fn from_value(value: Value) -> Option<Self> {
        if let Value::Bytes(bytes) = value { Some(bytes) } else { None }
    }
}

impl<T: FromValue> FromValue for Option<T> {
    fn from_value(value: Value) -> Option<Self> {
        if value == Value::Null { Some(None) } else { T::from_value(value).map(Some) }
    }
}

/// A type that a whole row can be read as: a tuple with one element for each column.
pub trait Row: Sized {
    /// Returns `None` if a column is missing or has another type.
    fn from_values(values: Vec<Value>) -> Option<Self>;
}

macro_rules! rows_as_tuples {
    ($(($($name:ident)*))*) => {$(
        impl<$($name: FromValue),*> Row for ($($name,)*) {
            fn from_values(values: Vec<Value>) -> Option<Self> {
                let mut values = values.into_iter();
                Some(($($name::from_value(values.next()?)?,)*))
            }
        }
    )*};
}

rows_as_tuples! { (A) (A B) (A B C) (A B C D) (A B C D E) (A B C D E F) }

/// The result of one statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rows(pub Vec<Vec<Value>>);

impl Rows {
    /// Returns all rows.
    ///
    /// # Errors
    /// A column has another type.
    pub fn all<T: Row>(self) -> Result<Vec<T>, SqlError> {
        let rows: Option<_> = self.0.into_iter().map(T::from_values).collect();
        rows.ok_or_else(|| SqlError::permanent("the database", "a column has an unexpected type"))
    }

    /// Returns the first column of all rows.
    ///
    /// # Errors
    /// It has another type.
    pub fn column<T: FromValue>(self) -> Result<Vec<T>, SqlError> {
        Ok(self.all()?.into_iter().map(|(value,)| value).collect())
    }

    /// Returns the first row, if there is one.
    ///
    /// # Errors
    /// A column has another type.
    pub fn first<T: Row>(self) -> Result<Option<T>, SqlError> {
        Ok(self.all()?.into_iter().next())
    }

    /// Returns the first column of the first row.
    ///
    /// # Errors
    /// There is no row, or the column has another type.
    pub fn value<T: FromValue>(self) -> Result<T, SqlError> {
        let value = self.column()?.into_iter().next();
        value.ok_or_else(|| SqlError::permanent("the database", "an expected row is missing"))
    }
}
