//! The rules about single nodes. Each is a pure function of one reading of the cluster.
//!
//! A rule gives a diagnosis as soon as its fault is there. A condition for acting that is not met
//! becomes a doubt, so that the operator sees the fault and the reason why nothing is done.
use super::{
    commands::HealCommand,
    finding::{Diagnosis, Hold, HoldKind},
};
use crate::{check_in::machine::Machine, request::TaskRequest};
use quorate_contract::ArgumentRole;
use quorate_ring::{Liveness, NodeMode, NodeStatus};
use quorate_schedule::{
    ClusterEvidence, FreeSpace, LoginResult, MachineFacts, MemberEvidence, NodetoolResult,
    PowerState, SuspectEvidence,
};
use quorate_spec::{HealRule, HealSettings};

/// The number of peers from which a CQL port must be dead.
const MIN_PEER_PROBES: usize = 2;

const MAY_BE_UNMOUNTED: &str = "its data may be on a disk that is not mounted";

/// A stopped Cassandra has freed its heap, so less than this means that something else has it.
const MIN_MEMORY_PERCENT: u64 = 10;

/// The machines that checked in, and could take a suspect's place.
#[derive(Clone, Debug, Default)]
pub(super) struct Replacements {
    /// The addresses of those that fit its data center and rack, the best one first.
    pub(super) spares: Vec<String>,
    /// One without data at the suspect's own address.
    pub(super) at_same_address: Option<Machine>,
}

/// A member whose CQL port does not answer, with all that is known about it.
pub(super) struct Suspect<'a> {
    pub(super) cluster: &'a ClusterEvidence,
    pub(super) member: &'a MemberEvidence,
    pub(super) details: &'a SuspectEvidence,
    pub(super) replacements: Replacements,
    pub(super) settings: &'a HealSettings,
}

impl Diagnosis {
    fn note(&mut self, fact: impl Into<String>) {
        self.evidence.push(fact.into());
    }
}

fn names<'a>(addresses: impl IntoIterator<Item = &'a String>) -> String {
    Vec::from_iter(addresses.into_iter().map(String::as_str)).join(", ")
}

fn check_resources(facts: &MachineFacts, diagnosis: &mut Diagnosis) {
    match facts.disk {
        None => diagnosis.doubt("cannot read the free space of the data directories"),
        Some(disk) if disk.is_full_disk() => {
            diagnosis.doubt(format!("a disk has only {} % free", disk.percent()));
        }
        Some(disk) => diagnosis.note(format!("the fullest disk has {} % free", disk.percent())),
    }
    match facts.memory.map(FreeSpace::percent) {
        None => diagnosis.doubt("cannot read the free memory"),
        Some(free @ ..MIN_MEMORY_PERCENT) => {
            diagnosis.doubt(format!("only {free} % of the memory is available"));
        }
        Some(free) => diagnosis.note(format!("{free} % of the memory is available")),
    }
}

