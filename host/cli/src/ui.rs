//! Terminal input and output: printing, prompts, and the display of running jobs.

pub(crate) mod display;
pub(crate) mod displayed_job;
pub(crate) mod live_board;
pub(crate) mod message_buffer;
pub(crate) mod monitor;
pub(crate) mod printing;
pub(crate) mod prompt;
pub(crate) mod screen;
