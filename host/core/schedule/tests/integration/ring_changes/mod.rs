//! The rule for topology changes: its verdicts, and jobs that follow it.
mod jobs;
mod plans;
mod verdicts;
