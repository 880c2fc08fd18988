//! Finds the progress lines in the standard error of a remote command, and describes them.
use crate::{stream_progress::bytes_text, time_format::duration};
use quorate_journal::ProgressCount;

const MARKER: &[u8] = b"quorate-progress: ";
/// A longer line is ordinary output.
const MAX_LINE_BYTES: usize = 200;
/// A report with an unchanged percentage is worth a record after this time.
const REFRESH_MS: u64 = 300_000;

/// Takes the lines `quorate-progress: DONE TOTAL SECONDS_LEFT TEXT` out of a stream. Each line is
/// complete in itself, so a process that attaches later needs only the last one.
#[derive(Clone, Debug, Default)]
pub struct ProgressLines {
    /// The start of a line that may yet become a progress line.
    held: Vec<u8>,
    is_in_other_line: bool,
    newest: Option<(String, ProgressCount)>,
    /// The time and the count of the last report.
    reported: Option<(u64, ProgressCount)>,
}

impl ProgressLines {
    /// Reads the next bytes of the stream, and returns the ordinary output.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut output = Vec::with_capacity(bytes.len());
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let is_end = piece.ends_with(b"\n");
            self.held.extend_from_slice(piece);
            let may_match = !self.is_in_other_line
                && self.held.len() <= MAX_LINE_BYTES
                && (self.held.starts_with(MARKER) || MARKER.starts_with(&self.held));
            if may_match && !is_end {
                continue;
            }
            if may_match && let Some(progress) = parse(&self.held) {
                self.newest = Some(progress);
                self.held.clear();
            }
            output.append(&mut self.held);
            self.is_in_other_line = !is_end;
        }
        output
    }

    /// Returns the bytes that are still held back at the end of the stream.
    pub fn finish(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.held)
    }

    /// Returns the newest progress, if it is worth a record at `now`, in milliseconds.
    pub fn take_report(&mut self, now: u64) -> Option<(String, ProgressCount)> {
        let (text, count) = self.newest.take()?;
        let gist = |count: ProgressCount| {
            (count.percent(), count.done > 0, count.total, count.left_ms.is_some())
        };
        if self.reported.is_some_and(|(at, old)| gist(old) == gist(count) && now < at + REFRESH_MS)
        {
            return None;
        }
        self.reported = Some((now, count));
        Some((text, count))
    }
}

fn parse(line: &[u8]) -> Option<(String, ProgressCount)> {
    let mut words = str::from_utf8(line.strip_prefix(MARKER)?).ok()?.trim_end().splitn(4, ' ');
    let done: u64 = words.next()?.parse().ok()?;
    let total = words.next()?.parse::<u64>().ok().filter(|total| *total > 0)?;
    let left_ms = match words.next()? {
        "-" => None,
        seconds => Some(u64::from(seconds.parse::<u32>().ok()?) * 1000),
    };
    let verb = words.next().filter(|text| !text.contains(char::is_control))?;
    let left = left_ms.map(|ms| format!(", about {} left", duration(ms))).unwrap_or_default();
    let done = done.min(total);
    let text = format!("{verb} {} of {}{left}", bytes_text(done), bytes_text(total));
    Some((text, ProgressCount { done, total, left_ms }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_lines_leave_the_stream_however_it_is_cut() {
        let other = "say quorate-progress: 1 2 3 a\nquorate-progress: 1 0 - a\n\nquo";
        let stream =
            format!("quorate-progress: 1 4096 - a\nquorate-progress: 1024 4096 30 sent\n{other}");
        for size in 1..=stream.len() {
            let mut lines = ProgressLines::default();
            let chunks = stream.as_bytes().chunks(size);
            let output = Vec::from_iter(chunks.flat_map(|chunk| lines.push(chunk)));
            assert_eq!([output, lines.finish()].concat(), other.as_bytes());
            assert_eq!(lines.take_report(0).unwrap().0, "sent 1.0 KiB of 4.0 KiB, about 30s left");
        }
    }

    #[test]
    fn twelve_hours_take_two_hundred_records() {
        let mut lines = ProgressLines::default();
        let reports = (5..43_200_u64).step_by(5).filter_map(|second| {
            lines.push(format!("quorate-progress: {second} 43200 9 sent\n").as_bytes());
            lines.take_report(second * 1000)
        });
        assert_eq!(reports.count(), 200);
    }
}
