//! Decodes the output of an attachment script into frames: status lines and chunks of the action's
//! output.
use bytes::{Buf, Bytes, BytesMut};
use quorate_ports::{Exit, OutputStream, TransportErrorKind};
use quorate_ssh::{TransportFault, one_line};
use std::io::BufRead;

/// The node sends at most 64 blocks of 4 KiB in a frame.
const MAX_FRAME_BYTES: usize = 64 * 4096;
/// Limit for a status line. Fault lines contain the messages of programs on the node.
const MAX_LINE_BYTES: usize = 16 * 1024;
/// Limit for unrelated output between two frames. More is assumed to be endless.
const MAX_NOISE_BYTES: usize = 64 * 1024;

/// Returns where `part` first occurs. Every byte of an action's output passes through here, and
/// `skip_until` is much faster than a comparison at each position.
fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    let (mut rest, first) = (bytes, *part.first()?);
    while rest.skip_until(first).ok()? > 0 {
        let at = bytes.len() - rest.len() - 1;
        if bytes[at..].starts_with(part) {
            return Some(at);
        }
    }
    None
}

/// One message of an attachment script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    /// The action has been claimed: it has started, or will without us.
    Claimed,
    /// A chunk of the program's output.
    Data {
        /// The stream that it belongs to.
        stream: OutputStream,
        /// The offset of its first byte in that stream.
        offset: u64,
        /// The whole payload.
        bytes: Bytes,
    },
    /// The program truncated the file of this stream: offsets restart at zero.
    Truncated(OutputStream),
    /// The attachment is alive.
    Heartbeat,
    /// The program exited or timed out.
    ProgramEnd(ProgramEnd),
    /// The action's outcome is unknown.
    Lost(String),
    /// The node cannot do what was requested, perhaps only for now.
    Fault(String),
    /// The action was never started, and never will be: its claim was taken to prevent that, or
    /// nothing was sent before.
    Unstarted(String),
    /// The claim was made for another action, which has this digest.
    Foreign(String),
    /// The bundle didn't arrive whole; nothing was started.
    IncompleteBundle,
    /// The shell waits for its script, in this boot.
    Boot(String),
    /// The requested removal or termination is complete.
    Done,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProgramEnd {
    /// It exited by itself.
    Exit(Exit),
    /// Its supervisor ended it after this limit in milliseconds.
    Timeout(u64),
}

/// Assembles frames from chunks of any size, holding at most one frame. A frame begins with the
/// script's mark; anything else that the node prints between frames is ignored.
#[derive(Debug)]
pub(crate) struct FrameDecoder {
    /// The start of every frame: the mark and a space.
    prefix: Vec<u8>,
    /// The end of a data frame: the mark between two newlines.
    trailer: Vec<u8>,
    buffer: BytesMut,
    /// The frame whose bytes are awaited: stream, offset, length.
    pending: Option<(OutputStream, u64, usize)>,
    /// The start of the line that replaces a frame's last bytes if its file was truncated.
    truncation_line: Vec<u8>,
    /// Number of pending bytes already searched for `truncation_line`.
    scanned_bytes: usize,
    /// Bytes ignored since the last frame.
    noise_bytes: usize,
}

impl FrameDecoder {
    /// Creates a decoder for a script with this mark.
    pub(crate) fn new(mark: &str) -> Self {
        Self {
            prefix: format!("{mark} ").into_bytes(),
            trailer: format!("\n{mark}\n").into_bytes(),
            buffer: BytesMut::new(),
            pending: None,
            truncation_line: format!("\n{mark} emptied ").into_bytes(),
            scanned_bytes: 0,
            noise_bytes: 0,
        }
    }

