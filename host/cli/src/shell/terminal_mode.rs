//! Restores the terminal after a child process, or the prompt, was ended in raw mode.
use crossterm::{
    cursor::Show, event::DisableBracketedPaste, style::Print, terminal::LeaveAlternateScreen,
};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use std::io::{stdin, stdout};

/// The mode that the terminal had when the shell began; `None` in a script.
#[derive(Clone)]
pub(super) struct TerminalMode(Option<Termios>);

impl TerminalMode {
    /// Without a prompt nothing is saved: a script may run in the background of another program.
    pub(super) fn save(has_prompt: bool) -> Self {
        Self(tcgetattr(stdin()).ok().filter(|_| has_prompt))
    }

    /// Returns `true` if the prompt's terminal was closed. crossterm then reads it in a busy loop.
    pub(super) fn is_gone(&self) -> bool {
        self.0.is_some() && tcgetattr(stdin()).is_err()
    }

    /// Sets the saved mode again. Returns `false` if the terminal still had it, or is gone.
    fn reset(&self) -> bool {
        let Some((saved, now)) = self.0.as_ref().zip(tcgetattr(stdin()).ok()) else { return false };
        now.local_modes != saved.local_modes
            && tcsetattr(stdin(), OptionalActions::Now, saved).is_ok()
    }

    /// Undoes what a live board that was killed has left.
    pub(super) fn restore(&self) {
        if self.reset() {
            // Nothing more can be done if this fails.
            let _ = crossterm::execute!(stdout(), LeaveAlternateScreen, Show);
        }
    }

    /// Undoes what a prompt that is still waiting for a key has set.
    pub(super) fn abandon_prompt(&self) {
        if self.reset() {
            let _ = crossterm::execute!(stdout(), DisableBracketedPaste, Show, Print("\n"));
        }
    }
}
