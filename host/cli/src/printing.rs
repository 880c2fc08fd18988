//! What this process prints, and what becomes of it where nobody reads.
//!
//! In a call that only answers a question, whoever says a line waits until the reader takes it, as
//! in any program. Once a job is written down, or somebody listens to signals, nobody waits for a
//! reader: what is said goes into a queue, and a thread for each stream writes it. A reader that is
//! merely slow gets every line. One that is [`ROOM`] behind misses lines, and is told how many. A
//! reader that has gone away is no reason to stop a job.
mod filter;

pub(crate) use filter::TerminalFilter;

use crate::clock::now;
use quorate_ring::parse::is_unprintable;
use quorate_views::{counted, left_out_json};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::{
    borrow::Cow,
    collections::VecDeque,
    io::{Write, stderr, stdout},
    os::fd::AsFd,
    sync::{
        Condvar, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

/// So many bytes wait for the reader of a stream: more than a restart of a thousand nodes tells.
const ROOM: usize = 16 << 20;
/// What nodes print takes no more of it than this, so that it never leaves out what the job tells.
const ROOM_OF_OUTPUT: usize = ROOM / 2;
/// Log lines take no more of it than this, so that they never crowd out an error.
const ROOM_OF_LOGS: usize = ROOM / 4;
/// What each line that waits costs beside its text.
const OVERHEAD: usize = 64;
/// How long a reader that takes nothing keeps a process whose job was left at once.
const PATIENCE: Duration = Duration::from_secs(1);
/// How long standard error lets standard output go first, so that a terminal shows both in the
/// order in which they were said.
const TURN: Duration = Duration::from_millis(100);

static OUT: Stream = Stream::new(told_left_out);
static ERR: Stream = Stream::new(said_left_out);
/// Whether programs read standard output.
static JSON: AtomicBool = AtomicBool::new(false);

/// Whether nobody waits for a reader any more.
static HURRIED: AtomicBool = AtomicBool::new(false);

/// A job was left at once: this process waits for no reader any more that takes nothing.
pub(crate) fn hurry() {
    HURRIED.store(true, Ordering::Relaxed);
}

fn is_hurried() -> bool {
    HURRIED.load(Ordering::Relaxed)
}

/// What waits for the reader of one stream.
struct Stream {
    state: Mutex<State>,
    changed: Condvar,
    /// What stands where so many lines were left out.
    left_out: fn(usize) -> String,
    /// Set: whether the thread that writes is there.
    queued: OnceLock<bool>,
}

struct State {
    waiting: VecDeque<Vec<u8>>,
    /// What waits and what is being written, with its overhead.
    bytes: usize,
    /// Something is being written.
    writing: bool,
    /// Lines for which there was no room since the last that waits.
    left_out: usize,
    /// How often something was written.
    written: u64,
}

impl State {
    fn is_idle(&self) -> bool {
        self.waiting.is_empty() && !self.writing && self.left_out == 0
    }

    fn put(&mut self, text: Vec<u8>) {
        self.bytes += text.len() + OVERHEAD;
        self.waiting.push_back(text);
    }

    /// Puts down how many lines were left out, if any were.
    fn put_left_out(&mut self, told: fn(usize) -> String) {
        match std::mem::take(&mut self.left_out) {
            0 => {}
            lines => self.put(told(lines).into_bytes()),
        }
    }
}

impl Stream {
    const fn new(left_out: fn(usize) -> String) -> Self {
        let state =
            State { waiting: VecDeque::new(), bytes: 0, writing: false, left_out: 0, written: 0 };
        Self {
            state: Mutex::new(state),
            changed: Condvar::new(),
            left_out,
            queued: OnceLock::new(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes a line, where no more than so much waits with it. One alone is never too long.
    fn push(&self, text: Vec<u8>, room: usize) {
        let mut state = self.state();
        if !state.is_idle() && state.bytes + text.len() + OVERHEAD > room {
            state.left_out += 1;
            return;
        }
        state.put_left_out(self.left_out);
        state.put(text);
        self.changed.notify_all();
    }

    /// The next to be written; waits until there is one.
    fn next(&self) -> Vec<u8> {
        let mut state = self.state();
        loop {
            if let Some(next) = state.waiting.pop_front() {
                state.writing = true;
                return next;
            }
            if state.left_out == 0 {
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            }
            state.put_left_out(self.left_out);
        }
    }

    /// Writes what is taken, for ever. `before` each write something else may go first.
    fn write_to(&self, mut to: impl Write, before: impl Fn()) {
        loop {
            let next = self.next();
            before();
            // Who has gone away reads nothing of it.
            let _ = to.write_all(&next).and_then(|()| to.flush());
            let mut state = self.state();
            state.bytes -= next.len() + OVERHEAD;
            state.writing = false;
            state.written += 1;
            self.changed.notify_all();
        }
    }

    /// Waits until all is written, and no longer than this stream's turn takes, however much of it
    /// is being read.
    fn goes_first(&self) {
        let end = Instant::now() + TURN;
        let mut state = self.state();
        while !state.is_idle() {
            let left = end.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            let waited = self.changed.wait_timeout(state, left);
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Waits until all is written. While `hurries`, only as long as something is written within
    /// this time.
    fn drained(&self, patience: Duration, hurries: impl Fn() -> bool) {
        let mut state = self.state();
        while !state.is_idle() {
            let before = state.written;
            let waited = self.changed.wait_timeout(state, patience);
            let (next, waited) = waited.unwrap_or_else(PoisonError::into_inner);
            state = next;
            if waited.timed_out() && state.written == before && hurries() {
                return;
            }
        }
    }
}

/// From now on nobody waits for a reader. Later calls change nothing.
pub(crate) fn queue() {
    OUT.queued.get_or_init(|| spawn_writer("stdout", || OUT.write_to(stdout(), || ())));
    queue_stderr();
}

/// Does what [`queue`] does, for standard error only.
pub(crate) fn queue_stderr() {
    ERR.queued.get_or_init(|| spawn_writer("stderr", || ERR.write_to(stderr(), out_first)));
}

/// Returns `false` if there is no room for a thread: whoever says a line then goes on writing it.
fn spawn_writer(name: &str, write: fn()) -> bool {
    thread::Builder::new().name(name.into()).spawn(write).is_ok()
}

/// Waits a moment for the queue of standard error to be written.
pub(crate) fn flush_stderr() {
    ERR.goes_first();
}

fn out_first() {
    // Who leaves at once waits for no reader, nor for the order of what is said.
    if !is_hurried() {
        OUT.goes_first();
    }
}

fn print(stream: &Stream, mut to: impl Write, text: Vec<u8>, room: usize) {
    match stream.queued.get() {
        Some(true) => stream.push(text, room),
        // Nobody may be reading it.
        _ => drop(to.write_all(&text).and_then(|()| to.flush())),
    }
}

/// A line on standard output, or several.
pub(crate) fn say(line: &str) {
    print(&OUT, stdout(), format!("{}\n", printable(line)).into_bytes(), ROOM);
}

/// A line on standard output that a node printed.
pub(crate) fn say_output(line: &str) {
    print(&OUT, stdout(), format!("{}\n", printable(line)).into_bytes(), ROOM_OF_OUTPUT);
}

/// A line on standard error, or several.
pub(crate) fn complain(line: &str) {
    print(&ERR, stderr(), format!("{}\n", printable(line)).into_bytes(), ROOM);
}

/// Prints one log line on standard error.
pub(crate) fn log(line: &str) {
    print(&ERR, stderr(), log_line(line).into_bytes(), ROOM_OF_LOGS);
}

/// Escapes line breaks as well as other control characters, so that no value can forge a line.
fn log_line(text: &str) -> String {
    printable(text).replace('\n', "\\u000a") + "\n"
}

/// Text that holds what others wrote, such as names of files: whatever could drive the terminal is
/// spelled out, in a way that means the same in JSON.
pub(crate) fn printable(text: &str) -> Cow<'_, str> {
    let is_hostile = |c: char| is_unprintable(c) && c != '\n' && c != '\t';
    if !text.contains(is_hostile) {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match is_hostile(c) {
            true => shown.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => shown.push(c),
        }
    }
    shown.into()
}

/// Whether a terminal has taken everything so far: a drawing that it couldn't take yet would be
/// older than the next one.
pub(crate) fn is_taken() -> bool {
    OUT.state().is_idle()
}

/// Whether anybody may still read standard output. A job doesn't end with its reader; whoever only
/// looks on does.
pub(crate) fn has_reader() -> bool {
    is_read(&stdout())
}

/// A pipe says when its reader has gone. Where nothing tells it, somebody may read.
fn is_read(to: &impl AsFd) -> bool {
    let mut asked = [PollFd::new(to, PollFlags::empty())];
    let told = poll(&mut asked, Some(&Timespec::default()));
    told.is_err() || !asked[0].revents().contains(PollFlags::ERR)
}

/// What moves the cursor of a terminal, and draws.
pub(crate) fn draw(bytes: Vec<u8>) {
    print(&OUT, stdout(), bytes, ROOM);
}

/// Programs read standard output.
pub(crate) fn programs_read() {
    JSON.store(true, Ordering::Relaxed);
}

/// Waits until the readers have taken everything. Where the job was left at once, nobody waits for
/// a reader that takes nothing.
pub(crate) fn finish() {
    for stream in [&OUT, &ERR] {
        stream.drained(PATIENCE, is_hurried);
    }
}

/// Standard output lacks lines: told as its reader reads it.
fn told_left_out(lines: usize) -> String {
    match JSON.load(Ordering::Relaxed) {
        true => format!("{}\n", left_out_json(now(), lines)),
        false => said_left_out(lines),
    }
}

fn said_left_out(lines: usize) -> String {
    let lines = counted(lines, "line");
    format!("… {lines} left out here, which nobody read in time: quorate show, quorate logs\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, pipe};

    /// A stream whose reader begins to read when it likes.
    fn stream() -> (&'static Stream, BufReader<std::io::PipeReader>) {
        let (reader, writer) = pipe().unwrap();
        let stream: &'static Stream = Box::leak(Box::new(Stream::new(said_left_out)));
        thread::spawn(|| stream.write_to(writer, || ()));
        (stream, BufReader::new(reader))
    }

    fn line(number: usize) -> Vec<u8> {
        format!("{number:0>1000}\n").into_bytes()
    }

    #[test]
    fn a_slow_reader_gets_all_and_one_that_is_far_behind_is_told_how_many_it_missed() {
        const LINES: usize = 1000;
        let (stream, mut reader) = stream();
        // More than the pipe holds, and less than the room.
        (0..LINES).for_each(|number| stream.push(line(number), 2 << 20));
        // Far more than that, while the pipe may still take some.
        (0..5 * LINES).for_each(|number| stream.push(line(number), 2 << 20));
        stream.push(b"an event\n".to_vec(), 3 << 20);
        stream.push(line(0), 0);
        let mut text = String::new();
        let mut next = || {
            text.clear();
            reader.read_line(&mut text).unwrap();
            text.trim_end().to_owned()
        };
        for number in 0..LINES {
            assert_eq!(next().parse::<usize>().unwrap(), number);
        }
        let left_out = |text: &str| -> usize {
            let words =
                text.strip_prefix("… ").and_then(|text| text.split_once(" left out here, "));
            words.unwrap().0.split(' ').next().unwrap().parse().unwrap()
        };
        let (mut number, mut missed) = (0, 0);
        loop {
            let text = next();
            match text.parse::<usize>() {
                Ok(told) => {
                    assert_eq!(told, number);
                    number += 1;
                }
                Err(_) if text == "an event" => break,
                Err(_) => {
                    let lines = left_out(&text);
                    number += lines;
                    missed += lines;
                }
            }
        }
        assert_eq!(number, 5 * LINES);
        assert!(missed > LINES, "{missed}");
        assert!(next().starts_with("… 1 line left out here, "));
        stream.drained(PATIENCE, || false);
        assert_eq!(stream.state().bytes, 0);
    }

    #[test]
    fn who_is_in_no_hurry_waits_for_the_reader_and_who_is_leaves_it() {
        let (stream, mut reader) = stream();
        (0..1000).for_each(|number| stream.push(line(number), ROOM));
        stream.drained(Duration::from_millis(10), || true);
        assert!(!stream.state().is_idle());
        let waits = thread::spawn(|| stream.drained(Duration::from_millis(10), || false));
        let mut text = String::new();
        for _ in 0..1000 {
            reader.read_line(&mut text).unwrap();
        }
        waits.join().unwrap();
        assert!(stream.state().is_idle());
    }

    #[test]
    fn a_reader_that_is_behind_and_goes_on_keeps_the_other_stream_no_longer_than_its_turn() {
        let (stream, mut reader) = stream();
        (0..5000).for_each(|number| stream.push(line(number), ROOM));
        let (said, went) = std::sync::mpsc::channel();
        let waits = thread::spawn(move || {
            stream.goes_first();
            said.send(()).unwrap();
        });
        // Something is written all the while.
        let mut text = String::new();
        let mut lines = 0;
        while went.try_recv().is_err() {
            reader.read_line(&mut text).unwrap();
            lines += 1;
            thread::sleep(Duration::from_millis(1));
        }
        waits.join().unwrap();
        assert!(lines < 5000 && !stream.state().is_idle(), "{lines}");
    }

    #[test]
    fn nothing_that_is_said_drives_the_terminal_and_json_means_the_same() {
        assert_eq!(printable("a\r\u{1b}[8m\u{202e}b\tü\n"), "a\\u000d\\u001b[8m\\u202eb\tü\n");
        let text = "a\\\u{9b}\u{7f}\u{202e}";
        let json = serde_json::to_string(text).unwrap();
        assert!(json.contains(is_unprintable) && !printable(&json).contains(is_unprintable));
        assert_eq!(serde_json::from_str::<String>(&printable(&json)).unwrap(), text);
    }

    #[test]
    fn log_line_escapes_control_characters() {
        assert_eq!(log_line("a\u{1b}[2J\r\nb"), "a\\u001b[2J\\u000d\\u000ab\n");
    }

    #[test]
    fn a_reader_that_has_gone_keeps_nobody() {
        let (stream, reader) = stream();
        drop(reader);
        (0..1000).for_each(|number| stream.push(line(number), ROOM));
        stream.drained(PATIENCE, || false);
    }

    #[test]
    fn a_reader_that_has_gone_is_noticed_before_anything_is_written() {
        let (reader, writer) = pipe().unwrap();
        assert!(is_read(&writer));
        drop(reader);
        assert!(!is_read(&writer));
        assert!(is_read(&tempfile::tempfile().unwrap()));
    }
}