    /// Appends received bytes.
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next frame, or `None` if it has not fully arrived.
    ///
    /// # Errors
    /// The bytes do not follow the protocol.
    pub(crate) fn next(&mut self) -> Result<Option<Frame>, TransportFault> {
        if self.pending.is_none() {
            if !self.skip_noise()? {
                return Ok(None);
            }
            let Some(end) = self.buffer.iter().position(|&byte| byte == b'\n') else {
                return match self.buffer.len() {
                    0..=MAX_LINE_BYTES => Ok(None),
                    _ => Err(protocol_fault(&self.buffer)),
                };
            };
            if end > MAX_LINE_BYTES {
                return Err(protocol_fault(&self.buffer));
            }
            let line = self.buffer.split_to(end);
            self.buffer.advance(1);
            self.noise_bytes = 0;
            match parse_header(&line[self.prefix.len()..])? {
                FrameHeader::Line(frame) => return Ok(Some(frame)),
                FrameHeader::Data(stream, offset, length) => {
                    self.pending = Some((stream, offset, length))
                }
            }
        }
        let Some((stream, offset, length)) = self.pending else { return Ok(None) };
        // The truncation line may replace a byte of the payload or the trailer. Search for it
        // first, so that the result does not depend on chunk boundaries.
        let (truncation_line, from) = (&self.truncation_line, self.scanned_bytes);
        let until = self.buffer.len().min(length + truncation_line.len());
        let found = find(&self.buffer[from..until], truncation_line);
        if let Some(at) = found {
            self.buffer.advance(from + at + 1);
            (self.pending, self.scanned_bytes) = (None, 0);
            return self.next();
        }
        let is_whole = self.buffer.len() >= length + self.trailer.len();
        if !is_whole || !self.buffer[length..].starts_with(&self.trailer) {
            // The start of the truncation line may have arrived.
            let is_partial_match = |n: usize| {
                self.buffer.len() - n <= length && self.buffer.ends_with(&truncation_line[..n])
            };
            // Noise inside the payload would displace the trailer.
            if is_whole
                && !(1..=self.buffer.len().min(truncation_line.len() - 1)).any(is_partial_match)
            {
                return Err(protocol_fault(&self.buffer[length..]));
            }
            self.scanned_bytes = until.saturating_sub(truncation_line.len() - 1);
            return Ok(None);
        }
        self.scanned_bytes = 0;
        let bytes = self.buffer.split_to(length).freeze();
        self.buffer.advance(self.trailer.len());
        self.pending = None;
        Ok(Some(Frame::Data { stream, offset, bytes }))
    }

    /// Drops the bytes before the next frame. Returns `true` if a frame starts.
    fn skip_noise(&mut self) -> Result<bool, TransportFault> {
        let found = find(&self.buffer, &self.prefix);
        // If no prefix was found, keep enough bytes for a partial one.
        let tail_len = self.prefix.len() - 1;
        let noise = found.unwrap_or_else(|| self.buffer.len().saturating_sub(tail_len));
        self.noise_bytes += noise;
        if self.noise_bytes > MAX_NOISE_BYTES {
            return Err(protocol_fault(&self.buffer));
        }
        self.buffer.advance(noise);
        Ok(found.is_some())
    }
}

enum FrameHeader {
    Line(Frame),
    Data(OutputStream, u64, usize),
}

fn parse_header(line: &[u8]) -> Result<FrameHeader, TransportFault> {
    let text = String::from_utf8_lossy(line);
    let (word, rest) = text.split_once(' ').unwrap_or((&text, ""));
    let frame = match (word, rest) {
        ("claimed", "") => Frame::Claimed,
        ("beat", "") => Frame::Heartbeat,
        ("emptied", "out") => Frame::Truncated(OutputStream::Stdout),
        ("emptied", "err") => Frame::Truncated(OutputStream::Stderr),
        ("short", "") => Frame::IncompleteBundle,
        ("boot", boot) => Frame::Boot(one_line(boot)),
        ("done", "") => Frame::Done,
        ("lost", why) => Frame::Lost(one_line(why)),
        ("fault", why) => Frame::Fault(one_line(why)),
        ("unstarted", why) => Frame::Unstarted(one_line(why)),
        ("foreign", digest) => Frame::Foreign(one_line(digest)),
        ("status", status) => {
            Frame::ProgramEnd(parse_status(status).ok_or_else(|| protocol_fault(line))?)
        }
        ("out", range) => {
            return data(OutputStream::Stdout, range).ok_or_else(|| protocol_fault(line));
        }
        ("err", range) => {
            return data(OutputStream::Stderr, range).ok_or_else(|| protocol_fault(line));
        }
        _ => return Err(protocol_fault(line)),
    };
    Ok(FrameHeader::Line(frame))
}

fn data(stream: OutputStream, range: &str) -> Option<FrameHeader> {
    let (offset, length) = range.split_once(' ')?;
    let length = length.parse().ok().filter(|length| (1..=MAX_FRAME_BYTES).contains(length))?;
    Some(FrameHeader::Data(stream, offset.parse().ok()?, length))
}

fn parse_status(status: &str) -> Option<ProgramEnd> {
    match status.split_once(' ')? {
        // A shell reports a signal as 128 plus its number. A program may also return that code, so
        // it is passed on unchanged.
        ("exit", code) => code.parse().ok().map(|code| ProgramEnd::Exit(Exit::Code(code))),
        ("timeout", limit_ms) => limit_ms.parse().ok().map(ProgramEnd::Timeout),
        _ => None,
    }
}

