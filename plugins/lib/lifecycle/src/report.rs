//! The output of a command's scripts: lines of a name, a blank and a value.

/// The standard output of a script.
pub struct ScriptReport(pub String);

impl ScriptReport {
    /// The values of a name that aren't empty.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let value = move |line: &'a str| line.strip_prefix(name)?.strip_prefix(' ');
        self.0.lines().filter_map(value).filter(|value| !value.is_empty())
    }

    /// The last of these values.
    pub fn last_value<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).last()
    }

    /// Returns the last value as a number, or `None` if it is absent or no number.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.last_value(name)?.trim().parse().ok()
    }
}
