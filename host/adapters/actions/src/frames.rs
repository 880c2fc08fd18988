//! What an attachment prints: lines, and frames of the action's output.
use bytes::{Buf, Bytes, BytesMut};
use quorate_ports::{Exit, FaultKind, Stream};
use quorate_ssh::{Fault, one_line};

/// The node sends at most 64 blocks of 4 KiB in a frame.
const LARGEST: usize = 64 * 4096;
/// No line of ours is longer; faults hold what programs there said.
const LONGEST_LINE: usize = 16 * 1024;
/// More than this beside what an attachment says is something that won't end.
const NOISE: usize = 64 * 1024;

/// One thing that an attachment says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    /// The action has been claimed: it has started, or will without us.
    Claimed,
    /// Output.
    Data {
        /// Of this stream.
        stream: Stream,
        /// From this byte on.
        offset: u64,
        /// All of the frame.
        bytes: Bytes,
    },
    /// The program emptied the file that it prints this stream to: offsets begin anew.
    Emptied(Stream),
    /// A sign of life.
    Beat,
    /// The program ended, or was ended after so many milliseconds.
    Ended(Ended),
    /// Nobody knows how it ended.
    Lost(String),
    /// The node can't do what is asked, or not now.
    Fault(String),
    /// The action was never started, and never will be: the claim is taken for that, or nothing was
    /// sent before.
    Unstarted(String),
    /// The claim was made for another action, which has this digest.
    Foreign(String),
    /// The bundle didn't arrive whole; nothing was started.
    Short,
    /// The shell waits for its script, in this boot.
    Boot(String),
    /// What was to be removed or ended is.
    Done,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// By itself.
    Exit(Exit),
    /// By its supervisor, after this limit in milliseconds.
    Timeout(u64),
}

/// Puts frames together from pieces of any size. Holds one frame at most. A frame begins with the
/// script's mark; what else the node prints in between is passed over.
#[derive(Debug)]
pub(crate) struct Frames {
    /// The mark and a blank: what a frame begins with.
    head: Vec<u8>,
    /// What follows the bytes of a frame: the mark, between ends of lines.
    tail: Vec<u8>,
    buffer: BytesMut,
    /// The frame whose bytes are awaited: stream, offset, length.
    pending: Option<(Stream, u64, usize)>,
    /// What stands in place of a frame's last bytes, where its file was emptied: a line that begins
    /// so.
    taken_back: Vec<u8>,
    /// So many of the awaited bytes aren't that.
    looked: usize,
    /// How much was passed over since the last frame.
    noise: usize,
}

impl Frames {
    /// Of a script with this mark.
    pub(crate) fn new(mark: &str) -> Self {
        Self {
            head: format!("{mark} ").into_bytes(),
            tail: format!("\n{mark}\n").into_bytes(),
            buffer: BytesMut::new(),
            pending: None,
            taken_back: format!("\n{mark} emptied ").into_bytes(),
            looked: 0,
            noise: 0,
        }
    }

    /// Takes bytes that arrived.
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// The next whole frame.
    ///
    /// # Errors
    /// Bytes that no attachment of ours prints.
    pub(crate) fn next(&mut self) -> Result<Option<Frame>, Fault> {
        if self.pending.is_none() {
            if !self.pass_noise()? {
                return Ok(None);
            }
            let Some(end) = self.buffer.iter().position(|&byte| byte == b'\n') else {
                return match self.buffer.len() {
                    0..=LONGEST_LINE => Ok(None),
                    _ => Err(garbled(&self.buffer)),
                };
            };
            if end > LONGEST_LINE {
                return Err(garbled(&self.buffer));
            }
            let line = self.buffer.split_to(end);
            self.buffer.advance(1);
            self.noise = 0;
            match header(&line[self.head.len()..])? {
                Head::Line(frame) => return Ok(Some(frame)),
                Head::Data(stream, offset, length) => self.pending = Some((stream, offset, length)),
            }
        }
        let Some((stream, offset, length)) = self.pending else { return Ok(None) };
        // In place of a byte of the frame, or of what follows them. Looked for first, so that it
        // makes no difference in which pieces it comes.
        let (back, from) = (&self.taken_back, self.looked);
        let until = self.buffer.len().min(length + back.len());
        let found = self.buffer[from..until].windows(back.len()).position(|bytes| bytes == back);
        if let Some(at) = found {
            self.buffer.advance(from + at + 1);
            (self.pending, self.looked) = (None, 0);
            return self.next();
        }
        let is_whole = self.buffer.len() >= length + self.tail.len();
        if !is_whole || !self.buffer[length..].starts_with(&self.tail) {
            // The beginning of that line may have come.
            let begun =
                |n: usize| self.buffer.len() - n <= length && self.buffer.ends_with(&back[..n]);
            // Noise among the bytes would put something else here.
            if is_whole && !(1..=self.buffer.len().min(back.len() - 1)).any(begun) {
                return Err(garbled(&self.buffer[length..]));
            }
            self.looked = until.saturating_sub(back.len() - 1);
            return Ok(None);
        }
        self.looked = 0;
        let bytes = self.buffer.split_to(length).freeze();
        self.buffer.advance(self.tail.len());
        self.pending = None;
        Ok(Some(Frame::Data { stream, offset, bytes }))
    }

