//! Counts repeated refusals, so that no caller can make the audit log grow quickly.
use quorate_fleet::Record;
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// The number of different requests of a group that get their own records.
const MAX_SINGLE: usize = 3;

/// The number of different requests that a count names.
const MAX_EXAMPLES: usize = 10;

/// The time until the first count of a group, and between later ones.
const FIRST_PERIOD: Duration = Duration::from_secs(600);
const PERIOD: Duration = Duration::from_secs(8 * 3_600);

/// The caller and the problem's code. It has nothing that a stranger can vary, such as an address.
pub(crate) type GroupKey = (Option<String>, &'static str);

struct Group {
    /// The requests that have their own records.
    single: Vec<String>,
    /// The refusals that no record has yet, with the wall time of the first.
    count: u64,
    since: u64,
    examples: Vec<String>,
    due: Instant,
    latest: Instant,
}

/// The recent refusals of this server.
#[derive(Default)]
pub(crate) struct Refusals(BTreeMap<GroupKey, Group>);

impl Refusals {
    /// Notes a refusal. Returns `true` if it gets its own record, and `false` if it is counted.
    pub(crate) fn add(
        &mut self,
        key: GroupKey,
        request: String,
        (now, at): (Instant, u64),
    ) -> bool {
        let group = self.0.entry(key).or_insert_with(|| Group {
            single: Vec::new(),
            count: 0,
            since: at,
            examples: Vec::new(),
            due: now + FIRST_PERIOD,
            latest: now,
        });
        group.latest = now;
        if group.single.len() < MAX_SINGLE && !group.single.contains(&request) {
            group.single.push(request);
            return true;
        }
        if group.count == 0 {
            (group.since, group.examples) = (at, Vec::new());
        }
        group.count += 1;
        if group.examples.len() < MAX_EXAMPLES && !group.examples.contains(&request) {
            group.examples.push(request);
        }
        false
    }

    /// Returns the counts that are due, each with its record; all of them without a time. Forgets
    /// the groups that have been quiet for a period.
    pub(crate) fn due(&mut self, now: Option<Instant>) -> Vec<(GroupKey, u64, Record)> {
        let has_come = |time: Instant| now.is_none_or(|now| time <= now);
        self.0.retain(|_, group| group.count > 0 || !has_come(group.latest + PERIOD));
        let due = self.0.iter().filter(|(_, group)| group.count > 0 && has_come(group.due));
        due.map(|(key, group)| {
            let (count, since, examples) = (group.count, group.since, group.examples.clone());
            let record = Record::RefusedAgain { code: key.1.into(), count, since, examples };
            (key.clone(), count, record)
        })
        .collect()
    }

    /// Notes that the journal has a count. More refusals may have come during the write.
    pub(crate) fn written(&mut self, key: &GroupKey, count: u64, (now, at): (Instant, u64)) {
        if let Some(group) = self.0.get_mut(key) {
            group.count = group.count.saturating_sub(count);
            (group.since, group.due) = (at, now + PERIOD);
            group.examples.truncate(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Refuses requests at an interval for ten days. Returns the number of records.
    fn records(interval_minutes: u64, addresses: u64) -> u64 {
        let (start, mut refusals) = (Instant::now(), Refusals::default());
        let (mut sent, mut counted, mut records) = (0, 0, 0);
        for minute in 0..10 * 1_440_u64 {
            let now = start + Duration::from_secs(60 * minute);
            for _ in (0..4).filter(|_| minute.is_multiple_of(interval_minutes)) {
                let request = format!("GET /metrics from {}", sent % addresses);
                let single = u64::from(refusals.add((None, "expired-token"), request, (now, 0)));
                (sent, counted, records) = (sent + 1, counted + single, records + single);
            }
            // The disk is full on the second day.
            for (key, count, record) in refusals.due(Some(now)) {
                assert!(serde_json::to_string(&record).unwrap().len() < 500);
                if minute / 1_440 != 1 {
                    refusals.written(&key, count, (now, 0));
                    (counted, records) = (counted + count, records + 1);
                }
            }
        }
        let rest: u64 = refusals.due(None).iter().map(|(_, count, _)| count).sum();
        assert_eq!(counted + rest, sent);
        records
    }

    #[test]
    fn every_refusal_is_counted_in_few_records() {
        for addresses in [1, 1_000_000] {
            assert!((27..=33).contains(&records(1, addresses)));
            // The worst caller returns just after its group is forgotten.
            assert!(records(481, addresses) <= 120);
        }
    }
}