impl Suspect<'_> {
    pub(super) fn diagnose(&self, rule: HealRule, command: &HealCommand) -> Option<Diagnosis> {
        match rule {
            HealRule::StartStopped => self.start_stopped(command),
            HealRule::RestartWedged => self.restart_wedged(command),
            HealRule::ReplaceDead => self.replace_dead(command),
            HealRule::SeedsDrift => None,
        }
    }

    /// Begins a diagnosis if every observer shows this status.
    fn seen_as(&self, status: NodeStatus) -> Option<Diagnosis> {
        let statuses = &self.member.statuses;
        let evidence = vec![format!("it is {status} for {}", names(&self.cluster.observers))];
        (!statuses.is_empty() && statuses.iter().all(|it| *it == Some(status)))
            .then(|| Diagnosis { evidence, ..Diagnosis::default() })
    }

    /// Returns the machine's facts, and adds them to the evidence, if it runs no Cassandra.
    fn stopped_machine(&self, diagnosis: &mut Diagnosis) -> Option<&MachineFacts> {
        let LoginResult::Answered(facts) = &self.details.login else { return None };
        diagnosis.note(match (facts.has_process, &self.details.nodetool) {
            (_, Some(NodetoolResult::Answered(_))) => return None,
            (Some(false), _) => "SSH answers, and there is no Cassandra process",
            (None, Some(NodetoolResult::Stopped)) => {
                "SSH answers, and nothing listens on the JMX port; the process list is hidden"
            }
            (Some(true) | None, _) => return None,
        });
        Some(facts)
    }

    fn restart(&self, command: &HealCommand, diagnosis: &mut Diagnosis) -> Option<TaskRequest> {
        let ms = self.settings.restart_timeout_ms;
        let timeout = match ms % 60_000 {
            0 => format!("{}m", ms / 60_000),
            _ => format!("{ms}ms"),
        };
        let (host, timeout) = (vec![self.member.address.clone()], Some(timeout));
        Some(TaskRequest { host, timeout, ..command.request(&[], diagnosis)? })
    }

    fn replace(
        &self,
        command: &HealCommand,
        new_host: Option<&String>,
        diagnosis: &mut Diagnosis,
    ) -> Option<TaskRequest> {
        let mut values = vec![(ArgumentRole::DeadNode, &self.member.address)];
        values.extend(new_host.map(|host| (ArgumentRole::NewHost, host)));
        command.request(&values, diagnosis)
    }

    fn start_stopped(&self, command: &HealCommand) -> Option<Diagnosis> {
        let mut diagnosis = self.seen_as(NodeStatus::DOWN_NORMAL)?;
        let facts = self.stopped_machine(&mut diagnosis)?;
        // Without its data, a seed would start as a new node and own ranges that it does not have.
        match facts.has_data {
            Some(true) if facts.lacks_a_directory => {
                diagnosis.doubt("a data or commit log directory is empty, or not mounted");
            }
            Some(true) => diagnosis.note("its data is there"),
            Some(false) => diagnosis.doubt("its data directories are empty, or not mounted"),
            None => diagnosis.doubt("cannot read its data directories; check conf-dir and sudo"),
        }
        if facts.is_blocked {
            diagnosis.doubt("an unfinished job has blocked its start");
        }
        check_resources(facts, &mut diagnosis);
        if facts.has_data != Some(false) {
            diagnosis.request = self.restart(command, &mut diagnosis);
        }
        Some(diagnosis)
    }

    fn restart_wedged(&self, command: &HealCommand) -> Option<Diagnosis> {
        let mut diagnosis = self.seen_as(NodeStatus::UP_NORMAL)?;
        let probes = &self.details.peer_probes;
        if probes.is_empty() || probes.values().any(|answers| *answers) {
            return None;
        }
        diagnosis
            .note(format!("its CQL port answers neither the server nor {}", names(probes.keys())));
        if probes.len() < MIN_PEER_PROBES {
            diagnosis.doubt("only one other node could probe its CQL port");
        }
        match self.details.nodetool.as_ref()? {
            NodetoolResult::Answered(it) if it.mode != "NORMAL" => {
                diagnosis.doubt(format!("its mode is {}", it.mode));
            }
            NodetoolResult::Answered(it) if !it.is_serving => {
                diagnosis.doubt("its native transport is switched off, perhaps on purpose");
            }
            NodetoolResult::Answered(it) if it.compactions > 0 || it.streams > 0 => {
                let (compactions, streams) = (it.compactions, it.streams);
                diagnosis
                    .doubt(format!("it is busy: {compactions} compactions, {streams} streams"));
            }
            NodetoolResult::Answered(_) => diagnosis.note("it has no compaction, stream or drain"),
            NodetoolResult::Stopped => return None,
            NodetoolResult::Failed(why) => {
                diagnosis.doubt(format!("its state cannot be read: {why}"))
            }
        }
        diagnosis.request = self.restart(command, &mut diagnosis);
        Some(diagnosis)
    }

    fn replace_dead(&self, command: &HealCommand) -> Option<Diagnosis> {
        let mut diagnosis = self.seen_as(NodeStatus::DOWN_NORMAL)?;
        match &self.details.login {
            LoginResult::Unreachable(why) => {
                diagnosis.note(format!("SSH does not answer: {why}"));
                self.check_power(&mut diagnosis);
                if let Some(spare) = self.spare(&mut diagnosis) {
                    diagnosis.request = self.replace(command, Some(spare), &mut diagnosis);
                }
            }
            LoginResult::WrongHostKey(_) => {
                let Machine { id: machine, report, .. } =
                    self.replacements.at_same_address.as_ref()?;
                diagnosis.note("SSH answers with another host key");
                diagnosis
                    .note(format!("machine {machine} checked in at its address, without data"));
                diagnosis.doubt(format!(
                    "only an admin may replace its host keys with those of machine {machine}"
                ));
                diagnosis.doubt(MAY_BE_UNMOUNTED);
                for key in &report.host_keys {
                    diagnosis.note(format!("it reported the host key {key}"));
                }
                diagnosis.needs_keys_of = Some(machine.clone());
                diagnosis.host_keys.clone_from(&report.host_keys);
                diagnosis.request = self.replace(command, None, &mut diagnosis);
            }
            LoginResult::Answered(_) => {
                self.stopped_machine(&mut diagnosis).filter(|it| it.has_data == Some(false))?;
                diagnosis.note("its data directories are empty");
                diagnosis.doubt(MAY_BE_UNMOUNTED);
                diagnosis.request = self.replace(command, None, &mut diagnosis);
            }
            LoginResult::Failed(_) => return None,
        }
        Some(diagnosis)
    }

    /// A machine that is only cut off would come back with tokens that another node owns by then.
    fn check_power(&self, diagnosis: &mut Diagnosis) {
        match &self.details.power {
            Some(PowerState::Stopped) => diagnosis.note("the provider has stopped its machine"),
            Some(PowerState::Gone) => diagnosis.note("the provider no longer has its machine"),
            Some(PowerState::Running) => diagnosis.doubt("the provider says that its machine runs"),
            Some(PowerState::Unknown(why)) => {
                diagnosis.doubt(format!("cannot confirm that its machine is off: {why}"));
            }
            None => diagnosis.doubt("cannot confirm that its machine is off"),
        }
    }

    /// Returns the first spare that answers, and has neither data nor a running Cassandra.
    fn spare(&self, diagnosis: &mut Diagnosis) -> Option<&String> {
        for address in &self.replacements.spares {
            let problem = match self.cluster.spares.get(address) {
                None => continue,
                Some(LoginResult::Answered(it)) if it.has_process == Some(true) => "Cassandra runs",
                Some(LoginResult::Answered(it)) if it.has_data != Some(false) => "it may have data",
                Some(LoginResult::Answered(_)) => {
                    diagnosis.note(format!("{address} has checked in, answers, and has no data"));
                    return Some(address);
                }
                Some(
                    LoginResult::Unreachable(why)
                    | LoginResult::WrongHostKey(why)
                    | LoginResult::Failed(why),
                ) => why,
            };
            diagnosis.note(format!("cannot use the replacement {address}: {problem}"));
        }
        let MemberEvidence { data_center, rack, .. } = self.member;
        diagnosis.doubt(format!("no usable replacement has checked in for {data_center}/{rack}"));
        None
    }
}

/// Returns the reasons not to act on `node` that the other members give.
pub(super) fn ring_holds(evidence: &ClusterEvidence, node: Option<&String>) -> Vec<Hold> {
    let find = |is_bad: &dyn Fn(Option<NodeStatus>) -> bool, skipped: Option<&String>| {
        let mut members = evidence.members.iter().filter(|it| Some(&it.address) != skipped);
        members.find(|it| it.statuses.iter().copied().any(is_bad)).map(|it| &it.address)
    };
    let is_down = |it: Option<NodeStatus>| it.is_none_or(|it| it.liveness != Liveness::Up);
    let is_changing = |it: Option<NodeStatus>| it.is_some_and(|it| it.mode != NodeMode::Normal);
    let down = find(&is_down, node).map(|other| format!("{other} is down too"));
    let silent = evidence.observer_errors.first().map(|why| format!("cannot ask a node: {why}"));
    let out = down.or(silent).map(|text| Hold::new(HoldKind::NodeOut, text));
    let changing = find(&is_changing, None).or(evidence.newcomers.first());
    let changing = changing.map(|it| format!("{it} is joining, leaving or moving"));
    out.into_iter().chain(changing.map(|it| Hold::new(HoldKind::TopologyChange, it))).collect()
}