    /// Drops what comes before the next frame. Whether one begins.
    fn pass_noise(&mut self) -> Result<bool, Fault> {
        let found =
            self.buffer.windows(self.head.len()).position(|window| window == self.head.as_slice());
        // Without one, its beginning may have come.
        let kept = self.head.len() - 1;
        let noise = found.unwrap_or_else(|| self.buffer.len().saturating_sub(kept));
        self.noise += noise;
        if self.noise > NOISE {
            return Err(garbled(&self.buffer));
        }
        self.buffer.advance(noise);
        Ok(found.is_some())
    }
}

enum Head {
    Line(Frame),
    Data(Stream, u64, usize),
}

fn header(line: &[u8]) -> Result<Head, Fault> {
    let text = String::from_utf8_lossy(line);
    let (word, rest) = text.split_once(' ').unwrap_or((&text, ""));
    let frame = match (word, rest) {
        ("claimed", "") => Frame::Claimed,
        ("beat", "") => Frame::Beat,
        ("emptied", "out") => Frame::Emptied(Stream::Stdout),
        ("emptied", "err") => Frame::Emptied(Stream::Stderr),
        ("short", "") => Frame::Short,
        ("boot", boot) => Frame::Boot(one_line(boot)),
        ("done", "") => Frame::Done,
        ("lost", why) => Frame::Lost(one_line(why)),
        ("fault", why) => Frame::Fault(one_line(why)),
        ("unstarted", why) => Frame::Unstarted(one_line(why)),
        ("foreign", digest) => Frame::Foreign(one_line(digest)),
        ("status", status) => Frame::Ended(ended(status).ok_or_else(|| garbled(line))?),
        ("out", place) => return data(Stream::Stdout, place).ok_or_else(|| garbled(line)),
        ("err", place) => return data(Stream::Stderr, place).ok_or_else(|| garbled(line)),
        _ => return Err(garbled(line)),
    };
    Ok(Head::Line(frame))
}

fn data(stream: Stream, place: &str) -> Option<Head> {
    let (offset, length) = place.split_once(' ')?;
    let length = length.parse().ok().filter(|length| (1..=LARGEST).contains(length))?;
    Some(Head::Data(stream, offset.parse().ok()?, length))
}

fn ended(status: &str) -> Option<Ended> {
    match status.split_once(' ')? {
        // A shell tells a signal as 128 and its number, which a program may also return: it is
        // passed on as it is.
        ("exit", code) => code.parse().ok().map(|code| Ended::Exit(Exit::Code(code))),
        ("timeout", limit_ms) => limit_ms.parse().ok().map(Ended::Timeout),
        _ => None,
    }
}

