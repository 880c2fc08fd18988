//! Chooses how running jobs are displayed: on the board if the terminal can draw it, otherwise as
//! lines.
use crate::{
    args::{ColourMode, DisplayArgs, OutputFormat},
    control::signals::SignalReceiver,
    ui::{
        alternate_screen::Screen, job_monitor::JobMonitor, live_board::LiveBoard,
        message_buffer::MessageBuffer, stdout_stderr::eprint_line,
    },
};
use quorate_engine::JobEvents;
use quorate_journal::JobView;
use quorate_ports::Clock;
use quorate_views::Palette;
use std::{
    env,
    io::{IsTerminal, stdout},
};

/// Returns whether the board is drawn, and whether colours are used.
pub(crate) fn display_mode(show: &DisplayArgs) -> (bool, Palette) {
    let terminal = stdout().is_terminal();
    let board = terminal
        && !show.plain
        && !show.detach
        && show.output == OutputFormat::Text
        && env::var_os("TERM").is_none_or(|term| term != "dumb");
    let colour = match show.color {
        ColourMode::Always => true,
        ColourMode::Never => false,
        ColourMode::Auto => {
            terminal && env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        }
    };
    (board, if colour { Palette::Colour } else { Palette::Plain })
}

/// Displays jobs and handles input until their runners have ended. Returns the final views.
pub(crate) async fn display_jobs<C: Clock>(
    monitor: JobMonitor<C>,
    messages: &MessageBuffer,
    events: JobEvents,
    signals: SignalReceiver,
) -> Vec<JobView> {
    let (board, paint) = display_mode(&monitor.show);
    if board {
        match Screen::open() {
            Ok(screen) => {
                messages.start_buffering();
                let views = LiveBoard::new(monitor, screen, paint).run(events, signals).await;
                messages.flush();
                return views;
            }
            Err(error) => eprint_line(&format!("no board: {error}")),
        }
    }
    monitor.run(events, signals).await
}
