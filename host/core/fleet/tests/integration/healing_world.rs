//! A fleet with self-healing in virtual time, and the evidence that its clusters give.
use crate::fixtures::*;
use quorate_contract::Manifest;
use quorate_fleet::{
    CheckInRecord, ClusterNode, FaultTimes, Finding, Fleet, HoldKind, JobReport, JoinToken,
    MachineCredentials, MachineReport, MachineRole, NodeHealth, Record, Refusal, Review,
    RunOutcome, TaskResult,
};
use quorate_ring::NodeStatus;
use quorate_schedule::{
    ClusterEvidence, CqlPortState, EvidenceRequest, FreeSpace, LoginResult, MachineFacts,
    MemberEvidence, NodeActivity, NodetoolResult, PowerState, SuspectEvidence,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const NODES: usize = 6;
const HALF_FREE: Option<FreeSpace> = Some(FreeSpace { free_kib: 500, total_kib: 1_000 });

/// A working machine with data, whose Cassandra is stopped.
pub(crate) const STOPPED: MachineFacts = MachineFacts {
    has_process: Some(false),
    has_data: Some(true),
    lacks_a_directory: false,
    is_blocked: false,
    disk: HALF_FREE,
    memory: HALF_FREE,
};

pub(crate) const EMPTY: MachineFacts = MachineFacts { has_data: Some(false), ..STOPPED };

/// Returns the address of a host of the cluster with this number. The members are 1 to 6.
pub(crate) fn address(cluster: usize, host: usize) -> String {
    format!("10.0.{cluster}.{host}")
}

pub(crate) fn name(cluster: usize) -> String {
    format!("c{cluster}")
}

fn rack(host: usize) -> String {
    format!("r{}", (host - 1) % 3 + 1)
}

/// Returns the evidence of a healthy cluster.
pub(crate) fn healthy(cluster: usize) -> ClusterEvidence {
    let member = |host| MemberEvidence {
        address: address(cluster, host),
        data_center: "eu".into(),
        rack: rack(host),
        statuses: vec![Some(NodeStatus::UP_NORMAL); 2],
    };
    let observers = vec![address(cluster, 5), address(cluster, 6)];
    ClusterEvidence { members: (1..=NODES).map(member).collect(), observers, ..Default::default() }
}

fn with_suspect(
    cluster: usize,
    host: usize,
    status: NodeStatus,
    it: SuspectEvidence,
) -> ClusterEvidence {
    let mut evidence = healthy(cluster);
    evidence.members[host - 1].statuses.fill(Some(status));
    evidence.suspects.insert(address(cluster, host), it);
    evidence
}

fn suspect(login: LoginResult, nodetool: Option<NodetoolResult>) -> SuspectEvidence {
    SuspectEvidence { login, nodetool, peer_probes: BTreeMap::new(), power: None }
}

pub(crate) fn stopped(cluster: usize, host: usize) -> ClusterEvidence {
    let details = suspect(LoginResult::Answered(STOPPED), Some(NodetoolResult::Stopped));
    with_suspect(cluster, host, NodeStatus::DOWN_NORMAL, details)
}

pub(crate) fn idle() -> NodeActivity {
    NodeActivity { mode: "NORMAL".into(), is_serving: true, compactions: 0, streams: 0 }
}

pub(crate) fn wedged(cluster: usize, host: usize) -> ClusterEvidence {
    let login = LoginResult::Answered(MachineFacts { has_process: Some(true), ..STOPPED });
    let mut details = suspect(login, Some(NodetoolResult::Answered(idle())));
    details.peer_probes = [5, 6].map(|peer| (address(cluster, peer), false)).into();
    with_suspect(cluster, host, NodeStatus::UP_NORMAL, details)
}

/// Returns the evidence of a destroyed machine, beside an empty one at host 9.
pub(crate) fn dead(cluster: usize, host: usize) -> ClusterEvidence {
    let mut details = suspect(LoginResult::Unreachable("no route".into()), None);
    details.power = Some(PowerState::Gone);
    let mut evidence = with_suspect(cluster, host, NodeStatus::DOWN_NORMAL, details);
    evidence.spares.insert(address(cluster, 9), LoginResult::Answered(EMPTY));
    evidence
}

pub(crate) fn details(evidence: &mut ClusterEvidence) -> &mut SuspectEvidence {
    evidence.suspects.values_mut().next().unwrap()
}

/// Returns the report of a machine in rack r1, whose host key has its name.
pub(crate) fn report(machine: &str, address: &str, has_data: bool) -> MachineReport {
    MachineReport {
        addresses: vec!["172.17.0.1".parse().unwrap(), address.parse().unwrap()],
        host_keys: vec![host_key(machine)],
        rack: "r1".into(),
        has_data,
        ..MachineReport::default()
    }
}

pub(crate) fn host_key(machine: &str) -> String {
    format!("ssh-ed25519 AAAA{machine}")
}

/// Returns the credentials of a machine with a short name, and of the token of a cluster.
pub(crate) fn credentials(machine: &str, cluster: usize) -> MachineCredentials {
    MachineCredentials { key_digest: format!("{machine:0<64}"), token_digest: Some(name(cluster)) }
}

pub(crate) struct World {
    pub(crate) fleet: Fleet,
    pub(crate) now: u64,
    pub(crate) commands: Vec<Manifest>,
    pub(crate) faults: BTreeMap<usize, FaultTimes>,
}

impl World {
    /// Creates healthy clusters in which all rules act, each with a join token.
    pub(crate) fn new(clusters: usize) -> Self {
        let mut world = Self {
            fleet: Fleet::default(),
            now: START,
            commands: BUNDLED.clone(),
            faults: BTreeMap::new(),
        };
        for cluster in 0..clusters {
            world.save(cluster, json!({ "heal": "all=act" }));
            world.set_ring(cluster, &Vec::from_iter(1..=NODES));
            (1..=NODES).for_each(|host| world.probe(cluster, host, CqlPortState::Up));
            let token = JoinToken {
                name: name(cluster),
                digest: name(cluster),
                cluster: name(cluster),
                data_center: "eu".into(),
                max_uses: 4,
                uses: 0,
                created_at: START,
                expires_at: START + DAY,
            };
            let placed = |host| (address(cluster, host), ("eu".into(), rack(host)));
            let placement = (1..=NODES).map(placed).collect();
            let placed = CheckInRecord::Placed { cluster: name(cluster), placement };
            let created = world.fleet.create_join_token(&admin(), token).unwrap();
            world.apply([created, Record::CheckIn(placed)]);
        }
        world
    }

    /// Applies records as a server would read them back.
    pub(crate) fn apply(&mut self, records: impl IntoIterator<Item = Record>) {
        records.into_iter().for_each(|it| self.fleet.apply(&from_json(json!(it)), self.now));
    }

    pub(crate) fn save(&mut self, cluster: usize, settings: Value) {
        let (spec, version) = (cluster_spec(settings), self.fleet.next_version());
        spec.validate().unwrap();
        self.apply([Record::ClusterSaved { cluster: name(cluster), spec, version }]);
    }

    pub(crate) fn set_ring(&mut self, cluster: usize, hosts: &[usize]) {
        let node = |host: &usize| ClusterNode {
            host_id: format!("id-{cluster}-{host}"),
            address: address(cluster, *host),
            first_token: None,
        };
        let (nodes, cassandra_name) = (hosts.iter().map(node).collect(), Some(name(cluster)));
        self.apply([Record::RingSeen { cluster: name(cluster), cassandra_name, nodes }]);
    }

    pub(crate) fn probe(&mut self, cluster: usize, host: usize, state: CqlPortState) {
        let health = NodeHealth {
            state,
            since: self.now,
            problem: None,
            maintenance: None,
            is_expected: false,
        };
        let node = address(cluster, host);
        self.apply([Record::HealthChanged { cluster: name(cluster), node, health }]);
    }

    pub(crate) fn pass(&mut self, ms: u64) {
        self.now += ms;
        self.apply(self.fleet.tick(self.now, &LIMITS));
    }

    /// Closes a node's CQL port, and waits for the alarm.
    pub(crate) fn fail(&mut self, cluster: usize, host: usize) {
        self.probe(cluster, host, CqlPortState::Down);
        self.pass(LIMITS.alarm_delay_ms);
    }

    pub(crate) fn recover(&mut self, cluster: usize, host: usize) {
        self.probe(cluster, host, CqlPortState::Up);
        self.pass(0);
        self.faults.remove(&cluster);
    }

    pub(crate) fn review(
        &mut self,
        cluster: usize,
        evidence: Result<ClusterEvidence, String>,
    ) -> Review {
        let saved = &self.fleet.clusters[&name(cluster)];
        let wants_seeds = evidence.as_ref().is_ok_and(|it| it.seed_lists.is_some());
        let request = EvidenceRequest { wants_seeds, ..self.fleet.node_evidence_wanted(saved) };
        let faults = self.faults.entry(cluster).or_default();
        faults.review((&self.fleet, saved), &self.commands, request, evidence, self.now)
    }

    /// Passes one reading to the fleet, as the server's monitor does. Returns the task it queues.
    pub(crate) fn read(&mut self, cluster: usize, evidence: &ClusterEvidence) -> Option<String> {
        let review = self.review(cluster, Ok(evidence.clone()));
        self.apply(self.fleet.record_review(&review, self.now));
        let records = self.fleet.act(&review, self.now);
        self.apply(records.clone());
        let Some(Record::TaskQueued(task)) = records.first() else { return None };
        Some(task.id.clone())
    }

    /// Reads the same evidence twice, this far apart.
    pub(crate) fn read_for(
        &mut self,
        ms: u64,
        cluster: usize,
        it: &ClusterEvidence,
    ) -> Option<String> {
        assert_eq!(self.read(cluster, it), None);
        self.pass(ms);
        self.read(cluster, it)
    }

    /// Stops a node's Cassandra for as long as `start-stopped` waits.
    pub(crate) fn stop(&mut self, cluster: usize, host: usize) -> Option<String> {
        self.fail(cluster, host);
        self.read_for(3 * MINUTE, cluster, &stopped(cluster, host))
    }

    /// Stops a node, and lets the task that the server queues repair it.
    pub(crate) fn stop_and_heal(&mut self, cluster: usize, host: usize) {
        let task = self.stop(cluster, host).unwrap();
        self.finish(&task, TaskResult::Done);
        self.recover(cluster, host);
    }

    pub(crate) fn start_tasks(&mut self) {
        self.apply(self.fleet.advance_queues(self.now, &LIMITS));
    }

    pub(crate) fn finish(&mut self, task: &str, result: TaskResult) {
        self.start_tasks();
        let outcome = RunOutcome::Ended(JobReport { result, ..DONE });
        self.apply(self.fleet.finish_try(task, outcome, self.now));
        self.pass(0);
    }

    /// Returns a cluster's newest finding that has not ended.
    pub(crate) fn finding(&self, cluster: usize) -> Option<&Finding> {
        self.fleet.healing.findings().rfind(|finding| finding.cluster == name(cluster))
    }

    pub(crate) fn holds(&self, cluster: usize) -> Vec<HoldKind> {
        let holds = self.fleet.holds(self.finding(cluster).unwrap(), self.now);
        holds.iter().map(|hold| hold.kind).collect()
    }

    pub(crate) fn line(&self, task: &str) -> String {
        self.fleet.tasks[task].command_line()
    }

    pub(crate) fn check_in_with(
        &mut self,
        credentials: &MachineCredentials,
        report: MachineReport,
    ) -> Result<MachineRole, Refusal> {
        let (role, record) = self.fleet.check_in(credentials, report, self.now)?;
        self.apply(record);
        Ok(role)
    }

    /// Checks a machine in to cluster 0, at one of its hosts.
    pub(crate) fn check_in(&mut self, machine: &str, host: usize, has_data: bool) -> MachineRole {
        let report = report(machine, &address(0, host), has_data);
        self.check_in_with(&credentials(machine, 0), report).unwrap()
    }
}
