//! The checks of the steps that stop or start Cassandra, whichever command takes them.
//!
//! The engine applies them to all targets before a job, and the runner to each step. A fact that is
//! unknown gives a warning, so that an unusual installation does not strand its node.
use crate::{BeforeStop, GcGrace, MaintenanceMark, NodeCondition, StartBlock, StartObstacle};
use alloc::{string::String, vec::Vec};

/// A job's declarations about one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeIntent {
    /// The job's effect on the node's data.
    pub data: DataIntent,
    /// The command is the operator's own code, which the host cannot see into.
    pub is_opaque: bool,
    /// The command runs on the operator's machine, and so can switch the node's machine on.
    pub runs_locally: bool,
    /// The node is the job's only target.
    pub is_only_target: bool,
    /// The job writes the configuration for the next start, and judges that itself.
    pub changes_configuration: bool,
    /// The job reboots the machine, which mounts its disks and may start Cassandra.
    pub reboots_machine: bool,
    /// The job does not start the node again.
    pub leaves_down: bool,
    /// The job ends the node's maintenance.
    pub ends_maintenance: bool,
    /// The job may work on the node although that is in maintenance.
    pub overrides_mark: bool,
    /// The time of the job's creation, once it runs. Its operator knew of no later maintenance.
    pub agreed_at: Option<u64>,
    /// The job repairs the node, and so can finish the work of one that has blocked it.
    pub finishes_blocks: bool,
    /// The node is healthy only if it accepts clients.
    pub needs_clients: bool,
    /// `--allow-long-down`.
    pub allows_long_down: bool,
}

/// A job's effect on a node's data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DataIntent {
    /// The node keeps the data that it has.
    #[default]
    Keeps,
    /// The job moves files, so the directories count only at the start itself.
    Rearranges,
    /// The job gives the node other data.
    Replaces,
}

/// The step that a check guards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GuardedStep {
    /// The stop of a node that serves.
    Stop,
    /// Work on a down node, which a start may follow at any time.
    WorkWhileDown,
    /// The start of a down node.
    Start,
    /// The removal of the mark from a node that is up.
    Unmark,
}

/// A reason against a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Objection {
    /// The node is in maintenance.
    Marked(MaintenanceMark),
    /// The job would end a maintenance, but the mark was set or extended after it began.
    MarkedLater(MaintenanceMark),
    /// These directories have no SSTable.
    NoData(Vec<String>),
    /// The node has started although these directories had no SSTable.
    StartedWithoutData(Vec<String>),
    /// The data directories cannot be checked. Holds the reason.
    DataUnknown(String),
    /// The machine does not answer, and the command may switch it on. Holds the error.
    MachineOff(String),
    /// An unfinished job limits the node's starts.
    Blocked(StartBlock),
    /// Cassandra would not start with the present files, or may not.
    CannotStart(StartObstacle),
    /// The files for the next start cannot be checked. Holds the reason.
    FilesUnknown(String),
    /// The node has missed deletions whose tombstones may be gone.
    DownTooLong(Downtime, GcGrace),
    /// The node has missed writes for which no hint is kept. Holds the hint window in seconds.
    MissedWrites(Downtime, u64, GcGrace),
    /// The downtime is unknown. Holds the reason.
    DowntimeUnknown(String, GcGrace),
}

/// The time for which a node has been down, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Downtime {
    /// It is still down.
    Lasting(u64),
    /// It is still down, and only its failed starts have left traces.
    AtLeast(u64),
    /// It has served since.
    Past(u64),
}

/// An objection, with its consequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFinding {
    /// The objection.
    pub objection: Objection,
    /// The step must not be taken. Otherwise the operator gets a warning.
    pub refuses: bool,
}

