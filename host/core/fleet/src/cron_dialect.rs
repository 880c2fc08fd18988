//! The two readings of a cron line: that of a crontab, and that of earlier versions of quorate.
//!
//! Vixie cron and cronie look only at the first character of a field. With `*` there in the day or
//! the weekday, a date must match both. With `*` in neither minute nor hour, the time is fixed.
use serde::{Deserialize, Serialize};

/// The rules by which a schedule's cron line is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CronDialect {
    /// The rules of a schedule that was stored without a dialect. With `*/N` as day or weekday, a
    /// date need match only one of them. A time with any step is not fixed.
    #[default]
    Legacy,
    /// The rules of a crontab.
    Crontab,
}

impl CronDialect {
    /// Returns the dialect of a schedule after its line is saved again. An edit of the hour must
    /// not change the days on which the schedule runs.
    pub(crate) fn after_edit(self, old_line: &str, new_line: &str) -> Self {
        let (old_line, new_line) = (old_line.to_uppercase(), new_line.to_uppercase());
        let both = CronFields::split(&old_line).zip(CronFields::split(&new_line));
        let is_kept = both.is_some_and(|(old, new)| {
            old == new || old.has_day_step() && (old.day, old.weekday) == (new.day, new.weekday)
        });
        if is_kept { self } else { Self::Crontab }
    }
}

/// The fields of a cron line, as text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct CronFields<'a> {
    minute: &'a str,
    hour: &'a str,
    day: &'a str,
    month: &'a str,
    weekday: &'a str,
}

impl<'a> CronFields<'a> {
    /// Splits a line; `None` unless it has five fields.
    pub(crate) fn split(line: &'a str) -> Option<Self> {
        let fields = Vec::from_iter(line.split_whitespace());
        let [minute, hour, day, month, weekday] = fields[..] else { return None };
        Some(Self { minute, hour, day, month, weekday })
    }

    /// Returns `true` if day and weekday both limit the dates, and only a `*/N` joins them.
    pub(crate) fn has_day_step(&self) -> bool {
        let fields = [self.day, self.weekday];
        fields.iter().any(|field| field.starts_with("*/"))
            && !fields.iter().any(|field| matches!(field.split(',').next(), Some("*" | "?")))
            && !self.weekday.starts_with('+')
    }

    /// Returns `true` for a time such as `30 2-22/4`, which is fixed only in a crontab.
    pub(crate) fn has_fixed_time_step(&self) -> bool {
        let fields = [self.minute, self.hour];
        fields.iter().any(|field| field.contains(['*', '/']))
            && !fields.iter().any(|field| field.starts_with('*'))
    }

    /// Describes how the legacy dialect differs from a crontab; `None` if both agree on this line.
    pub(crate) fn legacy_warning(&self, zone_changes_clocks: bool) -> Option<String> {
        let Self { minute, hour, day, month, weekday } = self;
        if self.has_day_step() {
            let (days, weekdays) = (day.replace('*', "1-31"), weekday.replace('*', "0-7"));
            return Some(format!(
                "this schedule runs when its day or its weekday matches, but in a crontab both \
                 must match; save it with '{minute} {hour} {day} {month} +{weekday}' for both, or \
                 with '{minute} {hour} {days} {month} {weekdays}' to keep its days"
            ));
        }
        (zone_changes_clocks && self.has_fixed_time_step()).then(|| {
            "daylight saving can skip or repeat a run of this schedule, but not in a crontab; \
             to avoid that, save it with lists of minutes and hours instead of steps"
                .into()
        })
    }
}
