//! The values and exceptions that a JMX server returns.
use super::java_classes::{BEAN_FAILURE, Class, RUNTIME_EXCEPTION};

/// The result of a remote call.
pub(super) type Answer = Result<Java, Exception>;

pub(super) enum Java {
    /// The result of a method without one.
    Void,
    Null,
    Bool(bool),
    Int(i32),
    Long(u64),
    Double(f64),
    Text(String),
    List(Vec<Java>),
    Set(Vec<Java>),
    Map(Vec<(String, Java)>),
    TextList(PackedTexts),
    /// Keys and values take turns.
    TextMap(PackedTexts),
    /// The keys are in ascending order.
    Composite(Vec<(&'static str, Java)>),
    CompositeArray(Vec<Java>),
    ObjectName(String),
    Attributes(Vec<(String, Java)>),
    Stub {
        class: &'static Class,
        port: u16,
        object: u64,
    },
}

impl Java {
    pub(super) fn text(value: impl ToString) -> Self {
        Self::Text(value.to_string())
    }

    pub(super) fn texts(values: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut texts = PackedTexts::default();
        for value in values {
            texts.push(value.as_ref());
        }
        Self::TextList(texts)
    }

    pub(super) fn text_map(
        pairs: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Self {
        let mut texts = PackedTexts::default();
        for (key, value) in pairs {
            texts.push(key.as_ref());
            texts.push(value.as_ref());
        }
        Self::TextMap(texts)
    }
}

/// Strings in one buffer, so that a view of the ring needs no allocation for each node.
#[derive(Default)]
pub(super) struct PackedTexts {
    pub(super) joined: String,
    pub(super) lengths: Vec<usize>,
}

impl PackedTexts {
    fn push(&mut self, text: &str) {
        self.joined.push_str(text);
        self.lengths.push(text.len());
    }
}

pub(super) struct Exception {
    pub(super) class: &'static Class,
    pub(super) message: String,
    pub(super) cause: Option<Box<Exception>>,
}

impl Exception {
    pub(super) fn new(class: &'static Class, message: impl Into<String>) -> Self {
        Self { class, message: message.into(), cause: None }
    }

    /// Creates the exception of a bean whose own code has failed.
    pub(super) fn in_bean(message: &str) -> Self {
        Self::new(&RUNTIME_EXCEPTION, message).wrapped_in(&BEAN_FAILURE)
    }

    pub(super) fn wrapped_in(self, class: &'static Class) -> Self {
        let message = format!("{}: {}", self.class.name, self.message);
        Self { class, message, cause: Some(Box::new(self)) }
    }
}
