//! A schedule: a request, its times, and what has become of its slots.
use crate::{
    cluster::Cluster,
    cron_dialect::{CronDialect, CronFields},
    member::Member,
    refusal::Refusal,
    request::{TaskRequest, is_default},
    task::{Needs, Task, TaskResult},
    timing::{Timing, parse_period},
    token::Token,
};
use quorate_spec::{CommandRoles, duration_text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The default time within which a missed slot still runs.
const DEFAULT_GRACE_MS: u64 = 3_600_000;

/// A slot that is noticed within this time is never missed, whatever the grace is.
const MIN_GRACE_MS: u64 = 60_000;

/// The number of coming slots whose distances limit the jitter.
const SLOTS_FOR_JITTER: usize = 64;

/// What happens to a slot while an earlier task of the schedule has not ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Overlap {
    /// One task may wait behind it.
    #[default]
    Queue,
    /// The slot is skipped.
    Skip,
}

/// A schedule as the operator defines it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ScheduleDefinition")]
pub struct ScheduleSpec {
    /// The cluster's name, or `KEY=VALUE[,KEY=VALUE]` for all clusters with these labels.
    pub cluster: String,
    /// The request of each task.
    pub request: TaskRequest,
    /// See [`Timing::parse`].
    #[schemars(description = "A cron line.", extend("examples" = ["30 2 * * SUN"]))]
    pub cron: String,
    /// The time zone of `cron`.
    #[schemars(extend("examples" = ["Europe/Berlin"]))]
    pub zone: String,
    /// The time within which a missed slot still runs; an hour by default.
    #[serde(default)]
    pub grace: Option<String>,
    /// The rule for overlapping runs.
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = [Overlap::Queue, Overlap::Skip]))]
    pub overlap: Overlap,
    /// The maximum delay by which slots are spread.
    #[serde(default)]
    pub jitter: Option<String>,
    /// The time since the last success after which the schedule is overdue.
    #[serde(default)]
    pub deadline: Option<String>,
    /// Its slots are skipped.
    #[serde(default)]
    pub paused: bool,
}

impl ScheduleSpec {
    /// Returns `true` if `cluster` is meant as labels, and not as a name.
    pub fn is_by_label(&self) -> bool {
        self.cluster.contains('=')
    }

    /// Returns the labels in `cluster`; `None` if that is a name, or has a key twice.
    pub fn labels(&self) -> Option<BTreeMap<String, String>> {
        let pair = |text: &str| text.split_once('=').map(|(key, value)| (key.into(), value.into()));
        let labels: BTreeMap<_, _> = self.cluster.split(',').map(pair).collect::<Option<_>>()?;
        (labels.len() == self.cluster.split(',').count()).then_some(labels)
    }

    /// Checks the times. `now` is milliseconds since 1970.
    ///
    /// # Errors
    /// A value is invalid, the cron line names no time in the future, or the jitter is longer than
    /// the time between two slots.
    pub fn validate(&self, dialect: CronDialect, now: u64) -> Result<(), Refusal> {
        for (key, text) in
            [("grace", &self.grace), ("jitter", &self.jitter), ("deadline", &self.deadline)]
        {
            let parsed = text.as_deref().map(parse_period).transpose();
            parsed.map_err(|why| Refusal::invalid(key, why))?;
        }
        let timing = Timing::parse_in(dialect, &self.cron, &self.zone)?;
        if timing.next_after(now).is_none() {
            return Err(Refusal::invalid("cron", "no date matches this line"));
        }
        let Some(jitter) = period_ms(&self.jitter) else { return Ok(()) };
        // A slot that is delayed past the next one would count as missed.
        let gaps = timing.gaps_between_slots(now, SLOTS_FOR_JITTER);
        match gaps.into_iter().min().filter(|gap| *gap < jitter) {
            None => Ok(()),
            Some(gap) => {
                let gap = duration_text(gap);
                Err(Refusal::invalid(
                    "jitter",
                    format!("the maximum is {gap}, the time between runs"),
                ))
            }
        }
    }
}

/// Returns a period that [`ScheduleSpec::validate`] has checked.
fn period_ms(text: &Option<String>) -> Option<u64> {
    parse_period(text.as_deref()?).ok()
}

/// A schedule with its state. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// Its name.
    pub name: String,
    /// Its definition.
    pub spec: ScheduleSpec,
    /// The rules by which its cron line is read.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) dialect: CronDialect,
    /// What its tasks need of the cluster.
    pub needs: Needs,
    /// The roles of its command when it was saved; `None` if a released version saved it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<CommandRoles>,
    /// The operator who last saved it.
    pub by: String,
    /// An admin saved its request, so its slots need no approval.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_by_admin: bool,
    /// The labels of a schedule by label, and its author's rights on them; `None` for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) author: Option<Box<Token>>,
    /// Its state as one cluster's part of a schedule by label; `None` for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<Member>,
    /// A number that rises with each change of `spec`.
    pub version: u64,
    /// The time of its creation.
    pub created_at: u64,
    /// All slots up to this time have their record.
    pub handled_until: u64,
    /// Slots up to this time may have run in records that the database has lost.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) unknown_until: u64,
    /// The end of its last task that was done and left out none of its targets.
    pub last_success: Option<u64>,
    /// The id and the result of its last task that ended.
    pub last_task: Option<(String, TaskResult)>,
    /// That task is done, but its job's result is partial.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_last_partial: bool,
    /// That task's job has reported findings.
    #[serde(default, skip_serializing_if = "is_default")]
    pub last_has_findings: bool,
    /// Its deadline has passed.
    pub is_overdue: bool,
    /// The number of its slots so far, by outcome.
    pub slot_counts: BTreeMap<String, u64>,
    /// The first slot after `handled_until`. Not stored, because a zone's rules may change.
    #[serde(skip)]
    pub(crate) next_slot: Option<u64>,
}

