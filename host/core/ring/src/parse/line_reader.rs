//! Reads output line by line and keeps the positions for error messages.
use super::{ParseError, known_noise};
use alloc::string::String;

/// A line longer than this is refused. The longest real one lists every node of a cluster in
/// `describecluster`, with some fifty bytes each.
const MAX_LINE_BYTES: usize = 1 << 20;

/// One line without its end.
#[derive(Clone, Copy, Debug)]
pub(super) struct NumberedLine<'a> {
    pub(super) number: usize,
    pub(super) text: &'a str,
}

/// Reader of a command's output that skips known noise before the answer (see [`known_noise`]).
pub(super) struct LineReader<'a> {
    command: String,
    rest: &'a str,
    /// Lines taken from `rest`.
    taken: usize,
    /// A line that was read and pushed back.
    pushed_back: Option<NumberedLine<'a>>,
}

impl<'a> LineReader<'a> {
    pub(super) fn new(command: impl Into<String>, text: &'a str) -> Self {
        let (rest, taken) = known_noise::skip_noise(text, MAX_LINE_BYTES + 1);
        Self { command: command.into(), rest, taken, pushed_back: None }
    }

    /// The next line, or `None` after the last.
    pub(super) fn next(&mut self) -> Result<Option<NumberedLine<'a>>, ParseError> {
        if let Some(line) = self.pushed_back.take() {
            return Ok(Some(line));
        }
        if self.rest.is_empty() {
            return Ok(None);
        }
        // Looks no further than the limit, so that a text without line ends costs nothing.
        let window = &self.rest[..self.rest.floor_char_boundary(MAX_LINE_BYTES + 1)];
        let number = self.taken + 1;
        let (printable, after) = window.split_at(printable_ascii_len(window.as_bytes()));
        if after.starts_with('\n') {
            return Ok(Some(self.take_line(printable, printable.len())));
        }
        let Some(end) = window.find('\n') else {
            let expected = if window.len() < self.rest.len() {
                "a line of at most 1 MiB"
            } else {
                "a newline after the last line (is the output truncated?)"
            };
            return Err(ParseError::new(&self.command, number, Some(window), expected));
        };
        let text = window[..end].strip_suffix('\r').unwrap_or(&window[..end]);
        if has_controls(text) {
            let expected = "a line without control characters";
            return Err(ParseError::new(&self.command, number, Some(text), expected));
        }
        Ok(Some(self.take_line(text, end)))
    }

    /// Moves past a line whose newline is at the offset `end`.
    fn take_line(&mut self, text: &'a str, end: usize) -> NumberedLine<'a> {
        self.rest = &self.rest[end + 1..];
        self.taken += 1;
        NumberedLine { number: self.taken, text }
    }

    /// Pushes back the line that [`LineReader::next`] returned last.
    pub(super) fn push_back(&mut self, line: NumberedLine<'a>) {
        self.pushed_back = Some(line);
    }

    /// Returns the next line, and fails at the end of the output.
    pub(super) fn require(&mut self, expected: &str) -> Result<NumberedLine<'a>, ParseError> {
        match self.next()? {
            Some(line) => Ok(line),
            None => Err(self.at_end(expected)),
        }
    }

    /// Consumes the next line, which must be this text apart from trailing spaces.
    pub(super) fn literal(&mut self, text: &str) -> Result<(), ParseError> {
        let line = self.require(&alloc::format!("`{}`", text.trim()))?;
        if line.text.trim_end() == text.trim_end() {
            Ok(())
        } else {
            Err(self.unexpected(line, alloc::format!("`{}`", text.trim())))
        }
    }

    /// Consumes the next line, which must begin with `prefix`, and returns its rest.
    pub(super) fn field(
        &mut self,
        prefix: &str,
    ) -> Result<(NumberedLine<'a>, &'a str), ParseError> {
        let expected = || alloc::format!("`{} …`", prefix.trim());
        let line = self.require(&expected())?;
        match line.text.strip_prefix(prefix) {
            Some(value) => Ok((line, value)),
            None => Err(self.unexpected(line, expected())),
        }
    }

    /// Skips empty lines.
    pub(super) fn skip_empty(&mut self) -> Result<(), ParseError> {
        while let Some(line) = self.next()? {
            if !line.text.trim().is_empty() {
                self.push_back(line);
                break;
            }
        }
        Ok(())
    }

    /// Fails unless nothing but empty lines is left.
    pub(super) fn finish(mut self) -> Result<(), ParseError> {
        self.skip_empty()?;
        match self.next()? {
            None => Ok(()),
            Some(line) => Err(self.unexpected(line, "the end of the output")),
        }
    }

    /// An error at a line.
    pub(super) fn unexpected(
        &self,
        line: NumberedLine<'_>,
        expected: impl Into<String>,
    ) -> ParseError {
        ParseError::new(&self.command, line.number, Some(line.text), expected)
    }

    /// An error at the end of the output.
    pub(super) fn at_end(&self, expected: impl Into<String>) -> ParseError {
        ParseError::new(&self.command, self.taken + 1, None, expected)
    }
}

