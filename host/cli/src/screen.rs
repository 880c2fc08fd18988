//! The terminal: an alternate screen, redrawn in place, and keys.
use crate::{logging::HeldLogs, printing};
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

/// What a person typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// Ctrl-C.
    Interrupt,
    /// An arrow: so many nodes on.
    Move(i32),
    /// `l`
    Output,
    /// `e`
    Errors,
    /// Esc.
    Back,
    /// `q`: leave what is read, or the jobs.
    Leave,
    /// `p`
    Pause,
    /// Tab: the next cluster.
    Next,
}

/// The terminal while the board is drawn. Gives it back when it is closed or dropped.
pub(crate) struct Screen {
    keys: mpsc::UnboundedReceiver<Key>,
    over: Arc<AtomicBool>,
    reader: Option<JoinHandle<()>>,
    drawn: Vec<String>,
    size: (usize, usize),
    /// `None` once the screen is closed.
    logs: Option<HeldLogs>,
}

impl Screen {
    pub(crate) fn open() -> io::Result<Self> {
        let logs = Some(HeldLogs::begin());
        terminal::enable_raw_mode()?;
        let mut begin = Vec::new();
        let _ = queue!(begin, EnterAlternateScreen, cursor::Hide);
        printing::draw(begin);
        let (sender, keys) = mpsc::unbounded_channel();
        let over = Arc::new(AtomicBool::new(false));
        let reader = std::thread::Builder::new().name("keys".into()).spawn({
            let over = over.clone();
            move || read_keys(&sender, &over)
        })?;
        Ok(Self { keys, over, reader: Some(reader), drawn: Vec::new(), size: (0, 0), logs })
    }

    /// Columns and rows.
    pub(crate) fn size(&self) -> (usize, usize) {
        let (width, height) = terminal::size().unwrap_or((80, 24));
        (usize::from(width.max(20)), usize::from(height.max(8)))
    }

    /// The next key; never, once the keyboard is gone.
    pub(crate) async fn key(&mut self) -> Key {
        match self.keys.recv().await {
            Some(key) => key,
            None => std::future::pending().await,
        }
    }

    /// Draws lines; only those that changed are written. Where the terminal hasn't taken the
    /// drawing before yet, the next one, a moment later, will do.
    pub(crate) fn draw(&mut self, lines: &[String]) {
        if printing::is_taken() {
            let mut drawing = Vec::new();
            // Memory takes everything.
            let _ = self.write(&mut drawing, lines);
            printing::draw(drawing);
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

    /// Gives the terminal back.
    pub(crate) fn close(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(reader) = self.reader.take() {
            let _ = reader.join();
            let mut end = Vec::new();
            let _ = queue!(end, LeaveAlternateScreen, cursor::Show);
            printing::draw(end);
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

/// Where keys come from, as crossterm has it.
fn keyboard() -> io::Result<File> {
    match io::stdin().is_terminal() {
        true => Ok(File::from(io::stdin().as_fd().try_clone_to_owned()?)),
        false => File::open("/dev/tty"),
    }
}

/// Whether something is typed within a moment.
///
/// # Errors
/// The terminal is gone. crossterm would read it for ever then, without a pause.
fn is_typed(terminal: &File) -> io::Result<bool> {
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

fn read_keys(keys: &mpsc::UnboundedSender<Key>, over: &AtomicBool) {
    let Ok(terminal) = keyboard() else { return };
    while !over.load(Ordering::Relaxed) {
        match is_typed(&terminal) {
            Ok(true) => {}
            Ok(false) => continue,
            Err(_) => return,
        }
        // Several keys may come at once; what isn't a whole one yet is waited for above.
        while event::poll(Duration::ZERO).unwrap_or_default() {
            let Ok(Event::Key(pressed)) = event::read() else { continue };
            if pressed.kind != KeyEventKind::Release
                && let Some(key) = key_of(pressed)
                && keys.send(key).is_err()
            {
                return;
            }
        }
    }
}

fn key_of(pressed: KeyEvent) -> Option<Key> {
    let control = pressed.modifiers.contains(KeyModifiers::CONTROL);
    Some(match pressed.code {
        KeyCode::Char('c') if control => Key::Interrupt,
        KeyCode::Right | KeyCode::Down => Key::Move(1),
        KeyCode::Left | KeyCode::Up => Key::Move(-1),
        KeyCode::Char('l') => Key::Output,
        KeyCode::Char('e') => Key::Errors,
        KeyCode::Tab => Key::Next,
        KeyCode::Esc => Key::Back,
        KeyCode::Char('q') => Key::Leave,
        KeyCode::Char('p') => Key::Pause,
        _ => return None,
    })
}
