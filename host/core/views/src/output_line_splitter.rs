//! Splits the byte chunks that nodes print into lines.
use quorate_ring::parse::is_unprintable;

/// Longer lines are split into pieces.
const MAX_LINE_BYTES: usize = 16 << 10;

/// A line of output, without its line ending.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutputLine {
    /// The text; bytes that aren't UTF-8 are replaced by U+FFFD.
    pub text: String,
    /// Bytes were replaced.
    pub lossy: bool,
    /// The line continues in the next one, because it exceeds the length limit.
    pub partial: bool,
}

impl OutputLine {
    fn new(bytes: &[u8], partial: bool) -> Self {
        let bytes = bytes.strip_suffix(b"\r").unwrap_or(bytes);
        let text = String::from_utf8_lossy(bytes).into_owned();
        Self { lossy: std::str::from_utf8(bytes).is_err(), text, partial }
    }

    /// Returns the text without characters that move the cursor, change colours or reverse the text
    /// direction.
    pub fn printable(&self) -> String {
        self.text.chars().filter(|c| !is_unprintable(*c) || *c == '\t').collect()
    }
}

/// Splits one stream of one node, and buffers the unfinished line.
#[derive(Clone, Debug, Default)]
pub struct LineSplitter {
    pending: Vec<u8>,
}

impl LineSplitter {
    /// Returns the lines that `bytes` completes. `skipped` bytes were dropped before them.
    pub fn push(&mut self, skipped: usize, bytes: &[u8]) -> Vec<OutputLine> {
        if skipped > 0 {
            // The line that started before the gap is not the one that ends after it.
            self.pending.clear();
        }
        self.pending.extend_from_slice(bytes);
        let mut lines = Vec::new();
        let mut from = 0;
        while let Some(length) = self.pending[from..].iter().position(|byte| *byte == b'\n') {
            lines.push(OutputLine::new(&self.pending[from..from + length], false));
            from += length + 1;
        }
        self.pending.drain(..from);
        while self.pending.len() > MAX_LINE_BYTES {
            // Do not split a UTF-8 character.
            let cut = (MAX_LINE_BYTES - 3..=MAX_LINE_BYTES)
                .rev()
                .find(|at| self.pending[*at] & 0xc0 != 0x80);
            let piece: Vec<u8> = self.pending.drain(..cut.unwrap_or(MAX_LINE_BYTES)).collect();
            lines.push(OutputLine::new(&piece, true));
        }
        lines
    }

    /// Returns the unterminated last line, once the stream has ended.
    pub fn finish(self) -> Option<OutputLine> {
        (!self.pending.is_empty()).then(|| OutputLine::new(&self.pending, false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(lines: &[OutputLine]) -> Vec<&str> {
        lines.iter().map(|line| line.text.as_str()).collect()
    }

    #[test]
    fn joins_character_split_across_chunks() {
        let mut lines = LineSplitter::default();
        let bytes = "müde\r\nwach".as_bytes();
        assert!(lines.push(0, &bytes[..2]).is_empty());
        let completed = lines.push(0, &bytes[2..]);
        assert_eq!(texts(&completed), ["müde"]);
        assert!(!completed[0].lossy);
        assert_eq!(lines.finish().unwrap().text, "wach");
    }

    #[test]
    fn flags_invalid_utf8() {
        let mut lines = LineSplitter::default();
        let completed = lines.push(0, b"a\xffb\nplain\n");
        assert_eq!(texts(&completed), ["a\u{fffd}b", "plain"]);
        assert_eq!((completed[0].lossy, completed[1].lossy), (true, false));
    }

    #[test]
    fn splits_long_line_without_loss() {
        let mut lines = LineSplitter::default();
        let text = "ü".repeat(MAX_LINE_BYTES);
        let completed = lines.push(0, text.as_bytes());
        assert!(completed.iter().all(|line| line.partial && !line.lossy));
        let all: String = completed.iter().map(|line| line.text.as_str()).collect();
        assert_eq!(all + &lines.finish().unwrap().text, text);
    }

    #[test]
    fn gap_discards_unfinished_line() {
        let mut lines = LineSplitter::default();
        lines.push(0, b"begun");
        assert_eq!(texts(&lines.push(10, b"ended\n")), ["ended"]);
    }

    #[test]
    fn printable_strips_control_characters() {
        let line = OutputLine::new(b"a\x1b[2Jb\tc", false);
        assert_eq!(line.printable(), "a[2Jb\tc");
        let line = OutputLine::new("a\u{202e}b\u{200b}c ü".as_bytes(), false);
        assert_eq!(line.printable(), "abc ü");
    }
}
