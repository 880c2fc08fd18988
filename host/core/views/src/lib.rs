//! Renders jobs, plans and clusters as boards, lines, tables, JSON and SVG. Returns text and prints
//! nothing.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod board;
mod cells;
mod colour;
mod doctor;
mod findings;
mod forecast;
mod health;
mod jobs;
mod json_events;
mod lines;
mod node_output;
mod notice;
mod plan;
mod plural;
mod progress;
mod reasons;
mod rollback;
mod show;
mod stages;
mod svg;
mod table;
mod time;
mod topology;

pub use board::{Board, LiveStatus, board_summary};
pub use cells::{NodeCell, node_cell};

pub use colour::Palette;
pub use doctor::{DoctorView, issue_line};
pub use findings::{findings, transient_findings};
pub use health::{HealthView, concurrent_activity};
pub use jobs::{JobRow, jobs_json, jobs_table};
pub use json_events::{
    ErrorView, detached_json, dropped_lines_json, ended_json, error_json, event_json,
    journal_status_json, not_started_json, output_json, stop_requested_json, waiting_json,
};
pub use lines::{event_line, journal_status_line, waiting_lines};
pub use node_output::{LineSplitter, OutputLine};
pub use notice::{notice_json, notice_text};
pub use plan::PlanView;
pub use plural::counted;
pub use progress::{PhaseCounts, count_phases, end_line};
pub use reasons::{explain, explain_json, reason_json};
pub use show::{interrupted_lines, job_json, job_report};
pub use stages::stage_lines;
pub use time::{clock_time, date_time, duration, timestamp};
pub use topology::{TopologyView, ranges_json, ranges_text};
