//! Saves schedules, and turns their due slots into tasks or into records of why there is none.
use crate::{
    cron_dialect::CronDialect,
    fleet::{Fleet, TaskNumbers},
    member::MemberHold,
    record::{Record, SlotOutcome},
    refusal::Refusal,
    schedule::{Overlap, Schedule, ScheduleSpec},
    task::{Needs, Phase, Task, WorkKind},
    token::{Role, Token, check_name},
};
use quorate_spec::CommandRoles;

/// The maximum number of one schedule's missed slots that one call counts.
const MAX_SLOTS_AT_ONCE: u32 = 10_000;

/// The maximum number of schedules of one cluster.
const MAX_SCHEDULES: usize = 100;

impl Fleet {
    fn check_schedule_room(&self, cluster: &str) -> Result<(), Refusal> {
        if self.schedules.values().filter(|it| it.spec.cluster == cluster).count() < MAX_SCHEDULES {
            return Ok(());
        }
        let message =
            format!("cannot add a schedule: {cluster} has the maximum of {MAX_SCHEDULES}");
        let hint = "remove one with `quorate schedule remove NAME`";
        Err(Refusal::conflict("too-many-schedules", message, hint))
    }

    /// Returns the schedule with this name, whether it has a cluster or labels.
    pub fn schedule(&self, name: &str) -> Option<&Schedule> {
        self.schedules.get(name).or_else(|| self.label_schedules.get(name))
    }

    /// Returns a schedule in the caller's scope.
    ///
    /// # Errors
    /// There is none.
    pub fn schedule_for(&self, caller: &Token, name: &str) -> Result<&Schedule, Refusal> {
        let is_visible = |schedule: &&Schedule| match &schedule.author {
            Some(author) => caller.covers_labels(&author.labels),
            None => self.cluster_for(caller, &schedule.spec.cluster).is_ok(),
        };
        self.schedule(name)
            .filter(is_visible)
            .ok_or_else(|| Refusal::not_found("unknown-schedule", name, "quorate schedule list"))
    }

    /// Returns the dialect in which `line` is read if it is saved under this name.
    pub fn cron_dialect_for(&self, name: &str, line: &str) -> CronDialect {
        let old = self.schedules.get(name);
        old.map_or(CronDialect::Crontab, |old| old.dialect.after_edit(&old.spec.cron, line))
    }

    /// Creates or replaces a schedule. New times count from now. Its last success stays.
    ///
    /// # Errors
    /// The schedule is invalid, the caller may not save it, or its cluster has too many.
    pub fn save_schedule(
        &self,
        caller: &Token,
        name: &str,
        (spec, needs, roles): (ScheduleSpec, Needs, Option<CommandRoles>),
        now: u64,
    ) -> Result<Record, Refusal> {
        caller.check_command(&spec.request.command)?;
        let cluster = self.cluster_for(caller, &spec.cluster)?;
        caller.check_may_schedule(&spec.request.stored_weakenings(&cluster.spec, needs))?;
        let saved = self.new_schedule(caller, name, (spec, needs, roles), now)?;
        Ok(Record::ScheduleSaved(Box::new(saved)))
    }

