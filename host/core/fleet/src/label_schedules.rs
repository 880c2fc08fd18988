//! Saves, lists and runs schedules by label. `label_members` has their part on each cluster.
use crate::{
    cluster::{Cluster, check_labels},
    cron_dialect::CronDialect,
    fleet::Fleet,
    label_members::{check_weakenings, member_name},
    member::{Member, MemberChange, MemberRecord},
    record::Record,
    refusal::Refusal,
    schedule::{Schedule, ScheduleSpec},
    task::{Needs, Task, TaskResult},
    timing::Timing,
    token::{Owner, Token},
};
use quorate_spec::{CommandRoles, duration_text};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of schedules by label.
const MAX_LABEL_SCHEDULES: usize = 100;

/// The longest time over which starts are spread by default.
const MAX_DEFAULT_JITTER_MS: u64 = 3_600_000;

/// A schedule by label that an operator wants to save, with the clusters that must be checked.
#[derive(Clone, Debug)]
pub struct LabelDraft {
    /// The definition, with its default jitter and without `confirm`.
    pub spec: ScheduleSpec,
    /// The clusters on which the request is checked before it is saved.
    pub clusters: Vec<Cluster>,
    /// The protected clusters that need no further consent for that check.
    pub confirmed: Vec<String>,
    /// The clusters that get their consent by this save.
    consents: BTreeSet<String>,
    /// The only change is a pause, which must work while a plugin or a file is missing.
    pub only_pauses: bool,
}

/// Returns half of the shortest time between two runs, and at most an hour.
fn default_jitter(spec: &ScheduleSpec, now: u64) -> Result<String, Refusal> {
    let gaps = Timing::parse(&spec.cron, &spec.zone)?.gaps_between_slots(now, 64);
    let ms = gaps.into_iter().map(|gap| gap / 2).fold(MAX_DEFAULT_JITTER_MS, u64::min);
    Ok(if ms.is_multiple_of(60_000) { format!("{}m", ms / 60_000) } else { duration_text(ms) })
}

fn selector_text(labels: &BTreeMap<String, String>) -> String {
    Vec::from_iter(labels.iter().map(|(key, value)| format!("{key}={value}"))).join(",")
}

impl Token {
    /// Returns `true` if every cluster with these labels is in the token's scope.
    pub(crate) fn covers_labels(&self, labels: &BTreeMap<String, String>) -> bool {
        let mut scopes = self.owner.groups.iter().map(|own| &own.labels).chain([&self.labels]);
        scopes.any(|scope| scope.iter().all(|(key, value)| labels.get(key) == Some(value)))
    }

    /// Returns the rights that a schedule takes from this caller, without its secret.
    fn to_author(&self, spec: &ScheduleSpec) -> Self {
        Self {
            name: self.name.clone(),
            digest: String::new(),
            certificate: None,
            role: self.role,
            labels: spec.labels().unwrap_or_default(),
            commands: [spec.request.command.clone()].into(),
            allow_shell: self.allow_shell || self.is_full_admin(),
            allow_cql: false,
            allow_stress: false,
            created_at: 0,
            expires_at: None,
            owner: Owner::default(),
        }
    }
}

impl Fleet {
    /// Makes the checks of a schedule by label that need no plugin, and chooses the clusters for
    /// the others.
    ///
    /// # Errors
    /// The schedule is invalid, reaches beyond the caller's scope, or is new and has no cluster.
    pub fn draft_label_schedule(
        &self,
        caller: &Token,
        name: &str,
        mut spec: ScheduleSpec,
        now: u64,
    ) -> Result<LabelDraft, Refusal> {
        let why = "expected a name, or KEY=VALUE[,KEY=VALUE] with each key once";
        let labels = spec.labels().ok_or_else(|| Refusal::invalid("cluster", why))?;
        check_labels(&labels)?;
        caller.check_command(&spec.request.command)?;
        if !caller.covers_labels(&labels) {
            let (who, scope) = (&caller.name, selector_text(&caller.labels));
            let message = format!("{who} may schedule only on clusters with {scope}");
            let both = selector_text(&labels.into_iter().chain(caller.labels.clone()).collect());
            let hint = format!("select the clusters with -c {both}");
            return Err(Refusal::forbidden("labels-not-allowed", message, &hint));
        }
        spec.validate(CronDialect::Crontab, now)?;
        spec.cluster = selector_text(&labels);
        if spec.jitter.is_none() {
            spec.jitter = Some(default_jitter(&spec, now)?);
        }
        let typed = std::mem::take(&mut spec.request.confirm);
        let old = self.label_schedules.get(name).filter(|old| old.spec.cluster == spec.cluster);
        let is_same = old.is_some_and(|old| old.spec.request == spec.request);
        let only_pauses =
            old.is_some_and(|old| spec == ScheduleSpec { paused: true, ..old.spec.clone() });
        let mut clusters =
            Vec::from_iter(self.clusters.values().filter(|found| found.has_labels(&labels)));
        if clusters.is_empty() && old.is_none() {
            let refusal = Refusal::invalid("cluster", "no cluster has all these labels");
            return Err(refusal.with_hint("see `quorate cluster list`"));
        }
        // An edit is no consent for a cluster that waits for one. And one cluster's fault must not
        // keep an operator from resuming or moving the schedule.
        let is_left_out = |cluster: &Cluster| {
            let schedule = old.and(self.schedules.get(&member_name(name, &cluster.name)));
            let member = schedule.and_then(|own| own.member.as_ref());
            member.is_some_and(|own| own.awaits_consent() || is_same && own.is_held())
                && !typed.contains(&cluster.name)
        };
        clusters.retain(|cluster| !only_pauses && cluster.life.is_ready() && !is_left_out(cluster));
        let names = || clusters.iter().map(|cluster| cluster.name.clone());
        Ok(LabelDraft {
            consents: names().filter(|name| !is_same || typed.contains(name)).collect(),
            confirmed: if is_same { names().collect() } else { typed },
            clusters: clusters.into_iter().cloned().collect(),
            spec,
            only_pauses,
        })
    }

