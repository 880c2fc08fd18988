//! The flags `--keep-*`, and the backups that they keep.
use crate::{Backup, BackupState, Coverage};
use quorate_membership::text::utc;
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Duration, Integer},
    Failure, argument,
};

const DAY_MS: u64 = 86_400_000;
const DEFAULT_INCOMPLETE_MS: u64 = 7 * DAY_MS;
/// The reasons of each calendar rule, for the newest backup of a period and for the oldest of all.
const PERIOD_REASONS: [(&str, &str); 3] =
    [("daily", "oldest daily"), ("weekly", "oldest weekly"), ("monthly", "oldest monthly")];

/// The values of the flags `--keep-*`.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// At least 1.
    last: usize,
    /// The numbers of days, weeks and months.
    periods: [usize; 3],
    within_ms: u64,
    incomplete_ms: u64,
}

/// Returns numbers for the day, the week and the month of a time, in UTC. Weeks begin on Monday.
fn periods_of(ms: u64) -> [u64; 3] {
    let (day, date) = (ms / DAY_MS, utc(ms));
    let year_and_month = date.split('-').take(2).filter_map(|number| number.parse::<u64>().ok());
    // 1970 began on a Thursday.
    [day, (day + 3) / 7, year_and_month.fold(0, |months, number| months * 12 + number)]
}

fn read_count(args: &Args, flag: &str) -> Result<usize, Failure> {
    match args.integer(flag)? {
        Some(..1) => Err(Failure::usage(format!("--{flag} must be at least 1")).for_argument(flag)),
        count => Ok(usize::try_from(count.unwrap_or(0)).unwrap_or(usize::MAX)),
    }
}

/// Returns `true` if `newer` is finished and undamaged, and has all nodes and tables of `older`.
/// The nodes of an unfinished backup are not known, so only the whole ring includes them.
fn supersedes(newer: &Backup, older: &Backup) -> bool {
    let needed = older.finish.as_ref().map_or(&Coverage::Ring, |finish| &finish.coverage);
    newer.state() != BackupState::Unreadable
        && !newer.is_damaged
        && newer.start.has_tables_of(&older.start)
        && newer.finish.as_ref().is_some_and(|finish| finish.coverage.includes(needed))
}

impl Retention {
    /// Describes the flags. The help of each begins with `purpose`.
    pub fn arguments(purpose: &str, conflicts: &[&str]) -> Vec<Argument> {
        let flags = [
            ("keep-last", Integer, "the newest N backups"),
            ("keep-daily", Integer, "the last backup of each of N days"),
            ("keep-weekly", Integer, "the last backup of each of N weeks"),
            ("keep-monthly", Integer, "the last backup of each of N months"),
            ("keep-within", Duration, "backups up to this age, such as 30d"),
            ("keep-incomplete", Duration, "unfinished backups this long [default: 7d]"),
        ];
        Vec::from(flags.map(|(name, kind, kept)| Argument {
            conflicts: conflicts.iter().map(|&name| name.into()).collect(),
            ..argument(name, kind, &format!("{purpose}: keep {kept}"))
        }))
    }

    /// Reads the flags. Returns `None` if they have no rule for finished backups.
    ///
    /// # Errors
    /// A value is too small (code `usage`).
    pub fn read(args: &Args) -> Result<Option<Self>, Failure> {
        Self::read_at_least(args, 0, 0)
    }