fn protocol_fault(bytes: &[u8]) -> TransportFault {
    let excerpt = one_line(&String::from_utf8_lossy(&bytes[..bytes.len().min(80)]));
    TransportFault::new(
        TransportErrorKind::Node,
        format!("unexpected output while following the remote command: {excerpt:?}"),
    )
    .hint(
        "check if something on the node prints into every SSH session, or changes quorate's files",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the output of a script with the mark `m`: each `>` at the start of a line becomes
    /// the mark.
    fn marked(text: &str) -> Vec<u8> {
        let line = |line: &str| match line.strip_prefix('>') {
            Some("\n") => "m\n".to_owned(),
            Some(after_mark) => format!("m {after_mark}"),
            None => line.to_owned(),
        };
        text.split_inclusive('\n').map(line).collect::<String>().into_bytes()
    }

    fn parse(text: &[u8], chunk: usize) -> Result<Vec<Frame>, TransportFault> {
        let (mut frames, mut seen) = (FrameDecoder::new("m"), Vec::new());
        for part in text.chunks(chunk) {
            frames.push(part);
            while let Some(frame) = frames.next()? {
                seen.push(frame);
            }
        }
        Ok(seen)
    }

    fn data(stream: OutputStream, offset: u64, bytes: &'static [u8]) -> Frame {
        Frame::Data { stream, offset, bytes: Bytes::from_static(bytes) }
    }

    #[test]
    fn decodes_frames_in_any_chunk_size() {
        let text = marked(
            ">claimed\n>out 0 5\nab\ncd\n>\n>err 7 1\n\n\n>\n>beat\n>lost a b\n>status exit 3\n>status timeout 1500\n\
             >fault no space\n>unstarted no space\n>foreign ab12\n>short\n>done\n",
        );
        let expected = [
            Frame::Claimed,
            data(OutputStream::Stdout, 0, b"ab\ncd"),
            data(OutputStream::Stderr, 7, b"\n"),
            Frame::Heartbeat,
            Frame::Lost("a b".into()),
            Frame::ProgramEnd(ProgramEnd::Exit(Exit::Code(3))),
            Frame::ProgramEnd(ProgramEnd::Timeout(1500)),
            Frame::Fault("no space".into()),
            Frame::Unstarted("no space".into()),
            Frame::Foreign("ab12".into()),
            Frame::IncompleteBundle,
            Frame::Done,
        ];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
    }

    #[test]
    fn rejects_malformed_frames() {
        for text in [
            ">Last login: today\n",
            ">out 0 2\nabc\n>\n",
            ">out 0 0\n\n>\n",
            ">out 0 262145\n",
            ">out x 1\na\n>\n",
            ">out 0\n",
            ">status exit\n",
            ">status done 0\n",
            ">status exit x\n",
            ">claimed now\n",
            "m \n",
        ] {
            let fault = parse(&marked(text), 4).unwrap_err();
            assert_eq!(fault.kind, TransportErrorKind::Node, "{text}");
        }
        let long = |before: &str| [before.as_bytes(), &vec![b'x'; MAX_LINE_BYTES + 1]].concat();
        assert!(parse(&long("m lost "), 1000).is_err());
        // Also where its end arrives with it.
        let long = [&long("m lost ")[..], b"\n"].concat();
        for chunk in [1000, long.len()] {
            assert!(parse(&long, chunk).is_err());
        }
    }

    #[test]
    fn truncation_does_not_depend_on_chunk_size() {
        let text = marked(">claimed\n>out 0 19\nhello\n>emptied out\n>\n>status exit 0\n");
        let whole = parse(&text, text.len());
        for chunk in 1..text.len() {
            assert_eq!(parse(&text, chunk), whole, "{chunk}");
        }
        let Ok(whole) = whole else { panic!("{whole:?}") };
        assert!(whole.contains(&Frame::Truncated(OutputStream::Stdout)), "{whole:?}");
    }

    #[test]
    fn ignores_noise_between_frames_only() {
        let text =
            marked("welcome\nto m\n>claimed\nYou have mail.\nmail?m out 0 2\nab\n>\nlost\n>beat\n");
        let expected = [Frame::Claimed, data(OutputStream::Stdout, 0, b"ab"), Frame::Heartbeat];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
        for noise in ["x", "xy", "\n", "\nm\n", "hello there\n"] {
            // The first bytes of the output are noise, and the frame's own are behind it.
            let text = format!("m out 0 2\n{noise}ab\nm\nm beat\n");
            assert!(parse(text.as_bytes(), 3).is_err(), "{noise:?}");
        }
        assert!(parse(&vec![b'x'; MAX_NOISE_BYTES + 100], 1000).is_err());
    }

    #[test]
    fn drops_frame_of_truncated_file() {
        let text = marked(
            ">out 0 2\nab\n>\n>out 2 9\ncd\n>emptied out\n>err 0 4\n\n>emptied err\n>out 0 1\nx\n>\n",
        );
        let expected = [
            data(OutputStream::Stdout, 0, b"ab"),
            Frame::Truncated(OutputStream::Stdout),
            Frame::Truncated(OutputStream::Stderr),
            data(OutputStream::Stdout, 0, b"x"),
        ];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
    }

    #[test]
    fn incomplete_frame_is_not_delivered() {
        assert_eq!(parse(b"m claimed\nm out 0 4\nab", 3).unwrap(), [Frame::Claimed]);
        assert_eq!(parse(b"m out 0 4\nabcd\nm", 3).unwrap(), []);
    }
}
