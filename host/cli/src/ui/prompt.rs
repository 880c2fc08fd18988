//! Prompts on the terminal for secrets and confirmations.
use crate::ui::stdout_stderr::{drain_stderr, escape_controls};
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

/// Longer than any typed input, so that the buffer is never reallocated while it grows.
const MAX_INPUT_BYTES: usize = 1024;

/// Turns the terminal's echo off, and restores it however the prompt ends.
struct RawModeGuard;

impl RawModeGuard {
    fn new() -> Option<Self> {
        enable_raw_mode().ok().map(|()| Self)
    }
}

impl Drop for RawModeGuard {
    fn drop(&mut self) {
        // Nothing more can be done if this fails.
        let _ = disable_raw_mode();
    }
}

/// Returns whether there is a terminal to prompt on.
pub(crate) fn is_interactive() -> bool {
    (stdin().is_terminal() || stderr().is_terminal())
        && OpenOptions::new().read(true).write(true).open("/dev/tty").is_ok()
}

/// Prompts for a secret without echo. Returns `None` if there is no terminal or the operator
/// cancels (Ctrl-C).
pub(crate) fn ask_secret(question: &str) -> Option<Secret> {
    if !is_interactive() {
        return None;
    }
    let mut terminal = OpenOptions::new().write(true).open("/dev/tty").ok()?;
    let answer = {
        // Turn echo off before the prompt, so that even an immediate answer stays hidden.
        let _quiet = RawModeGuard::new()?;
        terminal
            .write_all(escape_controls(question).as_bytes())
            .and_then(|()| terminal.flush())
            .ok()?;
        read_secret()
    };
    // The line end that wasn't echoed.
    let _ = terminal.write_all(b"\n");
    answer
}

/// Asks a question and returns `true` only for `y` or `yes` and Enter.
pub(crate) fn confirm(question: &str) -> bool {
    ask_line(question).is_some_and(|line| ["y", "yes"].contains(&line.to_lowercase().as_str()))
}

/// Asks a question and returns the answer; `None` if the terminal cannot be used. Input that was
/// typed or pasted before the question appeared is discarded.
pub(crate) fn ask_line(question: &str) -> Option<String> {
    // The lines that explain the question may still be queued.
    drain_stderr();
    let mut terminal = OpenOptions::new().write(true).open("/dev/tty").ok()?;
    let _quiet = RawModeGuard::new()?;
    while poll(Duration::ZERO).unwrap_or(false) {
        read().ok()?;
    }
    let printed =
        terminal.write_all(escape_controls(question).as_bytes()).and_then(|()| terminal.flush());
    let answer = printed.and_then(|()| read_line(&mut terminal)).ok();
    // In raw mode a line feed does not return the cursor.
    let _ = terminal.write_all(b"\r\n");
    answer
}

/// Reads and echoes a line. A cancelled line is empty.
fn read_line(terminal: &mut File) -> io::Result<String> {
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
            KeyCode::Char(c) if text.len() < MAX_INPUT_BYTES => {
                text.push(c);
                write!(terminal, "{c}")?;
            }
            KeyCode::Backspace if text.pop().is_some() => {
                terminal.write_all(b"\x08 \x08")?;
            }
            _ => {}
        }
    }
}

fn read_secret() -> Option<Secret> {
    let mut text = Zeroizing::new(String::with_capacity(MAX_INPUT_BYTES));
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
            KeyCode::Char(c) if text.len() + c.len_utf8() <= MAX_INPUT_BYTES => text.push(c),
            KeyCode::Backspace => {
                text.pop();
            }
            _ => {}
        }
    }
}
