//! Copies what a node printed: byte for byte to a pipe or a file, and without control sequences to
//! a terminal.
use super::escape_controls;
use std::io::{self, IsTerminal, Write};

/// A writer that spells out control characters if it writes to a terminal.
pub(crate) struct TerminalFilter<W: Write> {
    to: W,
    is_terminal: bool,
    /// The end of the last write, if it was part of a character or of a CR LF.
    pending: Vec<u8>,
}

impl<W: Write + IsTerminal> TerminalFilter<W> {
    pub(crate) fn new(to: W) -> Self {
        Self { is_terminal: to.is_terminal(), to, pending: Vec::new() }
    }
}

impl<W: Write> TerminalFilter<W> {
    /// Writes the first `count` pending bytes. Bytes that aren't UTF-8 are replaced, because some
    /// terminals obey the 8-bit controls.
    fn write_pending(&mut self, count: usize) -> io::Result<()> {
        let bytes = Vec::from_iter(self.pending.drain(..count));
        let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n");
        self.to.write_all(escape_controls(&text).as_bytes())
    }
}

impl<W: Write> Write for TerminalFilter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !self.is_terminal {
            return self.to.write(bytes);
        }
        self.pending.extend_from_slice(bytes);
        let incomplete = match self.pending.last() {
            Some(b'\r') => 1,
            _ => self.pending.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len()),
        };
        self.write_pending(self.pending.len() - incomplete)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

impl<W: Write> Drop for TerminalFilter<W> {
    fn drop(&mut self) {
        // A terminal that has gone away misses nothing.
        let _ = self.write_pending(self.pending.len()).and_then(|()| self.flush());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRINTED: &[u8] = b"a\x1b]0;t\x07\tb\r\n\xe2\x82\xac\xc2\x9b\x9b\rc\xe2\x82";

    fn copied(is_terminal: bool, step: usize) -> Vec<u8> {
        let mut all = Vec::new();
        let mut filter = TerminalFilter { to: &mut all, is_terminal, pending: Vec::new() };
        PRINTED.chunks(step).for_each(|chunk| filter.write_all(chunk).unwrap());
        drop(filter);
        all
    }

    #[test]
    fn filtering_is_independent_of_write_boundaries() {
        let shown = "a\\u001b]0;t\\u0007\tb\n€\\u009b\u{fffd}\\u000dc\u{fffd}";
        for step in 1..=PRINTED.len() {
            assert_eq!(String::from_utf8(copied(true, step)).unwrap(), shown, "{step}");
            assert_eq!(copied(false, step), PRINTED);
        }
    }
}
