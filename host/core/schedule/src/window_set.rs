//! All windows of a job, which say when it may start nodes. Times are wall-clock milliseconds since
//! 1970.
use crate::window::{DAY_MS, Window};
use alloc::{format, string::String, vec, vec::Vec};
use core::fmt;
use serde::{Deserialize, Serialize};

/// How far a change is looked for beyond the last date that is named. Weeks and daylight saving
/// have repeated by then.
const HORIZON_MS: u64 = 2 * 366 * DAY_MS;

/// All windows of a job. They are *open* while nodes may start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Windows {
    /// Nodes start only within one of these, where there are any.
    pub between: Vec<Window>,
    /// No node starts within any of these.
    pub not_between: Vec<Window>,
}

/// A moment as a timestamp and as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZonedTime {
    /// Milliseconds since 1970, by the wall clock.
    pub at: u64,
    /// In the zone of the first window: `Mon 2031-03-03 18:00 CET`.
    #[serde(rename = "shown")]
    pub text: String,
}

impl Windows {
    /// Whether there is none: nodes start at any time.
    pub fn is_empty(&self) -> bool {
        self.all().next().is_none()
    }

    /// Whether a node may start at this moment.
    pub fn is_open(&self, at: u64) -> bool {
        let within = |windows: &[Window]| windows.iter().any(|window| window.covers(at));
        (self.between.is_empty() || within(&self.between)) && !within(&self.not_between)
    }

    /// When they open or close next after this moment, if ever.
    pub fn next_change(&self, mut at: u64) -> Option<u64> {
        let end = self.all().filter_map(Window::after_dates).fold(at, u64::max) + HORIZON_MS;
        let was_open = self.is_open(at);
        while at < end {
            at = self.all().map(|window| window.next_edge(at)).min()?;
            if self.is_open(at) != was_open {
                return Some(at);
            }
        }
        None
    }

    /// The first moment from this one on at which a node may start, if there is one.
    pub fn next_open(&self, at: u64) -> Option<u64> {
        if self.is_open(at) { Some(at) } else { self.next_change(at) }
    }

    /// Returns the windows that cover no moment from `at` on.
    pub fn expired(&self, at: u64) -> impl Iterator<Item = &Window> {
        let alone = |window: &Window| Self { between: vec![window.clone()], ..Self::default() };
        self.all().filter(move |window| alone(window).next_open(at).is_none())
    }

    /// Returns `at` in the zone of the first window, or `None` if there are no windows.
    pub fn zoned_time(&self, at: u64) -> Option<ZonedTime> {
        self.all().next().map(|window| ZonedTime { at, text: window.format_time(at) })
    }

    fn all(&self) -> impl Iterator<Item = &Window> {
        self.between.iter().chain(&self.not_between)
    }
}

/// As they are typed.
impl fmt::Display for Windows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("--any-time");
        }
        let between = self.between.iter().map(|window| format!("--between '{window}'"));
        let not = self.not_between.iter().map(|window| format!("--not-between '{window}'"));
        f.write_str(&between.chain(not).collect::<Vec<_>>().join(" "))
    }
}