    /// Returns the schedule to save, after the checks that do not depend on a cluster's settings.
    pub(crate) fn new_schedule(
        &self,
        caller: &Token,
        name: &str,
        (spec, needs, roles): (ScheduleSpec, Needs, Option<CommandRoles>),
        now: u64,
    ) -> Result<Schedule, Refusal> {
        check_name(name)?;
        let dialect = self.cron_dialect_for(name, &spec.cron);
        spec.validate(dialect, now)?;
        spec.request.check_size()?;
        let old = self.schedule(name);
        if let Some(old) = old {
            caller.check_command(&old.spec.request.command)?;
            // Otherwise one cluster's successes would hide that the other is overdue.
            if (&old.spec.cluster, &old.spec.request.command)
                != (&spec.cluster, &spec.request.command)
            {
                let message = format!("schedule {name} exists for another cluster or command");
                return Err(Refusal::conflict("name-taken", message, "choose another name"));
            }
        } else {
            self.check_schedule_room(&spec.cluster)?;
        }
        let handled_until = match old {
            None => now,
            // Otherwise each save would postpone an interval, and drop a slot that jitter delays.
            Some(old) if (&old.spec.cron, &old.spec.zone) == (&spec.cron, &spec.zone) => {
                old.handled_until
            }
            // A clock that went back must not repeat a slot.
            Some(old) => old.handled_until.max(now),
        };
        // Pausing and resuming keep the admin's decision.
        let is_same =
            |old: &Schedule| spec == ScheduleSpec { paused: spec.paused, ..old.spec.clone() };
        let is_by_admin =
            caller.role == Role::Admin || old.is_some_and(|old| old.is_by_admin && is_same(old));
        Ok(Schedule {
            name: name.into(),
            spec,
            dialect,
            needs,
            roles,
            by: caller.name.clone(),
            is_by_admin,
            author: None,
            member: None,
            version: self.next_version(),
            created_at: old.map_or(now, |old| old.created_at),
            handled_until,
            unknown_until: old.map_or(0, |old| old.unknown_until),
            last_success: old.and_then(|old| old.last_success),
            last_task: old.and_then(|old| old.last_task.clone()),
            is_last_partial: old.is_some_and(|old| old.is_last_partial),
            last_has_findings: old.is_some_and(|old| old.last_has_findings),
            is_overdue: old.is_some_and(|old| old.is_overdue),
            slot_counts: old.map(|old| old.slot_counts.clone()).unwrap_or_default(),
            next_slot: None,
        })
    }

    /// Creates a task of a schedule now. No slot moves.
    ///
    /// # Errors
    /// The caller may not run it, or one of its tasks already waits.
    pub fn run_schedule(&self, caller: &Token, name: &str, now: u64) -> Result<Task, Refusal> {
        let schedule = self.schedule_for(caller, name)?;
        self.manual_task(caller, schedule, self.task_numbers().next(now), now)
    }

    pub(crate) fn manual_task(
        &self,
        caller: &Token,
        schedule: &Schedule,
        number: u64,
        now: u64,
    ) -> Result<Task, Refusal> {
        let name = &schedule.name;
        caller.check_command(&schedule.spec.request.command)?;
        schedule.check_is_not_held()?;
        if let Some(task) = self.tasks_of_schedule(schedule).find(|task| has_not_begun(task)) {
            let message = format!("task {} of schedule {name} is already waiting", task.id);
            return Err(Refusal::conflict(
                "already-waiting",
                message,
                "see why with `quorate queue`",
            ));
        }
        let task = scheduled_task(schedule, number, now);
        let cluster = self.cluster_for(caller, &task.cluster)?;
        let approval = caller.approval_for(task.weakenings(cluster));
        let mut task = Task { by: caller.name.clone(), scheduled_by: None, ..task };
        task.approvals.set_by_admin(caller.role == Role::Admin);
        task.approvals.ask_for(approval, false);
        Ok(task)
    }

    fn tasks_of_schedule(&self, schedule: &Schedule) -> impl Iterator<Item = &Task> {
        self.tasks.values().filter(|task| schedule.owns(task))
    }

    /// Returns the records of all due slots, and of deadlines that have passed or were met.
    pub(crate) fn schedule_records(&self, now: u64) -> Vec<Record> {
        let (mut records, mut numbers) = (Vec::new(), self.task_numbers());
        for schedule in self.schedules.values() {
            self.add_slot_records(schedule, now, &mut numbers, &mut records);
            let is_overdue = schedule.deadline_at().is_some_and(|deadline| now >= deadline);
            if is_overdue != schedule.is_overdue
                && self.clusters.get(&schedule.spec.cluster).is_none_or(|own| own.life.is_ready())
            {
                let (cluster, schedule) = (schedule.spec.cluster.clone(), schedule.name.clone());
                records.push(Record::Overdue { schedule, cluster, is_overdue });
            }
        }
        records
    }

