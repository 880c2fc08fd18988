//! The output of this command's scripts: lines of a name, a blank and a value.

pub(crate) struct ScriptReport(pub(crate) String);

impl ScriptReport {
    /// The values of a name that aren't empty.
    pub(crate) fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let value = move |line: &'a str| line.strip_prefix(name)?.strip_prefix(' ');
        self.0.lines().filter_map(value).filter(|value| !value.is_empty())
    }

    /// The last of these values.
    pub(crate) fn last_value<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).last()
    }
}