    /// Creates or replaces a schedule by label. `needs` has an entry for each of the draft's
    /// clusters. A pause keeps the author, and needs no `roles`.
    ///
    /// # Errors
    /// The caller may not save it, its name is taken, or there are too many.
    pub fn save_label_schedule(
        &self,
        caller: &Token,
        name: &str,
        (draft, needs, roles): (LabelDraft, Vec<Needs>, Option<CommandRoles>),
        now: u64,
    ) -> Result<Vec<Record>, Refusal> {
        let LabelDraft { spec, clusters, consents, only_pauses, .. } = draft;
        match self.label_schedules.get(name) {
            Some(old) if only_pauses => {
                let paused = Schedule { spec, version: self.next_version(), ..old.clone() };
                return Ok(vec![Record::ScheduleSaved(Box::new(paused))]);
            }
            None if self.label_schedules.len() >= MAX_LABEL_SCHEDULES => {
                let message = format!("there are already {MAX_LABEL_SCHEDULES} schedules by label");
                let hint = "remove one with `quorate schedule remove NAME`";
                return Err(Refusal::conflict("too-many-schedules", message, hint));
            }
            Some(_) | None => {}
        }
        let mut saved = self.new_schedule(caller, name, (spec, Needs::default(), roles), now)?;
        saved.author = Some(Box::new(caller.to_author(&saved.spec)));
        let mut records = Vec::new();
        for (cluster, needs) in clusters.iter().zip(needs) {
            check_weakenings(caller, &saved.spec, cluster, needs)?;
            if consents.contains(&cluster.name) {
                records.push(Record::Member(MemberRecord {
                    schedule: member_name(name, &cluster.name),
                    cluster: cluster.name.clone(),
                    needs,
                    member: Member { of: name.into(), has_consent: true, hold: None },
                    change: MemberChange::Saved,
                }));
            }
        }
        records.insert(0, Record::ScheduleSaved(Box::new(saved)));
        Ok(records)
    }

    /// Returns the schedules as operators have saved them: those by label, but not their members.
    pub fn saved_schedules(&self) -> impl Iterator<Item = &Schedule> {
        let of_one_cluster = self.schedules.values().filter(|own| own.member.is_none());
        of_one_cluster.chain(self.label_schedules.values())
    }

    /// Returns the schedules of a list, by name. A member is listed only with its `cluster`, or if
    /// the caller cannot see the whole schedule by label.
    pub fn listed_schedules(&self, caller: &Token, cluster: Option<&str>) -> Vec<&Schedule> {
        let is_visible = |name: &str| self.schedule_for(caller, name).is_ok();
        let is_listed = |own: &&Schedule| match cluster {
            Some(name) => own.spec.cluster == name,
            None => own.member.as_ref().is_none_or(|member| !is_visible(&member.of)),
        };
        let all = self.schedules.values().chain(self.label_schedules.values());
        let mut listed = Vec::from_iter(all.filter(is_listed).filter(|own| is_visible(&own.name)));
        listed.sort_by_key(|own| &own.name);
        listed
    }

    /// Returns a schedule as it is shown. One by label has the worst state of its members.
    pub fn with_state_of_members(&self, schedule: &Schedule) -> Schedule {
        let (mut shown, members) = (schedule.clone(), || self.members_of(&schedule.name));
        if !schedule.is_by_label() {
            return shown;
        }
        shown.next_slot = members().filter_map(|own| own.next_slot).max();
        shown.is_overdue = members().any(|own| own.is_overdue);
        shown.last_success = members().map(|own| own.last_success).min().flatten();
        let rank = |own: &&Schedule| {
            let last = own.last_task.clone();
            last.map(|(id, result)| {
                (result != TaskResult::Done, own.is_last_partial, own.last_has_findings, id)
            })
        };
        if let Some(worst) = members().max_by_key(rank) {
            shown.last_task.clone_from(&worst.last_task);
            shown.is_last_partial = worst.is_last_partial;
            shown.last_has_findings = worst.last_has_findings;
        }
        shown
    }

    /// Creates the tasks of a schedule now. One by label gets a task for each member that can run.
    ///
    /// # Errors
    /// No task can be created. The error is that of the first cluster.
    pub fn run_everywhere(
        &self,
        caller: &Token,
        name: &str,
        now: u64,
    ) -> Result<Vec<Task>, Refusal> {
        if !self.schedule_for(caller, name)?.is_by_label() {
            return Ok(vec![self.run_schedule(caller, name, now)?]);
        }
        let (mut numbers, mut tasks, mut first_refusal) = (self.task_numbers(), Vec::new(), None);
        for member in self.members_of(name) {
            match self.manual_task(caller, member, numbers.next(now), now) {
                Ok(task) => tasks.push(task),
                Err(refusal) => first_refusal = first_refusal.or(Some(refusal)),
            }
        }
        if !tasks.is_empty() {
            return Ok(tasks);
        }
        let message = format!("no cluster has the labels of schedule {name}");
        let hint = "see `quorate cluster list`";
        Err(first_refusal.unwrap_or_else(|| Refusal::conflict("wrong-state", message, hint)))
    }

    /// Returns the members that end if a cluster gets the settings of `saved`.
    pub fn members_ended_by(&self, saved: &Cluster) -> Vec<&Schedule> {
        let ended = self.label_schedules.values().filter(|parent| !parent.selects(saved));
        ended.filter_map(|own| self.schedules.get(&member_name(&own.name, &saved.name))).collect()
    }
}
