//! The lines of a head, and what is wrong with one.
use alloc::string::{String, ToString};
use core::fmt;

/// What every line of a head begins with that says something.
const MARK: &[u8] = b"# C*";

/// Why a script can't be a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The line that is wrong, counted from 1; none where it is the whole file.
    pub line: Option<usize>,
    /// What is wrong with it and what to write instead, for people.
    pub what: String,
}

impl Problem {
    pub(crate) fn at(line: usize, what: impl ToString) -> Self {
        Self { line: Some(line), what: what.to_string() }
    }

    pub(crate) fn of_file(what: impl ToString) -> Self {
        Self { line: None, what: what.to_string() }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line}: {}", self.what),
            None => f.write_str(&self.what),
        }
    }
}

impl core::error::Error for Problem {}

/// What a line of a head says: `# C* KEY: VALUE`, without the blanks around either.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Property {
    pub(crate) line: usize,
    pub(crate) key: String,
    pub(crate) value: String,
    /// Other bytes are replaced in `value`.
    pub(crate) is_utf8: bool,
}

/// The properties of a text: the head ends before the first line that doesn't begin with `#`.
pub(crate) fn properties(text: &[u8]) -> impl Iterator<Item = Property> {
    let head = text.split(|byte| *byte == b'\n').take_while(|line| line.starts_with(b"#"));
    head.enumerate().filter_map(|(at, line)| property(at + 1, line))
}

/// Returns the numbers of the lines that are read as directives, counted from 1.
pub fn directive_lines(text: &[u8]) -> impl Iterator<Item = usize> {
    properties(text).map(|property| property.line)
}

/// None where the line is a remark.
fn property(line: usize, bytes: &[u8]) -> Option<Property> {
    let said = bytes.strip_prefix(MARK)?;
    let text = String::from_utf8_lossy(said);
    let text = text.trim();
    let end = text.find(|c: char| c == ':' || c.is_whitespace())?;
    let (key, rest) = text.split_at(end);
    let value = rest.trim_start().strip_prefix(':')?.trim_start();
    let is_utf8 = core::str::from_utf8(said).is_ok();
    (!key.is_empty()).then(|| Property { line, key: key.into(), value: value.into(), is_utf8 })
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::{format, vec::Vec};

    fn read(text: &str) -> Vec<String> {
        let said = |Property { line, key, value, .. }| format!("{line} {key}={value}");
        properties(text.as_bytes()).map(said).collect()
    }

    #[test]
    fn a_head_ends_with_the_first_line_that_is_no_comment() {
        assert_eq!(
            read("#!/bin/sh\n# C* a: b\n#\n# c\n# C* d: e\n\n# C* f: g"),
            ["2 a=b", "5 d=e"]
        );
        assert_eq!(read("\n# C* a: b"), [""; 0]);
        assert_eq!(read("# C* a: b"), ["1 a=b"]);
    }

    #[test]
    fn blanks_around_a_key_and_a_value_are_no_part_of_them() {
        assert_eq!(read("# C*a:b: c"), ["1 a=b: c"]);
        assert_eq!(read("# C* \t a \t:  b  c \t \r\n"), ["1 a=b  c"]);
        assert_eq!(read("# C* a:\n# C* b: c"), ["1 a=", "2 b=c"]);
    }

    #[test]
    fn what_isnt_written_as_a_property_is_a_remark() {
        assert_eq!(read("# C* a b: c\n#C* a: b\n # C* a: b\n# c* a: b\n# C* : b\n# C*"), [""; 0]);
    }
}
