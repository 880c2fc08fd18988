//! Decides which tasks begin, wait or are parked.
//!
//! A cluster runs one disruptive task at a time, and a few others beside it, in the order of their
//! arrival. A task that cannot begin keeps its place, and later ones pass it. A task for a dead
//! node may begin beside the disruptive one. A backup never waits for the end of a repair.
use crate::{
    cluster::{Cluster, Suspension},
    dead_nodes::{has_known_targets, is_for_dead_node},
    fleet::{Fleet, Limits},
    pool_state::Instance,
    record::Record,
    room::Room,
    run_outcome::MAX_RECOVERY_DELAY_MS,
    runbook_order::{RunbookOrders, StepWait},
    task::{Approval, Deferral, Phase, Task, TaskChange, WorkKind},
};
use quorate_schedule::Windows;
use quorate_spec::WINDOW_SETTINGS;
use std::collections::BTreeMap;

/// The number of tasks that run in a cluster beside its disruptive one.
const MAX_LIGHT_TASKS: usize = 4;

/// The longest time for which pacing delays a task. Without this limit, the pace would cap the
/// number of tasks that a server can run in a minute.
const MAX_PACING_MS: u64 = 30_000;

/// Returns `true` for a new task of a schedule. Hundreds of those may fall due at the same time.
fn is_paced(task: &Task, now: u64) -> bool {
    task.phase == Phase::Waiting
        && task.schedule.is_some()
        && task.tries == 0
        && !task.is_front()
        && now.abs_diff(task.created_at) < MAX_PACING_MS
}

