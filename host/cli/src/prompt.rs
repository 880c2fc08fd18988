//! Questions on the terminal.
use crate::printing::printable;
use crossterm::{
    event::{Event, KeyCode, KeyEventKind, KeyModifiers, poll, read},
    terminal::{disable_raw_mode, enable_raw_mode},
};
use quorate_ports::Secret;
use std::{
    fs::{File, OpenOptions},
    io::{self, IsTerminal, Write, stderr, stdin},
    time::Duration,
};
use zeroize::Zeroizing;

/// Longer than any that is typed; the text is never moved in memory while it grows.
const LONGEST: usize = 1024;

/// The terminal's own echo, back however the question ends.
struct Quiet;

impl Quiet {
    fn new() -> Option<Self> {
        enable_raw_mode().ok().map(|()| Self)
    }
}

impl Drop for Quiet {
    fn drop(&mut self) {
        // Nothing better can be done where this fails.
        let _ = disable_raw_mode();
    }
}

/// Whether somebody is there to be asked.
pub(crate) fn somebody() -> bool {
    (stdin().is_terminal() || stderr().is_terminal())
        && OpenOptions::new().read(true).write(true).open("/dev/tty").is_ok()
}

/// Asks on the terminal. `None`: nobody is there, or whoever is doesn't want to answer (Ctrl-C).
pub(crate) fn hidden(question: &str) -> Option<Secret> {
    if !somebody() {
        return None;
    }
    let mut terminal = OpenOptions::new().write(true).open("/dev/tty").ok()?;
    let answer = {
        // Before the question: whoever answers at once isn't shown either.
        let _quiet = Quiet::new()?;
        terminal.write_all(printable(question).as_bytes()).and_then(|()| terminal.flush()).ok()?;
        typed()
    };
    // The line end that wasn't echoed.
    let _ = terminal.write_all(b"\n");
    answer
}

/// Asks a question to which `y` (or `yes`) and Enter agree, and nothing else. What was typed or
/// pasted before it could be read answers nothing.
pub(crate) fn agrees(question: &str) -> bool {
    let Ok(mut terminal) = OpenOptions::new().write(true).open("/dev/tty") else { return false };
    let Some(_quiet) = Quiet::new() else { return false };
    while poll(Duration::ZERO).unwrap_or(false) {
        if read().is_err() {
            return false;
        }
    }
    let asked = terminal.write_all(printable(question).as_bytes()).and_then(|()| terminal.flush());
    let agreed = asked.is_ok()
        && line(&mut terminal).is_ok_and(|line| ["y", "yes"].contains(&line.as_str()));
    // Raw mode goes to the next line only.
    let _ = terminal.write_all(b"\r\n");
    agreed
}

/// A line that is typed, in lower case, and shown meanwhile. One that was given up says nothing.
fn line(terminal: &mut File) -> io::Result<String> {
    let mut text = String::new();
    loop {
        let Event::Key(key) = read()? else { continue };
        if key.kind == KeyEventKind::Release {
            continue;
        }
        let control = key.modifiers.contains(KeyModifiers::CONTROL);
        match key.code {
            KeyCode::Enter => return Ok(text),
            KeyCode::Char('j') if control => return Ok(text),
            KeyCode::Esc => return Ok(String::new()),
            KeyCode::Char('c' | 'd') if control => return Ok(String::new()),
            KeyCode::Char(_) if control => {}
            KeyCode::Char(c) if text.len() < LONGEST => {
                text.extend(c.to_lowercase());
                write!(terminal, "{c}")?;
            }
            KeyCode::Backspace if text.pop().is_some() => {
                terminal.write_all(b"\x08 \x08")?;
            }
            _ => {}
        }
    }
}

fn typed() -> Option<Secret> {
    let mut text = Zeroizing::new(String::with_capacity(LONGEST));
    loop {
        let Event::Key(key) = read().ok()? else { continue };
        if key.kind == KeyEventKind::Release {
            continue;
        }
        let control = key.modifiers.contains(KeyModifiers::CONTROL);
        match key.code {
            KeyCode::Enter => return Some(Secret::new(text.as_bytes())),
            // The line end of what was typed before the echo was off.
            KeyCode::Char('j') if control => return Some(Secret::new(text.as_bytes())),
            KeyCode::Char('c' | 'd') if control => return None,
            KeyCode::Char('u') if control => text.clear(),
            KeyCode::Char(_) if control => {}
            KeyCode::Char(c) if text.len() + c.len_utf8() <= LONGEST => text.push(c),
            KeyCode::Backspace => {
                text.pop();
            }
            _ => {}
        }
    }
}
