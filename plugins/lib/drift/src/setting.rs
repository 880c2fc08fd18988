//! One setting, as a node's files and its process have it.
use core::fmt;

/// The value of a setting on one side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// This side was not read.
    Unknown,
    /// The setting is absent, and quorate does not know its default.
    Unset,
    /// The setting is present, but its value could be a secret.
    Hidden,
    /// The default of a setting that is absent.
    Default(String),
    /// The value, spelt in one way for all equal values: `5s` also for `5000ms`.
    Text(String),
}

impl Value {
    /// Returns the value that applies, or `None` if it is not known.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Default(text) | Self::Text(text) => Some(text),
            Self::Unknown | Self::Unset | Self::Hidden => None,
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("unknown"),
            Self::Unset => f.write_str("(unset)"),
            Self::Hidden => f.write_str("(hidden)"),
            Self::Default(text) => write!(f, "{text} (default)"),
            Self::Text(text) => f.write_str(text),
        }
    }
}

/// A key of `cassandra.yaml` or of the rack file, or a JVM option.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Setting {
    /// The file that sets it or would set it, in words for a message.
    pub source: String,
    /// The value that the next start gets.
    pub file: Value,
    /// The value in the running process.
    pub running: Value,
    /// A restart would change the value.
    pub is_pending: bool,
}