/// The reason why a task waits. Texts are ids of other tasks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitReason<'a> {
    /// A second operator must approve it.
    Approval(&'a Approval),
    /// This task on another cluster must be done first.
    Canary(&'a str),
    /// Its turn in its runbook has not come.
    Runbook(StepWait<'a>),
    /// The cluster is suspended.
    Suspended(&'a Suspension),
    /// These windows are closed.
    Window(Windows),
    /// Its last try failed.
    Deferred(&'a Deferral),
    /// This disruptive task runs, or is next.
    Behind(&'a str),
    /// This task has left a node unavailable, or a staged change half done.
    BlockedBy(&'a str),
    /// The cluster runs its maximum number of light tasks.
    ClusterBusy,
    /// The server runs its maximum number of tasks, or of repairs.
    ServerBusy,
    /// No server leads this pool.
    NoLeader(String),
}

/// The decision about one unfinished task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict<'a> {
    /// It begins, if the server has room.
    Start,
    /// It waits.
    Wait(WaitReason<'a>),
    /// It runs.
    Run,
    /// It runs, but should stop and wait.
    Park(WaitReason<'a>),
    /// It waits for an operator's decision.
    Blocked,
}

/// Returns the windows in which a task may work.
pub(crate) fn windows_of(cluster: &Cluster, task: &Task) -> Windows {
    // Every decision about a queue comes here, and most tasks need no `Spec` for the answer.
    let has_windows = !task.request.between.is_empty()
        || !task.request.not_between.is_empty()
        || task.windows.as_ref().is_some_and(|windows| *windows != Windows::default())
        || WINDOW_SETTINGS.iter().any(|key| cluster.spec.settings.contains_key(*key));
    if !has_windows {
        return Windows::default();
    }
    // The request was checked when it arrived, and the cluster when it was saved.
    let Ok(mut spec) = task.request.to_spec(&cluster.name) else { return Windows::default() };
    // A job keeps its own windows, but a blackout that is saved later applies to it too.
    let saved = match &task.windows {
        Some(windows) => {
            spec.order.windows = windows.clone();
            &["not-between"][..]
        }
        None => &WINDOW_SETTINGS[..],
    };
    if task.needs.affects_clients {
        let _ = cluster.spec.apply(&mut spec, |setting| saved.contains(&setting.key));
    }
    spec.order.windows
}

/// Returns the reason why a task may not work now, whatever the other tasks do.
fn pause_reason<'a>(cluster: &'a Cluster, task: &Task, now: u64) -> Option<WaitReason<'a>> {
    let may_finish = |it: &&Suspension| it.let_finish && task.phase == Phase::Running;
    let suspension =
        cluster.suspension_for(&task.request.command, now).filter(|it| !may_finish(it));
    suspension.map(WaitReason::Suspended).or_else(|| {
        Some(windows_of(cluster, task)).filter(|it| !it.is_open(now)).map(WaitReason::Window)
    })
}

fn deferral_of(task: &Task, now: u64) -> Option<&Deferral> {
    // A clock that went back must not delay a recovery, since a node may be down.
    let longest = if task.recovery.is_needed() { MAX_RECOVERY_DELAY_MS } else { u64::MAX };
    task.deferral.as_ref().filter(|it| now < it.until && it.until - now <= longest)
}

/// Returns the reason why a waiting task may not begin, whatever its cluster's other tasks do.
fn own_reason<'a>(
    cluster: &'a Cluster,
    task: &'a Task,
    runbooks: &RunbookOrders<'a>,
    now: u64,
) -> Option<WaitReason<'a>> {
    (runbooks.wait_of(task).map(WaitReason::Runbook))
        .or_else(|| task.approvals.missing().map(WaitReason::Approval))
        .or_else(|| task.canary.as_deref().map(WaitReason::Canary))
        .or_else(|| pause_reason(cluster, task, now))
        .or_else(|| deferral_of(task, now).map(WaitReason::Deferred))
}

/// Returns `true` if the task runs, or has a run that must be finished first.
pub(crate) fn is_active(task: &Task) -> bool {
    task.phase == Phase::Running || task.recovery.is_needed()
}

fn is_active_and_light(task: &Task) -> bool {
    is_active(task) && !task.needs.is_disruptive
}

/// Returns `true` if the task is about to take the cluster lock, to begin or to recover its job.
fn is_taking_lock(task: &Task) -> bool {
    match task.phase {
        Phase::Running => !task.has_job,
        Phase::Waiting => task.recovery.is_needed() && !task.recovery.has_failed(),
        Phase::Blocked | Phase::Ended => false,
    }
}

fn is_backup(task: &Task) -> bool {
    task.needs.kind == WorkKind::Backup
}

/// Returns `true` if the task makes way for a backup that needs the cluster lock.
fn yields_to_backup(task: &Task) -> bool {
    task.needs.kind == WorkKind::Repair && task.needs.is_disruptive && !task.is_front()
}

/// Decides about the unfinished tasks of one cluster, and returns them in queue order.
fn judge<'a>(
    cluster: &'a Cluster,
    mut tasks: Vec<&'a Task>,
    runbooks: &RunbookOrders<'a>,
    now: u64,
) -> Vec<(&'a Task, Verdict<'a>)> {
    tasks.sort_by_key(|task| (!is_active(task), task.position));
    let disruptive = || tasks.iter().copied().filter(|task| task.needs.is_disruptive);
    let active = disruptive().find(|task| is_active(task));
    let holder = disruptive().find(|task| task.holds_queue && !is_active(task));
    let mut next = active;
    let mut light = tasks.iter().filter(|it| is_active_and_light(it)).count();
    let mut has_backup = tasks.iter().any(|task| is_active_and_light(task) && is_backup(task));
    let locking_backup = disruptive().find(|task| {
        is_backup(task)
            && holder.is_none()
            && task.phase == Phase::Waiting
            && own_reason(cluster, task, runbooks, now).is_none()
    });
    let mut overtaker = None;
    let mut is_lock_wanted = disruptive().any(is_taking_lock);
    let mut verdicts = Vec::new();
    for task in tasks.iter().copied() {
        // A task that is half done itself may be finished, even beside another such task.
        let holder = holder.filter(|_| !task.is_front() && !task.holds_queue);
        let verdict = match task.phase {
            Phase::Blocked | Phase::Ended => Verdict::Blocked,
            Phase::Running => pause_reason(cluster, task, now).map_or(Verdict::Run, Verdict::Park),
            // One of its nodes may be down, so only a failed try delays it.
            Phase::Waiting if task.recovery.is_needed() => deferral_of(task, now)
                .map_or(Verdict::Start, |it| Verdict::Wait(WaitReason::Deferred(it))),
            Phase::Waiting => match own_reason(cluster, task, runbooks, now) {
                Some(reason) => {
                    // The foreign lease would refuse later tasks too, and they must not win it.
                    if matches!(reason, WaitReason::Deferred(it) if it.is_locked_out)
                        && task.needs.is_disruptive
                    {
                        next.get_or_insert(task);
                    }
                    Verdict::Wait(reason)
                }
                None if !task.needs.is_disruptive => {
                    light += 1;
                    let is_only_backup = is_backup(task) && !has_backup;
                    has_backup |= is_only_backup;
                    match light <= MAX_LIGHT_TASKS || is_only_backup {
                        true => Verdict::Start,
                        false => Verdict::Wait(WaitReason::ClusterBusy),
                    }
                }
                None => {
                    if task.is_front() && active.is_some_and(|it| task.position < it.position) {
                        overtaker.get_or_insert(task);
                    }
                    let passes = !is_lock_wanted && is_for_dead_node(cluster, task);
                    match (next.or(locking_backup.filter(|_| yields_to_backup(task))), holder) {
                        (Some(other), _) if !passes => Verdict::Wait(WaitReason::Behind(&other.id)),
                        (_, Some(other)) if !passes || !has_known_targets(cluster, task) => {
                            Verdict::Wait(WaitReason::BlockedBy(&other.id))
                        }
                        _ => {
                            next.get_or_insert(task);
                            is_lock_wanted = true;
                            Verdict::Start
                        }
                    }
                }
            },
        };
        verdicts.push((task, verdict));
    }
    for (task, verdict) in &mut verdicts {
        let overtaker = overtaker.or(locking_backup.filter(|_| yields_to_backup(task)));
        if let (Verdict::Run, true, Some(first)) = (&*verdict, task.needs.is_disruptive, overtaker)
        {
            *verdict = Verdict::Park(WaitReason::Behind(&first.id));
        }
    }
    verdicts
}

impl WaitReason<'_> {
    /// Returns the reason's name.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Approval(_) => "approval",
            Self::Canary(_) => "canary",
            Self::Runbook(_) => "runbook",
            Self::Suspended(_) => "suspended",
            Self::Window(_) => "window",
            Self::Deferred(Deferral { is_locked_out: true, .. }) => "cluster-lock",
            Self::Deferred(_) => "retry",
            Self::Behind(_) => "behind",
            Self::BlockedBy(_) => "blocked",
            Self::ClusterBusy => "cluster-busy",
            Self::ServerBusy => "server-busy",
            Self::NoLeader(_) => "no-leader",
        }
    }
}