/// The inputs of one check.
#[derive(Clone, Copy, Debug)]
pub struct NodeCheck<'a> {
    /// The node.
    pub condition: &'a NodeCondition,
    /// The job's declarations.
    pub intent: NodeIntent,
    /// The node before the job stopped it, if the job has.
    pub own_stop: Option<&'a BeforeStop>,
    /// The limit of a downtime. `None` if the job has had the node in hand ever since it served or
    /// passed this check: such a downtime is never too long.
    pub gc_grace: Option<&'a GcGrace>,
    /// The time, in milliseconds since 1970.
    pub now: u64,
}

impl NodeCheck<'_> {
    /// Returns the findings against a step.
    pub fn findings(&self, step: GuardedStep) -> Vec<NodeFinding> {
        let found = match step {
            GuardedStep::Stop => self.before_stop(),
            GuardedStep::WorkWhileDown | GuardedStep::Start if self.intent.leaves_down => {
                Vec::new()
            }
            GuardedStep::WorkWhileDown | GuardedStep::Start => {
                let found = [self.mark(), self.data(step), self.block(step), self.downtime()];
                found.into_iter().flatten().collect()
            }
            GuardedStep::Unmark if self.condition.mark.is_none() => Vec::new(),
            GuardedStep::Unmark => {
                self.data(step).into_iter().chain(self.past_downtime()).collect()
            }
        };
        found.into_iter().map(|(objection, refuses)| NodeFinding { objection, refuses }).collect()
    }

    /// The operator's own code may mend the files, and an emergency may need a stop.
    fn before_stop(&self) -> Vec<(Objection, bool)> {
        let (NodeCondition { obstacles, unreadable, .. }, intent) = (self.condition, self.intent);
        let only_warns = intent.is_opaque || intent.leaves_down;
        let mut found = Vec::from_iter(self.block(GuardedStep::Stop));
        if !intent.changes_configuration && self.condition.blocks.is_empty() {
            let judge = |obstacle: &StartObstacle| {
                (Objection::CannotStart(obstacle.clone()), obstacle.is_certain)
            };
            found.extend(obstacles.iter().map(judge));
            let unknown = unreadable.clone().filter(|_| !only_warns && obstacles.is_empty());
            found.extend(unknown.map(|why| (Objection::FilesUnknown(why), false)));
        }
        // An earlier attempt has left the node without its data, and a restart would hide that.
        found.extend(self.own_stop.and_then(|_| self.data(GuardedStep::Stop)));
        found.into_iter().map(|(objection, refuses)| (objection, refuses && !only_warns)).collect()
    }

    /// Returns `true` if the operator may be mending this very node.
    fn may_mend(&self, step: GuardedStep) -> bool {
        self.intent.is_opaque && self.intent.is_only_target && step == GuardedStep::WorkWhileDown
    }

    fn mark(&self) -> Option<(Objection, bool)> {
        let (mark, intent) = (self.condition.mark.clone()?, self.intent);
        if !intent.overrides_mark {
            return Some((Objection::Marked(mark), true));
        }
        let times = self.condition.marked_at.zip(intent.agreed_at);
        let is_later = !intent.ends_maintenance && times.is_some_and(|(set, agreed)| set > agreed);
        is_later.then_some((Objection::MarkedLater(mark), true))
    }

    fn data(&self, step: GuardedStep) -> Option<(Objection, bool)> {
        let Self { condition, intent, own_stop, now, .. } = *self;
        let lost = condition.lost_directories(own_stop, now);
        let will_be_mounted = intent.reboots_machine
            && step == GuardedStep::WorkWhileDown
            && lost.iter().all(|path| condition.unmounted.contains(path));
        let may_follow = match intent.data {
            DataIntent::Keeps => self.may_mend(step) || will_be_mounted,
            DataIntent::Rearranges => step != GuardedStep::Start,
            DataIntent::Replaces => return None,
        };
        if !lost.is_empty() {
            let has_started = matches!(step, GuardedStep::Stop | GuardedStep::Unmark)
                || condition
                    .directories
                    .iter()
                    .any(|it| condition.was_filled_by_a_start(it, own_stop, now));
            let objection =
                if has_started { Objection::StartedWithoutData } else { Objection::NoData };
            let refuses = !may_follow && !condition.is_declared_new(&lost);
            return Some((objection(lost), refuses));
        }
        let why = condition.why_data_is_unknown().filter(|_| own_stop.is_none())?;
        if condition.is_unreachable && intent.runs_locally && !self.may_mend(step) {
            return Some((Objection::MachineOff(why), true));
        }
        // A disk is often swapped in a maintenance.
        let refuses = intent.ends_maintenance && step != GuardedStep::Unmark;
        Some((Objection::DataUnknown(why), refuses && !condition.may_be_empty))
    }

    /// A limit that appears after the job's own stop binds Cassandra by itself.
    fn block(&self, step: GuardedStep) -> Option<(Objection, bool)> {
        let matters = |block: &&StartBlock| block.prevents_start || self.intent.needs_clients;
        let block = self.condition.blocks.iter().find(matters)?;
        let is_own = self.own_stop.is_some() && step != GuardedStep::Stop;
        (!self.intent.finishes_blocks && !is_own)
            .then(|| (Objection::Blocked(block.clone()), !self.may_mend(step)))
    }

    fn downtime(&self) -> Option<(Objection, bool)> {
        let (history, gc_grace) = (&self.condition.history, self.gc_grace?);
        let unknown = |why: &str| (Objection::DowntimeUnknown(why.into(), gc_grace.clone()), false);
        let is_back = self.condition.has_returned(self.own_stop, self.now);
        if is_back && self.own_stop.is_some() && self.condition.has_process == Some(true) {
            return None;
        }
        // A node may have started by itself in its maintenance, and have been stopped again.
        let past = self.past_downtime().filter(|_| is_back);
        if matches!(past, Some((Objection::DownTooLong(..), _))) {
            return past;
        }
        let stop_age_s = self.own_stop.filter(|_| !is_back).map(|stop| stop.age_s(self.now));
        match (self.condition.downtime_s(self.now).max(stop_age_s), history.failed_start_age_s) {
            (Some(seconds), tried) => {
                self.judge_downtime(Downtime::Lasting, seconds.max(tried.unwrap_or(0)))
            }
            (None, Some(seconds)) if seconds > gc_grace.seconds => {
                self.judge_downtime(Downtime::AtLeast, seconds)
            }
            (None, Some(_)) => Some(unknown("its log shows only starts that never completed")),
            (None, None) => Some(unknown(history.unknown.as_deref().unwrap_or("it has no log"))),
        }
    }

    fn past_downtime(&self) -> Option<(Objection, bool)> {
        self.judge_downtime(Downtime::Past, self.condition.past_downtime_s(self.now)?)
    }

    /// Other replicas purge a tombstone after `gc_grace_seconds`. A node that has missed the
    /// deletion brings the rows back, and a repair spreads them.
    fn judge_downtime(&self, kind: fn(u64) -> Downtime, seconds: u64) -> Option<(Objection, bool)> {
        let gc_grace = self.gc_grace?.clone();
        let window_s = self.condition.effective_hint_window_s();
        if seconds > gc_grace.seconds {
            return Some((
                Objection::DownTooLong(kind(seconds), gc_grace),
                !self.intent.allows_long_down,
            ));
        }
        (seconds > window_s)
            .then(|| (Objection::MissedWrites(kind(seconds), window_s, gc_grace), false))
    }
}

impl Objection {
    /// Returns `true` if the node may have missed writes that only a repair brings it.
    pub fn calls_for_repair(&self) -> bool {
        matches!(self, Self::DownTooLong(..) | Self::MissedWrites(..) | Self::DowntimeUnknown(..))
    }

    /// Returns `true` if the node would not be a whole replica, however healthy it looks.
    pub fn means_lost_data(&self) -> bool {
        matches!(self, Self::NoData(_) | Self::StartedWithoutData(_))
    }
}