    /// Handles the newest due slot. The earlier ones were missed, and share one record.
    fn add_slot_records(
        &self,
        schedule: &Schedule,
        now: u64,
        numbers: &mut TaskNumbers,
        records: &mut Vec<Record>,
    ) {
        let is_due = |slot: &u64| schedule.due_at(*slot) <= now;
        let Some(first) = schedule.next_slot.filter(is_due) else { return };
        // The check takes a moment, and must not cost a new cluster its first run.
        if schedule.member.as_ref().is_some_and(|own| own.hold == Some(MemberHold::Unchecked))
            && self.clusters.get(&schedule.spec.cluster).is_some_and(|own| own.life.is_ready())
        {
            return;
        }
        let Some(timing) = schedule.timing() else { return };
        let record = |first, last, count, outcome| Record::Slots {
            schedule: schedule.name.clone(),
            cluster: schedule.spec.cluster.clone(),
            first,
            last,
            count,
            outcome,
        };
        let (mut slot, mut last_missed, mut missed) = (first, first, 0);
        while let Some(next) = timing.next_after(slot).filter(is_due) {
            (last_missed, slot, missed) = (slot, next, missed + 1);
            if missed == MAX_SLOTS_AT_ONCE {
                return records.push(record(first, last_missed, missed, SlotOutcome::Missed));
            }
        }
        if missed > 0 {
            records.push(record(first, last_missed, missed, SlotOutcome::Missed));
        }
        let outcome = self.reason_to_skip(schedule, slot, now).unwrap_or_else(|| {
            let task = scheduled_task(schedule, numbers.next(now), now);
            let outcome = SlotOutcome::Queued(task.id.clone());
            records.push(Record::TaskQueued(Box::new(task)));
            outcome
        });
        records.push(record(slot, slot, 1, outcome));
    }

    fn reason_to_skip(&self, schedule: &Schedule, slot: u64, now: u64) -> Option<SlotOutcome> {
        let (spec, due) = (&schedule.spec, schedule.due_at(slot));
        let suspension =
            self.clusters.get(&spec.cluster)?.suspension_for(&spec.request.command, due);
        if spec.paused {
            return Some(SlotOutcome::Paused);
        }
        if suspension.is_some_and(|suspension| suspension.since <= due)
            || self.unreviewed_restore().is_some()
            || !self.clusters.get(&spec.cluster)?.life.is_ready()
        {
            return Some(SlotOutcome::Suspended);
        }
        if schedule.is_held() {
            return Some(SlotOutcome::Held);
        }
        if now - due > schedule.grace_ms() || due <= schedule.unknown_until {
            return Some(SlotOutcome::Missed);
        }
        // A manual run that is never approved must not take the place of all later slots.
        let counts = |task: &&Task| {
            task.approvals.missing().is_none()
                || task.scheduled_by.is_some() && !task.approvals.risks().is_empty()
        };
        let mut unfinished = self.tasks_of_schedule(schedule).filter(counts);
        match spec.overlap {
            Overlap::Skip => unfinished.next().map(|task| SlotOutcome::Overlapped(task.id.clone())),
            Overlap::Queue => unfinished
                .find(|task| has_not_begun(task))
                .map(|task| SlotOutcome::Coalesced(task.id.clone())),
        }
    }
}

/// Returns `true` for a task without a job that waits, or may have to wait again.
fn has_not_begun(task: &Task) -> bool {
    !task.has_job && matches!(task.phase, Phase::Waiting | Phase::Running)
}

fn scheduled_task(schedule: &Schedule, number: u64, now: u64) -> Task {
    let ScheduleSpec { cluster, request, .. } = &schedule.spec;
    let by = format!("schedule:{}", schedule.name);
    // The schedule must own its task even if the clock went back.
    let created_at = now.max(schedule.created_at);
    let mut needs = schedule.needs;
    if schedule.roles.is_none() {
        needs.kind = WorkKind::of(&CommandRoles::of_released(&request.command));
    }
    let mut task = Task::new(number, cluster, (request.clone(), needs), &by, created_at);
    task.approvals.set_by_admin(schedule.is_by_admin);
    let scheduled_by = Some(schedule.by.clone());
    let spellings = schedule.roles.as_ref().map(|roles| roles.spellings.clone());
    Task { schedule: Some(schedule.name.clone()), spellings, scheduled_by, ..task }
}
