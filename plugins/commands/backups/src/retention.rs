//! Decides which backups a purge removes.
use quorate_backup_store::{Backup, BackupState, Coverage};

/// The values of the flags `--keep-*`.
#[derive(Clone, Copy)]
pub(crate) struct Retention {
    /// At least 1.
    pub(crate) last: usize,
    pub(crate) within_ms: u64,
    pub(crate) incomplete_ms: u64,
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
    /// Returns the backups that no rule keeps. `backups` are ordered oldest first.
    pub(crate) fn expired<'a>(&self, backups: &'a [Backup], now_ms: u64) -> Vec<&'a Backup> {
        let is_expired = |(index, backup): &(usize, &Backup)| {
            let keep_ms = match backup.state() {
                BackupState::Unreadable => return false,
                BackupState::Incomplete => self.within_ms.max(self.incomplete_ms),
                BackupState::Complete | BackupState::Partial => self.within_ms,
            };
            let mut successors = backups[index + 1..].iter().filter(|it| supersedes(it, backup));
            now_ms.saturating_sub(backup.start.started_ms) >= keep_ms
                && successors.nth(self.last - 1).is_some()
        };
        backups.iter().enumerate().filter(is_expired).map(|(_, backup)| backup).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_backup_store::{FinishRecord, StartRecord};

    /// Takes one backup a day, one for each letter: `c` complete, `k` of one keyspace, `p` partial,
    /// `i` incomplete, `u` unreadable, `d` damaged. Returns the letters, with `-` for each expired
    /// backup.
    fn purge(kinds: &str, last: usize, within_days: u64) -> String {
        let backup = |(day, kind): (usize, char)| {
            let start = StartRecord {
                format: if kind == 'u' { 0 } else { 2 },
                started_ms: day as u64,
                keyspaces: Vec::from_iter((kind == 'k').then(|| "shop".into())),
                ..Default::default()
            };
            let coverage = if kind == 'p' { Coverage::Nodes("a".into()) } else { Coverage::Ring };
            let finish = FinishRecord { coverage, ..FinishRecord::new(0, &[], &[]) };
            Backup { start, finish: (kind != 'i').then_some(finish), is_damaged: kind == 'd' }
        };
        let backups = Vec::from_iter(kinds.chars().enumerate().map(backup));
        let retention = Retention { last, within_ms: within_days, incomplete_ms: 4 };
        let expired = retention.expired(&backups, kinds.len() as u64);
        let letter = |(kind, backup)| if expired.contains(&backup) { '-' } else { kind };
        kinds.chars().zip(&backups).map(letter).collect()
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
