//! The value of an attribute or operation, without Java's classes.
use std::{
    fmt,
    ops::{Deref, Range},
    sync::Arc,
};

/// One text of a reply. All share a buffer, since a ring has thousands and a token map millions.
#[derive(Clone)]
pub(crate) struct JavaText {
    pub(crate) buffer: Arc<String>,
    pub(crate) range: Range<usize>,
}

impl Deref for JavaText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.buffer[self.range.clone()]
    }
}

impl PartialEq for JavaText {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl fmt::Debug for JavaText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

/// A value that a node returned.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum JavaValue {
    Null,
    Bool(bool),
    /// An integer of any width, or a date in milliseconds since 1970.
    Int(i64),
    /// A `float` or `double`, which may be NaN or infinite.
    Float(f64),
    /// A string, character, enum constant, bean name, UUID or IP address.
    Text(JavaText),
    /// An array, list or set, or the rows of a `TabularData`.
    List(Vec<JavaValue>),
    /// A map or a `CompositeData`, in the order of the reply.
    Map(Vec<(JavaValue, JavaValue)>),
}

impl JavaValue {
    pub(crate) fn as_bool(&self) -> Option<bool> {
        if let Self::Bool(flag) = self { Some(*flag) } else { None }
    }

    pub(crate) fn as_int(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_list(&self) -> Option<&[Self]> {
        if let Self::List(items) = self { Some(items) } else { None }
    }

    pub(crate) fn as_map(&self) -> Option<&[(Self, Self)]> {
        if let Self::Map(entries) = self { Some(entries) } else { None }
    }

    /// Searches a map for a key, in linear time.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        let entry = self.as_map()?.iter().find(|(name, _)| name.as_text() == Some(key));
        entry.map(|(_, value)| value)
    }
}

impl From<&str> for JavaValue {
    fn from(text: &str) -> Self {
        Self::Text(JavaText { buffer: Arc::new(text.to_owned()), range: 0..text.len() })
    }
}