impl Schedule {
    /// Returns `true` if it has labels in place of a cluster. Only its members have slots.
    pub fn is_by_label(&self) -> bool {
        self.author.is_some()
    }

    pub(crate) fn selects(&self, cluster: &Cluster) -> bool {
        self.author.as_ref().is_some_and(|author| cluster.has_labels(&author.labels))
    }

    /// Returns `true` for a member whose tasks may not be queued.
    pub fn is_held(&self) -> bool {
        self.member.as_ref().is_some_and(Member::is_held)
    }

    /// Returns the reason why a member does not run as it was saved, and the remedy.
    pub fn alarm(&self) -> Option<String> {
        self.member.as_ref()?.alarm(&self.name)
    }

    pub(crate) fn check_is_not_held(&self) -> Result<(), Refusal> {
        if !self.is_held() {
            return Ok(());
        }
        let (name, hint) = (&self.name, "then try again");
        let unchecked =
            format!("schedule {name} is not checked yet; wait until its cluster is ready");
        Err(Refusal::conflict("schedule-held", self.alarm().unwrap_or(unchecked), hint))
    }

    /// Checks that an operator may change or remove it by itself.
    ///
    /// # Errors
    /// It is a member.
    pub fn check_is_no_member(&self) -> Result<(), Refusal> {
        let Some(Member { of, .. }) = &self.member else { return Ok(()) };
        let message = format!("schedule {} is a part of the schedule {of}", self.name);
        let hint = format!(
            "change {of} itself; to leave out one cluster, suspend it or take its label away"
        );
        Err(Refusal::conflict("schedule-by-label", message, &hint))
    }

    /// Returns its command line, without the cluster.
    pub fn command_line(&self) -> String {
        self.spec.request.command_line_for(self.roles.as_ref().map(|roles| &roles.spellings))
    }

    /// Returns the parsed cron line; `None` if this version no longer knows its zone.
    pub fn timing(&self) -> Option<Timing> {
        Timing::parse_in(self.dialect, &self.spec.cron, &self.spec.zone).ok()
    }

    /// Returns a warning if a crontab would run the schedule's line at other times.
    pub fn cron_warning(&self) -> Option<String> {
        let fields =
            CronFields::split(&self.spec.cron).filter(|_| self.dialect == CronDialect::Legacy)?;
        fields.legacy_warning(self.timing()?.changes_clocks_after(self.handled_until))
    }

    /// Returns the times at which the coming slots fall due. A paused schedule has none.
    pub fn next_runs(&self) -> impl Iterator<Item = u64> {
        self.slots_from(0).map(|slot| self.due_at(slot))
    }

    /// Returns the time at which the next slot falls due, with its jitter.
    pub fn next_run(&self) -> Option<u64> {
        self.next_slot.map(|slot| self.due_at(slot))
    }

    /// Returns the coming slots from a time on, without their jitter; none if it is paused or held.
    pub fn slots_from(&self, from: u64) -> impl Iterator<Item = u64> + use<> {
        let timing = self.timing().filter(|_| !self.spec.paused && !self.is_held());
        let first = timing.as_ref().and_then(|timing| timing.first_from(self.next_slot?, from));
        std::iter::successors(first, move |slot| timing.as_ref()?.next_after(*slot))
    }

    /// Returns the time from which the schedule is overdue, unless a task succeeds before.
    pub fn deadline_at(&self) -> Option<u64> {
        let deadline = self.deadline_ms().filter(|_| !self.is_by_label())?;
        Some(self.last_success.unwrap_or(self.created_at) + deadline)
    }

    pub(crate) fn deadline_ms(&self) -> Option<u64> {
        period_ms(&self.spec.deadline)
    }

    /// Returns `true` for a task of this schedule, and not of a removed one with the same name.
    pub(crate) fn owns(&self, task: &Task) -> bool {
        task.schedule.as_ref() == Some(&self.name)
            && self.created_at <= task.created_at
            && (&self.spec.cluster, &self.spec.request.command)
                == (&task.cluster, &task.request.command)
    }

    pub(crate) fn set_handled_until(&mut self, at: u64) {
        self.handled_until = at;
        self.next_slot = self.timing().and_then(|timing| timing.next_after(at));
    }

    /// Adds the jitter to a slot. It is a hash, so that it is the same after a restart.
    pub(crate) fn due_at(&self, slot: u64) -> u64 {
        // Each member of a schedule by label has a delay of its own.
        let jitter = period_ms(&self.spec.jitter).filter(|_| !self.is_by_label());
        let Some(jitter @ 1..) = jitter else { return slot };
        let bytes = self.name.bytes().chain(slot.to_le_bytes());
        let fnv = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        slot + (bytes.fold(0xcbf2_9ce4_8422_2325, fnv) >> 16) % jitter
    }

    pub(crate) fn grace_ms(&self) -> u64 {
        period_ms(&self.spec.grace).unwrap_or(DEFAULT_GRACE_MS).max(MIN_GRACE_MS)
    }
}
