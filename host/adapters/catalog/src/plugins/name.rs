//! The local name of an installed command or strategy.
use serde::{Deserialize, Serialize};
use std::{fmt, ops::Deref};

/// A plugin's name: at most 64 letters, digits, dashes and underscores. It starts with a letter or
/// digit, and does not end with a dash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct PluginName(String);

impl TryFrom<String> for PluginName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        let fits = name.len() <= 64
            && name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && !name.ends_with('-')
            && name.chars().all(allowed);
        match fits {
            true => Ok(Self(name)),
            false => Err(format!(
                "invalid plugin name '{}': use up to 64 letters, digits, dashes and underscores; \
                 begin with a letter or digit, and do not end with a dash",
                name.escape_debug()
            )),
        }
    }
}

impl Deref for PluginName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for PluginName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_only_safe_names() {
        for name in ["clear-snapshots", "a", "x2", "Clear_Old", "2x"] {
            assert_eq!(&*PluginName::try_from(name.to_owned()).unwrap(), name);
        }
        let long = "a".repeat(65);
        for name in ["", "../x", ".x", "a b", "-x", "x-", "_x", "é", "a/b", "a\n", &long] {
            assert!(PluginName::try_from(name.to_owned()).is_err(), "{name:?}");
        }
    }
}
