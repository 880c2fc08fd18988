//! Queues the task of a finding, by itself or for an operator, and checks it before it begins.
use super::{
    finding::{Finding, FindingChange, FindingTask, HealingRecord},
    review::{Review, is_still_suspect},
};
use crate::{
    check_in::{machine::Machine, record::CheckInRecord},
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    request::TaskRequest,
    task::{Needs, Task},
    token::Token,
};
use quorate_schedule::EvidenceRequest;
use quorate_spec::{HealRule, HealSettings};

fn wrong_state(finding: &Finding, verb: &str) -> Refusal {
    let message = format!("cannot {verb} finding {}: it is {}", finding.id(), finding.state());
    let hint = match finding.task.as_ref().filter(|_| finding.end.is_none()) {
        Some(FindingTask { id, .. }) => {
            format!("follow it with `quorate watch {id}`, or end it with `quorate cancel {id}`")
        }
        None => "see `quorate findings`".into(),
    };
    Refusal::conflict("wrong-state", message, &hint)
}

impl Fleet {
    /// Returns a finding in the caller's scope, ended or not.
    ///
    /// # Errors
    /// There is none.
    pub fn finding_for(&self, caller: &Token, id: &str) -> Result<&Finding, Refusal> {
        let mut all = self.healing.findings().chain(self.healing.ended_findings());
        all.find(|finding| finding.id() == id)
            .filter(|finding| self.cluster_for(caller, &finding.cluster).is_ok())
            .ok_or_else(|| Refusal::not_found("unknown-finding", id, "quorate findings"))
    }

    /// Returns the name of the command that repairs a finding's fault.
    pub fn command_of(&self, finding: &Finding) -> String {
        match (&finding.diagnosis.request, self.clusters.get(&finding.cluster)) {
            (Some(request), _) => request.command.clone(),
            (None, Some(cluster)) => finding.rule.command_in(&cluster.spec),
            (None, None) => finding.rule.default_command().into(),
        }
    }

    /// Returns the records that queue a finding's task.
    fn queue_repair(
        &self,
        finding: &Finding,
        request: TaskRequest,
        accepted_by: Option<String>,
        now: u64,
    ) -> Vec<Record> {
        // Even `seeds` waits for other jobs, which may be changing the ring.
        // Nothing is known about a command that takes its place.
        let affects_clients = finding.rule != HealRule::SeedsDrift
            || request.command != finding.rule.default_command();
        let needs = Needs { is_disruptive: true, affects_clients, ..Needs::default() };
        let by = accepted_by.clone().unwrap_or_else(|| format!("heal:{}", finding.rule));
        let number = self.task_numbers().next(now);
        let task = Task::new(number, &finding.cluster, (request, needs), &by, now);
        let link = FindingTask { id: task.id.clone(), accepted_by, result: None };
        // A later try would act on old evidence.
        let task =
            Task { fails_fast: true, spellings: finding.diagnosis.spellings.clone(), ..task };
        vec![Record::TaskQueued(Box::new(task)), finding.record(FindingChange::Queued(link))]
    }

    /// Returns the records that trip the breaker, or that act on one finding which this reading
    /// shows and nothing holds back. Call it after the records of the review were applied.
    pub fn act(&self, review: &Review, now: u64) -> Vec<Record> {
        if self.clusters.get(&review.cluster).is_none_or(|it| it.version != review.version) {
            return Vec::new();
        }
        let own = self.healing.findings().filter(|it| it.cluster == review.cluster);
        let shown = Vec::from_iter(own.filter(|it| review.diagnosis_of(it).is_some()));
        if let Some(trip) = shown.iter().find_map(|finding| self.trip_record(finding)) {
            return vec![trip];
        }
        // An open finding waits again after a gap in the evidence, or a takeover.
        let settings = HealSettings::of(&self.clusters[&review.cluster].spec);
        let has_lasted = |it: &Finding| {
            review.seen_since(it).is_some_and(|at| now >= at + settings.wait_ms(it.rule))
        };
        let is_free =
            |it: &&Finding| it.task.is_none() && has_lasted(it) && self.holds(it, now).is_empty();
        let queue =
            |it: &Finding| Some(self.queue_repair(it, it.diagnosis.request.clone()?, None, now));
        shown.into_iter().filter(is_free).find_map(queue).unwrap_or_default()
    }

    /// Returns the evidence with which a finding is checked before its task begins.
    pub fn evidence_to_confirm(&self, finding: &Finding) -> EvidenceRequest {
        // The arguments of a finding's request are its node and the spare.
        let values =
            finding.diagnosis.request.iter().flat_map(|request| request.arguments.values());
        let spares = values
            .flat_map(|value| value.texts())
            .filter(|host| Some(*host) != finding.node.as_ref());
        EvidenceRequest {
            suspects: Vec::from_iter(finding.node.clone()),
            spares: spares.cloned().collect(),
            wants_seeds: finding.node.is_none(),
        }
    }

