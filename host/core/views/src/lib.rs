//! What a person sees of a job: cells, boards, lines and tables. Returns text, prints nothing.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod board;
mod cells;
mod counted;
mod doctor;
mod events;
mod findings;
mod forecast;
mod health;
mod jobs;
mod lines;
mod notice;
mod output;
mod paint;
mod plan;
mod progress;
mod reasons;
mod rollback;
mod show;
mod stages;
mod svg;
mod table;
mod time;
mod topology;

pub use board::{Board, Glance, board_summary};
pub use cells::{Cell, cell};

pub use counted::counted;
pub use doctor::{DoctorView, trouble_line};
pub use events::{
    ErrorView, asked_json, ended_json, error_json, event_json, journal_json, left_json,
    left_out_json, not_begun_json, output_json, waiting_json,
};
pub use findings::{findings, unsettled};
pub use health::{HealthView, work_of_others};
pub use jobs::{JobRow, jobs_json, jobs_table};
pub use lines::{event_line, journal_line, waiting_lines};
pub use notice::{notice_json, notice_text};
pub use output::{OutputLine, OutputLines};
pub use paint::Paint;
pub use plan::PlanView;
pub use progress::{Progress, end_line, progress};
pub use reasons::{explain, explain_json, reason_json};
pub use show::{job_json, job_report, left_lines};
pub use stages::stage_lines;
pub use time::{clock_time, date_time, duration, timestamp};
pub use topology::{TopologyView, ranges_json, ranges_text};