impl Fleet {
    fn room(&self, instance: Option<Instance>, limit: usize) -> Room {
        let is_own = |task: &&Task| is_active(task) && self.leads_cluster(instance, &task.cluster);
        let mut room = Room::new(limit);
        self.tasks.values().filter(is_own).for_each(|task| room.add(task));
        room
    }

    /// Returns `true` if the server has room for the task, or the task is too urgent to need any.
    fn has_room_for(&self, task: &Task, room: &Room) -> bool {
        room.admits(task)
            || task.recovery.is_needed()
            || task.is_front()
            || self.healing.finding_of_task(&task.id).is_some()
            || is_for_dead_node(&self.clusters[&task.cluster], task)
    }

    /// Returns a cluster's unfinished tasks in queue order, each with the decision about it.
    pub fn queue(&self, cluster: &str, now: u64, limits: &Limits) -> Vec<(&Task, Verdict<'_>)> {
        let Some(cluster) = self.clusters.get(cluster) else { return Vec::new() };
        let tasks = Vec::from_iter(self.tasks.values().filter(|task| task.cluster == cluster.name));
        let has_steps = tasks.iter().any(|task| task.step.is_some());
        let runbooks = RunbookOrders::new(self.tasks.values().take_while(|_| has_steps));
        let mut verdicts = judge(cluster, tasks, &runbooks, now);
        let leader = self.leader(&cluster.pool()).map(|leader| leader.instance);
        if limits.instance.is_some() && leader.is_none() {
            for (_, verdict) in verdicts.iter_mut().filter(|(_, it)| *it == Verdict::Start) {
                *verdict = Verdict::Wait(WaitReason::NoLeader(cluster.pool()));
            }
        } else if !verdicts.is_empty() {
            let room = self.room(leader, limits.max_running);
            // The light tasks that would fill the cluster do not begin either.
            let light = verdicts.iter().filter(|(task, _)| is_active_and_light(task)).count();
            for (task, verdict) in &mut verdicts {
                let is_next = *verdict == Verdict::Start
                    || *verdict == Verdict::Wait(WaitReason::ClusterBusy)
                        && light < MAX_LIGHT_TASKS;
                if is_next && !self.has_room_for(task, &room) {
                    *verdict = Verdict::Wait(WaitReason::ServerBusy);
                }
            }
        }
        verdicts
    }

