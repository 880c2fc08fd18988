//! The oracle of `year`. It knows the true time of all work, and sees only the server's alarms.
use crate::fixtures::{DAY, HOUR, START};
use std::collections::BTreeSet;

pub(crate) const GC_GRACE: u64 = 10 * DAY;

/// The number of parts of the ring, which a repair takes one after the other.
pub(crate) const SEGMENTS: usize = 4;

/// The alarms that an operator sees for one cluster.
#[derive(Debug)]
pub(crate) struct Alarms {
    pub(crate) backup: bool,
    pub(crate) repair: bool,
    pub(crate) clock: bool,
    pub(crate) journal: bool,
}

/// The true times of some finished work.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Work {
    pub(crate) began_at: u64,
    pub(crate) job_began_at: u64,
}

/// The truth about a fleet with nightly backups.
pub(crate) struct Oracle {
    /// The last backup of each cluster.
    pub(crate) backups: Vec<Work>,
    /// The last repair of each segment of each cluster.
    pub(crate) repairs: Vec<[Work; SEGMENTS]>,
    /// The last time at which there was any fault.
    pub(crate) fault_at: u64,
    /// The last time at which the clock was wrong.
    pub(crate) wrong_clock_at: u64,
    pub(crate) is_clock_behind: bool,
    /// The alarms that were needed.
    pub(crate) seen: BTreeSet<&'static str>,
}

impl Oracle {
    pub(crate) fn new(clusters: usize) -> Self {
        let none = Work { began_at: START, job_began_at: START };
        Self {
            backups: vec![none; clusters],
            repairs: vec![[none; SEGMENTS]; clusters],
            fault_at: 0,
            wrong_clock_at: 0,
            is_clock_behind: false,
            seen: BTreeSet::new(),
        }
    }

    pub(crate) fn check(&mut self, cluster: usize, alarms: &Alarms, now: u64) {
        let place = || format!("c{cluster}, hour {}: {alarms:?}", (now - START) / HOUR);
        let backup = self.backups[cluster];
        let repair = *self.repairs[cluster].iter().min_by_key(|work| work.began_at).unwrap();
        for (name, work, has_alarm, fresh, late) in [
            ("backup", backup, alarms.backup, DAY, 2 * DAY),
            ("repair", repair, alarms.repair, GC_GRACE, GC_GRACE),
        ] {
            let age = now - work.began_at;
            if age >= late {
                // The server's own alarms stand in only while it cannot know or record better.
                let clock = alarms.clock && self.is_clock_behind;
                let all = [(name, has_alarm), ("journal", alarms.journal), ("clock", clock)];
                let raised = all.into_iter().find(|(_, is_raised)| *is_raised);
                assert!(raised.is_some(), "the {name} is late without an alarm: {}", place());
                self.seen.extend(raised.map(|(name, _)| name));
            } else if age < fresh && work.job_began_at > self.wrong_clock_at && !alarms.journal {
                assert!(!has_alarm, "the alarm of a fresh {name} stays: {}", place());
            }
        }
        if now > self.fault_at + 2 * DAY {
            assert!(now - backup.began_at <= DAY + 12 * HOUR, "the backup starves: {}", place());
            assert!(!alarms.clock && !alarms.journal, "the server's alarm stays: {}", place());
        }
        if now > self.fault_at + 24 * DAY {
            assert!(now - repair.began_at < 14 * DAY, "the repair starves: {}", place());
        }
    }
}