/// Counts the leading bytes that are printable ASCII. For most lines, this one pass finds the end
/// and rules out control characters.
fn printable_ascii_len(bytes: &[u8]) -> usize {
    const CHUNK: usize = 16;
    let is_printable = |byte: &u8| (b' '..=b'~').contains(byte);
    // Without an early exit, the compiler checks a whole chunk at once.
    let is_all_printable =
        |chunk: &&[u8; CHUNK]| chunk.iter().fold(true, |all, byte| all & is_printable(byte));
    let checked = CHUNK * bytes.as_chunks().0.iter().take_while(is_all_printable).count();
    checked + bytes[checked..].iter().take_while(|byte| is_printable(byte)).count()
}

/// Whether a line has control characters other than tabs. No name has any, and on a terminal they
/// would do more than stand there.
fn has_controls(text: &str) -> bool {
    let is_control = |b: u8| b < b' ' && b != b'\t' || b == 0x7f;
    // Without an early exit, the compiler checks many bytes at once.
    text.bytes().fold(false, |found, byte| found | is_control(byte))
        || !text.is_ascii() && text.chars().any(|c| c.is_control() && c != '\t')
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString as _;

    #[test]
    fn lines_are_counted_and_end_with_a_line_end() {
        let mut lines = LineReader::new("x", "a\r\n\nb");
        assert_eq!(lines.next().unwrap().unwrap().text, "a");
        let line = lines.next().unwrap().unwrap();
        assert_eq!((line.number, line.text), (2, ""));
        lines.push_back(line);
        assert_eq!(lines.next().unwrap().unwrap().number, 2);
        let error = lines.next().unwrap_err();
        assert_eq!((error.line_number, error.line.as_deref()), (3, Some("b")));
        assert!(error.expected.contains("truncated"), "{error}");
    }

    #[test]
    fn leading_noise_is_skipped_and_counted() {
        let text = "Picked up JAVA_TOOL_OPTIONS: x\n\na\nSLF4J: b\n";
        let mut lines = LineReader::new("x", text);
        let line = lines.next().unwrap().unwrap();
        assert_eq!((line.number, line.text), (3, "a"));
        assert_eq!(lines.next().unwrap().unwrap().text, "SLF4J: b", "only before an answer");
    }

    #[test]
    fn rejects_overlong_line_at_any_char_boundary() {
        for length in [MAX_LINE_BYTES, MAX_LINE_BYTES + 1, MAX_LINE_BYTES + 2, MAX_LINE_BYTES + 3] {
            let text = "é".repeat(length / 2 + 2) + "\n";
            let error = LineReader::new("x", &text).next().unwrap_err();
            assert!(error.expected.contains("1 MiB"), "{error}");
        }
        let text = "x".repeat(MAX_LINE_BYTES) + "\n";
        assert_eq!(LineReader::new("x", &text).next().unwrap().unwrap().text.len(), MAX_LINE_BYTES);
    }

    #[test]
    fn control_characters_are_refused_and_tabs_are_not() {
        assert_eq!(LineReader::new("x", "\ta b\té\n").next().unwrap().unwrap().text, "\ta b\té");
        for text in ["a\0\n", "a\u{1b}[31m\n", "a\r\r\n", "a\rb\n", "\u{7f}\n", "é\u{9b}31m\n"] {
            let error = LineReader::new("x", text).next().unwrap_err();
            assert!(error.expected.contains("control"), "{error}");
            assert!(!error.to_string().contains(char::is_control), "{error}");
        }
    }

    #[test]
    fn finds_line_ends_and_controls_at_every_offset() {
        for offset in 0..40 {
            let (before, after) = ("x".repeat(offset), "x".repeat(40 - offset));
            let text = alloc::format!("{before}\n{before}\u{7f}{after}\n");
            let mut lines = LineReader::new("x", &text);
            assert_eq!(lines.next().unwrap().unwrap().text, before);
            assert!(lines.next().unwrap_err().expected.contains("control"));
        }
    }
}