    /// Checks the finding of a task that is about to begin against a new reading. Returns no record
    /// if the task may begin, and else those that cancel it.
    pub fn confirm(&self, task: &str, review: &Review, now: u64) -> Vec<Record> {
        let Some(finding) = self.healing.finding_of_task(task) else { return Vec::new() };
        let is_suspect = |it| is_still_suspect(it, finding.node.as_ref());
        let shown = review.diagnosis_of(finding);
        let shown = shown.filter(|_| self.clusters.get(&finding.cluster).is_some_and(is_suspect));
        let diagnosis = match (&review.faults, shown) {
            (Err(why), _) => {
                return self.withdraw(finding, &format!("cannot read the cluster: {why}"));
            }
            (Ok(_), None) => return self.withdraw(finding, "the fault is gone"),
            (Ok(_), Some(diagnosis)) if diagnosis.request != finding.diagnosis.request => {
                return self.withdraw(finding, "the fault now needs another command");
            }
            (Ok(_), Some(diagnosis)) => diagnosis.clone(),
        };
        if finding.task.as_ref().is_some_and(|task| task.accepted_by.is_some()) {
            // The operator has overridden the limits, and the doubts that were shown.
            let doubt = diagnosis.new_doubt(&finding.diagnosis);
            return doubt.map(|it| self.withdraw(finding, &it.text)).unwrap_or_default();
        }
        if let Some(trip) = self.trip_record(finding) {
            return [vec![trip], self.withdraw(finding, "the breaker has tripped")].concat();
        }
        let holds = self.holds(&Finding { diagnosis, ..finding.clone() }, now);
        holds.first().map(|hold| self.withdraw(finding, &hold.text)).unwrap_or_default()
    }

    /// Queues a finding's command for an operator, whatever holds the server back. The first record
    /// is the task's.
    ///
    /// # Errors
    /// The finding has no command, has a task or has ended, or the caller may not run it.
    pub fn accept(&self, caller: &Token, id: &str, now: u64) -> Result<Vec<Record>, Refusal> {
        let finding = self.finding_for(caller, id)?;
        caller.check_command(&self.command_of(finding))?;
        if finding.end.is_some() || finding.task.is_some() {
            return Err(wrong_state(finding, "accept"));
        }
        let Some(request) = finding.diagnosis.request.clone() else {
            let why = finding.diagnosis.holds.iter().map(|hold| hold.text.as_str());
            let message =
                format!("finding {id} has no command: {}", Vec::from_iter(why).join("; "));
            let hint = format!("see its evidence with `quorate findings show {id}`");
            return Err(Refusal::conflict("no-command", message, &hint));
        };
        let mut records = self.queue_repair(finding, request, Some(caller.name.clone()), now);
        if let Some(machine) = finding.diagnosis.needs_keys_of.clone() {
            if !caller.is_full_admin() {
                let message = format!("accepting finding {id} replaces the host keys of a node");
                let hint = "ask an admin without a scope to accept it";
                return Err(Refusal::forbidden("admin-needed", message, hint));
            }
            let cluster = finding.cluster.clone();
            let now_there =
                finding.node.as_ref().and_then(|node| self.successor_at(&cluster, node));
            let is_same = |it: &Machine| {
                it.id == machine && it.report.host_keys == finding.diagnosis.host_keys
            };
            if !now_there.is_some_and(is_same) {
                let message = format!("machine {machine} has changed since finding {id} was made");
                let hint = format!("wait a minute, then read `quorate findings show {id}` again");
                return Err(Refusal::conflict("wrong-state", message, &hint));
            }
            records.push(Record::CheckIn(CheckInRecord::KeysApproved { cluster, machine }));
        }
        Ok(records)
    }

    /// Keeps the server from acting on a finding's node until that answers again.
    ///
    /// # Errors
    /// The finding is not open, or the caller may not run its command.
    pub fn decline(&self, caller: &Token, id: &str) -> Result<Record, Refusal> {
        let finding = self.finding_for(caller, id)?;
        caller.check_command(&self.command_of(finding))?;
        match finding.state() {
            "open" => Ok(finding.record(FindingChange::Declined)),
            _ => Err(wrong_state(finding, "decline")),
        }
    }

    /// Lets the rules of a cluster act again after their failures, or with `None` resets the
    /// breaker.
    ///
    /// # Errors
    /// There is no such cluster, or nothing to reset.
    pub fn reset_healing(&self, caller: &Token, cluster: Option<&str>) -> Result<Record, Refusal> {
        let has_failed = |name| HealRule::ALL.iter().any(|it| self.healing.failures(name, *it) > 0);
        let message = match cluster {
            None if self.breaker().is_none() => "the breaker has not tripped".into(),
            Some(name) if !has_failed(&self.cluster_for(caller, name)?.name) => {
                format!("no rule has failed in cluster {name}")
            }
            _ => {
                let cluster = cluster.map(str::to_owned);
                return Ok(Record::Healing(HealingRecord::Reset { cluster }));
            }
        };
        Err(Refusal::conflict("wrong-state", message, "see `quorate findings`"))
    }
}
