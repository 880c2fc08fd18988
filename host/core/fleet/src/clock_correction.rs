//! Corrects the fleet's stored times after a jump of the clock.
//!
//! No success becomes younger, and no suspension or limit of self-healing ends sooner.
use crate::{
    clock::{CLOCK_TOLERANCE_MS, ClockJump},
    fleet::Fleet,
    schedule::Schedule,
};

fn correct_schedule(schedule: &mut Schedule, jump: ClockJump, earlier: Option<ClockJump>) {
    // If the clock returns from the past, the slots before it went there have their records.
    let handled_before = earlier.filter(|_| !jump.is_back()).map_or(0, |earlier| earlier.from);
    schedule.set_handled_until(schedule.handled_until.max(handled_before).min(jump.to));
    schedule.unknown_until = schedule.unknown_until.min(jump.to);
    schedule.last_success.take_if(|at| *at > jump.to);
    if schedule.created_at > jump.to {
        schedule.created_at = jump.shift(schedule.created_at);
    }
}

impl Fleet {
    /// Gives their remaining time back to the suspensions that ran out before a server's start.
    /// That gap is either downtime or a clock that is ahead.
    pub(crate) fn extend_lapsed_suspensions(&mut self, gap: ClockJump) {
        for (name, cluster) in &mut self.clusters {
            if let Some(suspension) = &mut cluster.suspension
                && (gap.from + 1..gap.to - CLOCK_TOLERANCE_MS).contains(&suspension.until)
            {
                self.lapsed_suspensions.entry(name.clone()).or_insert_with(|| suspension.clone());
                suspension.since = gap.shift(suspension.since);
                suspension.until = gap.shift(suspension.until);
            }
        }
    }

    /// Returns the clusters that are still suspended only because the clock may be ahead.
    pub fn clusters_with_extended_suspension(&self) -> Vec<&str> {
        let lapsed = self.lapsed_suspensions.keys().filter_map(|name| self.clusters.get(name));
        let extended = lapsed.filter(|cluster| cluster.suspension.is_some());
        extended.map(|cluster| cluster.name.as_str()).collect()
    }

    /// Ends a suspension. One that has run out unseen is kept, so that a correction renews it.
    pub(crate) fn end_suspension(&mut self, name: &str, at: u64) {
        let ended = self.clusters.get_mut(name).and_then(|cluster| cluster.suspension.take());
        let Some(ended) = ended else { return };
        if at < ended.until {
            self.lapsed_suspensions.remove(name);
        } else if ended.until + CLOCK_TOLERANCE_MS < at {
            self.lapsed_suspensions.entry(name.into()).or_insert(ended);
        }
    }

    pub(crate) fn correct_times(&mut self, jump: ClockJump) {
        let now = jump.to;
        let clamp = |at: &mut u64| *at = now.min(*at);
        for schedule in self.schedules.values_mut().chain(self.label_schedules.values_mut()) {
            correct_schedule(schedule, jump, self.clock.last_jump);
        }
        for task in self.tasks.values_mut() {
            clamp(&mut task.created_at);
            task.started_at.iter_mut().chain(&mut task.ended_at).for_each(clamp);
            task.deferral.iter_mut().for_each(|deferral| clamp(&mut deferral.until));
            // The next tick gives an approval its whole time again.
            task.approvals.set_lasts_until(None);
        }
        for cluster in self.clusters.values_mut() {
            // An older suspension may be from before the clock was ahead.
            if let Some(suspension) = &mut cluster.suspension
                && (!jump.is_back() || suspension.since > now)
            {
                suspension.since = jump.shift(suspension.since);
                suspension.until = jump.shift(suspension.until);
            }
            let lapsed = self.lapsed_suspensions.get(&cluster.name);
            if lapsed.is_some_and(|old| (old.since..old.until).contains(&now)) {
                cluster.suspension = self.lapsed_suspensions.remove(&cluster.name);
            }
            cluster.health.values_mut().for_each(|health| clamp(&mut health.since));
            cluster.check_alarms.iter_mut().for_each(|alarm| clamp(&mut alarm.reported_at));
        }
        for pool in self.pools.values_mut() {
            pool.since = jump.wait_start(pool.since);
            clamp(&mut pool.sighted_since);
            pool.blind_handover.iter_mut().for_each(|(_, at)| clamp(at));
        }
        self.people.logins.retain(|_, login| login.created_at <= now);
        self.started_at = jump.wait_start(self.started_at);
        self.healing.correct_times(jump, self.rolled_back_at);
        self.rolled_back_at.iter_mut().for_each(clamp);
        self.clock.note_jump(jump);
    }
}
