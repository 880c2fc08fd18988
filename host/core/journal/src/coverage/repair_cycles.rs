//! Follows the jobs that repair the whole ring, and predicts whether they are fast enough.
use crate::{JobDefinition, JournalEntry, Record};
use quorate_contract::{ArgumentRole, ResultNote};
use quorate_schedule::{JobEnd, JobId, Outcome, Transition};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The part of `gc_grace_seconds` after which a repair is due, in percent. With the default of ten
/// days, a weekly repair has a day to spare.
pub(super) const DUE_PERCENT: u64 = 80;

/// A shorter time is mostly that of starting programs, and gives no pace.
const MIN_PACE_MS: u64 = 60_000;

/// A running job gives no pace before this part of `gc_grace_seconds`, in percent. Until then, the
/// wait for its first window or one slow segment would decide.
const WARM_UP_PERCENT: u64 = 10;

const MAX_CYCLES: usize = 64;

/// The reason to expect that a table will not be repaired within its `gc_grace_seconds`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlowRepair {
    /// The job that gives the pace.
    pub job: JobId,
    /// The time that all of its repair took or will take, with pauses.
    pub duration_ms: u64,
    /// The time at which it will end; `None` if it is done.
    pub expected_end: Option<u64>,
}

/// The progress of one node, in percent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct NodeProgress {
    /// The work that was done when the node last began to count from zero, as in a retry.
    earlier: u64,
    /// The finished part of the other work.
    reported: u64,
}

impl NodeProgress {
    fn percent(self) -> u64 {
        self.earlier + (100 - self.earlier) * self.reported / 100
    }

    fn report(&mut self, percent: u64) {
        if percent < self.reported {
            self.earlier = self.percent();
        }
        self.reported = percent;
    }
}

/// One job that repairs the whole ring: a fold over its records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RepairCycle {
    /// The job.
    pub job: JobId,
    /// The command's arguments.
    pub arguments: BTreeMap<String, Value>,
    /// The number of the first record that is not applied yet.
    pub next_seq: u64,
    /// Each is `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
    chosen: BTreeSet<String>,
    excluded: BTreeSet<String>,
    began_at: u64,
    /// The end of its newest segment.
    last_repair_at: Option<u64>,
    is_open: bool,
    is_complete: bool,
    nodes: BTreeMap<u32, NodeProgress>,
}

impl RepairCycle {
    /// Returns `None` unless the job's last stage locks replicas, and plans to cover everything.
    pub fn new(definition: &JobDefinition) -> Option<Self> {
        let (stage, command) = (&definition.policy.stages.last()?.planned, &definition.command);
        let is_whole =
            matches!(stage.notes[..], [ResultNote::Share { billionths: ResultNote::WHOLE, .. }]);
        let roles = command.roles();
        let values =
            roles.arguments(ArgumentRole::Keyspaces).filter_map(|name| command.arguments.get(name));
        let values = values
            .flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
        let chosen = values.filter_map(Value::as_str).map(String::from).collect();
        (stage.claims && is_whole).then(|| Self {
            job: definition.job.clone(),
            arguments: command.arguments.clone(),
            next_seq: 1,
            chosen,
            excluded: BTreeSet::new(),
            began_at: 0,
            last_repair_at: None,
            is_open: true,
            is_complete: false,
            nodes: BTreeMap::new(),
        })
    }

    /// Adds the job's next record.
    pub fn apply(&mut self, JournalEntry { at, record }: &JournalEntry) {
        self.next_seq += 1;
        if let Record::Step(Transition::StageStarted { nodes }) = record {
            self.nodes = nodes.iter().map(|node| (node.0, NodeProgress::default())).collect();
            self.began_at = *at;
        } else if let Record::Progress { node, count: Some(count), .. } = record {
            self.nodes.entry(node.0).or_default().report(count.percent().into());
        } else if let Record::Step(Transition::Ended { node, outcome }) = record {
            if matches!(outcome, Outcome::Done(_) | Outcome::Skipped(_)) {
                self.nodes.entry(node.0).or_default().report(100);
            }
        } else if let Record::Repaired { repaired, .. } = record {
            let excluded = repaired.excluded_tables.iter();
            self.excluded.extend(excluded.map(|table| format!("{}.{table}", repaired.keyspace)));
            (self.last_repair_at, self.is_open) = (Some(*at), true);
        } else if let Record::Step(Transition::Finished { end }) = record {
            (self.is_open, self.is_complete) = (false, *end == JobEnd::Completed);
            if self.is_complete {
                self.nodes.clear();
            }
        }
    }

    /// Returns the time from its start to its newest segment, if that gives a pace.
    pub fn duration_ms(&self) -> Option<u64> {
        self.last_repair_at?.checked_sub(self.began_at).filter(|time| *time >= MIN_PACE_MS)
    }

