//! Derives the members of schedules by label, and decides whether each may run.
//!
//! A member is an ordinary [`Schedule`] with the name `SCHEDULE@CLUSTER`, which no operator can
//! choose. The fold derives it from the saved schedule and the cluster's labels, so it begins and
//! ends with the record that changes either, whichever server leads the cluster.
use crate::{
    cluster::Cluster,
    fleet::Fleet,
    member::{Member, MemberChange, MemberHold, MemberRecord},
    record::Record,
    refusal::Refusal,
    schedule::{Schedule, ScheduleSpec},
    task::{Needs, Task},
    token::Token,
};
use quorate_spec::Consequence;

const SEPARATOR: char = '@';

pub(crate) fn member_name(schedule: &str, cluster: &str) -> String {
    format!("{schedule}{SEPARATOR}{cluster}")
}

/// The result of checking a member's request on its cluster, with its author's rights.
#[derive(Clone, Copy, Debug)]
pub struct MemberCheck {
    /// What the request needs of the cluster.
    pub needs: Needs,
    /// The request's class, with the cluster's saved arguments.
    pub consequence: Consequence,
    /// The same without the purge of a backup.
    pub without_purge: Consequence,
}

/// Returns the member of `parent` on a cluster. It keeps the history of `old`.
fn derive(parent: &Schedule, cluster: &str, old: Option<Schedule>, at: u64) -> Schedule {
    let spec = ScheduleSpec { cluster: cluster.into(), ..parent.spec.clone() };
    let mut own = old.unwrap_or_else(|| {
        let name = member_name(&parent.name, cluster);
        let mut new = Schedule { name, author: None, created_at: at, ..parent.clone() };
        let hold = Some(MemberHold::Unchecked);
        new.member = Some(Member { of: parent.name.clone(), has_consent: false, hold });
        new.set_handled_until(at);
        new
    });
    if let Some(member) = own.member.as_mut().filter(|_| own.spec.request != spec.request) {
        member.has_consent = false;
        member.hold.get_or_insert(MemberHold::Unchecked);
    }
    let has_new_times = (&own.spec.cron, &own.spec.zone) != (&spec.cron, &spec.zone);
    (own.spec, own.dialect, own.roles) = (spec, parent.dialect, parent.roles.clone());
    (own.by, own.is_by_admin, own.version) =
        (parent.by.clone(), parent.is_by_admin, parent.version);
    if has_new_times {
        own.set_handled_until(own.handled_until.max(at));
    }
    own
}

