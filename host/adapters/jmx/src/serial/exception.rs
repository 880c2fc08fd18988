//! A Java exception with its causes.
use super::graph::{Graph, Item};
use quorate_ring::parse::is_unprintable;
use std::fmt;

/// The fields that hold a cause. Classes older than `Throwable.cause` have their own.
const CAUSE_FIELDS: [&str; 7] =
    ["detail", "exception", "runtimeException", "error", "target", "undeclaredThrowable", "cause"];
const MAX_CAUSES: usize = 16;
const MAX_TEXT_CHARS: usize = 300;

/// One exception of a chain. Its texts are safe for a terminal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Throwable {
    pub(crate) class: String,
    pub(crate) message: Option<String>,
}

/// An exception that a node threw. It is displayed as its root cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JavaException {
    /// The exception, then its causes.
    pub(crate) chain: Vec<Throwable>,
}

impl JavaException {
    /// Reads an exception. Returns `None` if the item is no object.
    pub(crate) fn read(graph: &Graph, item: Item) -> Option<Self> {
        let (mut chain, mut seen, mut next) = (Vec::new(), Vec::new(), Some(item));
        while let Some(item) = next.filter(|_| chain.len() < MAX_CAUSES) {
            let object = graph.object(item)?;
            let message = graph.field(object, "detailMessage").and_then(|text| graph.text(text));
            let class = printable(graph.class_name(object));
            chain.push(Throwable { class, message: message.map(printable) });
            // An exception without a cause refers to itself.
            seen.push(item);
            let mut causes = CAUSE_FIELDS.iter().filter_map(|name| graph.field(object, name));
            next = causes.find(|cause| matches!(cause, Item::Object(_)) && !seen.contains(cause));
        }
        Some(Self { chain })
    }

    /// Returns `true` if the exception or a cause is of exactly this class.
    pub(crate) fn has_class(&self, class: &str) -> bool {
        self.chain.iter().any(|throwable| throwable.class == class)
    }

    /// Returns `true` if the message of the exception or of a cause contains the text.
    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.chain
            .iter()
            .flat_map(|throwable| &throwable.message)
            .any(|message| message.contains(text))
    }

    /// Returns `true` if a login or a permission was refused.
    pub(crate) fn is_denial(&self) -> bool {
        self.has_class("java.lang.SecurityException")
            || self.has_class("java.security.AccessControlException")
    }
}

impl fmt::Display for JavaException {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.chain.last() {
            Some(Throwable { class, message: Some(message) }) => write!(f, "{class}: {message}"),
            Some(Throwable { class, message: None }) => f.write_str(class),
            None => Ok(()),
        }
    }
}

/// Makes text from a node safe and short enough for a message.
pub(super) fn printable(text: &str) -> String {
    let characters = text.chars().take(MAX_TEXT_CHARS);
    characters.map(|character| if is_unprintable(character) { ' ' } else { character }).collect()
}