    /// Extrapolates the time so far. Pauses count, since the deadline does not wait for them.
    fn expected_duration_ms(&self, now: u64) -> Option<u64> {
        let elapsed = now.checked_sub(self.began_at).filter(|time| *time >= MIN_PACE_MS)?;
        let count = self.nodes.len() as u64;
        let done: u64 = self.nodes.values().map(|node| node.percent()).sum();
        // Nodes report whole percentages, so less than one says little.
        (elapsed * 100 * count).checked_div(done.max(count))
    }

    fn covers(&self, keyspace: &str, full_name: &str) -> bool {
        let has = |name: &str| self.chosen.contains(name);
        (self.chosen.is_empty() || has(keyspace) || has(full_name))
            && !self.excluded.contains(full_name)
    }
}

/// The recent cycles of a cluster, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairCycles(Vec<RepairCycle>);

impl RepairCycles {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn newest_time(&self) -> Option<u64> {
        self.0.first()?.last_repair_at
    }

    pub(super) fn forget_after(&mut self, now: u64) {
        self.0.retain(|cycle| cycle.last_repair_at <= Some(now));
    }

    /// Returns the cycle of a job.
    pub fn get(&self, job: &JobId) -> Option<&RepairCycle> {
        self.0.iter().find(|cycle| cycle.job == *job)
    }

    /// Adds or replaces a job's cycle. For equal arguments, the newest in each state stays.
    pub fn set(&mut self, cycle: RepairCycle) {
        self.0.retain(|known| known.job != cycle.job);
        self.0.extend(cycle.last_repair_at.is_some().then_some(cycle));
        self.0.sort_by_key(|cycle| std::cmp::Reverse(cycle.last_repair_at));
        let mut seen = BTreeSet::new();
        self.0.retain(|cycle| {
            seen.insert((format!("{:?}", cycle.arguments), cycle.is_open, cycle.is_complete))
        });
        self.0.truncate(MAX_CYCLES);
    }

    /// Returns the newest complete cycle of the same tables, preferably with the same arguments.
    pub fn last_like(&self, planned: &RepairCycle) -> Option<&RepairCycle> {
        let alike = self.0.iter().filter(|past| past.is_complete && past.chosen == planned.chosen);
        alike.min_by_key(|past| past.arguments != planned.arguments)
    }

