//! The terminal's alternate screen: redraws lines in place and reads keys.
use crate::{logging::HeldLogs, ui::stdout_stderr};
use crossterm::{
    cursor,
    event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers},
    queue,
    terminal::{self, Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen},
};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};
use std::{
    fs::File,
    io::{self, IsTerminal, Write},
    os::fd::AsFd,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::Duration,
};
use tokio::sync::mpsc;

/// A key that the board handles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// Ctrl-C.
    Interrupt,
    /// An arrow key: moves the selection by this many nodes.
    Move(i32),
    /// `l`
    Output,
    /// `e`
    Errors,
    /// Esc.
    Back,
    /// `q`: closes the output page, or leaves the jobs.
    Quit,
    /// `p`
    Pause,
    /// Tab: the next cluster.
    NextJob,
}

/// The terminal while the board is drawn. It is restored on close or drop.
pub(crate) struct Screen {
    keys: mpsc::UnboundedReceiver<Key>,
    closed: Arc<AtomicBool>,
    reader: Option<JoinHandle<()>>,
    drawn: Vec<String>,
    size: (usize, usize),
    /// `None` once the screen is closed.
    logs: Option<HeldLogs>,
}

impl Screen {
    pub(crate) fn open() -> io::Result<Self> {
        let logs = Some(HeldLogs::begin());
        // In raw mode, a line that is still queued would lose its carriage return.
        stdout_stderr::flush_unless_stalled();
        terminal::enable_raw_mode()?;
        let mut begin = Vec::new();
        let _ = queue!(begin, EnterAlternateScreen, cursor::Hide);
        stdout_stderr::print_raw(begin);
        let (sender, keys) = mpsc::unbounded_channel();
        let closed = Arc::new(AtomicBool::new(false));
        let reader = std::thread::Builder::new().name("keys".into()).spawn({
            let closed = closed.clone();
            move || read_keys(&sender, &closed)
        })?;
        Ok(Self { keys, closed, reader: Some(reader), drawn: Vec::new(), size: (0, 0), logs })
    }

    /// Returns columns and rows.
    pub(crate) fn size(&self) -> (usize, usize) {
        let (width, height) = terminal::size().unwrap_or((80, 24));
        (usize::from(width.max(20)), usize::from(height.max(8)))
    }

    /// Waits for the next key. Never returns once the keyboard is gone.
    pub(crate) async fn next_key(&mut self) -> Key {
        match self.keys.recv().await {
            Some(key) => key,
            None => std::future::pending().await,
        }
    }

    /// Draws the lines that changed. Skips the frame if the terminal has not taken the previous
    /// one; the next frame follows soon.
    pub(crate) fn draw(&mut self, lines: &[String]) {
        if stdout_stderr::is_stdout_idle() {
            let mut drawing = Vec::new();
            // Writing to memory cannot fail.
            let _ = self.write(&mut drawing, lines);
            stdout_stderr::print_raw(drawing);
        }
    }

    fn write(&mut self, out: &mut Vec<u8>, lines: &[String]) -> io::Result<()> {
        if self.size != self.size() {
            self.size = self.size();
            self.drawn.clear();
            queue!(out, Clear(ClearType::All))?;
        }
        for (row, line) in lines.iter().enumerate() {
            if self.drawn.get(row) != Some(line) {
                queue!(out, cursor::MoveTo(0, row as u16), Clear(ClearType::CurrentLine))?;
                out.write_all(line.as_bytes())?;
            }
        }
        self.drawn = lines.to_vec();
        Ok(())
    }

    /// Restores the terminal.
    pub(crate) fn close(&mut self) {
        self.closed.store(true, Ordering::Relaxed);
        if let Some(reader) = self.reader.take() {
            let _ = reader.join();
            let mut end = Vec::new();
            let _ = queue!(end, LeaveAlternateScreen, cursor::Show);
            stdout_stderr::print_raw(end);
            let _ = terminal::disable_raw_mode();
            drop(self.logs.take());
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        self.close();
    }
}

/// Opens the file that crossterm reads keys from.
fn open_keyboard() -> io::Result<File> {
    match io::stdin().is_terminal() {
        true => Ok(File::from(io::stdin().as_fd().try_clone_to_owned()?)),
        false => File::open("/dev/tty"),
    }
}

/// Waits briefly for input and returns whether there is any.
///
/// # Errors
/// The terminal is gone. crossterm would then read it in a busy loop.
fn poll_input(terminal: &File) -> io::Result<bool> {
    let mut polled = [PollFd::new(terminal, PollFlags::IN)];
    let moment = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };
    match poll(&mut polled, Some(&moment)) {
        Ok(0) | Err(Errno::INTR) => Ok(false),
        Ok(_) if polled[0].revents().intersects(PollFlags::HUP | PollFlags::ERR) => {
            Err(io::ErrorKind::BrokenPipe.into())
        }
        Ok(_) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

fn read_keys(keys: &mpsc::UnboundedSender<Key>, closed: &AtomicBool) {
    let Ok(terminal) = open_keyboard() else { return };
    while !closed.load(Ordering::Relaxed) {
        match poll_input(&terminal) {
            Ok(true) => {}
            Ok(false) => continue,
            Err(_) => return,
        }
        // Several keys may arrive at once. The poll above waits for the rest of an incomplete one.
        while event::poll(Duration::ZERO).unwrap_or_default() {
            let Ok(Event::Key(pressed)) = event::read() else { continue };
            if pressed.kind != KeyEventKind::Release
                && let Some(key) = map_key(pressed)
                && keys.send(key).is_err()
            {
                return;
            }
        }
    }
}

fn map_key(pressed: KeyEvent) -> Option<Key> {
    let control = pressed.modifiers.contains(KeyModifiers::CONTROL);
    Some(match pressed.code {
        KeyCode::Char('c') if control => Key::Interrupt,
        KeyCode::Right | KeyCode::Down => Key::Move(1),
        KeyCode::Left | KeyCode::Up => Key::Move(-1),
        KeyCode::Char('l') => Key::Output,
        KeyCode::Char('e') => Key::Errors,
        KeyCode::Tab => Key::NextJob,
        KeyCode::Esc => Key::Back,
        KeyCode::Char('q') => Key::Quit,
        KeyCode::Char('p') => Key::Pause,
        _ => return None,
    })
}
