//! Finds the tasks that have waited for hours, although nobody planned that.
use crate::{
    fleet::{Fleet, Limits},
    queue::{Verdict, WaitReason},
    task::{Task, WorkKind},
};
use std::collections::BTreeMap;

const MIN_AGE_MS: u64 = 4 * 3_600_000;

/// The time for which an old task must have waited. Its window may have opened only now.
const MIN_WAIT_MS: u64 = 600_000;

/// The longest gap within one wait. A task runs for a moment at each try.
const MAX_GAP_MS: u64 = 120_000;

struct Wait {
    first_seen: u64,
    last_seen: u64,
    reason: &'static str,
}

/// The waits of old tasks, by task. No record says when a wait began.
#[derive(Default)]
pub struct LongWaits(BTreeMap<String, Wait>);

fn unplanned_reason(verdict: &Verdict<'_>) -> Option<&'static str> {
    match verdict {
        Verdict::Wait(
            WaitReason::Suspended(_)
            | WaitReason::Window(_)
            | WaitReason::Canary(_)
            | WaitReason::Runbook(_),
        )
        | Verdict::Run
        | Verdict::Park(_)
        | Verdict::Blocked => None,
        Verdict::Wait(reason) => Some(reason.kind()),
        // With room, it would have begun.
        Verdict::Start => Some(WaitReason::ServerBusy.kind()),
    }
}

/// Returns `true` for a scheduled repair that waits for its turn. That takes days in every week,
/// and a repair that is really late has its own alarm.
fn awaits_turn(fleet: &Fleet, task: &Task, verdict: &Verdict<'_>) -> bool {
    let is_repair = |task: &Task| task.needs.kind == WorkKind::Repair;
    let is_behind_repair = matches!(verdict, Verdict::Wait(WaitReason::Behind(other))
        if fleet.tasks.get(*other).is_some_and(is_repair));
    task.schedule.is_some() && is_repair(task) && (is_behind_repair || *verdict == Verdict::Start)
}

/// Returns an alarm's subject and text. A busy server has one alarm for all clusters.
fn describe(Task { id, cluster, .. }: &Task, reason: &str) -> (String, String) {
    let fault = format!("task {id} of {cluster} is over 4 hours old and still waits ({reason})");
    match reason == WaitReason::ServerBusy.kind() {
        true => (String::new(), format!("{fault}; see `quorate queue`, or raise --max-running")),
        false => (cluster.clone(), format!("{fault}; see `quorate queue -c {cluster}`")),
    }
}

impl LongWaits {
    /// Looks at the queues. Returns the subject and the text of an alarm for each cluster whose
    /// tasks wait too long. Call it at least every minute.
    pub fn update(&mut self, fleet: &Fleet, now: u64, limits: &Limits) -> Vec<(String, String)> {
        self.0.retain(|id, wait| {
            fleet.tasks.contains_key(id) && now.abs_diff(wait.last_seen) <= MAX_GAP_MS
        });
        // A pool without a leader has an alarm of its own.
        let is_led = |task: &Task| {
            let pool = fleet.clusters.get(&task.cluster).map(|cluster| cluster.pool());
            limits.instance.is_none() || pool.is_some_and(|pool| fleet.leader(&pool).is_some())
        };
        let mut alarms = BTreeMap::new();
        for (task, verdict) in fleet.all_queues(now) {
            let counts = task.created_at + MIN_AGE_MS <= now
                && is_led(task)
                && !awaits_turn(fleet, task, &verdict);
            if let Some(reason) = unplanned_reason(&verdict).filter(|_| counts) {
                let first_seen = self.0.get(&task.id).map_or(now, |wait| wait.first_seen);
                self.0.insert(task.id.clone(), Wait { first_seen, last_seen: now, reason });
            }
            // A step may be days old when its turn comes.
            let least_wait_ms = if task.step.is_some() { MIN_AGE_MS } else { MIN_WAIT_MS };
            if let Some(wait) = self.0.get(&task.id)
                && wait.first_seen + least_wait_ms <= wait.last_seen
            {
                let (subject, text) = describe(task, wait.reason);
                alarms.entry(subject).or_insert(text);
            }
        }
        alarms.into_iter().collect()
    }
}