fn garbled(bytes: &[u8]) -> Fault {
    let shown = one_line(&String::from_utf8_lossy(&bytes[..bytes.len().min(80)]));
    Fault::new(
        FaultKind::Node,
        format!("the attachment to the action printed what it never should: {shown:?}"),
    )
    .hint("does something on the node print into every session, or change the files of actions?")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a script with the mark `m` would have printed: each `>` at the beginning of a line is
    /// the mark.
    fn marked(text: &str) -> Vec<u8> {
        let line = |line: &str| match line.strip_prefix('>') {
            Some("\n") => "m\n".to_owned(),
            Some(said) => format!("m {said}"),
            None => line.to_owned(),
        };
        text.split_inclusive('\n').map(line).collect::<String>().into_bytes()
    }

    fn parse(text: &[u8], chunk: usize) -> Result<Vec<Frame>, Fault> {
        let (mut frames, mut seen) = (Frames::new("m"), Vec::new());
        for part in text.chunks(chunk) {
            frames.push(part);
            while let Some(frame) = frames.next()? {
                seen.push(frame);
            }
        }
        Ok(seen)
    }

    fn data(stream: Stream, offset: u64, bytes: &'static [u8]) -> Frame {
        Frame::Data { stream, offset, bytes: Bytes::from_static(bytes) }
    }

    #[test]
    fn frames_come_out_whole_however_they_arrive() {
        let text = marked(
            ">claimed\n>out 0 5\nab\ncd\n>\n>err 7 1\n\n\n>\n>beat\n>lost a b\n>status exit 3\n>status timeout 1500\n\
             >fault no space\n>unstarted no space\n>foreign ab12\n>short\n>done\n",
        );
        let expected = [
            Frame::Claimed,
            data(Stream::Stdout, 0, b"ab\ncd"),
            data(Stream::Stderr, 7, b"\n"),
            Frame::Beat,
            Frame::Lost("a b".into()),
            Frame::Ended(Ended::Exit(Exit::Code(3))),
            Frame::Ended(Ended::Timeout(1500)),
            Frame::Fault("no space".into()),
            Frame::Unstarted("no space".into()),
            Frame::Foreign("ab12".into()),
            Frame::Short,
            Frame::Done,
        ];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
    }

    #[test]
    fn what_is_not_a_frame_is_an_error_and_not_output() {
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
            assert_eq!(fault.kind, FaultKind::Node, "{text}");
        }
        let long = |before: &str| [before.as_bytes(), &vec![b'x'; LONGEST_LINE + 1]].concat();
        assert!(parse(&long("m lost "), 1000).is_err());
        // Also where its end arrives with it.
        let long = [&long("m lost ")[..], b"\n"].concat();
        for chunk in [1000, long.len()] {
            assert!(parse(&long, chunk).is_err());
        }
    }

    #[test]
    fn in_which_pieces_a_frame_is_taken_back_makes_no_difference() {
        let text = marked(">claimed\n>out 0 19\nhello\n>emptied out\n>\n>status exit 0\n");
        let whole = parse(&text, text.len());
        for chunk in 1..text.len() {
            assert_eq!(parse(&text, chunk), whole, "{chunk}");
        }
        let Ok(whole) = whole else { panic!("{whole:?}") };
        assert!(whole.contains(&Frame::Emptied(Stream::Stdout)), "{whole:?}");
    }

    #[test]
    fn what_else_a_node_prints_is_passed_over_but_not_among_output() {
        let text =
            marked("welcome\nto m\n>claimed\nYou have mail.\nmail?m out 0 2\nab\n>\nlost\n>beat\n");
        let expected = [Frame::Claimed, data(Stream::Stdout, 0, b"ab"), Frame::Beat];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
        for noise in ["x", "xy", "\n", "\nm\n", "hello there\n"] {
            // The first bytes of the output are noise, and the frame's own are behind it.
            let text = format!("m out 0 2\n{noise}ab\nm\nm beat\n");
            assert!(parse(text.as_bytes(), 3).is_err(), "{noise:?}");
        }
        assert!(parse(&vec![b'x'; NOISE + 100], 1000).is_err());
    }

    #[test]
    fn a_frame_whose_file_was_emptied_meanwhile_is_taken_back() {
        let text = marked(
            ">out 0 2\nab\n>\n>out 2 9\ncd\n>emptied out\n>err 0 4\n\n>emptied err\n>out 0 1\nx\n>\n",
        );
        let expected = [
            data(Stream::Stdout, 0, b"ab"),
            Frame::Emptied(Stream::Stdout),
            Frame::Emptied(Stream::Stderr),
            data(Stream::Stdout, 0, b"x"),
        ];
        for chunk in 1..=text.len() {
            assert_eq!(parse(&text, chunk).unwrap(), expected, "in chunks of {chunk}");
        }
    }

    #[test]
    fn a_frame_that_was_cut_short_is_not_delivered() {
        assert_eq!(parse(b"m claimed\nm out 0 4\nab", 3).unwrap(), [Frame::Claimed]);
        assert_eq!(parse(b"m out 0 4\nabcd\nm", 3).unwrap(), []);
    }
}
