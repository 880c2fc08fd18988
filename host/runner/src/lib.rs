//! Runs a job: events in, effects out. The loop, the rounds, discovery and what a component's
//! wishes turn into. Knows the ports, no edge.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod captures;
mod clock_wait;
mod discover;
mod drive;
mod find;
mod health;
mod holders;
mod host_calls;
mod journal;
mod kept_outputs;
mod lookout;
mod moved_nodes;
mod node_variables;
mod notices;
mod preflight;
mod questions;
mod ranges;
mod readings;
mod replay;
mod rounds;
mod schema;
mod second_view;
mod stop;
mod strategy;
mod take_up;
mod uploads;
mod whereabouts;

pub use discover::{DiscoverError, Discovered, cross_check, discover};
pub use drive::{Deps, Fences, Leased, RunnerError, drive, drive_with_fences};
pub use health::Checkup;
pub use holders::{holders, others};
pub use journal::Live;
pub use moved_nodes::{NotShown, ShownNow, prove, shown_now};
pub use notices::{Heard, Teller, Untold};
pub use preflight::{Looking, look};
pub use questions::Questions;
pub use ranges::Ranges;
pub use second_view::second_view;
pub use stop::Stop;
pub use strategy::{groups, strategy_view};
pub use take_up::{NotTakenUp, Retry, TakeUp};
pub use uploads::Uploads;
pub use whereabouts::node_facts;
