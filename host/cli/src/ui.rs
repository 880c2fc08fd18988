//! Terminal input and output: printing, prompts, and the display of running jobs.

pub(crate) mod alternate_screen;
pub(crate) mod display_mode;
pub(crate) mod displayed_job;
pub(crate) mod job_lines;
pub(crate) mod job_monitor;
pub(crate) mod job_output;
pub(crate) mod live_board;
pub(crate) mod message_buffer;
pub(crate) mod prompt;
pub(crate) mod stdout_stderr;