    /// Like [`Self::read`], with the older flags `--keep-days` and `--keep-incomplete-days`.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub fn read_with_days(args: &Args) -> Result<Option<Self>, Failure> {
        let days = read_count(args, "keep-days")?;
        Self::read_at_least(args, days, read_count(args, "keep-incomplete-days")?)
    }

    fn read_at_least(
        args: &Args,
        days: usize,
        incomplete_days: usize,
    ) -> Result<Option<Self>, Failure> {
        // The minimum catches `30` meant as days, and `6m` meant as months.
        let age_ms = |flag: &str, days: usize| match args.duration_ms(flag)? {
            Some(..DAY_MS) => {
                let why = format!("--{flag} must be at least 1d: write days with a d, such as 30d");
                Err(Failure::usage(why).for_argument(flag))
            }
            given => Ok(given.max((days > 0).then_some(DAY_MS.saturating_mul(days as u64)))),
        };
        let count = |flag| read_count(args, flag);
        let periods = [count("keep-daily")?, count("keep-weekly")?, count("keep-monthly")?];
        let (last, within_ms) = (count("keep-last")?, age_ms("keep-within", days)?.unwrap_or(0));
        let incomplete_ms =
            age_ms("keep-incomplete", incomplete_days)?.unwrap_or(DEFAULT_INCOMPLETE_MS);
        let has_rule = last > 0 || within_ms > 0 || periods != [0; 3];
        Ok(has_rule.then_some(Self { last: last.max(1), periods, within_ms, incomplete_ms }))
    }

    /// Returns `true` if each label counts separately. The other rules are older than that, and a
    /// script that puts the date into its labels relies on them.
    pub(crate) fn is_by_label(&self) -> bool {
        self.periods != [0; 3]
    }

    /// Returns the rules that keep each backup. `backups` are ordered oldest first. A backup
    /// competes only with those that could replace it, so no lesser one takes its place.
    pub(crate) fn reasons(&self, backups: &[&Backup], now_ms: u64) -> Vec<Vec<&'static str>> {
        let periods =
            Vec::from_iter(backups.iter().map(|backup| periods_of(backup.start.started_ms)));
        let reasons_of = |index: usize| {
            let (backup, state) = (backups[index], backups[index].state());
            let age_ms = now_ms.saturating_sub(backup.start.started_ms);
            let replaces = |other: &usize| supersedes(backups[*other], backup);
            let newer = || (index + 1..backups.len()).filter(replaces);
            let rules = [
                (state == BackupState::Unreadable, "unreadable"),
                (state == BackupState::Incomplete && age_ms < self.incomplete_ms, "incomplete"),
                (newer().nth(self.last - 1).is_none(), "last"),
                (age_ms < self.within_ms, "within"),
            ];
            let mut reasons = Vec::from_iter(rules.iter().filter(|rule| rule.0).map(|rule| rule.1));
            if backup.finish.is_none() {
                return reasons;
            }
            let is_oldest = !(0..index).any(|other| replaces(&other));
            for (rule, (newest, oldest)) in PERIOD_REASONS.into_iter().enumerate() {
                let mut later = newer().map(|other| periods[other][rule]).peekable();
                let is_newest = later.peek() != Some(&periods[index][rule]);
                let (mut previous, places) = (None, self.periods[rule]);
                let taken = later.filter(|period| previous.replace(*period) != Some(*period));
                // As in restic, a place that is still free goes to the oldest backup.
                if (is_newest || is_oldest) && taken.take(places).count() < places {
                    reasons.push(if is_newest { newest } else { oldest });
                }
            }
            reasons
        };
        (0..backups.len()).map(reasons_of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FinishRecord, StartRecord};
    use quorate_sdk::testing::{BEGIN_OF_2026, args};

    /// Takes one backup a day, one for each letter: `c` complete, `k` of one keyspace, `p` partial,
    /// `i` incomplete, `u` unreadable, `d` damaged. Returns the letters, with `-` for each expired
    /// backup. The first day is Thursday, the 1st of January.
    fn apply(kinds: &str, last: usize, within_days: u64, periods: [usize; 3]) -> String {
        let time = |day: usize| BEGIN_OF_2026 + day as u64 * DAY_MS;
        let backup = |(day, kind): (usize, char)| {
            let start = StartRecord {
                format: if kind == 'u' { 0 } else { 2 },
                started_ms: time(day),
                keyspaces: Vec::from_iter((kind == 'k').then(|| "shop".into())),
                ..Default::default()
            };
            let coverage = if kind == 'p' { Coverage::Nodes("a".into()) } else { Coverage::Ring };
            let finish = FinishRecord { coverage, ..FinishRecord::new(0, &[], &[]) };
            Backup { start, finish: (kind != 'i').then_some(finish), is_damaged: kind == 'd' }
        };
        let backups = Vec::from_iter(kinds.chars().enumerate().map(backup));
        let (within_ms, incomplete_ms) = (within_days * DAY_MS, 4 * DAY_MS);
        let retention = Retention { last, periods, within_ms, incomplete_ms };
        let reasons = retention.reasons(&Vec::from_iter(&backups), time(kinds.len()));
        kinds
            .chars()
            .zip(reasons)
            .map(|(kind, rules)| if rules.is_empty() { '-' } else { kind })
            .collect()
    }

    fn purge(kinds: &str, last: usize, within_days: u64) -> String {
        apply(kinds, last, within_days, [0; 3])
    }

    #[test]
    fn calendar_rules_keep_the_last_backup_of_each_period() {
        let kept_days = |periods| {
            let kept = apply(&"c".repeat(70), 1, 0, periods);
            Vec::from_iter(kept.match_indices('c').map(|(index, _)| index + 1))
        };
        assert_eq!(kept_days([2, 3, 0]), [60, 67, 69, 70]);
        assert_eq!(kept_days([0, 0, 3]), [31, 59, 70]);
        assert_eq!(kept_days([0, 0, 4]), [1, 31, 59, 70]);
    }

    #[test]
    fn lesser_backups_use_up_no_period() {
        assert_eq!(apply("cccdpk", 1, 0, [2, 0, 0]), "-ccdpk");
        assert_eq!(apply("ccdpccc", 1, 0, [0, 2, 0]), "-cdp--c");
    }

    #[test]
    fn period_equals_the_days_and_is_at_least_one() {
        let within_ms = |flag, value: u64| {
            let read = Retention::read_with_days(&args([(flag, value.into())]));
            read.ok().map(|retention| retention.unwrap().within_ms)
        };
        assert_eq!(within_ms("keep-days", 30), Some(30 * DAY_MS));
        assert_eq!(within_ms("keep-within", 30 * DAY_MS), Some(30 * DAY_MS));
        assert_eq!(within_ms("keep-within", 30_000), None);
    }

    #[test]
    fn either_rule_keeps_a_backup() {
        assert_eq!(purge("ccccc", 2, 0), "---cc");
        assert_eq!(purge("ccccc", 1, 4), "--ccc");
        assert_eq!(purge("ccccc", 4, 2), "-cccc");
    }

    #[test]
    fn smaller_backups_never_displace_a_complete_one() {
        assert_eq!(purge("ckkppiu", 1, 0), "c-k-piu");
        assert_eq!(purge("kpcc", 2, 0), "--cc");
        assert_eq!(purge("dcd", 1, 0), "-cd");
    }

    #[test]
    fn unfinished_backup_stays_until_old_and_superseded() {
        assert_eq!(purge("uiiiic", 1, 0), "u--iic");
        assert_eq!(purge("ciiiiii", 1, 0), "ciiiiii");
    }
}