impl Fleet {
    /// Returns the members of a schedule by label, in the order of their clusters' names.
    pub fn members_of<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Schedule> + use<'a> {
        let prefix = member_name(name, "");
        let following = self.schedules.range(prefix.clone()..).map(|(_, schedule)| schedule);
        following.take_while(move |schedule| schedule.name.starts_with(&prefix))
    }

    /// Returns the schedule of one cluster with this name, or else the members of one by label.
    pub fn parts_of(&self, name: &str) -> Vec<&Schedule> {
        self.schedules.get(name).into_iter().chain(self.members_of(name)).collect()
    }

    /// Adds, changes and removes the members on a cluster that was saved or removed.
    pub(crate) fn follow_cluster(&mut self, cluster: &str, at: u64) {
        for parent in self.label_schedules.values() {
            let old = self.schedules.remove(&member_name(&parent.name, cluster));
            if self.clusters.get(cluster).is_some_and(|found| parent.selects(found)) {
                let member = derive(parent, cluster, old, at);
                self.schedules.insert(member.name.clone(), member);
            }
        }
    }

    /// Stores a schedule. One by label passes its definition on to its members.
    pub(crate) fn store_schedule(&mut self, schedule: Schedule, at: u64) {
        if !schedule.is_by_label() {
            self.schedules.insert(schedule.name.clone(), schedule);
            return;
        }
        for cluster in self.clusters.values().filter(|cluster| schedule.selects(cluster)) {
            let name = member_name(&schedule.name, &cluster.name);
            let member = derive(&schedule, &cluster.name, self.schedules.remove(&name), at);
            self.schedules.insert(name, member);
        }
        self.label_schedules.insert(schedule.name.clone(), schedule);
    }

    /// Removes a schedule, with its members.
    pub(crate) fn remove_schedule(&mut self, name: &str) {
        self.schedules.remove(name);
        if self.label_schedules.remove(name).is_some() {
            self.schedules.retain(|_, own| own.member.as_ref().is_none_or(|own| own.of != name));
        }
    }

    pub(crate) fn apply_member(&mut self, record: &MemberRecord) {
        if let Some(schedule) = self.schedules.get_mut(&record.schedule) {
            (schedule.needs, schedule.member) = (record.needs, Some(record.member.clone()));
        }
    }

    /// Returns the rights with which a member's request is checked; `None` for other schedules.
    pub fn author_of(&self, schedule: &Schedule) -> Option<&Token> {
        self.label_schedules.get(&schedule.member.as_ref()?.of)?.author.as_deref()
    }

    /// Returns the record for the result of a member's check, or for its error; `None` if that
    /// changes nothing.
    pub fn member_record(
        &self,
        schedule: &Schedule,
        check: &Result<MemberCheck, String>,
        now: u64,
    ) -> Option<Record> {
        let (old, author) = (schedule.member.as_ref()?, self.author_of(schedule)?);
        let cluster = self.clusters.get(&schedule.spec.cluster)?;
        // Like any schedule, a member outlives its author's token. But it cannot begin without it.
        let is_new = !old.has_consent
            && matches!(old.hold, Some(MemberHold::Unchecked | MemberHold::AuthorLacksRights));
        let hold = match check {
            _ if is_new && !self.still_has_rights(author, now) => {
                Some(MemberHold::AuthorLacksRights)
            }
            Err(why) => Some(MemberHold::Refused(why.clone())),
            Ok(check) => match check_weakenings(author, &schedule.spec, cluster, check.needs) {
                Err(refusal) => Some(MemberHold::Refused(refusal.message)),
                Ok(()) if old.has_consent || !check.consequence.needs_consent() => None,
                Ok(()) if !check.without_purge.needs_consent() => Some(MemberHold::WithoutPurge),
                Ok(()) => Some(MemberHold::NeedsConsent(check.consequence)),
            },
        };
        let needs = check.as_ref().map_or(schedule.needs, |check| check.needs);
        let (name, member) = (schedule.name.clone(), Member { hold, ..old.clone() });
        let is_news = member.alarm(&name) != old.alarm(&name);
        let change = if is_news { MemberChange::Alarm } else { MemberChange::Checked };
        let (is_changed, cluster) = (member != *old || needs != schedule.needs, &cluster.name);
        let record =
            MemberRecord { schedule: name, cluster: cluster.clone(), needs, member, change };
        is_changed.then_some(Record::Member(record))
    }

    /// Returns the record of the caller's consent to a member.
    ///
    /// # Errors
    /// The schedule is no member, its hold has another cause, or the caller may not run it.
    pub fn consent_to_member(&self, caller: &Token, name: &str) -> Result<Record, Refusal> {
        let schedule = self.schedule_for(caller, name)?;
        caller.check_command(&schedule.spec.request.command)?;
        let Some(old) = &schedule.member else {
            let message = format!("schedule {name} is not one cluster of a schedule by label");
            let hint = "name it as SCHEDULE@CLUSTER; `quorate schedule list` shows those that wait";
            return Err(Refusal::conflict("wrong-state", message, hint));
        };
        if !old.awaits_consent() {
            schedule.check_is_not_held()?;
        }
        Ok(Record::Member(MemberRecord {
            schedule: name.into(),
            cluster: schedule.spec.cluster.clone(),
            needs: schedule.needs,
            member: Member { of: old.of.clone(), has_consent: true, hold: None },
            change: MemberChange::Consented,
        }))
    }

    /// Returns `true` for a member's task whose request has no consent on its cluster. A consent
    /// ends with its member.
    pub fn lacks_consent(&self, task: &Task) -> bool {
        let Some(name) = task.schedule.as_ref().filter(|name| name.contains(SEPARATOR)) else {
            return false;
        };
        let own = self.schedules.get(name).filter(|own| own.spec.request == task.request);
        !own.and_then(|own| own.member.as_ref()).is_some_and(|member| member.has_consent)
    }
}

/// Checks the flags that weaken a safety check, some of which depend on the cluster's settings.
pub(crate) fn check_weakenings(
    author: &Token,
    spec: &ScheduleSpec,
    cluster: &Cluster,
    needs: Needs,
) -> Result<(), Refusal> {
    author.check_may_schedule(&spec.request.stored_weakenings(&cluster.spec, needs))
}