    /// Returns all unfinished tasks, by cluster and in queue order, each with the decision about
    /// it. The server's own limit is not applied.
    pub fn all_queues(&self, now: u64) -> Vec<(&Task, Verdict<'_>)> {
        let mut by_cluster: BTreeMap<&str, Vec<&Task>> = BTreeMap::new();
        self.tasks
            .values()
            .for_each(|task| by_cluster.entry(&task.cluster).or_default().push(task));
        let runbooks = RunbookOrders::new(self.tasks.values());
        let queue =
            |(name, tasks)| Some(judge(self.clusters.get::<str>(name)?, tasks, &runbooks, now));
        by_cluster.into_iter().filter_map(queue).flatten().collect()
    }

    /// Returns the suspension or the saved freeze that forbids a running task to begin a node. The
    /// job's own windows do not count, since it keeps those by itself.
    pub fn brake_reason(&self, id: &str, now: u64) -> Option<WaitReason<'_>> {
        let task = self.tasks.get(id).filter(|task| task.phase == Phase::Running)?;
        let without_windows = Task { windows: Some(Windows::default()), ..task.clone() };
        pause_reason(self.clusters.get(&task.cluster)?, &without_windows, now)
    }

    /// Returns the records that start and park tasks now.
    pub fn advance_queues(&self, now: u64, limits: &Limits) -> Vec<Record> {
        self.advance_queues_paced(now, limits, usize::MAX)
    }

    /// Returns `true` if [`Self::advance_queues_paced`] may hold a task back.
    pub fn has_paced_tasks(&self, now: u64) -> bool {
        self.tasks.values().any(|task| is_paced(task, now))
    }

    /// Like [`Self::advance_queues`], but starts at most `starts` new tasks of schedules.
    pub fn advance_queues_paced(
        &self,
        now: u64,
        limits: &Limits,
        mut starts: usize,
    ) -> Vec<Record> {
        if self.unreviewed_restore().is_some() {
            return Vec::new();
        }
        let mut verdicts = self.all_queues(now);
        verdicts.retain(|(task, _)| self.leads_cluster(limits.instance, &task.cluster));
        verdicts.sort_by_key(|(task, _)| task.position);
        let mut room = self.room(limits.instance, limits.max_running);
        let (mut records, mut runbooks) = (Vec::new(), RunbookOrders::new(self.tasks.values()));
        for (task, verdict) in verdicts {
            let mut park = |reason: Option<WaitReason<'_>>| {
                let reason = reason.filter(|_| !task.is_stopping() && task.parking.is_possible());
                let change = reason.map(|reason| TaskChange::Parking(reason.kind().into()));
                records.extend(change.map(|change| Record::task(task, change)));
            };
            match verdict {
                Verdict::Start if task.recovery.is_needed() => {
                    // Before the start, so that the recovered run begins no further node.
                    let as_running = Task { phase: Phase::Running, ..task.clone() };
                    park(pause_reason(&self.clusters[&task.cluster], &as_running, now));
                    records.push(Record::task(task, TaskChange::Started));
                }
                Verdict::Start if starts == 0 && is_paced(task, now) => {}
                // Another cluster has just taken the turn, or the next tick withdraws the approval.
                Verdict::Start
                    if runbooks.wait_of(task).is_some() || task.has_expired_approval(now) => {}
                Verdict::Start if self.has_room_for(task, &room) => {
                    runbooks.note_start(task);
                    starts -= usize::from(is_paced(task, now));
                    room.add(task);
                    records.push(Record::task(task, TaskChange::Started));
                }
                Verdict::Park(reason) => park(Some(reason)),
                Verdict::Start | Verdict::Wait(_) | Verdict::Run | Verdict::Blocked => {}
            }
        }
        records
    }
}