    /// Returns the repair that is too slow for a table with this last repair and deadline.
    pub(super) fn too_slow(
        &self,
        (keyspace, table): (&str, &str),
        repaired_at: Option<u64>,
        (grace_ms, deadline): (u64, u64),
        now: u64,
    ) -> Option<SlowRepair> {
        let full_name = format!("{keyspace}.{table}");
        let all = Vec::from_iter(self.0.iter().filter(|cycle| cycle.covers(keyspace, &full_name)));
        // A table that has a quicker job of its own does not depend on the pace of the others.
        let recent =
            all.iter().filter(|cycle| cycle.is_complete && cycle.began_at + grace_ms > now);
        let quickest = recent.min_by_key(|cycle| cycle.duration_ms());
        let chosen = quickest.map(|cycle| &cycle.chosen).filter(|names| !names.is_empty());
        let own = || all.iter().filter(|cycle| chosen.is_none_or(|names| *names == cycle.chosen));
        let has_repaired = |cycle: &RepairCycle| repaired_at >= Some(cycle.began_at);
        let last = own().find(|cycle| cycle.is_complete);
        // Cycles take the ranges in the same order, so the deadline moves on while one runs. The
        // end of this one matters for the ranges that the last one repaired at its end.
        let last_end =
            last.filter(|cycle| has_repaired(cycle)).and_then(|last| last.last_repair_at);
        let limit = deadline.max(last_end.map_or(0, |end| end + grace_ms));
        // An open job that has repaired nothing since a complete one was abandoned.
        let mut current = own().take_while(|cycle| !cycle.is_complete);
        if let Some(open) = current.find(|cycle| cycle.is_open && !has_repaired(cycle)) {
            let is_warm = now >= open.began_at + grace_ms * WARM_UP_PERCENT / 100;
            let duration_ms = open.expected_duration_ms(now).filter(|_| is_warm)?;
            let expected_end = Some(open.began_at + duration_ms);
            let slow = SlowRepair { job: open.job.clone(), duration_ms, expected_end };
            return (expected_end > Some(limit)).then_some(slow);
        }
        let (job, duration_ms) = (last?.job.clone(), last?.duration_ms()?);
        let is_late = now < deadline && now + duration_ms > limit;
        (is_late || duration_ms > grace_ms * DUE_PERCENT / 100).then_some(SlowRepair {
            job,
            duration_ms,
            expected_end: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ProgressCount;
    use quorate_ring::NodeId;

    const DAY: u64 = 86_400_000;

    /// Returns a repair of `shop` on one node, which has reported these percentages on day `to`.
    fn cycle(from: u64, to: u64, percents: &[u64], end: Option<JobEnd>) -> RepairCycle {
        let empty = serde_json::json!({
            "job": format!("j{from}"), "arguments": {}, "next-seq": 1, "chosen": ["shop"],
            "excluded": [], "began-at": 0, "is-open": true, "is-complete": false, "nodes": {},
        });
        let (mut cycle, node) = (serde_json::from_value::<RepairCycle>(empty).unwrap(), NodeId(0));
        let mut apply = |day: u64, record| cycle.apply(&JournalEntry { at: day * DAY, record });
        apply(from, Record::Step(Transition::StageStarted { nodes: [node].into() }));
        for done in percents.iter().copied() {
            let count = Some(ProgressCount { done, total: 100, left_ms: None });
            apply(to, Record::Progress { node, text: String::new(), count });
        }
        apply(to, Record::Repaired { node, repaired: Box::default() });
        if let Some(end) = end {
            apply(to, Record::Step(Transition::Finished { end }));
        }
        serde_json::from_str(&serde_json::to_string(&cycle).unwrap()).unwrap()
    }

    /// Returns the days that the slow repair takes, for a table that was repaired on day 0.
    fn warning(all: &[RepairCycle], keyspace: &str, today: u64) -> Option<u64> {
        let mut cycles = RepairCycles::default();
        all.iter().for_each(|cycle| cycles.set(cycle.clone()));
        let slow = cycles.too_slow((keyspace, "t"), Some(0), (10 * DAY, 10 * DAY), today * DAY);
        slow.map(|slow| slow.duration_ms / DAY)
    }

    #[test]
    fn slow_or_paused_repair_warns_days_ahead() {
        assert_eq!(warning(&[cycle(2, 3, &[10], None)], "shop", 3), Some(10));
        assert_eq!(warning(&[cycle(2, 3, &[10], None)], "other", 3), None);
        let paused = [cycle(2, 3, &[25], None)];
        assert_eq!([3, 5].map(|day| warning(&paused, "shop", day)), [None, Some(12)]);
        let stopped = cycle(2, 3, &[10], Some(JobEnd::Stopped { left: 1 }));
        assert_eq!(warning(&[stopped], "shop", 3), None);
    }

    #[test]
    fn young_or_abandoned_job_gives_no_pace() {
        let young = RepairCycle { began_at: 5 * DAY / 2, ..cycle(2, 3, &[1], None) };
        assert_eq!(warning(&[young], "shop", 3), None);
        let both = [cycle(1, 2, &[1], None), cycle(3, 4, &[], Some(JobEnd::Completed))];
        assert_eq!([warning(&both[..1], "shop", 5), warning(&both, "shop", 5)], [Some(400), None]);
    }

    #[test]
    fn table_with_its_own_job_ignores_a_slower_one() {
        let arguments = [("table".into(), "shop".into())].into();
        let quick = RepairCycle { arguments, ..cycle(8, 8, &[], Some(JobEnd::Completed)) };
        for slow in [cycle(0, 9, &[], Some(JobEnd::Completed)), cycle(1, 9, &[10], None)] {
            let both = [quick.clone(), RepairCycle { chosen: BTreeSet::new(), ..slow }];
            assert_eq!(
                ["shop", "other"].map(|name| warning(&both, name, 9).is_some()),
                [false, true]
            );
        }
    }

    #[test]
    fn retry_keeps_the_earlier_progress() {
        assert_eq!(cycle(0, 3, &[50, 0, 50], None).expected_duration_ms(3 * DAY), Some(4 * DAY));
    }

    #[test]
    fn weekly_cycle_of_four_days_is_in_time() {
        let both = [cycle(0, 4, &[], Some(JobEnd::Completed)), cycle(7, 8, &[25], None)];
        assert_eq!([warning(&both[..1], "shop", 7), warning(&both, "shop", 8)], [None, None]);
        assert_eq!(warning(&[cycle(0, 9, &[], Some(JobEnd::Completed))], "shop", 9), Some(9));
    }

    #[test]
    fn newest_complete_cycle_gives_the_expected_time() {
        let mut cycles = RepairCycles::default();
        cycles.set(cycle(7, 9, &[], Some(JobEnd::Completed)));
        cycles.set(cycle(0, 4, &[], Some(JobEnd::Completed)));
        let open = cycle(14, 15, &[], None);
        cycles.set(open.clone());
        assert_eq!(cycles.last_like(&open).unwrap().duration_ms(), Some(2 * DAY));
        assert_eq!(cycles.0.len(), 2);
    }
}
